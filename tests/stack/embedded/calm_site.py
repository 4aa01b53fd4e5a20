"""A real two-node cluster, and the check that nothing has disturbed it."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import re
import subprocess
import sys
from collections.abc import AsyncIterator
from pathlib import Path

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.model.diagnostics import HashellError
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.supervisor.state_machine import DAEMONS
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import read_board
from tests.support.patience import until

CONFIG = """property stonith-enabled=false
primitive one ocf:pacemaker:Dummy op monitor interval=2s timeout=60s op start timeout=60s op stop timeout=60s
primitive two ocf:pacemaker:Dummy op monitor interval=2s timeout=60s op start timeout=60s op stop timeout=60s
location l1 one inf: node1
location l2 two inf: node2
"""
#: Milliseconds. Long enough that a busy machine makes no new ring: what is asked is whether garbage does.
TOKEN = 20000
#: Lines at warning or above that one kind of garbage may cost a daemon: one for each client, not for each message.
LINES_OF_A_FLOOD = 400


class Site:
    """Two nodes, each with a resource of its own; agents that misbehave are found as ocf:bad:NAME."""

    def __init__(self, base: Path, token: int = TOKEN) -> None:
        self.base = base
        self.token = token  #: milliseconds
        self.nodes = EmbeddedCluster(base / "cluster", 2)
        self.agents = base / "ocf" / "resource.d" / "bad"

    def write(self) -> None:
        self.agents.mkdir(parents=True)
        self.nodes._write()
        for name in self.nodes.names:
            path = self.nodes.base / name / "settings.json"
            path.write_text(json.dumps({**json.loads(path.read_text()), "ocf_root": str(self.base / "ocf")}))
            conf = self.nodes.base / name / "corosync.conf"
            conf.write_text(re.sub(r"token: \d+", f"token: {self.token}", conf.read_text()))

    async def start(self) -> None:
        await asyncio.gather(*(self.nodes.start_node(name) for name in self.nodes.names))

    async def kill(self) -> None:
        for name in self.nodes.names:
            await self.nodes.kill_node(name)

    def crm(self, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [sys.executable, "-m", "hashell.cli", "-F", *words],
            input=text,
            text=True,
            capture_output=True,
            env={**os.environ, "HASHELL_EMBEDDED_DIR": str(self.nodes.base)},
            timeout=120,
        )

    @contextlib.asynccontextmanager
    async def cluster(self, name: str) -> AsyncIterator[Cluster]:
        cluster = await open_cluster(LiveSource(self.nodes.node_settings(name)))
        try:
            yield cluster
        finally:
            await cluster.close()

    async def board(self, name: str = "node1") -> Board | None:
        with contextlib.suppress(HashellError):
            async with self.cluster(name) as cluster:
                return await read_board(cluster)
        return None

    async def online(self) -> bool:
        board = await self.board()
        return bool(board and board.dc and sum(n.state == "online" for n in board.nodes) == 2)

    async def places(self, *wanted: str) -> dict[str, list[str]]:
        board = await self.board()
        found = board.resources if board else []
        return {r.id: list(r.nodes) for r in found if r.id in wanted and r.role == "Started"}

    async def steady(self) -> bool:
        return await self.places("one", "two") == {"one": ["node1"], "two": ["node2"]}

    async def configuration(self) -> str:
        """Return the configuration as text, without last-lrm-refresh, which every cleanup sets."""
        async with self.cluster("node1") as cluster:
            configuration = (await cluster.cib()).find("configuration")
        assert configuration is not None
        for pair in configuration.findall("crm_config//nvpair[@name='last-lrm-refresh']"):
            pair.getparent().remove(pair)
        return etree.tostring(configuration).decode()

    def daemons(self) -> dict[str, list[int]]:
        """Return the process ids of all daemons, keyed by `NODE DAEMON`."""
        found: dict[str, list[int]] = {}
        for node in self.nodes.names:
            names = {f"hashelld-{spec.name}"[:15]: spec.name for spec in DAEMONS}
            for status in [s for s in self.nodes.status() if s.name == node]:
                for pid in _children(status.pid):
                    comm = _read(f"/proc/{pid}/comm").strip()
                    if comm in names:
                        found.setdefault(f"{node} {names[comm]}", []).append(pid)
        return found

    def log(self, node: str) -> list[str]:
        return _read(str(self.nodes.node_settings(node).log_dir / "hashell.log")).splitlines()

    def complaints(self) -> dict[str, int]:
        """Return the number of log lines at warning level or above, by daemon."""
        counts: dict[str, int] = {}
        for node in self.nodes.names:
            for line in self.log(node):
                words = line.split()
                if len(words) > 4 and words[4] in ("WARNING:", "ERROR:", "CRITICAL:"):
                    daemon = f"{node} {words[3].partition('[')[0]}"
                    counts[daemon] = counts.get(daemon, 0) + 1
        return counts

    def memberships(self) -> int:
        return sum("A new membership" in line for node in self.nodes.names for line in self.log(node))

    def tracebacks(self) -> list[str]:
        return [
            line
            for node in self.nodes.names
            for line in self.log(node)
            if line.startswith(("Traceback", "  File ")) or "cannot handle a cluster packet" in line
        ]


def _read(path: str) -> str:
    try:
        return Path(path).read_text(errors="replace")
    except OSError:
        return ""


def _children(pid: int) -> list[int]:
    return [int(word) for word in _read(f"/proc/{pid}/task/{pid}/children").split()]


class Calm:
    """A context manager that asserts unchanged processes, membership and resource placement, and no failures."""

    def __init__(self, site: Site) -> None:
        self.site = site

    async def __aenter__(self) -> None:
        await until(self.site.steady, "a settled cluster", interval=0.2)
        site = self.site
        self.before = site.daemons(), site.memberships()
        assert len(self.before[0]) == 2 * len(DAEMONS)
        self.complaints = site.complaints()

    async def __aexit__(self, kind: type[BaseException] | None, *_rest: object) -> None:
        if kind is not None:
            return
        site = self.site
        for node in site.nodes.names:
            async with site.cluster(node) as cluster:
                assert await cluster.wait_idle(60)
                await cluster.set_attribute(node, "asked", node)

                async def known(cluster: Cluster = cluster, node: str = node) -> bool:
                    return (await cluster.attributes("asked")).get(node) == node

                await until(known, f"an attribute of {node}", interval=0.2)
        assert await site.steady()
        board = await site.board()
        assert board is not None and not board.failures, board
        assert (site.daemons(), site.memberships()) == self.before
        assert site.tracebacks() == []
        if os.environ.get("SHOW"):
            print({d: c - self.complaints.get(d, 0) for d, c in site.complaints().items()})
        for daemon, count in site.complaints().items():
            assert count - self.complaints.get(daemon, 0) < LINES_OF_A_FLOOD, daemon
