"""Groups node losses, fencing, failures and quorum losses into incidents, and measures the downtime.

`analyze`, `history failover` and the console's timeline all show these incidents.
"""

from __future__ import annotations

import math
from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import NamedTuple

from hashell.analysis.departures import find_departures
from hashell.analysis.replay import compare_input
from hashell.analysis.timeline import Evidence, Operation, Timeline
from hashell.history.log_clues import ScheduledAction, Sign, is_from_stack
from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import (
    CLOCK_TOLERANCE,
    FORMING_SECONDS,
    LONGEST_FAILOVER,
    QUORUM_EVENTS,
    Ring,
    find_rings,
    find_token_loss,
    read_fenced,
    read_joined,
)
from hashell.history.report_layout import read_cib, read_property
from hashell.model.events import EventId
from hashell.model.result_codes import OcfCode
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer

_SETTLING = 60.0  # seconds that a recovery is assumed to last if the DC's log is missing
_SAME = 10.0  # seconds within which several lines report one event
_LATE_RESULTS = 2.0  # seconds
_RECHECK = 960.0  # seconds within which an idle scheduler repeats itself, by default
_RING_EVENTS = (EventId.MEMBERSHIP_FORMED, EventId.MEMBERS_FAILED, EventId.TOKEN_LOST, *QUORUM_EVENTS)


class Kind(StrEnum):
    """What can start or continue an incident."""

    LOST = "node-lost"
    SCHEDULED = "fencing-scheduled"
    REQUESTED = "fencing-requested"
    FENCED = "fenced"
    NOT_FENCED = "fencing-failed"
    RESTARTED = "restarted"
    FAILED = "operation-failed"
    NO_QUORUM = "quorum-lost"
    STOPPED = "stopped"  #: the scheduler stopped or demoted a resource without a failure, or could not start it
    ACTIVE_TWICE = "active-twice"


_ABOUT_NODES = (Kind.LOST, Kind.SCHEDULED, Kind.REQUESTED, Kind.FENCED, Kind.NOT_FENCED, Kind.RESTARTED)


@dataclass(frozen=True)
class Trigger:
    """An event that concerns `node`. `evidence.node` is the node that reported it."""

    when: float
    kind: Kind
    node: str
    evidence: Evidence
    detail: str = ""  #: the reason for fencing or for its failure, the fencing client, or the resource
    since: float = 0.0  #: for a loss or restart, when the node was last known to be well
    noticed: float = 0.0  #: for a loss, when the token was first missed
    operation: Operation | None = None
    action: ScheduledAction | None = None
    places: str = ""  #: where a resource was active twice, as names or as a count
    ring: Ring | None = None  #: for a loss, the membership that marked the node as failed
    is_voter: bool = False  #: the lost node only provides quorum, so there is nothing to recover


class Join(NamedTuple):
    """`node` joined the membership, as `witness` reported."""

    when: float
    node: str
    witness: str = ""


class Outage(NamedTuple):
    """A resource's downtime. `end` is None if the report records no later start."""

    resource: str
    start: float
    end: float | None
    node: str  #: where it came up again
    seconds: float = 0.0  #: without the time for which it ran between repeated failures


@dataclass
class Incident:
    """The triggers up to the moment at which the DC was idle again."""

    triggers: list[Trigger]
    end: float = 0.0
    outages: list[Outage] = field(default_factory=list)

    @property
    def start(self) -> float:
        return min(each.since if each.kind is Kind.LOST else each.when for each in self.triggers)

    def select(self, *kinds: Kind, node: str = "") -> list[Trigger]:
        return [each for each in self.triggers if each.kind in kinds and node in ("", each.node)]

    def first(self, *kinds: Kind, node: str = "") -> Trigger | None:
        return next(iter(self.select(*kinds, node=node)), None)

    @property
    def victims(self) -> list[str]:
        """The nodes that were lost or to be fenced. The view of a node that was itself fenced does not count."""
        fenced = {each.node for each in self.select(Kind.FENCED)}
        about = self.select(*_ABOUT_NODES)
        return list(dict.fromkeys(one.node for one in about if one.node in fenced or one.evidence.node not in fenced))

    @property
    def is_planned(self) -> bool:
        """Whether nothing failed. This is an incident only if a constraint or node state left a resource no node."""
        return self.triggers[0].kind is Kind.STOPPED

    @property
    def failures(self) -> list[Operation]:
        return [each.operation for each in self.triggers if each.operation]


