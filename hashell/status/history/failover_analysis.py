"""Reconstructs failovers from the cluster's logs. Does no I/O.

A failover begins when the lost node last passed on the Totem token, and ends when the cluster is idle again. If another
node is lost before then, both losses count as one outage.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Mapping, Sequence
from enum import StrEnum

from hashell.lightclass import dataclass, field
from hashell.model.cluster_log_events import Event, EventId
from hashell.model.values.scalars import integer
from hashell.status.history.log_parser import LogLine
from hashell.status.history.node_and_resource_names import Names

RING = "ring"  # the actor shown for cluster-wide steps
NAME_SEPARATOR = ", "  #: between the names of several nodes
# Clock skew in seconds above which a node's timestamps are corrected.
_CLOCK_TOLERANCE = 0.1
# Maximum seconds from token loss to the new membership.
_FORMING = 60.0
# Maximum seconds until a controller is notified of a new membership.
_NOTIFY_SECONDS = 1.0
# Seconds after which a cluster whose nodes have all rejoined counts as idle.
_SETTLED = 20.0
# Maximum duration of a failover in seconds; later events are unrelated.
_LONGEST = 600.0


class Stage(StrEnum):
    """The stages of a failover, as `history failover` names them."""

    LAST = "last-token"
    MISSED = "missed"
    FORMED = "new-ring"
    SILENT = "silent"
    TOLD = "told"
    NO_QUORUM = "quorum-lost"
    DC = "elected"
    ORDERED = "standing-orders"
    DECIDED = "decided"
    STARTED = "started"
    PROMOTED = "promoted"
    STOPPED = "stopped"
    FAILED = "failed"
    CONDEMNED = "fencing-asked"
    FENCED = "fenced"
    NOT_FENCED = "fencing-failed"
    SPARED = "fencing-dropped"
    CONFIRMED = "confirmed-off"
    BACK = "back"


_UP = (Stage.STARTED, Stage.PROMOTED)


@dataclass(frozen=True, slots=True)
class Step:
    """One event in a failover timeline.

    `after` is the seconds since the first lost node was last seen. `about` names the affected resources or nodes.
    """

    after: float
    who: str
    event: Stage
    about: str = ""


@dataclass(frozen=True, slots=True)
class Loss:
    """An outage in which one or more nodes left the cluster uncleanly in quick succession.

    `when` is the time at which the first lost node was last seen, in epoch seconds. `unheard` lists the surviving or
    rejoined nodes whose logs were not available for the analysis.
    """

    nodes: tuple[str, ...]
    when: float
    steps: tuple[Step, ...]
    unheard: tuple[str, ...] = ()
    homes: Mapping[str, str] = field(default_factory=dict)  # the lost node that each resource ran on, if known
    cause: Event | None = None  #: the failed operation for which one of the nodes was fenced
    quorum_returned: float | None = None  #: seconds after `when`, if quorum was lost and has returned
    is_tolerated: bool = False  #: all nodes' logs show that they rejoined, and nothing was stopped, started or fenced

    def find_last_seen_time(self, node: str) -> float:
        """Return when a lost node was last seen, in epoch seconds."""
        signs = (step for step in self.steps if step.event in (Stage.LAST, Stage.FORMED))
        return self.when + next((step.after for step in signs if node in step.about.split(NAME_SEPARATOR)), 0.0)

    def taken_over(self, resources: Collection[str] = ()) -> list[Step]:
        """Return the failover steps that started or promoted a resource, optionally only for `resources`.

        Steps on nodes that were themselves lost later are omitted.
        """
        gone = {
            name: step.after
            for step in self.steps
            if step.event is Stage.FORMED
            for name in step.about.split(NAME_SEPARATOR)
        }
        up = [step for step in self.steps if step.event in _UP]
        up = [step for step in up if step.after > gone.get(step.who, 0.0) or step.who not in gone]
        return [step for step in up if not resources or step.about in resources]

    def downtime(self, resource: str) -> float:
        """Return the total downtime in seconds of a resource that failed over one or more times."""
        up = (step.who for step in self.steps if step.event in (*_UP, Stage.STOPPED) and step.about == resource)
        # A resource that restarted on its original node was down since that node was lost.
        total, since, where = 0.0, 0.0, self.homes.get(resource) or next(up, "")
        for step in self.steps:
            if (
                step.event in (Stage.LAST, Stage.FORMED)
                and where in step.about.split(NAME_SEPARATOR)
                or step.event is Stage.STOPPED
                and (step.about, step.who) == (resource, where)
            ):
                since, where = step.after, ""
            elif step.event in _UP and step.about == resource:
                total, since, where = total + step.after - since, step.after, step.who
        return total

    def find_stops_after_dropout(self) -> list[Step]:
        """Return the stops of resources that stayed on a lost but unfenced node until after quorum was lost.

        Their downtime still counts from the loss of the node: the logs do not show whether clients could reach them.
        """
        isolated: set[str] = set()
        seen: set[str] = set()
        stops, was_quorum_lost = [], False
        for step in self.steps:
            was_quorum_lost |= step.event is Stage.NO_QUORUM
            if step.event is Stage.FORMED:
                isolated.update(step.about.split(NAME_SEPARATOR))
            elif step.event in (Stage.FENCED, Stage.CONFIRMED):
                isolated.discard(step.about)
            elif step.event in (*_UP, Stage.STOPPED) and step.about not in seen:
                seen.add(step.about)
                if step.event is Stage.STOPPED and was_quorum_lost and step.who in isolated:
                    stops.append(step)
        return stops

    def find_quorum_loss(self) -> Step | None:
        """Return the failover timeline step at which the cluster lost quorum.

        Return None if quorum was never lost, or if a resource was started or promoted afterwards.
        """
        last = next((step for step in reversed(self.steps) if step.event in (*_UP, Stage.NO_QUORUM)), None)
        return last if last is not None and last.event is Stage.NO_QUORUM else None

    def list_confirmation_methods(self) -> list[str]:
        """Return how the cluster made sure that the lost nodes had stopped serving: "lease", "fencing" or both.

        "lease" means that the fencing leases of all lost nodes expired, and "fencing" that all were fenced. The list is
        empty if neither is true.
        """
        silent = {
            name for step in self.steps if step.event is Stage.SILENT for name in step.about.split(NAME_SEPARATOR)
        }
        fenced = {step.about for step in self.steps if step.event is Stage.FENCED}
        found = {"lease": silent, "fencing": fenced}
        return [name for name, nodes in found.items() if set(self.nodes) <= nodes]


#: The stage that an event marks, and the field that names its subject.
_RING_STAGES = {
    EventId.LEASE_EXPIRED: (Stage.SILENT, "node_ids"),
    EventId.MEMBERSHIP_FORMED: (Stage.BACK, "joined"),
    EventId.SYNCHRONIZED: (Stage.TOLD, ""),
}
_NODE_STAGES = {
    EventId.QUORUM_LOST: (Stage.NO_QUORUM, ""),
    EventId.DC_ELECTED: (Stage.DC, ""),
    EventId.FAILOVER_STARTED: (Stage.ORDERED, "resources"),
    EventId.TRANSITION_STARTED: (Stage.DECIDED, ""),
    EventId.FENCING_REQUESTED: (Stage.CONDEMNED, "node"),
    EventId.FENCING_SUCCEEDED: (Stage.FENCED, "node"),
    EventId.FENCING_CANCELLED: (Stage.SPARED, "node"),
    EventId.FENCING_CONFIRMED: (Stage.CONFIRMED, "node"),
    EventId.FENCING_FAILED: (Stage.NOT_FENCED, "node"),
}
_OPERATION_STAGES = {
    ("start", "ok"): Stage.STARTED,
    ("promote", "ok"): Stage.PROMOTED,
    ("stop", "ok"): Stage.STOPPED,
    ("start", "failed"): Stage.FAILED,
    ("promote", "failed"): Stage.FAILED,
}
_QUORUM = (EventId.QUORUM_GAINED, EventId.QUORUM_LOST)
#: All nodes log these, and the first one counts.
_ONCE = (
    Stage.SILENT, Stage.TOLD, Stage.BACK, Stage.NO_QUORUM, Stage.FENCED, Stage.NOT_FENCED, Stage.CONFIRMED,
    Stage.SPARED,
)  # fmt: skip


def _read_ring(line: LogLine) -> str:
    return line.field(EventId.MEMBERSHIP_FORMED, "ring")


def _read_joined(line: LogLine) -> str:
    return line.field(EventId.MEMBERSHIP_FORMED, "joined")


def _read_fenced(line: LogLine) -> str:
    """Return the node that a line reports as fenced, by a device or by manual confirmation."""
    event = line.match(EventId.FENCING_SUCCEEDED, EventId.FENCING_CONFIRMED)
    return event["node"] if event and event["action"] != "on" else ""


def _is_decision(line: LogLine) -> bool:
    event = line.match(EventId.TRANSITION_STARTED)
    return event is not None and event["actions"] != "0"


@dataclass
class _Ring:
    """A membership formed after nodes failed without sending a leave message."""

    name: str
    ids: str  # the ids of the failed nodes
    before: str  # the ring id of the previous membership; "" if unknown
    formed: dict[str, float] = field(default_factory=dict)  # formation time by each member's clock
    quorate: bool = True  # as last logged by a member

    @property
    def when(self) -> float:
        """The time at which this membership formed: the median of the times that its members logged."""
        return sorted(self.formed.values())[(len(self.formed) - 1) // 2]


def find_losses(lines: list[LogLine], names: Names) -> Iterator[Loss]:
    """Yield each outage found in chronologically ordered log lines, newest first."""
    seen = sorted(_rings(lines, {*names.voters.values()}), key=lambda ring: ring.when)

    def is_own_view(ring: _Ring) -> bool:
        return any(_is_isolated_side(ring, other, lines, names) for other in seen) or _was_isolated(ring, lines)

    rings = [ring for ring in seen if _is_total_split(ring, seen, names) or not is_own_view(ring)]
    rings = [ring for ring in rings if _is_logged_by_full_node(ring, lines, names)]
    until = math.inf
    while rings:
        outage = [rings.pop()]
        while rings and not _is_over(lines, rings[-1], outage[0], names):
            outage.insert(0, rings.pop())
        yield _loss([line for line in lines if line.when < until], outage, names)
        until = outage[0].when


def fencing_seconds(lines: list[LogLine], node: str) -> float | None:
    """Return the seconds from request to completion of the node's last logged fencing, or None."""
    asked: float | None = None
    took: float | None = None
    for line in lines:
        if line.field(EventId.FENCING_REQUESTED, "node") == node:
            asked = line.when
        elif _read_fenced(line) == node and asked is not None:
            took, asked = line.when - asked, None
    return took


