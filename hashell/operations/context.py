"""The base class through which the shell, the monitor and the Python API access a cluster and report messages."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable
from functools import cached_property
from typing import TYPE_CHECKING, Any, TypeVar

from hashell.client.connection import Connection
from hashell.client.diagnostics import Note
from hashell.model.diagnostics import Diagnostic

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.client.sources import Source
    from hashell.grammar.editable_cib import Cib
    from hashell.operations.harm import Risk
    from hashell.status.dashboard.board import Board

T = TypeVar("T")


class Context(ABC):
    """The base class of shell sessions and API connections, which provides cluster access and message output."""

    connection: Connection
    #: Receives the pending operations throughout a wait, for a front end that displays them continuously.
    on_operations: Callable[[str], None] | None = None
    is_committed = False  #: the last action or configuration change has been made, although its wait may have failed
    has_waited = False  #: the last action has waited for its own result and reported it

    @abstractmethod
    def tell(self, *diagnostics: Diagnostic) -> None:
        """Report errors, warnings and notes to the shell user or API caller."""

    def note(self, message: str) -> None:
        """Report a result, or a step that should stay on record."""
        self.tell(Note(message=message))

    def show_progress(self, message: str) -> None:  # noqa: B027  # most front ends have no such line
        """Replace the line that shows what a command is waiting for. An empty message removes it."""

    @cached_property
    def announced(self) -> set[str]:
        """The messages of the risks that the user has seen during the current command."""
        return set()

    def warn_once(self, *warnings: Diagnostic) -> None:
        """Report the warnings that the user has not seen during the current command."""
        for warning in warnings:
            if warning.text() not in self.announced:
                self.announced.add(warning.text())
                self.tell(warning)

    def confirm_risks(self, risks: Iterable[Risk]) -> None:
        """Warn of the risks of a change. A front end that can ask the user raises HashellError if they decline."""
        self.warn_once(*(risk.as_diagnostic() for risk in risks))

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine to completion and return its result."""
        return self.connection.run(work)

    def cluster(self) -> Cluster:
        """Return the cluster connection, opened on first use. Raises HashellError."""
        return self.connection.cluster()

    def base_environ(self) -> dict[str, str]:
        """Return the environment without CIB_shadow, so that it selects the cluster itself."""
        return {name: value for name, value in self.connection.environ().items() if name != "CIB_shadow"}

    def cib(self) -> Cib:
        """Return the current CIB. Raises HashellError."""
        return self.connection.cib()

    def board(self) -> Board:
        """Return the current cluster status. Raises HashellError."""
        from hashell.status.dashboard.board_builder import read_board

        return self.connection.result_of(read_board(self.cluster()))

    def board_with_membership(self) -> Board:
        """Return the complete status, from the CIB and the daemons' state. Raises HashellError."""
        from hashell.status.live.snapshot_reader import read_current_status

        return self.connection.result_of(read_current_status(self.cluster()))

    @property
    def checks_risks(self) -> bool:
        """Whether changes are checked for risks to running services, which a CIB file does not have."""
        return not self.is_file

    @property
    def target(self) -> Source:
        """The cluster or file for which changes are meant, even if a dry run makes them on a copy."""
        return self.cluster().source

    @property
    def is_file(self) -> bool:
        """Whether this session works on a CIB file rather than on a live cluster."""
        return not self.cluster().live