def find_incidents(timeline: Timeline, *, only_losses: bool = False) -> list[Incident]:
    """Return the incidents, oldest first. `only_losses` saves the time for those in which no node was lost."""
    states = _ResourceStates(timeline)
    triggers = [*_find_losses(timeline), *_find_fencing(timeline), *_find_failures(timeline, states)]
    triggers += _find_unmarked_losses(timeline, triggers)
    triggers += [*_find_quorum_losses(timeline), *_find_restarts(timeline), *_find_surplus_copies(timeline)]
    triggers += _find_planned_fencing(timeline, triggers)
    joins = _list_joins(timeline)
    idle = _list_idle_times(timeline, triggers, joins)
    incidents = group_triggers(triggers, idle, joins)
    incidents += [] if only_losses else _find_planned_stops(timeline, incidents, idle)
    incidents.sort(key=lambda each: each.start)
    found = []
    for incident, following in zip(incidents, [*(each.start for each in incidents[1:]), math.inf]):
        if not only_losses or incident.first(Kind.LOST):
            incident.outages = states.measure(incident, following, joins)
            found.append(incident)
    return found


def group_triggers(triggers: Iterable[Trigger], idle: Sequence[float], joins: Sequence[Join]) -> list[Incident]:
    """Return the incidents that triggers form, oldest first. `idle` has the times at which the DC became idle."""
    incidents: list[Incident] = []
    for trigger in sorted(triggers, key=lambda each: each.when):
        incident = next((each for each in incidents[:-6:-1] if _continues(joins, each, trigger)), None)
        if incident is None:
            if incidents and _is_further_trouble(joins, incidents[-1], trigger):
                incidents[-1].end = min(incidents[-1].end, (trigger.since or trigger.when) - _LATE_RESULTS)
            if incidents and trigger.when <= incidents[-1].end:
                incident = incidents[-1]
            else:
                incidents.append(incident := Incident([]))
        incident.triggers.append(trigger)
        if trigger.is_voter:
            incident.end = max(incident.end, trigger.when + _LATE_RESULTS)
        elif trigger.kind is not Kind.RESTARTED or not incident.end:
            incident.end = _find_end(idle, trigger.when)
    return incidents


def _list_idle_times(timeline: Timeline, triggers: list[Trigger], joins: Sequence[Join]) -> list[float]:
    """Return when the DC became idle, except while it held a node's fencing, waited for quorum or was itself lost."""
    regained = [line for line in timeline.lines if line.match(EventId.QUORUM_GAINED)]
    waits: list[tuple[str, float, float]] = []
    for each in triggers:
        if each.kind is Kind.NO_QUORUM:
            ends = (line.when for line in regained if line.node == each.node)
            end = next((when for when in ends if 0 < when - each.when < LONGEST_FAILOVER), each.when)
            waits.append((each.node, each.when, end))
        elif each.ring:
            ends = (join.when for join in joins if join.node == each.node != join.witness and join.when >= each.when)
            waits.append((each.node, each.when, min(next(ends, math.inf), each.when + LONGEST_FAILOVER)))
    idle = []
    deadlines: dict[str, float] = {}
    for line in timeline.lines:
        if held := line.match(EventId.FENCING_HELD):
            deadlines[held["node"]] = line.when + integer(held["remaining_ms"]) / 1000
        elif ended := line.match(EventId.FENCING_HOLD_ENDED):
            deadlines.pop(ended["node"], None)
        elif line.match(EventId.DC_IDLE) and line.when > max(deadlines.values(), default=0.0):
            idle.append(line)
    return [e.when for e in idle if not any(node == e.node and start < e.when < end for node, start, end in waits)]


