"""After an outage of the whole network the first majority waits a moment for the other nodes. Pure.

They do not all hear each other again at the same time: a kernel asks for its neighbours' cards once a second. Whoever
decided at once would have a healthy node reset. Nothing runs meanwhile that would have run without the quorum.
"""

from __future__ import annotations

from collections.abc import Iterable

#: Seconds from the return of the quorum: two of those questions.
_PATIENCE = 2.0


class Stragglers:
    """The nodes of our last ring with quorum that the next such ring lacks, where there was none between them."""

    def __init__(self) -> None:
        self._quorate = False
        self._last: frozenset[int] = frozenset()
        self._missed: frozenset[int] = frozenset()
        self._until = 0.0

    def ring(self, quorate: bool, members: Iterable[int], now: float) -> None:
        """The ring has these members now, by their ids."""
        here = frozenset(members)
        if quorate and not self._quorate:
            self._missed, self._until = self._last, now + _PATIENCE
        elif self._quorate and not quorate and now < self._until:
            self._last |= self._missed  # a majority that did not last has decided nothing about them
        self._missed -= here
        self._quorate, self._last = quorate, here if quorate else self._last

    def wait(self, now: float, down: Iterable[int] = ()) -> float:
        """Seconds for which nothing is to be decided; mostly 0. down: the ids of nodes that have no fencing to fear.

        Stops for want of quorum do not wait.
        """
        return max(0.0, self._until - now) if self._quorate and self._missed.difference(down) else 0.0
