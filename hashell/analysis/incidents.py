"""Groups a timeline's node losses, fencing, failures and quorum losses into incidents, and measures the downtime."""

from __future__ import annotations

import math
from bisect import bisect_left
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from enum import StrEnum
from typing import NamedTuple

from hashell.analysis.departures import find_departures
from hashell.analysis.replay import compare_input
from hashell.analysis.timeline import Evidence, Operation, Timeline
from hashell.model.events import EventId
from hashell.model.result_codes import OcfCode
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.status.history.downtime import Change, sum_downtime
from hashell.status.history.log_clues import ScheduledAction, Sign, is_from_stack
from hashell.status.history.log_parser import LogLine
from hashell.status.history.membership_changes import (
    FORMING_SECONDS,
    LONGEST_FAILOVER,
    QUORUM_EVENTS,
    find_rings,
    find_token_loss,
    read_fenced,
    read_joined,
)
from hashell.status.history.report_layout import read_cib, read_property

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


def find_incidents(timeline: Timeline) -> list[Incident]:
    """Return the incidents, oldest first."""
    states = _ResourceStates(timeline)
    triggers = [*_find_losses(timeline), *_find_fencing(timeline), *_find_failures(timeline, states)]
    triggers += _find_unmarked_losses(timeline, triggers)
    triggers += [*_find_quorum_losses(timeline), *_find_restarts(timeline), *_find_surplus_copies(timeline)]
    triggers += _find_planned_fencing(timeline, triggers)
    idle = [line for line in timeline.lines if line.match(EventId.DC_IDLE)]
    incidents: list[Incident] = []
    for trigger in sorted(triggers, key=lambda each: each.when):
        incident = next((each for each in incidents[:-6:-1] if _continues(timeline, each, trigger)), None)
        if incident is None:
            if incidents and _is_further_loss(timeline, incidents[-1], trigger):
                incidents[-1].end = min(incidents[-1].end, (trigger.since or trigger.when) - _LATE_RESULTS)
            if incidents and trigger.when <= incidents[-1].end:
                incident = incidents[-1]
            else:
                incidents.append(incident := Incident([]))
        incident.triggers.append(trigger)
        if trigger.kind is not Kind.RESTARTED or not incident.end:
            incident.end = _find_end(idle, trigger.when)
    incidents = sorted((*incidents, *_find_planned_stops(timeline, incidents, idle)), key=lambda one: one.start)
    for incident, following in zip(incidents, [*(each.start for each in incidents[1:]), math.inf]):
        incident.outages = states.measure(incident, following)
    return incidents


def _find_planned_stops(timeline: Timeline, others: list[Incident], idle: list[LogLine]) -> list[Incident]:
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


def _is_further_loss(timeline: Timeline, incident: Incident, trigger: Trigger) -> bool:
    """Return whether a node was lost or fenced only after an incident's nodes had been fenced or had returned."""
    victims = incident.victims
    is_new = trigger.kind is Kind.LOST or (trigger.kind in _ABOUT_NODES and trigger.node not in victims)
    if not victims or not is_new or trigger.kind is Kind.RESTARTED or trigger.evidence.node in victims:
        return False
    settled = (trigger.since or trigger.when) - _SAME
    done = {each.node for each in incident.select(Kind.FENCED) if each.when < settled}
    for line in timeline.lines_between(incident.triggers[0].when, settled):
        done.update(timeline.names.of_ids(read_joined(line)))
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


def _find_end(idle: list[LogLine], when: float) -> float:
    """Return when the DC was next idle, with a margin for results that other nodes log later."""
    index = bisect_left(idle, when, key=lambda line: line.when)
    if index < len(idle) and idle[index].when - when < LONGEST_FAILOVER:
        return idle[index].when + _LATE_RESULTS
    return when + _SETTLING


def _continues(timeline: Timeline, incident: Incident, trigger: Trigger) -> bool:
    """Return whether a trigger is a further step in the loss or fencing of a node, even if the DC was idle between."""
    if trigger.kind is Kind.RESTARTED:
        involved = any(
            trigger.node in (each.node, each.evidence.node) for each in incident.triggers if not each.operation
        )
        stop = any(each.node == trigger.node and each.action == "stop" for each in incident.failures)
        is_first = not incident.select(Kind.RESTARTED, node=trigger.node)
        if trigger.node in incident.victims and is_first and not _has_rejoined(timeline, incident, trigger):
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
    return bool(fenced) or not _has_rejoined(timeline, incident, trigger)


