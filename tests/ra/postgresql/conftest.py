"""An embedded cluster whose nodes each run a real PostgreSQL server under ocf:hashell:postgresql."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from pathlib import Path

import pytest

from hashell.model.election import Record, read_record
from hashell.stack.embedded import EmbeddedCluster
from hashell.stack.wire.cib.client import CibClient, CibError
from tests.support.patience import wait_until
from tests.workloads.paf.conftest import BINDIR

_OPERATIONS = """op start timeout=60s op stop timeout=120s op promote timeout=120s op demote timeout=120s \
    op monitor role=Promoted interval=5s timeout=60s op monitor role=Unpromoted interval=10s timeout=60s"""


class Site:
    """The servers listen on loopback ports. Only node1 has a database at first."""

    def __init__(self, root: Path, count: int = 3, bindir: Path | None = BINDIR) -> None:
        self.root, self.bindir = root, bindir
        self.cluster = EmbeddedCluster(root / "cluster", count)
        self.nodes = self.cluster.names
        with ExitStack() as stack:
            sockets = [stack.enter_context(socket.create_server(("127.0.0.1", 0))) for _ in self.nodes]
            self.ports = {node: each.getsockname()[1] for node, each in zip(self.nodes, sockets)}
        self.files = root / "postgres"
        self.files.mkdir()
        shutil.chown(self.files, "postgres")

    def start(self, *parameters: str) -> None:
        self.run_program("initdb", "--no-sync", "-D", str(self.files / "node1"))
        asyncio.run(self.cluster.start())
        for node in self.nodes:
            settings = self.cluster.node_settings(node)
            settings.authkey.write_bytes(b"k" * 256)
            for directory in (settings.agent_dir, *settings.agent_dir.parents):
                if directory.is_relative_to(self.root):
                    directory.chmod(0o755)
        own = " ".join(
            f"params 1: rule #uname eq {node} datadir={self.files / node} pgport={port} logfile={self.files / node}.log"
            for node, port in self.ports.items()
        )
        shared = f"bindir={self.bindir} pghost={self.files} address=127.0.0.1 conf.listen_addresses=127.0.0.1"
        script = f"""
            primitive db-server ocf:hashell:postgresql params {shared} conf.shared_buffers=16MB \
                {" ".join(parameters)} {own} {_OPERATIONS}
            clone db db-server meta promotable=true clone-max={len(self.nodes)}
        """
        self.run("-F", "configure", "load", "update", "-", text=script)
        self.query(self.wait_until_redundant(), "CREATE TABLE rows (id int)")

    def close(self) -> None:
        for node in self.nodes:
            asyncio.run(self.cluster.kill_node(node))
            self.kill_server(node)

    def attempt(self, *words: str, text: str = "") -> subprocess.CompletedProcess[str]:
        env = {**os.environ, "HASHELL_EMBEDDED_DIR": str(self.cluster.base)}
        command = [sys.executable, "-m", "hashell.cli", *words]
        return subprocess.run(command, input=text, text=True, capture_output=True, timeout=300, env=env)

    def run(self, *words: str, text: str = "") -> str:
        result = self.attempt(*words, text=text)
        assert result.returncode == 0, result.stdout + result.stderr
        return result.stdout

    def run_program(self, name: str, *arguments: str, check: bool = True) -> subprocess.CompletedProcess[str]:
        command = [f"{self.bindir}/{name}", *arguments]
        result = subprocess.run(command, user="postgres", cwd="/", text=True, capture_output=True, timeout=120)
        assert not (check and result.returncode), result.stderr
        return result

    def query(self, node: str, sql: str, *, check: bool = True) -> str:
        target = ("-h", str(self.files), "-p", str(self.ports[node]), "-d", "postgres")
        return self.run_program("psql", "-XAtq", *target, "-c", sql, check=check).stdout.strip()

    def read_record(self) -> Record | None:
        async def read() -> Record | None:
            node = next(node for node in self.nodes if self.cluster.node_running(node))
            client = CibClient(self.cluster.node_settings(node), "test")
            try:
                await client.connect()
                return read_record(await client.query(), "db-server")
            finally:
                await client.close()

        with suppress(OSError, CibError):
            return asyncio.run(read())
        return None

    def find_primary(self) -> str | None:
        sql = "SELECT pg_is_in_recovery()"
        return next((node for node in self.nodes if self.query(node, sql, check=False) == "f"), None)

    def wait_until_redundant(self, *nodes: str) -> str:
        """Wait until exactly these nodes, or all, are listed and replicate, and return the primary."""

        def find() -> str | None:
            primary, members = self.find_primary(), set(nodes or self.nodes)
            sql = "SELECT application_name FROM pg_stat_replication WHERE sync_state = 'quorum'"
            if primary is None or {primary, *self.query(primary, sql, check=False).split()} != members:
                return None
            record = self.read_record()
            return primary if record and (record.primary, record.members) == (primary, members) else None

        return wait_until(find, "a primary with its standbys", 0.2)

    def signal_server(self, node: str, number: int) -> None:
        """Send a signal to all processes of a server."""
        for entry in Path("/proc").glob("[0-9]*"):
            with suppress(OSError):
                if (entry / "cwd").readlink() == self.files / node:
                    os.kill(int(entry.name), number)

    def kill_server(self, node: str) -> None:
        self.signal_server(node, signal.SIGKILL)

    def cut_power(self, node: str) -> None:
        self.signal_server(node, signal.SIGSTOP)
        asyncio.run(self.cluster.kill_node(node))
        self.kill_server(node)

    def power_on(self, node: str) -> None:
        if not self.cluster.node_running(node):
            asyncio.run(self.cluster.start_node(node))


@pytest.fixture
def unstarted() -> Iterator[Site]:
    if BINDIR is None or os.geteuid():
        pytest.skip("needs root and Debian's postgresql package")
    with tempfile.TemporaryDirectory(prefix="pg") as name:
        Path(name).chmod(0o755)
        made = Site(Path(name))
        try:
            yield made
        finally:
            made.close()
            for log in (*made.files.glob("*.log"), *Path(name).glob("cluster/*/log/hashell.log")):
                print(f"--- {log}", *log.read_text(errors="replace").splitlines()[-60:], sep="\n")


@pytest.fixture
def site(unstarted: Site) -> Site:
    unstarted.start()
    return unstarted
