"""Rate limiting of transitions that keep failing.

The first failures are handled at once. Without a limit, a broken resource or fence agent would use up all its attempts
within a second, and save a scheduler input for each.
"""

from __future__ import annotations

from collections import deque
from typing import Final

# Backoff starts after this many failed transitions within this many seconds.
_MANY: Final = 4
_WITHIN: Final = 10.0
# Seconds between the last failure and the next scheduler run. Short, because it also delays all other changes.
_PAUSE: Final = 1.0


class Backoff:
    """Delays the next scheduler run when transitions keep failing.

    It stores the end times of recent failed transitions, in monotonic seconds.
    """

    def __init__(self) -> None:
        self._failures: deque[float] = deque(maxlen=_MANY)

    def failed(self, now: float) -> None:
        """Count a failed transition towards the threshold at which further transitions are delayed."""
        self._failures.append(now)

    def wait(self, now: float) -> float:
        """Return the seconds until the next transition may be computed, or 0."""
        if len(self._failures) < _MANY or self._failures[0] + _WITHIN <= now:
            return 0.0
        return max(0.0, self._failures[-1] + _PAUSE - now)
