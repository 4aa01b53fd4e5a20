"""The cmap keys through which a membership daemon asks its fencer about silent members."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.model.quorum.silent_nodes import SILENT_KEY, decode_silences
from hashell.stack.effects import Effect
from hashell.stack.membership.effects import KeyChanged
from hashell.stack.wire.corosync.cmap import TRACK_ADD, TRACK_DELETE, TRACK_MODIFY

if TYPE_CHECKING:
    from hashell.stack.membership.silence_watch import SilenceWatch
    from tests.simulation.daemons.membership import RingProcess

_IPC_SECONDS = 0.001


class SilenceIo:
    """Connects the `SilenceWatch` of one membership daemon with the fencer of its node."""

    def __init__(self, process: RingProcess) -> None:
        self._process, self._node, self._net = process, process.node, process.world.net

    def start(self) -> None:
        self._net.node(self._node.id).cmap.track(0, SILENT_KEY, TRACK_ADD | TRACK_MODIFY | TRACK_DELETE)

    def report_watched(self, node_ids: tuple[int, ...]) -> None:
        self._deliver(lambda watch: watch.watch(node_ids))

    def report_off(self, numbers: tuple[int, ...]) -> None:
        self._deliver(lambda watch: watch.handle_power_off(numbers, self._net.clock(self._node.id)))

    def effect(self, effect: Effect) -> None:
        fencer = self._node.processes.get("stonithd")
        if isinstance(effect, KeyChanged) and effect.name == SILENT_KEY and fencer and fencer.ready:
            value = self._net.node(self._node.id).cmap.values.get(SILENT_KEY)
            silences = decode_silences(value and value.python())
            fencer.receive("silences", lambda: fencer.perform(fencer.core.handle_silences(silences, fencer.now())))

    def _deliver(self, action: Callable[[SilenceWatch], None]) -> None:
        def call() -> None:
            self._net.do(self._node.id, lambda ring: ring.call(lambda: action(ring.silence_watch)))

        self._node.after(_IPC_SECONDS, lambda: self._process.take(call))
