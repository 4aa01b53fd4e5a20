"""The monotonic clock with which the HTTP server decides whether its cached cluster state is stale."""

import time


def read_clock() -> float:
    """Return monotonic seconds. Unlike `time.monotonic`, they include time in which the host was suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)
