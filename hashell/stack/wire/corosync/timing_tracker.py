"""A cmap client that tracks changes to the membership protocol's timeouts."""

from __future__ import annotations

from hashell.model.timing.formulas import CMAP_KEYS, RingTiming
from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.cmap import TRACK_ADD, TRACK_DELETE, TRACK_MODIFY, CmapValue, Notify
from hashell.stack.wire.corosync.ipc_clients import CmapClient


class TimingTracker:
    """Tracks the timeouts of Corosync or hashell's own membership daemon across configuration reloads."""

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._cmap: CmapClient | None = None
        self._values: dict[str, object] = {}

    @property
    def current(self) -> RingTiming:
        return RingTiming.from_cmap(self._values)

    async def connect(self) -> None:
        """Connect to cmap, read the Totem timeouts and track their changes. Raises IpcError and CorosyncError."""
        await self.close()
        self._values = {}
        self._cmap = cmap = CmapClient(self._settings, on_event=self._store)
        await cmap.connect()
        for key in CMAP_KEYS:
            await cmap.track(key, TRACK_ADD | TRACK_MODIFY | TRACK_DELETE)
            self._values.setdefault(key, await cmap.get(key))  # a notification may overtake the reply

    def _store(self, change: Notify) -> None:
        value = None if change.event == TRACK_DELETE else CmapValue(change.new_kind, change.new).python()
        self._values[change.name.rstrip(b"\0").decode()] = value

    async def close(self) -> None:
        cmap, self._cmap = self._cmap, None
        if cmap is not None:
            await cmap.close()
