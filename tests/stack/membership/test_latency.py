"""The worst lateness of the last hour."""

from __future__ import annotations

import pytest

from hashell.stack.membership.latency import LatencyHistory
from hashell.stack.membership.stall_detection import BEAT, BEATS, TICK, Clocks, Stalls


def test_the_worst_counts_for_an_hour() -> None:
    lateness = LatencyHistory()
    assert lateness.worst(0.0) == 0.0
    lateness.note(0.080, 100.0)
    lateness.note(0.002, 101.0)
    lateness.note(0.005, 1900.0)
    assert lateness.worst(3500.0) == 0.080
    assert lateness.worst(3720.0) == 0.005
    lateness.note(0.001, 9000.0)
    assert lateness.worst(9000.0) == 0.001


def test_a_single_event_is_not_usual() -> None:
    lateness = LatencyHistory()
    lateness.note(0.5, 30.0)
    assert (lateness.compute_typical_peak(30.0), lateness.minutes(30.0)) == (0.0, 1)
    for minute in range(1, 60):
        lateness.note(0.002, 60.0 * minute)
    assert (lateness.worst(3599.0), lateness.compute_typical_peak(3599.0), lateness.minutes(3599.0)) == (0.5, 0.002, 60)
    for minute in range(0, 60, 10):
        lateness.note(0.1, 60.0 * minute)
    assert lateness.compute_typical_peak(3599.0) == 0.1


@pytest.mark.parametrize(("late", "waited"), [(0.040, 0.0), (0.0, 0.040), (0.030, 0.040)])
def test_a_wait_between_two_strokes_is_seen_as_well(late: float, waited: float) -> None:
    stalls = Stalls()
    stalls.tick(Clocks(100.0, 200.0, 5.0, 7.0))
    stalls.tick(Clocks(100.0 + TICK + late, 200.0 + TICK + late, 5.0 + waited, 7.0))
    assert stalls.count == 0
    assert stalls.lateness.worst(101.0) == pytest.approx(0.040)


def test_a_short_stop_is_seen_wherever_it_falls() -> None:
    """50 ms that end between two ticks, of which the kernel says nothing."""
    stalls = Stalls()
    now = 100.0
    for beat in range(3 * BEATS):
        now, _ = stalls.beat(now + (0.05 if beat == BEATS + 3 else 0.0))
    assert stalls.lateness.worst(now) == pytest.approx(0.05)


def test_beats_that_come_in_time_are_not_late_and_every_tenth_is_a_tick() -> None:
    stalls = Stalls()
    now, ticks = 100.0, []
    for _ in range(3 * BEATS):
        before = now
        now, tick = stalls.beat(now)
        ticks.append(tick)
        assert now == pytest.approx(before + BEAT)
    assert ticks.count(True) == 3 and stalls.lateness.worst(now) == pytest.approx(0.0, abs=1e-9)
