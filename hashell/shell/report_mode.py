"""`hashell --report`: runs a read-only command on the state that a report recorded, instead of on a cluster."""

from __future__ import annotations

import json
import math
import os
import shutil
import tempfile
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from pathlib import Path

from lxml import etree

from hashell.analysis import risks
from hashell.analysis.document import choose_shell, describe_check, find_last_time
from hashell.analysis.replay import load_input, prepare_cib
from hashell.analysis.text import format_risk
from hashell.analysis.timeline import Timeline
from hashell.authoring.example_configs import readable_path
from hashell.client.connection import Connection
from hashell.client.diagnostics import Note, failed
from hashell.client.sources import FileSource
from hashell.deploy.interrupts import unwind_on_signals
from hashell.health import results
from hashell.history.history_files import report_records
from hashell.history.report_layout import Report, has_status, open_report
from hashell.model.exit_codes import ExitCode
from hashell.model.text.control_characters import strip_controls
from hashell.model.values.dates import format_local_time
from hashell.shell.batch_mode import run_arguments
from hashell.shell.command_traits import classify_command
from hashell.shell.dispatch import run_reporting_errors
from hashell.shell.programs import run_program
from hashell.shell.session import Options, Session
from hashell.status.time_formats import parse_time

_COMMANDS = ("status", "why", "simulate", "cluster health", "configure show")
#: The commands of the history level that neither fetch nor write anything, nor start a program.
_HISTORY = ("info", "events", "failover", "log", "node", "resource", "show", "diff", "wdiff")


@contextmanager
def show_progress(session: Session) -> Iterator[Callable[[str], None]]:
    """Yield a function that shows the current step in a temporary line, if standard error is a terminal."""
    stream = session.output.stderr

    def show(step: str) -> None:
        if stream.isatty():
            width = shutil.get_terminal_size().columns - 1
            stream.write(f"\r{strip_controls(step)[:width]:<{width}}\r")
            stream.flush()

    try:
        yield show
    finally:
        show("")


@contextmanager
def open_in_scratch(
    paths: Iterable[str], progress: Callable[[str], None], most_lines: float = math.inf
) -> Iterator[tuple[Report, Path]]:
    """Yield a report and the temporary directory into which it is unpacked. Raises HashellError."""
    with unwind_on_signals(), tempfile.TemporaryDirectory(prefix="hashell-report-") as scratch:
        report = open_report((readable_path(path).expanduser() for path in paths), Path(scratch), progress, most_lines)
        if report.final_cib is None and not any(
            log.is_cluster_log and (log.ends or log.undated_errors) for log in report.logs
        ):
            damage = "".join(f"; {log.name}: {log.damage}" for log in report.logs if log.damage)
            raise failed(
                f"{report.source} holds no cluster log with timestamps, no scheduler input and no CIB{damage}",
                "give the output of crm report, crm_report, sos report or supportconfig, or a node's pacemaker.log; "
                "export a journal with `journalctl -o short-iso`",
                reason="no-history",
            )
        yield report, Path(scratch)


@contextmanager
def _use_variable(name: str, value: str) -> Iterator[None]:
    before = os.environ.get(name)
    os.environ[name] = value
    time.tzset()
    try:
        yield
    finally:
        os.environ.pop(name)
        os.environ.update({} if before is None else {name: before})
        time.tzset()


