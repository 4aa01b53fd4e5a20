"""The membership daemon's I/O for the survivor record, and a model of its attempt to start alone."""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.quorum.start_alone import Verdict, decide, read_policy
from hashell.model.quorum.survivor_record import PeerReport
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import StartAlone, StoreSurvivorRecord
from hashell.stack.wire.stonithd import messages
from tests.simulation.daemons.process import Connection

if TYPE_CHECKING:
    from collections.abc import Callable

    from hashell.stack.membership.state_machine import RingNode
    from tests.simulation.daemons.membership import RingProcess

# Fixed delays take nothing from the random generator, so recorded two-node seeds keep their meaning.
_REPORT_SECONDS, _LAUNCH_SECONDS, _RECORD_SECONDS = 0.002, 0.5, 0.3


class SurvivorIo:
    """Executes the effects of `Survivor` for one membership daemon."""

    def __init__(self, process: RingProcess) -> None:
        self._process, self._node, self._net = process, process.node, process.world.net

    def effect(self, effect: Effect) -> None:
        if isinstance(effect, StoreSurvivorRecord):
            self._node.machine.on_record_operation("requested")
            disk, take = self._node.machine.disk, self._process.take
            self._node.after(disk.seconds, lambda: disk.complete(lambda: take(lambda: self._store(effect.data))))
        elif isinstance(effect, StartAlone):
            self._after(_LAUNCH_SECONDS, self._attempt)

    def report(self, report: PeerReport) -> None:
        """Deliver a report from the controller."""
        now = self._node.monotonic
        self._after(_REPORT_SECONDS, lambda: self._call(lambda ring: ring.survivor.handle_report(report, now)))

    def _after(self, seconds: float, action: Callable[[], None]) -> None:
        self._node.after(seconds, lambda: self._process.take(action))

    def _call(self, action: Callable[[RingNode], None]) -> None:
        self._net.do(self._node.id, lambda ring: ring.call(lambda: action(ring)))

    def _store(self, data: bytes | None) -> None:
        machine = self._node.machine
        error = machine.disk.error
        if not error:
            self._net.hosts[self._node.id].survivor_record = data
            machine.on_record_operation("stored")
        self._after(0.001, lambda: self._call(lambda ring: ring.survivor.stored(error)))

    def _attempt(self) -> None:
        """Do what `hashell.operations.start_alone` does, with the real decision and the real fencer."""
        node, ring = self._node, self._net.node(self._node.id)
        manager, fencer = node.processes.get("cib"), node.processes.get("stonithd")
        if ring.quorate or not (manager and manager.ready and fencer and fencer.ready):
            self._end()
            return
        peer = next(other for other in node.world.nodes.values() if other is not node)
        verdict = decide(read_policy(manager.core.document), ring.survivor.record)
        if not verdict.may_start or (verdict is Verdict.ANY_NODE and peer.up):
            self._end()
            return

        def answered(reply: etree._Element) -> None:
            connection.client_gone()
            self._after(_RECORD_SECONDS, self._unblock if reply.get("rc-code") == "0" else self._end)

        action = "reboot" if verdict is Verdict.RAN_LAST else "off"
        data = etree.Element("stonith_api_fence", st_target=peer.name, st_device_action=action)
        connection = Connection(self._process, fencer, answered, self._end)
        connection.send(messages.command("st_fence", "1", messages.CallOption.SYNC, 60.0, data))

    def _unblock(self) -> None:
        self._call(lambda ring: ring.votes.cancel_wait_for_all())
        self._after(2.0, self._end)

    def _end(self) -> None:
        self._call(lambda ring: ring.survivor.end_attempt(self._node.monotonic))
