"""Timeouts that do not count the time in which the host was paused, such as for a live migration.

After a pause, every ordinary timeout expires at once, before the awaited process has had a chance to run.
"""

from __future__ import annotations

import asyncio
import contextlib
from collections.abc import AsyncIterator

#: Seconds between checks for a pause. A check that is later than this counts as one.
_PERIOD = 1.0
#: The default `cluster-delay`, which is how long the DC waits for an action beyond its timeout.
_MAX_EXTENSION = 60.0


@contextlib.asynccontextmanager
async def running_timeout(seconds: float | None) -> AsyncIterator[None]:
    """Raise TimeoutError like `asyncio.timeout`, but extend the deadline by the pauses of this process.

    Do not use this where safety depends on real time, as for a lease or a watchdog.
    """
    async with asyncio.timeout(None) as timeout:
        if seconds is None:
            yield
            return
        loop = asyncio.get_running_loop()
        deadline = loop.time() + seconds
        latest = deadline + _MAX_EXTENSION
        handle: asyncio.TimerHandle

        def schedule(now: float) -> asyncio.TimerHandle:
            due = min(deadline, now + _PERIOD)
            return loop.call_at(due, check, now, due)

        def check(since: float, due: float) -> None:
            nonlocal deadline, handle
            now = loop.time()
            if now - due > _PERIOD:
                deadline = min(latest, deadline + now - since)
            if max(now, due) >= deadline:
                timeout.reschedule(now)
            else:
                handle = schedule(now)

        handle = schedule(loop.time())
        try:
            yield
        finally:
            handle.cancel()
