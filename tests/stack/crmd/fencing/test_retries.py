"""After `stonith-max-attempts`, the DC retries fencing once a minute for as long as it is needed."""

from __future__ import annotations

from collections.abc import Callable

import pytest
from lxml import etree

from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.graph.in_flight import FencingRequest
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.fencing.worlds import GRAPH, world_of
from tests.stack.crmd.unmet_nodes import fenced
from tests.stack.crmd.waits import ask_dc, set_options


def break_device(world: PerfectWorld, *, has_device: bool = True) -> None:
    def refuse(by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        dc = world.hosts[by]
        (token,) = dc.core.te.in_flight[FencingRequest]
        world.at(0.01, lambda: dc.do(lambda core: core.fencing_result(token, False, has_device, world.now)))

    world.fence = refuse


@pytest.mark.parametrize("recheck", ["15min", "0"])
@pytest.mark.parametrize(("has_device", "quick_attempts"), [(True, 10), (False, 1)])
def test_recovery_follows_the_repair_within_a_minute(has_device: bool, quick_attempts: int, recheck: str) -> None:
    world = world_of(3)
    set_options(world, cluster_recheck_interval=recheck)
    break_device(world, has_device=has_device)
    world.crash(*world.holders("a"))
    world.run(210)
    assert len(fenced(world)) == quick_attempts + 3 and not world.holders("a")
    del world.fence
    world.run_until(lambda: bool(world.holders("a")), 60)


def test_the_dc_publishes_the_next_attempt_until_the_node_returns() -> None:
    world = world_of(3)
    break_device(world)
    world.crash(2)
    world.run(30)
    (wait,) = ask_dc(world)
    assert (wait.reason, wait.expiry, wait.nodes) == (WaitReason.FENCING_RETRY, Expiry.RETRY, ("n2",))
    assert wait.elapsed + wait.remaining == pytest.approx(60, abs=0.01) and not wait.blocks_all
    world.start(2)
    world.run(5)
    assert not ask_dc(world)
    world.run(120)
    assert len(fenced(world)) == 10


@pytest.mark.parametrize(("action", "node"), [("on", "n2"), ("reboot", "r1")], ids=["unfencing", "remote node"])
def test_other_fencing_actions_are_retried(action: str, node: str) -> None:
    world = world_of(3)
    break_device(world)
    world.hosts[3]._scheduler = lambda *_: etree.XML(GRAPH.format(action).replace("n2", node))
    set_options(world, stonith_max_attempts="2")
    world.run(150)
    assert fenced(world) == [node] * 4
