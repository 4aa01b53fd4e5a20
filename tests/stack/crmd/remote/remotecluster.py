"""A cluster whose scheduler is the policy engine, with a service on a remote node."""

from __future__ import annotations

from lxml import etree

from tests.simulation.perfect import PerfectWorld
from tests.simulation.policy import decide
from tests.simulation.remotes import RemoteMachine

OPTIONS = (
    '<crm_config><cluster_property_set id="o"><nvpair id="o1" name="stonith-enabled" value="true"/>'
    "</cluster_property_set></crm_config>"
)
DEVICE = '<primitive id="fence" class="stonith" type="fence_dummy"/>'
CONNECTION = (
    '<primitive id="r1" class="ocf" provider="pacemaker" type="remote"><instance_attributes id="r1-i">'
    '<nvpair id="r1-s" name="server" value="10.0.0.9"/></instance_attributes><operations>'
    '<op id="r1-m" name="monitor" interval="10s" timeout="20s"/><op id="r1-b" name="start" interval="0" timeout="30s"/>'
    "</operations></primitive>"
)
WITHOUT_MONITOR = CONNECTION.replace('<op id="r1-m" name="monitor" interval="10s" timeout="20s"/>', "")
SERVICE = (
    '<primitive id="d" class="ocf" provider="heartbeat" type="Dummy"><meta_attributes id="d-a">'
    '<nvpair id="d-t" name="allow-migrate" value="false"/></meta_attributes>'
    '<operations><op id="d-m" name="monitor" interval="5s"/></operations></primitive>'
)
PLACES = (
    '<constraints><rsc_location id="l1" rsc="d" node="r1" score="100"/>'
    '<rsc_location id="l2" rsc="r1" node="n1" score="50"/></constraints>'
)


def cluster(host: int = 1, connection: str = CONNECTION) -> tuple[PerfectWorld, RemoteMachine]:
    """Return three members, of which `host` connects to the remote node r1, which runs the resource d."""
    world = PerfectWorld(3, listed=True, scheduler=lambda cib, number: decide(cib, number, world.now))
    remote = world.remotes.add("r1")
    world.start(1, 2, 3)
    world.run_until(world.settled, 60)
    resources = f"<resources>{DEVICE}{connection}{SERVICE}</resources>"
    places = PLACES.replace("n1", f"n{host}")
    world.configure("configuration", f"<configuration>{OPTIONS}{resources}{places}</configuration>")
    world.run_until(lambda: bool(remote.recurring) and world.settled(), 60)
    world.run(1)
    return world, remote


def state(world: PerfectWorld) -> etree._Element:
    return world.cib.xpath("status/node_state[@uname='r1']")[0]


def records(world: PerfectWorld, node: str, resource: str) -> dict[str, tuple[str | None, str | None]]:
    path = f"status/node_state[@uname='{node}']//lrm_resource[@id='{resource}']/lrm_rsc_op"
    return {op.get("id"): (op.get("rc-code"), op.get("op-status")) for op in world.cib.xpath(path)}


def ask(world: PerfectWorld, task: str, data: str, node: int = 1) -> list[etree._Element]:
    """Return the replies that a client on a node gets. n1 is the connection host."""
    host = world.hosts[node]
    host.client_replies.clear()
    text = (
        f'<message t="crmd" subt="request" crm_sys_from="tool" crm_host_to="n{node}" crm_sys_to="crmd" '
        f'crm_task="{task}">{data}</message>'
    )
    host.do(lambda core: core.client_request("tool", etree.fromstring(text), world.now))
    world.run(0.01)
    return host.client_replies


RSC_OP = (
    '<crm_xml><rsc_op transition-key="1:0:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx" on_node="{node}" router_node="n1">'
    '<primitive id="{resource}" class="ocf" provider="{provider}" type="x"/><attributes/></rsc_op></crm_xml>'
)


def fenced(world: PerfectWorld) -> list[str]:
    return [name for host in world.hosts.values() for name in host.fencing]


def add(world: PerfectWorld, name: str, address: str) -> RemoteMachine:
    """Configure another remote node, and a resource that must be probed there."""
    machine = world.remotes.add(name)
    connection = CONNECTION.replace('"r1', f'"{name}').replace("10.0.0.9", address)
    service = SERVICE.replace('"d', '"e')
    world.configure("resources", f"<resources>{connection}{service}</resources>")
    return machine
