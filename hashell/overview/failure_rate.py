"""Calculation of how often a resource fails.

The CIB records only a fail count and the time of the last failure. A rate is therefore derived by comparing the fail
count with that in earlier CIBs. These are either CIBs that this process read before, or scheduler inputs that this node
saved while it was the DC.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Collection, Sequence
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.diagnostics import HashellError
from hashell.status.dashboard.board import Board, FailureView
from hashell.status.dashboard.board_builder import build_board

if TYPE_CHECKING:
    from hashell.client.sources import Source
    from hashell.status.dashboard.daemon_state import DaemonState

# Length of the observation window, in seconds.
PERIOD = 600.0

FailureSnapshot = tuple[float, Sequence[FailureView]]  # epoch seconds and the failures at that time


class FailureRateTracker:
    """Tracks how often a cluster's resources fail, by comparing successive status snapshots.

    It may block while reading saved scheduler inputs.
    """

    def __init__(self, source: Source) -> None:
        self._source = source
        self._looks: list[FailureSnapshot] = []
        self._asked = False

    def add_rates(self, daemons: DaemonState, board: Board, now: float) -> DaemonState:
        """Return the daemons' state with how often each failure on a board has occurred before `now`."""
        again = {failure.resource for failure in board.failures if failure.count > 1}
        if again and not self._asked:
            self._asked = True
            self._looks[:0] = _load_saved_snapshot(self._source, now - PERIOD, again)
        self._looks = [look for look in self._looks if now - look[0] <= PERIOD]
        if not self._looks or self._looks[-1][1] != board.failures:
            self._looks.append((now, board.failures))
        rates = {failure.key: self._measure(failure) for failure in board.failures} if again else {}
        return replace(daemons, failure_rates=rates)

    def _measure(self, failure: FailureView) -> tuple[int, int]:
        """Return how often a failure has occurred in the period, and when it first did."""
        first = failure
        for _, failures in reversed(self._looks):
            before = next((each for each in failures if each.key == failure.key), None)
            if before is None and first.count > 1:
                continue  # the history is briefly empty while a new DC collects it from all nodes
            if before is None or before.count > first.count:
                break  # it had not failed yet, or was cleaned up since
            first = before
        return failure.count - first.count + 1, first.when


def _load_saved_snapshot(source: Source, start: float, names: Collection[str]) -> list[FailureSnapshot]:
    """Load earlier failures of the named resources, as the baseline for computing their failure rate.

    They come from the first scheduler input saved since the time `start` that records any. The result is [(time,
    failures)], or empty.
    """
    from hashell.history.history_files import PeInput, read_input
    from hashell.history.replay import replay_of

    def failures(saved: PeInput) -> list[FailureView]:
        try:
            return [
                each for each in build_board(read_input(saved.path), now=saved.when).failures if each.resource in names
            ]
        except HashellError:  # the file was removed
            return []

    inputs = [saved for saved in replay_of(source).inputs if saved.when >= start]
    first = bisect_left(inputs, True, key=lambda saved: bool(failures(saved)))
    return [(saved.when, failures(saved)) for saved in inputs[first : first + 1]]
