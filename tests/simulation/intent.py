"""What a configuration asks of each service. It is read from the XML, so that it does not rely on the scheduler."""

from __future__ import annotations

from collections.abc import Collection

from lxml import etree

from hashell.model.data_records import DRBD_BAN_PREFIX
from tests.simulation.sites import TICKET, TICKETED, list_related


def _list_objects(cib: etree._Element, resource: str) -> list[etree._Element]:
    """Return the resources and the administrator's constraints that make up a resource's service."""
    objects = cib.xpath("configuration/resources/* | configuration/constraints/*")
    own = (each for each in objects if resource in list_related(each.get("rsc") or each.get("then") or each.get("id")))
    return [each for each in own if not each.get("id").startswith(DRBD_BAN_PREFIX)]


def _has_setting(cib: etree._Element, resource: str, test: str) -> bool:
    return any(each.xpath(f".//nvpair[{test}]") for each in _list_objects(cib, resource))


def summarize(cib: etree._Element, resource: str) -> list[str]:
    """Return the settings of a resource's service, without their ids and their order."""
    elements = (element for each in _list_objects(cib, resource) for element in each.iter())
    settings = [" ".join(sorted(f"{key}={value}" for key, value in each.items() if key != "id")) for each in elements]
    return [*sorted(filter(None, settings)), str(resource == TICKETED and holds_ticket(cib))]


def holds_ticket(cib: etree._Element) -> bool:
    return bool(cib.xpath(f"status/tickets/*[@id='{TICKET}' and @granted='true' and not(@standby='true')]"))


def list_nodes_in(cib: etree._Element, mode: str) -> list[str]:
    """Return the nodes that are in `standby` or `maintenance`."""
    pair = f"nvpair[@name='{mode}'][@value='on' or @value='true']"
    return cib.xpath(f"(configuration/nodes/node | status/node_state)[.//{pair}]/@uname")


def is_unmanaged(cib: etree._Element, resource: str) -> bool:
    """Return whether the whole cluster, or a part of the resource's service, is in maintenance or unmanaged."""
    if cib.xpath("configuration/crm_config//nvpair[@name='maintenance-mode'][@value='true']"):
        return True
    return _has_setting(cib, resource, "@name='is-managed' and @value='false' or @name='maintenance' and @value='true'")


def list_allowed_nodes(cib: etree._Element, resource: str, nodes: Collection[str]) -> list[str]:
    """Return those of the nodes on which the configuration lets the resource's service start."""
    banned = [each.get("node") for each in _list_objects(cib, resource) if each.get("score") == "-INFINITY"]
    excluded = {*banned, *list_nodes_in(cib, "standby"), *list_nodes_in(cib, "maintenance")}
    return [name for name in nodes if name not in excluded]


def explain_stop(cib: etree._Element, resource: str) -> str:
    """Return why the configuration keeps a resource's service from running on any node, or ''."""
    if not {*list_related(resource)} <= {*cib.xpath("configuration/resources//primitive/@id")}:
        return "a part of it is deleted"
    if _has_setting(cib, resource, "@name='target-role' and (@value='Stopped' or @value='Unpromoted')"):
        return "its target role stops it"
    if resource == TICKETED and not holds_ticket(cib):
        return "its ticket is not granted"
    return "it is unmanaged" if is_unmanaged(cib, resource) else ""
