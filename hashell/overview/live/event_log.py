"""A deduplicated log of the events observed in a cluster, kept across reconnections."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.lightclass import replace
from hashell.model.events import Event
from hashell.overview.live.event_detection import CLOCK_TOLERANCE, compare_fencing, events_between, events_of
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.snapshot import Snapshot

# Maximum number of events kept.
MAX_EVENTS = 2_000


def is_settled(board: Board) -> bool:
    """Return whether the cluster status shows an active DC.

    Until it does, a newly started node has incomplete cluster state.
    """
    return any(node.dc and node.state not in ("offline", "UNCLEAN", "pending") for node in board.nodes)


class ObservedEvents:
    """Derives a chronological list of cluster events by comparing successive status snapshots."""

    def __init__(self) -> None:
        self._events: list[Event] = []
        self._last: Board | None = None
        self._reconnected = False

    def __iter__(self) -> Iterator[Event]:
        return iter(self._events)

    def take(self, shot: Snapshot, *, reconnected: bool = False) -> None:
        """Compare a cluster status snapshot with the previous one, and record the differences as events.

        Pass `reconnected=True` for the first snapshot after a reconnection. Snapshots are then skipped until they show
        a DC again, because a node that has just started does not yet know the cluster's state.
        """
        if shot.cib is None:
            return
        self._reconnected = self._reconnected or reconnected
        if self._last is None:
            self._add(events_of(shot.cib, shot.board))
        elif self._reconnected and is_settled(self._last) and not is_settled(shot.board):
            return
        else:
            self._add(events_between(self._last, shot.board, shot.when, shot.cib))
        self._last = self._keep_fencing(shot.board)
        self._reconnected = False

    def _keep_fencing(self, board: Board) -> Board:
        """Return the cluster status, extended by the completed fencings that only earlier snapshots had.

        The history is empty while a fencer restarts, and its entries must not count as new when they return.
        """
        _, removed = compare_fencing(self._last.fencing if self._last else (), board.fencing)
        completed = [event for event in removed if event.state != "pending"]
        return replace(board, fencing=(*board.fencing, *completed[-MAX_EVENTS:]))

    def _add(self, events: list[Event]) -> None:
        if not events:
            return
        known = set(self._events)
        fencing = [event for event in self._events if event.kind == "fencing"]
        new = [_fix_fencing_order(event, fencing) for event in events if event not in known]
        self._events = sorted([*self._events, *new], key=lambda event: event.when)[-MAX_EVENTS:]


def _fix_fencing_order(event: Event, before: list[Event]) -> Event:
    """Return a fencing event with its time corrected so that the result does not sort before the request.

    A request has the time at which it was observed, and a result may have only whole seconds. Other events are
    returned unchanged.
    """
    latest = max((old.when for old in before if old.subject == event.subject), default=0.0)
    return (
        replace(event, when=latest, original_time=event.when)
        if event.kind == "fencing" and 0 < latest - event.when <= CLOCK_TOLERANCE
        else event
    )
