"""How the cluster records watchdogs, and a node that survives its own fencing."""

from __future__ import annotations

from collections.abc import Callable

from hashell.stack.crmd.effects import AttrdUpdate
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.unmet_nodes import FENCE, RESOURCES


def world_of(count: int) -> PerfectWorld:
    world = PerfectWorld(count, listed=True, scheduler=decide)
    world.start(*world.machines)
    world.run_until(world.settled, 60)
    return world


def said(world: PerfectWorld) -> list[str | None]:
    return [pair.get("value") for pair in world.cib.iterfind("configuration/crm_config//nvpair[@name='have-watchdog']")]


def tell(world: PerfectWorld, guarded: bool) -> None:
    for host in world.hosts.values():
        host.do(lambda core: core.watchdog(guarded and core.ctx.is_dc, world.now))
    world.run(1)


def test_the_dc_says_whether_it_has_a_watchdog() -> None:
    world = world_of(3)
    assert said(world) == ["false"]
    tell(world, guarded=True)
    assert said(world) == ["true"]
    tell(world, guarded=False)
    assert said(world) == ["false"]


def test_the_dc_corrects_have_watchdog_after_a_user_has_overwritten_it() -> None:
    world = world_of(3)
    tell(world, guarded=True)
    world.configure(
        "crm_config", '<nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>'
    )
    world.run(1)
    assert said(world) == ["false"]
    tell(world, guarded=True)
    assert said(world) == ["true"]


def test_have_watchdog_is_not_cleared_while_a_pacemaker_node_is_a_member() -> None:
    world = world_of(3)
    tell(world, guarded=True)
    dc = next(host for host in world.hosts.values() if host.core.ctx.is_dc)
    theirs = next(peer for peer in dc.core.ctx.peers.all() if peer.name != dc.name)
    theirs.takes_orders = False
    tell(world, guarded=False)
    assert said(world) == ["true"]


def rely_on_watchdogs(world: PerfectWorld) -> None:
    pair = '<nvpair id="w" name="stonith-watchdog-timeout" value="10s"/>'
    world.configure(
        "crm_config", f'<crm_config><cluster_property_set id="x">{pair}</cluster_property_set></crm_config>'
    )
    world.run(5)


def test_node_without_a_watchdog_reports_that_while_the_cluster_relies_on_one() -> None:
    """The first check does not count, because the watchdog is armed only after the node has joined."""
    world = world_of(3)
    core = next(host.core for host in world.hosts.values() if not host.core.ctx.is_dc)

    def look(guarded: bool) -> list[str | None]:
        updates = [e for e in core.watchdog(guarded, world.now) if isinstance(e, AttrdUpdate)]
        return [value for update in updates for name, value in update.values if name == "#watchdog"]

    assert look(False) == look(False) == []
    rely_on_watchdogs(world)
    assert look(True) == [None], "its controller of before may have said so"
    assert look(False) == []
    assert look(False) == ["none"]
    assert look(False) == look(True) == []
    assert look(True) == [None]


def test_pacemaker_nodes_are_assumed_to_have_a_watchdog_under_watchdog_fencing() -> None:
    world = world_of(3)
    rely_on_watchdogs(world)
    tell(world, guarded=False)
    assert said(world) == ["false"]
    dc = next(host for host in world.hosts.values() if host.core.ctx.is_dc)
    next(peer for peer in dc.core.ctx.peers.all() if peer.name != dc.name).takes_orders = False
    tell(world, guarded=False)
    assert said(world) == ["true"]


def test_node_that_survives_its_own_fencing_exits() -> None:
    """Other nodes own its resources by then, and it would receive no further instructions."""
    world = world_of(1)
    world.configure("crm_config", FENCE)
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.holders("a") == [1], 60)

    def pretend(by: int, target: str, action: str, done: Callable[[bool], None]) -> None:
        world.at(0.01, lambda: done(True))

    world.fence = pretend  # type: ignore[method-assign]
    host = world.hosts[1]
    pair = '<nvpair id="t" name="terminate" value="true"/>'
    attributes = f'<transient_attributes id="1"><instance_attributes id="s">{pair}</instance_attributes>'
    state = f'<node_state id="1" uname="n1">{attributes}</transient_attributes></node_state>'
    world.configure("status", f"<status>{state}</status>")
    world.run_until(lambda: not host.alive, 60)
    assert host.exit_code == 100
