"""Merges all nodes' logs into one history of node, quorum, fencing and resource events, without I/O."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator

from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import find_rings, find_token_loss, is_node_start, read_ring
from hashell.history.names import Names
from hashell.lightclass import replace
from hashell.model.events import Event, EventId
from hashell.model.text.excerpts import summarize
from hashell.model.values.scalars import integer
from hashell.status.dc_waits import describe_hold_end

#: Seconds within which the reports of several nodes are about the same event.
_SAME = 10.0
#: Only one node logs each of these, so a repetition is another event.
_LOGGED_ONCE = (
    EventId.FOUND_OFF,
    EventId.FENCING_HELD,
    EventId.FENCING_HOLD_ENDED,
    EventId.FENCING_DELAY_ENDED,
    EventId.LEASE_RESUMED,
)
_DONE = {
    "start": "started",
    "stop": "stopped",
    "promote": "was promoted",
    "demote": "was demoted",
    "migrate_from": "arrived",
}


def merge_cluster_events(lines: list[LogLine], names: Names) -> list[Event]:
    """Return the significant events in order of time, each once, however many nodes have logged it."""
    rings = find_rings(lines, names)
    lost = [(node, find_token_loss(lines, ring)[0]) for ring in rings for node in names.of_ids(ring.ids)]
    found = [EventId.NODE_LOST.create(f"{node} was lost", when=when, bad=True, node=node) for node, when in lost]
    met: dict[str, float] = {}
    for line in lines:
        for event in _describe(line, names):
            # An isolated node reports that all the others have left.
            alone = any(node == line.node and met.get(node, 0.0) < when < line.when for node, when in lost)
            missed = any(node == event.subject and abs(line.when - when) <= _SAME for node, when in lost)
            missed |= any(ring.name == read_ring(line) and event.subject in names.of_ids(ring.ids) for ring in rings)
            if event.id is EventId.QUORUM_LOST and alone:
                text = f"{line.node} is isolated and has no quorum"
                found.append(EventId.NODE_ISOLATED.create(text, when=line.when, node=line.node))
            elif not (event.id is EventId.NODE_LEFT and (alone or missed)):
                found.append(replace(event, when=line.when))
        # Last, because a node that was paused sees the others leave and join in one membership.
        if line.field(EventId.MEMBERSHIP_FORMED, "joined"):
            met[line.node] = line.when
    return list(_drop_repetitions(sorted([*_find_failures(lines), *found], key=lambda event: event.when)))


def describe_delay_end(event: Event) -> str:
    """Describe by how much and why a fencing delay was shortened."""
    node, seconds = event["node"], integer(event["remaining_ms"]) / 1000
    devices = " and ".join(event["devices"].split())
    return f"the fencing delay for {node} ended {seconds:.1f} s early, because {devices} reported that it was off"


def describe_found_off(event: Event) -> str:
    """Describe why a silent node was excluded before the token timed out."""
    return f"{event['node']} stopped answering, and {' and '.join(event['devices'].split())} reported that it was off"


def _drop_repetitions(events: list[Event]) -> Iterator[Event]:
    """Yield cluster events without the duplicates that were logged at nearly the same time.

    A second start of a resource is not a duplicate if the resource stopped in between.
    """
    last: dict[str, Event] = {}
    for event in events:
        key = f"{event['resource']} {event['node']}" if event["resource"] else event.text
        before = last.get(key)
        if before is None or before.text != event.text or event.when - before.when > _SAME or event.id in _LOGGED_ONCE:
            yield event
        last[key] = event


def _find_failures(lines: list[LogLine]) -> Iterator[Event]:
    """Yield one event per failed resource operation, even if several log lines report it.

    Lines that include the agent's output are preferred.
    """
    sources: dict[tuple[str, int], set[tuple[str, EventId]]] = defaultdict(set)
    reports = [(line, event) for line in lines if (event := line.failure)]
    for line, event in sorted(reports, key=lambda report: (not report[1]["output"], not report[1]["reason"])):
        text = f"{event['resource']} FAILED on {event['node']}: {event['action']} returned {event['result']}"
        source, period = (line.node, event.id), int(line.when // _SAME)
        if all(sources[text, period + offset] <= {source} for offset in (-1, 0, 1)):
            sources[text, period].add(source)
            reason = summarize(event["reason"], event["output"])
            fields = {name: event[name] for name in EventId.OPERATION_FAILED.field_names if event[name]}
            yield Event(EventId.OPERATION_FAILED, fields, f"{text} ({reason})" if reason else text, line.when, True)


def _describe(line: LogLine, names: Names) -> Iterator[Event]:
    """Convert a log line into node, quorum, fencing or resource events. Failed operations are skipped."""
    event = line.event
    if event is None or (event.kind == "fencing" and event["action"] == "on"):
        return
    node = event["node"]
    match event.id:
        case EventId.MEMBERSHIP_FORMED:
            if is_node_start(line, names):
                yield EventId.NODE_STARTED.create(f"{line.node} started", node=line.node)
            yield from (EventId.NODE_LEFT.create(f"{name} left", node=name) for name in names.of_ids(event["left"]))
        case EventId.QUORUM_LOST:
            yield replace(event, text="quorum lost", bad=True)
        case EventId.QUORUM_GAINED:
            yield replace(event, text="quorum gained")
        case EventId.STARTED_ALONE:
            yield replace(event, text=f"{line.node} started without its peer (start-alone)")
        case EventId.FOUND_OFF:
            yield replace(event, text=describe_found_off(event))
        case EventId.FENCING_HELD:
            seconds = integer(event["remaining_ms"]) / 1000
            yield replace(event, text=f"the fencing of {node} is held for up to {seconds:.1f} s, in case it returns")
        case EventId.FENCING_HOLD_ENDED:
            yield replace(event, text=f"the fencing hold for {node} ended: {describe_hold_end(event['reason'])}")
        case EventId.FENCING_DELAY_ENDED:
            yield replace(event, text=describe_delay_end(event))
        case EventId.LEASE_RESUMED:
            yield replace(event, text=f"{', '.join(event['resources'].split())} resumed on {node} without a restart")
        case EventId.FENCING_SUCCEEDED:
            yield replace(event, text=f"{node} was fenced by {event['executor'] or line.node}", bad=True)
        case EventId.FENCING_CONFIRMED:
            yield replace(event, text=f"{node} was manually confirmed to be down", bad=True)
        case EventId.FENCING_FAILED:
            yield replace(event, text=f"{node} could not be fenced: {event['reason'] or 'no reason given'}", bad=True)
        case EventId.SHUTDOWN_UNPROBED:
            yield replace(event, text=f"{node} shut down, and may still run {event['resources']}", bad=True)
        case EventId.OPERATION_RESULT if event["outcome"] == "ok":
            if event["action"] in _DONE and event["resource"] not in names.devices:
                yield replace(event, text=f"{event['resource']} {_DONE[event['action']]} on {node}")
