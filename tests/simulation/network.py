"""A deterministic network of RingNodes in virtual time: loss, delay, partitions, crashes and restarts from one seed."""

from __future__ import annotations

import heapq
import random
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from typing import Any

from hashell.stack.effects import CancelTimer, Effect, LogLine, SetTimer
from hashell.stack.membership.effects import FlushSockets, SendPacket, StoreRingId
from hashell.stack.membership.state_machine import RingConfig, RingNode
from hashell.stack.membership.totem.packets import MCAST
from tests.support.ring_config import build_ring_config

_NEVER = float("inf")


@dataclass
class Host:
    """A host, whose disk outlives its process."""

    node_id: int
    node: RingNode | None = None
    ring_seq: int = 0
    survivor_record: bytes | None = None
    timers: dict[str, float] = field(default_factory=dict)  #: when each runs out
    wakes: dict[str, float] = field(default_factory=dict)  #: next check of each timer; most are reset earlier
    generation: int = 0
    frozen_until: float = 0.0
    flushed: float = -1.0  #: packets that came before this time are thrown away
    rate: float = 1.0  #: how fast its clock goes
    rotations: int = 0  #: of the token, that the lease has seen


class RingNetwork:
    """One ring in virtual time, in seconds. `on_effect(node_id, effect)` receives all non-network effects."""

    def __init__(
        self,
        seed: int,
        members: tuple[int, ...],
        config: Callable[[int], RingConfig] | None = None,
        on_effect: Callable[[int, Effect], None] | None = None,
    ) -> None:
        self.seed = seed
        self.random = random.Random(seed)
        self.now = 0.0
        self.members = members
        self.config = config or (lambda n: build_ring_config(n, members, token_ms=300))
        self.on_effect = on_effect or (lambda node_id, effect: None)
        self.hosts = {n: Host(n) for n in members}
        self.loss = 0.0
        self.lossy: dict[int, float] = {}  #: by node, the part of its packets that gets lost instead of that
        self.delay = (0.0002, 0.001)
        self.cells = dict.fromkeys(members, 0)  #: nodes of one cell hear each other
        self.deaf: dict[tuple[int, int], None] = {}  #: (source, target) whose packets get lost: one way only
        self.missed: dict[tuple[int, int], float] = {}  #: (source, target): the fraction of multicasts that is lost
        self.twice = 0.0  #: the part of all packets that comes twice, of tokens up to a second later
        self.log: list[tuple[float, int, str]] = []
        self.packets = 0
        self.check = True
        self._queue: list[tuple[float, int, Callable[[], None]]] = []
        self._count = 0

    # ------------------------------------------------------------------ world

    def at(self, delay: float, action: Callable[[], None]) -> None:
        """Do `action` in `delay` seconds."""
        self.when(self.now + delay, action)

    def when(self, moment: float, action: Callable[[], None]) -> None:
        """Run `action` at an absolute time. A relative delay could repeatedly end too early through rounding."""
        self._count += 1
        heapq.heappush(self._queue, (moment, self._count, action))

    def run(self, seconds: float) -> None:
        """Advance virtual time by the given seconds."""
        end = self.now + seconds
        while self._queue and self._queue[0][0] <= end:
            self.now, _, action = heapq.heappop(self._queue)
            action()
        self.now = end

    def run_until(self, condition: Callable[[], bool], limit: float) -> bool:
        """Let time pass until the condition holds; False if it does not within `limit` seconds."""
        end = self.now + limit
        while not condition():
            if not self._queue or self._queue[0][0] > end:
                return False
            self.now, _, action = heapq.heappop(self._queue)
            action()
        return True

    def clock(self, node_id: int) -> float:
        """Return the node's local time. Each clock has its own rate."""
        return self.now * self.hosts[node_id].rate

    def node(self, node_id: int) -> RingNode:
        node = self.hosts[node_id].node
        assert node is not None, f"node {node_id} is down"
        return node

    def up(self) -> list[int]:
        return [n for n, h in self.hosts.items() if h.node is not None]

    def start(self, node_id: int) -> None:
        host = self.hosts[node_id]
        host.generation += 1
        host.timers, host.wakes = {}, {}
        host.frozen_until = 0.0
        host.node = RingNode(self.config(node_id), host.ring_seq)
        self.apply(node_id, host.node.start(self.clock(node_id), host.survivor_record))

    def add_host(self, node_id: int) -> None:
        """Connect a new host to the partition of the first one."""
        self.hosts[node_id] = Host(node_id)
        self.cells[node_id] = self.cells[self.members[0]]
        self.members = tuple(sorted({*self.members, node_id}))

    def crash(self, node_id: int) -> None:
        host = self.hosts[node_id]
        host.node = None
        host.generation += 1

    def leave(self, node_id: int) -> None:
        """Stop a node cleanly."""
        self.apply(node_id, self.node(node_id).leave(self.clock(node_id)))
        self.crash(node_id)

    def partition(self, *cells: tuple[int, ...]) -> None:
        """Make each tuple a partition, and isolate all other nodes."""
        self.cells = {n: -n for n in self.members}
        for index, cell in enumerate(cells):
            for n in cell:
                self.cells[n] = index

    def freeze(self, node_id: int, seconds: float) -> None:
        """Freeze the process for so many seconds. Its timers and packets are handled afterwards."""
        host = self.hosts[node_id]
        host.frozen_until = max(host.frozen_until, self.now + seconds)

    def heal(self) -> None:
        self.cells = dict.fromkeys(self.members, 0)
        self.deaf.clear()
        self.missed.clear()
        self.lossy.clear()
        self.loss = self.twice = 0.0

    # ------------------------------------------------------------------- node

    def do(self, node_id: int, call: Callable[[RingNode], list[Effect]]) -> None:
        """Call an input method of a node and carry out its effects."""
        self.apply(node_id, call(self.node(node_id)))

    def apply(self, node_id: int, effects: list[Effect]) -> None:
        host = self.hosts[node_id]
        for effect in effects:
            kind = type(effect)
            if kind is SetTimer:
                self._arm(host, effect)  # type: ignore[arg-type]
            elif kind is SendPacket:
                self._send(node_id, effect)  # type: ignore[arg-type]
            elif isinstance(effect, CancelTimer):
                host.timers.pop(effect.name, None)
            elif isinstance(effect, StoreRingId):
                host.ring_seq = effect.seq
                if host.node is not None and host.node.survivor.pair:
                    RingNetwork.apply(self, node_id, host.node.handle_ring_stored(effect.seq))
            elif isinstance(effect, FlushSockets):
                host.flushed = self.now
            else:
                if isinstance(effect, LogLine):
                    self.log.append((self.now, node_id, effect.text))
                self.on_effect(node_id, effect)
        if self.check and host.node is not None:
            host.node.check_invariants()

    def _arm(self, host: Host, effect: SetTimer) -> None:
        due = host.timers[effect.name] = self.now + effect.seconds / host.rate
        if due < host.wakes.get(effect.name, _NEVER):
            self._wake(host, effect.name, due)

    def _wake(self, host: Host, name: str, moment: float) -> None:
        host.wakes[name] = moment
        self.when(moment, partial(self._timer, host, host.generation, name, moment))

    def _timer(self, host: Host, generation: int, name: str, moment: float) -> None:
        if host.node is None or host.generation != generation or host.wakes.get(name) != moment:
            return
        del host.wakes[name]
        due = host.timers.get(name)
        if due is None:
            return
        if self.now < max(due, host.frozen_until):
            self._wake(host, name, max(due, host.frozen_until))
            return
        del host.timers[name]
        self.apply(host.node_id, host.node.timer(name, self.clock(host.node_id)))

    def _send(self, source: int, effect: SendPacket) -> None:
        targets = self.members if effect.dest == 0 else (effect.dest,)
        least, spread = self.delay[0], self.delay[1] - self.delay[0]
        ordinary = effect.data[3] == MCAST
        for target in targets:
            self.packets += 1
            delay = least + spread * self.random.random()
            if target == source:
                if ordinary:
                    continue  # its sender has it already
                delay = 0.00005
            elif self._lost(source, target) or (effect.dest == 0 and self._misses(source, target)):
                continue
            elif self.twice and self.random.random() < self.twice:
                late = self.random.uniform(*self.delay) + (self.random.random() if effect.dest else 0.0)
                self.at(delay + late, self._arrival(source, target, effect.data))
            self.at(delay, self._arrival(source, target, effect.data))

    def _lost(self, source: int, target: int) -> bool:
        if target not in self.members or self.cells[target] != self.cells[source] or (source, target) in self.deaf:
            return True
        return self.random.random() < self.lossy.get(source, self.loss)

    def _misses(self, source: int, target: int) -> bool:
        part = self.missed.get((source, target), 0.0) if self.missed else 0.0
        return part > 0.0 and self.random.random() < part

    def _arrival(self, source: int, target: int, data: bytes) -> Callable[[], None]:
        host = self.hosts[target]
        generation = host.generation
        came = -1.0

        def arrive() -> None:
            nonlocal came
            if host.node is None or host.generation != generation:
                return
            if self.cells[target] != self.cells.get(source) and came < 0:
                return
            came = self.now if came < 0 else came
            if self.now < host.frozen_until:
                self.when(host.frozen_until, arrive)
                return
            # What came by the thaw and was not read when the sockets were flushed is gone.
            if came < self.now and host.flushed >= came and host.flushed >= host.frozen_until:
                return
            self.apply(target, host.node.packet(data, source, self.clock(target)))

        return arrive


def converged(network: RingNetwork, nodes: list[int] | None = None) -> bool:
    """Return whether the given nodes, by default all running ones, form exactly one synchronised ring."""
    wanted = tuple(sorted(nodes if nodes is not None else network.up()))
    rings = set()
    for n in wanted:
        node = network.hosts[n].node
        if node is None or node.synchronising or node.members != wanted:
            return False
        rings.add(node.ring)
    return len(rings) == 1


def effects_of(kind: type[Any], log: list[tuple[int, Effect]]) -> list[tuple[int, Any]]:
    """Return the logged (node, effect) pairs of one type."""
    return [(n, e) for n, e in log if isinstance(e, kind)]
