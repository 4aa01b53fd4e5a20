"""The I/O of the witness: the voter's file, and the cmap keys between a membership daemon and its CIB manager."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.quorum.witness import WITNESS_KEY, WitnessState
from hashell.stack.cib.effects import ReportTerm
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import KeyChanged, StoreWitnessTerm
from hashell.stack.wire.corosync.cmap import TRACK_ADD, TRACK_DELETE, TRACK_MODIFY

if TYPE_CHECKING:
    from hashell.stack.membership.state_machine import RingNode
    from tests.simulation.daemons.membership import RingProcess

_IPC_SECONDS = 0.001


class WitnessIo:
    """Executes the effects of `Witness` for one membership daemon."""

    def __init__(self, process: RingProcess) -> None:
        self._process, self._node, self._net = process, process.node, process.world.net

    def start(self) -> None:
        ring = self._net.node(self._node.id)
        ring.witness.load(self._node.machine.disk.witness_term)
        ring.cmap.track(0, WITNESS_KEY, TRACK_ADD | TRACK_MODIFY | TRACK_DELETE)

    def read(self) -> WitnessState | None:
        value = self._net.node(self._node.id).cmap.values.get(WITNESS_KEY)
        return value and WitnessState.decode(value.python())

    def report(self, asked: ReportTerm) -> None:
        """Deliver a report from the CIB manager."""

        def deliver(ring: RingNode) -> None:
            ring.witness.report(asked.term, asked.kept_term, is_changing=asked.is_changing)

        self._after(_IPC_SECONDS, lambda: self._call(deliver))

    def report_cib(self, *, has_caught_up: bool) -> None:
        """Deliver the CIB manager's report on whether it has caught up with a peer."""
        self._after(_IPC_SECONDS, lambda: self._call(lambda ring: ring.votes.report_cib(has_caught_up=has_caught_up)))

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, StoreWitnessTerm):
            disk, take = self._node.machine.disk, self._process.take
            self._node.after(disk.seconds, lambda: disk.complete(lambda: take(lambda: self._store(effect.term))))
        elif isinstance(effect, KeyChanged) and effect.name == WITNESS_KEY:
            self.notify()

    def notify(self) -> None:
        """Give the CIB manager the present state, on a connection of its own."""
        if manager := self._node.processes.get("cib"):
            state = self.read()
            manager.receive("witness", lambda: manager.perform(manager.core.witness(state)) if manager.ready else None)

    def _store(self, term: int) -> None:
        disk = self._node.machine.disk
        if not (error := disk.error):
            disk.witness_term = term
        self._call(lambda ring: ring.witness.handle_stored(error))

    def _after(self, seconds: float, action: Callable[[], None]) -> None:
        self._node.after(seconds, lambda: self._process.take(action))

    def _call(self, action: Callable[[RingNode], None]) -> None:
        self._net.do(self._node.id, lambda ring: ring.call(lambda: action(ring)))
