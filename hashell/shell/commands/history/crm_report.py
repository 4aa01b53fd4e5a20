"""The handler of `report`, which collects logs, configuration and status from all nodes for troubleshooting.

Its options are compatible with `crm report`.
"""

from __future__ import annotations

import os
import platform
import re
import shlex
import shutil
import tarfile
import tempfile
import time
from pathlib import Path

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host
from hashell.history.cache import create_process_dir
from hashell.history.fetcher import FetchRequest, FetchResult, HistoryFetcher
from hashell.history.live_records import hosts_with_records, named_hosts
from hashell.history.log_parser import Clock, clip_log
from hashell.history.report_redaction import redact_report
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import SECRET_NAMES, redact_named_values
from hashell.model.text.xml_format import pretty
from hashell.model.values.dates import format_local_time
from hashell.model.values.regular_expressions import PatternError
from hashell.settings import cache_dir
from hashell.shell.command_definitions.report import REPORT_OPTIONS, REPORT_USAGE
from hashell.shell.command_options import Arguments
from hashell.shell.commands.history_logs import progress, warn_of_gaps
from hashell.shell.diagnostics import usage_error
from hashell.shell.global_options import version_text
from hashell.shell.session import Session
from hashell.status.time_formats import parse_time

# The commands to run on each host, by the name of their output file. `ps` omits arguments, which may be passwords.
_STATE = {
    "crm_mon.txt": ["crm_mon", "-1rf"],
    "quorum.txt": ["corosync-quorumtool", "-s"],
    "links.txt": ["corosync-cfgtool", "-s"],
    "ring.txt": ["hashell", "corosync", "status"],
    "system.txt": [
        "sh",
        "-c",
        "for c in 'hashell --version' 'python3 --version' 'uname -a' uptime 'cat /etc/os-release' 'free -m' 'df -h' "
        "'ip address' 'ps -eo pid,ppid,stat,rss,etime,comm'; do echo \"# $c\"; $c 2>&1; echo; done",
    ],
    "packages.txt": [
        "sh",
        "-c",
        "{ dpkg-query -W || rpm -qa; } 2>/dev/null | "
        "grep -E 'hashell|corosync|pacemaker|crmsh|pcs|resource-agents|fence-agents|sbd|booth|libqb|libknet|dlm'",
    ],
}
# Compression method by file name suffix.
COMPRESSION_BY_SUFFIX = {".tar.gz": "gz", ".tgz": "gz", ".tar.bz2": "bz2", ".tar.xz": "xz", ".tar": ""}


def report(session: Session, words: Arguments) -> None:
    """Collect a report. Raises HashellError if no node responds or the report cannot be written."""
    options = read_options(words, time.time())
    hosts = _hosts(session, options)
    _check_destination(options)
    work = create_process_dir()
    try:
        top = work / options.name
        top.mkdir()
        wanted = FetchRequest(
            options.start,
            options.end,
            tuple(options.extra),
            tuple(options.skip),
            {} if "Q" in options.flags else _STATE,
        )
        with progress(session, "collecting from", [h.name for h in hosts]) as told:
            answers = HistoryFetcher(wanted, top, told, options.ssh).run(hosts)
        warn_of_gaps(session, answers)
        there = [a for a in answers if not a.problem]
        if not there:
            raise failed(
                "no node answered, so there is no report",
                "name nodes that can be reached: report -n NODE",
                reason="host-unreachable",
            )
        for pattern in options.extra:
            name = re.sub(r"\.(gz|bz2|xz)$", "", Path(pattern).name)  # compressed logs are stored uncompressed
            if not any(list(answer.folder.glob(name)) for answer in there):
                session.tell(Warned(message=f"no node has a log file that matches {pattern}"))
        for answer in there:
            _trim_logs(answer, options)
        _write_cluster_state(session, top, options)
        _copy_crash_files(top, options)
        _write_gaps(top, answers)
        redact_report(top, options.patterns, [secret for answer in there for secret in answer.secrets])
        if "v" in options.flags:
            for path in sorted(p for p in top.rglob("*") if p.is_file()):
                session.out(f"{path.stat().st_size:>10} {path.relative_to(work)}")
        _store_report(top, options)
    except OSError as error:
        raise failed(
            f"cannot write {options.path}: {error.strerror}", "choose another path", reason="cannot-write"
        ) from None
    finally:
        shutil.rmtree(work, ignore_errors=True)
    session.note(f"the report was saved as {options.path}; inspect it with: history source {options.path}")


