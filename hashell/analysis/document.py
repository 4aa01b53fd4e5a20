"""Builds the result of an analysis as JSON data, from which the text and the HTML page are rendered."""

from __future__ import annotations

import math
import re
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from dataclasses import dataclass
from datetime import datetime
from pathlib import Path
from typing import Any

from hashell.analysis import remedies, risks
from hashell.analysis.causes import Cause, Certainty, Investigation
from hashell.analysis.doubts import Leftover, check_services, find_leftovers, list_doubts
from hashell.analysis.incidents import Incident, Kind, Trigger, find_incidents
from hashell.analysis.replay import compare_input, prepare_cib
from hashell.analysis.timeline import Evidence, Timeline, convert_time
from hashell.analysis.triggers import find_triggers
from hashell.health.results import Check, State
from hashell.history.evidence import Severity, read_message
from hashell.history.log_clues import Sign
from hashell.history.log_parser import LogLine
from hashell.history.report_layout import Report, read_property
from hashell.model.events import EventId
from hashell.model.release import HASHELL_MARKER
from hashell.model.secrets import list_secret_values, redact_log_line
from hashell.model.text.control_characters import strip_controls
from hashell.model.values.scalars import integer
from hashell.prediction.impact import format_name_list
from hashell.status.time_formats import format_span

Document = dict[str, Any]
_MOST_EVENTS = 40  # of one incident
_MOST_QUOTES = 8  # of one cause and its repeats
_LEAD = 10.0  # seconds before an incident whose errors belong to it
_FLAPPING = 900.0  # seconds within which unexplained losses of one node count as repeats
_MOST_LEFTOVERS, _MOST_FURTHER = 1000, 3
_EVENTS = {
    Kind.LOST: "{node} was lost",
    Kind.SCHEDULED: "the scheduler required fencing",
    Kind.REQUESTED: "fencing was requested",
    Kind.FENCED: "{node} was fenced",
    Kind.NOT_FENCED: "{node} could not be fenced",
    Kind.RESTARTED: "{node} restarted without a shutdown",
    Kind.NO_QUORUM: "{node} lost quorum",
    Kind.STOPPED: "the scheduler stopped resources",
}


@dataclass(frozen=True)
class Request:
    """The options of an analysis. `start` and `end` select incidents, in epoch seconds."""

    start: float = 0.0
    end: float = math.inf
    replay: bool = False  #: compare every scheduler input


def choose_shell(report: Report) -> str:
    """Return the tool with which the cluster is presumably managed."""
    if report.final_cib is not None and HASHELL_MARKER in read_property(report.final_cib, "dc-version"):
        return remedies.HASHELL
    return remedies.PCS if any(place.is_sos for place in report.places) else remedies.CRMSH


def find_last_time(timeline: Timeline) -> float:
    """Return the latest time that the report covers, or 0 if nothing in it is dated."""
    if not timeline.periods and not timeline.inputs and (cib := timeline.report.final_cib) is not None:
        times = [float(integer(each.get("last-rc-change"))) for each in cib.iter("lrm_rsc_op")]
        with suppress(ValueError):
            written = datetime.strptime(cib.get("cib-last-written", ""), "%a %b %d %H:%M:%S %Y")
            times.append(timeline.clock.epoch(written.isoformat(), 0.0))
        return max(times, default=0.0)
    ends = (*(last for _, last in timeline.periods.values()), *(each.when for each in timeline.inputs[-1:]))
    return max(ends, default=0.0)


