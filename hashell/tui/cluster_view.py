"""The display state of one monitored cluster: snapshots, problems, events and operation history."""

from __future__ import annotations

import time
from collections.abc import Iterable

from hashell.client.sources import LiveSource
from hashell.history.operation_statistics import OperationLog
from hashell.model.events import Event
from hashell.model.hints import Advice
from hashell.model.secrets import list_secret_values, redact_command, redact_log_line
from hashell.overview.live.event_detection import add_start_times, events_of
from hashell.overview.live.event_log import ObservedEvents
from hashell.status.dashboard.notices import attribute_to_author, list_findings, notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import Snapshot
from hashell.tui.data_sources.clusters import MonitorTarget
from hashell.tui.draft.command_log import LoggedCommand, format_script
from hashell.tui.table_rows.board import Folds, RowCache


class ClusterView:
    """The data that `hashell monitor` displays for one cluster: status, events and problems.

    The displayed status, `shown`, is the live one unless the user is viewing a past or simulated state.
    """

    def __init__(self, watched: MonitorTarget) -> None:
        self.watched = watched
        self.live = Snapshot()
        self.other: Snapshot | None = None
        self.position: int | None = None  # index of the saved input being shown
        self.trouble = "connecting"
        self.drafted = 0  # number of objects changed in the draft, including one saved by an earlier session
        self.folds = Folds()
        self.row_cache = RowCache()
        self.operations = OperationLog()
        self.done: list[LoggedCommand] = []  # commands run in this session, excluding draft edits
        self._chronicle = ObservedEvents()
        self._problems = problems_of(self.live.board)
        self._notices: list[Problem] = []

    @property
    def name(self) -> str:
        return self.live.board.cluster_name or self.watched.name

    def redact(self, output: str) -> str:
        """Redact a command's output for display. A command gives the monitor exact values, as it gives any program."""
        cib = self.live.cib
        return redact_log_line(output, () if cib is None else list_secret_values(cib))

    @property
    def shown(self) -> Snapshot:
        return self.other if self.other is not None else self.live

    @property
    def has_live_source(self) -> bool:
        """Whether the displayed data comes from a running cluster."""
        return isinstance(self.watched.source, LiveSource)

    @property
    def is_present(self) -> bool:
        return self.other is None

    def note(self, command: str, began: float, *, failed: bool = False) -> None:
        """Log the hashell command equivalent to a finished action. `began` is in epoch seconds."""
        self.done.append(LoggedCommand(began, redact_command(command), "which failed" if failed else "", time.time()))

    def script(self, drafted: Iterable[LoggedCommand] = ()) -> list[str]:
        """Return this session's cluster actions and configuration edits as hashell commands. Raises HashellError."""
        operator, cib = self.watched.operator, self.live.cib
        undone = operator.undone(cib) if operator is not None and cib is not None else ()
        return list(format_script((*self.done, *drafted), undone))

    def came(self, shot: Snapshot) -> None:
        """Store a new live snapshot, and update the events, problems and notices from it."""
        self.live = shot
        if shot.cib is None:
            return
        self._chronicle.take(shot, reconnected=bool(self.trouble))
        self.operations.add(shot.cib, shot.when, shot.changed)
        events = list(self._chronicle)
        self._problems = add_start_times(problems_of(shot.board), events, self._problems)
        now = 0 if self.trouble else int(shot.when)
        self._notices = attribute_to_author(
            add_start_times(notices_of(shot.board), events, self._notices, now), shot.board
        )
        if shot.is_reduced:
            what = "another release runs on that host: fencing, votes, storage problems, faults and waits are not shown"
            self._notices.append(Problem(what, Advice("run `status` there to see them"), severe=False, notice=True))

    def events(self) -> list[Event]:
        """Return the cluster events to display: those observed live, or those in a past or simulated state's CIB."""
        if self.other is not None and self.other.cib is not None:
            return events_of(self.other.cib, self.other.board)
        return list(self._chronicle)

    def operation_log(self) -> OperationLog:
        if self.other is None or self.other.cib is None:
            return self.operations
        log = OperationLog()
        log.add(self.other.cib, self.other.when)
        return log

    def problems(self) -> list[Problem]:
        """Return the problems of the displayed state, with the times at which they were first seen."""
        return self._problems if self.other is None else add_start_times(problems_of(self.other.board), self.events())

    def notices(self) -> list[Problem]:
        """Return status entries that need no immediate action, such as a deliberately stopped resource."""
        return self._notices if self.other is None else add_start_times(notices_of(self.other.board), self.events())

    @property
    def empty_problems_text(self) -> str:
        """The placeholder text for an empty problem list."""
        return "no problems when it last answered" if self.trouble and self.is_present else "no problems"

    def findings(self) -> list[Problem]:
        """Return the problems and notices in one list."""
        return list_findings(self.problems(), self.notices())

    def show(self, shot: Snapshot | None, position: int | None = None) -> None:
        """Display a past or simulated snapshot, or the live state if `shot` is None."""
        self.other, self.position = shot, position
