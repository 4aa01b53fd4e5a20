"""The whole network is gone for a moment, and one node is back later than the others."""

from __future__ import annotations

import pytest

from hashell.stack.crmd.stragglers import Stragglers
from tests.stack.crmd.standing.test_core import cluster


@pytest.mark.parametrize(("late", "fenced"), [(1.2, []), (2.5, ["n1"])])
def test_it_is_fenced_only_if_it_stays_away(late: float, fenced: list[str]) -> None:
    world = cluster()
    world.fence_time = 5.0
    first = world.hosts.pop(1)
    second = world.freeze(2)
    world.run(1)
    world.thaw(second)
    world.run(late)
    assert world.hosts[3].fencing == fenced
    world.thaw(first)
    world.run(1)
    assert world.hosts[3].fencing == fenced


def waits_after(*rings: tuple[int, ...]) -> float:
    stragglers = Stragglers()
    for members in rings:
        stragglers.ring(len(members) > 2, members, 0.0)
    return stragglers.wait(0.5)


def test_nobody_else_is_waited_for() -> None:
    everybody = (1, 2, 3, 4, 5)
    assert waits_after(everybody, (1,), (1, 2, 3)) == 1.5
    assert waits_after(everybody, (1, 2, 3)) == 0, "an ordinary loss"
    assert waits_after((1,), (1, 2, 3)) == 0, "the start of the cluster"
    assert waits_after(everybody, (1, 2, 3), (1,), (1, 2, 3)) == 0, "they were lost before"
    assert waits_after(everybody, (1,), (1, 2, 3), everybody) == 0, "they have come"
    assert waits_after(everybody, (1,), (1, 2, 3), (1,)) == 0, "the quorum is gone again"
