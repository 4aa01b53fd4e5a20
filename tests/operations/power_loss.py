"""A power loss of two embedded nodes, after which only the first returns."""

from __future__ import annotations

import asyncio
import time

from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.support.hashellcommand import Hashell


def cut_power(hashell: Hashell, cluster: EmbeddedCluster) -> None:
    for name in cluster.names:
        asyncio.run(cluster.kill_node(name))
    asyncio.run(cluster.start_node("node1"))
    deadline = time.monotonic() + 60
    while "wait_for_all" not in (status := hashell("status").out):
        assert time.monotonic() < deadline, status
        time.sleep(0.2)
    assert "cluster unblock" in status
