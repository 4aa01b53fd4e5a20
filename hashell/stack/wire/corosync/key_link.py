"""A daemon's exchange with the local membership daemon through cmap: it follows one key, and sets others."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hashell.model.faults import RECURRING
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.wire.corosync import cmap
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CmapClient, CorosyncError
from hashell.stack.wire.ipc.client import IpcError

_RETRY_SECONDS = 0.5


class KeyLink:
    """Passes the latest text of the cmap key `followed` to `on_value`, or None while the key does not exist.

    The callback may get the same value repeatedly. After a reconnection, all keys are set again.
    """

    def __init__(
        self, settings: NodeSettings, followed: str, on_value: Callable[[str | None], None], log: logging.Logger
    ) -> None:
        self._settings, self._followed, self._on_value, self._log = settings, followed, on_value, log
        self._tasks = BackgroundTasks(vital=True)
        self._has_work = asyncio.Event()
        self._values: dict[str, int | str] = {}
        self._unsent: dict[str, int | str] = {}

    def start(self) -> None:
        self._tasks.start(self._stay_connected())

    def set(self, key: str, value: int | str) -> None:
        """Set a key in the background. The value supersedes one that has not been sent yet."""
        self._values[key] = self._unsent[key] = value
        self._has_work.set()

    async def close(self) -> None:
        await self._tasks.cancel()

    async def _stay_connected(self) -> None:
        while True:
            client = CmapClient(self._settings, on_event=lambda _event: self._has_work.set())
            try:
                await client.connect()
                await client.track(self._followed, cmap.TRACK_ADD | cmap.TRACK_MODIFY | cmap.TRACK_DELETE)
                await self._exchange(client)
            except (IpcError, CorosyncError, CodecError, TimeoutError) as error:
                reason = str(error) or "no answer"
                self._log.warning("cannot use the membership daemon's cmap keys: %s", reason, extra=RECURRING.extra)
            finally:
                await client.close()
            await asyncio.sleep(_RETRY_SECONDS)

    async def _exchange(self, client: CmapClient) -> None:
        self._unsent = dict(self._values)
        while True:
            self._has_work.clear()
            unsent, self._unsent = self._unsent, {}
            for key, value in unsent.items():
                await client.set(key, cmap.CmapType.STRING if isinstance(value, str) else cmap.CmapType.I64, value)
            text = await client.get(self._followed)
            self._on_value(None if text is None else str(text))
            await self._has_work.wait()
