"""Rules for when to feed the watchdog. No I/O.

The other nodes assume that a lost node has reset itself after twice the watchdog timeout. The watchdog is therefore fed
only after a successful health check. The check requires that the node has quorum and that its controller is in the
controllers' CPG group.

The first successful check arms the watchdog. Once feeding stops, the host is reset unless the node becomes healthy
again in time.
"""

from __future__ import annotations

from hashell.model.timing.formulas import WATCHDOG_CHECK_SHARE

# Pauses between health checks, as shares of the watchdog timeout. A node survives a loss of quorum that is shorter than
# the timeout minus the first two.
_PAUSE_WHILE_HEALTHY = 0.1
_PAUSE_WHILE_UNHEALTHY = 0.02
_PAUSE_AFTER_STALL = 0.2


class FeedPolicy:
    """Decides when to feed the watchdog. `seconds` is its timeout; times are monotonic seconds."""

    def __init__(self, seconds: float) -> None:
        self.seconds = seconds
        self.armed = False
        self._last = 0.0
        self._pause = _PAUSE_WHILE_HEALTHY

    @property
    def check_interval(self) -> float:
        """The seconds until the next health check."""
        return self._pause * self.seconds

    def record_check(self, *, well: bool, asked: float, now: float) -> bool:
        """Record the result of a node health check, and return whether to feed the watchdog.

        `asked` is the time when the check began. The first result after a pause of this process is ignored: the
        membership daemon may have paused too, and not yet know that the node was excluded.
        """
        paused = self.armed and asked - self._last > WATCHDOG_CHECK_SHARE * self.seconds
        self._last = now
        if paused or now - asked > WATCHDOG_CHECK_SHARE * self.seconds:
            self._pause = _PAUSE_AFTER_STALL
            return False
        self._pause = _PAUSE_WHILE_UNHEALTHY if self.armed and not well else _PAUSE_WHILE_HEALTHY
        self.armed |= well
        return well
