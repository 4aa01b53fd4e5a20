"""Clocks for the fencing lease, in seconds.

A lease needs a clock that is never slewed and keeps running during suspend. Linux has none, so three clocks are
combined. The process may be preempted between the reads, so there are two readings: a lower and an upper bound on the
current time.
"""

from __future__ import annotations

from time import CLOCK_BOOTTIME, CLOCK_MONOTONIC, CLOCK_MONOTONIC_RAW, clock_gettime

from hashell.model.timing.formulas import compute_kernel_deadline


def steady_time() -> float:
    """Return the unslewed monotonic time, which stops during suspend."""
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
    """Convert a lease's end to a CLOCK_BOOTTIME deadline, which the kernel filter uses."""
    kernel_now = clock_gettime(CLOCK_BOOTTIME)
    return compute_kernel_deadline(end, not_before_now(), kernel_now)
