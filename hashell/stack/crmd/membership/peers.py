"""The controller's peer cache: each node's membership, controller presence, expected state and join phase.

Membership comes from the quorum service, and controller presence from CPG (docs/protocols/daemons.md 1.5 and 3.5). Join
phases are local and never transmitted.
"""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass, field
from enum import IntEnum

from lxml import etree

from hashell.model.release import HASHELL_MARKER
from hashell.stack.boots import Boot
from hashell.stack.crmd.membership.absence import Absence

# Message attribute that identifies the sender's implementation, and its values.
MAKE, OURS, THEIRS = "make", HASHELL_MARKER, "pacemaker"
# Message attribute that distinguishes a process from its predecessor, whose PID it may reuse after a reboot.
MARK = "mark"
# Attribute of a transition action: the `MARK` of the controller process that it was planned for.
TARGET_MARK = "target-mark"
# Message attribute: the id of the sender's boot.
BOOT = "boot"
# The messages that carry `MARK` and `BOOT`.
MARKED = frozenset({"hello", "join_announce", "join_offer", "join_request", "join_confirm"})
# Messages that always originate from the controller itself, never from a client.
_IDENTIFYING_TASKS = MARKED | {"noop"}


class JoinPhase(IntEnum):
    """A node's progress in the current join round."""

    NACK = -1
    NONE = 0
    WELCOMED = 1
    INTEGRATED = 2
    FINALIZED = 3
    CONFIRMED = 4


@dataclass(slots=True)
class Peer:
    """A cluster node in the peer cache. `expected` is `member`, `pending`, `down`, `banned` or ''.

    It is `down` only after a completed shutdown or a fencing (`departures.py`).

    `when_*` are epoch seconds for the CIB, and other times are monotonic seconds. 0 means unset.
    """

    name: str
    node_id: int
    member: bool = False
    online: bool = False
    when_member: int = 0
    when_online: int = 0
    boot: Boot = field(default_factory=Boot)
    appeared: float = 0.0  # when its controller last came online, whether as a new process or after a partition
    left: float = 0.0  # when its controller last left
    absence: float = 0.0  # seconds for which its controller was gone before it last returned
    reboot_requested: float = 0.0  # when this controller requested the node's last successful reboot
    reboot_confirmed: float = 0.0  # when the fencer reported that reboot
    fencing_record: int = 0  # the call id of the CIB update that last recorded the node as fenced
    joined_mark: str = ""  # the identifier of the process whose history this controller last accepted as DC
    vanished: float = 0.0  # when its controller left while the node stayed a member, or 0
    fell: bool = False  # a quorate partition continued without it, and its controller has not returned
    expected: str = ""
    leaving: bool = False  # its latest controller has requested shutdown
    has_exited: bool = False  # that controller has ended, rather than dropped out with its node
    phase: JoinPhase = JoinPhase.NONE
    takes_orders: bool = False  # it announced support for failover plans and lease-based takeover
    make: str = ""  # OURS, THEIRS, or '' if not yet known
    feature_set: str = ""  # as announced by the node
    was_down: bool = False  # it was down before appearing to this DC, and has not joined since
    away: Absence = field(default_factory=Absence, compare=False)

    @property
    def active(self) -> bool:
        return self.member and self.online

    @property
    def has_deferred_join(self) -> bool:
        """Whether it has sent this DC its history, but joins only after stopping what its lease covers."""
        return self.phase is JoinPhase.NONE and self.expected == "pending"

    @property
    def is_state_unknown(self) -> bool:
        """Whether the node is absent and its controller was never heard from, so its resources are unknown."""
        return not self.member and not self.online and not self.expected


