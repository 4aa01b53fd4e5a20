"""Scheduler inputs for computing a failover in advance, before a node is actually lost. No I/O.

This module also determines which resources such a precomputed failover plan may start.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.fencing_lease_policy.chains import Chains
from hashell.model.fencing_lease_policy.pending_stops import avoid_stopping_instances
from hashell.model.fencing_lease_policy.promotion_guard import count_promoted_in_maintenance
from hashell.model.operation import PENDING
from hashell.model.operation.history import AgentTraits, drop_resolved_failure, node_history, record, was_active
from hashell.model.operation.unfinished import find_unfinished_operations
from hashell.model.query import CibQuery
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import ExecStatus
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.executor.history import Resource, agent_of
from hashell.stack.crmd.executor.node_executor import parse_operation_request
from hashell.stack.crmd.graph.in_flight import InFlightTable, SentAction

#: Values of the meta attribute `requires` with which a resource need not wait for the fencing of a lost node.
_NEEDS_NO_FENCING = ("quorum", "nothing")
_GOING = ("stop", "demote", "migrate_to")


def simulate_node_loss(cib: etree._Element, lost: int, dc: int) -> etree._Element:
    """Return the scheduler input that the given DC would use after a node is lost but before it is fenced."""
    question = copy_tree(cib)
    question.set("dc-uuid", str(dc))
    question.set("have-quorum", "true")
    for state in question.iterfind(f"status/node_state[@id='{lost}']"):
        for name, value in (("in_ccm", "0"), ("crmd", "0"), ("join", "down"), ("expected", "member")):
            state.set(name, value)
        for attributes in state.findall("transient_attributes"):
            state.remove(attributes)
    avoid_stopping_instances(question)
    count_promoted_in_maintenance(question)
    return question


def is_worth_planning(question: etree._Element) -> bool:
    """Return whether it is worth computing a failover plan from this scheduler input.

    At least one resource must be allowed to start without fencing. In addition, `placement-strategy` must be `default`.
    With utilization-based placement, each started resource affects where the others go, so the DC would move resources
    again after the plan had started them.
    """
    configuration = question.find("configuration")
    if configuration is None:
        return False
    by_load = any(value.lower() != "default" for value in CibQuery(question).options().possible("placement-strategy"))
    pairs = configuration.iterfind(".//nvpair[@name='requires']")
    return not by_load and any(pair.get("value") in _NEEDS_NO_FENCING for pair in pairs)


def depends_on_dc(cib: etree._Element) -> bool:
    """Return whether a rule uses `#is_dc`, whose value after the loss of the DC is unpredictable."""
    return cib.find("configuration//expression[@attribute='#is_dc']") is not None


def find_active_nodes(cib: etree._Element, names: Iterable[str]) -> dict[str, set[int]]:
    """Map each named resource to the ids of the nodes on which its operation history shows it may be active.

    Fence devices and Pacemaker Remote connections get an empty set. They are recovered by a normal transition, not by a
    precomputed failover plan.
    """
    where: dict[str, set[int]] = {name: set() for name in names}
    for state in cib.iterfind("status/node_state"):
        for resource in state.iterfind("lrm/lrm_resources/lrm_resource"):
            nodes = where.get(resource.get("id", ""))
            special = read_agent(resource).is_fencing or read_agent(resource).is_remote
            if nodes is not None and not special and was_active(resource):
                nodes.add(integer_of(state, "id", -1))
    return where


def find_exclusive_resources(cib: etree._Element) -> dict[int, frozenset[str]]:
    """Map each node id to the uncloned primitives that are active on that node and nowhere else.

    If that node is lost, failing these resources over cannot collide with a start or stop on another node.
    """
    found: dict[int, set[str]] = {}
    for name, nodes in find_active_nodes(cib, _iter_plain_primitives(cib)).items():
        if len(nodes) == 1:
            found.setdefault(next(iter(nodes)), set()).add(name)
    return {node: frozenset(names) for node, names in found.items()}


def find_unsafe_starts(cib: etree._Element, in_flight: InFlightTable) -> set[tuple[str, str]]:
    """Return the (node, resource) pairs that must not start because a related resource is stopping there.

    Resources are related if they are in one dependency chain, such as a group, or if the chain depends on the stopping
    clone. The scheduler would allow these starts, because it considers a resource running until its stop completes.

    `in_flight` supplies the stops that this DC ordered. `cib` supplies the operations that were already running when
    their node joined.
    """
    going = {(sent.node, base_name(sent.resource)) for sent in in_flight[SentAction].values() if sent.task in _GOING}
    going |= {(one.node, base_name(one.resource)) for one in find_unfinished_operations(cib)}
    configuration = cib.find("configuration")
    chains = Chains(configuration).all() if going and configuration is not None else ()
    return {(node, id) for own, below in chains for node, name in going if name in own or name in below for id in own}


def _iter_plain_primitives(cib: etree._Element) -> Iterator[str]:
    """Yield the ids of the primitives that are neither cloned, bundled nor guest nodes."""
    for path in ("primitive", "group/primitive"):
        for primitive in cib.iterfind(f"configuration/resources/{path}"):
            if primitive.find("meta_attributes/nvpair[@name='remote-node']") is None:
                yield primitive.get("id", "")


def mark_started(cib: etree._Element, node_id: int, name: str, request: etree._Element) -> bool:
    """Add a pending start to a node's operation history in a CIB, and return whether it was added.

    It is not added if the start is already recorded or the node has no status entry.
    """
    target = next(request.iterchildren("primitive"))
    op = parse_operation_request(request, target)
    resource = Resource(op.resource, agent_of(target))
    state = next(cib.iterfind(f"status/node_state[@id='{node_id}']"), None)
    if state is None:
        return False
    known = next((entry for entry in state.iter("lrm_resource") if entry.get("id") == op.resource), None)
    if known is None:
        known = resource.element()
        resources = state.find("lrm/lrm_resources")
        if resources is None:
            state.append(node_history(str(node_id), name, "", known)[0])
        else:
            resources.append(known)
    last = f"{op.resource}_last_0"
    # A failed start stays in the history after later ones, and only its transition key identifies it.
    told = (entry for entry in known if entry.get("id") == last or entry.get("transition-key") == op.transition_key)
    starts = [entry for entry in told if entry.get("operation") == "start"]
    begins = any(entry.get("op-status") == str(int(ExecStatus.PENDING)) for entry in starts)
    if starts and not begins:
        return False
    drop_resolved_failure(known)
    if begins:
        return False
    known[:] = [entry for entry in known if entry.get("id") != last]
    known.extend(record(replace(op, result=PENDING), name, "", AgentTraits()))
    return True
