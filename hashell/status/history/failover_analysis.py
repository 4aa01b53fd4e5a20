"""Reconstructs failovers from the cluster's logs. Does no I/O.

A failover begins when the lost node last passed on the Totem token, and ends when the cluster is idle again. If another
node is lost before then, both losses count as one outage.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence

from hashell.model.events import Event, EventId
from hashell.status.history.downtime import Change
from hashell.status.history.failover_model import NAME_SEPARATOR, RING, Loss, Stage, Step
from hashell.status.history.failover_steps import (
    NodeLoss,
    drop_unrelated_steps,
    find_rejoin,
    mark_outdated_fencing,
    read_start_or_stop,
    read_steps,
    read_steps_after_rejoin,
)
from hashell.status.history.log_parser import LogLine
from hashell.status.history.membership_changes import (
    CLOCK_TOLERANCE,
    FORMING_SECONDS,
    LONGEST_FAILOVER,
    NOTIFY_SECONDS,
    QUORUM_EVENTS,
    Ring,
    align_member_logs,
    find_rings,
    find_token_loss,
    read_fenced,
    read_joined,
)
from hashell.status.history.names import Names

# Seconds after which a cluster whose nodes have all rejoined counts as idle.
_SETTLED = 20.0


def _is_decision(line: LogLine) -> bool:
    event = line.match(EventId.TRANSITION_STARTED)
    return event is not None and event["actions"] != "0"


def find_losses(lines: list[LogLine], names: Names) -> Iterator[Loss]:
    """Yield each outage found in chronologically ordered log lines, newest first."""
    rings = find_rings(lines, names)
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
        elif read_fenced(line) == node and asked is not None:
            took, asked = line.when - asked, None
    return took


def _is_over(lines: list[LogLine], ring: Ring, following: Ring, names: Names) -> bool:
    """Return whether the cluster became idle between two node losses."""
    if following.when - ring.when > LONGEST_FAILOVER:
        return True
    moments = align_member_logs(lines, [ring])
    whole = _find_rejoin_time(moments, ring)
    if any(whole < line.when < following.when - NOTIFY_SECONDS and line.match(EventId.DC_IDLE) for line in lines):
        return True  # the DC may be a rejoined node
    return min(_find_recovery_end(moments, ring, names), whole + _SETTLED) < following.when


def _find_rejoin_time(moments: list[tuple[float, LogLine]], ring: Ring) -> float:
    """Return the time at which the last lost node rejoined the cluster, or infinity if one never did.

    A failover normally ends when the DC logs that it is idle. If a rejoined node became the DC, that line is not in the
    surviving nodes' logs. The rejoin time is then used as the end instead.
    """
    away = set(ring.ids.split())
    for when, line in moments:
        if when >= ring.when and (back := read_joined(line)):
            away.difference_update(back.split())
            if not away:
                return when
    return math.inf


def _find_unrelated_activity(moments: list[tuple[float, LogLine]], rings: Sequence[Ring]) -> float:
    """Return the time of the first logged activity that is no longer part of a failover, or infinity.

    After all lost nodes have rejoined, the cluster is given some time to settle. Any scheduler run or resource stop
    after that time counts as unrelated to the failover.
    """
    whole = max(_find_rejoin_time(moments, ring) for ring in rings) + _SETTLED
    late = ((when, line) for when, line in moments if when > whole)
    return next(
        (when for when, line in late if _is_decision(line) or "stop" in dict(read_start_or_stop(line)).values()),
        math.inf,
    )


def _find_recovery_end(
    moments: list[tuple[float, LogLine]], ring: Ring, names: Names, before: Sequence[Ring] = ()
) -> float:
    """Return the time at which the cluster finished recovering from a node loss, or infinity if it never did.

    Recovery ends when the DC becomes idle, provided that the cluster has quorum and fencing has finished. If the DC's
    log is missing, the time at which a node rejoined is used instead. The loss of a quorum-only node (voter) needs no
    recovery unless it costs quorum.

    `before` lists the earlier node losses of the same outage.
    """
    if names.are_voters(ring.ids) and not before:
        soon = (line for when, line in moments if ring.when <= when < ring.when + NOTIFY_SECONDS)
        if not any(line.match(EventId.QUORUM_LOST) for line in soon):
            return ring.when + NOTIFY_SECONDS
    quorate, decided, sure = True, False, max(_find_fencing_end(moments, each, names) for each in (*before, ring))
    for when, line in moments:
        if when < ring.when:
            continue
        if found := line.match(*QUORUM_EVENTS):
            quorate = found.id is EventId.QUORUM_GAINED
        elif quorate and when >= sure:
            if line.match(EventId.DC_IDLE):
                return when
            if not decided and read_joined(line) and not _precedes_recovery(moments, ring, when):
                return when
        decided = decided or _is_decision(line)
    return math.inf


def _precedes_recovery(moments: list[tuple[float, LogLine]], ring: Ring, joined: float) -> bool:
    """Return whether a lost node rejoined before the DC began to recover its resources, as in a fast reboot.

    `ring` is the membership change that lost the node, and `joined` is the time of its return. `moments` holds the log
    lines with their times.
    """
    return joined < ring.when + NOTIFY_SECONDS or any(
        _is_decision(line) for when, line in moments if joined <= when < ring.when + _SETTLED
    )


def _find_fencing_end(moments: list[tuple[float, LogLine]], ring: Ring, names: Names) -> float:
    """Return the time at which fencing of the lost nodes, or a hold on it, finished, or 0 if there was neither.

    Nodes that rejoined before being fenced are ignored.
    """
    sure, lost, held = 0.0, {*names.of_ids(ring.ids)}, set[str]()
    for when, line in moments:
        if when < ring.when:
            continue
        if back := read_joined(line):
            lost.difference_update(names.of_ids(back))
        elif (down := read_fenced(line)) in lost:
            lost.remove(down)
            sure = when
        elif (node := line.field(EventId.FENCING_HELD, "node")) in lost:
            held.add(node)
        elif (node := line.field(EventId.FENCING_HOLD_ENDED, "node")) in held:
            held.remove(node)
            sure = when
    return sure


def _loss(lines: list[LogLine], rings: list[Ring], names: Names) -> Loss:
    moments = align_member_logs(lines, rings)
    gone = {name: ring.when for ring in rings for name in names.of_ids(ring.ids)}
    rest = min(_find_recovery_end(moments, rings[-1], names, rings[:-1]), _find_unrelated_activity(moments, rings))
    begin = find_token_loss(moments, rings[0])[0]
    steps: list[Step] = []
    so_far: set[str] = set()
    for ring, end in zip(rings, [*(ring.when for ring in rings[1:]), math.inf]):
        about = NAME_SEPARATOR.join(names.of_ids(ring.ids))
        last, missed = find_token_loss(moments, ring)
        formed = [(last, Stage.LAST), (missed, Stage.MISSED)] if missed else []
        steps += [Step(when - begin, RING, event, about) for when, event in (*formed, (ring.when, Stage.FORMED))]
        stayed = {name for part in rings if part is ring or part.before == ring.before != "" for name in part.formed}
        away = {name: since for name, since in gone.items() if name not in stayed}  # some may have rejoined
        heard = [(when, line) for when, line in moments if ring.when <= when < min(end, away.get(line.node, math.inf))]
        told = [(when, line) for when, line in heard if when <= rest or read_joined(line)]
        so_far.update(names.of_ids(ring.ids))
        before = ((when, line) for when, line in moments if last <= when < ring.when)
        found_off = [(when, line) for when, line in before if line.field(EventId.FOUND_OFF, "node") in so_far]
        steps += read_steps([*found_off, *_drop_restarts(told, names)], begin, so_far, names)
    restarts: list[tuple[str, float, bool | None]] = []
    for index, ring in enumerate(rings):
        for node in names.of_ids(ring.ids):
            again = (find_token_loss(moments, each)[0] for each in rings[index + 1 :] if node in names.of_ids(each.ids))
            loss = NodeLoss(node, find_token_loss(moments, ring)[0], ring.when, rest, next(again, math.inf))
            steps += read_steps_after_rejoin(lines, moments, loss, begin, steps, names)
            rejoin = find_rejoin(lines, moments, loss, names)
            restarts.append((node, rejoin.when - begin, rejoin.has_restarted))
    steps = mark_outdated_fencing(drop_unrelated_steps(sorted(steps, key=lambda step: step.after), names), restarts)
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
    interrupted = _find_earlier_stops(lines, begin) if cause else {}
    quorum_return = _find_quorum_return(during)
    return Loss(tuple(gone), begin, tuple(steps), unheard, homes, cause, quorum_return, is_tolerated, interrupted)


def _drop_restarts(moments: list[tuple[float, LogLine]], names: Names) -> Iterator[tuple[float, LogLine]]:
    """Yield the lines after a node loss, without the recovery of resources that fail while they serve on a survivor.

    Such a resource has already failed over, or did not have to. If it keeps failing, the DC never becomes idle.
    """
    promoted: set[str] = set()
    failed: set[str] = set()
    for when, line in moments:
        name = line.field(EventId.OPERATION_RESULT, "resource")
        if line.field(EventId.OPERATION_RESULT, "action") == "promote" and not line.failure:
            promoted.add(name)
        is_monitor = line.failure and line.failure["action"] == "monitor" and line.failure["interval_ms"] != "0"
        if name and is_monitor and (name in promoted or name not in names.copied):
            failed.add(name)
        if name not in failed and not (failed and _is_decision(line)):
            yield when, line


def _find_earlier_stops(lines: list[LogLine], begin: float) -> dict[str, Change]:
    """Return the first stop or failure of each resource whose recovery was under way at the time `begin`."""
    down: dict[str, Change] = {}
    for line in (line for line in lines if begin - LONGEST_FAILOVER < line.when < begin):
        if line.match(EventId.DC_IDLE):
            down.clear()
        elif result := line.failure or line.match(EventId.OPERATION_RESULT):
            if line.failure or result["action"] in ("stop", "demote"):
                down.setdefault(result["resource"], Change(line.when - begin, result["node"], False))
            elif result["action"] in ("start", "promote"):
                down.pop(result["resource"], None)
    return down


def _find_quorum_return(moments: list[tuple[float, LogLine]]) -> float | None:
    """Return the time at which quorum returned after its last loss, or None if it was not lost or has not returned."""
    lost = max((when for when, line in moments if line.match(EventId.QUORUM_LOST)), default=math.inf)
    return next((when for when, line in moments if when > lost and line.match(EventId.QUORUM_GAINED)), None)


def _is_intervention(line: LogLine) -> bool:
    """Return whether a log line reports fencing, or a resource operation other than a monitor."""
    action = line.field(EventId.OPERATION_RESULT, "action")
    return action not in ("", "monitor") or bool(line.match(EventId.FENCING_REQUESTED) or read_fenced(line))


def _find_cause(lines: list[LogLine], ring: Ring, names: Names) -> Event | None:
    """Return the failed resource operation for which a node was fenced out of the cluster, or None."""
    lost = names.of_ids(ring.ids)
    recent = [line for line in lines if abs(ring.when - line.when) < LONGEST_FAILOVER]
    is_fenced = any(read_fenced(line) in lost for line in recent if line.when > ring.when - FORMING_SECONDS)
    cause: Event | None = None
    last: LogLine | None = None
    for line in (line for line in recent if is_fenced and line.when < ring.when - CLOCK_TOLERANCE):
        if (failure := line.failure) and failure["node"] in lost:
            # The request may be missing, because a DC that requests its own fencing loses its log.
            cause, last = failure if failure["action"] == "stop" else cause, line
        elif last and line.field(EventId.FENCING_REQUESTED, "node") in lost and line.when - last.when < _SETTLED:
            cause = cause or last.failure
        elif set(lost) & set(names.of_ids(read_joined(line))):
            cause, last = None, None
    return cause
