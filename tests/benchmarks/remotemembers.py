"""The cluster nodes of the remote-node benchmark: embedded hashell nodes, or Pacemaker on lab hosts."""

from __future__ import annotations

import asyncio
import os
import re
import secrets
import subprocess
import sys
import time
from pathlib import Path
from typing import Protocol

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.client.factory import open_cluster
from hashell.client.sources import LiveSource
from hashell.stack.embedded import EmbeddedCluster, plan
from hashell.stack.supervisor.process_cleanup import marked_processes
from hashell.system.launcher import python_command, with_hashell_pythonpath
from tests.benchmarks import memory
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOST_LIB, NET, PEERLAB, Host, wait_for

_COUNT = 3
_LIMIT = 900.0
#: Seconds for which Pacemaker's DC must have been idle to count as settled.
_SETTLED = 3.0
_AGENT = """#!/bin/bash
# fence_fleet: reboots nodes of the benchmark
while IFS='=' read -r key value; do
    case $key in action) action=$value;; plug|port) node=$value;; esac
done
case $action in
    metadata) cat <<END
<?xml version="1.0"?><resource-agent name="fence_fleet" shortdesc="Nodes of the benchmark"><longdesc/><parameters>
<parameter name="action"><content type="string" default="reboot"/></parameter>
<parameter name="plug"><content type="string"/></parameter></parameters><actions><action name="off"/>
<action name="reboot"/><action name="monitor"/><action name="status"/><action name="metadata"/></actions>
</resource-agent>
END
    ;;
    reboot|off) echo "reboot $node" >/dev/tcp/{address}/{port};;
esac
"""


class Members(Protocol):
    """Three members. The remote nodes listen at `address`, from the port `port` + 1 on."""

    address: str
    port: int

    async def start(self) -> None:
        """Start the nodes, and wait until the cluster is idle."""

    def fleet(self) -> tuple[list[str], dict[str, str]]:
        """Return the command that runs the remote nodes, up to its key file, and its environment."""

    async def load(self, text: str) -> None:
        """Load a configuration."""

    async def settled(self) -> None:
        """Wait until the cluster is idle."""

    async def cib(self) -> int:
        """Return the size of the CIB in bytes."""

    def processes(self) -> list[list[int]]:
        """Return the processes of each member."""

    def fleet_processes(self, command: int) -> list[int]:
        """Return the processes of the remote nodes, which the process `command` has started."""

    async def stop(self) -> None:
        """Stop all nodes."""


class Embedded:
    """Embedded hashell nodes below the directory `base`."""

    address, port = "127.0.3.1", 20000

    def __init__(self, base: Path) -> None:
        bin, folder = base / "bin", base / "cluster"
        bin.mkdir()
        folder.mkdir()
        (bin / "fence_fleet").write_text(_AGENT.replace("{address}", self.address).replace("{port}", str(self.port)))
        (bin / "fence_fleet").chmod(0o755)
        os.environ["PATH"] = f"{bin}:{os.environ['PATH']}"
        self._key = plan.remote_key(folder)
        self._key.write_bytes(secrets.token_bytes(256))
        self._cluster = EmbeddedCluster(folder, _COUNT)
        self._connection: Cluster

    async def start(self) -> None:
        await self._cluster.start()
        self._connection = await open_cluster(LiveSource(self._cluster.node_settings("node1")))
        await self._connection.wait_idle(60)

    def fleet(self) -> tuple[list[str], dict[str, str]]:
        words = (self.address, str(self.port), str(self._key))
        return [*python_command("tests.benchmarks.remotefleet"), *words], with_hashell_pythonpath(os.environ)

    async def load(self, text: str) -> None:
        script = self._cluster.base / "bench.crm"
        script.write_text(text)
        environment = dict(os.environ, HASHELL_EMBEDDED_DIR=str(self._cluster.base))
        command = [sys.executable, "-m", "hashell.cli", "configure", "load", "update", str(script)]
        await asyncio.to_thread(subprocess.run, command, env=environment, check=True, stdin=subprocess.DEVNULL)

    async def settled(self) -> None:
        await self._connection.wait_idle(_LIMIT)

    async def cib(self) -> int:
        return len(etree.tostring(await self._connection.cib()))

    def processes(self) -> list[list[int]]:
        return [marked_processes(self._cluster.plan.marker(name)) for name in self._cluster.names]

    def fleet_processes(self, command: int) -> list[int]:
        return [command]

    async def stop(self) -> None:
        if hasattr(self, "_connection"):
            await self._connection.close()
        await asyncio.gather(*(self._cluster.kill_node(name) for name in self._cluster.names))