def _is_over(lines: list[LogLine], ring: _Ring, following: _Ring, names: Names) -> bool:
    """Return whether the cluster became idle between two node losses."""
    if following.when - ring.when > _LONGEST:
        return True
    moments = _align_member_logs(lines, [ring])
    whole = _find_rejoin_time(moments, ring)
    if any(whole < line.when < following.when - _NOTIFY_SECONDS and line.match(EventId.DC_IDLE) for line in lines):
        return True  # the DC may be a rejoined node
    return min(_find_recovery_end(moments, ring, names), whole + _SETTLED) < following.when


def _find_rejoin_time(moments: list[tuple[float, LogLine]], ring: _Ring) -> float:
    """Return the time at which the last lost node rejoined the cluster, or infinity if one never did.

    A failover normally ends when the DC logs that it is idle. If a rejoined node became the DC, that line is not in the
    surviving nodes' logs. The rejoin time is then used as the end instead.
    """
    away = set(ring.ids.split())
    for when, line in moments:
        if when >= ring.when and (back := _read_joined(line)):
            away.difference_update(back.split())
            if not away:
                return when
    return math.inf


def _find_unrelated_activity(moments: list[tuple[float, LogLine]], rings: Sequence[_Ring]) -> float:
    """Return the time of the first logged activity that is no longer part of a failover, or infinity.

    After all lost nodes have rejoined, the cluster is given some time to settle. Any scheduler run or resource stop
    after that time counts as unrelated to the failover.
    """
    whole = max(_find_rejoin_time(moments, ring) for ring in rings) + _SETTLED
    late = ((when, line) for when, line in moments if when > whole)
    return next(
        (when for when, line in late if _is_decision(line) or "stop" in dict(_read_start_or_stop(line)).values()),
        math.inf,
    )


