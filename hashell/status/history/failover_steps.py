"""Converts the log lines of a failover into the steps of its timeline."""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from hashell.lightclass import replace
from hashell.model.events import EventId
from hashell.status.history.failover_model import FENCING_STAGES, NAME_SEPARATOR, RING, UP_STAGES, Stage, Step
from hashell.status.history.log_parser import LogLine
from hashell.status.history.membership_changes import (
    CLOCK_TOLERANCE,
    LONGEST_FAILOVER,
    NOTIFY_SECONDS,
    is_node_start,
    name_requester,
    read_joined,
    read_ring,
)
from hashell.status.history.names import Names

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
    EventId.FOUND_OFF: (Stage.FOUND_OFF, "node"),
    EventId.FENCING_HELD: (Stage.HELD, "node"),
    EventId.FENCING_HOLD_ENDED: (Stage.HOLD_ENDED, "node"),
    EventId.FENCING_REQUESTED: (Stage.CONDEMNED, "node"),
    EventId.FENCING_DELAY_ENDED: (Stage.DELAY_ENDED, "node"),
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
#: The DC's decisions about a lost node.
_DC_STAGES = (Stage.HELD, Stage.HOLD_ENDED, Stage.CONDEMNED)
#: All nodes log these, and the first one counts.
_ONCE = (
    Stage.SILENT, Stage.TOLD, Stage.BACK, Stage.NO_QUORUM, Stage.FENCED, Stage.NOT_FENCED, Stage.CONFIRMED,
    Stage.SPARED,
)  # fmt: skip


class NodeLoss(NamedTuple):
    """One loss of one node during an outage. Times are epoch seconds, or infinity for events that did not occur."""

    node: str
    last_seen: float
    lost: float
    recovery_end: float
    lost_again: float


class Rejoin(NamedTuple):
    """The return of a lost node to the membership."""

    when: float  #: epoch seconds, or infinity if the node did not return
    ahead: float  #: seconds by which the node's clock is ahead
    has_restarted: bool | None  #: None if the node's own log does not show the return


def find_rejoin(lines: list[LogLine], moments: list[tuple[float, LogLine]], loss: NodeLoss, names: Names) -> Rejoin:
    """Return when a lost node rejoined, and whether it had restarted since its loss."""
    joins = ((when, line) for when, line in moments if when >= loss.lost)
    back = ((when, read_ring(line)) for when, line in joins if loss.node in names.of_ids(read_joined(line)))
    since, ring = next(back, (math.inf, ""))
    own = [line for line in lines if line.node == loss.node]
    formed = next((line.when for line in own if ring and read_ring(line) == ring), None)
    if formed is None:
        return Rejoin(since, 0.0, None)
    ahead = formed - since if abs(formed - since) > CLOCK_TOLERANCE else 0.0
    away = (line for line in own if loss.last_seen + ahead <= line.when <= formed)
    return Rejoin(since, ahead, any(is_node_start(line, names) for line in away))


def mark_outdated_fencing(steps: list[Step], restarts: Sequence[tuple[str, float, bool | None]]) -> list[Step]:
    """Return a timeline in which each fencing is marked if its target booted and was lost again after the request.

    Such a fencing does not prove that the node is down, because the device may have acted before the node rejoined. A
    node that rejoined without a restart is still covered: the device cannot have acted yet.

    `restarts` lists each return as (node, time of the step, `Rejoin.has_restarted`).
    """
    requested: dict[str, float] = {}  # by node, the time of its unanswered request
    lost: dict[str, float] = {}
    marked = []
    for index, step in enumerate(steps):
        is_outdated = False
        if step.event is Stage.FORMED:
            lost.update(dict.fromkeys(step.about.split(NAME_SEPARATOR), step.after))
        elif step.event is Stage.CONDEMNED:
            requested[step.about] = step.after
        elif step.event in (Stage.FENCED, Stage.NOT_FENCED, Stage.SPARED, Stage.CONFIRMED):
            since, until = requested.pop(step.about, math.inf), lost.get(step.about, -math.inf)
            found = {restarted for node, after, restarted in restarts if node == step.about and since <= after <= until}
            is_doubtful = None in found and not _is_followed_by_recovery(step, steps[index + 1 :])
            is_outdated = step.event is Stage.FENCED and (True in found or is_doubtful)
        marked.append(replace(step, is_outdated=is_outdated))
    return marked


def _is_followed_by_recovery(fencing: Step, later: list[Step]) -> bool:
    """Return whether the DC evidently accepted a fencing: resources came up before the target's next event."""
    for step in later:
        if step.event in UP_STAGES:
            return True
        if fencing.about in step.about.split(NAME_SEPARATOR) and step.event in (*FENCING_STAGES, Stage.BACK):
            break
    return False


def drop_unrelated_steps(steps: list[Step], names: Names) -> list[Step]:
    """Return a failover timeline without the resource starts and stops that the failover did not cause.

    A start is removed if it was already in progress. The start of a clone instance is also removed if it does not
    replace a lost instance. A stop is removed if the timeline has no start of the same resource.
    """
    decided = next((step.after for step in steps if step.event is Stage.DECIDED), -math.inf) + CLOCK_TOLERANCE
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


