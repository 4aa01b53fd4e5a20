"""The CIB of a two-node cluster in which one node may start alone."""

from __future__ import annotations

from lxml import etree

from hashell.model.quorum.survivor_record import Evidence, SurvivorRecord

HOLDER = SurvivorRecord(Evidence.FENCED, 1000, True, 0, 7)
DEVICE = '<primitive id="power" class="stonith" type="fence_ipmilan"/>'
DRBD = '<primitive id="disk" class="ocf" provider="linbit" type="drbd"/>'


def pairs(tag: str, id: str, values: dict[str, str]) -> str:
    entries = "".join(f'<nvpair id="{id}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())
    return f'<{tag} id="{id}">{entries}</{tag}>'


def build_cib(mode: str, resources: str = "", options: dict[str, str] | None = None, node: str = "") -> etree._Element:
    properties = pairs("cluster_property_set", "cib-bootstrap-options", {"start-alone": mode, **(options or {})})
    return etree.fromstring(
        f'<cib admin_epoch="0" epoch="7" num_updates="0"><configuration><crm_config>{properties}</crm_config>'
        f'<nodes><node id="1" uname="a"/><node id="2" uname="b">{node}</node></nodes>'
        f"<resources>{DEVICE}{resources}</resources><constraints/></configuration><status/></cib>"
    )
