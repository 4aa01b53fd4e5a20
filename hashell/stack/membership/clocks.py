"""Clock and CPU scheduler readings, used to find out why this process stalled."""

from __future__ import annotations

import time

from hashell.stack.membership.stall_detection import Clocks

_SCHEDSTAT = "/proc/self/schedstat"


def read_clocks(steady: float) -> Clocks:
    """Read the clocks used to diagnose stalls: time since boot, and this process's CPU and run queue times.

    `steady` is the event loop's time in seconds, which is included in the result.
    """
    ran = time.process_time()
    waited = 0.0
    try:
        with open(_SCHEDSTAT, "rb", buffering=0) as file:  # called ten times a second; Path is much slower
            waited = int(file.read(64).split()[1]) / 1e9
    except (OSError, IndexError, ValueError):
        # Without these kernel statistics, waiting for a CPU is reported as a stopped process.
        pass
    return Clocks(steady, time.clock_gettime(time.CLOCK_BOOTTIME), waited, ran)