@contextmanager
def use_time_zone(offset: float) -> Iterator[None]:
    """Read and print times, and evaluate date rules, at the cluster's UTC offset instead of this host's."""
    hours, minutes = divmod(abs(int(offset)) // 60, 60)
    sign, inverse = "+-" if offset >= 0 else "-+"  # POSIX counts westwards
    with _use_variable("TZ", f"<{sign}{hours:02}{minutes:02}>{inverse}{hours}:{minutes:02}"):
        yield


def run_on_report(options: Options, words: list[str]) -> int:
    """Run one command on the report that the options name, and return its exit code."""
    session = Session(options)
    session.one_line = True
    try:
        return int(run_reporting_errors(session, lambda: _run(session, words)))
    finally:
        session.close()


def _run(session: Session, words: list[str]) -> ExitCode:
    name = "simulate" if words[:1] == ["simulate"] else classify_command(words).name
    if name not in (*_COMMANDS, *(f"history {each}" for each in _HISTORY)) or session.options.shadow:
        raise failed(
            f"{name or 'this command'} does not work on a report" if words else "--report needs a command",
            f"use one of: {', '.join(_COMMANDS)}, history {'|'.join(_HISTORY)}",
            reason="unsupported-feature",
        )
    with show_progress(session) as progress, open_in_scratch(session.options.reports, progress) as (report, scratch):
        timeline = Timeline(report, progress, (report.find_end(),) * 2)  # it needs only the clocks
        progress("")
        last, at = find_last_time(timeline), session.options.at
        with use_time_zone(timeline.clock.offset_at(last)):
            when = parse_time(at, last) if at else last
        with use_time_zone(timeline.clock.offset_at(when)):
            when = parse_time(at, last) if at else last  # again, in case daylight saving time has changed
            if name.startswith("history "):
                session.history = report_records(report)
                session.history.end = when if at else session.history.end
                cib = None if report.final_cib is None else prepare_cib(report.final_cib, when)
            else:
                cib = _choose_cib(session, timeline, when, needs_status=name != "configure show")
            return _run_on_cib(session, name, words, report, cib, FileSource(scratch / "cib.xml", when))


def _choose_cib(session: Session, timeline: Timeline, when: float, *, needs_status: bool) -> etree._Element:
    """Return the last scheduler input at or before `--at`, or else the final CIB, and say which it is."""
    final = timeline.report.final_cib
    zone = time.strftime("UTC%z") if timeline.clock.samples else "time zone unknown"
    if session.options.at:
        earlier = [each for each in timeline.inputs if each.when <= when]
        if not earlier or (cib := load_input(earlier[-1])) is None:
            first = f"the first is from {format_local_time(timeline.inputs[0].when)}" if timeline.inputs else ""
            message = f"the report has no scheduler input at or before {format_local_time(when)} ({zone})"
            raise failed(message, first or "omit --at", reason="no-such-transition")
        source = f"{earlier[-1].file}, the state before the transition at {format_local_time(earlier[-1].when)}"
    elif final is None or (needs_status and not has_status(final)):
        message = f"the report has no CIB{'' if final is None else ' with a status'}"
        raise failed(message, "`analyze` reads its logs", reason="no-history")
    else:
        cib, source = prepare_cib(final, when), f"the last CIB of the report, which ends at {format_local_time(when)}"
    session.output.tell(Note(message=f"showing {source} ({zone})"), stderr=True)
    return cib


def _run_on_cib(
    session: Session, name: str, words: list[str], report: Report, cib: etree._Element | None, source: FileSource
) -> ExitCode:
    if name == "cluster health":
        return _print_health(session, report, list(risks.check_report(report, cib, source.path, source.when)))
    if cib is not None:
        source.path.write_bytes(etree.tostring(cib))
    session.connection = Connection(session.environ, place=lambda: source)
    with _use_variable("CIB_file", str(source.path)):
        if name == "simulate":
            return ExitCode(run_program(name, words[1:]))
        return run_arguments(session, words)[0]


def _print_health(session: Session, report: Report, checks: list[results.Check]) -> ExitCode:
    checks.append(results.Check("scope", results.State.NOTE, f"not checked in a report: {risks.NOT_CHECKED}"))
    health = results.Report(tuple(checks))
    code = ExitCode.OK if health.state is results.State.OK else ExitCode.ERROR
    described = [{**check.as_dict(), **describe_check(check, choose_shell(report)), "command": ""} for check in checks]
    lines = [*map(format_risk, described), health.summarize()]
    if session.options.form == "json":
        document = {"command": "cluster health", "code": int(code), "lines": lines, "state": health.state}
        session.out(json.dumps({**document, "checks": described}, indent=2))
    elif session.options.form == "xml":
        session.output.document("cluster health", int(code), lines)
    else:
        session.out("\n".join(lines))
    return code
