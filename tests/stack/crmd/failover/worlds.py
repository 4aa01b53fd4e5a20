"""Controllers with standing orders on a perfect network, and the loss of a node."""

from __future__ import annotations

from hashell.stack.effects import AskCib
from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

FENCING = """<crm_config><cluster_property_set id="x">
<nvpair id="x-f" name="stonith-enabled" value="true"/></cluster_property_set></crm_config>"""
SERVICES = """<resources><primitive id="dev" class="stonith" type="fence_x"/>
<group id="g"><primitive id="vip" class="ocf" provider="heartbeat" type="IPaddr2"/>
<primitive id="web" class="ocf" provider="heartbeat" type="nginx">
<operations><op id="w" name="monitor" interval="10s"/></operations></primitive></group></resources>"""


def tell(world: PerfectWorld, *silent: int, state: str = "held") -> None:
    """What the rings say of leases after a change of their members."""
    for node_id in world.up():
        world.hosts[node_id].do(lambda core: core.lease(state, silent, world.now))


def cluster(count: int = 3, *, on: int = 3) -> PerfectWorld:
    """A quiet cluster with leases; n3 is the DC, a group that needs no fencing runs on node `on`."""
    world = PerfectWorld(count, scheduler=decide)
    world.start(*range(1, count + 1))
    world.run_until(world.settled, 60)
    tell(world)
    world.configure("crm_config", FENCING)
    place = f'<constraints><rsc_location id="l" rsc="g" node="n{on}" score="100"/></constraints>'
    world.configure("resources", SERVICES)
    world.configure("constraints", place)
    world.run_until(lambda: world.settled() and world.holders("web") == [on], 60)
    world.run(5)
    return world


def lose(world: PerfectWorld, node_id: int, *, silent: bool = True, device: float = 5.0) -> None:
    """The power of a node goes; its device needs so many seconds to say so."""
    for host in world.hosts.values():
        host.operations.clear()
    world.fence_time = device
    world.crash(node_id)
    world.at(0.001, lambda: tell(world, *([node_id] if silent else [])))


def starts(world: PerfectWorld, resource: str) -> list[str]:
    return [host.name for host in world.hosts.values() for key in host.operations if key == f"{resource}_start_0"]


def logged(world: PerfectWorld, text: str) -> list[str]:
    return [host.name for host in world.hosts.values() if any(text in line for line in host.log)]


def run_watched(world: PerfectWorld, seconds: float) -> None:
    """Let time pass; never may a service run twice."""
    end = world.now + seconds
    while world.now < end:
        world.run(0.001 if world.now < end - seconds + 1 else 0.1)
        assert all(len(world.holders(name)) <= 1 for name in ("vip", "web"))


def starting_slowly(elapsed: float = 5.0) -> PerfectWorld:
    """The group runs on n1, and the DC's transition waits for a start on n2 that takes 20 s."""
    world = cluster(on=1)
    quick = world.operation_time
    world.operation_time = lambda: 20.0  # type: ignore[method-assign]
    slow = '<primitive id="db" class="ocf" provider="heartbeat" type="Dummy"/>'
    there = '<constraints><rsc_location id="d" rsc="db" node="n2" score="INFINITY"/></constraints>'
    world.configure("constraints", there)
    world.configure("resources", SERVICES.replace("<group", f"{slow}<group"))
    world.run_until(lambda: "db_start_0" in world.hosts[2].operations, 25)
    world.run(elapsed)
    assert world.hosts[2].operations[-1] == "db_start_0" and not world.holders("db")
    world.operation_time = quick  # type: ignore[method-assign]
    return world


def lost_after_a_change() -> PerfectWorld:
    """There are no orders for the CIB as it is, and the slow start is too recent for the DC to supersede it."""
    world = starting_slowly(elapsed=0.3)
    world.configure("crm_config", FENCING.replace("x-f", "x-y").replace("stonith-enabled", "cluster-name"))
    world.run(0.1)
    lose(world, 1)
    return world


def slow_cib_managers(world: PerfectWorld, *node_ids: int, seconds: float = 0.02) -> None:
    """What these nodes write arrives later than what the DC asks."""
    request = world.cib_request

    def later(node_id: int, asked: AskCib) -> None:
        world.at(seconds if node_id in node_ids else 0.0, lambda: request(node_id, asked))

    world.cib_request = later  # type: ignore[method-assign]
