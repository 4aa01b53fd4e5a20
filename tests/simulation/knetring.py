"""A ring in virtual time over knet, which drops packets while it considers a link down."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from functools import partial

from hashell.stack.corosyncconf.timing import MIN_PING_TIMEOUT_MS
from hashell.stack.membership.effects import SendPacket
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.totem.config import NET_MTU_OVERHEAD
from hashell.stack.membership.totem.packets import MCAST
from hashell.stack.membership.transport.knet.frames import DATA
from hashell.stack.membership.transport.knet.link import Link
from hashell.stack.membership.transport.knet.state_machine import KnetCore
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.knet import config
from tests.simulation.network import RingNetwork
from tests.support.ring_config import derive_totem

_MEMBERS = (1, 2, 3)
_DATAGRAM = 1472  #: bytes, on Ethernet


class KnetLinks(RingNetwork):
    """A network that carries the ring's packets over knet. A node's links survive its crash."""

    def connect(self, token_ms: int, links: int = 1) -> None:
        """Create the links, with the ping times of a new cluster that has this token timeout."""
        self.cut: set[int] = set()  #: the numbers of the links on which nothing arrives
        self.pings_only: set[int] = set()  #: and of those which look well, but swallow the data
        self.cores = {n: self._core(n, links, max(token_ms / 2, MIN_PING_TIMEOUT_MS) / 1000) for n in self.members}
        for n, core in self.cores.items():
            self.at(self.random.random() * core.step, partial(self._tick_links, n))

    @property
    def downs(self) -> int:
        """Return how often a link was marked down."""
        links = (link for core in self.cores.values() for peer in core.peers.values() for link in peer.links.values())
        return sum(link.counters.downs for link in links)

    def _core(self, node: int, links: int, timeout: float) -> KnetCore:
        usual = config(node, len(self.members), links)
        timed = tuple(replace(link, ping_interval=timeout / 2, ping_timeout=timeout) for link in usual.links)
        transmit, deliver = partial(self._transmit, node), partial(self._deliver, node)
        return KnetCore(replace(usual, links=timed), transmit, deliver, lambda *_: None, bytes)

    def _running(self, node: int, action: Callable[[], None]) -> None:
        """Run the action now, or when the node is thawed."""
        thaw = self.hosts[node].frozen_until
        if self.now < thaw:
            self.when(thaw, partial(self._running, node, action))
        else:
            action()

    def _later(self, node: int, delay: float, action: Callable[[], None]) -> None:
        self.at(delay, partial(self._running, node, action))

    def _tick_links(self, node: int) -> None:
        core = self.cores[node]
        core.tick(self.now)
        self._later(node, core.step, partial(self._tick_links, node))
        self._later(node, core.short_step, partial(self._retry_pings, node, self.now + core.step))

    def _retry_pings(self, node: int, until: float) -> None:
        core = self.cores[node]
        if self.now < until and core.insist(self.now):
            self._later(node, core.short_step, partial(self._retry_pings, node, until))

    def _send(self, source: int, effect: SendPacket) -> None:
        if effect.dest != source:
            self.cores[source].send(effect.dest, effect.data)
        if effect.dest == source or (effect.dest == 0 and effect.data[3] != MCAST):
            self.at(0.00005, self._arrival(source, source, effect.data))

    def _transmit(self, source: int, link: Link, packet: bytes) -> bool:
        def arrive() -> None:
            self.cores[link.node].received(link.number, packet, (link.config.local, link.config.port), self.now)

        if len(packet) > _DATAGRAM:
            return False
        swallowed = link.number in self.cut or (link.number in self.pings_only and packet[1] == DATA)
        if not swallowed and not self._lost(source, link.node):
            self._later(link.node, self.random.uniform(*self.delay), arrive)
        return True

    def _deliver(self, target: int, data: bytes, address: str) -> None:
        self.at(0.0, self._arrival(int(address.rpartition(".")[2]), target, data))


class KnetNetwork(KnetLinks):
    """Three nodes with the corosync.conf of a new cluster that has this token timeout."""

    def __init__(self, seed: int, token_ms: int, links: int = 1) -> None:
        super().__init__(seed, _MEMBERS, partial(_ring, token_ms))
        self.connect(token_ms, links)


def _ring(token_ms: int, node: int) -> RingConfig:
    votes = VoteConfig(node, expected=len(_MEMBERS), node_count=len(_MEMBERS))
    totem = replace(derive_totem(node, _MEMBERS, token_ms, 0), net_mtu=65536 - NET_MTU_OVERHEAD)
    return RingConfig(totem, votes)
