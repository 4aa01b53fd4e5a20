"""Controllers with fencing on a perfect network, and a graph that unfences a node."""

from __future__ import annotations

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.stack.crmd.unmet_nodes import FENCE, RESOURCES


def world_of(count: int) -> PerfectWorld:
    world = PerfectWorld(count, listed=True, scheduler=decide)
    world.start(*world.machines)
    world.run_until(world.settled, 60)
    world.configure("crm_config", FENCE)
    world.configure("resources", RESOURCES)
    world.run_until(lambda: world.settled() and bool(world.holders("a")), 60)
    return world


def leader(world: PerfectWorld) -> int:
    return next(number for number, host in world.hosts.items() if host.core.ctx.is_dc)


GRAPH = """<transition_graph cluster-delay="60s" stonith-timeout="60s" failed-stop-offset="INFINITY"
 failed-start-offset="INFINITY" transition_id="3"><synapse id="0"><action_set>
<crm_event id="7" operation="stonith" operation_key="stonith-n2-{0}" on_node="n2" on_node_uuid="2"><attributes
 CRM_meta_on_node="n2" CRM_meta_on_node_uuid="2" CRM_meta_stonith_action="{0}" CRM_meta_digests_all="u:fence_scsi:1,"
 CRM_meta_digests_secure="u:fence_scsi:2,"/></crm_event></action_set><inputs/></synapse></transition_graph>"""
