"""SIGKILL to each daemon in turn: the web site stays available and never runs twice."""

from __future__ import annotations

import asyncio
import contextlib
import os
import signal
import socket
import sys
import urllib.request
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.faults import read_faults
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.model.faults import ATTRIBUTE
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.supervisor.process_cleanup import marked_processes
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import read_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.live.snapshot_reader import read_current_status
from tests.support.patience import until

ADDRESS = "127.0.0.121"
#: A restart of a daemon must not interrupt a running service at all; these few polls allow for a busy machine.
POLLS_LOST = 4
CONFIG = """property stonith-enabled=true
rsc_defaults resource-stickiness=100
primitive fence stonith:fence_embedded op monitor interval=60s
primitive ip ocf:heartbeat:IPaddr2 params ip={address} cidr_netmask=32 op monitor interval=2s timeout=20s
primitive site ocf:hashell:webserver params server=python listenaddress={address} port={port} \
    op monitor interval=2s timeout=20s
group web ip site
"""


def is_served(url: str) -> bool:
    try:
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(url, timeout=3) as response:
            return response.status == 200
    except OSError:
        return False


class Watch:
    """Polls the page continuously and counts consecutive failures."""

    def __init__(self, url: str) -> None:
        self.url = url
        self.lost = self.worst = 0
        self._task = asyncio.create_task(self._run())

    async def _run(self) -> None:
        while True:
            served = await asyncio.to_thread(is_served, self.url)
            self.lost = 0 if served else self.lost + 1
            self.worst = max(self.worst, self.lost)
            await asyncio.sleep(0.1)

    async def stop(self) -> None:
        self._task.cancel()
        with contextlib.suppress(asyncio.CancelledError):
            await self._task


class Stage:
    """A cluster of two nodes that serves one page."""

    def __init__(self, base: Path, port: int, count: int = 2) -> None:
        self.nodes = EmbeddedCluster(base, count)
        self.port = port

    @contextlib.asynccontextmanager
    async def cluster(self, name: str) -> AsyncIterator[Cluster]:
        cluster = await open_cluster(LiveSource(self.nodes.node_settings(name)))
        try:
            yield cluster
        finally:
            await cluster.close()

    async def board(self) -> Board | None:
        for name in self.nodes.names:
            with contextlib.suppress(HashellError):
                async with self.cluster(name) as cluster:
                    return await read_board(cluster)
        return None

    async def settled(self) -> bool:
        board = await self.board()
        return bool(
            board
            and board.dc
            and all(node.state == "online" for node in board.nodes)
            and not any(r.role == "Starting" for r in board.resources)
            and len(board.nodes) == 2
            and any(r.id == "web" and r.role == "Started" and len(r.nodes) == 1 for r in board.resources)
        )

    async def active(self) -> str:
        board = await self.board()
        assert board is not None
        return next(r.nodes[0] for r in board.resources if r.id == "web")

    def pids(self, node: str, daemon: str) -> list[int]:
        """Return a daemon's process ids, without the children that have its name until they execute an agent."""
        comm = f"hashelld-{daemon}"[:15]
        stats = {pid: _read(f"/proc/{pid}/stat").rpartition(") ") for pid in self.marked(node)}
        parents = {pid: int(rest.split()[1]) for pid, (start, _, rest) in stats.items() if start == f"{pid} ({comm}"}
        return [pid for pid, parent in parents.items() if parent not in parents]

    def marked(self, node: str) -> list[int]:
        return marked_processes(self.nodes.node_settings(node).env["HASHELL_NODE"])

    def web_server(self, node: str) -> list[int]:
        """Return the process ids of the web server on a node."""
        lines = {pid: _read(f"/proc/{pid}/cmdline") for pid in self.marked(node)}
        return [pid for pid, line in lines.items() if "http.server" in line or str(self.port) in line]

    def servers(self) -> int:
        """Return the number of nodes on which the web server runs."""
        return sum(bool(self.web_server(node)) for node in self.nodes.names)

    @property
    def url(self) -> str:
        return f"http://{ADDRESS}:{self.port}/"


def _read(path: str) -> str:
    try:
        return Path(path).read_text(errors="replace")
    except OSError:
        return ""


def find_free_port() -> int:
    with socket.socket() as probe:
        probe.bind((ADDRESS, 0))
        return probe.getsockname()[1]


@pytest.fixture(scope="module")
def stage(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Stage]:
    folder = tmp_path_factory.mktemp("kills")
    stage = Stage(folder / "cluster", find_free_port())

    async def begin() -> None:
        await stage.nodes.start()
        await until(lambda: _online(stage), "both nodes online", interval=0.2)
        script = folder / "web.crm"
        script.write_text(CONFIG.format(address=ADDRESS, port=stage.port))
        process = await asyncio.create_subprocess_exec(
            sys.executable,
            "-m",
            "hashell.cli",
            "configure",
            "load",
            "update",
            str(script),
            env=dict(os.environ, HASHELL_EMBEDDED_DIR=str(folder / "cluster")),
        )
        assert await process.wait() == 0
        await until(stage.settled, "the web site started", interval=0.2)

    with pytest.MonkeyPatch.context() as environment:
        # What an interrupted run has left behind may still own the address on this machine.
        environment.setenv("HASHELL_ADDRESS_DIR", str(folder / "addresses"))
        try:
            asyncio.run(begin())
            yield stage
        except AssertionError:
            print(asyncio.run(stage.board()))
            raise
        finally:
            for name in stage.nodes.names:
                asyncio.run(stage.nodes.kill_node(name))


async def _online(stage: Stage) -> bool:
    board = await stage.board()
    return bool(board and board.dc and sum(n.state == "online" for n in board.nodes) == 2)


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
