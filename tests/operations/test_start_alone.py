"""An embedded node of two starts by itself only if it ran last."""

from __future__ import annotations

import asyncio

from hashell.model.events import EventId
from hashell.stack.embedded.cluster import EmbeddedCluster
from tests.health.embedded_cluster import cluster as cluster
from tests.support.hashellcommand import Hashell
from tests.support.patience import wait_until


def count_events(cluster: EmbeddedCluster, node: str, event: EventId) -> int:
    return (cluster.node_settings(node).log_dir / "hashell.log").read_text().count(f"event={event}")


def test_only_the_last_survivor_starts_alone(hashell: Hashell, cluster: EmbeddedCluster) -> None:
    hashell("-w", "configure", "property", "dc-deadtime=1s", "stonith-action=off", "start-alone=last-survivor")
    hashell("-w", "configure", "property", "start-alone-delay=1s")
    hashell("-w", "configure", "primitive", "web", "Dummy")
    assert "start-alone=never" in hashell("-y", "cluster", "stop", "node2").err
    wait_until((cluster.node_settings("node1").ring_dir / "survivor_1").exists, interval=0.3)
    assert "would start alone" in hashell("status").out
    asyncio.run(cluster.kill_node("node1"))

    asyncio.run(cluster.start_node("node2"))
    wait_until(lambda: "newer data" in hashell("status").out, interval=0.3)
    check = hashell("cluster", "unblock", "--check")
    assert check.code == 1 and "newer data" in check.out
    assert "newer data" in hashell("why", "web").err
    asyncio.run(cluster.kill_node("node2"))

    fencings = count_events(cluster, "node1", EventId.FENCING_SUCCEEDED)
    asyncio.run(cluster.start_node("node1"))
    wait_until(lambda: count_events(cluster, "node1", EventId.STARTED_ALONE), interval=0.3)
    assert count_events(cluster, "node1", EventId.FENCING_SUCCEEDED) == fencings + 1
    wait_until(lambda: "node1" in hashell("resource", "locate", "web").out, interval=0.3)
    assert "start-alone" in hashell("why", "node2").out
    assert "start-alone" in hashell("history", "events").out
