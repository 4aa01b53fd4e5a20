"""A snapshot of a live cluster waits only for the CIB manager."""

from __future__ import annotations

import asyncio
import uuid

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.client.sources import LiveSource
from hashell.lightclass import replace
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.settings import NodeSettings
from hashell.status import daemon_queries
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.membership.ring_status import RingView
from hashell.tui.data_sources.clusters import LiveSnapshotSource
from hashell.tui.table_rows.tabs import fencing_rows
from tests.status.clusters import cluster
from tests.tui.data_sources.failing_fencer import FailingFencer, FrozenFencer
from tests.tui.stage import RING


def fencing(state: str, when: int = 1700000000) -> FencingEvent:
    return FencingEvent("node3", "off", state, "node1", "node1", "tool", when)


def unclean() -> etree._Element:
    root = cluster(lost=3)
    root.find("status/node_state[@id='3']").set("expected", "member")
    etree.SubElement(
        root.find("configuration/resources"), "primitive", {"id": "power", "class": "stonith", "type": "x"}
    )
    root.find("configuration/crm_config//nvpair[@name='stonith-enabled']").set("value", "true")
    return root


@pytest.mark.parametrize(("root", "before"), [(cluster(), [fencing("pending")]), (unclean(), [])])
async def test_failed_fencing_is_reported_without_a_cib_change(
    monkeypatch: pytest.MonkeyPatch, root: etree._Element, before: list[FencingEvent]
) -> None:
    monkeypatch.setattr(daemon_queries, "POLL_SECONDS", 0.01)
    source = LiveSource(NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-"))
    failing, changed = FailingFencer(source, root, *before), asyncio.Event()
    shots = LiveSnapshotSource(failing, source)
    shots.on_change(changed.set)
    async with asyncio.timeout(60):
        assert [*(await shots.snapshot()).board.fencing] == before
        failing.events = [fencing("failed")]
        while [*(await shots.snapshot()).board.fencing] != [fencing("failed")]:
            await changed.wait()
            changed.clear()
    await shots.close()


async def test_lost_voter_is_reported_without_a_cib_change(monkeypatch: pytest.MonkeyPatch) -> None:
    rings = [replace(RING, voters={"small": True})]

    async def read_ring(_settings: NodeSettings) -> RingView:
        return rings[-1]

    for name, value in (("POLL_SECONDS", 0.01), ("read_ring", read_ring)):
        monkeypatch.setattr(daemon_queries, name, value)
    source, changed = LiveSource(NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-")), asyncio.Event()
    shots = LiveSnapshotSource(FailingFencer(source, cluster()), source)
    await shots.snapshot()
    shots.on_change(changed.set)
    rings.append(replace(RING, members=RING.members[:-1], voters={"small": False}))
    async with asyncio.timeout(60):
        await changed.wait()
    assert (await shots.snapshot()).board.voters == (("small", False),)
    await shots.close()


async def test_node_lost_again_shows_its_latest_fencing_at_once() -> None:
    source = LiveSource(NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-"))
    lost = FailingFencer(source, cluster(), fencing("success", 1700000000))
    shots = LiveSnapshotSource(lost, source)
    await shots.snapshot()
    lost.root, lost.events = cluster(lost=3), [fencing("success", 1700000500)]
    lost.root.find("status/node_state[@id='3']").remove(lost.root.find("status/node_state[@id='3']/lrm"))
    assert [event.when for event in (await shots.snapshot()).board.fenced] == [1700000500]
    await shots.close()


def test_fencing_tab_lists_pending_first_and_then_newest_first() -> None:
    events = [fencing("failed", 55), fencing("pending", 0), fencing("failed", 50), fencing("success", 53)]
    assert [row.when for row in fencing_rows(build_board(cluster(), DaemonState(events)))] == [0, 55, 53, 50]


def test_latest_fencing_counts_regardless_of_history_order() -> None:
    board = build_board(unclean(), DaemonState([fencing("success", 50), fencing("failed", 55)]))
    assert any("its fencing failed" in problem.what for problem in problems_of(board))


async def test_frozen_fencer_does_not_block_a_snapshot(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(daemon_queries, "REFRESH_SECONDS", 0.05)
    monkeypatch.setattr(daemon_queries, "RING_QUERY_TIMEOUT", 0.1)
    monkeypatch.setattr(daemon_queries, "POLL_SECONDS", 0.01)
    source = LiveSource(NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-"))
    frozen = FrozenFencer(source)
    shots = LiveSnapshotSource(frozen, source)
    async with asyncio.timeout(20):
        shot = await shots.snapshot()
        assert [node.name for node in shot.board.nodes] == ["node1", "node2", "node3"] and not shot.board.fencing
        frozen.frozen = False
        while not (await shots.snapshot()).board.fencing:
            await asyncio.sleep(0.01)
        frozen.frozen, frozen.ignored = True, 0
        while frozen.ignored < 2:
            await asyncio.sleep(0.01)
        assert [one.target for one in (await shots.snapshot()).board.fencing] == ["node9"], "what it said last stays"
    await shots.close()


async def test_node_loss_shows_the_hold_before_the_next_regular_poll(monkeypatch: pytest.MonkeyPatch) -> None:
    hold, changed = Wait(WaitReason.FENCING_HOLD, Expiry.FENCE, 1, 5, ("node3",)), asyncio.Event()
    answers = iter([(), ()])

    async def read_waits(_source: LiveSource) -> tuple[Wait, ...]:
        return next(answers, (hold,))

    for name, value in (("POLL_SECONDS", 600), ("read_waits", read_waits)):
        monkeypatch.setattr(daemon_queries, name, value)
    source = LiveSource(NodeSettings(ipc_prefix=f"s{uuid.uuid4().hex[:6]}-"))
    shots = LiveSnapshotSource(FailingFencer(source, unclean()), source)
    shots.on_change(changed.set)
    async with asyncio.timeout(60):
        while (await shots.snapshot()).board.waits != (hold,):
            await changed.wait()
            changed.clear()
    await shots.close()
