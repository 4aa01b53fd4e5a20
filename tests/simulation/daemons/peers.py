"""A daemon's link to its peers in virtual time: its process group and the quorum service."""

from __future__ import annotations

from collections import deque
from collections.abc import Callable
from functools import partial
from typing import TYPE_CHECKING

from lxml import etree

from hashell.stack.effects import SendPeer
from hashell.stack.membership.effects import CpgConfchg, DeliverCpg, QuorumChanged, Refused
from hashell.stack.wire.corosync.cpg import Reason
from hashell.stack.wire.peers.peer_cache import GroupChange, PeerCache

if TYPE_CHECKING:
    from tests.simulation.daemons.process import Process

_TRY_AGAIN = 6
_AGAIN = 0.02


class PeerLink:
    """`on_message(sender, element)`, `on_peers(change)`, `on_quorum(quorate, ring, node ids)`: as in `wire.peers`."""

    def __init__(
        self,
        process: Process,
        on_message: Callable[[str, etree._Element], None],
        on_peers: Callable[[GroupChange], None],
        on_quorum: Callable[[bool, int, tuple[int, ...]], None] | None = None,
        *,
        auto_reap: bool = True,
        peers_follow_quorum: bool = True,
    ) -> None:
        self._peers_follow_quorum = peers_follow_quorum
        node = process.node
        self._process, self._world, self._node = process, process.world, node
        self._on_message, self._on_peers, self._on_quorum = on_message, on_peers, on_quorum
        self._follows_quorum = False
        self._group = process.name.encode() + b"\0"
        names = {n.id: n.name for n in self._world.nodes.values()}
        self.peers = PeerCache(node.id, node.name, listed=names, auto_reap=auto_reap)
        self.fallen: frozenset[int] = frozenset()  #: who left the group last because its node left the ring
        self._to_send: deque[bytes] = deque()
        self.heard: list[int] = []  #: numbers of the messages in the order in which they came
        process.actions[SendPeer] = self.send

    def apply_node_list(self) -> None:
        self.peers.apply_nodelist({n.id: n.name for n in self._world.nodes.values()})
        self._on_peers(GroupChange(self.peers.online(), [], [], evicted=False))

    def follow_quorum(self) -> None:
        """Subscribe to the quorum service, which reports the current state at once."""
        self._follows_quorum = True
        ring = self._world.net.node(self._node.id)
        if ring.members:
            self.quorum(QuorumChanged(ring.quorate, (ring.ring.rep, ring.ring.seq), ring.members))

    def join(self) -> None:
        if not self._process.alive:
            return
        number, now = self._process.number, self._world.net.now
        try:
            self._world.net.do(self._node.id, lambda ring: ring.cpg_join(number, self._group, number, now))
        except Refused:
            self._node.after(_AGAIN, lambda: self._process.take(self.join))

    def leave(self) -> None:
        """Leave the group because the process has ended."""
        number, net = self._process.number, self._world.net
        if self._node.ring_is_up:
            net.do(self._node.id, lambda ring: ring.cpg_disconnect(number, net.now))

    def send(self, asked: SendPeer) -> None:
        number = self._world.number()
        self._to_send.append(f"{number} {asked.to or ''}\n".encode() + etree.tostring(asked.element))
        if len(self._to_send) == 1:
            self._flush()

    def _flush(self) -> None:
        net, client = self._world.net, self._process.number
        while self._to_send and self._node.ring_is_up:
            text = self._to_send[0]
            try:
                net.do(self._node.id, lambda ring: ring.cpg_mcast(client, text, net.now))  # noqa: B023
            except Refused as refusal:
                if refusal.code == _TRY_AGAIN:
                    self._node.after(_AGAIN, lambda: self._process.take(self._flush))
                    return
            self._to_send.popleft()

    # -- of the ring daemon, each in its order ---------------------------------------------------------------

    def delivered(self, effect: DeliverCpg) -> None:
        self._process.receive("ring", partial(self._message, effect))

    def _message(self, effect: DeliverCpg) -> None:
        head, _, text = effect.data.partition(b"\n")
        number, _, to = head.decode().partition(" ")
        self.heard.append(int(number))
        if not to or to == self._node.name:
            self._world.copies.message = int(number)
            before = self.peers.name_of(effect.nodeid)
            self.peers.learn_name(effect.nodeid, f"n{effect.nodeid}")
            element, sender = etree.fromstring(text), self.peers.name_of(effect.nodeid)
            if sender != before:  # as in `CpgConnection`
                self._on_peers(GroupChange(self.peers.online(), [], [], evicted=False))
            element.set("src", sender)
            self._on_message(sender, element)

    def changed(self, effect: CpgConfchg) -> None:
        self._process.receive("ring", partial(self._group_changed, effect))

    def _group_changed(self, effect: CpgConfchg) -> None:
        self.fallen = frozenset(who.nodeid for who in effect.left if who.reason == Reason.NODEDOWN)
        members, left = ([(who.nodeid, who.pid) for who in group] for group in (effect.members, effect.left))
        self._on_peers(self.peers.confchg(members, left, self._node.monotonic))

    def quorum(self, effect: QuorumChanged) -> None:
        if self._on_quorum is not None and self._follows_quorum:
            self._process.receive("ring", partial(self._quorum, self._on_quorum, effect))

    def _quorum(self, tell: Callable[[bool, int, tuple[int, ...]], None], effect: QuorumChanged) -> None:
        members = tuple(n for n in effect.members if n in self._world.nodes)  # without voters
        if self._peers_follow_quorum:
            self.peers.apply_quorum_view(list(members), self._node.monotonic)
        tell(effect.quorate, effect.ring[1], members)
