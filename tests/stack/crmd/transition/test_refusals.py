"""The DC reports a node that keeps refusing actions, until it accepts them or they are no longer needed."""

from __future__ import annotations

import pytest

from hashell.model.wait_reasons import Wait, WaitReason
from hashell.stack.crmd.state_tables import State
from hashell.status.dashboard.dc_waits import wait_notices, wait_problems
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.waits import DUMMY, ask_dc, set_options


def list_refusals(world: PerfectWorld) -> list[Wait]:
    return [wait for wait in ask_dc(world) if wait.reason == WaitReason.REFUSAL]


@pytest.fixture
def world() -> PerfectWorld:
    """n1 stays in S_RECOVERY, as older releases can, and has just been asked to probe a resource."""
    world = PerfectWorld(2, listed=True, scheduler=decide)
    set_options(world, stonith_enabled="false")
    world.start(1, 2)
    world.run_until(world.settled)
    world.hosts[1].core.ctx.state = State.REC
    world.configure("resources", f"<resources>{DUMMY.format('web')}</resources>")
    world.run(2)
    return world


def test_repeated_refusals_become_a_problem(world: PerfectWorld) -> None:
    (wait,) = list_refusals(world)
    assert (wait.nodes, wait.resources) == (("n1",), ("web",))
    assert not wait_notices([wait]) and not wait_problems([wait])
    world.run(wait.remaining + 0.1)
    assert [(each.kind, each.node, each.remedy) for each in wait_problems(ask_dc(world))] == [
        ("node", "n1", "node fence n1")
    ]


def test_the_report_ends_when_the_node_accepts_the_action(world: PerfectWorld) -> None:
    world.run(20)
    world.hosts[1].core.ctx.state = State.NDC
    world.run_until(lambda: "web_monitor_0" in world.hosts[1].operations)
    world.run(0.1)
    assert not list_refusals(world)


def test_the_report_ends_when_the_node_is_lost(world: PerfectWorld) -> None:
    world.crash(1)
    world.run(10)
    assert WaitReason.REFUSAL not in [wait.reason for wait in world.hosts[2].core.waits()]