def _find_recovery_end(
    moments: list[tuple[float, LogLine]], ring: _Ring, names: Names, before: Sequence[_Ring] = ()
) -> float:
    """Return the time at which the cluster finished recovering from a node loss, or infinity if it never did.

    Recovery ends when the DC becomes idle, provided that the cluster has quorum and fencing has finished. If the DC's
    log is missing, the time at which a node rejoined is used instead. The loss of a quorum-only node (voter) needs no
    recovery unless it costs quorum.

    `before` lists the earlier node losses of the same outage.
    """
    if names.are_voters(ring.ids) and not before:
        soon = (line for when, line in moments if ring.when <= when < ring.when + _NOTIFY_SECONDS)
        if not any(line.match(EventId.QUORUM_LOST) for line in soon):
            return ring.when + _NOTIFY_SECONDS
    quorate, decided, sure = True, False, max(_find_fencing_end(moments, each, names) for each in (*before, ring))
    for when, line in moments:
        if when < ring.when:
            continue
        if found := line.match(*_QUORUM):
            quorate = found.id is EventId.QUORUM_GAINED
        elif quorate and when >= sure:
            if line.match(EventId.DC_IDLE):
                return when
            if not decided and _read_joined(line) and not _precedes_recovery(moments, ring, when):
                return when
        decided = decided or _is_decision(line)
    return math.inf


