"""The interface that cluster setup code uses to query and configure the cluster running on this host.

The code that starts a setup operation supplies the implementation of `LocalCluster`.
"""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.grammar.configuration import Configuration
from hashell.model.exit_codes import ExitCode

T = TypeVar("T")

#: The states of a node that has joined, whether or not it may run resources.
MEMBER_STATES = ("online", "standby", "maintenance")


class LocalCluster(Protocol):
    """Access to the cluster running on this host. Every method may raise HashellError."""

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        """Call an async function with a connection to the local cluster, and return its result."""

    def review(self, statements: str) -> None:
        """Have the user confirm the effects and risks of `configure`. Call this before a procedure changes anything."""

    def configure(self, statements: str) -> None:
        """Apply crm `configure` statements to the CIB, even if quorum has been lost since `review`."""

    def reload_ring(self) -> None:
        """Make the membership layer reload corosync.conf."""

    def confirm_conf(self, text: str, before: str) -> None:
        """Have the user accept the unsafe timeouts that replacing the corosync.conf `before` with `text` introduces."""

    def settle(self) -> ExitCode:
        """Wait until the cluster, which may have just started, is up and idle. Return a non-OK code on timeout."""

    def is_online(self) -> bool:
        """Return whether the local node has joined a quorate partition. It may be in standby or maintenance."""

    def node_state(self, name: str) -> str:
        """Return a node's state as `hashell status` displays it, or "unknown" if there is no such node."""

    def check_leaves_nothing(self, cib: etree._Element, node: str) -> None:
        """Raise HashellError if the CIB shows that removing a node would leave resources running on it."""

    def review_deletion(self, cib: etree._Element, node: str) -> None:
        """Raise HashellError if deleting a node from this CIB has a risk that the user does not accept."""

    def is_idle(self) -> bool:
        """Return whether the cluster daemons are running but no resource is active."""


def configuration(running: LocalCluster) -> Configuration:
    """Fetch the cluster's current configuration. Raises HashellError."""
    return Configuration(running.ask(lambda cluster: cluster.cib()))


def cluster_property(running: LocalCluster, name: str) -> str | None:
    """Return the value of a cluster property. Raises HashellError."""
    return configuration(running).query.options().get(name)