def _list_joins(timeline: Timeline) -> list[Join]:
    joined = ((line, ids) for line in timeline.lines if (ids := read_joined(line)))
    return [Join(line.when, node, line.node) for line, ids in joined for node in timeline.names.of_ids(ids)]


def _find_planned_stops(timeline: Timeline, others: list[Incident], idle: Sequence[float]) -> list[Incident]:
    """Return the transitions outside other incidents that stopped or demoted a resource, or were meant to."""
    done = (each for each in timeline.operations if each.outcome == "ok" and each.action in ("stop", "demote"))
    stops = [Trigger(each.when, Kind.STOPPED, each.node, each.evidence, each.resource) for each in done]
    # The DC's log alone has no results from other nodes.
    decided = [each for each in timeline.scheduled if each[1].kind in ("Stop", "Move", "Restart", "Recover", "Demote")]
    for line, action in (*decided, *_find_blocked_starts(timeline)):
        stops.append(Trigger(line.when, Kind.STOPPED, "", Evidence.of(line), base_name(action.subject), action=action))
    periods = [(each.start - 1, each.end) for each in others]
    found: list[Incident] = []
    for stop in sorted(stops, key=lambda each: each.when):
        if stop.detail in timeline.names.devices or any(start <= stop.when <= end for start, end in periods):
            continue
        if not found or stop.when > found[-1].end - _LATE_RESULTS:
            found.append(Incident([], _find_end(idle, stop.when)))
            stop = replace(stop, when=_find_decision(timeline, stop))
        found[-1].triggers.append(stop)
    return found


def _find_blocked_starts(timeline: Timeline) -> Iterator[tuple[LogLine, ScheduledAction]]:
    """Yield the first report of each start or promotion that stayed blocked for longer than a node's start takes."""
    free = [(each.when, each.resource) for each in timeline.operations if each.shows_active]
    free += [(line.when, base_name(action.subject)) for line, action in timeline.scheduled if not action.is_blocked]
    until: dict[str, float] = {}
    for line, action in timeline.scheduled:
        name = base_name(action.subject)
        if action.is_blocked and action.kind in ("Start", "Promote") and line.when > until.get(name, 0.0):
            until[name] = min((when for when, each in free if each == name and when >= line.when), default=math.inf)
            if until[name] - line.when > LONGEST_FAILOVER:
                yield line, action


def _find_surplus_copies(timeline: Timeline) -> Iterator[Trigger]:
    """Yield the first report of each occasion on which a resource was active on several nodes."""
    reports = [(each.line, each.fields) for each in timeline.find(0, math.inf, Sign.ACTIVE_TWICE)]
    reports += [(line, event.fields) for line in timeline.lines if (event := line.match(EventId.ACTIVE_TWICE))]
    last: dict[str, float] = {}
    for line, fields in sorted(reports, key=lambda each: each[0].when):
        name = base_name(fields.get("resource", ""))
        own = [each for each in timeline.operations if each.resource == name]
        before, last[name] = last.get(name, -math.inf), line.when
        if line.when - before < _RECHECK and not any(before < e.when < line.when for e in own if e.action == "stop"):
            continue
        near = timeline.lines_between(line.when - _SAME, line.when + _SAME)
        events = (each.event for each in near if each.event and each.match(EventId.ACTIVE_TWICE))
        nodes = {node for each in events if base_name(each["resource"]) == name for node in each["nodes"].split()}
        nodes = nodes or {each.node for each in own if each.action == "stop" and 0 <= each.when - line.when < _SETTLING}
        count = integer(fields.get("count"), len(nodes))
        places = " and ".join(sorted(nodes)) if len(nodes) == count else f"{count} nodes"
        yield Trigger(line.when, Kind.ACTIVE_TWICE, "", Evidence.of(line), name, places=places)


