"""Check in virtual time that two nodes never transmit from one virtual IP at once under random faults.

Each node has a ring, a lease and a kernel filter that keeps working while the processes are frozen or dead. A minimal
manager takes the address over once its node is lost and known to be blocked, and otherwise fences the node first. It
removes a duplicate address and restarts one that is permanently blocked. The kernel clock that enforces deadlines is
off by a varying amount of up to 10 %.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from functools import partial

from hashell.model.timing.formulas import compute_kernel_deadline, compute_report_delay
from hashell.stack.effects import Effect
from hashell.stack.fencing_lease.state_machine import Lease
from hashell.stack.membership.effects import QuorumChanged
from hashell.stack.membership.lease_announcements.state_machine import KEYS, RingLease
from hashell.stack.membership.state_machine import RingConfig, RingNode
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.network import RingNetwork
from tests.support.ring_config import derive_totem

TOKEN = 150
PLAN = 0.01  #: how often managers look, and ring daemons prolong the deadline
TROUBLE = (
    "freeze", "freeze", "two", "cut", "moving", "moving", "deaf", "loss", "kill", "power", "goodbye", "unwanted",
    "token", "longer", "guest", "exchange", "exchange",
)  # fmt: skip
_GUEST = 6.0  #: seconds without other faults, enough for an undecided node to stop waiting
_SLEW = 0.1
_CRYSTAL = 0.0045


@dataclass
class Machine:
    """State that outlives a membership daemon: the kernel filter and the address on the interface. `steady` is the rate
    of the unslewed clock, and `shown` the reading of the slewed clock at its last adjustment.
    """

    net: RingNetwork
    steady: float = 1.0
    slewed: float = 1.0
    shown: float = 0.0
    since: float = 0.0
    deadline: float | None = None
    epoch: int = 0
    started: int | None = None  #: the epoch in which the address was started here
    lease: RingLease | None = None
    foreign: bool = False  #: its ring daemon knows nothing of leases, as Corosync

    def kernel_time(self) -> float:
        return self.shown + (self.net.now - self.since) * self.slewed

    def steady_time(self) -> float:
        return self.net.now * self.steady

    def slew(self, rate: float) -> None:
        self.shown, self.since, self.slewed = self.kernel_time(), self.net.now, rate

    def until(self, end: float | None) -> None:
        self.deadline = end if not end else compute_kernel_deadline(end, self.steady_time(), self.kernel_time())

    def left_out(self) -> None:
        self.epoch += 1

    def speaks(self) -> bool:
        return self.started == self.epoch and not self.is_late()

    def has_lease(self) -> bool:
        return self.deadline is not None and not self.is_late()

    def is_late(self) -> bool:
        return self.deadline is not None and self.kernel_time() >= self.deadline


class LeaseNetwork(RingNetwork):
    """`make` creates the leases, so that a test can supply a mutant."""

    def __init__(self, seed: int, size: int, make: Callable[..., Lease] = Lease) -> None:
        members = tuple(range(1, size + 1))
        super().__init__(seed, members, self._configure, self._pass_on)
        self.trouble = random.Random(seed * 7919)
        self.make = make
        self.machines = {n: self._new_machine() for n in members}
        self.both: list[tuple[float, list[int]]] = []  #: moments at which several nodes spoke
        self.takeovers = self.by_device = 0
        self.transmit_seconds = 0.0  #: seconds in which some node transmitted
        self._looked = 0.0
        self.wanted = True
        self.first: list[str] = []  #: the troubles that come before any others
        self.haste = 0.1  #: the chance that a manager has a node let go of the address, each time that it looks
        self.idle_after = 5  #: rotations without news; few, for less to compute. The product has 30 without leases

    def _configure(self, node: int) -> RingConfig:
        totem = replace(derive_totem(node, self.members, TOKEN, 0), join=0.03, seqno_unchanged_const=self.idle_after)
        count = len(self.members)
        return RingConfig(totem, VoteConfig(node, expected=count, node_count=count, two_node=count == 2))

    def _new_machine(self) -> Machine:
        return Machine(self, 1 + self.trouble.uniform(-_CRYSTAL, _CRYSTAL), 1 + self.trouble.uniform(-_SLEW, _SLEW))

    # ------------------------------------------------------------------ nodes

    def start(self, node_id: int) -> None:
        """Start a membership daemon. An active filter means that the previous daemon crashed."""
        machine = self.machines[node_id]
        closed = machine.deadline is not None
        if closed:
            machine.epoch += 1
            machine.deadline = 0.0
        super().start(node_id)
        if machine.foreign:
            machine.lease = None
            return
        silence = compute_report_delay(self.node(node_id).config.totem.with_lease_timing().max_renewal_gap)
        lease = self.make(node_id, self.members, silence, closed=closed)
        machine.lease = RingLease(self.node(node_id), lease, machine, lambda effects: self.apply(node_id, effects))
        machine.lease.wanted = self.wanted
        self._tick(node_id, self.hosts[node_id].generation)

    def _tick(self, node_id: int, generation: int) -> None:
        host, lease = self.hosts[node_id], self.machines[node_id].lease
        if host.node is None or host.generation != generation or lease is None:
            return
        if self.now >= host.frozen_until:
            lease.addresses = ("10.0.0.1",) if self.machines[node_id].started is not None else ()
            if self.trouble.random() < 0.1:  # news that may be on its way when the ring breaks
                lease.late = self.trouble.random()
            lease.lease.silence = compute_report_delay(host.node.timing.with_lease_timing().max_renewal_gap)
            lease.tick(self.machines[node_id].steady_time())
            lease.beat()
            lease.lease.check_invariants()
            self._manage(node_id, host.node)
        self.at(PLAN, lambda: self._tick(node_id, generation))

    def _pass_on(self, node_id: int, effect: Effect) -> None:
        machine = self.machines[node_id]
        if machine.lease is not None and isinstance(effect, RingLease.effects):
            machine.lease.effect(effect, machine.steady_time())
        if isinstance(effect, QuorumChanged) and self._keeps_losses(effect) and not machine.is_late():
            early = [n for n in self.members if n not in effect.members and self.machines[n].has_lease()]
            self.both += [(self.now, [node_id, n]) for n in early]  # a loss is reported while the node may transmit

    def _keeps_losses(self, told: QuorumChanged) -> bool:
        """Return whether this ring must delay reporting a loss. It need not if the nodes without lease support have
        quorum alone, as one of two nodes does, because they rely on the fence device (rule 7 of the lease).
        """
        nodes = [self.hosts[n].node for n in told.members]
        knowing = sum(node is not None and node.silence > 0 for node in nodes)
        return told.quorate and knowing > 0 and 2 * (len(nodes) - knowing) <= len(self.members)

    def apply(self, node_id: int, effects: list[Effect]) -> None:
        super().apply(node_id, effects)
        machine, host = self.machines[node_id], self.hosts[node_id]
        if machine.lease is not None and host.node is machine.lease.node:
            machine.lease.after_packet(machine.steady_time(), machine.steady_time())
        self._look()

    def _look(self) -> None:
        speaking = [n for n, machine in self.machines.items() if machine.speaks()]
        if len(speaking) > 1:
            self.both.append((self.now, speaking))
        for teller, machine in self.machines.items():
            if machine.lease is None or machine.is_late() or self.hosts[teller].node is None:
                continue
            for lost in machine.lease.lease.silent(machine.steady_time()):
                if self.machines[lost].has_lease():  # and `teller` is about to act on its silence
                    self.both.append((self.now, [teller, lost]))
        if speaking:
            self.transmit_seconds += self.now - self._looked
        self._looked = self.now

    # ---------------------------------------------------------------- manager

    def _manage(self, node_id: int, node: RingNode) -> None:
        able = [n for n in node.members if self.machines[n].lease is not None]
        if node.synchronising or not node.quorate or node_id != min(able):
            return
        having = [n for n, machine in self.machines.items() if machine.started is not None]
        here = [n for n in having if n in node.members]
        stale = [n for n in here if self.machines[n].started != self.machines[n].epoch]
        loud = [n for n in having if n not in node.members and f"{KEYS}silent.{n}" not in node.cmap.values]
        if loud:
            self._cut_power(loud[0])
        elif len(here) > 1:
            self._let_go((stale or here)[0])
        elif stale:
            self._start_address(stale[0])
        elif not here:
            self.takeovers += bool(having)
            self._start_address(self.trouble.choice(able))

    def _start_address(self, node_id: int) -> None:
        machine, host = self.machines[node_id], self.hosts[node_id]
        if host.node is not None and self.now >= host.frozen_until:
            machine.started = machine.epoch

    def _let_go(self, node_id: int) -> None:
        if self.trouble.random() < self.haste:
            self.machines[node_id].started = None

    def _cut_power(self, node_id: int) -> None:
        """Fence a node. Only its disk survives."""
        self.by_device += 1
        self.crash(node_id)
        self.machines[node_id] = self._new_machine()
        self.at(self.trouble.uniform(0.2, 2), lambda: self._back(node_id))

    def _back(self, node_id: int) -> None:
        if self.hosts[node_id].node is None:
            self.start(node_id)

    # ---------------------------------------------------------------- trouble

    def run_faults(self, seconds: float) -> None:
        """Start all nodes and inject faults for so many seconds, or until two nodes transmit at once."""
        for node in self.members:
            self.start(node)
        self.run(2.0)
        self.disturb()
        self.run_until(lambda: bool(self.both), seconds)

    def disturb(self) -> None:
        """Inject a fault now, and schedule the next one."""
        chance = self.trouble
        node = chance.choice(self.members)
        seconds = chance.choice((chance.uniform(0.01, 0.2), chance.uniform(0.1, 0.4), chance.uniform(0.3, 2)))
        kind = self.first.pop(0) if self.first else chance.choice(TROUBLE)
        self.haste = chance.choice((0.1, 0.1, 0.002))
        if kind in ("freeze", "two"):
            self.freeze(node, seconds)
        if kind == "two":
            self.freeze(chance.choice(self.members), chance.uniform(0.01, 0.3))
        elif kind == "cut":
            self._cut_off(node)
            self.at(seconds, self.heal)
        elif kind == "moving":  # one is back as another one is cut off
            self._cut_off(node)
            self.at(chance.uniform(0.1, 0.6), partial(self._cut_off, self._other(node)))
            self.at(0.6 + seconds, self.heal)
        elif kind == "exchange":  # one is cut off as another one comes back, for which the ring is formed at once
            self.crash(node)
            when = chance.uniform(0.5, 1.0)
            self.at(when, partial(self._cut_off, self._other(node)))
            self.at(when + chance.uniform(0.0, 0.05), lambda: self._back(node))
            self.at(when + seconds, self.heal)
        elif kind == "deaf":
            self.deaf[node, chance.choice(self.members)] = None
            self.at(seconds, self.heal)
        elif kind == "loss":
            self.loss = chance.uniform(0.05, 0.5)
            self.at(seconds, self.heal)
        elif kind in ("kill", "power") and self.hosts[node].node is not None:
            self.crash(node)
            if kind == "power":
                self.machines[node] = self._new_machine()
            else:
                self.at(0.001, partial(self._refuse, node))
            self.at(seconds, lambda: self._back(node))
        elif kind == "goodbye":
            self._stop_cleanly(node, seconds)
        elif kind == "token":
            self._choose_token(chance.choice((0.15, 0.3, 0.6)))
        elif kind == "longer":  # one is cut off just as all are about to take longer leases
            self._choose_token(0.15)
            self.at(0.5, partial(self._choose_token, 0.6))
            self.at(0.5 + chance.uniform(0.0, 0.1), partial(self._cut_off, node))
            self.at(1.5 + seconds, self.heal)
        elif kind == "unwanted":
            self._want(False)
            self.at(seconds, lambda: self._want(True))
        if chance.random() < 0.5:
            self.machines[chance.choice(self.members)].slew(1 + chance.uniform(-_SLEW, _SLEW))
        if kind == "guest":
            self._rejoin_with_corosync(node)
        self.at(_GUEST if kind == "guest" else chance.uniform(0.02, 2.0), self.disturb)

    def _refuse(self, node_id: int) -> None:
        """Reject packets sent to a killed membership daemon. Its node can still transmit."""
        for other, host in self.hosts.items():
            if (
                other != node_id
                and host.node
                and self.now >= host.frozen_until
                and self.cells[other] == self.cells[node_id]
            ):
                self.do(other, lambda ring: ring.refused(node_id))

    def _other(self, node: int) -> int:
        return self.trouble.choice([n for n in self.members if n != node])

    def _cut_off(self, node: int) -> None:
        self.partition(tuple(n for n in self.members if n != node))

    def _rejoin_with_corosync(self, node: int) -> None:
        """Bring a node back with Corosync, which has no leases, then freeze the address's holder for a second."""
        self.crash(node)
        self.machines[node] = self._new_machine()
        self.machines[node].foreign = True
        self.start(node)

        def strike() -> None:
            for other, machine in self.machines.items():
                if machine.speaks():
                    self.freeze(other, 1.0)

        self.at(1.0, strike)

    def _want(self, leases: bool) -> None:
        """Enable or disable leases on every node whose membership daemon runs."""
        self.wanted = leases
        for machine in self.machines.values():
            if machine.lease is not None:
                machine.lease.wanted = leases

    def _choose_token(self, seconds: float) -> None:
        """Change the token timeout on all reachable nodes, at slightly different times."""
        for node_id in self.members:
            self.at(self.trouble.uniform(0, 0.02), partial(self._take_token, node_id, seconds))

    def _take_token(self, node_id: int, seconds: float) -> None:
        host = self.hosts[node_id]
        if host.node is not None and self.now >= host.frozen_until:
            host.node.choose_token(seconds)

    def _stop_cleanly(self, node_id: int, seconds: float) -> None:
        """Stop the membership daemon cleanly, leaving any address on the interface."""
        host, lease = self.hosts[node_id], self.machines[node_id].lease
        if host.node is None or lease is None or self.now < host.frozen_until:
            return
        lease.refusal = "the ring daemon ends"
        generation = host.generation

        def end() -> None:
            if host.generation == generation and self.now >= host.frozen_until:
                lease.end()
                self.leave(node_id)
                self.at(seconds, lambda: self._back(node_id))

        self.at(self.trouble.uniform(0.0, 0.5), end)


def run(
    seed: int, seconds: float = 30.0, make: Callable[..., Lease] = Lease, first: Sequence[str] = ()
) -> LeaseNetwork:
    """Run a cluster of two to five nodes for so many seconds, or until two nodes transmit at once."""
    net = LeaseNetwork(seed, (3, 2, 4, 3, 5)[seed % 5], make)
    net.first += first
    net.run_faults(seconds)
    return net
