"""Identifies CIB settings that are made at run time rather than declared in configuration files.

Examples are `target-role`, maintenance mode, and the constraints that `move` and `ban` create.
"""

from __future__ import annotations

from collections.abc import Iterator
from copy import deepcopy

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.declarative_config.comparison import compute_signature
from hashell.grammar.id_store import IdStore
from hashell.model.cib.secret_references import list_bans
from hashell.model.data_records import DRBD_BAN_PREFIX
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES, SET_BY_CLUSTER
from hashell.model.query import CibQuery
from hashell.model.values.scalars import boolean
from hashell.model.workloads import profile_of

OPERATOR_META = ("target-role", "is-managed", "maintenance")
#: Each new DC overwrites these, taking the cluster's name from corosync.conf.
DAEMON_PROPERTIES = (*SET_BY_CLUSTER, "cluster-name")
RUNTIME_PROPERTIES = (*DAEMON_PROPERTIES, "maintenance-mode", "stop-all-resources")
#: The utilization attributes that these agents set on their own resource, unless autoset_utilization_NAME is false.
_AGENT_UTILIZATION = {"ocf:heartbeat:Xen": ("cpu", "hv_memory")}


def is_runtime_option(block: Element, name: str) -> bool:
    """Return whether a cluster property or default is one that operators, daemons or agents set at run time.

    Unknown properties are assumed to be set by resource agents.
    """
    if block.tag != "cluster_property_set":
        return name in OPERATOR_META
    return name in RUNTIME_PROPERTIES or NEWER_NAMES.get(name, name) not in PROPERTIES


def list_agent_utilization(query: CibQuery, primitive: Element) -> list[str]:
    """Return the names of the utilization attributes that a resource's agent sets by itself."""
    agent, parameters = query.agent(primitive), query.parameters(primitive)
    names = _AGENT_UTILIZATION.get(agent.spec) or profile_of(agent).utilization
    return [name for name in names if boolean(parameters.get(f"autoset_utilization_{name}")) is not False]


def list_runtime_constraints(cib: Element) -> list[Element]:
    """Return the location constraints that were created at run time rather than by configuration files.

    These are the constraints of the `move` and `ban` commands and of DRBD's fence-peer handler. They also include the
    bans that hashell adds when a node lacks a resource's secret.
    """
    locations = cib.iterfind("configuration/constraints/rsc_location")
    return [each for each in locations if each.get("id", "").startswith(("cli-", DRBD_BAN_PREFIX))] + list_bans(cib)


def find_lost_constraints(before: Element, after: Element) -> Iterator[tuple[str, list[str]]]:
    """Find the constraints created at run time, such as bans, that vanish with a deleted group or clone.

    Yield (constraint id, primitive ids). The primitives are the former members that still exist and have lost the
    constraint. DRBD's ban is never lost in this way, because it passes to the new clone.
    """
    remaining = {
        each.get("id") for path in ("resources//*", "constraints/*") for each in after.iterfind(f"configuration/{path}")
    }
    deleted = {
        e.get("id"): e for e in before.iterfind("configuration/resources//*[@id]") if e.get("id") not in remaining
    }
    for constraint in list_runtime_constraints(before):
        container = deleted.get(constraint.get("rsc"))
        ident = constraint.get("id", "")
        if container is None or ident in remaining or ident.startswith(DRBD_BAN_PREFIX):
            continue
        if members := [each.get("id", "") for each in container.iter("primitive") if each.get("id") in remaining]:
            yield ident, members


def list_volatile_pairs(cib: Element) -> list[Element]:
    """Return the nvpairs that change without any user's action: promotion scores and the daemons' properties."""
    properties = cib.iterfind("configuration/crm_config/*/nvpair")
    of_nodes = cib.iterfind("configuration/nodes/node/instance_attributes/nvpair")
    return [
        *(pair for pair in properties if pair.get("name") in SET_BY_CLUSTER),
        *(pair for pair in of_nodes if pair.get("name", "").startswith("master-")),
    ]


def find_matching_set(owner: Element, block: Element) -> Element | None:
    """Find an object's attribute set with the same type, rules, score and id-ref as a given set, or None."""

    def list_conditions(each: Element) -> list[str | None]:
        return [each.get("score"), each.get("id-ref"), *map(compute_signature, each.findall("rule"))]

    found = [each for each in owner.findall(block.tag) if list_conditions(each) == list_conditions(block)]
    return min(found, key=lambda each: each.get("id") != block.get("id"), default=None)


def carry_over(pair: Element, owner: Element, ids: IdStore) -> None:
    """Copy an nvpair from the old CIB into an object of the new CIB, creating an attribute set if needed.

    The copy keeps its XML id unless that id is taken. This matters because a rolling upgrade uses the id to recognize
    the settings that it made. It also keeps its position, so that an object that is otherwise the same does not change.
    """
    block = next(pair.iterancestors())
    parent, added, position = find_matching_set(owner, block), deepcopy(pair), block.index(pair)
    if parent is None:
        parent, added, position = owner, deepcopy(block), next(block.iterancestors()).index(block)
        added[:] = [*added.findall("rule"), deepcopy(pair)]
    for element in added.iter(etree.Element):
        if ident := element.get("id"):
            element.set("id", ids.new(ident))
    parent.insert(position, added)