def _is_further_trouble(joins: Sequence[Join], incident: Incident, trigger: Trigger) -> bool:
    """Return whether a node was lost or fenced, or a monitor failed, only after an incident's nodes were dealt with.

    A resource that keeps failing would otherwise prolong a failover forever, because the DC never becomes idle.
    """
    victims = incident.victims
    is_monitor = trigger.operation is not None and trigger.operation.action == "monitor"
    is_new = trigger.kind is Kind.LOST or ((trigger.kind in _ABOUT_NODES or is_monitor) and trigger.node not in victims)
    if not victims or not is_new or trigger.kind is Kind.RESTARTED or trigger.evidence.node in victims:
        return False
    settled = (trigger.since or trigger.when) - _SAME
    done = {each.node for each in incident.select(Kind.FENCED) if each.when < settled}
    done.update(each.node for each in joins if incident.triggers[0].when <= each.when <= settled)
    return done.issuperset(victims)


def _find_decision(timeline: Timeline, stop: Trigger) -> float:
    """Return when the transition with a stop began, or the time of the stop if that is unknown."""
    if stop.node:
        near = timeline.lines_between(stop.when - LONGEST_FAILOVER, stop.when)[::-1]
    else:  # Pacemaker logs a transition's actions first
        near = timeline.lines_between(stop.when, stop.when + 1)
    line = next((line for line in near if line.match(EventId.TRANSITION_STARTED, EventId.DC_IDLE)), None)
    if line is not None:
        return line.when if line.match(EventId.TRANSITION_STARTED) else stop.when
    saved = (each.when for each in timeline.inputs if -1 < stop.when - each.when < LONGEST_FAILOVER)
    return max(saved, default=stop.when) if stop.node else stop.when


def _find_end(idle: Sequence[float], when: float) -> float:
    """Return when the DC was next idle, with a margin for results that other nodes log later."""
    index = bisect_left(idle, when)
    if index < len(idle) and idle[index] - when < LONGEST_FAILOVER:
        return idle[index] + _LATE_RESULTS
    return when + _SETTLING


def _continues(joins: Sequence[Join], incident: Incident, trigger: Trigger) -> bool:
    """Return whether a trigger is a further step in the loss or fencing of a node, even if the DC was idle between."""
    if trigger.kind is Kind.RESTARTED:
        involved = any(
            trigger.node in (each.node, each.evidence.node) for each in incident.triggers if not each.operation
        )
        stop = any(each.node == trigger.node and each.action == "stop" for each in incident.failures)
        is_first = not incident.select(Kind.RESTARTED, node=trigger.node)
        if trigger.node in incident.victims and is_first and not _has_rejoined(joins, incident, trigger):
            return True
        return is_first and (involved or stop) and trigger.since <= incident.end < trigger.when + LONGEST_FAILOVER
    earlier = incident.select(*_ABOUT_NODES, node=trigger.node)
    if trigger.kind not in _ABOUT_NODES or not earlier or trigger.when - earlier[-1].when > 2 * LONGEST_FAILOVER:
        return False
    if trigger.kind is Kind.LOST and incident.select(Kind.LOST, node=trigger.node):
        return False
    fenced = incident.first(Kind.FENCED, node=trigger.node)
    if fenced and trigger.when - fenced.when > (FORMING_SECONDS if trigger.kind is Kind.LOST else _SAME):
        return False
    return bool(fenced) or not _has_rejoined(joins, incident, trigger)


def _has_rejoined(joins: Sequence[Join], incident: Incident, trigger: Trigger) -> bool:
    """Return whether the trigger's node joined the others again between the incident and the trigger."""
    # A second loss is another incident even if the node had joined before the first one was over.
    start = incident.select(*Kind, node=trigger.node)[0].when if trigger.kind is Kind.LOST else incident.end
    return _has_joined(joins, trigger.node, start, trigger.since or trigger.when)


