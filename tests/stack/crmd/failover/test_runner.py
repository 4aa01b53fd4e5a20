"""Standing orders in whole controllers on a perfect network, with the policy engine as their scheduler."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace

import pytest
from lxml import etree

from hashell.stack.crmd.failover import late_planner, planner
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.failover.worlds import (
    FENCING,
    SERVICES,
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


@pytest.mark.parametrize("lost", [3, 1], ids=["the DC", "another node"])
def test_services_of_a_lost_node_are_started_once_and_at_once(lost: int) -> None:
    world = cluster(on=lost)
    lose(world, lost)
    world.run(0.03)
    assert len(world.holders("vip")) == 1 and world.holders("web") == [], "20 ms for each start"
    world.run(0.02)
    (where,) = world.holders("web")
    assert len(logged(world, "failover plan for the loss of")) == 1
    world.run(2)
    assert world.holders("web") == [where] and not logged(world, "was fenced")
    world.run_until(world.settled, 60)
    world.run(10)
    assert len(starts(world, "vip")) == len(starts(world, "web")) == 1, "the next DC does nothing twice"
    operations = [key for host in world.hosts.values() for key in host.operations]
    assert not [key for key in operations if "_stop_" in key]
    assert [key for key in operations if key == "web_monitor_10000"] == ["web_monitor_10000"]
    assert sum(host.fencing == [f"n{lost}"] for host in world.hosts.values()) == 1, "the device is asked all the same"


def told(world: PerfectWorld) -> int:
    """How many messages with orders were sent."""
    return sum(message.get("crm_task") == "standing_orders" for _, _, message in world.trace)


@pytest.mark.parametrize("lost", [3, 1], ids=["the DC", "another node"])
def test_the_ring_may_need_a_moment_to_know_that_a_node_is_silent(lost: int) -> None:
    world = cluster(on=lost)
    lose(world, lost, silent=False)
    world.at(0.006, lambda: tell(world, lost))
    world.run(0.03)
    assert len(world.holders("vip")) == 1 and logged(world, "failover plan for the loss of")
    run_watched(world, 30)
    assert len(starts(world, "vip")) == len(starts(world, "web")) == 1


def test_orders_are_made_once_for_each_state_of_the_cluster() -> None:
    world = cluster()
    assert told(world) == 1
    world.run(3000)
    assert told(world) == 1, "the DC has looked three times since, and found nothing new"
    world.configure("crm_config", FENCING.replace("x-f", "x-y").replace("stonith-enabled", "cluster-name"))
    world.run(100)
    assert told(world) == 2


def test_a_cib_that_changes_all_the_time_keeps_no_scheduler_busy() -> None:
    world = cluster()
    world.latency = lambda: 0.05  # type: ignore[method-assign]
    before = {name: host._runs for name, host in world.hosts.items()}
    for number in range(300):
        world.configure("crm_config", FENCING.replace("true", "true" if number % 2 else "yes"))
        world.run(2)
    asked = world.hosts[3]._runs - before[3] - 300
    assert 150 <= asked <= 230, "100 answers of 50 ms are saved up, and 1 % of 600 s are 120"
    assert [world.hosts[n]._runs for n in (1, 2)] == [before[1], before[2]]


def test_reading_a_large_cib_uses_up_the_planning_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    world = cluster()
    monkeypatch.setattr(planner, "_READ_COST", 1.0)  # nine histories cost more than can be saved up
    for number in range(5):
        world.configure("crm_config", FENCING.replace("true", "true" if number % 2 else "yes"))
        world.run(2)
    assert told(world) == 2
    world.run(500)
    assert told(world) == 3


def test_a_loss_right_after_a_change_finds_new_orders() -> None:
    world = cluster()
    before = told(world)
    world.configure("crm_config", FENCING.replace("x-f", "x-y").replace("stonith-enabled", "cluster-name"))
    world.run_until(world.settled, 10)
    world.run(0.2)
    assert told(world) == before + 1
    lose(world, 3)
    world.run(0.03)
    assert len(world.holders("vip")) == 1 and logged(world, "failover plan for the loss of")


def test_a_service_does_not_wait_for_the_slow_start_of_another() -> None:
    world = starting_slowly()
    lose(world, 1)
    world.run(0.03)
    assert world.holders("vip") and not world.holders("db")
    run_watched(world, 60)
    assert world.holders("db") == [2] and len(starts(world, "vip")) == len(starts(world, "web")) == 1


def test_nor_does_it_where_the_orders_did_not_hold() -> None:
    world = lost_after_a_change()
    world.run(0.03)
    assert not world.holders("vip")
    world.run(0.2)
    assert world.holders("web") and not world.holders("db")
    run_watched(world, 60)
    assert world.holders("db") == [2] and len(starts(world, "vip")) == len(starts(world, "web")) == 1
    assert world.hosts[3].fencing == ["n1"]


@pytest.mark.parametrize("delay", [0.045, 0.05, 0.052, 0.055, 0.06, 0.07])
def test_a_dc_that_dies_as_it_makes_belated_orders_has_nothing_run_twice(delay: float) -> None:
    world = lost_after_a_change()
    world.run(delay)
    world.crash(3, machine=False)
    world.start(3)
    world.at(0.1, lambda: tell(world, 1))
    run_watched(world, 90)
    assert len(world.holders("web")) == 1


def test_a_start_by_order_is_recorded_though_nothing_else_that_is_pending_is() -> None:
    world = cluster(on=1)
    pair = '<nvpair id="rp" name="record-pending" value="false"/>'
    world.configure("op_defaults", f'<op_defaults><meta_attributes id="od">{pair}</meta_attributes></op_defaults>')
    world.run(5)
    world.operation_time = lambda: 20.0  # type: ignore[method-assign]
    written, request = [], world.cib_request

    def note(node_id: int, asked: AskCib) -> None:
        ops = asked.element.iter("lrm_rsc_op") if asked.element is not None else ()
        written.extend(op.get("operation_key") for op in ops if op.get("op-status") == "-1")
        request(node_id, asked)

    world.cib_request = note  # type: ignore[method-assign]
    lose(world, 1)
    world.run(1)
    assert written == ["vip_start_0"]


def test_orders_that_wait_are_void_when_the_configuration_changes() -> None:
    world = starting_slowly()
    world.operation_time = lambda: 3.0  # type: ignore[method-assign]
    lose(world, 1)
    world.run(1)
    stopped = '<meta_attributes id="m"><nvpair id="t" name="target-role" value="Stopped"/></meta_attributes>'
    db = '<primitive id="db" class="ocf" provider="heartbeat" type="Dummy"/>'
    world.configure(
        "resources", SERVICES.replace("<operations>", f"{stopped}<operations>").replace("<group", f"{db}<group")
    )
    world.run(60)
    assert world.holders("vip") and not starts(world, "web")


@pytest.mark.parametrize("seconds", [0.1, 3.0], ids=["belated", "standing"])
def test_nothing_is_started_on_top_of_a_clone_that_is_stopping(seconds: float) -> None:
    world = cluster(on=1)
    watched = '<operations><op id="cm" name="monitor" interval="10s"/></operations>'
    clone = (
        f'<clone id="cs"><primitive id="c" class="ocf" provider="heartbeat" type="nginx">{watched}</primitive></clone>'
    )
    world.configure("resources", SERVICES.replace("<group", f"{clone}<group"))
    ties = """<constraints><rsc_location id="l" rsc="g" node="n1" score="100"/>
    <rsc_location id="l2" rsc="g" node="n2" score="50"/><rsc_order id="o" first="cs" then="g"/>
    <rsc_colocation id="with" rsc="g" with-rsc="cs" score="INFINITY"/>
    <rsc_location id="ban" rsc="cs" node="n2" score="{}"/></constraints>"""
    world.configure("constraints", ties.format("0"))
    world.run(30)
    assert world.holders("web") == [1] and len(world.holders("c")) == 3
    quick = world.operation_time
    world.operation_time = lambda: 12.0  # type: ignore[method-assign]
    world.configure("constraints", ties.format("-INFINITY"))
    world.run_until(lambda: "c_stop_0" in world.hosts[2].operations, 5)
    world.operation_time = quick  # type: ignore[method-assign]
    world.configure("constraints", ties.format("0"))
    world.run(seconds)
    lose(world, 1)
    world.run(5)
    assert "n2" not in starts(world, "vip")
    run_watched(world, 60)
    assert len(starts(world, "vip")) == 1 and world.holders("web")


def test_no_belated_orders_are_made_for_a_node_that_is_not_silent() -> None:
    world = starting_slowly()
    lose(world, 1, silent=False)
    world.run(3)
    assert not starts(world, "vip")


def test_a_dc_that_is_left_alone_while_it_reads_the_cib_makes_no_orders() -> None:
    """It was about to make some, because a transition only waits for a slow start."""
    world = cluster(on=3)
    world.operation_time = lambda: 20.0  # type: ignore[method-assign]
    request, lost = world.cib_request, []

    def loses_all(node_id: int, asked: AskCib) -> None:
        if not lost and asked.op == "cib_query" and world.hosts[3].core.state is State.TE:
            lost.extend((1, 2))
            world.at(0.0, lambda: [world.crash(node) for node in lost])
            world.at(0.1, lambda: request(node_id, asked))
        else:
            request(node_id, asked)

    world.cib_request = loses_all  # type: ignore[method-assign]
    slow = '<primitive id="db" class="ocf" provider="heartbeat" type="Dummy"/>'
    world.configure(
        "constraints", '<constraints><rsc_location id="d" rsc="db" node="n3" score="INFINITY"/></constraints>'
    )
    world.configure("resources", SERVICES.replace("<group", f"{slow}<group"))
    world.run(60)
    assert lost and world.up() == [3] and told(world) == 1


def test_services_behind_addresses_are_planned_for_first() -> None:
    """A node that runs another service, with a lower number, has its turn after them."""
    world = cluster()
    db = '<primitive id="db" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="r"><nvpair id="r-r"'
    db += ' name="requires" value="nothing"/></meta_attributes></primitive>'
    world.trace.clear()
    world.configure("resources", SERVICES.replace("<group", f"{db}<group"))
    away = '<constraints><rsc_location id="d" rsc="db" node="n1" score="INFINITY"/></constraints>'
    world.configure("constraints", away)
    world.run(5)
    assert world.holders("db") == [1]
    lost = [m.find(".//loss").get("node") for _, _, m in world.trace if m.get("crm_task") == "standing_orders"]
    assert lost[-2:] == ["3", "1"]


def not_silent(world: PerfectWorld) -> None:
    lose(world, 3, silent=False)


def changed(world: PerfectWorld) -> None:
    world.configure("crm_config", FENCING.replace("x-f", "x-y").replace("stonith-enabled", "cluster-name"))
    lose(world, 3)


def with_another(world: PerfectWorld) -> None:
    for host in world.hosts.values():
        host.core.standing.record_loss([3, 4], "0.0.0")
    world.crash(4)
    lose(world, 3)


def held(world: PerfectWorld) -> None:
    for host in world.hosts.values():
        host.core.ctx.membership_check = "a reference"
    lose(world, 3)


def leaving(world: PerfectWorld) -> None:
    for host in world.hosts.values():
        host.core.ctx.shutting_down = True
    lose(world, 3)


def expired(world: PerfectWorld) -> None:
    for host in world.hosts.values():
        known = host.core.standing._known
        assert known is not None
        past = {node: replace(plan, until=int(world.now) - 1) for node, plan in known.losses.items()}
        host.core.standing._known = replace(known, losses=past)
    lose(world, 3)


@pytest.mark.parametrize("trouble", [not_silent, changed, with_another, held, leaving, expired])
def test_what_is_not_as_computed_goes_the_ordinary_way(trouble: Callable[[PerfectWorld], None]) -> None:
    world = cluster(5)
    trouble(world)
    world.run(0.5)
    assert not logged(world, "failover plan for the loss of")


def test_without_quorum_nothing_is_started() -> None:
    world = cluster()
    world.crash(1)
    tell(world, 1)
    world.run_until(world.settled, 60)
    world.run(10)
    assert told(world) == 2
    lose(world, 3)
    world.run(30)
    assert world.holders("vip") == [] and not logged(world, "failover plan for")


@pytest.mark.parametrize("missing", ["lease", "member"])
def test_no_orders_are_made_where_they_would_not_hold(missing: str) -> None:
    """Without leases nobody is known to be silent, and a Pacemaker among the members would wonder."""
    world = PerfectWorld(3, scheduler=decide)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    tell(world, state="" if missing == "lease" else "held")
    if missing == "member":
        peer = world.hosts[3].core.ctx.peers.get("n1")
        assert peer is not None and peer.takes_orders
        peer.takes_orders = False
    world.configure("resources", SERVICES)
    world.run(10)
    assert world.holders("web") and told(world) == 0


def test_a_start_that_fails_is_for_the_dc() -> None:
    world = cluster()
    for machine in (world.machines[1], world.machines[2]):
        machine.fail["web", "start"] = 1
    lose(world, 3)
    (first,) = (world.run(0.03), world.holders("vip"))[1]
    world.machines[3 - first].fail.clear()
    run_watched(world, 30)
    assert world.holders("web") == world.holders("vip") == [3 - first]


@pytest.mark.parametrize("delay", [0.0, 0.001, 0.002, 0.005, 0.02])
@pytest.mark.parametrize("lost", [4, 1], ids=["the DC", "another node"])
def test_a_wish_that_comes_with_the_loss_does_not_have_a_service_run_twice(lost: int, delay: float) -> None:
    """The DC would start it elsewhere now; it has to know that it is being started, although no history says so."""
    world = cluster(4, on=lost)
    away = '<constraints><rsc_location id="a{0}" rsc="g" node="n{0}" score="{1}"/></constraints>'
    dc = 4 if lost == 1 else 3
    world.configure("constraints", away.format(dc, -10))
    world.run(10)
    lose(world, lost)
    slow_cib_managers(world, *set(world.hosts) - {dc})
    world.run(delay)
    world.configure("constraints", away.format(dc, 1000))
    run_watched(world, 60)
    assert world.holders("web") == [dc]
    assert len(starts(world, "vip")) == 2, "by standing order, and where it is wanted now"


def test_other_orders_than_those_of_our_dc_are_ignored() -> None:
    world = cluster()
    standing = world.hosts[1].core.standing
    known = standing._known
    message = etree.fromstring('<message src="n2"><crm_xml><standing_orders version="1.2.3"/></crm_xml></message>')
    standing.told(message)
    assert standing._known is known
    message.set("src", "n3")
    standing.told(message)
    assert standing._known is not known


def test_orders_are_made_when_the_ring_begins_to_give_leases() -> None:
    world = PerfectWorld(3, scheduler=decide)
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    world.configure("crm_config", FENCING)
    world.configure("resources", SERVICES)
    world.run(10)
    assert world.holders("web") and told(world) == 0
    tell(world)
    world.run(2)
    assert told(world) == 1


def test_a_large_cluster_has_no_orders(monkeypatch: pytest.MonkeyPatch) -> None:
    """Making them would keep its controller from hearing anything else."""
    monkeypatch.setattr(planner, "MAX_HISTORIES", 5)
    world = cluster()
    assert told(world) == 0 and logged(world, "the cluster is too large") == ["n3"]


@pytest.mark.parametrize("is_outdated", [False, True], ids=["precomputed", "on demand"])
def test_unrelated_resources_do_not_count_towards_the_size_limit(
    monkeypatch: pytest.MonkeyPatch, is_outdated: bool
) -> None:
    for module in (planner, late_planner):
        monkeypatch.setattr(module, "MAX_HISTORIES", 9)  # the device and the group, on three nodes
    world = cluster(on=1)
    sticky = '<meta_attributes id="d"><nvpair id="d-s" name="resource-stickiness" value="1"/></meta_attributes>'
    world.configure("rsc_defaults", f"<rsc_defaults>{sticky}</rsc_defaults>")
    others = "".join(f'<primitive id="r{n}" class="ocf" provider="heartbeat" type="Dummy"/>' for n in range(6))
    world.configure("resources", SERVICES.replace("<group", f"{others}<group"))
    world.run(10)
    if is_outdated:
        quick = world.operation_time
        world.operation_time = lambda: 20.0  # type: ignore[method-assign]
        away = f'<rsc_location id="r" rsc="r0" node="n{world.holders("r0")[0]}" score="-INFINITY"/>'
        world.configure("constraints", f"<constraints>{away}</constraints>")
        world.run(0.1)
        world.operation_time = quick  # type: ignore[method-assign]
    lose(world, 1)
    world.run(0.3)
    (heir,) = world.holders("web")
    assert logged(world, "failover plan for the loss of") == [f"n{heir}"]
    run_watched(world, 60)
    assert starts(world, "vip") == starts(world, "web") == [f"n{heir}"]
    assert all(len(world.holders(f"r{n}")) == 1 for n in range(6))


def test_a_scheduler_that_is_busy_is_asked_again() -> None:
    world = cluster()
    preparation = world.hosts[3].core.preparation
    real = preparation.handle_scheduler_reply
    refusals: list[str] = []

    def answered(reference: str, graph: etree._Element | None) -> bool:
        if "-standing-" in reference and not refusals:
            refusals.append(reference)
            graph = None
        return real(reference, graph)

    preparation.handle_scheduler_reply = answered  # type: ignore[method-assign]
    world.configure("crm_config", FENCING.replace("x-f", "x-y").replace("stonith-enabled", "cluster-name"))
    world.run(5)
    assert told(world) == 1
    world.run(30)
    assert told(world) == 2


@pytest.mark.parametrize("left", [0.9, 1.1, 1.3, 1.5])
def test_a_start_that_the_dc_has_taken_over_and_that_ends_during_a_join_is_not_repeated(left: float) -> None:
    """The DC is cut off for a moment when it has `left` seconds to go. It is told as pending, and its result late."""
    world = cluster(5, on=1)
    quick = world.operation_time
    world.operation_time = lambda: 8.0  # type: ignore[method-assign]
    lose(world, 1)
    world.run(1)
    world.operation_time = quick  # type: ignore[method-assign]
    (heir,) = (host for host in world.hosts.values() if "vip_start_0" in host.operations)
    assert logged(world, "vip_start_0 is already in progress") == [heir.name] != ["n5"]
    world.run(7 - left)
    world.latency = lambda: 0.1  # type: ignore[method-assign]
    world.hosts[5].do(lambda core: core.cpg_members([(5, "n5")], world.now, fallen=[2, 3, 4]))
    world.thaw(world.freeze(5))
    world.run(left - 0.01)
    slow_cib_managers(world, heir.node_id, seconds=2.0)
    world.run(30)
    assert starts(world, "vip") == [heir.name]
