"""Waiting for cluster health, node membership and resource moves between the steps of a rolling operation."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection, Coroutine, Sequence
from typing import Any, Protocol, TypeVar

from hashell.client.cluster import Cluster
from hashell.client.diagnostics import failed
from hashell.deploy.local_cluster import MEMBER_STATES
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode

T = TypeVar("T")
_WELL_SECONDS = 240.0
_ONLINE_SECONDS = 240.0
_POLL_SECONDS = 0.5
# Brief problems are normal after a change; report only those that last longer than this.
_SILENT_SECONDS = 5.0
# How long a resource may stay on a standby node while the cluster is idle.
_LEAVE_SECONDS = 15.0


class MonitoredCluster(Protocol):
    """The cluster queries that a rolling operation needs. Every method may raise HashellError."""

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        """Call an async function with a connection to the local cluster, and return its result."""

    def settle(self) -> ExitCode:
        """Wait until the cluster is idle. Return a non-OK code on timeout."""

    def node_state(self, name: str) -> str:
        """Return a node's state as `hashell status` displays it, or "unknown" if there is no such node."""

    def troubles(self) -> Sequence[str]:
        """Describe the current problems; empty if all nodes are online and no resource has failed."""

    def services(self) -> frozenset[str]:
        """Return the active resources, excluding fence devices.

        Unmanaged resources are excluded too, because the cluster would not restart them, for example after a reboot.
        """

    def movable(self, node: str) -> frozenset[str]:
        """Return the resources on `node` that standby would move or stop."""

    def check_standby(self, node: str) -> None:
        """Refuse the standby of a node if one of its primaries has no successor with all its writes."""

    def missing(self, names: Collection[str]) -> Sequence[str]:
        """Return the resources in `names` that should be running but are not."""


def wait_healthy(progress: ProgressCallback, cluster: MonitoredCluster, services: Collection[str]) -> None:
    """Wait until the cluster is healthy and the given resources are running. Raises HashellError on timeout."""
    began, told = time.monotonic(), list[str]()
    while True:
        left, waited = _remaining_problems(cluster, services), time.monotonic() - began
        if not left:
            return
        if waited > _WELL_SECONDS:
            raise failed(
                f"the cluster is not healthy: {'; '.join(left)}",
                "for details: `cluster health`",
                reason="cluster-unhealthy",
            )
        if waited > _SILENT_SECONDS and left != told:
            note(progress, f"waiting for the cluster to become healthy: {'; '.join(left)}")
            told = left
        time.sleep(_POLL_SECONDS)


def _remaining_problems(cluster: MonitoredCluster, services: Collection[str]) -> list[str]:
    """Wait for the cluster to settle, then describe its problems and any expected resources that are down.

    A lost connection is reopened.
    """
    try:
        cluster.settle()
        return [*cluster.troubles(), *(f"{name} is not running" for name in cluster.missing(services))]
    except HashellError as error:
        return [error.diagnostics[0].text()]


def wait_online(cluster: MonitoredCluster, name: str) -> None:
    """Wait until a node has rejoined the cluster. Raises HashellError."""
    for _ in attempts(_ONLINE_SECONDS, _POLL_SECONDS):
        try:
            cluster.settle()
            state = cluster.node_state(name)
        except HashellError as error:
            state = error.diagnostics[0].text()
        if state in MEMBER_STATES:
            return
    raise failed(
        f"{name} has not rejoined the cluster: {state}",
        f"run `journalctl -e` on that node, or `hashell why {name}` on another node",
        reason="node-not-online",
    )


def wait_drained(cluster: MonitoredCluster, name: str) -> None:
    """Wait until all resources have left a standby node. Raises HashellError if some stay."""
    idle_since = None
    while left := cluster.movable(name):
        settled = cluster.settle() is ExitCode.OK
        now = time.monotonic()
        idle_since = (idle_since or now) if settled else None
        if idle_since is not None and now - idle_since > _LEAVE_SECONDS:
            raise failed(
                f"{' '.join(sorted(left))} did not move off node {name}",
                f"`why {min(left)}` shows the reason",
                reason="resource-not-moved",
            )
        time.sleep(_POLL_SECONDS)