def _has_joined(joins: Sequence[Join], node: str, start: float, end: float) -> bool:
    return any(start <= each.when <= end and each.node == node != each.witness for each in joins)


def _find_losses(timeline: Timeline) -> Iterator[Trigger]:
    lines = [line for line in timeline.lines if line.match(*_RING_EVENTS) or read_fenced(line)]
    for ring in find_rings(lines, timeline.names):
        near = timeline.lines_between(ring.when - 2 * FORMING_SECONDS, ring.when + _SAME)
        near = [line for line in near if line.node in ring.formed]
        since, noticed = find_token_loss(near, ring)
        warned = timeline.find(since, ring.when, Sign.TOKEN_WARNING)
        noticed = min((noticed or ring.when - 1, *(each.line.when for each in warned)))
        line = next((each for each in near if each.field(EventId.MEMBERSHIP_FORMED, "ring") == ring.name), None)
        if line is not None:
            evidence, is_voter = Evidence.of(line), timeline.names.are_voters(ring.ids)
            for node in timeline.names.of_ids(ring.ids):
                yield Trigger(ring.when, Kind.LOST, node, evidence, "", since, noticed, ring=ring, is_voter=is_voter)


def _find_unmarked_losses(timeline: Timeline, triggers: list[Trigger]) -> list[Trigger]:
    """Return the losses that `triggers` lack. The view of a node that is known to be lost does not count."""
    marked = [each for each in triggers if each.kind is Kind.LOST]
    found: list[Trigger] = []
    for node, line, is_loss, timeout in find_departures(timeline):
        same = [*(one for one in marked if one.node in (node, line.node)), *(one for one in found if one.node == node)]
        if is_loss and not any(abs(each.when - line.when) < FORMING_SECONDS for each in same):
            noticed = (timeout or line).when
            since = noticed - integer((timeout or line).field(EventId.TOKEN_LOST, "elapsed_ms")) / 1000
            found.append(Trigger(line.when, Kind.LOST, node, Evidence.of(line), since=since, noticed=noticed))
    return found


def _find_fencing(timeline: Timeline) -> Iterator[Trigger]:
    for line, sign, fields in timeline.observations:
        if sign is Sign.FENCING_REASON:
            yield Trigger(line.when, Kind.SCHEDULED, fields["node"], Evidence.of(line), fields["reason"])
        elif sign is Sign.FENCING_CLIENT:
            yield Trigger(line.when, Kind.REQUESTED, fields["node"], Evidence.of(line), fields["client"])
        elif sign is Sign.FENCING_ORDER:
            yield Trigger(line.when, Kind.REQUESTED, fields.get("node", line.node), Evidence.of(line))
        elif sign is Sign.SELF_FENCED:
            yield Trigger(line.when, Kind.FENCED, line.node, Evidence.of(line))
    kinds = {
        EventId.FENCING_REQUESTED: Kind.REQUESTED, EventId.FENCING_SUCCEEDED: Kind.FENCED,
        EventId.FENCING_CONFIRMED: Kind.FENCED, EventId.FENCING_FAILED: Kind.NOT_FENCED,
    }  # fmt: skip
    for line in timeline.lines:
        if (event := line.match(*kinds)) and event["action"] != "on":
            detail = event["reason"] if event.id is EventId.FENCING_FAILED else event["client"]
            detail = "" if event.id is EventId.FENCING_CONFIRMED else detail
            yield Trigger(line.when, kinds[event.id], event["node"], Evidence.of(line), detail)


def _find_planned_fencing(timeline: Timeline, triggers: list[Trigger]) -> list[Trigger]:
    """Return the fencing that scheduler inputs call for, where no log gives the scheduler's reason."""
    logged = [each.when for each in triggers if each.kind is Kind.SCHEDULED]
    found: list[Trigger] = []
    for saved in timeline.suspect_inputs:
        if any(abs(when - saved.when) < _SETTLING for when in (*logged, *(each.when for each in found[-1:]))):
            continue
        comparison = compare_input(timeline, saved)
        for action in () if comparison.differs else comparison.fencing:
            evidence = Evidence.about(saved, f"{action.node} must be fenced: {action.reason}")
            found.append(Trigger(saved.when, Kind.SCHEDULED, action.node, evidence, action.reason))
    return found


