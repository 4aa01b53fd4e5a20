"""The membership daemon and its lease. The ring itself is in `tests.simulation.network`."""

from __future__ import annotations

from functools import cached_property

from hashell.model.timing.formulas import compute_report_delay
from hashell.stack.effects import Effect
from hashell.stack.fencing_lease.blocked_addresses import BlockedAddresses
from hashell.stack.fencing_lease.state_machine import Lease
from hashell.stack.membership.lease_announcements.state_machine import KEYS, RingLease
from hashell.stack.membership.lease_service import find_quorum_obstacle
from hashell.stack.membership.totem.config import TotemConfig
from tests.simulation.daemons.process import Process
from tests.simulation.daemons.silences import SilenceIo
from tests.simulation.daemons.survivor import SurvivorIo
from tests.simulation.daemons.witness import WitnessIo

_DISCONNECTED = 102
_TICK = 0.1
_BEAT = 0.01
_GOODBYE, _GOODBYE_TICK = 0.5, 0.01


class RingProcess(Process):
    name = "membership"
    on_ring = False

    @cached_property
    def survivor(self) -> SurvivorIo:
        return SurvivorIo(self)

    @cached_property
    def witness(self) -> WitnessIo:
        return WitnessIo(self)

    @cached_property
    def silences(self) -> SilenceIo:
        return SilenceIo(self)

    def start(self) -> None:
        """Start the daemon. An active filter means that the previous daemon crashed."""
        node, net, gate = self.node, self.world.net, self.node.machine.filter
        closed = gate.deadline is not None
        if closed:
            gate.left_out()
            gate.until(0.0)
        net.start(node.id)
        self.witness.start()
        self.silences.start()
        ring = net.node(node.id)
        totem = ring.config.totem
        lease = Lease(
            node.id, totem.members, compute_report_delay(totem.with_lease_timing().max_renewal_gap), closed=closed
        )
        self._lease = RingLease(ring, lease, gate, lambda effects: net.apply(node.id, effects), self.number)
        self._lease.wanted, self._lease.refusal = node.id in self.world.voters, self._unfit
        self._told: tuple[str, frozenset[int]] = ("", frozenset())
        self._muteness = BlockedAddresses()
        self._timing: TotemConfig | None = None
        self.ready = True
        self._tick()
        self._prolong()
        self.perform(node.supervisor.ready())

    @property
    def _unfit(self) -> str:
        if self.node.id in self.world.voters:
            return "this node only votes"
        config = self._lease.node.config
        return find_quorum_obstacle(config.votes, len(config.totem.members))

    def node_list_changed(self) -> None:
        if self.ready:
            self.refuse("")

    def shutdown(self) -> None:
        """Release the lease once all peers know. If that takes too long, the node stays blocked."""
        if self.ready:
            self._lease.refusal = "the ring daemon ends"
            self._release(self.node.monotonic + _GOODBYE)
        else:
            self.end(0)

    def _release(self, end: float) -> None:
        self._lease.tick(self.world.net.now)
        if self._lease.lease.closed and self.node.monotonic < end:
            self.node.after(_GOODBYE_TICK, lambda: self.take(lambda: self._release(end)))
            return
        self._lease.end()
        self.world.net.leave(self.node.id)
        self.end(0)

    def freeze(self, seconds: float) -> None:
        super().freeze(seconds)
        self.world.net.freeze(self.node.id, seconds)

    def end(self, code: int) -> None:
        """End the process. Its clients notice and exit."""
        self.world.net.crash(self.node.id)
        for process in list(self.node.processes.values()):
            if process.on_ring:
                process.receive("ring", lambda process=process: process.end(_DISCONNECTED))  # type: ignore[misc]
        super().end(code)

    # -- the lease -------------------------------------------------------------------------------------------

    def want_lease(self, wanted: bool, alone: bool) -> None:
        """Record whether the controller wants leases, and whether resources keep running without quorum."""
        self._lease.wanted, self._lease.alone = wanted, alone

    def block_virtual_ips(self) -> None:
        """Block the virtual IPs, because the controller has learned that its own node was fenced."""
        if self._lease.wanted:
            self.node.machine.filter.left_out()

    def resume_virtual_ips(self, resources: tuple[str, ...], cleared_at: int) -> None:
        gate = self.node.machine.filter
        for address in filter(gate.is_silenced, resources):
            gate.put(address, cleared_at)
        self._publish()

    def refuse(self, reason: str) -> None:
        """Refuse a lease for this reason. An empty reason permits one."""
        self._lease.refusal = self._unfit or reason

    def effect(self, effect: Effect) -> None:
        """Pass a ring effect to the lease before any other consumer."""
        self.survivor.effect(effect)
        self.witness.effect(effect)
        self.silences.effect(effect)
        if self.ready and isinstance(effect, RingLease.effects):
            gate = self.node.machine.filter
            epoch = gate.epoch
            self._lease.effect(effect, self.world.net.now)
            if gate.epoch != epoch:  # the daemon does not wait for its tick to say that the node was left out
                self._publish()

    def after_packet(self) -> None:
        if self.ready:
            self._lease.after_packet(self.world.net.now, self.world.net.now)

    def leases(self) -> tuple[str, frozenset[int]]:
        """Return the local lease state and the lost nodes that are blocked, as published in cmap."""
        gate, prefix = self.node.machine.filter, f"{KEYS}silent."
        is_assigned, now = gate.addresses.__contains__, self.node.monotonic
        mute = self._muteness.addresses(gate.stale, is_assigned, epoch=gate.epoch, leased=not gate.late, now=now)
        has_lease = self._lease.lease.until() is not None
        is_muted = mute and (has_lease or self._muteness.is_recent(now))
        state = "muted" if is_muted else "held" if has_lease else "none"
        keys = self._lease.node.cmap.values
        return state, frozenset(n for n in self.world.nodes if f"{prefix}{n}" in keys)

    def _prolong(self) -> None:
        """Renew the lease. The real daemon does this every 10 ms, the simulation only when necessary."""
        self._lease.beat()
        deadline = self.node.machine.filter.deadline
        left = deadline - self.node.monotonic if deadline else 0.0
        self.node.after(max(_BEAT, left - _BEAT) if left > 0 else _TICK, lambda: self.take(self._prolong))

    def _tick(self) -> None:
        ring, lease = self._lease.node, self._lease.lease
        lease.nodes = tuple(sorted(ring.config.totem.members))
        if self._timing is not ring.timing:
            self._timing = ring.timing
            lease.silence = compute_report_delay(self._timing.with_lease_timing().max_renewal_gap)
        self._lease.tick(self.world.net.now)
        self._publish()
        self.node.after(_TICK, lambda: self.take(self._tick))

    def _publish(self) -> None:
        told, self._told = self._told, self.leases()
        controller = self.node.processes.get("crmd")
        if told != self._told and controller is not None and controller.ready:
            controller.leases.again()  # type: ignore[attr-defined]
