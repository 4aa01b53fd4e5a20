"""Tracking of the source addresses whose packets the membership daemon recently rejected.

Unlike the cumulative counters, an entry expires once the cause is fixed.
"""

from __future__ import annotations

#: Seconds. A node with the wrong settings retries several times within this period.
_RECENT = 15.0
#: Any host can send packets, so the number of entries is limited.
_CAPACITY = 256


class Rejections:
    """Records why the membership daemon last rejected a network packet from each source address."""

    def __init__(self) -> None:
        self._latest: dict[str, tuple[str, float]] = {}

    def record(self, source: str, kind: str, now: float) -> None:
        """Record a rejected packet, and drop the oldest entry if there are too many."""
        self._latest.pop(source, None)
        self._latest[source] = kind, now
        if len(self._latest) > _CAPACITY:
            del self._latest[next(iter(self._latest))]

    def list_recent(self, now: float) -> dict[str, str]:
        """Return the reason for each recent rejection of cluster packets, keyed by the sender's address."""
        return {source: kind for source, (kind, when) in self._latest.items() if now - when < _RECENT}