def analyze(timeline: Timeline, scratch: Path, request: Request, progress: Callable[[str], None]) -> Document:
    """Return the incidents and risks of a report, with secrets and control characters removed from every string."""
    report, shell = timeline.report, choose_shell(timeline.report)
    cib, last = report.final_cib, find_last_time(timeline)
    found = find_incidents(timeline)
    incidents = [each for each in found if each.end >= request.start and each.start <= request.end]
    doubts = list(list_doubts(timeline, found))
    entries, interruptions = _fold_incidents(timeline, incidents, shell, progress)
    leftovers = _list_leftovers(timeline, request, incidents, [*entries, *interruptions])
    has_gaps = (
        report.unreadable
        or report.skipped
        or any(log.damage or log.undated > 0 and not log.ends for log in report.logs)
    )
    progress("checking the configuration")
    prepared = None if cib is None else prepare_cib(cib, last)
    if not entries:
        doubts += check_services(timeline, prepared, last)
    checks = [*risks.check_report(report, prepared, scratch / "checked.xml", last), *risks.check_warnings(timeline)]
    version = "" if cib is None else read_property(cib, "dc-version")
    document = {
        "command": "analyze",
        "cluster": "" if cib is None else read_property(cib, "cluster-name"),
        "version": version,
        "stack": "hashell" if shell == remedies.HASHELL else "Pacemaker",
        "time_zone": _format_time(timeline, last)[-6:] if timeline.clock.samples else None,
        "nodes": _describe_nodes(timeline),
        "inputs": len(timeline.inputs),
        "notes": [*_list_notes(timeline), *doubts],
        "inconclusive": bool(doubts or leftovers or has_gaps),
        "outside_period": sum(not each.is_planned for each in found) - sum(not each.is_planned for each in incidents),
        "incidents": entries,
        "interruptions": interruptions,
        "leftovers": [_describe_leftover(timeline, each) for each in leftovers[:_MOST_LEFTOVERS]],
        "risks": [describe_check(each, shell) for each in checks if each.state is not State.OK],
        "not_checked": risks.NOT_CHECKED,
        "replay": _replay_all(timeline, progress) if request.replay else None,
    }
    cibs = [each for place in report.places for each in place.cibs] + ([] if cib is None else [cib])
    secrets = {secret for each in cibs for secret in list_secret_values(each)}
    cleaned: Document = _clean(document, secrets)
    return cleaned


def _fold_incidents(
    timeline: Timeline, incidents: list[Incident], shell: str, progress: Callable[[str], None]
) -> tuple[list[Document], list[Document]]:
    """Return the incidents and the other interruptions of services, with repeats folded into their first entry."""
    entries: dict[tuple[object, ...], Document] = {}
    interruptions: dict[tuple[object, ...], Document] = {}
    latest: dict[tuple[object, ...], float] = {}
    series: Counter[tuple[object, ...]] = Counter()
    for number, incident in enumerate(incidents, 1):
        progress(f"explaining incident {number} of {len(incidents)}")
        entry, target = _describe_incident(timeline, incident, shell), entries
        if incident.is_planned:
            is_shutdown = timeline.find(incident.start - 60, incident.end, Sign.CLUSTER_STOP)
            if is_shutdown or not any(each["certainty"] == Certainty.CONFIRMED for each in entry["causes"]):
                entry["causes"] = [_describe_cause(timeline, _explain_interruption(timeline, incident))]
                target = interruptions
        causes = (
            (each["certainty"], each["kind"], re.sub(r"[\d.]+ s\b", "", each["text"])) for each in entry["causes"]
        )
        key = (entry["what"], entry["recovered"], *causes)
        is_open = incident.victims and any(each["certainty"] == Certainty.UNKNOWN for each in entry["causes"])
        if is_open and incident.start - latest.get(key, 0.0) > _FLAPPING:
            series[key] += 1  # nothing suggests that the two losses have the same cause
        latest[key] = incident.start
        first = target.setdefault((*key, series[key]), entry)
        if first is not entry:
            first["repeats"].append({"time": entry["time"], "summary": entry["summary"]})
            _keep_new_evidence(first, entry)
        elif not incident.is_planned:
            entry["errors"] = _list_further_errors(timeline, incident, entry["causes"])
    return list(entries.values()), list(interruptions.values())


def _keep_new_evidence(first: Document, repeat: Document) -> None:
    """Add a repeat's best line to the first entry if it is new, because equal symptoms may have different causes."""
    for cause, again in zip(first["causes"], repeat["causes"]):
        known = {read_message(each["text"]).pattern for each in cause["evidence"]}
        if len(known) < _MOST_QUOTES and read_message(again["evidence"][0]["text"]).pattern not in known:
            cause["evidence"].append(again["evidence"][0])