def _find_failures(timeline: Timeline, states: _ResourceStates) -> Iterator[Trigger]:
    for operation in timeline.operations:
        is_expected = (operation.action, operation.rc) == ("monitor", OcfCode.NOT_RUNNING) and states.is_stopped(
            operation
        )
        if (operation.is_failure and not is_expected) or _leaves_no_node(timeline, operation):
            yield Trigger(operation.when, Kind.FAILED, operation.node, operation.evidence, operation=operation)


def _leaves_no_node(timeline: Timeline, probe: Operation) -> bool:
    """Return whether a probe ruled out its node for a stated reason, while no other node had a better result."""
    if (probe.action, probe.outcome) != ("probe", "failed") or not probe.reason:
        return False
    own = (each for each in timeline.operations if each.resource == probe.resource)
    nearest = {each.node: each for each in sorted(own, key=lambda each: -abs(each.when - probe.when))}
    return all(each.outcome == "failed" for each in nearest.values())


def _find_quorum_losses(timeline: Timeline) -> Iterator[Trigger]:
    """Yield the losses of quorum, except those that a node logs while it starts or stops, or that it ignores."""
    for line in timeline.lines:
        if line.match(EventId.QUORUM_LOST):
            before = timeline.lines_between(line.when - FORMING_SECONDS, line.when + 1)
            changes = [one for one in before if one.node == line.node and one.match(EventId.MEMBERSHIP_FORMED)]
            gone = timeline.find(line.when - _SAME, line.when + _SAME, Sign.NODE_GONE, node=line.node)
            has_left = changes[-1].field(EventId.MEMBERSHIP_FORMED, "left") if changes else gone
            stops = timeline.find(line.when - _SETTLING, line.when + _SETTLING, Sign.CLUSTER_STOP, node=line.node)
            if has_left and not stops and not _is_quorum_ignored(timeline, line.when):
                yield Trigger(line.when, Kind.NO_QUORUM, line.node, Evidence.of(line))


def _is_quorum_ignored(timeline: Timeline, when: float) -> bool:
    """Return whether no-quorum-policy was `ignore`, according to the scheduler's log or the CIB nearest in time."""
    if timeline.find(when - _SETTLING, when + _SETTLING, Sign.QUORUM_IGNORED):
        return True
    saved = min(timeline.inputs, key=lambda each: abs(each.when - when), default=None)
    cib = read_cib(saved.path) if saved else timeline.report.final_cib
    return cib is not None and read_property(cib, "no-quorum-policy") == "ignore"


def _find_restarts(timeline: Timeline) -> Iterator[Trigger]:
    """Yield the starts of a host or of Corosync that follow activity of the cluster, but no shutdown."""
    signs = {id(each.line): each.sign for each in timeline.observations}
    active: dict[str, float] = {}
    stopped: set[str] = set()
    started: dict[str, float] = {}
    for line in timeline.lines:
        sign = signs.get(id(line))
        if sign in (Sign.BOOT, Sign.COROSYNC_START):
            is_repeat = line.when - started.get(line.node, -math.inf) < _SAME / 2  # the same start in another log
            if line.node in active and line.node not in stopped and not is_repeat:
                what = "the host" if sign is Sign.BOOT else "Corosync"
                yield Trigger(line.when, Kind.RESTARTED, line.node, Evidence.of(line), what, active[line.node])
            active.pop(line.node, None)
            stopped.discard(line.node)
            started[line.node] = line.when
        elif sign is Sign.CLUSTER_STOP:
            stopped.add(line.node)
        elif sign is Sign.COROSYNC_EXIT or (is_from_stack(line.text) and line.event):
            active[line.node] = line.when


