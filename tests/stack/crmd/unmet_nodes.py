"""Controllers in a cluster with nodes that none of them has seen."""

from __future__ import annotations

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide

FENCE = (
    '<crm_config><cluster_property_set id="x"><nvpair id="x-f" name="stonith-enabled" value="true"/>'
    "</cluster_property_set></crm_config>"
)
RESOURCES = (
    '<resources><primitive id="F" class="stonith" type="fence_x"/>'
    '<primitive id="a" class="ocf" provider="heartbeat" type="Dummy"/></resources>'
)


def world_of(count: int = 3, absent: int = 1, *, listed: bool = True) -> PerfectWorld:
    """Return a cluster with fencing in which the last `absent` nodes have never started."""
    world = PerfectWorld(count, listed=listed, scheduler=decide)
    world.start(*range(1, count - absent + 1))
    world.run_until(world.settled, 60)
    world.configure("crm_config", FENCE)
    return world


def fenced(world: PerfectWorld) -> list[str]:
    return [target for host in world.hosts.values() for target in host.fencing]
