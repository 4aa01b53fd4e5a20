"""The base class through which the shell, the monitor and the Python API access a cluster and report messages."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterable, Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, TypeVar

from hashell.client.connection import Connection
from hashell.client.diagnostics import Note
from hashell.model.diagnostics import Diagnostic

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.client.sources import Source
    from hashell.grammar.editable_cib import Cib
    from hashell.model.hazards import Hazard
    from hashell.operations.harm import Risk
    from hashell.status.dashboard.board import Board

T = TypeVar("T")


class Context(ABC):
    """The base class of shell sessions and API connections, which provides cluster access and message output."""

    #: The argument that accepts a risk in this front end, with `{}` in place of its name.
    accepting_argument = "--accept-risk {}"
    #: Receives the pending operations throughout a wait, for a front end that displays them continuously.
    on_operations: Callable[[str], None] | None = None
    is_committed = False  #: the last action or configuration change has been made, although its wait may have failed
    has_waited = False  #: the last action has waited for its own result and reported it

    def __init__(self, connection: Connection, accepted: Iterable[Hazard] = ()) -> None:
        self.connection = connection
        connection.before_change = self.confirm_quorum
        self.accepted = frozenset(accepted)  #: the hazards that the user has accepted by name
        #: The messages of the risks that the user has seen during the current command.
        self.announced: set[str] = set()
        #: The messages of those to which the user has answered yes.
        self.confirmed: set[str] = set()

    @abstractmethod
    def tell(self, *diagnostics: Diagnostic) -> None:
        """Report errors, warnings and notes to the shell user or API caller."""

    def note(self, message: str) -> None:
        """Report a result, or a step that should stay on record."""
        self.tell(Note(message=message))

    def show_progress(self, message: str) -> None:  # noqa: B027  # most front ends have no such line
        """Replace the line that shows what a command is waiting for. An empty message removes it."""

    def forget_risks(self) -> None:
        """Forget which risks the user has seen and confirmed, because the command has ended."""
        self.announced.clear()
        self.confirmed.clear()

    def warn_once(self, *warnings: Diagnostic) -> None:
        """Report the warnings that the user has not seen during the current command."""
        for warning in warnings:
            if warning.text() not in self.announced:
                self.announced.add(warning.text())
                self.tell(warning)

    def confirm_risks(self, risks: Iterable[Risk]) -> None:
        """Warn of the risks of a change, or raise HashellError if the user has not accepted their hazards."""
        risks = list(risks)
        self.require_accepted(risks)
        self.warn_once(*(risk.as_diagnostic() for risk in risks))

    def list_unaccepted(self, risks: Iterable[Risk]) -> list[Risk]:
        """Return the risks with a hazard that the user has neither accepted by name nor confirmed at a prompt."""
        named = (risk for risk in risks if risk.hazard is not None and risk.hazard not in self.accepted)
        return [risk for risk in named if risk.message not in self.confirmed]

    def require_accepted(self, risks: Iterable[Risk]) -> None:
        """Raise HashellError unless the user has accepted every hazard. This never prompts."""
        if unaccepted := self.list_unaccepted(risks):
            from hashell.operations.harm import refuse_risks

            refuse_risks(unaccepted, self.accepting_argument)

    @contextmanager
    def accepting(self, hazards: Iterable[Hazard]) -> Iterator[None]:
        """Accept further hazards inside a `with` block."""
        accepted, self.accepted = self.accepted, self.accepted.union(hazards)
        try:
            yield
        finally:
            self.accepted = accepted

    def confirm_quorum(self) -> None:
        """Raise HashellError if there is no quorum, unless the user accepts that."""
        self.confirm_risks(self.list_unaccepted(self.find_quorum_risks()))  # the change itself reports a warning

    def find_quorum_risks(self) -> list[Risk]:
        """Return the risk of changing the CIB without quorum, if there is none. Raises HashellError."""
        if not self.connection.result_of(self.cluster().lacks_quorum()):
            return []
        from hashell.operations.harm import NO_QUORUM

        return [NO_QUORUM]

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine to completion and return its result."""
        return self.connection.run(work)

    def cluster(self) -> Cluster:
        """Return the cluster connection, opened on first use. Raises HashellError."""
        return self.connection.cluster()

    def disconnect(self) -> None:
        """Close the cluster connection, which the next request opens again, and forget the risks seen so far."""
        self.forget_risks()
        self.connection.end()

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
        from hashell.overview.live.snapshot_reader import read_current_status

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