def _precedes_recovery(moments: list[tuple[float, LogLine]], ring: _Ring, joined: float) -> bool:
    """Return whether a lost node rejoined before the DC began to recover its resources, as in a fast reboot.

    `ring` is the membership change that lost the node, and `joined` is the time of its return. `moments` holds the log
    lines with their times.
    """
    return joined < ring.when + _NOTIFY_SECONDS or any(
        _is_decision(line) for when, line in moments if joined <= when < ring.when + _SETTLED
    )


def _find_fencing_end(moments: list[tuple[float, LogLine]], ring: _Ring, names: Names) -> float:
    """Return the time at which fencing of the lost nodes finished, or 0 if none was fenced.

    Nodes that rejoined before being fenced are ignored.
    """
    sure, lost = 0.0, {*names.of_ids(ring.ids)}
    for when, line in moments:
        if when < ring.when:
            continue
        if back := _read_joined(line):
            lost.difference_update(names.of_ids(back))
        elif (down := _read_fenced(line)) in lost:
            lost.remove(down)
            sure = when
    return sure


def _is_isolated_side(ring: _Ring, other: _Ring, lines: list[LogLine], names: Names) -> bool:
    """Return whether the partition `ring` was cut off from the partition `other` by a network split.

    After a split, each side logs the other as lost. The smaller side counts as the one that was cut off. If both have
    the same size, it is the side that was fenced.
    """
    if abs(ring.when - other.when) >= _FORMING or not set(ring.formed) <= set(names.of_ids(other.ids)):
        return False
    first, second = sorted((ring.when, other.when))
    if any(first < line.when < second - _NOTIFY_SECONDS and _read_joined(line) for line in lines):
        return False  # the partitions merged in between
    if len(other.formed) != len(ring.formed) or not set(other.formed) <= set(names.of_ids(ring.ids)):
        return len(other.formed) > len(ring.formed)
    if more := len(ring.ids.split()) - len(other.ids.split()):  # a voter's log may be missing
        return more > 0
    after = (line for line in lines if 0 < line.when - other.when < _LONGEST)
    fenced = (down for line in after if (down := _read_fenced(line)))
    return next(fenced, "") in ring.formed


def _is_logged_by_full_node(ring: _Ring, lines: list[LogLine], names: Names) -> bool:
    """Return whether the logs confirm a node loss, which normally takes the log of a node that runs resources.

    The log of a quorum-only node (voter) is accepted if no other surviving node's log is available.
    """
    if ring.formed.keys() - names.voters.values():
        return True
    stayed = {*names.nodes.values()}.difference(names.of_ids(ring.ids))
    return bool(stayed) and not any(line.node in stayed for line in lines)


