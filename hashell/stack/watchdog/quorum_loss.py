"""Detection of quorum loss directly from the membership daemon.

sbd reads quorum from the CIB, which stays quorate for as long as the node's controller hangs.
"""

from __future__ import annotations

import asyncio
import contextlib

from hashell.settings import NodeSettings
from hashell.stack.wire.corosync.binary_codec import CodecError
from hashell.stack.wire.corosync.ipc_clients import CorosyncError, QuorumClient
from hashell.stack.wire.corosync.quorum import Notification
from hashell.stack.wire.ipc.client import IpcError

_RETRY_SECONDS = 0.5


class QuorumLoss:
    """Tracks whether this node has lost quorum. A starting node that never had quorum does not count."""

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._had_quorum = False
        self.is_lost = False

    async def follow(self) -> None:
        """Track quorum changes until cancelled, reconnecting whenever the membership daemon restarts."""
        while True:
            gone = asyncio.Event()
            client = QuorumClient(self._settings, on_event=self._update, on_lost=gone.set)
            try:
                with contextlib.suppress(IpcError, CorosyncError, CodecError, TimeoutError):
                    await client.connect()
                    await client.type()
                    await client.track()
                    await gone.wait()
            finally:
                await client.close()
            await asyncio.sleep(_RETRY_SECONDS)

    def _update(self, event: Notification) -> None:
        self._had_quorum |= bool(event.quorate)
        self.is_lost = self._had_quorum and not event.quorate
