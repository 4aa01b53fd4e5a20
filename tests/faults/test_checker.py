"""Tests for the detection of double roles, of disruptions that no plan announced, and of mistreated waiting clients."""

from __future__ import annotations

import pytest

from tests.faults.checker import RoleChange, find_double_roles, find_unannounced, is_hanging, is_wrongly_reset
from tests.lab.harness.waiting_clients import Wait
from tests.lab.harness.web_service import Response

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


def serve(host: str, first: int, last: int) -> list[Response]:
    return [Response(half / 2, half / 2, host) for half in range(2 * first, 2 * last)]


MOVED = serve("node1", 0, 10) + serve("node2", 11, 30)


@pytest.mark.parametrize(
    ("wait", "answers", "expected"),
    [
        (Wait(1, "node1"), MOVED, True),
        (Wait(1, "node1", 20), MOVED, True),
        (Wait(1, "node1", 12), MOVED, False),
        (Wait(9, "node1"), MOVED, False),
        (Wait(1, "node1"), serve("node1", 0, 30), False),
        (Wait(1, "node1"), serve("node2", 11, 13) + serve("node2", 20, 23), False),
        (Wait(1, "node1"), serve("node2", 5, 30), False),
        (Wait(1, "node1"), serve("node3", 11, 20) + serve("node2", 20, 30), False),
    ],
)
def test_established_client_must_be_released_by_the_first_lasting_move(
    wait: Wait, answers: list[Response], expected: bool
) -> None:
    assert is_hanging(wait, answers, since=10, releasing=["node2"]) == expected


@pytest.mark.parametrize(("ended", "expected"), [(None, False), (3, False), (8, True), (10.9, False), (12, False)])
def test_client_may_be_reset_only_after_a_move(ended: float | None, expected: bool) -> None:
    owners = [(answer.answered, answer.host) for answer in MOVED]
    assert is_wrongly_reset(Wait(1, "node1", ended), owners, since=5) == expected