class _ResourceStates:
    """The starts, stops and promotions of each resource."""

    def __init__(self, timeline: Timeline) -> None:
        self._timeline, self._names = timeline, timeline.names
        self._changes: dict[str, list[Operation]] = defaultdict(list)
        for each in timeline.operations:
            if each.outcome == "ok" and each.action in ("start", "stop", "promote", "demote", "migrate_from", "probe"):
                self._changes[each.resource].append(each)
        for line in timeline.lines:
            for name in line.field(EventId.LEASE_RESUMED, "resources").split():
                resumed = Operation(line.when, name, "resume", line.node, "ok", 0, 0, Evidence.of(line))
                insort(self._changes[name], resumed, key=lambda each: each.when)

    def _before(self, resource: str, when: float) -> list[Operation]:
        changes = self._changes[resource]
        index = bisect_left(changes, when, key=lambda each: each.when)
        return changes[max(0, index - 50) : index]

    def is_stopped(self, monitor: Operation) -> bool:
        """Return whether a resource was known to be stopped on a node when a monitor ran there."""
        own = [each for each in self._before(monitor.resource, monitor.when - 2) if each.node == monitor.node]
        return bool(own) and (own[-1].action == "stop" or own[-1].rc == OcfCode.NOT_RUNNING)

    def _find_home(self, resource: str, when: float, *, is_promotable: bool) -> str | None:
        """Return the node that provided a resource's service just before a time: "" for none, None if unknown."""
        home = None
        for each in self._before(resource, when):
            if _is_up(each, is_promotable=is_promotable):
                home = each.node
            elif each.action in ("stop", "demote") and home in (None, each.node):
                home = ""
        return home

    def _infer_home(self, resource: str, home: str | None, move: Operation | None, incident: Incident) -> str | None:
        """Return where a resource ran before a node loss, although the lost node's log is often missing.

        `home` is what the earlier operations show, and `move` is the resource's first start or stop in the incident.
        """
        losses = [each for each in incident.select(Kind.LOST) if move is None or each.since <= move.when]
        lost = [each.node for each in losses if each.node in incident.victims]
        listed = [node for node in lost if resource in self._names.running.get(node, ())]
        if not lost or home in lost:
            return home
        if move is None:
            return listed[0] if listed and not home and resource not in self._names.copied else home
        has_input = any(incident.start <= each.when <= incident.end for each in self._timeline.inputs)
        is_complete = has_input or all(self._timeline.covers(node, incident.start) for node in lost)
        if home == "" and is_complete and not listed:
            return home
        if move.action in ("stop", "demote"):
            return home or move.node
        has_failed = any(e.resource == resource and e.node == home and e.when <= move.when for e in incident.failures)
        if has_failed or (not listed and self._was_under_way(move, losses[0].when)):
            return home
        return listed[0] if listed else move.node if move.node in lost else lost[0]

    def _was_under_way(self, start: Operation, loss: float) -> bool:
        """Return whether a start had begun before a loss: it ended before the DC or a precomputed plan reacted."""
        if start.action != "start" or start.resource not in self._names.running.get(start.node, ()):
            return False
        after = self._timeline.lines_between(loss, loss + LONGEST_FAILOVER)
        if any(start.resource in line.field(EventId.FAILOVER_STARTED, "resources").split() for line in after):
            return False
        decisions = (line.when for line in after if line.field(EventId.TRANSITION_STARTED, "actions") not in ("", "0"))
        return start.when < next(decisions, -math.inf) + CLOCK_TOLERANCE

    def measure(self, incident: Incident, following: float, joins: Sequence[Join]) -> list[Outage]:
        """Return the downtime of each resource in an incident. `following` is the start of the next one.

        A promotable resource is down while it has no promoted instance. Other clones and fence devices do not count.
        """
        outages = []
        ends, victims = min(incident.end, following), incident.victims
        losses = [each for each in incident.select(Kind.LOST) if each.node in victims]
        # A node that returns in time keeps its resources.
        stalled = {each.node for each in losses if _has_joined(joins, each.node, each.when, incident.end)}
        stalled -= {each.node for each in incident.select(Kind.FENCED, Kind.RESTARTED)}
        for resource in sorted({*self._changes, *(each.resource for each in incident.failures)} - self._names.devices):
            changes = self._changes[resource]
            is_promotable = any(each.action == "promote" or each.rc == OcfCode.PROMOTED for each in changes)
            if resource in self._names.copied and not is_promotable:
                continue
            first = bisect_left(changes, incident.start - (not incident.is_planned), key=lambda each: each.when)
            later = changes[first : bisect_left(changes, incident.end, key=lambda each: each.when) + 200]
            home = self._find_home(resource, incident.start, is_promotable=is_promotable)
            # A start on a node that is already out of contact recovers nothing.
            vain = [c for c in later if _is_up(c, is_promotable=is_promotable) and _is_out_of_contact(c, losses)]
            home, later = home or (vain[0].node if vain else home), [c for c in later if c not in vain]
            actions = ("promote", "demote") if is_promotable else ("start", "stop", "resume")
            move = next((c for c in later if incident.start <= c.when <= ends and c.action in actions), None)
            home = self._infer_home(resource, home, move, incident)
            failed = [each for each in incident.failures if each.resource == resource and each.action != "probe"]
            times = [each.when for each in failed if each.node == home or (home is None and not is_promotable)]
            if home and home in victims and (move or home not in stalled):
                gone = incident.select(Kind.LOST, Kind.FENCED, node=home) or incident.select(Kind.SCHEDULED, node=home)
                times += [each.since or each.when for each in gone]
            times += [
                c.when for c in later if c.when <= ends and c.action in ("stop", "demote") and home in (None, c.node)
            ]
            times += [each.when for each in failed if home == "" and each.action in ("start", "promote")]
            if (
                home == ""
                and not incident.is_planned
                and any(each.action == "start" and each.when <= ends for each in later)
            ):
                # The transition in which the incident began had already stopped it.
                last = self._before(resource, incident.start)[-1]
                times += [last.when] if last.action == "stop" and incident.start - last.when < _SETTLING else []
            if times:
                moved = max((c.when for c in later if c.when <= ends and c.action in actions), default=0.0)
                harmful = [each for each in losses if each.node not in stalled or each.since < moved]
                outages.append(_sum_outage(resource, min(times), ends, [*failed, *later], harmful, is_promotable))
        return outages


