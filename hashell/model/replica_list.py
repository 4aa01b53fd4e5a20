"""The CIB's lists of current replicas: for each clone with one primary, the nodes that may be promoted. No I/O.

A list is a cluster property that is named after the clone's primitive, so it outlasts a renaming of the clone. A second
property names the primary until it has stopped in an orderly way. A bundle's list names its bundle nodes, and a third
property the host of each. See docs/internals/replicas.md.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterable, Mapping
from typing import NamedTuple

from lxml import etree

from hashell.model import election
from hashell.model.cib.node_kinds import list_bundle_nodes
from hashell.model.query import CibQuery
from hashell.model.release import HASHELL_MARKER
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import boolean, integer

#: The `dc-version` of a DC that maintains the lists. Under any other, they are void.
DC_VERSION = f"3.0.0-{HASHELL_MARKER}.2"
#: The meta attribute that turns a clone's list off. Its primitives inherit it.
TRACK_REPLICAS = "track-replicas"
SET_ID = "hashell-replicas"
PREFIX = "current-replicas-"
PRIMARY_PREFIX = "current-primary-"
HOSTS_PREFIX = "current-hosts-"
SET_PATH = f"/cib/configuration/crm_config/cluster_property_set[@id='{SET_ID}']"
#: The element in the status section that shows that a DC with quorum has maintained the lists without a gap.
UPKEEP_TAG = "replica_upkeep"
#: The element in the status section with the list from before a gap, until the nodes in that list have been probed.
FORMER_TAG = "former_replicas"
_NO_NODE = "-"  # the crm language has no empty property
_PLAN_TAG = "replica_list"


def read_lists(cib: etree._Element) -> dict[str, str]:
    """Return each list by the id of its primitive, as node names separated by spaces. Void lists are omitted."""
    return _read_pairs(cib, PREFIX)


def read_primaries(cib: etree._Element) -> dict[str, str]:
    """Return the node of each primary that has not stopped in an orderly way, by the id of its primitive."""
    return _read_pairs(cib, PRIMARY_PREFIX)


def read_hosts(cib: etree._Element, resource: str) -> dict[str, str]:
    """Return by bundle node the host whose directories have the data of that replica."""
    return dict(word.partition("=")[::2] for word in _read_pairs(cib, HOSTS_PREFIX).get(resource, "").split())


def format_hosts(hosts: Mapping[str, str]) -> str:
    return " ".join(f"{node}={host}" for node, host in sorted(hosts.items()))


def add_hosted_nodes(cib: etree._Element, resource: str, hosts: Collection[str]) -> set[str]:
    """Return some hosts together with the bundle nodes that keep a primitive's data on them."""
    return {*hosts, *(node for node, host in read_hosts(cib, resource).items() if host in hosts)}


def read_former_list(cib: etree._Element, resource: str) -> str:
    """Return the list that a primitive had before a gap, or "" once all its nodes are probed."""
    return next(
        (each.get("nodes", "") for each in cib.iterfind(f"status/{FORMER_TAG}") if each.get("id") == resource), ""
    )


def _read_pairs(cib: etree._Element, prefix: str) -> dict[str, str]:
    pairs = cib.findall(f"configuration/crm_config/cluster_property_set[@id='{SET_ID}']/nvpair")
    version = cib.find("configuration/crm_config/*/nvpair[@name='dc-version']") if pairs else None
    if version is None or version.get("value") != DC_VERSION:
        return {}
    values = {pair.get("name", ""): pair.get("value", "") for pair in pairs}
    return {name.removeprefix(prefix): value for name, value in values.items() if name.startswith(prefix)}


def find_current_nodes(cib: etree._Element, resource: str) -> tuple[str, list[str]] | None:
    """Return the primitive that names the list of a clone or its member, and the listed nodes.

    Return None if no list is in force. The record of an electing agent counts as a list.
    """
    lists, query = read_lists(cib), CibQuery(cib)
    has_elections = cib.find(f"configuration/crm_config/*[@id='{election.SET_ID}']") is not None
    clone = find_clone(cib, resource) if lists or has_elections else None
    if clone is None or not has_one_primary(query, clone):
        return None
    primitives = {each.get("id", ""): each for each in clone.iter("primitive")}
    for name in primitives:
        if record := election.read_record(cib, name):
            return name, sorted(record.members)
    if any(boolean(v) is False for each in primitives.values() for v in query.meta(each).possible(TRACK_REPLICAS)):
        return None
    return next(((name, split_nodes(lists[name])) for name in primitives if name in lists), None)


def has_one_primary(query: CibQuery, clone: etree._Element) -> bool:
    """Return whether a clone or bundle has one primary among several interchangeable instances."""
    if clone.tag == "bundle":
        settings = next(clone.iterchildren("docker", "podman", "rkt"), clone)
        primaries = integer(settings.get("promoted-max") or settings.get("masters"))
        return primaries == 1 and integer(settings.get("replicas")) > 1 >= integer(settings.get("replicas-per-host"))
    if not query.is_promotable(clone):
        return False
    meta = query.meta(clone)
    is_unique = meta.flag("globally-unique", default=integer(meta.get("clone-node-max")) > 1)
    primaries = integer(meta.get("promoted-max") or meta.get("master-max"), 1)
    return primaries == 1 and integer(meta.get("clone-max"), 2) > 1 and not is_unique


