"""The node attribute that reports this node's unresponsive daemons to the cluster."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import Mapping

from hashell.model.unresponsive_daemons import ATTRIBUTE, format_unresponsive
from hashell.settings import NodeSettings
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.ipc.client import IpcError

_CLIENT = "hashelld"
_ANSWER_SECONDS = 10.0
_AGAIN_SECONDS = 1.0


class UnresponsiveAttribute:
    """Publishes the list of this node's unresponsive daemons as a node attribute.

    `say` sets the list, and the background task `keep` writes it. If the attribute manager itself is unresponsive, the
    update is retried with the latest value.
    """

    def __init__(self, settings: NodeSettings) -> None:
        self._settings = settings
        self._text: str | None = None
        # The last published value; unknown after a restart of this service.
        self._told: str | None = "?" if settings.resumes else None
        self._changed = asyncio.Event()

    def say(self, silent: Mapping[str, int]) -> None:
        self._text = format_unresponsive(silent)
        if self._text != self._told:
            self._changed.set()

    async def keep(self) -> None:
        while True:
            await self._changed.wait()
            self._changed.clear()
            while (text := self._text) != self._told:
                with contextlib.suppress(IpcError, TimeoutError):
                    await self._publish(text)
                    self._told = text
                    continue
                await asyncio.sleep(_AGAIN_SECONDS)

    async def _publish(self, text: str | None) -> None:
        client = AttrdClient(self._settings, _CLIENT, timeout=_ANSWER_SECONDS)
        try:
            await client.connect(patience=_ANSWER_SECONDS)
            await client.update(ATTRIBUTE, text)
        finally:
            await client.close()
