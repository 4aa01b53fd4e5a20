"""Passes the controller's reports on an absent peer to the membership daemon."""

from __future__ import annotations

import asyncio
import json
import logging

from hashell.model.quorum.survivor_record import REPORT_KEY, STATE_KEY, PeerReport
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.crmd.connections.request_queue import FAILURES, RECONNECT
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.cmap import CmapType
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError

log = logging.getLogger(__name__)

_TIMEOUT = 10.0


class SurvivorConnection:
    """Writes the latest report to cmap, retrying until that succeeds. Corosync has no use for it and gets none."""

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._tasks = BackgroundTasks(vital=True)
        self._unsent: PeerReport | None = None

    def send(self, report: PeerReport) -> None:
        if self._unsent is None:
            self._tasks.start(self._send_latest())
        self._unsent = report

    async def _send_latest(self) -> None:
        while (report := self._unsent) is not None:
            try:
                await asyncio.wait_for(self._write(report), _TIMEOUT)
            except (*FAILURES, CorosyncError, CodecError) as error:
                log.info("cannot report the absent peer to the membership daemon: %s", str(error) or "no answer")
                await asyncio.sleep(RECONNECT)
            else:
                self._unsent = None if self._unsent is report else self._unsent

    async def _write(self, report: PeerReport) -> None:
        cmap = CmapClient(self._settings)
        await cmap.connect()
        try:
            if await cmap.get(STATE_KEY) is not None:
                await cmap.set(REPORT_KEY, CmapType.STRING, json.dumps(report))
        finally:
            await cmap.close()

    async def close(self) -> None:
        await self._tasks.cancel()
