"""The loop that delivers cluster snapshots to the monitor, reconnects after failures and limits its CPU use."""

from __future__ import annotations

import asyncio
import contextlib
import time
from collections.abc import Awaitable, Callable, Coroutine
from typing import Protocol

from hashell.model.diagnostics import HashellError
from hashell.status.dashboard.pending_starts import GRACE
from hashell.status.dashboard.recent_fencing import RECENT_FENCING_SECONDS
from hashell.status.dashboard.snapshot import Snapshot

#: Notifications closer together than this are drawn as one, in seconds.
COALESCE_SECONDS = 0.25
RETRY_SECONDS = 1.0
# Interval and timeout of the liveness check, in seconds.
PULSE_SECONDS = 0.5
REPLY_TIMEOUT_SECONDS = 1.0
# Reconnect after this many seconds without a reply.
SILENCE_SECONDS = 5.0
# Longest wait for a snapshot that reflects the user's action.
CATCH_UP_SECONDS = 5.0
# Pause after each snapshot, as a multiple of the CPU time it took.
REST = 2.0


class SnapshotSource(Protocol):
    """A connection to a live cluster or a file, from which the terminal UI reads the cluster's current state."""

    async def snapshot(self) -> Snapshot: ...

    def on_change(self, callback: Callable[[], None]) -> None: ...

    async def alive(self) -> None:
        """Check that the monitored cluster or CIB file is still available, returning once it has answered."""

    async def wait_lost(self) -> str:
        """Wait until the connection is lost, and return the reason."""

    async def close(self) -> None: ...


async def run_until_first_done(*parts: Coroutine[None, None, str]) -> str:
    """Run coroutines until the first finishes, cancel the rest, and return its result or raise its exception."""
    tasks = [asyncio.ensure_future(part) for part in parts]
    try:
        done, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return str(next(iter(done)).result() or "")
    finally:
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)


def _seconds_until_expiry(shot: Snapshot) -> float | None:
    """Return the seconds until a status snapshot becomes outdated even without a CIB change, or None for never.

    A resource that is about to start, or a replica that is about to follow its primary, is reported as a problem once
    its grace period ends. A recent fencing event is shown for only a few minutes.
    """
    ends = [event.when + RECENT_FENCING_SECONDS - shot.when for event in shot.board.fenced]
    ends = [left for left in ends if left > 0]
    if any(view.next_action for view in shot.board.resources) or any(p.notice for p in shot.board.replica_problems):
        ends.append(GRACE)
    return min(ends) + 1 if ends else None


class Feed:
    """Reads status snapshots from a cluster continuously, and reconnects when the connection is lost.

    `connect()` opens a connection. If it raises HashellError, it is retried until the feed is cancelled. `on_shot` is
    called with each new snapshot. `on_state` is called with an error message when the connection fails, and with ''
    when it recovers.

    The optional coroutine `better()` waits until a preferable connection is available and returns it. The feed then
    switches to that connection.
    """

    def __init__(
        self,
        connect: Callable[[], Awaitable[SnapshotSource]],
        on_shot: Callable[[Snapshot], None],
        on_state: Callable[[str], None],
        better: Callable[[], Awaitable[SnapshotSource]] | None = None,
    ) -> None:
        self._connect = connect
        self._on_shot = on_shot
        self._on_state = on_state
        self._better = better
        self._next: SnapshotSource | None = None
        self._asked = self._told = 0  # catch_up requests made and served
        self._came = asyncio.Event()
        self._changed = asyncio.Event()
        self._last_good = 0.0
        self._frozen = False
        self.source: SnapshotSource | None = None

    @property
    def age(self) -> float:
        """Seconds since the displayed data was last known to be current."""
        return time.monotonic() - self._last_good if self._last_good else 0.0

    def request_refresh(self) -> None:
        """Request a new snapshot of the cluster status."""
        self._changed.set()

    async def catch_up(self) -> None:
        """Request a fresh cluster status and wait until it is displayed. Give up silently after CATCH_UP_SECONDS."""
        self._asked += 1
        wanted = self._asked
        self._changed.set()
        with contextlib.suppress(TimeoutError):
            async with asyncio.timeout(CATCH_UP_SECONDS):
                while self._told < wanted:
                    self._came.clear()
                    await self._came.wait()

    async def run(self) -> None:
        """Deliver cluster status snapshots until cancelled, reconnecting as needed."""
        while True:
            source, self._next = self._next, None
            if source is None:
                try:
                    async with asyncio.timeout(30):
                        source = await self._connect()
                except (HashellError, TimeoutError) as error:
                    self._on_state(str(error) or "the cluster does not answer")
                    await asyncio.sleep(RETRY_SECONDS)
                    continue
            reason = await self._follow(source)
            if self._next is None:
                self._on_state(reason or "the connection to the cluster was lost")
            with contextlib.suppress(HashellError, OSError, TimeoutError):
                async with asyncio.timeout(REPLY_TIMEOUT_SECONDS):
                    await source.close()
            if self._next is None:
                await asyncio.sleep(RETRY_SECONDS)

    async def _follow(self, source: SnapshotSource) -> str:
        """Deliver status snapshots from one connection until it is lost or replaced. If lost, return the reason."""
        self._frozen = False
        self._changed.clear()
        source.on_change(self._changed.set)
        self.source = source
        try:
            return await run_until_first_done(
                source.wait_lost(), self._read(source), self._check_liveness(source), self._wait_for_better_source()
            )
        except HashellError as error:
            return str(error)
        except asyncio.CancelledError:
            for one in filter(None, (source, self._next)):
                await one.close()
            raise
        finally:
            self.source = None

    async def _wait_for_better_source(self) -> str:
        if self._better is None:
            await asyncio.Event().wait()
        else:
            self._next = await self._better()
        return ""

    async def _read(self, source: SnapshotSource) -> str:
        self._changed.set()
        first = True
        later: asyncio.TimerHandle | None = None
        while True:
            await self._changed.wait()
            self._changed.clear()
            began, asked = time.process_time(), self._asked
            shot = await source.snapshot()
            self._last_good = time.monotonic()
            self._on_shot(shot)
            if (pause := _seconds_until_expiry(shot)) is not None:
                if later is not None:
                    later.cancel()
                later = asyncio.get_running_loop().call_later(pause, self._changed.set)
            self._told = asked
            self._came.set()
            if first or self._frozen:
                first = self._frozen = False
                self._on_state("")
            await asyncio.sleep(max(COALESCE_SECONDS, (time.process_time() - began) * REST))

    async def _check_liveness(self, source: SnapshotSource) -> str:
        heard = time.monotonic()
        while True:
            try:
                async with asyncio.timeout(REPLY_TIMEOUT_SECONDS):
                    await source.alive()
                heard = time.monotonic()
                if self._last_good:
                    self._last_good = heard
                if self._frozen:
                    self._frozen = False
                    self._on_state("")
            except TimeoutError:
                # Elapsed time alone proves nothing, because the monitor itself may have been suspended.
                if self._frozen and time.monotonic() - heard >= SILENCE_SECONDS:
                    return "the cluster does not answer"
                self._frozen = True
                self._on_state("the cluster does not answer")
            await asyncio.sleep(PULSE_SECONDS)