def _explain_interruption(timeline: Timeline, incident: Incident) -> Cause:
    triggers, stop = find_triggers(timeline, incident), incident.triggers[0]
    if not triggers:
        return Cause(Certainty.UNKNOWN, "trigger", "not in these logs", (stop.evidence,), "add the DC's detail log")
    return Cause(Certainty.LIKELY, "trigger", "; ".join(triggers), (*triggers.values(), stop.evidence))


def _list_leftovers(
    timeline: Timeline, request: Request, incidents: list[Incident], entries: list[Document]
) -> list[Leftover]:
    """Return the errors and warnings outside the incidents, and those without a time."""
    periods = (timeline.lines_between(each.start - _LEAD, each.end) for each in incidents if not each.is_planned)
    covered = {id(line) for lines in periods for line in lines}
    lines = [line for line in timeline.lines_between(request.start, request.end) if id(line) not in covered]
    for log in timeline.report.logs:
        lines += [LogLine(0.0, "", text, file=log.name, number=number) for number, text in log.undated_errors]
    quoted = (each["text"] for entry in entries for cause in entry["causes"] for each in cause["evidence"])
    return find_leftovers(timeline, lines, quoted)


def _list_further_errors(timeline: Timeline, incident: Incident, causes: list[Document]) -> list[Document]:
    """Return the worst errors during an incident that its causes do not quote."""
    quoted = [each["text"] for cause in causes for each in cause["evidence"]]
    # The summary covers the events of an incident, but not that a daemon gave up over one.
    events = (each.evidence.text for each in incident.triggers)
    quoted += [text for text in events if read_message(text).severity < Severity.FATAL]
    reasons = {each.reason for each in incident.failures} - {""}
    lines = timeline.lines_between(incident.start - _LEAD, incident.end)
    lines = [
        line
        for line in lines
        if (not line.event or line.match(EventId.AGENT_OUTPUT, EventId.DAEMON_EXITED))
        and not any(r in line.text for r in reasons)
    ]
    unknown = [cause for cause in causes if cause["certainty"] == Certainty.UNKNOWN]
    is_open = any(incident.victims or len(cause["evidence"]) == 1 for cause in unknown)
    least = Severity.TROUBLE if is_open else Severity.ERROR
    errors = [each for each in find_leftovers(timeline, lines, quoted) if each.severity >= least]
    return [_describe_leftover(timeline, each) for each in errors[:_MOST_FURTHER]]


def _describe_leftover(timeline: Timeline, leftover: Leftover) -> Document:
    last = _format_time(timeline, leftover.last) if leftover.last else None
    return {**_describe_evidence(timeline, leftover.evidence), "count": leftover.count, "last": last}


def _describe_evidence(timeline: Timeline, evidence: Evidence) -> Document:
    node, file, line, text, when = evidence
    time = _format_time(timeline, when) if when else None
    return {"node": node, "file": file, "line": line or None, "text": text, "time": time}


def describe_check(check: Check, shell: str) -> dict[str, str]:
    """Return the result of a health check as JSON data, with its advice in the syntax of `shell`."""
    advice = remedies.translate_advice(check.advice, shell)
    return {"id": check.id, "state": str(check.state), "message": check.message, "advice": advice}


def _clean(value: Any, secrets: set[str], key: str = "") -> Any:
    if isinstance(value, dict):
        return {name: _clean(each, secrets, name) for name, each in value.items()}
    if isinstance(value, list):
        return [_clean(each, secrets, key) for each in value]
    if not isinstance(value, str) or key in ("time", "last", "start", "end", "kind", "certainty", "state"):
        return value
    value = strip_controls(value.encode(errors="replace").decode()).replace("\n", " ")
    return redact_log_line(value, secrets)


def _format_time(timeline: Timeline, when: float) -> str:
    """Format a time as ISO 8601 in the cluster's zone, without an offset if the zone is unknown."""
    moment = convert_time(timeline.clock, when)
    return (moment if timeline.clock.samples else moment.replace(tzinfo=None)).isoformat(timespec="seconds")


def _describe_nodes(timeline: Timeline) -> list[Document]:
    nodes = []
    for node in sorted({*timeline.periods, *timeline.report.node_ids.values()}):
        start, end = (
            (_format_time(timeline, t) for t in timeline.periods[node]) if node in timeline.periods else (None,) * 2
        )
        nodes.append({"name": node, "start": start, "end": end, "clock_ahead": round(timeline.skews.get(node, 0.0), 1)})
    return nodes


