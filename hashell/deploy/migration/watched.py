"""The running cluster, as somebody sees it who must not go on while anything is wrong."""

from __future__ import annotations

import time
from collections.abc import Collection, Sequence
from typing import Protocol

from hashell.client.diagnostics import failed
from hashell.deploy.events import Tell, note
from hashell.deploy.running import Running
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError

_WELL_SECONDS = 240.0
_ONLINE_SECONDS = 240.0
_POLL_SECONDS = 0.5
#: After a change something is always about to happen; what lasts longer is told.
_SILENT_SECONDS = 5.0
#: How long a cluster that has nothing to do may leave a service on a node in standby.
_LEAVE_SECONDS = 15.0
_MEMBERS = ("online", "standby", "maintenance")


class Watched(Running, Protocol):
    """What a change node by node asks besides. Everything may raise HashellError."""

    def troubles(self) -> Sequence[str]:
        """What is wrong by now, in words; nothing while all nodes are there and no service has failed."""

    def services(self) -> frozenset[str]:
        """What the cluster runs anywhere; fencing devices are no services.

        What it does not manage is left out: if that ends, with its machine for one, nobody starts it again.
        """

    def movable(self, node: str) -> frozenset[str]:
        """What of that runs on one node and would leave it in standby."""

    def missing(self, names: Collection[str]) -> Sequence[str]:
        """Those of these services that are to run, and do not."""


def wait_well(tell: Tell, cluster: Watched, services: Collection[str]) -> None:
    """Return when nothing is wrong, and these services run. Raises HashellError with what is still wrong."""
    began, told = time.monotonic(), list[str]()
    while True:
        left, waited = _left(cluster, services), time.monotonic() - began
        if not left:
            return
        if waited > _WELL_SECONDS:
            raise failed(
                f"the cluster is not healthy: {'; '.join(left)}",
                "`cluster health` tells more",
                reason="cluster-unhealthy",
            )
        if waited > _SILENT_SECONDS and left != told:
            note(tell, f"waiting until all is well: {'; '.join(left)}")
            told = left
        time.sleep(_POLL_SECONDS)


def _left(cluster: Watched, services: Collection[str]) -> list[str]:
    """What is wrong; a connection that has just broken is opened anew."""
    try:
        cluster.settle()
        return [*cluster.troubles(), *(f"{name} does not run" for name in cluster.missing(services))]
    except HashellError as error:
        return [error.diagnostics[0].text()]


def wait_online(cluster: Watched, name: str) -> None:
    """Return when a node is a member again. Raises HashellError."""
    deadline = time.monotonic() + _ONLINE_SECONDS
    while True:
        try:
            cluster.settle()
            state = cluster.node_state(name)
        except HashellError as error:
            state = error.diagnostics[0].text()
        if state in _MEMBERS:
            return
        if time.monotonic() > deadline:
            raise failed(
                f"{name} has not rejoined the cluster: {state}",
                f"there: journalctl -e; why {name}",
                reason="node-not-online",
            )
        time.sleep(_POLL_SECONDS)


def wait_left(cluster: Watched, name: str) -> None:
    """Return when the services of a node in standby have left it. Raises HashellError for those that do not."""
    idle_since = None
    while left := cluster.movable(name):
        settled = cluster.settle() is ExitCode.OK
        now = time.monotonic()
        idle_since = (idle_since or now) if settled else None
        if idle_since is not None and now - idle_since > _LEAVE_SECONDS:
            raise failed(
                f"{' '.join(sorted(left))} did not leave {name}",
                f"`why {min(left)}` shows the reason",
                reason="resource-not-moved",
            )
        time.sleep(_POLL_SECONDS)