def _is_total_split(ring: _Ring, rings: list[_Ring], names: Names) -> bool:
    """Return whether the logged membership `ring` arose from a network split in which no partition kept quorum.

    `rings` holds the memberships that all nodes logged. A switch failure is the typical cause of such a split.
    """
    parts = [part for part in rings if part.before == ring.before and abs(part.when - ring.when) < _FORMING]
    parts = [part for part in parts if part.formed.keys() - names.voters.values()]  # voters do not log quorum
    everybody = {*ring.formed, *names.of_ids(ring.ids)}
    unheard = everybody.difference(*(part.formed for part in parts))
    return 2 * len(unheard) < len(everybody) and not any(part.quorate for part in parts)


def _was_isolated(ring: _Ring, lines: list[LogLine]) -> bool:
    """Return whether a node's log shows that the node itself was cut off, rather than that its peers failed.

    The pattern is that several peers leave at once, quorum is lost, and then all those peers rejoin. A node that was
    paused also counts. It sees its peers leave and rejoin in a single membership change, without losing quorum.
    """
    lost, quorate = set(ring.ids.split()), True
    for line in lines if len(lost) > 1 else ():
        if line.when >= ring.formed.get(line.node, math.inf):
            if back := _read_joined(line):
                return (not quorate or _read_ring(line) == ring.name) and lost <= set(back.split())
            quorate = quorate and not line.match(EventId.QUORUM_LOST)
    return False


def _rings(lines: list[LogLine], voters: set[str]) -> list[_Ring]:
    latest: dict[str, tuple[str, float, str]] = {}
    found: dict[str, _Ring] = {}
    for line in lines:
        if formed := _read_ring(line):
            latest[line.node] = formed, line.when, latest.get(line.node, ("",))[0]
        elif (gone := line.field(EventId.MEMBERS_FAILED, "node_ids")) and line.node in latest:
            name, when, before = latest[line.node]
            found.setdefault(name, _Ring(name, gone, before)).formed.setdefault(line.node, when)
        elif line.node in latest and latest[line.node][0] in found and (said := line.match(*_QUORUM)):
            found[latest[line.node][0]].quorate = said.id is EventId.QUORUM_GAINED
    for line in lines if voters else ():
        # A node that joins just as another fails does not log the failure, but may be the only full node left.
        ring = found.get(formed) if (formed := _read_ring(line)) else None
        if ring is not None and ring.formed.keys() <= voters and abs(line.when - ring.when) < _FORMING:
            ring.formed.setdefault(line.node, line.when)
    return list(found.values())


def _loss(lines: list[LogLine], rings: list[_Ring], names: Names) -> Loss:
    moments = _align_member_logs(lines, rings)
    gone = {name: ring.when for ring in rings for name in names.of_ids(ring.ids)}
    rest = min(_find_recovery_end(moments, rings[-1], names, rings[:-1]), _find_unrelated_activity(moments, rings))
    begin = _find_token_loss(moments, rings[0])[0]
    steps: list[Step] = []
    so_far: set[str] = set()
    for ring, end in zip(rings, [*(ring.when for ring in rings[1:]), math.inf]):
        about = NAME_SEPARATOR.join(names.of_ids(ring.ids))
        last, missed = _find_token_loss(moments, ring)
        formed = [(last, Stage.LAST), (missed, Stage.MISSED)] if missed else []
        steps += [Step(when - begin, RING, event, about) for when, event in (*formed, (ring.when, Stage.FORMED))]
        stayed = {name for part in rings if part is ring or part.before == ring.before != "" for name in part.formed}
        away = {name: since for name, since in gone.items() if name not in stayed}  # some may have rejoined
        heard = [(when, line) for when, line in moments if ring.when <= when < min(end, away.get(line.node, math.inf))]
        told = [(when, line) for when, line in heard if when <= rest or _read_joined(line)]
        so_far.update(names.of_ids(ring.ids))
        steps += _steps(told, begin, so_far, names)
    for node, lost in gone.items():
        steps += _steps_after_rejoin(lines, moments, (node, lost, rest), begin, steps, names)
    steps = _drop_unrelated_steps(sorted(steps, key=lambda step: step.after), names)
    back = {name for step in steps[:-1] if step.event is Stage.BACK for name in step.about.split(NAME_SEPARATOR)}
    heard_of = {line.node for line in lines} | set(gone).difference(back)  # rejoined nodes may have run resources
    unheard = tuple(name for name in names.nodes.values() if name not in heard_of)
    homes = {name: node for node in reversed(gone) for name in names.running.get(node, ())}
    during = [(when - begin, line) for when, line in moments if begin <= when <= rest]
    is_tolerated = (
        {*names.nodes.values(), *gone}.difference(names.voters.values()) <= {line.node for _, line in during}
        and all(_find_rejoin_time(moments, ring) < math.inf for ring in rings)
        and not any(_is_intervention(line) for _, line in during)
    )
    cause = _find_cause(lines, rings[0], names)
    return Loss(tuple(gone), begin, tuple(steps), unheard, homes, cause, _find_quorum_return(during), is_tolerated)


