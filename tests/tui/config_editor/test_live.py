"""Editing a running embedded cluster: a commit ends with a running service, a reason, or a rollback."""

from __future__ import annotations

import os
import signal
from contextlib import suppress
from pathlib import Path

import pytest

from hashell.client.sources import LiveSource
from hashell.model.cib.version import CibVersion
from hashell.stack.wire.cib.client import CibClient
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.config_editor import review
from hashell.tui.config_editor.review import Review
from hashell.tui.config_editor.screen import Studio
from hashell.tui.data_sources import feed
from hashell.tui.data_sources.clusters import target_for_source
from hashell.tui.screens import commit_confirm
from tests.support.patience import DEADLINE
from tests.tui.config_editor.desk import said, shown, studio, write
from tests.tui.embedded_cluster import cib_manager, running
from tests.tui.stage import press, rows, until

pytestmark = pytest.mark.timeout(600)


async def test_drafts_are_committed_to_a_running_cluster(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    monkeypatch.setattr(feed, "CATCH_UP_SECONDS", DEADLINE)
    async with running(tmp_path / "c") as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        operator = ClusterChangeExecutor(source)
        await operator.run("cluster wait_for_startup")
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "1/1 online" in shown(app))
            screen = await studio(app, pilot)

            async def draw(text: str) -> None:
                await write(app, pilot, text)
                await until(pilot, lambda: screen.editor is None and bool(screen.desk.picture.changed))
                await press(pilot, "ctrl+s")
                await until(pilot, lambda: isinstance(app.screen, Review) and "starts 1" in shown(app))
                await press(pilot, "y")

            await draw("primitive one ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: isinstance(app.screen, Studio))
            assert "node1" in await operator.run("resource locate one"), "it is done when it is done"
            await until(pilot, lambda: app.view.live.board.places("one") == {"node1": False})
            await until(pilot, lambda: "one" in rows(app))

            await draw("primitive two ocf:pacemaker:Dummy fail_start_on=node1 op monitor interval=10s")
            await until(pilot, lambda: "Committed, with new problems" in said(app.screen, "review-state"))
            assert "two" in said(app.screen, "review-state")
            await press(pilot, "escape")

            monkeypatch.setattr(review, "describe_lockout", lambda *_: "you are connected to 192.0.2.9")
            monkeypatch.setattr(commit_confirm, "KEEP_SECONDS", 6.0)
            before = CibVersion.of(app.view.live.cib).epoch
            await draw("primitive three ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: "it was rolled back" in said(app.screen, "review-state"))
            await until(
                pilot,
                lambda: (
                    CibVersion.of(app.view.live.cib).epoch >= before + 2  # it was there, and is gone
                    and app.view.live.cib.find(".//primitive[@id='three']") is None
                ),
            )
            assert "one" in await operator.run("configure show"), "only that change is taken back"
            await press(pilot, "escape")

            monkeypatch.setattr(commit_confirm, "KEEP_SECONDS", DEADLINE)
            monkeypatch.setattr("hashell.client.commit_confirm._SECONDS", DEADLINE)
            await draw("primitive three ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: "Still there?" in said(app.screen, "review-keys"))
            again = Monitor([target_for_source(source)])
            async with again.run_test(size=(80, 24)) as other:
                await until(other, lambda: "Keep the change that was just made on node1?" in shown(again))
                await press(other, *"node1", "enter")
                await until(pilot, lambda: "It was confirmed on another node" in said(app.screen, "review-state"))
            assert "three" in await operator.run("configure show")
            await press(pilot, "escape")

            monkeypatch.setattr(review, "fenced_local_node", lambda *_: "node1")
            await draw("primitive four ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: "Fence node1, the node you are working through?" in shown(app))
            await press(pilot, "escape")
        await operator.run("-w resource stop one")


async def test_draft_is_committed_after_the_loss_of_the_connected_node(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    async with running(tmp_path / "c", 3) as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        await ClusterChangeExecutor(source).run("cluster wait_for_startup")
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "3/3 online" in shown(app))
            screen = await studio(app, pilot)
            await write(app, pilot, "primitive one ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: screen.editor is None and bool(screen.desk.picture.changed))
            await press(pilot, "ctrl+s")
            await until(pilot, lambda: isinstance(app.screen, Review) and "starts 1" in shown(app))
            await cluster.kill_node("node1")
            await press(pilot, "y")
            await until(pilot, lambda: "node2" in app.views[0].watched.name or "node3" in app.views[0].watched.name)
            await until(pilot, lambda: app.view.live.cib.find(".//primitive[@id='one']") is not None)


async def test_a_commit_is_finished_by_the_next_node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """The CIB manager freezes when it has the change, and before it answers."""
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    async with running(tmp_path / "c", 3) as cluster:
        source, frozen = LiveSource(cluster.node_settings("node1")), cib_manager(cluster)
        await ClusterChangeExecutor(source).run("cluster wait_for_startup")
        apply_diff = CibClient.apply_diff

        async def to_a_frozen_one(client: CibClient, *change: object) -> None:
            monkeypatch.setattr(CibClient, "apply_diff", apply_diff)
            os.kill(frozen, signal.SIGSTOP)
            await apply_diff(client, *change)  # type: ignore[arg-type]

        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "3/3 online" in shown(app))
            screen = await studio(app, pilot)
            await write(app, pilot, "primitive one ocf:pacemaker:Dummy op monitor interval=10s")
            await until(pilot, lambda: screen.editor is None and bool(screen.desk.picture.changed))
            await press(pilot, "ctrl+s")
            await until(pilot, lambda: isinstance(app.screen, Review) and "starts 1" in shown(app))
            monkeypatch.setattr(CibClient, "apply_diff", to_a_frozen_one)
            await press(pilot, "y")
            try:
                await until(pilot, lambda: app.view.live.cib.find(".//primitive[@id='one']") is not None)
            finally:
                with suppress(ProcessLookupError):  # on a slow machine its supervisor has given it up by now
                    os.kill(frozen, signal.SIGCONT)