def _hosts(session: Session, options: ReportOptions) -> list[Host]:
    """Return the hosts to collect from: all, those given with -n, or with -S only the connected node."""
    try:
        known = hosts_with_records(session.find_base_source(), session.environ())
    except HashellError:
        if not options.nodes:
            raise
        known = []
    if "S" in options.flags:
        own = session.options.node or os.environ.get("HASHELL_TALK_TO", "")
        return [h for h in known if h.name == own][:1] or [h for h in known if h.local][:1]
    return named_hosts(options.nodes, known) if options.nodes else known


def _check_destination(options: ReportOptions) -> None:
    """Raise HashellError if the destination is unusable, before time is spent on collecting."""
    path = options.path
    if not path.parent.is_dir():
        raise failed(f"there is no directory {path.parent}", "create it, or choose another path", reason="no-such-file")
    if not os.access(path.parent, os.W_OK):
        raise failed(
            f"cannot write {path}: {os.strerror(13)}",
            "choose another path: report /tmp/NAME",
            reason="permission-denied",
        )
    if path.exists() and "Z" not in options.flags:
        raise failed(f"{path} exists already", "name another file, or overwrite it with -Z", reason="file-exists")
    if (
        path.is_dir()
        and any(path.iterdir())
        and not (any(path.glob("*/collected.json")) or (path / "members.txt").is_file())
    ):
        raise failed(
            f"cannot overwrite {path}: the directory is not a report, and -Z would delete the unrelated files in it",
            "choose another path",
            reason="file-exists",
        )


def _store_report(top: Path, options: ReportOptions) -> None:
    """Move or pack the finished report to its destination, readable only by its owner."""
    path = options.path
    if "d" in options.flags:
        if path.is_dir():
            shutil.rmtree(path)
        shutil.move(top, path)
        path.chmod(0o700)
        return
    handle, temporary = tempfile.mkstemp(prefix=f".{path.name}.", dir=path.parent)
    try:
        mode = f"w:{COMPRESSION_BY_SUFFIX[options.archive_suffix or '.tar.gz']}"
        with os.fdopen(handle, "wb") as file, tarfile.open(fileobj=file, mode=mode) as tar:  # type: ignore[call-overload]
            tar.add(top, top.name)
            file.flush()
        os.replace(temporary, path)
    except BaseException:
        os.unlink(temporary)
        raise


# Report contents


def _trim_logs(answer: FetchResult, options: ReportOptions) -> None:
    """Trim the logs collected from a node to the report's time range."""
    clock = Clock(answer.offset)
    for path in sorted(p for p in answer.folder.rglob("*.log*") if p.is_file()):
        stat, data = path.stat(), path.read_bytes()
        if b"\0" not in data[:4096]:
            text = clip_log(data.decode("utf-8", "replace"), clock, stat.st_mtime, options.start, options.end)
            path.write_bytes(text.encode())
            os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns))


def _write_cluster_state(session: Session, top: Path, options: ReportOptions) -> None:
    """Write the report's description and, if the cluster is running, its status, configuration and health."""
    from hashell.grammar.configuration import Configuration
    from hashell.overview.crm_mon.facts import gather
    from hashell.overview.crm_mon.report import status_report
    from hashell.status.listing.display import Display

    # `crm history` recognizes a report directory by this file.
    (top / "description.txt").write_text(
        f"Date: {format_local_time(time.time())}\nBy: hashell report\n"
        f"With: {', '.join(version_text().splitlines())}, Python {platform.python_version()}, "
        f"{platform.platform()}\n\nWhat happened, and what was expected:\n\n"
    )
    (top / "members.txt").write_text(" ".join(sorted(p.name for p in top.iterdir() if p.is_dir())) + "\n")
    try:
        display = Display(failcounts=True, attributes=True, fencing_level=3)
        facts = session.run(gather(session.cluster(), display, "hashell report"))
        report, cib = status_report(facts, "text"), facts.cib
    except HashellError as error:
        (top / "status.txt").write_text(f"{error}\n")
        return
    (top / "status.txt").write_text(report)
    (top / "configuration.crm").write_text(Configuration(cib).show() + "\n")
    (top / "cib.xml").write_text(pretty(cib))
    if "Q" not in options.flags:
        (top / "health.txt").write_text(_health(session))


