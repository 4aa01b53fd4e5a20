"""Tests for the detection of exclusive roles that two nodes held at once, and of disruptions that no plan announced."""

from __future__ import annotations

import pytest

from tests.faults.checker import RoleChange, find_double_roles, find_unannounced

FIRST, SECOND = RoleChange(1, 1, "db", "promoted"), RoleChange(5, 2, "db", "promoted")


@pytest.mark.parametrize(
    ("between", "violations"),
    [
        (RoleChange(3, 1, "db", "started"), 0),
        (RoleChange(3, 1), 0),
        (RoleChange(6, 1, "db", "started"), 1),
        (RoleChange(6, 1), 1),
        (RoleChange(3, 3), 1),
        (RoleChange(3, 1, "g1", "stopped"), 1),
    ],
)
def test_second_promotion_needs_an_earlier_demotion_or_power_loss(between: RoleChange, violations: int) -> None:
    assert len(list(find_double_roles([FIRST, SECOND, between], since=0))) == violations


@pytest.mark.parametrize(("resource", "violations"), [("g1", 1), ("vm", 1), ("web", 0), ("db", 0)])
def test_only_clones_may_be_started_twice(resource: str, violations: int) -> None:
    changes = [RoleChange(node, node, resource, "started") for node in (1, 2)]
    assert len(list(find_double_roles(changes, since=0))) == violations


def test_role_from_an_earlier_round_counts() -> None:
    assert len(list(find_double_roles([FIRST, SECOND], since=4))) == 1


@pytest.mark.parametrize(
    ("change", "announced", "surprises"),
    [
        (RoleChange(3, 1, "db", "started"), [], 1),
        (RoleChange(3, 1, "db", "started"), [("db", 1)], 0),
        (RoleChange(3, 1, "db", "started"), [("db", 0)], 0),
        (RoleChange(3, 2, "db", "stopped"), [("db", 1)], 1),
        (RoleChange(3, 2, "db", "started"), [], 0),
    ],
)
def test_only_unannounced_stops_and_demotions_are_surprises(
    change: RoleChange, announced: list[tuple[str, int]], surprises: int
) -> None:
    assert len(find_unannounced([FIRST, change], 2, announced)) == surprises
