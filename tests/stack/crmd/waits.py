"""Resources and options that make the DC wait, and the query for its reasons."""

from __future__ import annotations

from hashell.model.wait_reasons import WAITS, Wait, decode_waits
from hashell.stack.wire.pacemaker.envelope import Envelope
from tests.simulation.perfect import PerfectWorld
from tests.simulation.sites import pairs

DUMMY = '<primitive id="{}" class="ocf" provider="heartbeat" type="Dummy"/>'
DATABASE = (
    f'<clone id="db"><meta_attributes id="m">{pairs("m", promotable="true")}</meta_attributes>{DUMMY.format("pg")}'
    '</clone><primitive id="power" class="stonith" type="fence_power"/>'
)


def set_options(world: PerfectWorld, **options: str) -> None:
    properties = f'<cluster_property_set id="o">{pairs("o", **options)}</cluster_property_set>'
    world.configure("crm_config", f"<crm_config>{properties}</crm_config>")


def ask_dc(world: PerfectWorld, user: str = "root") -> tuple[Wait, ...]:
    """Return the waits as a client on n1, which is not the DC, receives them."""
    request = Envelope(task="ping", reference="r", sys_from="client", sys_to="dc").element(None)
    request.attrib.update({WAITS: "true", "crm_user": user})
    world.hosts[1].do(lambda core: core.client_request("client", request, world.now))
    world.run(0.01)
    return decode_waits(world.hosts[1].client_replies.pop())
