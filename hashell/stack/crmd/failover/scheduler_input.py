"""The CIB as it will be when a node is lost, and what may be ordered then. Pure."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.coverage.chains import Chains
from hashell.model.coverage.goingdown import build_on_none
from hashell.model.coverage.resting import count_resting
from hashell.model.document import copy_tree
from hashell.model.ids import base_name
from hashell.model.operation import PENDING
from hashell.model.operation.history import AgentTraits, forget_cured, node_history, record, was_active
from hashell.model.operation.unfinished import unfinished
from hashell.model.query import CibQuery
from hashell.model.query.agents import read_agent
from hashell.model.values import integer_of
from hashell.stack.crmd.executor.history import Resource, agent_of
from hashell.stack.crmd.executor.operations import requested
from hashell.stack.crmd.transition.graph import Action

#: Values of the meta attribute `requires` with which a resource need not wait for the fencing of a lost node.
_NEEDS_NO_FENCING = ("quorum", "nothing")
_GOING = ("stop", "demote", "migrate_to")
#: Histories of resources on nodes. Twice 1,000 take 0.05 s of the controller and 0.2 s of the scheduler for each node
#: that may be lost, and neither hears anything else meanwhile. Larger clusters have no orders.
MOST = 2000


def histories(cib: etree._Element) -> int:
    """What a question costs."""
    return len(cib.findall("status/node_state/lrm/lrm_resources/lrm_resource"))


def after_loss(cib: etree._Element, lost: int, dc: int) -> etree._Element:
    """What the controller of node `dc` will ask the scheduler when the node `lost` is gone and not fenced yet."""
    question = copy_tree(cib)
    question.set("dc-uuid", str(dc))
    question.set("have-quorum", "true")
    for state in question.iterfind(f"status/node_state[@id='{lost}']"):
        for name, value in (("in_ccm", "0"), ("crmd", "0"), ("join", "down"), ("expected", "member")):
            state.set(name, value)
        for attributes in state.findall("transient_attributes"):
            state.remove(attributes)
    build_on_none(question)
    count_resting(question)
    return question


def worth_asking(question: etree._Element) -> bool:
    """True when there is a resource that would not wait for the fencing.

    Where resources are placed by load, each that runs somewhere changes the place of others: the DC would move again
    what had been started.
    """
    configuration = question.find("configuration")
    if configuration is None:
        return False
    by_load = any(value.lower() != "default" for value in CibQuery(question).options().possible("placement-strategy"))
    pairs = configuration.iterfind(".//nvpair[@name='requires']")
    return not by_load and any(pair.get("value") in _NEEDS_NO_FENCING for pair in pairs)


def depends_on_dc(cib: etree._Element) -> bool:
    """True when a rule asks which node is DC: after the loss of the DC nobody knows that beforehand."""
    return any(True for _ in cib.iterfind("configuration//expression[@attribute='#is_dc']"))


def holders(cib: etree._Element, names: Iterable[str]) -> dict[str, set[int]]:
    """For each of these resources the ids of the nodes whose history leaves open that it runs there.

    None for fence devices and connections to Pacemaker Remote nodes, which are known by their agents: they are for the
    DC.
    """
    where: dict[str, set[int]] = {name: set() for name in names}
    for state in cib.iterfind("status/node_state"):
        for resource in state.iterfind("lrm/lrm_resources/lrm_resource"):
            nodes = where.get(resource.get("id", ""))
            special = read_agent(resource).is_fencing or read_agent(resource).is_remote
            if nodes is not None and not special and was_active(resource):
                nodes.add(integer_of(state, "id", -1))
    return where


def alone(cib: etree._Element) -> dict[int, frozenset[str]]:
    """By node id the resources that run there and on no other node: nobody else can be starting or stopping them."""
    found: dict[int, set[str]] = {}
    for name, nodes in holders(cib, _plain(cib)).items():
        if len(nodes) == 1:
            found.setdefault(next(iter(nodes)), set()).add(name)
    return {node: frozenset(names) for node, names in found.items()}


def unsteady(cib: etree._Element, pending: Iterable[Action]) -> set[tuple[str, str]]:
    """Nodes with the resources that must not be started there now, as something that they are tied to is going down.

    The scheduler takes that for running until it is down.
    """
    going = {(action.node, base_name(action.resource_id)) for action in pending if action.task in _GOING}
    going |= {(one.node, base_name(one.resource)) for one in unfinished(cib)}
    configuration = cib.find("configuration")
    chains = Chains(configuration).all() if going and configuration is not None else ()
    return {(node, id) for own, below in chains for node, name in going if name in own or name in below for id in own}


def _plain(cib: etree._Element) -> Iterator[str]:
    """The resources that are there once, and are no nodes of their own."""
    for path in ("primitive", "group/primitive"):
        for primitive in cib.iterfind(f"configuration/resources/{path}"):
            if primitive.find("meta_attributes/nvpair[@name='remote-node']") is None:
                yield primitive.get("id", "")


def mark_started(cib: etree._Element, node_id: int, name: str, request: etree._Element) -> bool:
    """Write down that this node is starting a resource; False where its history there tells of that."""
    target = next(request.iterchildren("primitive"))
    op = requested(request, target)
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
    # A start that has failed stays in the history when others follow; only its key tells whose it was.
    told = (entry for entry in known if entry.get("id") == last or entry.get("transition-key") == op.transition_key)
    starts = [entry for entry in told if entry.get("operation") == "start"]
    begins = any(entry.get("op-status") == str(int(ExecStatus.PENDING)) for entry in starts)
    if starts and not begins:
        return False
    forget_cured(known)
    if begins:
        return False
    known[:] = [entry for entry in known if entry.get("id") != last]
    known.extend(record(replace(op, result=PENDING), name, "", AgentTraits()))
    return True
