"""Timers that are cheap to restart, for timeouts that every Totem token resets.

Most restarts cost a dictionary write. The event loop's timer is replaced only when it would fire late, or so soon that
it would probably wake the process for nothing. A wakeup costs much more than a replacement.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable

_MAX_LEAD = 0.2  # share of a timeout by which the event loop's timer may precede the deadline


class LazyTimers:
    """Named one-shot timers that are cheap to restart.

    When a timer expires, the callback `fire` receives its name. Expiry times have a tolerance of `GRAIN` seconds.
    """

    GRAIN = 0.001

    def __init__(self, fire: Callable[[str], None]) -> None:
        self._fire = fire
        self._loop = asyncio.get_running_loop()
        self._deadlines: dict[str, float] = {}
        self._handles: dict[str, asyncio.TimerHandle] = {}

    def set(self, name: str, seconds: float) -> None:
        """Start or restart the named timer."""
        deadline = self._loop.time() + seconds
        self._deadlines[name] = deadline
        handle = self._handles.get(name)
        if handle is not None:
            if deadline - seconds * _MAX_LEAD <= handle.when() <= deadline + self.GRAIN:
                return
            handle.cancel()
        self._handles[name] = self._loop.call_at(deadline, self._expire, name)

    def cancel(self, name: str) -> None:
        self._deadlines.pop(name, None)

    def overdue(self, name: str) -> bool:
        """Return whether the timer should already have fired, for example after a stall of this process."""
        deadline = self._deadlines.get(name)
        return deadline is not None and self._loop.time() > deadline + self.GRAIN

    def catch_up(self, name: str) -> None:
        """Fire the named timer now if it is pending, without waiting for the event loop.

        After a process stall, this lets an overdue token timeout take effect before queued packets are handled.
        """
        handle = self._handles.pop(name, None)
        if handle is not None:
            handle.cancel()
        if self._deadlines.pop(name, None) is not None:
            self._fire(name)

    def cancel_all(self) -> None:
        for handle in self._handles.values():
            handle.cancel()
        self._handles.clear()
        self._deadlines.clear()

    def _expire(self, name: str) -> None:
        self._handles.pop(name, None)
        deadline = self._deadlines.get(name)
        if deadline is None:
            return
        if deadline > self._loop.time() + self.GRAIN:
            self._handles[name] = self._loop.call_at(deadline, self._expire, name)
            return
        del self._deadlines[name]
        self._fire(name)
