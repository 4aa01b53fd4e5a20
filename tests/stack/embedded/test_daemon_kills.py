"""SIGKILL to each daemon in turn: the web site stays available and never runs twice."""

from __future__ import annotations

import asyncio
import os
import signal

import pytest
from lxml import etree

from hashell.client.sources import LiveSource
from hashell.model.faults import ATTRIBUTE
from hashell.overview.live.snapshot_reader import read_current_status
from hashell.status.daemon_queries import read_faults
from hashell.status.dashboard.problem_detection import problems_of
from tests.stack.embedded.website import Stage, Watch, is_served, stage
from tests.support.patience import until

__all__ = ["stage"]  # fixtures

#: A restart of a daemon must not interrupt a running service at all; these few polls allow for a busy machine.
POLLS_LOST = 4


@pytest.mark.timeout(600)
async def test_killed_daemon_is_restarted_without_interrupting_the_service(stage: Stage) -> None:
    watch = Watch(stage.url)
    assert is_served(watch.url)
    for daemon in ("pacemakerd", "cib", "stonithd", "lrmd", "attrd", "schedulerd", "crmd"):
        node = await stage.active()
        (pid,) = stage.pids(node, daemon)
        os.kill(pid, signal.SIGKILL)

        async def replaced(node: str = node, daemon: str = daemon, old: int = pid) -> bool:
            return [p for p in stage.pids(node, daemon) if p != old] != []

        await until(replaced, f"{daemon} restarted", interval=0.2)
        await until(stage.settled, f"a settled cluster after the loss of {daemon}", interval=0.2)
        assert stage.servers() <= 1, f"served twice after the loss of {daemon}"
    await watch.stop()
    assert watch.worst <= POLLS_LOST, "the service was interrupted by the restart of a daemon"


@pytest.mark.timeout(600)
async def test_a_daemon_that_keeps_exiting_is_shown_on_the_peer_without_a_cib_write(stage: Stage) -> None:
    node, peer = stage.nodes.names

    async def kill(daemon: str) -> None:
        (pid,) = stage.pids(node, daemon)
        os.kill(pid, signal.SIGKILL)
        await until(
            lambda: asyncio.to_thread(lambda: set(stage.pids(node, daemon)) - {pid}),
            f"{daemon} restarted",
            interval=0.2,
        )

    async def is_published(where: str) -> bool:
        faults = await read_faults(LiveSource(stage.nodes.node_settings(where)))
        return (node, "schedulerd") in [(fault.node, fault.subject) for fault in faults]

    async def is_shown() -> bool:
        async with stage.cluster(peer) as cluster:
            assert ATTRIBUTE.encode() not in etree.tostring(await cluster.cib())
            problems = problems_of(await read_current_status(cluster))
        return any(each.node == node and each.what.startswith("schedulerd") for each in problems)

    for _ in range(3):
        await kill("schedulerd")
    await until(is_shown, "the problem on the peer", interval=0.2)
    await kill("attrd")
    await until(lambda: is_published(node), "the fault published again", interval=0.2)
    await until(stage.settled, "a settled cluster", interval=0.2)


@pytest.mark.timeout(600)
async def test_cluster_recovers_after_the_membership_daemon_is_killed(stage: Stage) -> None:
    watch = Watch(stage.url)
    node = await stage.active()
    (pid,) = stage.pids(node, "membership")
    os.kill(pid, signal.SIGKILL)

    async def replaced() -> bool:
        return [p for p in stage.pids(node, "membership") if p != pid] != []

    async def back() -> bool:
        if not stage.nodes.node_running(node):
            await stage.nodes.start_node(node)
        assert stage.servers() <= 1
        return await replaced() and await stage.settled()

    await until(back, "a settled cluster after the loss of the ring daemon", interval=0.2)

    async def served() -> bool:
        return await asyncio.to_thread(is_served, watch.url)

    await until(served, "the page served again", interval=0.2)
    await watch.stop()
    assert stage.servers() == 1


@pytest.mark.timeout(600)
async def test_node_stopped_as_its_controller_dies_still_stops_its_services(stage: Stage) -> None:
    node = await stage.active()
    (pid,) = stage.pids(node, "crmd")
    log = stage.nodes.node_settings(node).log_dir / "hashell.log"
    before = len(log.read_text())
    os.kill(pid, signal.SIGKILL)
    await stage.nodes.stop_node(node)
    assert f"result of site_stop_0 on {node}: rc=0" in log.read_text()[before:]
