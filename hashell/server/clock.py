"""The clock by which observations of the cluster expire."""

import time


def read_clock() -> float:
    """Return monotonic seconds. Unlike `time.monotonic`, they include time in which the host was suspended."""
    return time.clock_gettime(time.CLOCK_BOOTTIME)
