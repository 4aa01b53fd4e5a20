"""The handler of `report`, which collects logs, configuration and status from all nodes for troubleshooting."""

from __future__ import annotations

import bz2
import os
import platform
import re
import shutil
import tarfile
import tempfile
import time
from pathlib import Path

from hashell.client.diagnostics import Warned, failed
from hashell.client.hosts import Host
from hashell.model.dates import stamp
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import masked, without_secrets
from hashell.model.xmltext import pretty, unpacked
from hashell.settings import cache_dir
from hashell.shell.commandline import version_text
from hashell.shell.commandoptions import Arguments
from hashell.shell.commands.history import cluster_source, progress, tell_gaps
from hashell.shell.reportoptions import PACKINGS, ReportOptions, read_options
from hashell.shell.session import Session
from hashell.status.history.cache import new_folder
from hashell.status.history.gathering import Answer, Gathering, Wanted
from hashell.status.history.liverecords import hosts_with_records, named_hosts
from hashell.status.history.logtext import Clock, within

# The commands to run on each host, by the name of their output file.
_STATE = {
    "crm_mon.txt": ["crm_mon", "-1rf"],
    "quorum.txt": ["corosync-quorumtool", "-s"],
    "links.txt": ["corosync-cfgtool", "-s"],
    "ring.txt": ["hashell", "corosync", "status"],
    "system.txt": [
        "sh",
        "-c",
        "for c in 'hashell --version' 'python3 --version' 'uname -a' uptime 'cat /etc/os-release' 'free -m' 'df -h' "
        "'ip address' 'ps -eo pid,ppid,stat,rss,etime,args'; do echo \"# $c\"; $c 2>&1; echo; done",
    ],
    "packages.txt": [
        "sh",
        "-c",
        "{ dpkg-query -W || rpm -qa; } 2>/dev/null | "
        "grep -E 'hashell|corosync|pacemaker|crmsh|pcs|resource-agents|fence-agents|sbd|booth|libqb|libknet|dlm'",
    ],
}


def report(session: Session, words: Arguments) -> None:
    """Collect a report. Raises HashellError if no node responds or the report cannot be written."""
    options = read_options(words, time.time())
    hosts = _hosts(session, options)
    _check_place(options)
    work = new_folder()
    try:
        top = work / options.name
        top.mkdir()
        wanted = Wanted(
            options.start,
            options.end,
            tuple(options.extra),
            tuple(options.skip),
            {} if "Q" in options.flags else _STATE,
        )
        with progress(session, "collecting from", [h.name for h in hosts]) as told:
            answers = Gathering(wanted, top, told, options.ssh).run(hosts)
        tell_gaps(session, answers)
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
                session.tell(Warned(message=f"no node has {pattern}"))
        for answer in there:
            _clean(answer, options)
        _cluster(session, top, options)
        _crashes(top, options)
        _write_gaps(top, answers)
        if "v" in options.flags:
            for path in sorted(p for p in top.rglob("*") if p.is_file()):
                session.out(f"{path.stat().st_size:>10} {path.relative_to(work)}")
        _put(top, options)
    except OSError as error:
        raise failed(
            f"cannot write {options.path}: {error.strerror}", "choose another path", reason="cannot-write"
        ) from None
    finally:
        shutil.rmtree(work, ignore_errors=True)
    session.note(f"the report is {options.path}; inspect it with: history source {options.path}")


def _hosts(session: Session, options: ReportOptions) -> list[Host]:
    """Return the hosts to collect from: all, those given with -n, or with -S only the connected node."""
    try:
        known = hosts_with_records(cluster_source(session), session.environ())
    except HashellError:
        if not options.nodes:
            raise
        known = []
    if "S" in options.flags:
        own = session.options.node or os.environ.get("HASHELL_TALK_TO", "")
        return [h for h in known if h.name == own][:1] or [h for h in known if h.local][:1]
    return named_hosts(options.nodes, known) if options.nodes else known


def _check_place(options: ReportOptions) -> None:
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
            f"{path} is a directory that is not a report, so -Z does not overwrite it",
            "choose another path",
            reason="file-exists",
        )