def _is_out_of_contact(operation: Operation, losses: list[Trigger]) -> bool:
    return any(e.node == operation.node and e.since - CLOCK_TOLERANCE <= operation.when < e.when for e in losses)


def _sum_outage(
    resource: str, start: float, end: float, operations: list[Operation], losses: list[Trigger], is_promotable: bool
) -> Outage:
    """Follow a resource that went down at `start` through further failures and losses, to the next start."""
    operations = sorted((each for each in operations if each.when >= start), key=lambda e: (e.when, e.evidence.line))
    home, since, seconds = "", start, 0.0
    changes: list[Operation | Trigger] = [*operations, *losses]
    for each in sorted(changes, key=lambda one: one.since if isinstance(one, Trigger) else one.when):
        if isinstance(each, Trigger):
            if each.node == home:
                home, since = "", each.since
        elif not home and not each.is_failure and _is_up(each, is_promotable=is_promotable):
            seconds += each.when - since
            home, since = each.node, each.when
        elif each.node == home and each.when <= end and (each.is_failure or each.action in ("stop", "demote")):
            home, since = "", each.when
    return Outage(resource, start, since if home else None, home, seconds)


def _is_up(change: Operation, *, is_promotable: bool) -> bool:
    if change.action == "probe":
        return change.rc == (OcfCode.PROMOTED if is_promotable else OcfCode.OK)
    return change.action == "promote" if is_promotable else change.action in ("start", "migrate_from", "resume")