def has_outdated_replica(cib: etree._Element, resource: str) -> bool:
    """Return whether a clone's list is in force, and lacks a cluster node that has room for a replica."""
    found, clone = find_current_nodes(cib, resource), find_clone(cib, resource)
    if found is None or clone is None:
        return False
    _, listed = found
    if clone.tag == "bundle":
        return any(node.name not in listed for node in list_bundle_nodes(clone))
    nodes = [node.get("uname") for node in cib.iterfind("configuration/nodes/node") if node.get("type") != "remote"]
    most = integer(CibQuery(cib).meta(clone).get("clone-max"), len(listed) + 1)
    return len(listed) < most and any(node not in listed for node in nodes)


def has_listed_replica(cib: etree._Element, resource: str) -> bool:
    """Return False if a list is in force that names only bundle nodes which the resource does not have."""
    found, top = find_current_nodes(cib, resource), find_clone(cib, resource)
    if found is None or top is None:
        return True
    if top.tag != "bundle":
        return read_hosts(cib, found[0]).keys().isdisjoint(found[1])
    return any(node.name in found[1] for node in list_bundle_nodes(top))


def find_clone(cib: etree._Element, resource: str) -> etree._Element | None:
    tops = (top for top in cib.iterfind("configuration/resources/*") if top.tag in ("clone", "master", "bundle"))
    return next((top for top in tops if any(each.get("id") == resource for each in top.iter())), None)


def format_nodes(nodes: Iterable[str], first: str = "") -> str:
    """Return the value of a list with these nodes, which begins with `first` if that is among them."""
    return " ".join(sorted(set(nodes), key=lambda node: (node != first, node))) or _NO_NODE


def split_nodes(value: str) -> list[str]:
    """Return the nodes in the value of a list."""
    return [] if value == _NO_NODE else value.split()


def build_pair(name: str, value: str) -> etree._Element:
    """Build a property's `<nvpair>`, with the id that the crm language would give it."""
    return etree.Element("nvpair", id=f"{SET_ID}-{name}", name=name, value=value)


def build_section(name: str, value: str) -> etree._Element:
    """Build the `<crm_config>` that sets a property when it is merged into the CIB."""
    section = etree.Element("crm_config")
    etree.SubElement(section, "cluster_property_set", id=SET_ID).append(build_pair(name, value))
    return section


def build_path(name: str, value: str) -> str:
    """Return an XPath that matches a property only while it has this value."""
    return f"{SET_PATH}/nvpair[@name={xpath_literal(name)}][@value={xpath_literal(value)}]"


class ListPlan(NamedTuple):
    """The scheduler's instructions to the DC for one list, which are part of the transition graph."""

    resource: str
    stored: str | None  #: the list in the scheduler's input, or None if there is none
    wanted: str | None  #: the list from the start of the transition
    primitives: tuple[str, ...] = ()  #: all those of the clone
    primary: str = ""  #: the node that stays promoted throughout the transition
    lost: tuple[str, ...] = ()  #: the listed standbys on unclean nodes, to remove when their fencing is not held
    outdated_primaries: tuple[str, ...] = ()  #: the unlisted nodes on which a probe has found a primary
    assigned: tuple[str, ...] = ()  #: the nodes that have an instance after the transition
    needs_commit: bool = True  #: false if `requires` lets a promotion do without fencing
    candidates: tuple[str, ...] = ()  #: the nodes to add once the `checks` have succeeded
    checks: tuple[int, ...] = ()  #: ids of monitor actions
    needs_review: bool = False  #: the list may have to change again after the transition
    starts_with_primary: bool = False  #: the list names the node of the latest promotion first
    misplaced_score: tuple[str, ...] = ()  #: a node attribute's name, its value, any node to take it from, its new node
    stored_primary: str = ""  #: the recorded primary in the scheduler's input
    wanted_primary: str = ""  #: the recorded primary from the start of the transition
    records_primary: bool = False  #: false if the agent itself knows which replica ran last
    stored_former: str = ""  #: the list from before a gap, in the scheduler's input
    wanted_former: str = ""  #: that list from the start of the transition
    has_upkeep: bool = False  #: the scheduler's input has the element `UPKEEP_TAG`
    asking: tuple[str, ...] = ()  #: the nodes whose executor asks its server
    stored_hosts: str = ""  #: the hosts of a bundle's replicas, in the scheduler's input
    wanted_hosts: str = ""  #: those from the start of the transition
    may_change: bool = True  #: false without quorum

    def add_to(self, graph: etree._Element) -> None:
        etree.SubElement(graph, _PLAN_TAG, id=self.resource, plan=json.dumps(self._asdict()))

    @classmethod
    def read_all(cls, graph: etree._Element) -> list[ListPlan]:
        """Return the plans in a `<transition_graph>`. Raises ValueError or TypeError."""
        return [cls(**json.loads(each.get("plan", ""))) for each in graph.iterchildren(_PLAN_TAG)]
