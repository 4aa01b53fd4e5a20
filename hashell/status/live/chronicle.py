"""All that was seen to happen in one cluster: each thing once, at its own time, whatever became of the connection."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.lightclass import replace
from hashell.model.events import Event
from hashell.status.board.snapshot import Snapshot
from hashell.status.board.views import Board
from hashell.status.live.events import events_between, events_of

#: Events that are kept.
MOST = 2_000
#: By how many seconds two fencers may differ on when something was fenced.
_AGREED = 2


def is_settled(board: Board) -> bool:
    """Whether a node knows how its cluster is: one that has just started knows neither its DC nor what runs."""
    return any(node.dc and node.state not in ("offline", "UNCLEAN", "pending") for node in board.nodes)


class Chronicle:
    """Takes one look after the other; in order of time."""

    def __init__(self) -> None:
        self._events: list[Event] = []
        self._last: Board | None = None
        self._anew = False

    def __iter__(self) -> Iterator[Event]:
        return iter(self._events)

    def take(self, shot: Snapshot, *, anew: bool = False) -> None:
        """anew: nobody looked for a while. Then the state is compared with that of before once a node knows it."""
        if shot.cib is None:
            return
        self._anew = self._anew or anew
        if self._last is None:
            self._add(events_of(shot.cib, shot.board))
        elif self._anew and is_settled(self._last) and not is_settled(shot.board):
            return
        else:
            self._add(events_between(self._last, shot.board, shot.when, shot.cib))
        self._last, self._anew = shot.board, False

    def _add(self, events: list[Event]) -> None:
        if not events:
            return
        known = set(self._events)
        fencing = [event for event in self._events if event.kind == "fencing"]
        new = [event for event in events if event not in known and not any(_same(event, old) for old in fencing)]
        new = [_in_order(event, fencing) for event in new]
        self._events = sorted([*self._events, *new], key=lambda event: event.when)[-MOST:]


def _in_order(event: Event, before: list[Event]) -> Event:
    """The end of a fencing has a time in whole seconds, which may lie before its beginning."""
    latest = max((old.when for old in before if old.subject == event.subject), default=0.0)
    return replace(event, when=latest) if event.kind == "fencing" and 0 < latest - event.when <= _AGREED else event


def _same(one: Event, other: Event) -> bool:
    return one.text == other.text and abs(one.when - other.when) <= _AGREED
