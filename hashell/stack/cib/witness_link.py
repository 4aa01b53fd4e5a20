"""The CIB manager's connection to the witness in the local membership daemon."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hashell.model.faults import RECURRING
from hashell.model.witness import CAUGHT_UP_KEY, TERM_KEY, WITNESS_KEY, WitnessState
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError

_RETRY_SECONDS = 0.5

log = logging.getLogger("cib")


class WitnessLink:
    """Passes the latest `WitnessState` to `on_state`, and the CIB manager's reports to the membership daemon.

    The state is None if the cluster has no voter, or if the node runs Corosync.
    """

    def __init__(self, settings: NodeSettings, on_state: Callable[[WitnessState | None], None]) -> None:
        self._settings, self._on_state = settings, on_state
        self._tasks = BackgroundTasks(vital=True)
        self._has_work = asyncio.Event()
        self._unsent: int | None = None
        self._has_caught_up = False

    def start(self) -> None:
        self._tasks.start(self._stay_connected())

    def report(self, term: int) -> None:
        self._unsent = term
        self._has_work.set()

    def report_caught_up(self) -> None:
        self._has_caught_up = True
        self._has_work.set()

    async def close(self) -> None:
        await self._tasks.cancel()

    async def _stay_connected(self) -> None:
        while True:
            client = CmapClient(self._settings, on_event=lambda _event: self._has_work.set())
            try:
                await client.connect()
                await client.track(WITNESS_KEY, cmap.TRACK_ADD | cmap.TRACK_MODIFY | cmap.TRACK_DELETE)
                await self._exchange(client)
            except (IpcError, CorosyncError, CodecError, TimeoutError) as error:
                reason = str(error) or "no answer"
                log.warning("cannot report the CIB's term to the membership daemon: %s", reason, extra=RECURRING.extra)
            finally:
                await client.close()
            await asyncio.sleep(_RETRY_SECONDS)

    async def _exchange(self, client: CmapClient) -> None:
        reported = None
        while True:
            self._has_work.clear()
            if reported != self._has_caught_up:
                reported = self._has_caught_up
                await client.set(CAUGHT_UP_KEY, cmap.CmapType.U8, int(reported))
            term, self._unsent = self._unsent, None
            if term is not None:
                await client.set(TERM_KEY, cmap.CmapType.I64, term)
            text = await client.get(WITNESS_KEY)
            self._on_state(None if text is None else WitnessState.decode(str(text)))
            await self._has_work.wait()
