"""The whole network is gone for a moment, and one node is back later than the others."""

from __future__ import annotations

import pytest

from hashell.stack.crmd.membership.quorum_grace import QuorumGrace
from tests.stack.crmd.failover.worlds import cluster


@pytest.mark.parametrize(("late", "fenced"), [(1.2, []), (2.5, ["n1"])])
def test_late_node_is_fenced_only_if_it_stays_away(late: float, fenced: list[str]) -> None:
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


@pytest.mark.parametrize("steps", range(8))
def test_scheduler_run_begun_just_before_quorum_returns_fences_no_node(steps: int) -> None:
    world = cluster(on=1)
    world.fence_time = 5.0
    world.hosts.pop(1)
    world.freeze(2)
    world.run(steps * 0.0005)
    world.votes = 1
    world._views()
    world.run(1)
    assert not world.hosts[3].fencing


def waits_after(*rings: tuple[int, ...]) -> float:
    stragglers = QuorumGrace()
    for members in rings:
        stragglers.ring(len(members) > 2, members, 0.0)
    return stragglers.wait(0.5)


def test_grace_period_covers_only_nodes_lost_together_with_quorum() -> None:
    everybody = (1, 2, 3, 4, 5)
    assert waits_after(everybody, (1,), (1, 2, 3)) == 1.5
    assert waits_after(everybody, (1,), (1, 2, 3), (1,), (1, 2, 3)) == 1.5, "the first majority did not last"
    assert waits_after(everybody, (1, 2, 3)) == 0, "an ordinary loss"
    assert waits_after((1,), (1, 2, 3)) == 0, "the start of the cluster"
    assert waits_after(everybody, (1, 2, 3), (1,), (1, 2, 3)) == 0, "they were lost before"
    assert waits_after(everybody, (1,), (1, 2, 3), everybody) == 0, "they have come"
    assert waits_after(everybody, (1,), (1, 2, 3), (1,)) == 0, "the quorum is gone again"


def test_grace_period_skips_nodes_that_left_cleanly_or_already_had_one() -> None:
    stragglers = QuorumGrace()
    for quorate, members in ((True, (1, 2, 3)), (False, (1,)), (True, (1, 2))):
        stragglers.ring(quorate, members, 0.0)
    assert (stragglers.wait(0.0), stragglers.wait(0.0, down=[3])) == (2.0, 0.0)
    stragglers.ring(False, (1,), 9.0)
    stragglers.ring(True, (1, 2), 10.0)
    assert stragglers.wait(10.0) == 0


@pytest.mark.parametrize(
    ("changes", "deadline"),
    [((100,), 106), ((100, 104, 105), 107), ((100, 104, 105, 107, 108), 108), ((100, 104, 110), 116)],
)
def test_flapping_quorum_shares_one_tolerance(changes: tuple[int, ...], deadline: float) -> None:
    grace = QuorumGrace()
    for index, now in enumerate((99, *changes)):
        grace.ring(not index % 2, (1,) if index % 2 else (1, 2, 3), now, 6.0)
    assert grace.stop_deadline == deadline
    assert not grace.is_tolerating(deadline)


def test_a_controller_that_never_had_quorum_tolerates_nothing() -> None:
    grace = QuorumGrace()
    grace.ring(False, (1,), 1.0, 6.0)
    assert not grace.is_tolerating(1.0)
