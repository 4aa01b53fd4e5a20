"""Rules for deciding that an unresponsive daemon is hung and must be killed. No I/O.

A restart does not help a daemon that is merely slow on a busy or paused host. So only time in which it was idle and
could have responded counts. That excludes the supervisor's own delays, time spent running or waiting for a CPU or disk,
and time before the first response, when it waits for other daemons.

A daemon stopped by a signal or debugger counts even before its first response. One that computes or waits for a disk
indefinitely is killed after `MAX_HANG_TIMEOUT`, which also applies if the kernel provides no statistics.

Daemons that hang together are killed together, even if one answered one more check. A new controller that had to wait
another period for the CIB manager would return too late, and its node would be fenced.
"""

from __future__ import annotations

from typing import NamedTuple

PERIOD = 2.0  # seconds between checks
# The usual monitor interval. A DNS lookup can block a daemon for half as long.
HANG_TIMEOUT = 10.0
MAX_HANG_TIMEOUT = 120.0
# A daemon that still responds this long after its start has recovered, and its timeout is reset.
_CALM = 600.0


class ProcessActivity(NamedTuple):
    """A process's state and CPU demand, from /proc."""

    state: str = ""  #: its letter in /proc, "" when that is unknown
    busy: float | None = None  #: seconds that its threads have worked or waited for a processor, None = unknown

    @property
    def stopped(self) -> bool:
        return self.state in ("T", "t")


class HangDetector:
    """Tracks how long one daemon has been unresponsive. The timeout doubles if it hangs again soon."""

    def __init__(self) -> None:
        self._patience = HANG_TIMEOUT
        self._began = 0.0
        self._answered = False
        self._before: ProcessActivity = ProcessActivity()
        self.idle = 0.0  #: seconds in which it could have answered
        self._whole = 0.0

    def record_start(self, now: float) -> None:
        """Reset hang detection for a daemon that has just been started or restarted."""
        self._began, self._answered = now, False
        self._reset()

    def _reset(self) -> None:
        self.idle = self._whole = 0.0
        self._before = ProcessActivity()

    def heard(self, now: float) -> None:
        """Record that the daemon answered a liveness check."""
        self._answered = True
        self._reset()
        if now - self._began > _CALM:
            self._patience = HANG_TIMEOUT

    def record_missed_check(self, late: float, life: ProcessActivity) -> bool:
        """Record a missed liveness check, and return whether the daemon now counts as hung.

        `late` is the supervisor's own delay in seconds, which is not counted against the daemon.
        """
        before, self._before = self._before, life
        if not self._answered and not life.stopped:
            return False
        seconds = max(0.0, PERIOD - late)
        self._whole += seconds
        self.idle += seconds if life.stopped else max(0.0, seconds - _busy_seconds(before, life))
        if self.idle < self._patience and self._whole < MAX_HANG_TIMEOUT:
            return False
        self._give_up()
        return True

    def is_nearly_hung(self) -> bool:
        """Return whether this daemon is within one check interval of being declared hung.

        If so, it is killed together with another daemon that has hung.
        """
        if self.idle + PERIOD < self._patience:
            return False
        self._give_up()
        return True

    def _give_up(self) -> None:
        self.idle = self._whole = 0.0
        self._patience = min(2 * self._patience, MAX_HANG_TIMEOUT)


def _busy_seconds(before: ProcessActivity, life: ProcessActivity) -> float:
    """Return the seconds for which a daemon was busy since the last liveness check.

    The whole check interval counts if that is unknown or the daemon is waiting for a disk.
    """
    if before.busy is None or life.busy is None or life.busy < before.busy or life.state == "D":
        return PERIOD
    return life.busy - before.busy
