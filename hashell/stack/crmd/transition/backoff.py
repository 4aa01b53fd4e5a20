"""How fast transitions follow each other while what they try keeps failing.

A failure is answered at once. But a resource whose every action fails, or a fence agent that refuses, would be tried
again as fast as the machine can compute, with a saved input for each attempt, until its ten attempts were used up
within a second.
"""

from __future__ import annotations

from collections import deque
from typing import Final

#: So many failed transitions within so many seconds are no accident any more.
_MANY: Final = 4
_WITHIN: Final = 10.0
#: Seconds from the end of the last of them to the next computation. Short, for whatever else has changed waits as well.
_PAUSE: Final = 1.0


class Backoff:
    """Remembers when transitions failed. Times are seconds of the clock that nobody sets."""

    def __init__(self) -> None:
        self._failures: deque[float] = deque(maxlen=_MANY)

    def failed(self, now: float) -> None:
        """A transition has ended in which something failed."""
        self._failures.append(now)

    def wait(self, now: float) -> float:
        """Seconds until the next transition may be computed, 0 = at once."""
        if len(self._failures) < _MANY or self._failures[0] + _WITHIN <= now:
            return 0.0
        return max(0.0, self._failures[-1] + _PAUSE - now)
