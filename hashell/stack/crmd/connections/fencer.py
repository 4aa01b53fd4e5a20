"""The controller's connection to the fencer."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable

from lxml import etree

from hashell.model.cib.alerts import FENCING, AlertEvent
from hashell.model.result_codes import describe_agent_result
from hashell.model.values.scalars import integer_of
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd import effects as fx
from hashell.stack.crmd.connections.request_queue import CLIENT_NAME, FAILURES, RECONNECT
from hashell.stack.wire.stonithd.client import FencerClient

log = logging.getLogger(__name__)


class FencerConnection:
    """The controller's client for the fencing daemon. The client reconnects in the background.

    Each fencing request is identified by an integer `token`, and its result goes to
    `on_result(token, ok, has_device, boot)`. A request may have to wait for the connection, so it is sent only if
    `is_wanted(token)` is still true. The fencer's notifications go to `on_notice`.
    """

    def __init__(
        self,
        settings: NodeSettings,
        on_result: Callable[[int, bool, bool, str], None],
        on_power_state: Callable[[int, bool | None], None],
        on_notice: Callable[[str, str, str, bool, FencingTiming], None],
        tell: Callable[[AlertEvent], None],
        is_wanted: Callable[[int], bool],
    ) -> None:
        self._settings = settings
        self._is_wanted = is_wanted
        self._tell = tell
        self._on_result = on_result
        self._on_power_state = on_power_state
        self._on_notice = on_notice
        self._client: FencerClient | None = None
        self._fencers = 0  # number of connections made so far
        self._ready = asyncio.Event()
        self._tasks = BackgroundTasks(vital=True)
        self._tasks.start(self._keep_connected())

    async def _keep_connected(self) -> None:
        while True:
            gone = asyncio.Event()
            client = FencerClient(
                self._settings, name=CLIENT_NAME, on_notify=self._handle_notification, on_lost=gone.set
            )
            try:
                await client.connect(30.0)
                self._client, self._fencers = client, self._fencers + 1
                self._ready.set()
                await gone.wait()
            except FAILURES as error:
                log.debug("cannot connect to the fencer: %s", error)
            self._ready.clear()
            self._client = None
            with contextlib.suppress(*FAILURES):
                await client.close()
            await asyncio.sleep(RECONNECT)

    def fence(self, asked: fx.RequestFencing) -> None:
        self._tasks.start(self._fence(asked))

    async def _fence(self, asked: fx.RequestFencing) -> None:
        ok, has_device, boot = False, True, ""
        try:
            async with asyncio.timeout(10):
                await self._ready.wait()
            client = self._client
            if client is not None and self._is_wanted(asked.token):
                outcome = await client.fence(asked.target, asked.action, asked.timeout, delay=asked.delay)
                ok, has_device, boot = outcome.ok, not outcome.no_device, outcome.boot
                if not ok:
                    log.warning("cannot fence %s: %s", asked.target, outcome.why)
        except FAILURES as error:
            log.warning(
                "no result for the fencing of %s, so the attempt counts as failed: %s",
                asked.target,
                str(error) or "no answer from the fencer",
            )
        self._on_result(asked.token, ok, has_device, boot)

    def query_power_state(self, asked: fx.QueryPowerState) -> None:
        """Ask whether a node is on, and pass the answer to `on_power_state(token, is_on)`."""
        self._tasks.start(self._query_power_state(asked))

    async def _query_power_state(self, asked: fx.QueryPowerState) -> None:
        is_on = None
        try:
            if self._client is not None:
                is_on = await self._client.is_powered_on(asked.target, asked.timeout)
        except FAILURES as error:
            log.info("cannot query the power state of %s: %s", asked.target, str(error) or "no answer from the fencer")
        self._on_power_state(asked.token, is_on)

    def _handle_notification(self, kind: str, element: etree._Element) -> None:
        if kind != "st_notify_fence":
            return
        self._tell(_fencing_event(element))
        if self._client is not None and element.get("st_clientid") == self._client.client_id:
            return
        ok = element.get("op-status", "0") == "0" and element.get("rc-code", "0") == "0"
        target, action = element.get("st_target", ""), element.get("st_device_action", "")
        self._on_notice(target, action, element.get("st_origin", ""), ok, FencingTiming.of(element, self._fencers))

    async def close(self) -> None:
        await self._tasks.cancel()
        if self._client is not None:
            await self._client.close()


def _fencing_event(element: etree._Element) -> AlertEvent:
    """Build the alert event for a completed fencing operation, worded as in Pacemaker."""
    rc, status = integer_of(element, "rc-code"), integer_of(element, "op-status")
    target, action = element.get("st_target", ""), element.get("st_device_action", "")
    reason = element.get("exit-reason") if rc or status else None
    client = element.get("st_clientname") or "<unknown>"
    desc = (
        f"Operation {action} of {target} by {element.get('st_delegate') or '<no-one>'} for "
        f"{client}@{element.get('st_origin', '')}: "
        f"{describe_agent_result(rc, status)}{f' ({reason})' if reason else ''} "
        f"(ref={element.get('st_remote_op', '')})"
    )
    return AlertEvent(FENCING, {"node": target, "task": "st_notify_fence", "desc": desc, "rc": str(rc)})
