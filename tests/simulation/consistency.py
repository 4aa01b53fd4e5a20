"""Checks for a stable cluster: the CIB matches the running resources, and all attribute managers agree."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.values.scalars import integer
from hashell.stack.election.state_machine import ElectionState
from tests.simulation.sites import REPLICATED

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster

_AT_WORK = {("monitor", "8"), *((task, "0") for task in ("start", "migrate_from", "monitor", "demote", "promote"))}
MARK = "mark"  #: the cluster option, and the attribute of nodes, that users change


def find_inconsistency(cluster: Cluster, resources: Collection[str]) -> str:
    """Return the first inconsistency, or ''."""
    cib = cluster.nodes[1].processes["cib"].core.document
    for resource in resources:
        holders = cluster.holders(resource)
        if sorted(holders) != (recorded := sorted(_recorded(cib, resource))):
            return f"{resource} runs on {holders}, and according to the CIB on {recorded}"
    primaries = [node.name for node in cluster.nodes.values() if node.machine.replica.primary]
    if REPLICATED in resources and primaries != cluster.holders("b"):
        return f"the primary is on {primaries}, and its address on {cluster.holders('b')}"
    for node in cluster.nodes.values():
        known = node.processes["lrmd"].core.resources
        for resource in node.machine.active:
            if resource in resources and not (resource in known and known[resource].recurring()):
                return f"nobody looks after {resource} on {node.name}"
        for address in node.machine.filter.addresses:
            if not node.machine.filter.speaks(address):
                return f"nobody hears {address} of {node.name}"
        if silent := node.processes["membership"].leases()[1]:
            return f"{node.name} takes the nodes {sorted(silent)} for silent, which are here"
    return find_attribute_difference(cluster)


def find_attribute_difference(cluster: Cluster) -> str:
    """Return a difference between the running attribute managers and the CIB, or ''."""
    here = [node for node in cluster.nodes.values() if node.up]
    if late := [node.name for node in here if "attrd" not in node.processes or not node.processes["attrd"].ready]:
        return f"the attribute managers of {late} have not begun"
    managers = {node.name: node.processes["attrd"].core for node in here}
    writers = [name for name, core in managers.items() if core.election.state is ElectionState.WON]
    if len(writers) > 1:
        return f"{writers} write the attributes"
    tables = {name: _attributes(core) for name, core in managers.items()}
    first = tables[here[0].name]
    for name, table in tables.items():
        if table != first:
            return (
                f"{here[0].name} and {name} differ in the attributes {sorted(set(table.items()) ^ set(first.items()))}"
            )
    if gone := sorted(host for name, host in first if name == MARK and host not in managers):
        return f"the attributes of {gone}, which is down, are not forgotten"
    written = {
        (MARK, state.get("uname", "")): pair.get("value", "")
        for state in here[0].processes["cib"].core.document.iterfind("status/node_state")
        for pair in state.iterfind(f"transient_attributes//nvpair[@name='{MARK}']")
    }
    if written != (known := {key: text for key, text in first.items() if key[0] == MARK}):
        return f"the CIB has the attributes {written} and not {known}"
    return ""


def _recorded(cib: etree._Element, resource: str) -> Iterator[str]:
    """Yield the nodes where the last non-recurring operation records the resource as active."""
    for state in cib.iterfind("status/node_state"):
        history = f"lrm/lrm_resources/lrm_resource[@id='{resource}']"
        records = state.xpath(f"{history}/*[@id='{resource}_last_0' or @operation='migrate_from']")
        last = max(records, key=lambda record: integer(record.get("call-id")), default={})
        if last.get("op-status") == "0" and (last.get("operation"), last.get("rc-code")) in _AT_WORK:
            yield state.get("uname", "")


def _attributes(manager) -> dict[tuple[str, str], str]:  # type: ignore[no-untyped-def]
    """Return the values by attribute and node."""
    found = ((attribute.name, value) for attribute in manager.table for value in attribute.values.values())
    return {(name, value.host): value.text for name, value in found if value.text is not None}


def mark(cluster: Cluster) -> int:
    """Return the number of the last user change in the CIB."""
    cib = cluster.nodes[1].processes["cib"].core.document
    pair = cib.find(f"configuration/crm_config//nvpair[@name='{MARK}']")
    return integer(pair.get("value")) if pair is not None else 0