def _find_quorum_return(moments: list[tuple[float, LogLine]]) -> float | None:
    """Return the time at which quorum returned after its last loss, or None if it was not lost or has not returned."""
    lost = max((when for when, line in moments if line.match(EventId.QUORUM_LOST)), default=math.inf)
    return next((when for when, line in moments if when > lost and line.match(EventId.QUORUM_GAINED)), None)


def _is_intervention(line: LogLine) -> bool:
    """Return whether a log line reports fencing, or a resource operation other than a monitor."""
    action = line.field(EventId.OPERATION_RESULT, "action")
    return action not in ("", "monitor") or bool(line.match(EventId.FENCING_REQUESTED) or _read_fenced(line))


def _find_cause(lines: list[LogLine], ring: _Ring, names: Names) -> Event | None:
    """Return the failed resource operation for which a node was fenced out of the cluster, or None."""
    lost = names.of_ids(ring.ids)
    recent = [line for line in lines if abs(ring.when - line.when) < _LONGEST]
    is_fenced = any(_read_fenced(line) in lost for line in recent if line.when > ring.when - _FORMING)
    cause: Event | None = None
    last: LogLine | None = None
    for line in (line for line in recent if is_fenced and line.when < ring.when - _CLOCK_TOLERANCE):
        if (failure := line.failure) and failure["node"] in lost:
            # The request may be missing, because a DC that requests its own fencing loses its log.
            cause, last = failure if failure["action"] == "stop" else cause, line
        elif last and line.field(EventId.FENCING_REQUESTED, "node") in lost and line.when - last.when < _SETTLED:
            cause = cause or last.failure
        elif set(lost) & set(names.of_ids(_read_joined(line))):
            cause, last = None, None
    return cause


def _drop_unrelated_steps(steps: list[Step], names: Names) -> list[Step]:
    """Return a failover timeline without the resource starts and stops that the failover did not cause.

    A start is removed if it was already in progress. The start of a clone instance is also removed if it does not
    replace a lost instance. A stop is removed if the timeline has no start of the same resource.
    """
    decided = next((step.after for step in steps if step.event is Stage.DECIDED), -math.inf) + _CLOCK_TOLERANCE
    ordered = {name for step in steps if step.event is Stage.ORDERED for name in step.about.split(NAME_SEPARATOR)}
    lost = {name: s.after for s in reversed(steps) if s.event is Stage.FORMED for name in s.about.split(NAME_SEPARATOR)}

    def is_other(step: Step) -> bool:
        if step.event is Stage.STARTED and step.about in names.copied and step.after > lost.get(step.who, math.inf):
            return True
        there = step.about in names.running.get(step.who, ()) and step.about not in ordered
        return step.event is Stage.STARTED and there and (step.after < decided or step.about in names.copied)

    steps = [step for step in steps if not is_other(step)]
    up = {step.about for step in steps if step.event is Stage.STARTED} - names.copied
    return [step for step in steps if step.event is not Stage.STOPPED or step.about in up]