def _has_rejoined(timeline: Timeline, incident: Incident, trigger: Trigger) -> bool:
    """Return whether the trigger's node joined the others again between the incident and the trigger."""
    # A second loss is another incident even if the node had joined before the first one was over.
    start = incident.select(*Kind, node=trigger.node)[0].when if trigger.kind is Kind.LOST else incident.end
    for line in timeline.lines_between(start, trigger.since or trigger.when):
        if line.node != trigger.node and trigger.node in timeline.names.of_ids(read_joined(line)):
            return True
    return False


def _find_losses(timeline: Timeline) -> Iterator[Trigger]:
    lines = [line for line in timeline.lines if line.match(*_RING_EVENTS) or read_fenced(line)]
    for ring in find_rings(lines, timeline.names):
        near = timeline.lines_between(ring.when - 2 * FORMING_SECONDS, ring.when + _SAME)
        near = [line for line in near if line.node in ring.formed]
        since, noticed = find_token_loss([(line.when, line) for line in near], ring)
        warned = timeline.find(since, ring.when, Sign.TOKEN_WARNING)
        noticed = min((noticed or ring.when - 1, *(each.line.when for each in warned)))
        line = next((each for each in near if each.field(EventId.MEMBERSHIP_FORMED, "ring") == ring.name), None)
        if line is not None:
            for node in timeline.names.of_ids(ring.ids):
                yield Trigger(ring.when, Kind.LOST, node, Evidence.of(line), since=since, noticed=noticed)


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
        self._names = timeline.names
        self._changes: dict[str, list[Operation]] = defaultdict(list)
        for each in timeline.operations:
            if each.outcome == "ok" and each.action in ("start", "stop", "promote", "demote", "migrate_from", "probe"):
                self._changes[each.resource].append(each)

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

    def measure(self, incident: Incident, following: float) -> list[Outage]:
        """Return the downtime of each resource in an incident. `following` is the start of the next one.

        A promotable resource is down while it has no promoted instance. Other clones and fence devices do not count.
        """
        outages = []
        for resource in sorted({*self._changes, *(each.resource for each in incident.failures)} - self._names.devices):
            changes = self._changes[resource]
            is_promotable = any(each.action == "promote" or each.rc == OcfCode.PROMOTED for each in changes)
            if resource in self._names.copied and not is_promotable:
                continue
            home = self._find_home(resource, incident.start, is_promotable=is_promotable)
            failed = [each for each in incident.failures if each.resource == resource and each.action != "probe"]
            times = [each.when for each in failed if each.node == home or (home is None and not is_promotable)]
            if home and home in incident.victims:
                gone = incident.select(Kind.LOST, Kind.FENCED, node=home) or incident.select(Kind.SCHEDULED, node=home)
                times += [each.since or each.when for each in gone]
            first = bisect_left(changes, incident.start - (not incident.is_planned), key=lambda each: each.when)
            later = changes[first : bisect_left(changes, incident.end, key=lambda each: each.when) + 200]
            ends = min(incident.end, following)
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
                outages.append(_sum_outage(resource, min(times), ends, [*failed, *later], is_promotable))
        return outages


def _sum_outage(resource: str, start: float, end: float, operations: list[Operation], is_promotable: bool) -> Outage:
    """Follow a resource that went down at `start` through its further failures, to its first start after them."""
    changes: list[Change] = []
    home = ""
    for each in sorted(
        (each for each in operations if each.when >= start), key=lambda one: (one.when, one.evidence.line)
    ):
        if not home and not each.is_failure and _is_up(each, is_promotable=is_promotable):
            home = each.node
            changes.append(Change(each.when, home, True))
        elif each.node == home and each.when <= end and (each.is_failure or each.action in ("stop", "demote")):
            home = ""
            changes.append(Change(each.when, each.node, False))
    return Outage(resource, start, changes[-1].when if home else None, home, sum_downtime(changes, start))


def _is_up(change: Operation, *, is_promotable: bool) -> bool:
    if change.action == "probe":
        return change.rc == (OcfCode.PROMOTED if is_promotable else OcfCode.OK)
    return change.action == "promote" if is_promotable else change.action in ("start", "migrate_from")
