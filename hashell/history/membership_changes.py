"""Finds the logged membership changes that lost nodes, and determines which side of a split was cut off."""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right

from hashell.history.log_parser import LogLine
from hashell.history.names import Names
from hashell.lightclass import dataclass, field
from hashell.model.events import EventId
from hashell.model.values.scalars import integer

# Clock skew in seconds above which a node's timestamps are corrected.
CLOCK_TOLERANCE = 0.1
# Maximum seconds from token loss to the new membership.
FORMING_SECONDS = 60.0
# Maximum seconds until a controller is notified of a new membership.
NOTIFY_SECONDS = 1.0
# Maximum duration of a failover in seconds; later events are unrelated.
LONGEST_FAILOVER = 600.0
QUORUM_EVENTS = (EventId.QUORUM_GAINED, EventId.QUORUM_LOST)


def read_ring(line: LogLine) -> str:
    return line.field(EventId.MEMBERSHIP_FORMED, "ring")


def read_joined(line: LogLine) -> str:
    return line.field(EventId.MEMBERSHIP_FORMED, "joined")


def is_node_start(line: LogLine, names: Names) -> bool:
    """Return whether a line reports the membership that a starting node first forms on its own."""
    return names.of_ids(read_joined(line)) == (line.node,)


def read_fenced(line: LogLine) -> str:
    """Return the node that a line reports as fenced, by a device or by manual confirmation."""
    event = line.match(EventId.FENCING_SUCCEEDED, EventId.FENCING_CONFIRMED)
    return event["node"] if event and event["action"] != "on" else ""


def name_requester(client: str) -> str:
    """Return the program in a fencing client's name, such as `stonith_admin.70@n1`, or "" if it is a controller."""
    program = client.partition(".")[0].partition("@")[0]
    return "" if program in ("crmd", "pacemaker-controld") else program