def _steps_after_rejoin(
    lines: list[LogLine],
    moments: list[tuple[float, LogLine]],
    loss: tuple[str, float, float],
    begin: float,
    known: list[Step],
    names: Names,
) -> list[Step]:
    """Return failover timeline entries for resources that recovered only on the lost node, after it rejoined.

    These starts and promotions appear only in that node's own log. `loss` is (node name, time of the loss, time at
    which recovery ended).
    """
    node, lost, rest = loss
    back = (
        (when, _read_ring(line)) for when, line in moments if when >= lost and node in names.of_ids(_read_joined(line))
    )
    since, ring = next(back, (math.inf, ""))
    own = [line for line in lines if line.node == node]
    formed = next((line.when for line in own if ring and _read_ring(line) == ring), since)
    ahead = formed - since if abs(formed - since) > _CLOCK_TOLERANCE else 0.0
    had: dict[str, bool] = {}
    steps: dict[tuple[Stage, str], Step] = {}
    elsewhere = {step.about for step in known if step.event in _UP and step.after > lost - begin}
    elsewhere |= {
        name for when, line in moments if when >= since and line.node != node for name, _ in _read_start_or_stop(line)
    }
    for line in own:
        when = line.when - ahead
        if when < lost:
            had.update((name, task == "start") for name, task in _read_start_or_stop(line))
        elif since <= when < lost + _LONGEST and (step := _step(line, when - begin, set(), names)) is not None:
            is_its = step.event is Stage.PROMOTED or (step.event is Stage.STARTED and step.about not in names.copied)
            if is_its and step.about not in elsewhere and (when <= rest or had.get(step.about)):
                steps.setdefault((step.event, step.about), step)
    return list(steps.values())


def _read_start_or_stop(line: LogLine) -> list[tuple[str, str]]:
    """Return [(resource, action)] if a log line reports the result of a resource start or stop, else []."""
    result = line.match(EventId.OPERATION_RESULT)
    return [(result["resource"], result["action"])] if result and result["action"] in ("start", "stop") else []


def _steps(moments: list[tuple[float, LogLine]], begin: float, lost: set[str], names: Names) -> Iterator[Step]:
    """Yield the failover steps between one membership change and the next."""
    seen: set[tuple[Stage, str]] = set()
    for when, line in moments:
        step = _step(line, when - begin, lost, names)
        if step is None or (step.event in _ONCE and (step.event, step.about) in seen):
            continue
        if step.event is not Stage.TOLD or (Stage.SILENT, "") not in seen:
            yield step
        seen |= {(step.event, step.about), (step.event, "")}
        if step.event is Stage.CONDEMNED:
            seen.discard((Stage.NOT_FENCED, step.about))


def _align_member_logs(lines: list[LogLine], rings: list[_Ring]) -> list[tuple[float, LogLine]]:
    """Return the surviving nodes' log lines from the time of an outage, corrected for clock skew."""
    ahead: dict[str, float] = {}
    for ring in rings:
        for node, when in ring.formed.items():
            ahead.setdefault(node, when - ring.when if abs(when - ring.when) > _CLOCK_TOLERANCE else 0.0)
    moments = [(line.when - ahead[line.node], line) for line in lines if line.node in ahead]
    first, last = rings[0].when - _FORMING, rings[-1].when + _LONGEST
    return sorted((moment for moment in moments if first <= moment[0] <= last), key=lambda moment: moment[0])


def _find_token_loss(moments: list[tuple[float, LogLine]], ring: _Ring) -> tuple[float, float]:
    """Return the times at which the lost nodes were last seen and at which the Totem token timed out.

    The second time is 0 if no timeout was logged.
    """
    begin, missed = ring.when, 0.0
    for when, line in moments:
        if when > ring.when:
            break
        if line.node in ring.formed and (formed := _read_ring(line)) and formed != ring.name:
            begin, missed = ring.when, 0.0  # earlier timeouts belong to that membership change
        elif not missed and (lost := line.match(EventId.TOKEN_LOST)):
            begin, missed = when - integer(lost["elapsed_ms"]) / 1000, when
    return begin, missed


def _step(line: LogLine, after: float, lost: set[str], names: Names) -> Step | None:
    event = line.event
    if event is None or event["actions"] == "0" or event["action"] == "on":
        return None
    if event.id in _RING_STAGES:
        stage, subject = _RING_STAGES[event.id]
        about = NAME_SEPARATOR.join(name for name in names.of_ids(event[subject]) if name in lost)
        return Step(after, RING, stage, about) if about or not subject else None
    if event.id in _NODE_STAGES:
        stage, subject = _NODE_STAGES[event.id]
        return Step(after, event["executor"] or line.node, stage, NAME_SEPARATOR.join(event[subject].split()))
    reached = _OPERATION_STAGES.get((event["action"], event["outcome"]))
    return Step(after, line.node, reached, event.subject) if reached and event.subject not in names.devices else None