def _put(top: Path, options: ReportOptions) -> None:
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
        mode = f"w:{PACKINGS[options.ending or '.tar.gz']}"
        with os.fdopen(handle, "wb") as file, tarfile.open(fileobj=file, mode=mode) as tar:  # type: ignore[call-overload]
            tar.add(top, top.name)
            file.flush()
        os.replace(temporary, path)
    except BaseException:
        os.unlink(temporary)
        raise


# Report contents


def _clean(answer: Answer, options: ReportOptions) -> None:
    """Trim a node's logs to the period, and redact secrets in all its files."""
    clock = Clock(answer.offset)
    for path in sorted(p for p in answer.folder.rglob("*") if p.is_file() and p.name != "collected.json"):
        stat, data = path.stat(), path.read_bytes()
        if path.parent.name == "pengine":
            new = _masked_input(data, options)
        elif b"\0" in data[:4096]:
            continue
        else:
            text = data.decode("utf-8", "replace")
            if ".log" in path.name:
                text = within(text, clock, stat.st_mtime, options.start, options.end)
            elif path.name == "corosync.conf":
                text = _without_key(text)
            new = _masked(text, options, is_log=".log" in path.name).encode()
        path.write_bytes(new)
        os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns))


def _without_key(conf: str) -> str:
    """Redact any inline encryption key in the text of corosync.conf."""
    return re.sub(r"(?m)^(\s*key\s*:\s*).*$", r"\1******", conf)


def _masked(text: str, options: ReportOptions, *, is_log: bool = False) -> str:
    """Redact the values that match the report's patterns and, in CIBs and logs, secret agent parameters too."""
    return masked(without_secrets(text) if is_log or text.lstrip().startswith("<") else text, options.patterns)


def _masked_input(data: bytes, options: ReportOptions) -> bytes:
    try:
        text = unpacked(data).decode("utf-8", "replace")
    except (OSError, ValueError):
        return b""  # half written
    new = _masked(text, options).encode()
    return bz2.compress(new) if data.startswith(b"BZh") else new


def _cluster(session: Session, top: Path, options: ReportOptions) -> None:
    """Write the report's description and, if the cluster is running, its status, configuration and health."""
    from hashell.grammar.configuration import Configuration
    from hashell.status.crm_mon.facts import gather
    from hashell.status.crm_mon.report import status_report
    from hashell.status.listing.display import Display

    # `crm history` recognizes a report directory by this file.
    (top / "description.txt").write_text(
        f"Date: {stamp(time.time())}\nBy: hashell report\n"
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
    (top / "status.txt").write_text(masked(report, options.patterns))
    configuration = without_secrets(Configuration(cib).show())
    (top / "configuration.crm").write_text(masked(configuration, options.patterns) + "\n")
    (top / "cib.xml").write_text(_masked(pretty(cib), options))
    if "Q" not in options.flags:
        (top / "health.txt").write_text(masked(_health(session), options.patterns))


def _health(session: Session) -> str:
    """Return the results of `cluster health` as text, without querying fence devices."""
    from hashell.health.context import Scope
    from hashell.health.runner import check_health

    try:
        return "".join(f"{one}\n" for one in check_health(session.connection, Scope(devices=False)).checks)
    except HashellError as error:
        return f"{error}\n"


def _crashes(top: Path, options: ReportOptions) -> None:
    """Add the user's crash files from the period, because internal error messages refer to them."""
    for path in cache_dir(os.environ).glob("crash/*.txt"):
        if options.start <= path.stat().st_mtime <= options.end:
            (top / path.name).write_text(masked(path.read_text(errors="replace"), options.patterns))


def _write_gaps(top: Path, answers: list[Answer]) -> None:
    """Write missing.txt, which lists the data that could not be collected and why."""
    lines = [f"{a.node}: {a.problem}" for a in answers if a.problem]
    lines += [f"{a.node}: {path}: {reason}" for a in answers for path, reason in a.unreadable]
    lines += [f"{a.node}: only the last 64 MiB of {path}" for a in answers for path in a.cut]
    if lines:
        (top / "missing.txt").write_text("\n".join(lines) + "\n")
