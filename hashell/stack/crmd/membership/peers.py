"""What the controller knows of each node: membership, process, expected state and join phase.

Membership comes from the quorum service, presence of the peer's controller from CPG (docs/reference/daemons.md 1.5 and
3.5). Join phases are local knowledge and never travel.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from enum import IntEnum

from lxml import etree

from hashell.model.release import OUR_MARK

#: By this attribute of their messages our controllers know each other.
MAKE, OURS, THEIRS = "make", OUR_MARK, "pacemaker"
#: By this one they tell a process from the one before it, whose id it may have after a boot.
MARK = "mark"
#: The messages that have it.
MARKED = frozenset({"hello", "join_announce", "join_offer", "join_request", "join_confirm"})
#: What only controllers say, and say of themselves.
_OF_THEMSELVES = MARKED | {"noop"}


class JoinPhase(IntEnum):
    """How far a node has come in the current join."""

    NACK = -1
    NONE = 0
    WELCOMED = 1
    INTEGRATED = 2
    FINALIZED = 3
    CONFIRMED = 4


@dataclass(slots=True)
class Peer:
    """One node. `expected` is `member`, `pending`, `down`, `banned` or ''.

    Times of `when_*` are epoch seconds for the CIB, the others seconds of the monotonic clock; 0 while not.
    """

    name: str
    node_id: int
    member: bool = False
    online: bool = False
    when_member: int = 0
    when_online: int = 0
    came: float = 0.0  #: when the controller came last as a new process, also if it has left since
    mark: str = ""  #: as that process has told it
    vanished: float = 0.0  #: when the controller left although the node stayed in the ring, 0 = it did not
    fell: bool = False  #: we saw a ring with quorum go on without the node, and no controller of it since
    expected: str = ""
    leaving: bool = False  #: its controller has said that the node wants to stop
    phase: JoinPhase = JoinPhase.NONE
    takes_orders: bool = False  #: it has told its DC that it knows standing orders, and early takeovers as well
    make: str = ""  #: OURS, THEIRS or '' = not heard yet
    feature_set: str = ""  #: as it says itself
    was_down: bool = False  #: it was down before it came to us as DC, and has not joined since

    @property
    def active(self) -> bool:
        return self.member and self.online

    @property
    def glimpsed(self) -> bool:
        """Never here, or gone again before its controller was heard: nobody can say what it runs."""
        return not self.member and not self.online and not self.expected


class PeerTable:
    """All nodes of the node list and all ever seen, by name; names compare without regard to case."""

    def __init__(self) -> None:
        self._peers: dict[str, Peer] = {}
        self._listed: dict[int, str] = {}

    def listed(self, nodes: Sequence[tuple[int, str]]) -> None:
        """Take the node list over: whoever is in it is known, even if it never came.

        One that it gives no name ('') tells it when it comes; until then it is missed all the same.
        """
        self._listed = dict(nodes)
        for peer in self.all():
            if peer.glimpsed and peer.node_id not in self._listed:
                self.forget(peer.name)
        self.recall()

    def recall(self) -> None:
        """Know all nodes of the list again: one that was forgotten while it stands there belongs to the cluster."""
        for node_id, name in self._listed.items():
            if name and self.by_id(str(node_id)) is None and self.get(name) is None:
                self.ensure(name, node_id)

    def all_here(self) -> bool:
        """True when every node of the node list is active."""
        active = {peer.node_id for peer in self.active()}
        return bool(self._listed) and all(node_id in active for node_id in self._listed)

    def ensure(self, name: str, node_id: int) -> Peer:
        """The entry of a node, created when new; one whose name was changed, or is learned only now, keeps its entry.

        It is there as before, and what it says counts: a DC that takes it for absent would elect itself beside its own.
        """
        peer = self._peers.get(name.lower())
        if peer is None:
            peer = self.by_id(str(node_id)) or Peer(name, node_id)
            self._peers.pop(peer.name.lower(), None)
            peer.name = name
            self._peers[name.lower()] = peer
        peer.node_id = node_id
        return peer

    def get(self, name: str) -> Peer | None:
        return self._peers.get(name.lower())

    def by_id(self, node_id: str) -> Peer | None:
        return next((p for p in self._peers.values() if str(p.node_id) == node_id), None)

    def all(self) -> list[Peer]:
        """Every known node in the order of node ids."""
        return sorted(self._peers.values(), key=lambda p: (p.node_id, p.name))

    def active(self) -> list[Peer]:
        return [p for p in self.all() if p.active]

    def active_names(self) -> list[str]:
        return [p.name for p in self.active()]

    def all_take_orders(self) -> bool:
        """True when every controller that could become DC has said so; whoever has not joined yet is not known."""
        return all(peer.takes_orders for peer in self.active())

    def forget(self, name: str) -> None:
        self._peers.pop(name.lower(), None)

    def restarting(self, now: float, grace: float) -> float:
        """Seconds still to wait for controllers that vanished on nodes of the ring less than `grace` seconds ago."""
        ends = [p.vanished + grace for p in self._peers.values() if p.vanished and p.expected != "down"]
        return max(0.0, max(ends, default=0.0) - now)

    def leave_out(self) -> None:
        """The ring has quorum: what its absent nodes ran may be taken over."""
        for peer in self.all():
            peer.fell |= not peer.member

    def returning(self) -> list[int]:
        """The ids of nodes that were lost, and are in the ring again without a controller."""
        return [p.node_id for p in self.all() if p.fell and p.member and not p.online and p.expected != "down"]

    def count(self, phase: JoinPhase) -> int:
        return sum(1 for p in self._peers.values() if p.phase is phase)

    def set_members(self, members: Sequence[tuple[int, str]], epoch: float) -> list[Peer]:
        """Take the view of the quorum service over; returns the nodes whose membership changed."""
        present = {node_id for node_id, _ in members}
        for node_id, name in members:
            self.ensure(name, node_id)
        changed = []
        for peer in self.all():
            member = peer.node_id in present
            if member != peer.member:
                peer.member = member
                peer.when_member = int(epoch) if member else 0
                peer.vanished = 0.0
                peer.fell &= not peer.online
                changed.append(peer)
        return changed

    def set_online(
        self, members: Sequence[tuple[int, str]], now: float, epoch: float, resumed: Collection[int] = ()
    ) -> list[Peer]:
        """Take the members of the controllers' group over; returns the nodes whose controller came or went.

        The nodes `resumed` are back as the processes that left a moment ago: a fencing that was asked for before that
        still ends all that runs there.
        """
        present = {node_id for node_id, _ in members}
        for node_id, name in members:
            self.ensure(name, node_id)
        changed = []
        for peer in self.all():
            online = peer.node_id in present
            if online != peer.online:
                peer.online = online
                peer.when_online = int(epoch) if online else 0
                if online:
                    peer.make = peer.feature_set = ""
                    peer.fell = False
                if online and not (peer.came and peer.node_id in resumed):
                    peer.came, peer.mark = now, ""
                peer.takes_orders = False
                peer.leaving = False
                peer.vanished = 0.0 if online or not peer.member else now
                if not online and peer.member:
                    peer.when_member = 1
                changed.append(peer)
        return changed


def hear(peer: Peer, message: etree._Element, now: float) -> None:
    """Learn from a message of a controller what it is."""
    if message.get("crm_task") in _OF_THEMSELVES:
        peer.make, peer.feature_set = message.get(MAKE) or THEIRS, message.get("version", "")
    if message.get("crm_task") in MARKED and (mark := message.get(MARK)):
        if peer.mark not in ("", mark):
            peer.came = now
        peer.mark = mark


def set_phase(peer: Peer, phase: JoinPhase) -> bool:
    """Move a node's join phase; only back to nack or none, or one step on. False when the step was refused."""
    if phase in (JoinPhase.NACK, JoinPhase.NONE) or phase == peer.phase + 1:
        peer.phase = phase
        return True
    return phase == peer.phase
