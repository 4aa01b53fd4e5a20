"""The monitor over a running embedded cluster: what it shows, an action, a frozen and a killed CIB manager."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import pytest

from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.operations.actions import Action
from hashell.stack.embedded.plan import own_agents
from hashell.status.dashboard.board_builder import read_board
from hashell.tui.app import Monitor
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from hashell.tui.data_sources.clusters import target_for_source
from tests.tui.embedded_cluster import cib_manager, running
from tests.tui.stage import header, press, rows, until

pytestmark = pytest.mark.timeout(600)


async def test_a_live_cluster(tmp_path: Path) -> None:
    async with running(tmp_path / "c") as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "(nodes)" in rows(app) and "online DC" in rows(app)["(nodes)"][1])
            await until(pilot, lambda: "1/1 votes" in header(app))
            app.grid().go_to("(nodes)", "node1")
            await press(pilot, "s", "y")
            await until(pilot, lambda: "standby" in rows(app)["(nodes)"][1])
            pid = cib_manager(cluster)
            os.kill(pid, signal.SIGSTOP)
            try:
                await until(pilot, lambda: "STALE" in header(app))
            finally:
                os.kill(pid, signal.SIGCONT)
            await until(pilot, lambda: "STALE" not in header(app))
            os.kill(pid, signal.SIGKILL)
            await until(pilot, lambda: "STALE" in header(app))
            await until(pilot, lambda: "STALE" not in header(app))
            await press(pilot, "8")
            await until(pilot, lambda: any("totem.token" in cells[0] for cells in rows(app).values()))


async def test_a_move_leaves_no_constraint(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    async with running(tmp_path / "c", 2) as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        operator = ClusterChangeExecutor(source)
        await operator.run("cluster wait_for_startup")
        await operator.run("-w configure primitive db ocf:pacemaker:Dummy")
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "db" in rows(app) and not app.view.trouble)
            app.grid().go_to("db")
            await press(pilot, "m", "enter", "y")
            await until(pilot, lambda: any("done: Move db" in n.message for n in app._notifications))
        assert "cli-" not in await operator.run("configure show")
        await operator.run("-w resource stop db")
        assert await operator.carry_out(Action("move", "db", "node1")), "what is stopped has yet to go there"
        assert "cli-prefer-db" in await operator.run("configure show")


async def test_a_move_goes_on_when_the_monitor_is_left(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    async with running(tmp_path / "c", 2) as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        operator = ClusterChangeExecutor(source)
        await operator.run("cluster wait_for_startup")
        await operator.run("-w configure primitive db ocf:pacemaker:Dummy params op_sleep=3")
        before = await operator.run("resource locate db")
        app = Monitor([target_for_source(source)])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "db" in rows(app) and not app.view.trouble)
            app.grid().go_to("db")
            await press(pilot, "m", "enter", "y")
            await until(pilot, lambda: "stop of db" in header(app))
            await press(pilot, "q")
            await until(pilot, lambda: not app.is_running)
        assert "cli-prefer-db" in await operator.run("configure show")
        await operator.run("cluster wait_for_startup")
        after = await operator.run("resource locate db")
        assert "node" in after and after != before


@pytest.mark.parametrize(("verb", "back"), [("standby", "online"), ("maintenance", "node-ready")])
async def test_a_node_comes_back_that_was_to_rest_until_its_restart(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, verb: str, back: str
) -> None:
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(tmp_path / "c"))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    async with running(tmp_path / "c") as cluster:
        source = LiveSource(cluster.node_settings("node1"))
        operator = ClusterChangeExecutor(source)
        await operator.run("cluster wait_for_startup")
        await operator.run(f"-w node status-attr node1 set {verb} true")
        connection = await open_cluster(source)
        try:
            assert (await read_board(connection)).nodes[0].state == verb
            assert not await operator.carry_out(Action(back, "node1")), "no change of the configuration to undo"
            assert (await read_board(connection)).nodes[0].state == "online"
        finally:
            await connection.close()


async def test_a_monitor_outlives_its_node(tmp_path: Path) -> None:
    async with running(tmp_path / "c", 3) as cluster:
        app = Monitor([target_for_source(LiveSource(cluster.node_settings("node1")))])
        async with app.run_test(size=(120, 34)) as pilot:
            await until(pilot, lambda: "quorum yes" in header(app) and "nodes 3/3" in header(app))
            await until(pilot, lambda: any("fencing" in event.text for event in app.view.events()))
            before = app.view.events()
            await cluster.kill_node("node1")
            await until(pilot, lambda: "as node node1 does not answer" in header(app) and "STALE" not in header(app))
            fencing = "fencing (reboot) of node1 succeeded"
            await until(pilot, lambda: any(fencing in event.text for event in app.view.events()))
            await cluster.start_node("node1")
            await until(pilot, lambda: "does not answer" not in header(app) and "nodes 3/3" in header(app))
            # Words do not tell old from new: the device moves, and goes through the states of its first start again.
            told = app.view.events()
            assert [event for event in told if event in before] == before, "what was seen stays, once"
            later = [event.text for event in told if event not in before]
            assert not [text for text in later if " is new" in text or text.startswith("start of")], "told anew"


#: Runs, and cannot be stopped.
STUCK = """#!/bin/sh
state=$HA_RSCTMP/stuck-$OCF_RESOURCE_INSTANCE
case $1 in
meta-data) echo '<resource-agent name="stuck"><actions><action name="start" timeout="20s"/>
<action name="stop" timeout="20s"/><action name="monitor" timeout="20s"/></actions></resource-agent>' ;;
start) : > "$state" ;;
stop) exit 1 ;;
monitor) [ -e "$state" ] || exit 7 ;;
esac
"""


async def test_what_is_stopped_by_shooting_its_node_is_not_told_as_done(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    base = tmp_path / "c"
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(base))
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    agent = own_agents(base) / "my" / "stuck"
    agent.parent.mkdir(parents=True)
    agent.write_text(STUCK)
    agent.chmod(0o755)
    async with running(base, 3) as cluster:
        operator = ClusterChangeExecutor(LiveSource(cluster.node_settings("node1")))
        await operator.run("cluster wait_for_startup")
        await operator.run("-w configure primitive one ocf:my:stuck")
        await operator.run("-w configure primitive two ocf:my:stuck")
        await operator.run("-w configure location away one -inf: node1")
        await operator.run("-w configure location far two -inf: node1")
        fenced = "(was|is being) fenced as a result"  # the DC may hear of the end before our own fencer does
        with pytest.raises(HashellError, match=rf"stop of one failed on node\d .*, and node\d {fenced}"):
            await operator.carry_out(Action("stop", "one"))
        with pytest.raises(HashellError, match=fenced):
            await operator.run("-w resource stop two")
