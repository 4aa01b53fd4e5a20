"""A website on embedded nodes, and a client that watches it."""

from __future__ import annotations

import asyncio
import contextlib
import os
import socket
import sys
import urllib.request
from collections.abc import AsyncIterator, Iterator
from pathlib import Path

import pytest

from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.supervisor.process_cleanup import marked_processes
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import read_board
from tests.support.patience import until

ADDRESS = "127.0.0.121"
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
