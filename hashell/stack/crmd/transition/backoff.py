"""Rate limiting of transitions that keep failing.

The first failures are handled at once. Without a limit, a broken resource or fence agent would use up all its attempts
within a second, and save a scheduler input for each.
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
    """The end times of recent failed transitions, in monotonic seconds."""

    def __init__(self) -> None:
        self._failures: deque[float] = deque(maxlen=_MANY)

    def failed(self, now: float) -> None:
        """Record a transition that ended with a failure."""
        self._failures.append(now)

    def wait(self, now: float) -> float:
        """Seconds until the next transition may be computed, 0 = at once."""
        if len(self._failures) < _MANY or self._failures[0] + _WITHIN <= now:
            return 0.0
        return max(0.0, self._failures[-1] + _PAUSE - now)
