"""Fence devices as resources of the executor: start, stop and monitor through the fencer.

See docs/protocols/daemons.md 6.5.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable

from hashell.model.operation import OperationResult
from hashell.model.result_codes import ExecStatus, OcfCode
from hashell.ra.agent_types import AgentJob
from hashell.settings import NodeSettings
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.stonithd.client import FenceOutcome, FencerClient

log = logging.getLogger(__name__)

# Seconds that an action may wait beyond its timeout, because a device runs actions serially and must not fail for being
# busy fencing. The fencer enforces the timeout itself. The DC allows an extra minute.
_BUSY = 50.0


class FenceResources:
    """Runs the executor's operations on fence device (stonith) resources by passing them to the fencer.

    A device counts as running after a successful start. It stops counting as running when it is stopped, or when the
    connection to the fencer is lost.
    """

    def __init__(self, settings: NodeSettings, on_lost: Callable[[], None]) -> None:
        """Initialize the state with no fence devices running.

        The callback `on_lost` is called if the connection to the fencer is lost while any device is running.
        """
        self._settings = settings
        self._on_lost = on_lost
        self._client: FencerClient | None = None
        self._running: dict[str, bool] = {}
        self._lock = asyncio.Lock()

    async def close(self) -> None:
        if self._client:
            await self._client.close()

    def _lost(self) -> None:
        log.warning(
            "connection to the fencer lost: %d fence devices count as stopped until the cluster starts them again",
            len(self._running),
        )
        if self._running:
            self._running.clear()
            self._on_lost()

    async def _fencer(self) -> FencerClient:
        async with self._lock:
            if self._client is None or not self._client.connected:
                client = FencerClient(self._settings, name="lrmd", on_lost=self._lost)
                await client.connect(wait=2.0)
                self._client = client
            return self._client

    async def run(self, job: AgentJob) -> OperationResult:
        """Execute one action of a fence device. Raises only CancelledError."""
        if job.action in ("monitor", "status") and job.interval == 0:
            if job.resource in self._running:
                return OperationResult(OcfCode.OK, ExecStatus.DONE)
            return OperationResult(OcfCode.NOT_RUNNING, ExecStatus.ERROR, "No fence device")
        try:
            async with asyncio.timeout(job.timeout + _BUSY if job.timeout else None):
                return await self._act(job)
        except TimeoutError:
            return OperationResult(
                OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, "Fencer did not answer within the timeout"
            )
        except IpcError as error:
            reason = f"No connection to the fencer: {error}"
            if job.action == "stop":
                self._running.pop(job.resource, None)
                return OperationResult(OcfCode.OK, ExecStatus.DONE, "", reason)
            return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.NOT_CONNECTED, reason)

    async def _act(self, job: AgentJob) -> OperationResult:
        if job.action == "start":
            client = await self._fencer()
            outcome = await client.register_device(job.resource, job.agent.type, dict(job.params))
            if outcome.ok:
                outcome = await self._monitor(client, job)
            if outcome.ok:
                self._running[job.resource] = True
            return _result(outcome)
        if job.action == "stop":
            outcome = await (await self._fencer()).remove_device(job.resource)
            self._running.pop(job.resource, None)
            return _result(outcome)
        if job.action in ("monitor", "status"):
            if job.resource not in self._running:
                return OperationResult(OcfCode.UNKNOWN_ERROR, ExecStatus.ERROR, "Lost connection to fencer")
            return _result(await self._monitor(await self._fencer(), job))
        reason = f"A fence device has no action {job.action!r}"
        return OperationResult(OcfCode.UNIMPLEMENTED, ExecStatus.NOT_SUPPORTED, reason)

    async def _monitor(self, client: FencerClient, job: AgentJob) -> FenceOutcome:
        return await client.execute(job.resource, "monitor", job.timeout or 20.0)


def _result(outcome: FenceOutcome) -> OperationResult:
    """Convert the fencer's reply into an operation result."""
    if outcome.ok:
        return OperationResult(OcfCode.OK, ExecStatus.DONE)
    try:
        status = ExecStatus(outcome.status)
    except ValueError:
        status = ExecStatus.ERROR
    if status == ExecStatus.NO_FENCE_DEVICE:
        return OperationResult(OcfCode.NOT_RUNNING, ExecStatus.ERROR, outcome.reason)
    if status == ExecStatus.NOT_INSTALLED:
        return OperationResult(OcfCode.NOT_INSTALLED, status, outcome.reason)
    if status == ExecStatus.DONE:
        status = ExecStatus.ERROR
    return OperationResult(OcfCode.UNKNOWN_ERROR, status, outcome.reason, outcome.output)
