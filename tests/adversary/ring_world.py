"""A three-node ring in virtual time with packet injection, and checks of its health afterwards."""

from __future__ import annotations

from collections.abc import Callable

from hashell.stack.effects import Effect, Exit, LogLine
from hashell.stack.membership.effects import DeliverCpg, Die, SendPacket
from hashell.stack.membership.state_machine import RingConfig, RingNode
from hashell.stack.membership.totem.packets import PacketError
from hashell.stack.membership.totem.ring_state import State
from hashell.stack.membership.transport.udpu import UdpuTransport
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import build_ring_config

MEMBERS = (1, 2, 3)
GROUP = b"cib\0"
PID = 4000  #: of the first client; each later one has the next
_PATIENCE = 60.0


class Harm(AssertionError):
    """The ring violates an invariant."""


def address(node: int) -> str:
    return f"10.0.0.{node}"


class World:
    """Three nodes in one ring, with one client each.

    `limit` is the time allowed for recovery: one token timeout and two consensus timeouts.
    """

    def __init__(self, seed: int = 1, ring_seqs: tuple[int, ...] = ()) -> None:
        self.net = RingNetwork(seed, MEMBERS, self._config, self._effect)
        totem = self._config(1).totem
        self.limit = totem.token + 2 * totem.consensus
        self.got: dict[int, list[bytes]] = {n: [] for n in MEMBERS}
        self.ended: dict[int, str] = {}  #: nodes that ended themselves, and why
        self.in_transit: Callable[[int, SendPacket], None] | None = None  #: sees every packet that a node sends
        self.quorum = True  #: has there to be a quorum?
        self._pids = PID
        self._texts = 0
        send = self.net._send

        def watched(source: int, effect: SendPacket) -> None:
            send(source, effect)
            if self.in_transit is not None:
                self.in_transit(source, effect)

        self.net._send = watched  # type: ignore[method-assign]
        self.net.check = False  # what a blow broke must be whole at the end, not at once
        self.doors = {n: self._door(n) for n in MEMBERS}
        for n, seq in zip(MEMBERS, ring_seqs):
            self.net.hosts[n].ring_seq = seq
        for n in MEMBERS:
            self.start(n)
        self.need(converged(self.net) or self.net.run_until(lambda: converged(self.net), _PATIENCE), "no first ring")
        self.net.run(0.2)

    def _config(self, node: int) -> RingConfig:
        simple = build_ring_config(node, MEMBERS, token_ms=300)
        return RingConfig(simple.totem, simple.votes, {n: (address(n),) for n in MEMBERS}, config_version=5)

    def _door(self, node: int) -> UdpuTransport:
        addresses = {n: address(n) for n in MEMBERS}
        return UdpuTransport(node, addresses, 5405, lambda *a: None, lambda *a: None, lambda _node: None)

    def _effect(self, node: int, effect: Effect) -> None:
        if isinstance(effect, DeliverCpg):
            self.got[node].append(effect.data)
        elif isinstance(effect, Exit | Die):
            self.ended[node] = effect.reason

    def start(self, node: int) -> None:
        self.net.start(node)
        self._pids += 1
        pid = self._pids
        self.net.do(node, lambda n: n.cpg_join(1, GROUP, pid, self.net.now))

    # ------------------------------------------------------------------ blows

    def blow(self, data: bytes, source: int, targets: tuple[int, ...] = MEMBERS) -> None:
        """Deliver a datagram with a member's source address to each target."""
        for target in targets:
            if target == source:
                continue  # no machine takes packets with its own address from the network
            node = self.net.hosts[target].node
            if node is None or not self.doors[target].accepts_source(data, address(source)):
                continue
            try:
                self.net.apply(target, node.packet(data, address(source), self.net.now))
            except PacketError:
                continue

    def restart_ended(self) -> None:
        """Restart the nodes that have exited, as hashelld does."""
        for node in list(self.ended):
            if self.net.hosts[node].node is not None:
                self.net.crash(node)
            del self.ended[node]
            self.start(node)

    # -------------------------------------------------------------- judgement

    def need(self, good: bool, what: str) -> None:
        if not good:
            seen = {
                n: (str(h.node.totem.state), h.node.members, str(h.node.totem.ring_id), h.node.quorate)
                for n, h in self.net.hosts.items()
                if h.node
            }
            raise Harm(f"{what}: {seen}")

    def judge(self, victim: int) -> None:
        """Assert that the ring is healthy now, after the loss of `victim`, and after its return, each in time."""
        self.well("after it")
        self.net.crash(victim)
        self.well(f"after the loss of node {victim}")
        self.start(victim)
        self.well(f"after the return of node {victim}")

    def well(self, when: str) -> None:
        net = self.net
        net.run_until(lambda: converged(net) and self._calm() and self._quorate() and self._grouped(), self.limit)
        self.need(converged(net), f"no common ring {when}")
        self.need(self._calm(), f"a ring is still being formed {when}")
        self.need(self._quorate(), f"no quorum {when}")
        self.need(self._grouped(), f"a process is missing {when}")
        self._order(when)
        for n in net.up():
            net.node(n).check_invariants()

    def _calm(self) -> bool:
        """Return whether no node is forming a new ring.

        Until it has formed, the members are those of the old ring. Messages sent meanwhile belong to the next ring,
        which may have only some of the nodes.
        """
        return all(self.net.node(n).totem.state is State.OPERATIONAL for n in self.net.up())

    def _quorate(self) -> bool:
        return not self.quorum or all(self.net.node(n).quorate for n in self.net.up())

    def _grouped(self) -> bool:
        """Return whether every node sees exactly the clients of the running nodes."""
        up = self.net.up()
        return all([m.nodeid for m in self.net.node(n).cpg.membership(GROUP)] == up for n in up)

    def _order(self, when: str) -> None:
        """Send a message from every node, and assert that all nodes deliver them in one order."""
        net, up = self.net, self.net.up()
        self._texts += 1
        texts = [b"%d says %d" % (n, self._texts) for n in up]
        for n, text in zip(up, texts):
            self._say(n, text)

        def heard() -> list[list[bytes]]:
            return [[text for text in self.got[n] if text in texts] for n in up]

        net.run_until(lambda: all(len(h) == len(texts) for h in heard()), self.limit)
        self.need(all(len(h) == len(texts) for h in heard()), f"messages do not arrive {when}: {heard()}")
        self.need(len({tuple(h) for h in heard()}) == 1, f"messages in two orders {when}")

    def _say(self, node: int, text: bytes) -> None:
        def mcast(ring: RingNode) -> list[Effect]:
            self.need(ring.has_room(), f"node {node} takes no messages")
            return ring.cpg_mcast(1, text, self.net.now)

        self.net.do(node, mcast)


def log_of(world: World) -> list[str]:
    """Return the nodes' log lines, for diagnosing a failure."""
    return [f"{when:.3f} {node} {text}" for when, node, text in world.net.log]


__all__ = ["GROUP", "Harm", "LogLine", "MEMBERS", "World", "address", "log_of"]