def _list_notes(timeline: Timeline) -> list[str]:
    report = timeline.report
    notes = [f"{log.name} could not be read to its end: {log.damage}" for log in report.logs if log.damage]
    for log in (log for log in report.logs if log.undated):
        count = "1 line has" if log.undated == 1 else f"{log.undated} lines have"
        remedy = "" if log.ends else "; export a journal with `journalctl -o short-iso`"
        notes.append(f"{count} no timestamp in a known format, starting at {log.name}:{log.first_undated}{remedy}")
    if report.skipped:
        notes.append(f"skipped {_join(report.skipped)}; name a file on the command line to have it read")
    if timeline.is_clipped:
        notes.append("the logs are too large to be read beyond the chosen period")
    notes += [f"{file} is not a readable scheduler input" for file in report.unreadable]
    notes += report.list_guesses()
    if report.final_cib is not None and not timeline.has_one_clock:
        notes.append("without the time zone, the CIB's history cannot be matched with the logs and is ignored")
    return notes


def _describe_incident(timeline: Timeline, incident: Incident, shell: str) -> Document:
    investigation = Investigation(timeline, incident, shell)
    causes = investigation.find_causes()
    what = _summarize(incident)
    down = [each.resource for each in incident.outages if each.end is None]
    spans = {each.resource: each.seconds for each in incident.outages if each.end is not None}
    effects = []
    failures = incident.failures
    if len(failures) > len({(each.resource, each.action, each.node) for each in failures}):
        effects.append(f"{len(failures)} failures in {format_seconds(failures[-1].when - failures[0].when)}")
    if spans:
        verb = "was down for" if len(spans) == 1 else "were down for up to"
        effects.append(f"{_join(spans)} {verb} {format_seconds(max(spans.values()))}")
    if down and investigation.is_stranded:
        effects.append(f"{_join(down)} {'was' if len(down) == 1 else 'were'} not recovered")
    elif down:
        effects.append(f"the report shows no later start of {_join(down)}")
    return {
        "time": _format_time(timeline, incident.start),
        "what": what,
        "summary": "; ".join((what, *effects)),
        "recovered": not down or (False if investigation.is_stranded else None),
        "causes": [_describe_cause(timeline, cause) for cause in causes],
        "errors": [],
        "failures": len(incident.failures),
        "downtime": [
            {
                "resource": each.resource,
                "after": round(each.start - incident.start, 1),
                "seconds": None if each.end is None else round(each.seconds, 1),
                "node": each.node,
            }
            for each in incident.outages
        ],
        "phases": _measure_phases(incident),
        "events": _list_events(incident),
        "repeats": [],
    }


def _summarize(incident: Incident) -> str:
    """Return what happened to the nodes, or else which resources failed."""
    if incident.is_planned:
        done = [each for each in incident.triggers if each.node]
        names = _join(each.detail for each in done or incident.triggers)
        if all(each.action and each.action.is_blocked and each.action.kind != "Stop" for each in incident.triggers):
            return f"the scheduler could not bring up {names}"
        if not done:
            return f"the scheduler decided to interrupt {names}"
        nodes = [each.node for each in done]
        targets = [each.node for each in incident.outages if each.end and each.end <= incident.end]
        if targets and targets[0] not in nodes:
            return f"{names} moved from {_join(nodes)} to {_join(targets)}"
        return f"{names} {'restarted' if targets else 'stopped'} on {_join(nodes)}"
    outcomes: dict[str, list[str]] = {}
    for node in incident.victims:
        kinds = (Kind.FENCED, Kind.NOT_FENCED, Kind.LOST, Kind.RESTARTED)
        text = next((_EVENTS[kind] for kind in kinds if incident.first(kind, node=node)), "{node} was to be fenced")
        lost = incident.first(Kind.LOST, node=node)
        if lost and text == _EVENTS[Kind.LOST] and incident.first(Kind.RESTARTED, node=lost.evidence.node):
            text = lost.evidence.node.replace("{", "{{").replace("}", "}}") + " lost contact with {node}"
        outcomes.setdefault(text, []).append(node)
    parts = [
        (text if len(nodes) == 1 else text.replace(" was ", " were ")).format(node=_join(nodes))
        for text, nodes in outcomes.items()
    ]
    if not parts and (failures := incident.failures):
        parts.append(f"{_join(each.resource for each in failures)} failed on {_join(each.node for each in failures)}")
    twice = incident.select(Kind.ACTIVE_TWICE)
    if twice:
        parts.insert(0, f"{_join(each.detail for each in twice)} may have been active on {twice[0].places}")
    if any(each.node not in incident.victims for each in incident.select(Kind.NO_QUORUM)) or not parts:
        parts.append("quorum was lost")
    return "; ".join(parts)


