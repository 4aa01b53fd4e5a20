"""A worker thread for blocking kernel calls, which keeps the event loop responsive.

A call waiting for the RTNL lock cannot be interrupted, even by SIGKILL, and eventually takes effect. If its caller is
cancelled, an undo is queued ahead of any later call.
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from concurrent.futures import Future, ThreadPoolExecutor
from typing import TypeVar

_T = TypeVar("_T")


class KernelCalls:
    """Runs blocking calls in order on a single thread. The kernel serializes them anyway."""

    def __init__(self) -> None:
        self._thread = ThreadPoolExecutor(1, "kernel")

    def close(self) -> None:
        """Stop accepting calls. Queued calls still complete before the process exits."""
        self._thread.shutdown(wait=False)

    async def do(self, work: Callable[[], _T], undo: Callable[[_T], object] | None = None) -> _T:
        """Run `work` and return its result. On cancellation, skip it or, if it has begun, pass its result to `undo`."""
        call = self._thread.submit(work)
        try:
            return await asyncio.wrap_future(call)
        except asyncio.CancelledError:
            if not call.cancel() and undo is not None:
                self.begin(lambda: call.exception() or undo(call.result()))
            raise

    def begin(self, work: Callable[[], object]) -> Future[object]:
        """Queue `work` without waiting. It runs even if the caller is cancelled."""
        return self._thread.submit(work)

    async def finish(self, work: Callable[[], object]) -> None:
        """Queue `work` and wait for it. It runs even if the caller is cancelled."""
        await asyncio.shield(asyncio.wrap_future(self.begin(work)))
