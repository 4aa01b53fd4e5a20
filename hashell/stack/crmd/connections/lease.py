"""What the ring says of leases, read after each change of its members and when it has more to say."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Iterable

from hashell.model.values import integer
from hashell.settings import NodeSettings
from hashell.stack.background import BackgroundTasks
from hashell.stack.crmd.connections.worker import FAILURES
from hashell.stack.wire.corosync.clients import CmapClient, CorosyncError
from hashell.stack.wire.corosync.cmap import TRACK_ADD, TRACK_DELETE, TRACK_MODIFY, TRACK_PREFIX, CmapType, Notify
from hashell.stack.wire.corosync.layout import CodecError

log = logging.getLogger(__name__)

#: Without it a ring gives no leases: whoever manages the cluster may know nothing of them.
_WANTED = "lease.wanted"
_ALONE, _FENCED = "lease.alone", "lease.fenced"
_STATE, _SILENT = "runtime.lease.state", "runtime.lease.silent."
_CHANGES = TRACK_ADD | TRACK_MODIFY | TRACK_DELETE
#: Seconds for one reading. Without an answer nobody is silent, and everything waits for the device.
_PATIENCE = 2.0
_PAUSE = 1.0  #: seconds before the next one after a reading that has failed


class LeaseConnection:
    """`on_read(state, silent nodes)`; the state is '' where the ring knows of no leases, as with Corosync."""

    def __init__(self, settings: NodeSettings, on_read: Callable[[str, frozenset[int]], None]) -> None:
        self._on_read = on_read
        self._settings = settings
        self._cmap: CmapClient | None = None
        self._tasks = BackgroundTasks(vital=True)
        self._lost: tuple[int, ...] = ()
        self._wanted: bool | None = None  #: unknown until the options were read: what the ring was told before holds
        self._alone = False
        self._told = False  #: the ring knows what is wanted
        self._stale = self._reading = False
        self._next: asyncio.TimerHandle | None = None
        self._failed = False  #: the last time
        self._silencing: asyncio.Task[None] | None = None

    def read(self, lost: Iterable[int]) -> None:
        """The members changed: `lost` are the nodes that are not among them."""
        self._lost = tuple(lost)
        self._again()

    def want(self, wanted: bool, *, alone: bool = False) -> None:
        """Does the cluster have a use for leases, and does it go on without quorum?"""
        if (wanted, alone) != (self._wanted, self._alone):
            self._wanted, self._alone, self._told = wanted, alone, False
            self._again()

    def fall_silent(self) -> None:
        """The others take this node for fenced. It takes the node a while to end, and they do not wait for that."""
        if self._cmap is not None and self._wanted and self._silencing is None:
            self._silencing = self._tasks.start(self._tell_fenced(self._cmap))

    @staticmethod
    async def _tell_fenced(cmap: CmapClient) -> None:
        try:
            async with asyncio.timeout(_PATIENCE):
                await cmap.set(_FENCED, CmapType.U8, 1)
        except (*FAILURES, CorosyncError, CodecError) as error:
            log.warning("this node's addresses speak until its ring has ended: %s", error or "no answer in time")

    def _changed(self, change: Notify) -> None:
        """A node that is not lost yet, as far as we know, is looked at when it is: that is a matter of milliseconds."""
        name = change.name.decode()
        if not name.startswith(_SILENT) or integer(name.removeprefix(_SILENT)) in self._lost:
            self._again()

    def _again(self) -> None:
        self._stale = True
        if not self._reading:
            self._reading = True
            self._tasks.start(self._read())

    async def _read(self) -> None:
        """Read until nothing changes meanwhile: what was read before the last change counts no more."""
        state, silent = "", frozenset[int]()
        while self._stale:
            self._stale = False
            try:
                async with asyncio.timeout(_PATIENCE):
                    cmap = await self._connected()
                    state = str(await cmap.get(_STATE) or "")
                    if state and self._wanted is not None and not self._told:
                        self._told = True
                        await cmap.set(_ALONE, CmapType.U8, int(self._alone))
                        await cmap.set(_WANTED, CmapType.U8, int(self._wanted))
                    lost = self._lost if state else ()
                    silent = frozenset({node for node in lost if await cmap.get(f"{_SILENT}{node}") == 1})
                self._failed = False
            except (*FAILURES, CorosyncError, CodecError) as error:
                if not self._failed:
                    log.warning("what the ring says of leases cannot be read: %s", error or "no answer in time")
                self._failed = True
                state, silent = "", frozenset()
                await self._disconnect()
                self._read_later()
        self._reading = False
        self._on_read(state, silent)

    def _read_later(self) -> None:
        """A busy machine may have been too slow, and nobody would tell us of the next change."""
        if self._next:
            self._next.cancel()
        self._next = asyncio.get_running_loop().call_later(_PAUSE, self._again)

    async def _connected(self) -> CmapClient:
        if self._cmap is None:
            cmap = CmapClient(self._settings, on_event=self._changed)
            await cmap.connect()
            await cmap.track(_STATE, _CHANGES)
            await cmap.track(_SILENT, _CHANGES | TRACK_PREFIX)
            self._cmap = cmap
        return self._cmap

    async def _disconnect(self) -> None:
        cmap, self._cmap, self._told = self._cmap, None, False
        if cmap is not None:
            await cmap.close()

    async def close(self) -> None:
        if self._next:
            self._next.cancel()
        if self._silencing is not None:
            await self._silencing
        await self._tasks.cancel()
        await self._disconnect()
