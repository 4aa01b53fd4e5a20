"""The DC and the successor learn of a loss at different times, and the CIB records the start late."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.cib.document import CallOption
from hashell.stack.crmd.failover.planner import TASK
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.stack.crmd.failover.worlds import (
    cluster,
    logged,
    lose,
    lost_after_a_change,
    run_watched,
    slow_cib_managers,
    starting_slowly,
    starts,
    tell,
)

HEIR, WANTED = 2, 3


def prefer(world: PerfectWorld, resource: str, node_id: int, score: int) -> None:
    place = f'<rsc_location id="{resource}-{node_id}" rsc="{resource}" node="n{node_id}" score="{score}"/>'
    world.configure("constraints", f"<constraints>{place}</constraints>")


def planned(count: int = 3) -> PerfectWorld:
    """Return a cluster whose group runs on n1 and would fail over to n2. The last node is the DC and fences."""
    world = cluster(count, on=1)
    prefer(world, "dev", count, 100)
    prefer(world, "g", HEIR, 50)
    world.run(10)
    return world


def heir_begins_unheard(world: PerfectWorld, seconds: float, device: float = 5.0) -> None:
    """Let only n2 learn that n1 is blocked, delay its CIB writes, and then prefer another node for the group."""
    lose(world, 1, silent=False, device=device)
    slow_cib_managers(world, HEIR, seconds=seconds)
    world.at(0.002, lambda: world.hosts[HEIR].do(lambda core: core.lease("held", [1], world.now)))
    world.run(0.003)
    assert starts(world, "vip") == ["n2"]
    prefer(world, "g", WANTED, 1000)


def moves_in_order(world: PerfectWorld) -> None:
    run_watched(world, 60)
    assert world.holders("web") == [WANTED] and sorted(starts(world, "vip")) == ["n2", "n3"]


def busy(world: PerfectWorld, seconds: float) -> None:
    """Keep the DC's transition waiting for a start for so many more seconds."""
    quick = world.operation_time
    world.operation_time = lambda: 10.0  # type: ignore[method-assign]
    world.configure(
        "resources", '<resources><primitive id="db" class="ocf" provider="heartbeat" type="Dummy"/></resources>'
    )
    prefer(world, "db", WANTED, 1000)
    world.run(20 - seconds)
    world.operation_time = quick  # type: ignore[method-assign]


@pytest.mark.parametrize("late", [0.1, 1.2])
def test_group_moves_in_order_if_the_dc_learns_of_the_block_later(late: float) -> None:
    world = planned()
    world.at(late, lambda: tell(world, 1))
    heir_begins_unheard(world, 2.0)
    moves_in_order(world)


def test_group_moves_in_order_if_fencing_ends_before_the_dc_learns_of_the_block() -> None:
    world = planned()
    heir_begins_unheard(world, 3.0, device=0.2)
    world.at(0.5, lambda: tell(world, 1))
    moves_in_order(world)


def test_group_moves_in_order_if_the_plan_expires_before_the_dc_learns_of_the_block() -> None:
    world = planned()
    for host in world.hosts.values():
        known = host.core.standing._known
        assert known is not None
        losses = {node: replace(plan, until=world.now + 0.05) for node, plan in known.losses.items()}
        host.core.standing._known = replace(known, losses=losses)
    world.at(0.1, lambda: tell(world, 1))
    heir_begins_unheard(world, 2.0)
    moves_in_order(world)


def test_group_moves_in_order_if_a_second_node_is_lost_first() -> None:
    world = planned(5)
    heir_begins_unheard(world, 2.0)
    world.run(0.3)
    world.crash(4)
    world.at(0.001, lambda: tell(world, 1, 4))
    moves_in_order(world)


def test_group_moves_in_order_if_the_dcs_transition_is_slow() -> None:
    world = planned()
    busy(world, 6.0)
    world.at(0.002, lambda: tell(world, 1))
    heir_begins_unheard(world, 7.0)
    moves_in_order(world)


@pytest.mark.parametrize("hangs", [0.5, 1.5])
def test_successor_that_learns_of_the_loss_after_the_dc_starts_nothing(hangs: float) -> None:
    world = planned()
    core = world.hosts[HEIR].core
    saw = core.cib_saw_leave

    def later(node_ids: list[int], version: str, _now: float) -> list:
        world.at(hangs, lambda: world.hosts[HEIR].do(lambda _core: saw(node_ids, version, world.now)))
        return []

    core.cib_saw_leave = later  # type: ignore[method-assign, assignment]
    lose(world, 1)
    prefer(world, "g", WANTED, 1000)
    run_watched(world, 60)
    assert world.holders("web") == [WANTED] and starts(world, "vip") == ["n3"]


