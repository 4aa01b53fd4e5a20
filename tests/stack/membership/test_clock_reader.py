"""Clock readings follow the kernel's scheduler statistics."""

from __future__ import annotations

import time
from contextlib import closing
from pathlib import Path

import pytest

from hashell.stack.membership.ring_host import ClockReader

SCHEDSTAT = Path("/proc/self/schedstat")


def read_run_queue_time() -> float:
    return int(SCHEDSTAT.read_text().split()[1]) / 1e9


@pytest.mark.skipif(not SCHEDSTAT.exists(), reason="the kernel has no scheduler statistics")
def test_every_reading_has_the_current_run_queue_time() -> None:
    with closing(ClockReader()) as reader:
        for _ in range(5):
            assert read_run_queue_time() <= reader.read(0.0).waited <= read_run_queue_time()
            time.sleep(0.001)
