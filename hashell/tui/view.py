"""What one watched cluster shows: its newest look, the past it is seen in, its events and operations."""

from __future__ import annotations

import time
from collections.abc import Iterable

from hashell.authoring.draft.log import Done, script_of, told
from hashell.client.source import LiveSource
from hashell.model.events import Event
from hashell.status.board.notices import in_one_list, notices_of, signed
from hashell.status.board.problem import Problem
from hashell.status.board.problems import problems_of
from hashell.status.board.snapshot import Snapshot
from hashell.status.history.operations import OperationLog
from hashell.status.live.chronicle import Chronicle
from hashell.status.live.events import dated, events_of
from hashell.tui.boardrows import Folds, RowCache
from hashell.tui.sources import Watched


class ClusterView:
    """The state behind the widgets. `shown` is what is on the screen: the present, a saved input or a prospect."""

    def __init__(self, watched: Watched) -> None:
        self.watched = watched
        self.live = Snapshot()
        self.other: Snapshot | None = None
        self.position: int | None = None  #: of the saved input that is shown
        self.trouble = "connecting"
        self.drafted = 0  #: how many objects its draft changes, be it one that waits since the last time
        self.folds = Folds()
        self.row_cache = RowCache()
        self.operations = OperationLog()
        self.done: list[Done] = []  #: what was asked of it here, besides what its draft did
        self._chronicle = Chronicle()
        self._problems = problems_of(self.live.board)
        self._notices: list[Problem] = []

    @property
    def shown(self) -> Snapshot:
        return self.other if self.other is not None else self.live

    @property
    def is_followed(self) -> bool:
        """Whether this is a running cluster."""
        return isinstance(self.watched.source, LiveSource)

    @property
    def is_present(self) -> bool:
        return self.other is None

    def note(self, command: str, began: float, *, failed: bool = False) -> None:
        """Remember a command of the shell that does what was just done. began: epoch seconds."""
        self.done.append(Done(began, told(command), "which failed" if failed else "", time.time()))

    def script(self, drafted: Iterable[Done] = ()) -> list[str]:
        """What was done here, as commands for any shell. drafted: what its draft did. Raises HashellError."""
        operator, cib = self.watched.operator, self.live.cib
        undone = operator.undone(cib) if operator is not None and cib is not None else ()
        return list(script_of((*self.done, *drafted), undone))

    def came(self, shot: Snapshot) -> None:
        """A newer look at the present."""
        self.live = shot
        if shot.cib is None:
            return
        self._chronicle.take(shot, anew=bool(self.trouble))
        self.operations.add(shot.cib, shot.when, shot.changed)
        events = list(self._chronicle)
        self._problems = dated(problems_of(shot.board), events, self._problems)
        now = 0 if self.trouble else int(shot.when)
        self._notices = signed(dated(notices_of(shot.board), events, self._notices, now), shot.board)

    def events(self) -> list[Event]:
        """Of the present those that were seen; of another time what its CIB knows."""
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
        """Those of the present with the time since when this monitor knows them."""
        return self._problems if self.other is None else dated(problems_of(self.other.board), self.events())

    def notices(self) -> list[Problem]:
        """What was done on purpose and matters: what is down, unwatched or without a spare is no problem then."""
        return self._notices if self.other is None else dated(notices_of(self.other.board), self.events())

    @property
    def without_problems(self) -> str:
        """What is said where none is known."""
        return "no problems when it last answered" if self.trouble and self.is_present else "no problems"

    def findings(self) -> list[Problem]:
        """All that is to be told."""
        return in_one_list(self.problems(), self.notices())

    def show(self, shot: Snapshot | None, position: int | None = None) -> None:
        """Show something else than the present; None is the present."""
        self.other, self.position = shot, position
