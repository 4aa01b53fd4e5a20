"""Background asyncio tasks of a daemon, kept alive until they finish and with every failure logged."""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable, Coroutine
from typing import Any

from hashell.model.diagnostics import HashellError
from hashell.stack.internal_errors import internal_error

log = logging.getLogger(__name__)


class BackgroundTasks:
    """A daemon's running background tasks, in start order.

    If a task raises, the exception is logged and `on_failure()` is called, so that a daemon that depends on the task
    can exit and be restarted. If `vital` is true, any exception other than HashellError is treated as an internal error
    and ends the daemon.
    """

    def __init__(self, on_failure: Callable[[], None] | None = None, *, vital: bool = False) -> None:
        self._on_failure = on_failure
        self._vital = vital
        # The loop holds only weak references, so an unreferenced task could be garbage-collected.
        self._running: dict[asyncio.Task[Any], None] = {}

    def __len__(self) -> int:
        return len(self._running)

    def start(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Run a coroutine as a tracked background task on the current event loop, and return the task."""
        task = asyncio.get_running_loop().create_task(work)
        self._running[task] = None
        task.add_done_callback(self._ended)
        return task

    async def cancel(self) -> None:
        """Cancel all tasks and wait for them. Failures are logged but no longer call `on_failure`."""
        self._on_failure, self._vital = None, False
        tasks = list(self._running)
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)

    def _ended(self, task: asyncio.Task[Any]) -> None:
        self._running.pop(task, None)
        error = None if task.cancelled() else task.exception()
        if error is None:
            return
        if isinstance(error, HashellError):
            log.error("%s", error)
        elif self._vital:
            internal_error(error, f"internal error in {task.get_coro()}")
        else:
            log.critical("internal error in %s", task.get_coro(), exc_info=error)
        if self._on_failure:
            self._on_failure()