@dataclass
class Ring:
    """A membership formed after nodes failed without sending a leave message."""

    name: str
    ids: str  # the ids of the failed nodes
    before: str  # the ring id of the previous membership; "" if unknown
    formed: dict[str, float] = field(default_factory=dict)  # formation time by each member's clock
    quorate: bool = True  # as last logged by a member
    has_lost_paused: bool = False  # the logs of all the failed nodes show that they were paused

    @property
    def when(self) -> float:
        """The time at which this membership formed: the median of the times that its members logged."""
        return sorted(self.formed.values())[(len(self.formed) - 1) // 2]


def find_rings(lines: list[LogLine], names: Names) -> list[Ring]:
    """Return the memberships that the surviving nodes formed after each node loss, oldest first."""
    seen = sorted(_rings(lines, names), key=lambda ring: ring.when)

    def is_own_view(ring: Ring) -> bool:
        if ring.has_lost_paused:
            return False
        return any(_is_isolated_side(ring, other, lines, names) for other in seen) or _was_isolated(ring, lines)

    rings = [ring for ring in seen if _is_total_split(ring, seen, names) or not is_own_view(ring)]
    rings = [ring for ring in rings if not any(_was_excluded(ring, other, lines, names) for other in seen)]
    return [ring for ring in rings if _is_logged_by_full_node(ring, lines, names)]


def _was_excluded(ring: Ring, other: Ring, lines: list[LogLine], names: Names) -> bool:
    """Return whether the partition `ring` has no quorum, and `other` had already excluded it and had quorum.

    A paused node that resumes may form such a membership of its own before it rejoins.
    """
    if ring.quorate or not ring.before or other.before != ring.before or other.when >= ring.when:
        return False
    witnesses = other.formed.keys() - names.voters.values()  # voters do not log quorum
    if not witnesses or not set(ring.formed) <= set(names.of_ids(other.ids)):
        return False
    meanwhile = (line for line in lines if line.node in witnesses and other.when < line.when < ring.when)
    return other.quorate or any(line.match(EventId.QUORUM_GAINED) for line in meanwhile)


def _is_isolated_side(ring: Ring, other: Ring, lines: list[LogLine], names: Names) -> bool:
    """Return whether the partition `ring` was cut off from the partition `other` by a network split.

    After a split, each side logs the other as lost. The smaller side counts as the one that was cut off. If both have
    the same size, it is the side that was fenced.
    """
    if abs(ring.when - other.when) >= FORMING_SECONDS or not set(ring.formed) <= set(names.of_ids(other.ids)):
        return False
    first, second = sorted((ring.when, other.when))
    if any(first < line.when < second - NOTIFY_SECONDS and read_joined(line) for line in lines):
        return False  # the partitions merged in between
    if len(other.formed) != len(ring.formed) or not set(other.formed) <= set(names.of_ids(ring.ids)):
        return len(other.formed) > len(ring.formed)
    if more := len(ring.ids.split()) - len(other.ids.split()):  # a voter's log may be missing
        return more > 0
    after = (line for line in lines if 0 < line.when - other.when < LONGEST_FAILOVER)
    fenced = (down for line in after if (down := read_fenced(line)))
    return next(fenced, "") in ring.formed


def _is_logged_by_full_node(ring: Ring, lines: list[LogLine], names: Names) -> bool:
    """Return whether the logs confirm a node loss, which normally takes the log of a node that runs resources.

    The log of a quorum-only node (voter) is accepted if no other surviving node's log is available.
    """
    if ring.formed.keys() - names.voters.values():
        return True
    stayed = {*names.nodes.values()}.difference(names.of_ids(ring.ids))
    return bool(stayed) and not any(line.node in stayed for line in lines)


def _is_total_split(ring: Ring, rings: list[Ring], names: Names) -> bool:
    """Return whether the logged membership `ring` arose from a network split in which no partition kept quorum.

    `rings` holds the memberships that all nodes logged. A switch failure is the typical cause of such a split.
    """
    parts = [part for part in rings if part.before == ring.before and abs(part.when - ring.when) < FORMING_SECONDS]
    parts = [part for part in parts if part.formed.keys() - names.voters.values()]  # voters do not log quorum
    everybody = {*ring.formed, *names.of_ids(ring.ids)}
    unheard = everybody.difference(*(part.formed for part in parts))
    return 2 * len(unheard) < len(everybody) and not any(part.quorate for part in parts)


def _was_isolated(ring: Ring, lines: list[LogLine]) -> bool:
    """Return whether a node's log shows that the node itself was cut off, rather than that its peers failed.

    The pattern is that several peers leave at once, quorum is lost, and then all those peers rejoin. A node that was
    paused also counts. It sees its peers leave and rejoin in a single membership change, without losing quorum.
    """
    lost, quorate = set(ring.ids.split()), True
    for line in lines if len(lost) > 1 else ():
        if line.when >= ring.formed.get(line.node, math.inf):
            if back := read_joined(line):
                return (not quorate or read_ring(line) == ring.name) and lost <= set(back.split())
            quorate = quorate and not line.match(EventId.QUORUM_LOST)
    return False


def _find_pauses(lines: list[LogLine], names: Names) -> dict[tuple[str, str], set[str]]:
    """Map each (paused node, id of the ring in which it returned) to the ids of the rings that had excluded it.

    A paused node misses the membership that excludes it. When it resumes, it logs that a peer failed and joined in a
    single membership change. That peer's log shows that it had excluded the node earlier and kept running.
    """
    excluded: dict[tuple[str, str], tuple[str, set[str]]] = {}  # by (witness, lost node): the ring and all it lost
    returns: dict[tuple[str, str, str], tuple[str, set[str]]] = {}  # the same, by (witness, lost node, ring of return)
    changes = [(line.node, event) for line in lines if (event := line.match(EventId.MEMBERSHIP_FORMED))]
    for witness, event in changes:
        joined, left = set(names.of_ids(event["joined"])), set(names.of_ids(event["left"]))
        for node in joined:
            if exclusion := excluded.pop((witness, node), None):
                returns[witness, node, event["ring"]] = exclusion
        excluded.update({(witness, node): (event["ring"], left) for node in left - joined})
    pauses: dict[tuple[str, str], set[str]] = {}
    for node, event in changes:
        left = set(names.of_ids(event["left"]))
        for witness in left.intersection(names.of_ids(event["joined"])):
            exclusion = returns.get((witness, node, event["ring"]))
            # If the node stayed in contact with another that the witness lost, the witness was cut off instead.
            if exclusion and exclusion[1] - {node} <= left:
                pauses.setdefault((node, event["ring"]), set()).add(exclusion[0])
    return pauses


def _rings(lines: list[LogLine], names: Names) -> list[Ring]:
    """Return the memberships in which any node logged a failure, except for the views of paused nodes."""
    voters, pauses = {*names.voters.values()}, _find_pauses(lines, names)
    latest: dict[str, tuple[str, float, str]] = {}
    found: dict[str, Ring] = {}
    for line in lines:
        if formed := read_ring(line):
            latest[line.node] = formed, line.when, latest.get(line.node, ("",))[0]
        elif (gone := line.field(EventId.MEMBERS_FAILED, "node_ids")) and line.node in latest:
            name, when, before = latest[line.node]
            if (line.node, name) not in pauses:
                found.setdefault(name, Ring(name, gone, before)).formed.setdefault(line.node, when)
        elif line.node in latest and latest[line.node][0] in found and (said := line.match(*QUORUM_EVENTS)):
            found[latest[line.node][0]].quorate = said.id is EventId.QUORUM_GAINED
    for line in lines if voters else ():
        # A node that joins just as another fails does not log the failure, but may be the only full node left.
        ring = found.get(formed) if (formed := read_ring(line)) else None
        if ring is not None and ring.formed.keys() <= voters and abs(line.when - ring.when) < FORMING_SECONDS:
            ring.formed.setdefault(line.node, line.when)
    paused = {(node, name) for (node, _), excluding in pauses.items() for name in excluding}
    for ring in found.values():
        ring.has_lost_paused = all((node, ring.name) in paused for node in names.of_ids(ring.ids))
    return list(found.values())


def find_token_loss(lines: list[LogLine], ring: Ring) -> tuple[float, float]:
    """Return the times at which the lost nodes were last seen and at which the Totem token timed out.

    The second time is 0 if no timeout was logged. `lines` must be in order of time.
    """
    formed = ring.when
    ahead = {node: when - formed if abs(when - formed) > CLOCK_TOLERANCE else 0.0 for node, when in ring.formed.items()}
    near = slice_lines(lines, min(ring.formed.values()) - 2 * FORMING_SECONDS, max(ring.formed.values()))
    moments = [(line.when - ahead[line.node], line) for line in near if line.node in ahead]
    begin, missed = formed, 0.0
    for when, line in sorted(moments, key=lambda moment: moment[0]):
        if when > formed:
            break
        if read_ring(line) not in ("", ring.name):
            begin, missed = formed, 0.0  # earlier timeouts belong to that membership change
        elif not missed and (lost := line.match(EventId.TOKEN_LOST)):
            begin, missed = when - integer(lost["elapsed_ms"]) / 1000, when
    return begin, missed


def slice_lines(lines: list[LogLine], start: float, end: float) -> list[LogLine]:
    """Return the lines of a period, including both ends. `lines` must be in order of time."""
    first = bisect_left(lines, start, key=lambda line: line.when)
    return lines[first : bisect_right(lines, end, key=lambda line: line.when)]
