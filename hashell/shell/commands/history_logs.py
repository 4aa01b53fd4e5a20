"""Handlers that select the history source and period, and show the merged logs of all nodes."""

from __future__ import annotations

import json
import re
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import Warned, failed
from hashell.history import legacy_logs
from hashell.history.fetcher import FetchResult, Progress
from hashell.history.history_files import Records, read_input, stored_records
from hashell.history.live_records import LiveRecords, live_records
from hashell.history.log_parser import LogLine
from hashell.history.names import Names
from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.model.events import Event, EventId
from hashell.model.secrets import redact_log_line
from hashell.model.text.excerpts import find_further_lines
from hashell.model.values import regular_expressions
from hashell.model.values.dates import format_local_time
from hashell.shell.session import Session
from hashell.shell.voters import servers_by_id, voters_by_id
from hashell.status.time_formats import parse_time

_REMEDY = "run it as root (sudo; the other nodes: report -u root), or join the groups haclient and systemd-journal"
_LAST = 10  # number of events shown by default


def session_records(session: Session) -> Records:
    """Return the logs and scheduler inputs that the `history` commands analyse.

    By default they come from the live cluster, and are fetched again when stale.
    """
    found = session.history
    if isinstance(found, LiveRecords):
        refresh_records(session, found)
    if found is None:
        given = session.options.history
        found = stored_records(Path(given).expanduser()) if given and given != "live" else fetch_live_records(session)
        session.history = found
    return found


def fetch_live_records(session: Session, nodes: Sequence[str] = ()) -> LiveRecords:
    """Fetch the last twelve hours of history from the named nodes, by default from all."""
    found = live_records(session.find_base_source(), session.environ(), nodes)
    refresh_records(session, found)
    return found


def refresh_records(session: Session, found: LiveRecords, *, force: bool = False) -> None:
    warn_of_gaps(session, found.renew(lambda nodes: progress(session, "fetching history from", nodes), force=force))


@contextmanager
def progress(session: Session, title: str, nodes: list[str]) -> Iterator[Progress]:
    """Show a temporary progress line for each node on a terminal, and yield the callback that updates it."""
    from rich.console import Console
    from rich.progress import FileSizeColumn, SpinnerColumn, TextColumn
    from rich.progress import Progress as Bars

    stream = session.output.stderr
    if not nodes or not stream.isatty() or "utf" not in (stream.encoding or "").lower():
        yield lambda node, count, whole: None
        return
    columns = (SpinnerColumn(finished_text="✓"), TextColumn("{task.description}"), FileSizeColumn())
    with Bars(*columns, console=Console(file=stream), transient=True) as bars:
        tasks = {name: bars.add_task(f"{title} {name}", total=None) for name in nodes}
        yield lambda node, count, whole: bars.update(tasks[node], completed=count, total=count if whole else None)


def warn_of_gaps(session: Session, answers: list[FetchResult]) -> None:
    """Warn about nodes that did not respond, and about unreadable or truncated files."""
    for answer in answers:
        if answer.problem:
            session.tell(Warned(message=f"{answer.node}: {answer.problem}", hint=answer.hint))
        if answer.unreadable:
            paths = ", ".join(path for path, _ in answer.unreadable)
            session.tell(
                Warned(message=f"{answer.node}: skipped {paths}, which {answer.user} may not read", hint=_REMEDY)
            )
        for path in answer.cut:
            session.tell(Warned(message=f"{answer.node}: read only the last 64 MiB of {path}"))


def note_session_only(session: Session) -> None:
    """Print a note that a history setting will be lost, if the shell exits after this one command."""
    if session.one_line:
        session.note(
            "the history setting you just changed is discarded when the command ends; "
            "to use it for several commands, open the interactive shell: hashell history"
        )


def source(session: Session, words: list[str]) -> None:
    if words:
        live = words[0] == "live"
        session.history = fetch_live_records(session) if live else stored_records(Path(words[0]).expanduser())
    found = session_records(session)
    session.out(f"{found.source}: {len(found.inputs())} transitions of {', '.join(found.nodes()) or 'no node'}")
    if words:
        note_session_only(session)


