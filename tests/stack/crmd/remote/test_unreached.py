"""A remote node that does not answer, in a cluster whose other nodes have work to do."""

from __future__ import annotations

import pytest

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.remote.remotecluster import CONNECTION, DEVICE, OPTIONS, SERVICE, cluster

NODES = ("r1", "r2", "r3")
CLONE = f'<clone id="c">{SERVICE}</clone>'
_PAIRS = '<meta_attributes id="e-m"><nvpair id="e-n" name="interleave" value="true"/></meta_attributes>'
INTERLEAVED = f'<clone id="e">{_PAIRS}{SERVICE}</clone>'.replace('"d', '"f')
ORDER = '<constraints><rsc_order id="then" first="c" then="e"/></constraints>'


def configuration(services: str, constraints: str = "") -> str:
    connections = "".join(
        CONNECTION.replace('"r1', f'"{name}').replace("10.0.0.9", f"10.0.0.{number}").replace("30s", "60s")
        for number, name in enumerate(NODES)
    )
    resources = f"<resources>{DEVICE}{connections}{services}</resources>"
    return f"<configuration>{OPTIONS}{resources}{constraints}</configuration>"


def begin(services: str, constraints: str = "") -> PerfectWorld:
    """Return a cluster with three remote nodes, of which r3 is dead. The third member joins late."""
    world = PerfectWorld(3, listed=True, scheduler=decide)
    for name in NODES:
        world.remotes.add(name)
    world.remotes.machines["r3"].alive = False
    world.configure("configuration", configuration(services, constraints))
    world.start(1, 2)
    world.at(5, lambda: world.start(3))
    return world


def running(world: PerfectWorld, service: str) -> int:
    machines = [*world.machines.values(), *world.remotes.machines.values()]
    return sum(name.partition(":")[0] == service for machine in machines for name in machine.active)


def test_clones_start_once_the_unprobed_node_is_fenced() -> None:
    world = begin(CLONE + INTERLEAVED, ORDER)
    world.run(15)
    assert running(world, "d") == running(world, "f") == 0
    world.run(100)
    assert running(world, "d") == running(world, "f") == 6
    assert world.hosts[3].fencing + world.hosts[2].fencing + world.hosts[1].fencing == ["r3"]


@pytest.mark.parametrize("meta", ["clone-max", "notify", "globally-unique"])
def test_clones_with_a_limit_notifications_or_unique_instances_wait(meta: str) -> None:
    """The unreachable node may run an excess instance, or one that the other instances must know about."""
    value = "1" if meta == "clone-max" else "true"
    pair = f'<meta_attributes id="c-m"><nvpair id="c-n" name="{meta}" value="{value}"/></meta_attributes>'
    world = begin(CLONE.replace('<clone id="c">', f'<clone id="c">{pair}'))
    world.run(15)
    assert running(world, "d") == 0
    world.run(100)
    assert running(world, "d") > 0


@pytest.mark.parametrize("first", ["c", "x"])
def test_dependents_of_a_whole_clone_or_of_a_resource_on_that_node_wait(first: str) -> None:
    """In `order storage then client` the client is not to start before the last server."""
    service = SERVICE.replace('"d', '"x')
    at_home = '<rsc_location id="home" rsc="x" node="r3" score="INFINITY"/>' if first == "x" else ""
    then = "x" if first == "c" else "c"
    order = f'<constraints>{at_home}<rsc_order id="then" first="{first}" then="{then}"/></constraints>'
    world = begin(CLONE + service, order)
    world.run(15)
    assert running(world, "d" if first == "x" else "x") == 0
    world.run(100)
    assert running(world, "d") == 6 and running(world, "x") == 1


def test_resource_is_probed_on_an_unreachable_node_before_it_is_started() -> None:
    """It keeps running there despite the loss of the connection host and any other transition."""
    world, remote = cluster()
    remote.alive = False
    world.crash(1)
    world.at(12, lambda: setattr(remote, "alive", True))
    for second in range(60):
        if second in (3, 8, 11):
            another = SERVICE.replace('"d', f'"x{second}')
            world.configure("resources", f"<resources>{another}</resources>")
        world.run(1)
        assert not world.holders("d") and "d" in remote.active
    assert remote.operations.count("d_start_0") == 1 and list(remote.links)


@pytest.mark.parametrize("host", [1, 3])
def test_a_dead_node_whose_host_was_killed_is_fenced_though_failures_are_soon_forgotten(host: int) -> None:
    """The DC, a new one where n3 was killed, has not heard that the node is gone."""
    pair = '<nvpair id="r1-t" name="reconnect_interval" value="10s"/></instance_attributes>'
    world, remote = cluster(host, CONNECTION.replace("</instance_attributes>", pair))
    remote.alive = False
    world.run(1)
    world.crash(host, machine=False)
    world.run(0.5)
    world.start(host)
    world.run(60)
    assert [name for one in world.hosts.values() for name in one.fencing] == ["r1"]
    world.run(60)
    assert len(world.holders("d")) + len(remote.active) == 1 and list(remote.links)
