"""When a daemon that does not answer hangs, in virtual time."""

from __future__ import annotations

from collections.abc import Callable

import pytest

from hashell.stack.supervisor.hang_detection import (
    HANG_TIMEOUT,
    MAX_HANG_TIMEOUT,
    PERIOD,
    HangDetector,
    ProcessActivity,
)


class Process:
    """A daemon that has answered once and does not any more; `after` seconds of silence it counts as hanging."""

    def __init__(self, *, answered: bool = True) -> None:
        self.silence = HangDetector()
        self.silence.record_start(0.0)
        if answered:
            self.silence.heard(0.0)

    def after(self, life: Callable[[float], ProcessActivity], late: float = 0.0, most: float = 1000.0) -> float | None:
        """`life(seconds)` is what the kernel tells after so many; each question comes `late` seconds too late."""
        now = 0.0
        while now < most:
            now += PERIOD + late
            if self.silence.record_missed_check(late, life(now)):
                return now
        return None


def asleep(_now: float) -> ProcessActivity:
    return ProcessActivity("S", 5.0)


def stopped(_now: float) -> ProcessActivity:
    return ProcessActivity("T", 5.0)


def busy(now: float) -> ProcessActivity:
    return ProcessActivity("R", now)


def test_a_daemon_that_hangs_is_found_in_time() -> None:
    assert Process().after(stopped) == HANG_TIMEOUT
    assert Process().after(asleep) == HANG_TIMEOUT + PERIOD  # the first look shows only what it had done before


def test_whoever_works_or_waits_for_a_processor_or_a_disk_is_left_alone_for_long() -> None:
    assert Process().after(busy) == MAX_HANG_TIMEOUT
    assert Process().after(lambda _now: ProcessActivity("D", 5.0)) == MAX_HANG_TIMEOUT


def test_a_machine_that_stood_still_or_is_very_busy_ends_nobody() -> None:
    assert Process().after(stopped, late=PERIOD) is None
    assert Process().after(stopped, late=3600.0, most=100_000.0) is None
    assert Process().after(stopped, late=PERIOD / 2) == HANG_TIMEOUT * 3  # half of the time counts


@pytest.mark.parametrize("life", [ProcessActivity(), ProcessActivity("S"), ProcessActivity("S", None)])
def test_where_the_kernel_tells_nothing_patience_is_long(life: ProcessActivity) -> None:
    assert Process().after(lambda _now: life) == MAX_HANG_TIMEOUT


def test_a_daemon_that_starts_waits_for_others_and_does_not_hang() -> None:
    assert Process(answered=False).after(asleep) is None
    assert Process(answered=False).after(stopped) == HANG_TIMEOUT


def test_an_answer_ends_the_silence() -> None:
    process = Process()
    for _ in range(10):
        assert process.after(stopped, most=HANG_TIMEOUT - PERIOD) is None
        process.silence.heard(0.0)


def test_each_process_that_hangs_again_is_borne_for_longer() -> None:
    """What makes daemons hang may last, as a name server that does not answer: the node must not wear itself out."""
    process, seen = Process(), []
    for _ in range(6):
        seen.append(process.after(stopped))
        process.silence.record_start(0.0)
        process.silence.heard(1.0)
    assert seen == [
        HANG_TIMEOUT,
        2 * HANG_TIMEOUT,
        4 * HANG_TIMEOUT,
        8 * HANG_TIMEOUT,
        MAX_HANG_TIMEOUT,
        MAX_HANG_TIMEOUT,
    ]
    process.silence.heard(1000.0)
    assert process.after(stopped) == HANG_TIMEOUT
