"""The accounting of `dropout-tolerance`: how long a node may still be without quorum, or away from its peers."""

from __future__ import annotations

from math import inf


class Budget:
    """The part of a tolerance that interruptions have used up.

    The tolerance is restored only after an equally long time without an interruption, so that a flapping node or
    network cannot postpone recovery indefinitely.
    """

    def __init__(self) -> None:
        self._used = 0.0
        self._ended = -inf

    def begin(self, since: float, tolerance: float) -> None:
        """Record that an interruption began at the time `since`."""
        if since - self._ended >= tolerance:
            self._used = 0.0

    def end(self, now: float, seconds: float) -> None:
        """Record that an interruption has ended, and charge `seconds` for it."""
        self._used, self._ended = self._used + seconds, now

    def compute_remainder(self, tolerance: float) -> float:
        """Return the seconds that the current interruption may last."""
        return tolerance - self._used


class Absence:
    """Tracks a peer from the loss of its membership until its controller is back.

    Every controller does so, because any may become the DC that decides when to fence the peer.
    """

    def __init__(self) -> None:
        self.since: float | None = None  #: when the peer was last seen; None while it is present
        self.is_decided = False  #: the peer is to be fenced for this absence, whatever tolerance remains
        self.was_harmless = False  #: the peer is back, and this node knows of no fencing for its last absence
        self._excluded: float | None = None  # since when a quorate partition has continued without it
        self._budget = Budget()

    def begin(self, since: float, tolerance: float, *, quorate: bool) -> None:
        """Record that the peer left the membership. A peer that has not fully returned stays in its earlier absence."""
        self.was_harmless = False
        if self.since is None:
            self.since, self._excluded = since, since if quorate else None
            self._budget.begin(since, tolerance)

    def exclude(self, now: float) -> None:
        """Record that this node has quorum without the peer.

        Only such time is charged. Otherwise a node would charge all its peers for its own isolation.
        """
        if self.since is not None and self._excluded is None:
            self._excluded = now

    def end(self, now: float, *, was_down: bool) -> None:
        """Record the peer's return. After fencing or a shutdown, it gets the whole tolerance again."""
        self.was_harmless = self.since is not None and not (was_down or self.is_decided)
        if was_down:
            self._budget = Budget()
        elif self._excluded is not None:
            self._budget.end(now, now - self._excluded)
        self.since, self._excluded, self.is_decided = None, None, False

    def compute_deadline(self, tolerance: float) -> float:
        """Return the time at which the peer has been away for too long, or -inf if it is not away."""
        return -inf if self.since is None else self.since + self._budget.compute_remainder(tolerance)
