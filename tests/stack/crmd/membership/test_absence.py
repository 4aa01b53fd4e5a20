"""A node's time away accumulates until it has been present for the whole tolerance."""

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
