"""The server's watcher publishes no status that lacks the daemons' state."""

from __future__ import annotations

import asyncio
import contextlib
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.client.sources import LiveSource
from hashell.model.faults import ActiveFault
from hashell.server import watcher as module
from hashell.server.responses import HttpError
from hashell.settings import NodeSettings
from hashell.status.dashboard.daemon_state import DaemonState
from tests.status.clusters import cluster
from tests.support.patience import until

FAULTY = DaemonState(faults=(ActiveFault("log-file", "hashelld", 1, "the disk is full", "node1"),))


@pytest.mark.parametrize("failures", [0, 1])
async def test_first_status_has_the_problems_that_only_the_daemons_know(monkeypatch, tmp_path, failures: int) -> None:
    cib, errors = cluster(), [OSError("connection reset")] * failures
    live = AsyncMock(cib=AsyncMock(return_value=cib), on_change=Mock())

    async def query_slowly(_cluster):
        await asyncio.sleep(0.05)
        if errors:
            raise errors.pop()
        return FAULTY, cib

    monkeypatch.setattr(module, "connect", lambda _: contextlib.nullcontext(live))
    monkeypatch.setattr(module, "connected", lambda _: contextlib.nullcontext(AsyncMock()))
    monkeypatch.setattr(module, "query_daemon_state", query_slowly)
    monkeypatch.setattr(module, "_PULSE_SECONDS", 0.01)
    watcher = module.Watcher(LiveSource(NodeSettings(run_dir=tmp_path)))
    monkeypatch.setattr(watcher, "_find_survivor", lambda: None)
    with pytest.raises(HttpError):
        await watcher.view("")

    async with asyncio.TaskGroup() as tasks:
        running = tasks.create_task(watcher.run())
        await until(lambda: not watcher.find_staleness())
        first = await watcher.view("")
        running.cancel()

    assert "the disk is full" in str(first.status.problems)
