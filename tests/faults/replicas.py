"""Two disconnected DRBD replicas that keep calling the fence-peer handler. The lab's kernel has no DRBD."""

from __future__ import annotations

import contextlib
import random
import threading
from collections.abc import Iterator

from tests.faults.cluster import Cluster
from tests.faults.topology import PEER
from tests.lab.harness.oracle import uptime
from tests.lab.harness.peerlab import HOST_LIB, Host

_CONFIGURATION = """
primitive copy ocf:linbit:drbd params drbd_resource=r0
clone copies copy meta promotable=true target-role=Stopped
location no-copies copies resource-discovery=never rule -inf: defined #uname
"""
_PROMOTE = """
import asyncio
from hashell.agenttools.drbd_fence_peer import Handler
from hashell.agenttools.drbd_state import Replica
from hashell.settings import NodeSettings

async def promote():
    replica = Replica(is_primary=False, is_current=True, is_connected=False, is_in_sync=False)
    handler = Handler(NodeSettings(), "r0", lambda: replica)
    try:
        await handler.fence()
    finally:
        await handler.close()

asyncio.run(promote())
"""
_CALL_SECONDS = 30


class Replicas:
    """Each replica tries to be promoted at random times. It is out of date once its node has restarted or is fenced."""

    def __init__(self, cluster: Cluster, seed: int) -> None:
        self._cluster, self._seed = cluster, seed
        self._done = threading.Event()
        self._began = 0.0
        self._daemons: dict[int, int | None] = {}  # the membership daemon with which each replica started
        self._promotions: dict[int, float] = {}  # the uptime of each node's first success

    @contextlib.contextmanager
    def competing(self) -> Iterator[None]:
        """Run the replicas for the duration of the block, if the topology has them."""
        cluster, topology = self._cluster, self._cluster.topology
        nodes = [node for node in cluster.members if not (topology.peer and node == PEER)][:2]
        if "replicas" in topology.workload:
            Host(1).write("/root/replicas.crm", _CONFIGURATION)
            Host(1).run("hashell", "-F", "configure", "load", "update", "/root/replicas.crm", check=True)
            self._began, self._daemons = uptime(), {node: cluster.find_daemon(node, "membership") for node in nodes}
        threads = [threading.Thread(target=self._compete, args=(node,)) for node in self._daemons]
        for thread in threads:
            thread.start()
        try:
            yield
        finally:
            self._done.set()
            for thread in threads:
                thread.join()

    def find_violations(self) -> Iterator[str]:
        """In a sound cluster, try each replica again. Describe it unless exactly one could have been promoted."""
        for node in self._daemons:
            self._promote(node)
        if len(self._promotions) > 1:
            yield f"DRBD's handler allowed both replicas to write; nodes and uptimes: {self._promotions}"
        if self._daemons and not self._promotions and all(map(self._is_current, self._daemons)):
            yield "DRBD's handler allows no replica to write in a sound cluster"

    def remove(self) -> None:
        """Remove the clone and its constraints."""
        for path in ("//rsc_location[@rsc='copies']", "//clone[@id='copies']") if self._daemons else ():
            self._cluster.run(1, "cibadmin", "--delete-all", "--force", "--xpath", path)

    def _compete(self, node: int) -> None:
        dice = random.Random(f"{self._seed} {node}")
        while not self._done.wait(dice.uniform(0.5, 8)):
            self._promote(node)

    def _promote(self, node: int) -> None:
        if node in self._promotions or not self._is_current(node):
            return
        command = ("env", f"PYTHONPATH={HOST_LIB}", "python3", "-P", "-c", _PROMOTE)
        if self._cluster.run(node, *command, timeout=_CALL_SECONDS)[0] and self._is_current(node):
            self._promotions[node] = uptime()

    def _is_current(self, node: int) -> bool:
        cluster = self._cluster
        is_fenced = any(when >= self._began and fenced == node for when, fenced in cluster.fencings)
        return not is_fenced and cluster.find_daemon(node, "membership") == self._daemons[node]
