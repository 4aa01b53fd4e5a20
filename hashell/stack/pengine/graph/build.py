"""Construction of the transition graph: selecting its actions and emitting them as XML synapses.

See docs/protocols/scheduler-actions.md 16.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.values.scalars import integer
from hashell.stack.pengine.actions.notify import create_notifications
from hashell.stack.pengine.constructors.cluster_actions import pseudo_singleton
from hashell.stack.pengine.enums import Act, Variant
from hashell.stack.pengine.graph.xml import action_element
from hashell.stack.pengine.operations.digests import bundle_address, uses_container_host_address
from hashell.stack.pengine.order.collective_flags import action_flags
from hashell.stack.pengine.order.graph_selection import belongs_in_graph, deduplicate_inputs, should_list_input

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Action, Replica, Resource
    from hashell.stack.pengine.working_set import Step, WorkingSet


def collect_steps(ws: WorkingSet) -> None:
    """Select the actions that belong in the transition graph, each once and with its prerequisites.

    They are stored in the working set's `steps`.
    """
    ws.graph_recheck_by = ws.recheck_by
    steps = ws.steps
    for rsc in ws.resources:
        _add_resource(ws, steps, rsc)
    if any(node.is_pacemaker_remote() and node.maintenance != node.remote_maint for node in ws.nodes):
        step = pseudo_singleton(ws, "maintenance_nodes")
        step.flags |= Act.ALWAYS_IN_GRAPH
    for action in reversed(ws.actions):
        _add_action(steps, action)


def graph_element(ws: WorkingSet, transition_id: int) -> _Element:
    """Build the `<transition_graph>` XML element from the actions that the scheduler selected."""
    root = _root(ws, transition_id)
    for number, step in enumerate(ws.steps):
        root.append(_synapse(ws, number, step))
    for plan in ws.replica_plans:
        plan.add_to(root)
    return root


def _root(ws: WorkingSet, transition_id: int) -> _Element:
    root = etree.Element("transition_graph")
    root.set("cluster-delay", ws.options.get("cluster-delay", "60s"))
    root.set("fencing-timeout" if ws.renamed else "stonith-timeout", ws.options.get("stonith-timeout", "60s"))
    root.set("failed-stop-offset", "INFINITY")
    root.set("failed-start-offset", "INFINITY" if ws.start_failure_fatal else "1")
    limit = ws.options.get("batch-limit", "0")
    if limit != "0" or not ws.renamed:
        root.set("batch-limit", limit)
    root.set("transition_id", str(transition_id))
    limit = ws.options.get("migration-limit", "-1")
    if limit.strip().lstrip("+").isdigit() and integer(limit) > 0:
        root.set("migration-limit", limit)
    if ws.graph_recheck_by > 0:
        root.set("recheck-by", str(ws.graph_recheck_by))
    return root


def _add_resource(ws: WorkingSet, steps: list[Step], rsc: Resource) -> None:
    if rsc.variant == Variant.CLONE:
        for action in reversed(list(rsc.actions)):
            action_flags(action, None)
        create_notifications(ws, rsc)
        for instance in rsc.children:
            _add_resource(ws, steps, instance)
    elif rsc.variant == Variant.BUNDLE:
        _add_bundle(ws, steps, rsc)
        return
    for action in reversed(list(rsc.actions)):
        _add_action(steps, action)
    for child in rsc.children:
        _add_resource(ws, steps, child)


def _add_bundle(ws: WorkingSet, steps: list[Step], bundle: Resource) -> None:
    if bundle.bundle.child is not None:
        _add_resource(ws, steps, bundle.bundle.child)
    for replica in bundle.bundle.replicas:
        _fix_address(ws, replica)
        for part in (replica.ip, replica.container, replica.remote):
            if part is not None:
                _add_resource(ws, steps, part)


def _fix_address(ws: WorkingSet, replica: Replica) -> None:
    """Replace "#uname" in a bundle connection's address with the node that its container was assigned to."""
    remote = replica.remote
    if remote is None or not uses_container_host_address(ws, remote):
        return
    address = bundle_address(remote)
    if address is None:
        return
    for nvpair in remote.xml.iter("nvpair"):
        if nvpair.get("name") == "addr" and nvpair.get("value") == "#uname":
            nvpair.set("value", address)
    table = remote.parameter_cache.get("")
    if table is not None:
        table["addr"] = address


def _add_action(steps: list[Step], action: Action) -> None:
    deduplicate_inputs(action)
    if action.flags & Act.ADDED_TO_GRAPH or not belongs_in_graph(action):
        return
    action.flags |= Act.ADDED_TO_GRAPH
    inputs: list[Action] = []
    for relation in action.before:
        if should_list_input(action, relation):
            relation.graphed = True
            inputs.append(relation.action)
    steps.append((action, inputs))


def _synapse(ws: WorkingSet, number: int, step: Step) -> _Element:
    action, inputs = step
    synapse = etree.Element("synapse", id=str(number))
    priority = max(action.rsc.priority if action.rsc is not None else 0, action.priority)
    if priority > 0:
        synapse.set("priority", str(priority))
    actions = etree.SubElement(synapse, "action_set")
    actions.append(action_element(ws, action, short=False))
    triggers = etree.SubElement(synapse, "inputs")
    for first in inputs:
        trigger = etree.SubElement(triggers, "trigger")
        trigger.append(action_element(ws, first, short=True))
    return synapse
