"""An embedded cluster for the monitor to watch."""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator
from pathlib import Path

from hashell.stack.embedded.cluster import EmbeddedCluster
from hashell.stack.supervisor.process_cleanup import marked_processes


@contextlib.asynccontextmanager
async def running(folder: Path, nodes: int = 1) -> AsyncIterator[EmbeddedCluster]:
    cluster = EmbeddedCluster(folder, nodes)
    await cluster.start()
    try:
        yield cluster
    finally:
        await asyncio.gather(*(cluster.kill_node(name) for name in cluster.names))


def cib_manager(cluster: EmbeddedCluster) -> int:
    """The process of the node's CIB manager."""
    for pid in marked_processes(cluster.node_settings("node1").env["HASHELL_NODE"]):
        with contextlib.suppress(OSError):
            if Path(f"/proc/{pid}/comm").read_text().strip() == "hashelld-cib":
                return pid
    raise AssertionError("there is no CIB manager")
