"""The controller's connection to the attribute manager. Requests are queued while it is down."""

from __future__ import annotations

import asyncio
import logging

from hashell.model.cib.feature_set import VERSION_ATTRIBUTE
from hashell.model.release import VERSION
from hashell.settings import NodeSettings
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections.request_queue import CLIENT_NAME, RECONNECT, Worker
from hashell.stack.wire.attrd.client import AttrdClient
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE
from hashell.stack.wire.ipc.client import IpcError

log = logging.getLogger(__name__)

# The effects that the attribute manager performs.
AttrdEffect = fx.AttrdUpdate | fx.AttrdClearFailures | fx.AttrdPurge | fx.AttrdRefresh

# Seconds to wait for the attribute manager before logging a warning, or before giving up at shutdown.
_WAIT = 10.0
# Reply timeout in seconds. A slow daemon will still process the request, and a hung one is killed sooner.
_REPLY_TIMEOUT = 300.0


class AttributesConnection:
    """Attribute manager client that connects on demand and retries requests until they are accepted.

    The controller's own attributes (names starting with `#`) are resent after the attribute manager restarts.
    """

    def __init__(self, settings: NodeSettings) -> None:
        self.patience = _WAIT  # seconds that `close` waits for queued requests
        self._client = AttrdClient(settings, CLIENT_NAME, timeout=_REPLY_TIMEOUT, on_lost=self._resend_own_attributes)
        self._worker = Worker()
        self._lasting: dict[tuple[str, str], fx.AttrdUpdate] = {}

    def do(self, effect: AttrdEffect) -> None:
        if isinstance(effect, fx.AttrdUpdate) and len(effect.values) == 1 and effect.values[0][0].startswith("#"):
            self._lasting[effect.host, effect.values[0][0]] = effect
            if effect.values[0][0] == FEATURE_SET_ATTRIBUTE:
                # The feature set does not distinguish hashell's releases. It goes last, as the DC expects.
                version = fx.AttrdUpdate(effect.host, ((VERSION_ATTRIBUTE, VERSION),))
                self._worker.put(lambda: self._send(version))
        self._worker.put(lambda: self._send(effect))

    def _resend_own_attributes(self) -> None:
        for effect in list(self._lasting.values()):
            self.do(effect)

    async def _send(self, effect: AttrdEffect) -> None:
        while True:
            try:
                await self._client.connect(_WAIT)
            except (IpcError, TimeoutError) as error:
                log.warning("the attribute manager cannot be reached: %s", error)
                await asyncio.sleep(RECONNECT)
                continue
            try:
                await self._ask(effect)
                return
            except IpcError as error:
                if self._client.connected:
                    raise  # rejected, so retrying is pointless
                log.info("the attribute manager disconnected during a request, retrying: %s", error)
            except TimeoutError:
                log.warning(
                    "the attribute manager has not answered for %d seconds; repeating the request", _REPLY_TIMEOUT
                )
                await self._client.close()

    async def _ask(self, effect: AttrdEffect) -> None:
        if isinstance(effect, fx.AttrdClearFailures):
            interval = f"{effect.interval_ms}ms" if effect.operation else None
            await self._client.clear_failures(
                effect.resource, effect.operation or None, interval, effect.host, remote=effect.remote
            )
        elif isinstance(effect, fx.AttrdPurge):
            await self._client.remove_node(effect.host)
        elif isinstance(effect, fx.AttrdRefresh):
            await self._client.refresh(effect.host)
        elif len(effect.values) == 1:
            await self._client.update(*effect.values[0], effect.host, remote=effect.remote)
        else:
            await self._client.update_together(effect.values, effect.host, remote=effect.remote)

    async def close(self) -> None:
        """Wait up to `patience` seconds for queued requests, then disconnect."""
        self._lasting.clear()
        await self._worker.drain(self.patience)
        await self._client.close()
