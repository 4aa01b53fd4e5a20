"""Converts the log lines after a node loss into steps, such as a fencing hold or a resource's start. Does no I/O."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator, Sequence
from enum import StrEnum

from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import (
    NOTIFY_SECONDS,
    Ring,
    find_token_loss,
    is_node_start,
    name_requester,
    read_joined,
    read_ring,
    slice_lines,
)
from hashell.history.names import Names
from hashell.lightclass import dataclass, replace
from hashell.model.events import EventId
from hashell.status.dc_waits import describe_hold_end

RING = "ring"  # the actor shown for cluster-wide steps
NAME_SEPARATOR = ", "  #: between the names of several nodes


class Stage(StrEnum):
    """The stages of a failover, as `history failover` names them."""

    LAST = "last-token"
    FOUND_OFF = "found-off"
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
    HELD = "fencing-held"
    HOLD_ENDED = "hold-ended"
    CONDEMNED = "fencing-asked"
    DELAY_ENDED = "delay-ended"
    FENCED = "fenced"
    NOT_FENCED = "fencing-failed"
    SPARED = "fencing-dropped"
    CONFIRMED = "confirmed-off"
    BACK = "back"
    RESUMED = "resumed"


UP_STAGES = (Stage.STARTED, Stage.PROMOTED)
FENCING_STAGES = frozenset({Stage.CONDEMNED, Stage.FENCED, Stage.CONFIRMED, Stage.NOT_FENCED})
SERVING_STAGES = (*UP_STAGES, Stage.RESUMED)


@dataclass(frozen=True, slots=True)
class Step:
    """One event in a failover timeline.

    `after` is the seconds since the start of the timeline. `about` names the affected resources or nodes.
    """

    after: float
    who: str
    event: Stage
    about: str = ""
    is_outdated: bool = False  #: a fencing whose target booted and was lost again after the request
    reason: str = ""  #: why a fencing hold ended, normally a `HoldEnd`
    requester: str = ""  #: the program that requested a fencing, unless it was the DC


@dataclass(frozen=True, slots=True)
class Hold:
    """A period in which the DC held back the fencing of a lost node. Times are counted like those of steps."""

    node: str
    began: float
    ended: float | None = None  #: None if the logs show no end
    reason: str = ""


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
#: These can precede the membership that excludes a node.
_EARLY = (EventId.FOUND_OFF, EventId.FENCING_REQUESTED, EventId.FENCING_SUCCEEDED)
#: All nodes log these, and the first one counts.
_ONCE = (
    Stage.SILENT, Stage.TOLD, Stage.BACK, Stage.NO_QUORUM, Stage.FENCED, Stage.NOT_FENCED, Stage.CONFIRMED,
    Stage.SPARED,
)  # fmt: skip


def read_steps(lines: list[LogLine], rings: Sequence[Ring], names: Names, begin: float, end: float) -> list[Step]:
    """Return the steps of the node losses `rings`, with times counted from `begin`.

    After `end`, only the return of a lost node is a step. A lost node's own log counts again once it has returned.
    """
    lost = {node for ring in rings for node in names.of_ids(ring.ids)}
    before = (line for line in slice_lines(lines, begin, rings[0].when) if line.when < rings[0].when)
    heard = [line for line in before if (event := line.match(*_EARLY)) and event["node"] in lost]
    steps: list[Step] = []
    restarts: list[tuple[str, float, bool | None]] = []
    gone: set[str] = set()
    away: set[str] = set()
    for ring, until in zip(rings, [*(ring.when for ring in rings[1:]), math.inf]):
        nodes, (last, missed) = names.of_ids(ring.ids), find_token_loss(lines, ring)
        signs = [(last, Stage.LAST), (missed, Stage.MISSED)] if missed else []
        about = NAME_SEPARATOR.join(nodes)
        steps += [Step(when - begin, RING, stage, about) for when, stage in (*signs, (ring.when, Stage.FORMED))]
        stayed = {name for part in rings if part is ring or part.before == ring.before != "" for name in part.formed}
        gone.update(nodes)
        away.update(nodes)
        away -= stayed
        for line in slice_lines(lines, ring.when, until):
            is_own_view = line.node in gone - stayed and line.match(*_RING_STAGES, EventId.QUORUM_LOST)
            if line.when < until and line.node not in away and not is_own_view:
                away.difference_update(names.of_ids(read_joined(line)))
                if line.when <= end or read_joined(line):
                    heard.append(line)
        steps += _convert_lines(heard, begin, gone, names)
        heard = []
        restarts += [_find_restart(slice_lines(lines, last, math.inf), ring, node, names, begin) for node in nodes]
    return _mark_outdated_fencing(sorted(steps, key=lambda step: step.after), restarts)


def _find_restart(
    lines: list[LogLine], ring: Ring, node: str, names: Names, begin: float
) -> tuple[str, float, bool | None]:
    """Return a lost node, the time of its return, and whether it had restarted. `lines` begin when it was last seen."""
    others = (line for line in lines if line.node != node and line.when >= ring.when)
    back = next((line for line in others if node in names.of_ids(read_joined(line))), None)
    if back is None:
        return node, math.inf, None
    has_restarted = False
    for line in (line for line in lines if line.node == node):
        has_restarted |= is_node_start(line, names)
        if read_ring(line) == read_ring(back):
            return node, back.when - begin, has_restarted
    return node, back.when - begin, None


def list_holds(steps: Iterable[Step]) -> list[Hold]:
    """Return the fencing holds in the order in which they began. One that a new DC continued counts once."""
    holds: list[Hold] = []
    unfinished: dict[str, int] = {}
    for step in steps:
        if step.event is Stage.HELD and step.about not in unfinished:
            unfinished[step.about] = len(holds)
            holds.append(Hold(step.about, step.after))
        elif step.event is Stage.HOLD_ENDED and step.about in unfinished:
            index = unfinished.pop(step.about)
            holds[index] = Hold(step.about, holds[index].began, step.after, step.reason)
    return holds


def describe_holds(steps: Iterable[Step], node: str) -> list[str]:
    """Return a sentence for each completed hold on the fencing of a node, with its length and outcome."""
    return [
        f"the fencing of {node} was held for {hold.ended - hold.began:.1f} s, until {describe_hold_end(hold.reason)}"
        for hold in list_holds(steps)
        if hold.node == node and hold.ended is not None
    ]


def _mark_outdated_fencing(steps: list[Step], restarts: Sequence[tuple[str, float, bool | None]]) -> list[Step]:
    """Return a timeline in which each fencing is marked if its target booted and was lost again after the request.

    Such a fencing does not prove that the node is down, because the device may have acted before the node rejoined. A
    node that rejoined without a restart is still covered: the device cannot have acted yet.

    `restarts` lists each return as (node, time of the step, whether it had restarted or None if its log is missing).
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


def _convert_lines(lines: list[LogLine], begin: float, lost: set[str], names: Names) -> Iterator[Step]:
    """Yield the failover steps between one membership change and the next."""
    seen: set[tuple[Stage, str]] = set()
    fenced: dict[str, tuple[str, float]] = {}  # by target: the node that first logged its fencing, and when
    for line in lines:
        step = _step(line, line.when - begin, lost, names)
        if step is not None and step.event is Stage.FENCED:
            # A later report in the same log is another fencing. Merged requests are reported together.
            reporter, reported = fenced.setdefault(step.about, (line.node, line.when))
            if line.node == reporter and line.when > reported + NOTIFY_SECONDS:
                fenced[step.about] = reporter, line.when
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
