"""Controllers on a perfect network, and the messages of their clients."""

from __future__ import annotations

from tests.simulation.perfect import PerfectWorld

DUMMY = '<primitive id="{0}" class="ocf" provider="heartbeat" type="Dummy"/>'
KEY = "415:0:0:xxxxxxxx-xrsc-opxx-xcrm-resourcexxxx"


def cluster(count: int = 3, *resources: str, fencing: bool = False) -> PerfectWorld:
    """Return a settled cluster with these primitives running."""
    world = PerfectWorld(count)
    world.start(*range(1, count + 1))
    world.run_until(world.settled, 60)
    if fencing:
        world.configure(
            "crm_config",
            '<crm_config><cluster_property_set id="x"><nvpair id="x-f" name="stonith-enabled" value="true"/>'
            "</cluster_property_set></crm_config>",
        )
    if resources:
        world.configure("resources", "<resources>" + "".join(DUMMY.format(r) for r in resources) + "</resources>")
        world.run_until(lambda: world.settled() and all(world.holders(r) for r in resources), 60)
        world.run(1)
    return world


def attribute(world: PerfectWorld, name: str, attribute_name: str) -> str | None:
    found = world.cib.xpath(
        f"status/node_state[@uname='{name}']/transient_attributes//nvpair[@name='{attribute_name}']/@value"
    )
    return str(found[0]) if found else None


def envelope(task: str, system: str, *, host: str = "", data: str = "", extra: str = "") -> str:
    to = f'crm_host_to="{host}" ' if host else ""
    inner = f"<crm_xml>{data}</crm_xml>" if data else ""
    return (
        f'<message origin="t" t="crmd" subt="request" version="3.20.0" reference="r1" crm_sys_from="9_tool" {to}'
        f'crm_sys_to="{system}" crm_task="{task}" {extra}>{inner}</message>'
    )


def rsc_op(resource: str, node: str, extra: str = "") -> str:
    return (
        f'<rsc_op transition-key="{KEY}" on_node="{node}" {extra}>{DUMMY.format(resource)}'
        '<attributes crm_feature_set="3.20.0" CRM_meta_timeout="60000"/></rsc_op>'
    )