def _health(session: Session) -> str:
    """Return the results of `cluster health` as text, without querying fence devices."""
    from hashell.health.context import Scope
    from hashell.health.runner import check_health

    try:
        report = check_health(session.connection, Scope(devices=False, agents=False))
        return "".join(f"{one}\n" for one in report.checks)
    except HashellError as error:
        return f"{error}\n"


def _copy_crash_files(top: Path, options: ReportOptions) -> None:
    """Copy the user's hashell crash files from the report's time range into the report.

    Internal error messages refer to these files.
    """
    for path in cache_dir(os.environ).glob("crash/*.txt"):
        if options.start <= path.stat().st_mtime <= options.end:
            shutil.copyfile(path, top / path.name)


def _write_gaps(top: Path, answers: list[FetchResult]) -> None:
    """Write missing.txt, which lists the data that could not be collected and why."""
    lines = [f"{a.node}: {a.problem}" for a in answers if a.problem]
    lines += [f"{a.node}: {path}: {reason}" for a in answers for path, reason in a.unreadable]
    lines += [f"{a.node}: only the last 64 MiB of {path}" for a in answers for path in a.cut]
    if lines:
        (top / "missing.txt").write_text("\n".join(lines) + "\n")


@dataclass
class ReportOptions:
    """The options of `hashell report`: which diagnostic data to collect, and where to write it.

    `start` and `end` limit the time range, in epoch seconds.
    """

    start: float
    end: float
    dest: str = ""
    nodes: list[str] = field(default_factory=list)
    extra: list[str] = field(default_factory=list)
    skip: list[str] = field(default_factory=list)
    patterns: list[str] = field(default_factory=lambda: list(SECRET_NAMES))
    ssh: list[str] = field(default_factory=list)
    flags: set[str] = field(default_factory=set)  # letters of the given options that take no value

    @property
    def archive_suffix(self) -> str:
        """The archive file extension of the report's output path, or "" if it has none."""
        return next((ending for ending in COMPRESSION_BY_SUFFIX if self.dest.endswith(ending)), "")

    @property
    def name(self) -> str:
        """The name of the report and of its top directory."""
        return Path(self.dest).name.removesuffix(self.archive_suffix)

    @property
    def path(self) -> Path:
        """The archive to create or, with -d, the directory."""
        ending = "" if "d" in self.flags else self.archive_suffix or ".tar.gz"
        return Path(self.dest).expanduser().with_name(self.name + ending)


def read_options(words: Arguments, now: float) -> ReportOptions:
    """Convert the arguments of `report` to its settings. Raises HashellError if they are invalid."""
    if len(words) > 1:
        raise usage_error("", REPORT_USAGE, f"unexpected argument '{words[1]}': `report` takes only one output name")
    found = ReportOptions(now - 12 * 3600, now, dest=words[0] if words else "")
    declared = {option.name: option for option in REPORT_OPTIONS}
    for name, value in words.options:
        letter = declared[name].names[0].removeprefix("-")
        if declared[name].value:
            _apply_option(found, letter, value, now)
        else:
            found.flags.add(letter)
    try:
        redact_named_values("", found.patterns)
    except PatternError as error:
        raise usage_error("", REPORT_USAGE, f"invalid pattern for -p: {error}") from None
    if found.start >= found.end:
        raise failed(
            "the report would end before it begins", "-f is the earlier time, -t the later one", reason="invalid-period"
        )
    _set_default_name(found, now)
    return found


def _apply_option(found: ReportOptions, letter: str, value: str, now: float) -> None:
    if letter == "f":
        found.start = parse_time(value, now)
    elif letter == "t":
        found.end = parse_time(value, now)
    elif letter == "u":
        found.ssh += ["-l", value]
    elif letter == "X":
        found.ssh += shlex.split(value)
    else:
        {"n": found.nodes, "E": found.extra, "e": found.skip, "p": found.patterns}[letter].extend(
            value.replace(",", " ").split() if letter == "n" else [value]
        )


def _set_default_name(found: ReportOptions, now: float) -> None:
    """Name the report `hashell-report-DATE-TIME` if the user gave no output path, or only a directory."""
    name = time.strftime("hashell-report-%Y%m%d-%H%M%S", time.localtime(now))
    if not found.dest:
        found.dest = name
    elif found.dest.endswith("/") or found.dest in (".", ".."):
        found.dest = str(Path(found.dest) / name)
