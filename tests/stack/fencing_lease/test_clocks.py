"""The readings of a lease's clock, on the clocks of this machine."""

from __future__ import annotations

import time

from hashell.stack.fencing_lease import clocks


def test_one_reading_lies_before_the_other_however_long_the_process_stops_between() -> None:
    for _ in range(1000):
        early = clocks.not_after_now()
        assert early <= clocks.not_before_now()


def test_what_is_over_is_over_for_the_kernel_and_what_is_not_is_not() -> None:
    now = clocks.not_before_now()
    assert clocks.deadline_for(now) <= time.clock_gettime(time.CLOCK_BOOTTIME)
    assert clocks.deadline_for(now + 3600) > time.clock_gettime(time.CLOCK_BOOTTIME)