def limit(session: Session, words: list[str]) -> None:
    """Restrict the history to a period, `limit [FROM [TO]]`. Without arguments, remove the limit."""
    now = time.time()
    start = parse_time(words[0], now) if words else 0.0
    end = parse_time(words[1], now) if len(words) > 1 else float("inf")
    start, end = sorted((start, end))
    if start == end:
        raise failed(
            f"the period {format_period(start, end)} is empty", "give two different times", reason="invalid-period"
        )
    if start > now:
        session.tell(Warned(message=f"{words[0]} is in the future", hint='name the day too: "2026-01-31 14:30"'))
    found = session_records(session)
    found.start, found.end = start, end
    session.note(describe_period(found))
    if words:
        note_session_only(session)


def describe_period(found: Records) -> str:
    return format_period(found.start, found.end)


def format_period(start: float, end: float) -> str:
    return (
        f"from {format_local_time(start) if start else 'the beginning'} to "
        f"{format_local_time(end) if end != float('inf') else 'now'}"
    )


def refresh(session: Session, words: list[str]) -> None:
    """Fetch the history again from every node, including those that did not respond before."""
    found = session_records(session)
    if isinstance(found, LiveRecords):
        refresh_records(session, found, force=True)
    session.note(f"the history has {len(found.inputs())} transitions from {', '.join(found.nodes()) or 'no node'}")


def info(session: Session, words: list[str]) -> None:
    found = session_records(session)
    inputs = found.inputs()
    session.out(f"Source: {found.source}\nPeriod: {describe_period(found)}\nNodes: {' '.join(found.nodes())}")
    if isinstance(found, LiveRecords) and found.silent:
        session.out(f"Unreachable: {' '.join(sorted(found.silent))}")
    if inputs:
        cib = read_input(inputs[-1].path)
        for title, tag in (("Groups", "group"), ("Clones", "clone"), ("Resources", "primitive")):
            ids = [e.get("id", "") for e in cib.iterfind(f"configuration/resources//{tag}")]
            session.out(f"{title}: {' '.join(ids)}".rstrip())
    by_node = {node: [i.name.removeprefix("pe-") for i in inputs if i.node == node] for node in found.nodes()}
    made = [f"Transitions of {node}: {' '.join(names)}" for node, names in by_node.items() if names]
    session.out("\n".join(made) or "Transitions: none")
    session.out(f"Log lines: {len(found.lines(agents=True))}")


def exclude(session: Session, words: list[str]) -> None:
    found = session_records(session)
    if words[:1] == ["clear"]:
        found.exclude.clear()
    elif words:
        _pattern(words[0])
        found.exclude.append(words[0])
        note_session_only(session)
    session.out("\n".join(found.exclude) or "nothing is excluded")


def _pattern(text: str) -> regular_expressions.Pattern:
    try:
        return regular_expressions.compile_re2(text)
    except regular_expressions.PatternError as error:
        raise failed(f"'{text}' is not a regular expression: {error}", reason="invalid-pattern") from None


# -- logs --------------------------------------------------------------------------------------------------------


def _print(session: Session, lines: list[LogLine]) -> None:
    if lines:
        text = redact_log_line("\n".join(map(str, lines)), session_records(session).list_secrets())
        session.page(session.output.wrap_report(text))


def check_nodes(found: Records, words: list[str]) -> list[str]:
    """Return the node names unchanged, or raise HashellError if the history lacks one of these nodes."""
    for word in words:
        if isinstance(found, LiveRecords) and word in found.silent:
            raise failed(
                f"node {word} did not respond to the history request",
                "`history refresh` tries again",
                reason="host-unreachable",
            )
        if word not in found.nodes():
            raise failed(
                f"no records of node {word}", f"records exist for {', '.join(found.nodes())}", reason="no-history"
            )
    return words


def log(session: Session, words: list[str]) -> None:
    found = session_records(session)
    _print(session, found.filter_verbose(found.lines(check_nodes(found, words), agents=True)))


def events(session: Session, words: list[str]) -> None:
    """Print recent cluster events, optionally only for the named nodes.

    The argument `all` prints every event, and `log` prints their log lines.
    """
    if session.output.form == "text":
        _print_events(session, words)
        return
    shown, lines = session.output.capture(lambda: _print_events(session, words))
    if session.output.form == "json":
        document = {"command": "history events", "code": 0, "lines": lines, "events": [e.as_json() for e in shown]}
        session.out(json.dumps(document, indent=2))
    else:
        session.output.document("history events", 0, lines)


