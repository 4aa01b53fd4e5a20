"""A hung DC is reported even though the CIB does not change."""

from __future__ import annotations

import asyncio
import uuid
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.model.unresponsive_daemons import STALLED_RING
from hashell.overview.live.snapshot_reader import Reader
from hashell.settings import NodeSettings
from hashell.status import daemon_queries
from hashell.status.daemon_queries import DaemonWatch
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.hung_controller import with_hung_controller
from hashell.status.dashboard.problem_detection import problems_of
from tests.status.clusters import cluster
from tests.support.patience import DEADLINE

NOW = 1_700_000_100.0


async def test_a_dc_that_hangs_is_the_first_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(daemon_queries, "POLL_SECONDS", 0.01)
    changed, settings = asyncio.Event(), NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-")
    daemons = Mock(source=None, fencing_history=AsyncMock(return_value=()), storage_reports=AsyncMock(return_value=()))
    daemons.find_unresponsive_controller = AsyncMock(return_value=None)
    watch, cib = DaemonWatch(daemons, settings, changed.set), cluster(lost=3)
    assert await watch.read(cib) == DaemonState()
    daemons.find_unresponsive_controller.return_value = ""
    async with asyncio.timeout(DEADLINE):
        await changed.wait()
    await watch.close()
    first, *others = problems_of(Reader().read(cib, await watch.read(cib), NOW).board)
    assert first.what == "the DC node1 is not responding: no resources are started or recovered"
    assert first.since and first.remedy == "corosync diff", "the ring may be the cause, and the DC well"
    assert "Only if there is none, fence node1" in first.text
    assert not [each for each in others if "not responding" in each.what]
    cib.set("dc-uuid", "2")
    assert (await watch.read(cib)).unresponsive_controller is None


def test_hung_controller_on_another_node_is_reported_by_node_name() -> None:
    board = build_board(cluster(lost=3), now=NOW)
    told = [each.what for each in problems_of(with_hung_controller(board, "node2")) if "not responding" in each.what]
    assert told == ["crmd is not responding on node2"]
    assert with_hung_controller(board, None) == with_hung_controller(board, "node3") == board


def test_stalled_ring_is_a_problem_that_blames_no_node() -> None:
    board = build_board(cluster(), now=NOW)
    (problem,) = (
        each for each in problems_of(with_hung_controller(board, STALLED_RING)) if each not in problems_of(board)
    )
    assert (problem.kind, problem.node, problem.remedy) == ("cluster", "", "corosync status")
    assert problem.severe and "fence" not in problem.text
