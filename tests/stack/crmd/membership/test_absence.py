"""A node's time away shortens its next absences, and is paid off while it is present."""

from __future__ import annotations

import pytest

from hashell.stack.crmd.membership.absence import Absence

TOLERANCE = 6.0


@pytest.mark.parametrize(
    ("present", "quorate", "was_down", "remainder"),
    [(5.0, True, False, 2.0), (6.0, True, False, 6.0), (1.0, False, False, 6.0), (1.0, True, True, 6.0)],
    ids=["soon", "restored", "own isolation", "after fencing"],
)
def test_an_earlier_absence_shortens_the_next_one(present, quorate, was_down, remainder):
    away = Absence()
    away.begin(100.0, TOLERANCE, quorate=quorate)
    away.end(104.0, was_down=was_down)
    away.begin(104.0 + present, TOLERANCE, quorate=True)
    assert away.compute_deadline(TOLERANCE) == 104.0 + present + remainder


def test_a_node_that_rejoins_only_the_membership_keeps_its_deadline():
    away = Absence()
    away.begin(100.0, TOLERANCE, quorate=True)
    away.begin(105.0, TOLERANCE, quorate=True)
    assert away.compute_deadline(TOLERANCE) == 106.0


def exclude_twice() -> Absence:
    """Return the state at the time 230 of a node that has a debt of 10 s."""
    away = Absence()
    for since in (159.0, 224.5):
        away.begin(since, TOLERANCE, quorate=True)
        away.end(since + 5.5, was_down=False)
    return away


@pytest.mark.parametrize(
    ("present", "tolerance", "boot", "remainder", "is_flapping"),
    [(60, 6, 0, 3, True), (600, 6, 0, 6, True), (900, 6, 0, 6, False), (60, 6, 230, 6, False), (60, 7, 0, 7, False)],
    ids=["a minute", "paid off", "forgotten", "new boot", "new tolerance"],
)
def test_separate_exclusions_are_paid_off_slowly(present, tolerance, boot, remainder, is_flapping):
    away, since = exclude_twice(), 230.0 + present
    away.begin(since, tolerance, quorate=True, boot=boot)
    assert away.compute_deadline(tolerance) == pytest.approx(since + remainder)
    away.end(since + 4, was_down=False)
    assert (away.is_flapping, away.is_exhausted) == (is_flapping, remainder < 4)


def test_the_first_node_to_leave_in_a_network_dropout_is_not_blamed():
    away = exclude_twice()
    away.begin(240.0, TOLERANCE, quorate=True)
    away.continue_without(240.5, quorate=False)
    away.continue_without(243.0, quorate=True)
    assert away.compute_deadline(TOLERANCE) == 240.0 + TOLERANCE
    away.end(245.0, was_down=False)
    assert not away.is_flapping