def _print_events(session: Session, words: list[str]) -> list[Event]:
    """Print and return the cluster events selected by the arguments of `history events`."""
    from hashell.history.cluster_events import merge_cluster_events

    how = words[0] if words[:1] in (["all"], ["log"]) else ""
    found = session_records(session)
    nodes = check_nodes(found, words[bool(how) :])
    secrets = found.list_secrets()
    if how == "log":
        lines = found.events(nodes)
        _print(session, lines)
        return [_redact(replace(line.event, when=line.when, text=line.text), secrets) for line in lines if line.event]
    if not (lines := found.lines(nodes)):
        session.page(f"no log lines {describe_period(found)}: {found.suggest_wider_search()}")
        return []
    happened = merge_cluster_events(lines, resolve_log_names(session, found))
    shown = [_redact(event, secrets) for event in (happened if how else happened[-_LAST:])]
    session.page(
        "\n".join(f"{format_local_time(event.when)} {event.text}" for event in shown)
        or f"nothing happened {describe_period(found)}"
    )
    if not how and len(happened) > _LAST:
        session.note(
            f"earlier events not shown: {len(happened) - _LAST}; "
            "see `history events all`, or `history events log` for the log lines"
        )
    return shown


def _redact(event: Event, secrets: set[str]) -> Event:
    """Return a copy of a logged event with passwords redacted.

    Pacemaker and hashell 1.0 log agents' exit reasons unchanged, and these may contain passwords.
    """
    fields = {name: redact_log_line(value, secrets) for name, value in event.fields.items()}
    return replace(event, text=redact_log_line(event.text, secrets), fields=fields)


def resolve_log_names(session: Session, found: Records) -> Names:
    """Return the node and resource names needed to interpret the logs.

    The names come from the latest saved scheduler input. None may be available, because only the DC saves inputs and
    the DC may be down. The live CIB is then used. If that cannot be read either, as on a voting-only or stopped node,
    the node names come from corosync.conf.
    """
    inputs = found.inputs()
    names = Names.of(read_input(inputs[-1].path)) if inputs else Names()
    if not isinstance(found, LiveRecords):
        return names
    if not inputs:
        with suppress(HashellError):
            names = replace(Names.of(session.cib().root), running={})
    return replace(names, nodes=names.nodes or servers_by_id(session), voters=voters_by_id(session))


def node(session: Session, words: list[str]) -> None:
    """Print the events of the nodes that match names or regular expressions."""
    found = session_records(session)
    wanted = [_pattern(rf"\b(?:{word})\b") for word in words or [r"\w+"]]
    _print(session, [e for e in found.events() if _is_about_nodes(e) and any(p.search(e.text) for p in wanted)])


def _is_about_nodes(line: LogLine) -> bool:
    return not line.match(EventId.OPERATION_RESULT) if line.is_structured else legacy_logs.is_about_nodes(line.text)


def resource(session: Session, words: list[str]) -> None:
    """Print the operations of resources that match names or regular expressions, including group and clone members."""
    found = session_records(session)
    inputs = found.inputs()
    cib = read_input(inputs[-1].path) if inputs else None
    names = {name for word in words or [".+"] for name in _member_patterns(cib, word)}
    wanted = [_pattern(rf"(?:^|[^\w.-])(?:{name})(?:[_:\s]|$)") for name in sorted(names)]
    lines = [line for line in found.events(agents=True) if any(p.search(line.text) for p in wanted)]
    _print(session, list(_expand_failures(lines)))


def _expand_failures(lines: list[LogLine]) -> Iterator[LogLine]:
    """Yield the log lines with the agent's output added below each failed operation.

    A failure that several nodes logged is shown only once.
    """
    reporters: dict[tuple[str, ...], str] = {}
    for line in lines:
        failure = line.match(EventId.OPERATION_FAILED, EventId.FENCE_AGENT_FAILED)
        if failure is None:
            yield line
        elif reporters.setdefault(tuple(failure.fields.values()), line.node) == line.node:
            yield replace(line, text="\n    | ".join([line.text, *find_further_lines(line.text, failure["output"])]))


def _member_patterns(cib: etree._Element | None, word: str) -> list[str]:
    """Expand a resource name pattern to regular expressions for the primitives in the matching resources.

    If no resource matches, return just the original pattern.
    """
    whole = _pattern(rf"^(?:{word})$")
    out = []
    for element in cib.iterfind("configuration/resources//*[@id]") if cib is not None else ():
        if element.tag in ("primitive", "group", "clone", "master", "bundle") and whole.search(element.get("id", "")):
            out += [re.escape(e.get("id", "")) for e in element.iter("primitive")]
    return out or [word]
