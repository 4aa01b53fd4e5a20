"""An event loop in a background thread, so that commands can await coroutines while the prompt's loop runs."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import Coroutine
from concurrent.futures import CancelledError, Future
from typing import Any, TypeVar

T = TypeVar("T")


class LoopThread:
    """Runs coroutines one after the other for a caller that is not asynchronous. Started on first use."""

    def __init__(self) -> None:
        self._loop: asyncio.AbstractEventLoop | None = None
        self._thread: threading.Thread | None = None
        self._running: Future[Any] | None = None
        self._is_interrupted = False

    def run(self, work: Coroutine[Any, Any, T]) -> T:
        """Run a coroutine and return its result. A KeyboardInterrupt in the caller cancels it."""
        if self._loop is None:
            self._loop = asyncio.new_event_loop()
            self._thread = threading.Thread(target=self._loop.run_forever, name="hashell-loop", daemon=True)
            self._thread.start()
        future = asyncio.run_coroutine_threadsafe(work, self._loop)
        self._running = future
        if self._is_interrupted:
            future.cancel()
        try:
            return future.result()
        except KeyboardInterrupt:
            future.cancel()
            raise
        except CancelledError:
            if not self._is_interrupted:
                raise
            self._is_interrupted = False
            raise KeyboardInterrupt from None

    def interrupt(self) -> None:
        """Make the current or next call of `run` raise KeyboardInterrupt. Any thread may call this."""
        self._is_interrupted = True
        if self._running is not None:
            self._running.cancel()

    def close(self) -> None:
        """Cancel the remaining tasks and stop the loop."""
        loop, thread = self._loop, self._thread
        if loop is None or thread is None:
            return
        self._loop = self._thread = None
        asyncio.run_coroutine_threadsafe(_cancel_all(), loop).result()
        loop.call_soon_threadsafe(loop.stop)
        thread.join()
        loop.close()


async def _cancel_all() -> None:
    others = [task for task in asyncio.all_tasks() if task is not asyncio.current_task()]
    for task in others:
        task.cancel()
    await asyncio.gather(*others, return_exceptions=True)
    await asyncio.get_running_loop().shutdown_asyncgens()