class Pacemakers:
    """Pacemaker on three hosts, with the remote nodes on a fourth."""

    address, port = f"{NET}.9", 20000

    def __init__(self) -> None:
        peerlab.down()
        self._hosts = peerlab.up_real(_COUNT)
        self._fleet = Host(9)
        image = peerlab.peerlab("image", timeout=1800).strip().splitlines()[-1]
        peerlab.peerlab("host", str(self._fleet.number), f"{peerlab.library_layer()}:{image}")
        self._fleet.write("/root/remotefleet.py", Path(__file__).with_name("remotefleet.py").read_text())
        key = secrets.token_hex(128)
        agent = _AGENT.replace("{address}", self.address).replace("{port}", str(self.port))
        for host in (*self._hosts, self._fleet):
            host.write("/etc/pacemaker/authkey", key)
            host.run("chown", "root:haclient", "/etc/pacemaker/authkey", check=True)
            host.run("chmod", "640", "/etc/pacemaker/authkey", check=True)
            host.write("/usr/sbin/fence_fleet", agent)
            host.run("chmod", "755", "/usr/sbin/fence_fleet", check=True)

    async def start(self) -> None:
        await asyncio.to_thread(wait_for, "the members online", self._all_online, 240.0)
        await self.settled()

    def _all_online(self) -> bool:
        names = re.search(r"Online: \[ (.*?) \]", self._hosts[0].run("crm_mon", "-1").stdout)
        return names is not None and len(names[1].split()) == _COUNT

    def fleet(self) -> tuple[list[str], dict[str, str]]:
        run = [str(PEERLAB), "run", str(self._fleet.number), "env", f"PYTHONPATH={HOST_LIB}"]
        words = [self.address, str(self.port), "/etc/pacemaker/authkey"]
        return [*run, "python3", "/root/remotefleet.py", *words], dict(os.environ)

    async def load(self, text: str) -> None:
        first = self._hosts[0]
        first.write("/root/bench.crm", text)
        words = ("crm", "-F", "configure", "load", "update", "/root/bench.crm")
        await asyncio.to_thread(first.run, *words, timeout=_LIMIT, check=True)

    async def settled(self) -> None:
        since = 0.0

        def idle() -> bool:
            nonlocal since
            since = (since or time.monotonic()) if self._idle() else 0.0
            return bool(since) and time.monotonic() - since >= _SETTLED

        await asyncio.to_thread(wait_for, "nothing to do", idle, _LIMIT, 0.5)

    def _idle(self) -> bool:
        words = self._hosts[0].run("crmadmin", "-D").stdout.split()
        return bool(words) and "S_IDLE" in self._hosts[0].run("crmadmin", "-S", words[-1]).stdout

    async def cib(self) -> int:
        return len((await asyncio.to_thread(self._hosts[0].run, "cibadmin", "-Q", check=True)).stdout)

    def processes(self) -> list[list[int]]:
        return [_cluster_processes(host) for host in self._hosts]

    def fleet_processes(self, command: int) -> list[int]:
        return [pid for pid in _inside(self._fleet) if "remotefleet" in Path(f"/proc/{pid}/cmdline").read_text()]

    async def stop(self) -> None:
        await asyncio.to_thread(peerlab.down)


def _inside(host: Host) -> list[int]:
    return memory.in_namespace_of(int((peerlab.HOME / "nodes" / str(host.number) / "init.pid").read_text()))


def _cluster_processes(host: Host) -> list[int]:
    """Return the host's Corosync and Pacemaker processes."""
    names = {pid: Path(f"/proc/{pid}/comm") for pid in _inside(host)}
    return [pid for pid, name in names.items() if name.exists() and name.read_text().startswith(("coro", "pacemaker"))]