def _describe_cause(timeline: Timeline, cause: Cause) -> Document:
    return {
        "certainty": str(cause.certainty),
        "kind": cause.kind,
        "text": cause.text,
        "candidates": list(cause.candidates),
        "evidence": [_describe_evidence(timeline, each) for each in dict.fromkeys(cause.evidence)],
        "next": cause.advice,
    }


def _measure_phases(incident: Incident) -> dict[str, float]:
    """Return the seconds that detection, fencing and starting took in a failover, as far as they are known."""
    fenced = incident.first(Kind.FENCED)
    if fenced is None:
        return {}
    lost = incident.first(Kind.LOST, node=fenced.node)
    asked = incident.first(Kind.SCHEDULED, Kind.REQUESTED, node=fenced.node)
    is_loss = lost is not None and lost.since < lost.noticed and (asked is None or lost.noticed < asked.when)
    up = [each.end for each in incident.outages if each.end is not None and fenced.when <= each.end <= incident.end]
    phases = {
        "detection": lost.when - lost.since if lost and is_loss else -1,
        "fencing": fenced.when - (lost.when if lost and is_loss else asked.when if asked else math.inf),
        "start": max(up, default=0) - fenced.when,
    }
    return {name: round(seconds, 1) for name, seconds in phases.items() if seconds >= 0}


def _list_events(incident: Incident) -> list[Document]:
    """Return the first event of each kind on each node, with its seconds since the incident's start."""

    def describe(trigger: Trigger) -> str:
        failed = trigger.operation
        return (
            f"{failed.resource} {failed.action}: {failed.result}"
            if failed
            else _EVENTS[trigger.kind].format(node=trigger.node)
        )

    found: dict[tuple[str, str], tuple[float, str]] = {}
    for each in incident.triggers:
        if each.node in incident.victims or (each.node and each.kind in (Kind.FAILED, Kind.NO_QUORUM, Kind.STOPPED)):
            found.setdefault((each.node, describe(each)), (each.when, each.kind.value))
    for each in incident.select(Kind.ACTIVE_TWICE):
        found[each.evidence.node, f"{each.detail} is active on {each.places}"] = (each.when, each.kind.value)
    for outage in incident.outages:
        if outage.end is not None:
            found[outage.node, f"{outage.resource} is up"] = (outage.end, "recovered")
    return [
        {"after": round(when - incident.start, 1), "node": node, "kind": kind, "text": text}
        for (node, text), (when, kind) in sorted(found.items(), key=lambda item: item[1][0])[:_MOST_EVENTS]
    ]


def _replay_all(timeline: Timeline, progress: Callable[[str], None]) -> Document:
    agreed, unlogged, differences = 0, 0, []
    for number, saved in enumerate(timeline.inputs, 1):
        progress(f"replaying input {number} of {len(timeline.inputs)}")
        comparison = compare_input(timeline, saved)
        if comparison.differs:
            logged, computed = (sorted(map(str, each or ())) for each in (comparison.logged, comparison.computed))
            differences.append({"file": saved.file, "pacemaker": logged, "hashell": computed})
        elif comparison.logged is None:
            unlogged += 1
        else:
            agreed += 1
    return {"agreed": agreed, "not_logged": unlogged, "differences": differences}


def _join(names: Iterable[str]) -> str:
    return format_name_list(list(dict.fromkeys(names)))


def format_seconds(seconds: float) -> str:
    """Format a duration for a summary, such as `71 s` or `3 h`."""
    return "less than 1 s" if seconds < 0.5 else format_span(seconds)
