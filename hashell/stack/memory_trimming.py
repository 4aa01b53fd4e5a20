"""Release of unused memory to the kernel.

A parsed CIB consists of many small allocations. glibc keeps them after they are freed, separately for each thread, and
a scheduler run is freed only by a full garbage collection. An idle daemon would therefore stay at its peak size.
"""

from __future__ import annotations

import asyncio
import ctypes
import gc
import time
from collections.abc import Callable

_CHECK_SECONDS = 10.0
_IDLE_CPU_SECONDS = 0.1  # a daemon that uses less between two checks is idle


def release_unused_memory() -> None:
    """Collect garbage and, with glibc, return free heap pages to the kernel."""
    gc.collect()
    trim = getattr(ctypes.CDLL(None), "malloc_trim", None)
    if trim is not None:
        trim(0)


class IdleTrimmer:
    """Releases memory once after each burst of work, when the process has become idle."""

    def __init__(
        self, cpu_time: Callable[[], float] = time.process_time, release: Callable[[], None] = release_unused_memory
    ) -> None:
        self._cpu_time = cpu_time
        self._release = release
        self._used = cpu_time()
        self._was_busy = False

    def run_periodically(self) -> None:
        """Check whether unused memory should be released, and schedule the next check on the event loop."""
        self.check()
        asyncio.get_running_loop().call_later(_CHECK_SECONDS, self.run_periodically)

    def check(self) -> None:
        """Release memory if the process was idle since the last check, and busy before that."""
        is_busy = self._cpu_time() - self._used >= _IDLE_CPU_SECONDS
        if self._was_busy and not is_busy:
            self._release()
        self._was_busy = is_busy
        self._used = self._cpu_time()  # read again, so that the release does not count as work