def test_unexecuted_plan_does_not_restart_a_resource_that_runs_elsewhere() -> None:
    world = planned()
    world.machines[HEIR].fail["vip", "start"] = 1
    lose(world, 1, silent=False, device=0.2)
    world.run_until(lambda: world.holders("web") == [WANTED], 30)
    tell(world, 1)
    prefer(world, "dev", HEIR, 1)
    run_watched(world, 30)
    assert starts(world, "vip") == ["n2", "n3"]


def test_unexecuted_plan_does_not_restart_a_resource_that_needs_no_fencing() -> None:
    world = planned()
    needs = '<meta_attributes id="needs"><nvpair id="needs-1" name="requires" value="quorum"/></meta_attributes>'
    world.configure("resources", f'<resources><group id="g">{needs}</group></resources>')
    world.run(10)
    lose(world, 1, silent=False)
    prefer(world, "g", WANTED, 1000)
    world.run(10)
    prefer(world, "dev", HEIR, 1)
    run_watched(world, 30)
    assert starts(world, "vip") == ["n3"]


def test_expired_plan_is_issued_again() -> None:
    world = starting_slowly()
    lose(world, 1, silent=False)
    world.run(1.5)
    tell(world, 1)
    world.run(0.2)
    assert world.holders("web") and not world.holders("db")


def maintenance(world: PerfectWorld, value: str, *, of_node: bool = False) -> None:
    pair = f'<nvpair id="rest-1" name="maintenance" value="{value}"/>'
    if of_node:
        node = f'<node id="{HEIR}" uname="n{HEIR}"><instance_attributes id="rest">{pair}</instance_attributes></node>'
        world.configure("nodes", f"<nodes>{node}</nodes>")
    else:
        group = f'<group id="g"><meta_attributes id="rest">{pair}</meta_attributes></group>'
        world.configure("resources", f"<resources>{group}</resources>")


def test_group_moves_in_order_if_a_node_rejoins_during_the_transition() -> None:
    world = planned(5)
    busy(world, 6.0)
    world.at(0.002, lambda: tell(world, 1))
    heir_begins_unheard(world, 8.0, device=30)
    world.run(0.5)
    world.crash(4, machine=False)
    world.at(0.3, lambda: (world.start(4), tell(world, 1)))
    moves_in_order(world)


def test_group_moves_in_order_across_a_brief_maintenance() -> None:
    world = planned()
    busy(world, 1.0)
    world.at(0.002, lambda: tell(world, 1))
    heir_begins_unheard(world, 3.0)
    world.at(0.3, lambda: maintenance(world, "true"))
    world.at(1.3, lambda: maintenance(world, "false"))
    moves_in_order(world)


def test_successor_in_maintenance_before_its_start_does_not_block_failover() -> None:
    world = planned()
    lose(world, 1, silent=False, device=3)
    world.at(0.5, lambda: maintenance(world, "true", of_node=True))
    world.at(1.5, lambda: tell(world, 1))
    run_watched(world, 10)
    assert world.holders("web") == [WANTED] and world.settled()


def test_planned_start_is_no_longer_expected_after_the_dc_has_started_the_resource() -> None:
    world = planned()
    lose(world, 1, silent=False, device=3)
    world.run(300)
    history = f"//node_state[@id='{HEIR}']//lrm_resource[@id='vip']"
    world.cib_request(WANTED, AskCib(-1, "cib_delete", history, None, int(CallOption.XPATH)))
    world.run(10)
    assert starts(world, "vip") == ["n2"] and "vip_monitor_0" in world.hosts[HEIR].operations


@pytest.mark.parametrize("same_ring", [True, False])
def test_late_plan_is_valid_only_in_the_ring_that_it_was_made_in(same_ring: bool) -> None:
    world = lost_after_a_change()
    send, kept = world.send_peer, []
    world.send_peer = lambda *sent: kept.append(sent) if sent[1].get("crm_task") == TASK else send(*sent)  # type: ignore[method-assign, assignment]
    world.run(0.3)
    if not same_ring:
        world._views()
    (orders,) = kept
    send(*orders)
    world.run(0.01)
    assert bool(logged(world, "failover plan for the loss of")) is same_ring