def read_steps_after_rejoin(
    lines: list[LogLine],
    moments: list[tuple[float, LogLine]],
    loss: NodeLoss,
    begin: float,
    known: list[Step],
    names: Names,
) -> list[Step]:
    """Return the failover timeline entries that appear only in a lost node's own log, after it rejoined.

    These are the starts, promotions and resumed addresses of resources that recovered only there, the stops that
    precede a late recovery, and the node's decisions as DC about other lost nodes.
    """
    node, _, lost, rest, lost_again = loss
    until = min(lost_again, lost + LONGEST_FAILOVER)
    since, ahead, _ = find_rejoin(lines, moments, loss, names)
    own = [line for line in lines if line.node == node]
    stages = {step.event for step in known if step.about == node and lost < begin + step.after < lost_again}
    # A node that returns in time keeps its resources, so their later restarts have another cause.
    has_stalled = not stages & FENCING_STAGES and (Stage.HELD in stages or since < lost + NOTIFY_SECONDS)
    if has_stalled:
        idle = (line.when - ahead for line in own if line.when - ahead > since and line.match(EventId.DC_IDLE))
        rest = min(rest, next(idle, math.inf))  # it may have become the DC
    had: dict[str, bool] = {}
    steps: dict[tuple[Stage, str], Step] = {}
    elsewhere = {step.about for step in known if step.event in UP_STAGES and lost < begin + step.after < lost_again}
    elsewhere |= {
        name
        for when, line in moments
        if since <= when < lost_again and line.node != node
        for name, _ in read_start_or_stop(line)
    }
    later: list[Step] = []
    for line in own:
        when = line.when - ahead
        if when < lost and not has_stalled:
            had.update((name, task == "start") for name, task in read_start_or_stop(line))
        elif since <= when < until and (resumed := line.field(EventId.LEASE_RESUMED, "resources")):
            for name in resumed.split():
                steps.setdefault((Stage.RESUMED, name), Step(when - begin, node, Stage.RESUMED, name))
        elif since <= when < until and (step := _step(line, when - begin, set(), names)) is not None:
            is_its = step.event is Stage.PROMOTED or (step.event is Stage.STARTED and step.about not in names.copied)
            if is_its and step.about not in elsewhere and (when <= rest or had.get(step.about)):
                steps.setdefault((step.event, step.about), step)
            elif when <= rest and (step.event in _DC_STAGES or (has_stalled and step.event is Stage.STOPPED)):
                later.append(step)
    return [*steps.values(), *(step for step in later if _extends_timeline(step, known))]


def _extends_timeline(step: Step, known: list[Step]) -> bool:
    """Return whether a rejoined node's stop or fencing decision belongs to an outage and is not yet in its timeline."""
    same = (each for each in known if (each.who, each.event, each.about) == (step.who, step.event, step.about))
    if any(abs(each.after - step.after) < NOTIFY_SECONDS for each in same):
        return False
    earlier = [each for each in known if each.after <= step.after and step.about in each.about.split(NAME_SEPARATOR)]
    if step.event is Stage.STOPPED:
        return not any(each.event in UP_STAGES for each in earlier)  # otherwise it has already failed over
    return step.about != step.who and any(each.event is Stage.FORMED for each in earlier)


def read_start_or_stop(line: LogLine) -> list[tuple[str, str]]:
    """Return [(resource, action)] if a log line reports the result of a resource start or stop, else []."""
    result = line.match(EventId.OPERATION_RESULT)
    return [(result["resource"], result["action"])] if result and result["action"] in ("start", "stop") else []


def read_steps(moments: list[tuple[float, LogLine]], begin: float, lost: set[str], names: Names) -> Iterator[Step]:
    """Yield the failover steps between one membership change and the next."""
    seen: set[tuple[Stage, str]] = set()
    fenced: dict[str, tuple[str, float]] = {}  # by target: the node that first logged its fencing, and when
    for when, line in moments:
        step = _step(line, when - begin, lost, names)
        if step is not None and step.event is Stage.FENCED:
            # A later report in the same log is another fencing. Merged requests are reported together.
            reporter, reported = fenced.setdefault(step.about, (line.node, when))
            if line.node == reporter and when > reported + NOTIFY_SECONDS:
                fenced[step.about] = reporter, when
                seen.discard((Stage.FENCED, step.about))
        if step is None or (step.event in _ONCE and (step.event, step.about) in seen):
            continue
        if step.event is not Stage.TOLD or (Stage.SILENT, "") not in seen:
            yield step
        seen |= {(step.event, step.about), (step.event, "")}
        if step.event is Stage.CONDEMNED:
            seen.discard((Stage.NOT_FENCED, step.about))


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
        about, reason = NAME_SEPARATOR.join(event[subject].split()), event["reason"] * (stage is Stage.HOLD_ENDED)
        requester = name_requester(event["client"]) if stage is Stage.FENCED else ""
        return Step(after, event["executor"] or line.node, stage, about, reason=reason, requester=requester)
    reached = _OPERATION_STAGES.get((event["action"], event["outcome"]))
    if not reached or event.subject in names.devices:
        return None
    # A remote node's results are in the log of its connection host.
    return Step(after, event["node"] or line.node, reached, event.subject)
