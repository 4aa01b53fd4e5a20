"""The cluster that runs on this machine, as a set-up needs it. The caller of a set-up provides it."""

from __future__ import annotations

from collections.abc import Callable, Coroutine
from typing import Any, Protocol, TypeVar

from lxml import etree

from hashell.client.cluster import Cluster
from hashell.grammar.configuration import Configuration
from hashell.model.commandcodes import ExitCode

T = TypeVar("T")


class Running(Protocol):
    """The cluster of this machine. Everything may raise HashellError."""

    def ask(self, work: Callable[[Cluster], Coroutine[Any, Any, T]]) -> T:
        """Have something done over a connection to it."""

    def configure(self, statements: str) -> None:
        """Write statements of the configure language into its configuration."""

    def reload_ring(self) -> None:
        """Have its ring read corosync.conf again."""

    def settle(self) -> ExitCode:
        """Wait until it is there, be it just started, and has nothing left to do; not OK when that takes too long."""

    def is_online(self) -> bool:
        """Whether it has quorum, with the node of this machine in it."""

    def node_state(self, name: str) -> str:
        """The state of a node in one word, as `status` has it; "unknown" for one that is not there."""

    def check_leaves_nothing(self, cib: etree._Element, node: str) -> None:
        """Raise HashellError when, by this CIB, services would go on running on a node that is forgotten."""

    def is_idle(self) -> bool:
        """Whether it runs, and no resource in it."""


def configuration(running: Running) -> Configuration:
    """Its configuration as it is now. Raises HashellError."""
    return Configuration(running.ask(lambda cluster: cluster.cib()))


def cluster_property(running: Running, name: str) -> str | None:
    """The value of a cluster property. Raises HashellError."""
    return configuration(running).query.options().get(name)
