"""A grace period for the remaining nodes when quorum returns after a network-wide outage.

Nodes reconnect at different times, because ARP retries once a second. Scheduling at once would fence a healthy node.
"""

from __future__ import annotations

from collections.abc import Iterable

# Seconds to wait after quorum returns: two ARP retries.
_GRACE_PERIOD = 2.0


class QuorumGrace:
    """Delays the scheduler briefly when quorum returns, so that missing nodes can reconnect and avoid fencing.

    Only members of the last quorate partition are awaited.
    """

    def __init__(self) -> None:
        self._quorate = False
        self._last: frozenset[int] = frozenset()
        self._missed: frozenset[int] = frozenset()
        self._until = 0.0

    def ring(self, quorate: bool, members: Iterable[int], now: float) -> None:
        """Record a membership change. If it restores quorum, give the still missing members time to reconnect.

        Nodes return at different times after a network outage, so scheduling at once could fence a healthy node.
        """
        here = frozenset(members)
        if quorate and not self._quorate:
            self._missed, self._until = self._last, now + _GRACE_PERIOD
        elif self._quorate and not quorate and now < self._until:
            self._last |= self._missed  # a short-lived quorum has not dealt with them
        self._missed -= here
        self._quorate, self._last = quorate, here if quorate else self._last

    def wait(self, now: float, down: Iterable[int] = ()) -> float:
        """Return the seconds to delay the scheduler so that missing nodes can reconnect after quorum returns.

        Nodes listed in `down` need no fencing and are not awaited. Stops caused by quorum loss are never delayed.
        """
        return max(0.0, self._until - now) if self._quorate and self._missed.difference(down) else 0.0
