"""Follows the fencer's results, and ends the replication links of this node's resources to each fenced node."""

from __future__ import annotations

import asyncio
import contextlib
import logging
from collections.abc import Callable

from lxml import etree

from hashell.ra import replication_links
from hashell.ra.agent_types import AgentJob
from hashell.settings import NodeSettings
from hashell.stack.background_tasks import BackgroundTasks
from hashell.stack.wire.ipc.client import IpcError
from hashell.stack.wire.stonithd.client import FencerClient

log = logging.getLogger(__name__)

_RECONNECT_SECONDS = 1.0


class FencedPeers:
    """`list_running()` returns the recurring monitor of each running resource. No agent's action waits for this."""

    def __init__(self, settings: NodeSettings, list_running: Callable[[], list[AgentJob]]) -> None:
        self._settings = settings
        self._list_running = list_running
        self._tasks = BackgroundTasks()
        self._listener: asyncio.Task[None] | None = None
        self._ending: set[tuple[str, str]] = set()  # resource and node

    async def close(self) -> None:
        await self._tasks.cancel()

    def note_job(self, job: AgentJob) -> None:
        """Connect to the fencer when the first resource with replication links is monitored."""
        if self._listener is None and job.interval and replication_links.has_links(job.agent, job.params):
            self._listener = self._tasks.start(self._listen())

    async def _listen(self) -> None:
        while True:
            lost = asyncio.Event()
            client = FencerClient(self._settings, name="lrmd", on_notify=self._handle_result, on_lost=lost.set)
            try:
                with contextlib.suppress(IpcError, TimeoutError):
                    await client.connect(notifications=("st_notify_fence",))
                    await lost.wait()
            finally:
                await client.close()
            await asyncio.sleep(_RECONNECT_SECONDS)

    def _handle_result(self, _kind: str, result: etree._Element) -> None:
        has_succeeded = result.get("op-status", "0") == result.get("rc-code", "0") == "0"
        if not has_succeeded or result.get("st_device_action") not in ("off", "reboot"):
            return
        node = result.get("st_target", "")
        for job in self._list_running():
            if replication_links.has_links(job.agent, job.params) and (job.resource, node) not in self._ending:
                self._ending.add((job.resource, node))
                self._tasks.start(self._end_link(job, node))

    async def _end_link(self, job: AgentJob, node: str) -> None:
        try:
            if await replication_links.end_link(job.agent, job.params, node):
                log.info("ended the replication link of %s to the fenced node %s", job.resource, node)
        except replication_links.ERRORS as error:
            log.warning(
                "%s keeps its replication link to the fenced node %s until its timeout: %s", job.resource, node, error
            )
        finally:
            self._ending.remove((job.resource, node))
