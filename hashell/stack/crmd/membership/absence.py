"""The accounting of `dropout-tolerance`: how long a node may still be without quorum, or away from its peers."""

from __future__ import annotations

from math import inf

from hashell.model.faults import FaultId

# A node's exclusions may add up to this many tolerances. A VM snapshot stalls its guest twice, for example.
_TOLERANCES = 2
# Seconds of absence that one second of presence pays off.
_REFILL_RATE = 1 / 60
# A node is flapping from this number of exclusions on.
_FLAPPING = 3


class Budget:
    """The part of a tolerance that interruptions have used up.

    The tolerance is restored only after an equally long time without an interruption, so that interruptions in quick
    succession count as one.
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

    Every controller does so, because any may become the DC that decides when to fence the peer. An absence counts as an
    exclusion if this node has quorum throughout. Any other may be the fault of this node or of the whole network.
    """

    def __init__(self) -> None:
        self.since: float | None = None  #: when the peer was last seen; None while it is present
        self.is_decided = False  #: the peer is to be fenced for this absence, whatever tolerance remains
        self.was_harmless = False  #: the peer is back, and this node knows of no fencing for its last absence
        self.is_exhausted = False  #: the peer is flapping, and has returned after its deadline
        self.exclusions = 0  #: in the current series
        self._excluded: float | None = None  # since when a quorate partition has continued without it
        self._is_exclusion = False
        self._budget = Budget()
        self._debt = 0.0  # seconds of earlier exclusions that are not paid off
        self._returned = self._boot = self._tolerance = 0.0

    @property
    def is_flapping(self) -> bool:
        """Whether the latest absence belongs to a series of exclusions."""
        return self._is_exclusion and self.exclusions >= _FLAPPING

    def begin(self, since: float, tolerance: float, *, quorate: bool, boot: float = 0.0) -> None:
        """Record that the peer left the membership. A peer that has not fully returned stays in its earlier absence.

        `boot` is the time at which the peer's boot appeared. A new boot or tolerance cancels the earlier exclusions.
        """
        self.was_harmless = self.is_exhausted = False
        if self.since is not None:
            return
        self.since, self._excluded = since, since if quorate else None
        self._is_exclusion = quorate
        self._budget.begin(since, tolerance)
        present = since - self._returned
        if (boot, tolerance) != (self._boot, self._tolerance):
            present = inf
        self._boot, self._tolerance = boot, tolerance
        self._debt = max(0.0, self._debt - present * _REFILL_RATE)
        if present >= FaultId.FLAPPING.threshold.expiry:
            self.exclusions = 0

    def continue_without(self, now: float, *, quorate: bool) -> None:
        """Record a membership that lacks the peer.

        Only time with quorum is charged. Otherwise a node would charge all its peers for its own isolation.
        """
        self._is_exclusion &= quorate
        if quorate and self.since is not None and self._excluded is None:
            self._excluded = now

    def end(self, now: float, *, was_down: bool) -> None:
        """Record the peer's return. After fencing or a shutdown, it gets the whole tolerance again."""
        is_late = now >= self.compute_deadline(self._tolerance)
        self._is_exclusion &= self.since is not None
        if was_down:
            self._budget, self._debt, self.exclusions = Budget(), 0.0, 0
        elif self._excluded is not None:
            self._budget.end(now, now - self._excluded)
            if self._is_exclusion:
                charge = min(now - self._excluded, self._tolerance)
                self._debt = min(self._debt + charge, _TOLERANCES * self._tolerance)
                self.exclusions += 1
        self.is_exhausted = self.is_flapping and is_late
        self.was_harmless = self.since is not None and not (was_down or self.is_decided)
        self.since, self._excluded, self.is_decided = None, None, False
        self._returned = now

    def compute_deadline(self, tolerance: float) -> float:
        """Return the time at which the peer has been away for too long, or -inf if it is not away."""
        remainder = self._budget.compute_remainder(tolerance)
        if self._is_exclusion:
            remainder = min(remainder, _TOLERANCES * tolerance - self._debt)
        return -inf if self.since is None else self.since + remainder