class PeerTable:
    """All configured or previously seen nodes, by case-insensitive name."""

    def __init__(self) -> None:
        self._peers: dict[str, Peer] = {}
        self._listed: dict[int, str] = {}

    def set_node_list(self, nodes: Sequence[tuple[int, str]]) -> None:
        """Update the controller's peer cache from the configured node list, including nodes that never joined.

        `nodes` holds (node id, name) pairs. The name is '' if corosync.conf gives none. Such a node counts as missing
        until it joins and announces its name.
        """
        self._listed = dict(nodes)
        for peer in self.all():
            if peer.is_state_unknown and peer.node_id not in self._listed:
                self.forget(peer.name)
        self.restore_listed_nodes()

    def restore_listed_nodes(self) -> None:
        """Add any node from the configured node list that is missing from the controller's peer cache."""
        for node_id, name in self._listed.items():
            if name and self.by_id(str(node_id)) is None and self.get(name) is None:
                self.ensure(name, node_id)

    def count_listed(self) -> int:
        """Return the number of nodes in the configured node list, without voters."""
        return len(self._listed)

    def all_here(self) -> bool:
        """True when every node of the node list is active."""
        active = {peer.node_id for peer in self.active()}
        return bool(self._listed) and all(node_id in active for node_id in self._listed)

    def ensure(self, name: str, node_id: int) -> Peer:
        """Return a node's entry in the controller's peer cache, creating it if needed.

        If the node id is already cached under another name, that entry is renamed and keeps its state. A fresh entry
        would make an active node look absent, which could lead to two DCs.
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
        """Return all known nodes, sorted by node id."""
        return sorted(self._peers.values(), key=lambda p: (p.node_id, p.name))

    def active(self) -> list[Peer]:
        return [p for p in self.all() if p.active]

    def active_names(self) -> list[str]:
        return [p.name for p in self.active()]

    def all_support_plans(self) -> bool:
        """Return whether all active controllers announced support for failover plans when they joined."""
        return all(peer.takes_orders for peer in self.active())

    def forget(self, name: str) -> None:
        self._peers.pop(name.lower(), None)

    def remaining_restart_grace(self, now: float, grace: float) -> float:
        """Return how many more seconds to wait for crashed controllers on member nodes to restart."""
        ends = [p.vanished + grace for p in self._peers.values() if p.vanished and p.expected != "down"]
        return max(0.0, max(ends, default=0.0) - now)

    def mark_excluded(self) -> None:
        """Record that every node outside the current membership has been left out of a partition with quorum.

        The members of that partition may take over the absent nodes' resources.
        """
        for peer in self.all():
            peer.fell |= not peer.member

    def list_returning(self) -> list[int]:
        """Return the ids of lost nodes that are back in the membership, but whose controller has not rejoined yet."""
        return [p.node_id for p in self.all() if p.fell and p.member and not p.online and p.expected != "down"]

    def count(self, phase: JoinPhase) -> int:
        return sum(1 for p in self._peers.values() if p.phase is phase)

    def set_members(self, members: Sequence[tuple[int, str]], epoch: float) -> list[Peer]:
        """Apply the quorum service's member list, and return the nodes whose membership changed."""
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
        """Update which controllers are online from the CPG member list, and return the nodes that joined or left.

        `resumed` holds the ids of the nodes whose controller rejoined without restarting.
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
                    peer.fell = peer.leaving = peer.has_exited = False
                    peer.absence = now - peer.left if peer.left else 0.0
                    if not (peer.appeared and peer.node_id in resumed):
                        peer.boot.appear(now)
                    peer.appeared = now
                else:
                    peer.left = now
                peer.takes_orders = False
                peer.vanished = 0.0 if online or not peer.member else now
                if not online and peer.member:
                    peer.when_member = 1
                changed.append(peer)
        return changed


def update_peer_from_message(peer: Peer, message: etree._Element, now: float) -> None:
    """Learn from a peer controller's message whether it runs hashell or Pacemaker, its feature set and its boot."""
    if message.get("crm_task") in _IDENTIFYING_TASKS:
        peer.make, peer.feature_set = message.get(MAKE) or THEIRS, message.get("version", "")
    boot = message.get(BOOT) or message.get(MARK)
    if message.get("crm_task") in MARKED and boot and peer.boot.identify(boot, now):
        peer.appeared, peer.absence = now, 0.0


def set_phase(peer: Peer, phase: JoinPhase) -> None:
    """Advance a node's join phase by one step or reset it to NACK or NONE. Any other change is ignored."""
    if phase in (JoinPhase.NACK, JoinPhase.NONE) or phase == peer.phase + 1:
        peer.phase = phase
