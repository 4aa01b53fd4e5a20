"""The DC publishes the reason and deadline of each wait, and acts at the deadline."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.stack.crmd.state_tables import State
from hashell.status.dashboard.dc_waits import wait_notices, wait_problems
from hashell.why.dc_waits import add_waits
from hashell.why.resources import explain_resource
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.sites import pairs
from tests.simulation.waits import check_waits
from tests.stack.crmd.waits import DATABASE, DUMMY, ask_dc, set_options


@pytest.fixture
def world() -> PerfectWorld:
    """n1 and n2 run unpromoted instances, and n3 has never been seen."""
    world = PerfectWorld(3, listed=True, scheduler=decide)
    set_options(world, startup_fencing="false")
    world.configure("resources", f"<resources>{DATABASE}{DUMMY.format('web')}</resources>")
    world.start(1, 2)
    world.run_until(lambda: world.settled() and world.holders("pg") == [1, 2])
    world.run(10)
    return world


def promote_beside_pending_node(world: PerfectWorld) -> None:
    world._views(machine_stays=(3,))
    state = f'<node_state id="3" uname="n3" in_ccm="{int(world.now)}" crmd="0" join="down"/>'
    score = f'<instance_attributes id="s">{pairs("s", master_pg="10")}</instance_attributes>'
    world.configure("status", f"<status>{state}</status>")
    world.configure("nodes", f'<nodes><node id="1" uname="n1">{score}</node></nodes>')
    world.run(6)


def test_an_idle_dc_has_no_waits(world: PerfectWorld) -> None:
    assert ask_dc(world) == ()


def test_a_blocked_promotion_is_a_notice_and_then_a_problem(world: PerfectWorld) -> None:
    promote_beside_pending_node(world)
    (wait,) = ask_dc(world)
    assert (wait.reason, wait.nodes, wait.resources) == (WaitReason.PENDING_NODE, ("n3",), ("pg",))
    assert wait_notices([wait]) and not wait_problems([wait])
    set_options(world, batch_limit="7")  # a new transition must not extend the deadline
    world.run(wait.remaining + 0.1)
    waits = ask_dc(world)
    assert [problem.remedy for problem in wait_problems(waits)] == ["node fence n3"] and not wait_notices(waits)
    assert "pg_promote_0" not in world.hosts[1].operations
    for name, held in (("db", True), ("pg", True), ("web", False)):
        first = add_waits(explain_resource(world.cib, name), world.cib, waits).answers[0]
        assert any(cause.kind == "wait-pending-node" for cause in first.causes) == held


def test_node_pending_timeout_ends_a_blocked_promotion(world: PerfectWorld) -> None:
    world.hosts[2]._scheduler = lambda cib, number: decide(cib, number, world.now)
    set_options(world, node_pending_timeout="30s")
    promote_beside_pending_node(world)
    (wait,) = ask_dc(world)
    assert wait.expiry == Expiry.FENCE
    world.run(wait.remaining - 1)
    assert not world.hosts[2].fencing
    world.run_until(lambda: "pg_promote_0" in world.hosts[1].operations, 5)
    assert world.hosts[2].fencing[0] == "n3"


@pytest.mark.parametrize("requires", ["fencing", "quorum"])
def test_a_promotion_stays_blocked_while_the_pending_node_cannot_be_fenced(world: PerfectWorld, requires: str) -> None:
    world.configure("resources", f'<meta_attributes id="m">{pairs("m", requires=requires)}</meta_attributes>')
    world.hosts[2]._scheduler = lambda cib, number: decide(cib, number, world.now)
    world.fence = lambda _by, _target, _action, done: world.at(5.0, lambda: done(False))
    set_options(world, node_pending_timeout="30s", stonith_max_attempts="2")
    promote_beside_pending_node(world)
    world.run(60)
    assert world.hosts[2].fencing == ["n3", "n3"] and "pg_promote_0" not in world.hosts[1].operations


def test_acls_hide_resource_names(world: PerfectWorld) -> None:
    promote_beside_pending_node(world)
    assert ask_dc(world, "operator")[0].resources == ("pg",)
    set_options(world, enable_acl="true")
    world.run(1)
    assert [(wait.nodes, wait.resources) for wait in ask_dc(world, "operator")] == [(("n3",), ())]
    assert ask_dc(world)[0].resources == ("pg",)


def test_a_slow_action_is_shown_once_it_delays_a_change(world: PerfectWorld, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(world, "operation_time", lambda: 15.0)
    world.configure("resources", f"<resources>{DUMMY.format('slow')}</resources>")
    world.run(6)
    waits = ask_dc(world)
    assert {wait.operation for wait in waits} == {"slow_monitor_0"} and not wait_notices(waits)
    set_options(world, batch_limit="7")
    assert {notice.node for notice in wait_notices(ask_dc(world))} == {"n1", "n2"}


def test_retries_of_a_failing_scheduler_do_not_extend_the_deadline(world: PerfectWorld) -> None:
    world.hosts[2]._scheduler = lambda *_: etree.Element("garbage")
    set_options(world, batch_limit="7")
    world.run(65)
    (wait,) = ask_dc(world)
    assert wait.reason == WaitReason.SCHEDULER and wait_problems([wait])


def test_the_invariant_detects_an_unexplained_wait(world: PerfectWorld) -> None:
    core = world.hosts[2].core
    core.ctx.state = State.PE
    with pytest.raises(AssertionError, match="without waiting"):
        check_waits(core.ctx, core.te, core.scheduling)


@pytest.mark.parametrize("reason", [*WaitReason, "{from-a-newer-release}"])
def test_every_reason_is_shown_with_its_deadline(reason: str) -> None:
    (notice,) = wait_notices([Wait(reason, Expiry.PROCEED, 10, 42, blocks_all=True)])
    assert "42 s" in notice.text


def test_the_dc_repeats_its_lost_shutdown_request(world: PerfectWorld, monkeypatch: pytest.MonkeyPatch) -> None:
    dc = world.hosts[2]
    with monkeypatch.context() as patch:
        patch.setattr(dc, "_attributes", lambda _update: None)
        dc.do(lambda core: core.shutdown(world.now))
        world.run(1)
    assert [wait.reason for wait in ask_dc(world)] == [WaitReason.SHUTDOWN_REQUEST]
    world.run_until(lambda: not dc.alive, 10)
    assert world.holders("pg") == [1]
