"""The clocks of a lease, in seconds.

A lease is measured by a clock that nobody slews and that goes on while the machine sleeps. The kernel has none that is
both, so it is put together from three. They are read one after the other, and this process may be stopped between: so
there is one reading that never lies after the present and one that never lies before it.
"""

from __future__ import annotations

from time import CLOCK_BOOTTIME, CLOCK_MONOTONIC, CLOCK_MONOTONIC_RAW, clock_gettime

from hashell.model.timing import compute_kernel_deadline


def steady_time() -> float:
    """By the clock that nobody slews. It stands still while the machine sleeps."""
    return clock_gettime(CLOCK_MONOTONIC_RAW)


def not_after_now() -> float:
    steady = steady_time()
    awake_and_asleep = clock_gettime(CLOCK_BOOTTIME)
    return steady + awake_and_asleep - clock_gettime(CLOCK_MONOTONIC)


def not_before_now() -> float:
    awake = clock_gettime(CLOCK_MONOTONIC)
    awake_and_asleep = clock_gettime(CLOCK_BOOTTIME)
    return steady_time() + awake_and_asleep - awake


def deadline_for(end: float) -> float:
    """By CLOCK_BOOTTIME, which the kernel's filter goes by."""
    kernel_now = clock_gettime(CLOCK_BOOTTIME)
    return compute_kernel_deadline(end, not_before_now(), kernel_now)
