"""Probes: one-time monitors that detect where resources are active (docs/protocols/scheduler-actions.md 10.10)."""

from __future__ import annotations

from itertools import product
from typing import TYPE_CHECKING

from hashell.model.result_codes import OcfCode
from hashell.stack.pengine.actions.remote import remote_state
from hashell.stack.pengine.constructors.fencing_actions import fence_node, fencing_op, order_vs_unfencing
from hashell.stack.pengine.constructors.orderings import new_ordering
from hashell.stack.pengine.constructors.resource_actions import newest_action, op_key, rsc_op
from hashell.stack.pengine.enums import Act, ProbeMode, Rel, Role, Variant
from hashell.stack.pengine.resource_queries import ASSIGNED, instance_number, is_known_on, single_location

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def schedule_probes(ws: WorkingSet) -> None:
    """Probe every resource on every node where its state is not known yet."""
    for node in ws.nodes:
        if not node.online:
            if _failed_remote(node):
                fence_node(ws, node, "the connection is unrecoverable", False)
            continue
        if node.unclean or not node.probes_allowed:
            continue
        for rsc in ws.resources:
            create_probe(ws, rsc, node)


def probe_possibly_active(ws: WorkingSet) -> None:
    """Probe each resource wherever it may be active without a history, even if probes are disabled there."""
    for node in ws.nodes:
        _order_after_launcher(ws, node)
    nodes = [node for node in ws.nodes if node.online and not node.unclean]
    erased = [probe for node in nodes for instances in node.erased_rsc if (probe := _force_probe(ws, instances, node))]
    for node in nodes:
        for instances in node.unreported_rsc:
            if (probe := _force_probe(ws, instances, node)) is None:
                continue
            # A migration can still deliver the resource until its source has been fenced or has answered a probe.
            for first in (*list_fencings(ws), *(each for each in erased if each.rsc in instances)):
                new_ordering(ws, first, probe, Rel.ORDERED | Rel.UNRUNNABLE_FIRST_BLOCKS)


def _order_after_launcher(ws: WorkingSet, node: Node) -> None:
    """Make what may be active inside a guest node wait for the probes and the stop of its container or VM."""
    launcher = node.remote.launcher if node.remote is not None else None
    if launcher is None:
        return
    for instances in (*node.erased_rsc, *node.unreported_rsc):
        for first, then in product(("monitor", "stop"), ("start", "promote")):
            new_ordering(ws, (launcher, first), (instances[0].top(), then), Rel.ORDERED)


def list_fencings(ws: WorkingSet) -> list[Action]:
    """Return the fencing actions of unclean nodes, without the DC's own, which comes last in a transition."""
    nodes = (node for node in ws.nodes if node.unclean and node is not ws.dc_node and not node.is_guest())
    return [fencing_op(ws, node) for node in nodes] if ws.fencing_enabled else []


def _force_probe(ws: WorkingSet, instances: list[Resource], node: Node) -> Action | None:
    """Return the probe of one of a primitive's instances on a node, or None if the node is a guest that stops."""
    rsc, top = instances[0], instances[0].top()
    probes = (newest_action(each, key=op_key(each, "monitor"), node=node) for each in instances)
    probe = next((each for each in probes if each is not None), None)
    if probe is None:
        if node.is_guest() and _guest_prevents_probe(ws, node, top):
            return None
        probe = _schedule_probe(ws, rsc, node, top if top.variant == Variant.CLONE else rsc)
    if top.promotable and node.is_remote():  # the controller does not wait for an unconnected node's probes
        new_ordering(ws, probe, (top, "promote"), Rel.ORDERED)
    return probe


def _failed_remote(node: Node) -> bool:
    if not node.is_pacemaker_remote() or node.is_guest() or node.remote is None:
        return False
    return remote_state(node) == "failed"


def create_probe(ws: WorkingSet, rsc: Resource, node: Node) -> bool:
    """Create the probes that the resource or its members need on the node. Return whether any were created."""
    if rsc.variant == Variant.CLONE:
        return _clone_probe(ws, rsc, node)
    if rsc.variant == Variant.BUNDLE:
        return _bundle_probe(ws, rsc, node)
    if _not_probed_on_remote(rsc, node):
        return False
    if rsc.variant == Variant.GROUP:
        probes = [create_probe(ws, member, node) for member in rsc.children]
        return any(probes)
    return _leaf_probe(ws, rsc, node)


def _not_probed_on_remote(rsc: Resource, node: Node) -> bool:
    if not node.is_pacemaker_remote():
        return False
    if rsc.fence_device or rsc.is_remote_connection:
        return True
    return node.is_guest() and any(part.is_remote_connection for part in rsc.launched)


def _exclusive_elsewhere(rsc: Resource, node: Node) -> bool:
    """Return whether `resource-discovery=exclusive` restricts the resource's probes to other nodes."""
    if not rsc.exclusive_probes and not rsc.top().exclusive_probes:
        return False
    entry = rsc.allowed_nodes.get(node.id)
    return entry is None or entry.probe_mode != ProbeMode.EXCLUSIVE


def _leaf_probe(ws: WorkingSet, rsc: Resource, node: Node) -> bool:
    if (rsc.launcher is not None and not rsc.is_remote_connection) or rsc.removed:
        return False
    if node.id in rsc.probed_nodes or _exclusive_elsewhere(rsc, node):
        return False
    entry = rsc.allowed_nodes.get(node.id)
    if (entry.probe_mode if entry is not None else node.probe_mode) == ProbeMode.NEVER:
        return False
    top = rsc.top()
    if node.is_guest() and _guest_prevents_probe(ws, node, top):
        return False
    _schedule_probe(ws, rsc, node, top if top.variant == Variant.CLONE else rsc)
    return True


def _guest_prevents_probe(ws: WorkingSet, node: Node, top: Resource) -> bool:
    """Return whether resources cannot be probed on a guest node because it is down or about to stop.

    `top` is the top-level resource that was to be probed. It might still be active inside the guest. As a side effect,
    its start is therefore ordered after the probe or stop of the guest's virtual machine or container.
    """
    assert node.remote is not None and node.remote.launcher is not None
    guest = node.remote.launcher
    where = guest.next_node
    if guest.orig_role == Role.STOPPED:
        if where is not None and where.id not in guest.probed_nodes:
            new_ordering(ws, (guest, "monitor"), (top, "start"), Rel.ORDERED)
        return True
    if (
        node.remote_reset
        or node.unclean
        or guest.failed
        or guest.next_role == Role.STOPPED
        or (where is not None and where not in guest.active_nodes)
    ):
        new_ordering(ws, (guest, "stop"), (top, "start"), Rel.ORDERED)
        return True
    return False


def _schedule_probe(ws: WorkingSet, rsc: Resource, node: Node, top: Resource) -> Action:
    probe = rsc_op(ws, rsc, "monitor", node, False)
    probe.flags &= ~Act.OPTIONAL
    order_vs_unfencing(ws, rsc, node, probe, Rel.ORDERED)
    if node not in rsc.active_nodes:
        probe.meta["op_target_rc"] = str(OcfCode.NOT_RUNNING)
    elif rsc.orig_role == Role.PROMOTED:
        probe.meta["op_target_rc"] = str(OcfCode.PROMOTED)
    flags = Rel.ORDERED
    if not probe.flags & Act.RUNNABLE and not top.active_nodes:
        flags |= Rel.UNRUNNABLE_FIRST_BLOCKS
    new_ordering(ws, probe, (top, "start"), flags)
    new_ordering(ws, probe, (top, "reload-agent"), Rel.ORDERED)
    return probe


def _clone_probe(ws: WorkingSet, clone: Resource, node: Node) -> bool:
    if clone.exclusive_probes:
        entry = clone.allowed_nodes.get(node.id)
        if entry is None or entry.probe_mode != ProbeMode.EXCLUSIVE:
            clone.allowed_nodes.pop(node.id, None)
            return False
    clone.children.sort(key=instance_number)
    ws.assignment_version += 1
    if clone.unique:
        probes = [create_probe(ws, instance, node) for instance in clone.children]
        return any(probes)
    return create_probe(ws, _instance_to_probe(clone, node), node)


def _instance_to_probe(clone: Resource, node: Node) -> Resource:
    for instance in clone.children:
        if is_known_on(instance, node):
            return instance
    for instance in clone.children:
        if single_location(instance, ASSIGNED) is node:
            return instance
    return clone.children[0]


def _bundle_probe(ws: WorkingSet, bundle: Resource, node: Node) -> bool:
    any_created = False
    for replica in bundle.bundle.replicas:
        if replica.ip is not None:
            any_created |= create_probe(ws, replica.ip, node)
        if replica.child is not None and replica.node is not None and replica.node.node is node:
            any_created |= create_probe(ws, replica.child, node)
        if create_probe(ws, replica.container, node):
            any_created = True
            if bundle.bundle.nreplicas_per_host == 1:
                for other in bundle.bundle.replicas:
                    if other is not replica:
                        flags = Rel.ORDERED | Rel.IF_ON_SAME_NODE
                        new_ordering(ws, (replica.container, "monitor"), (other.container, "start"), flags)
        if replica.remote is not None and create_probe(ws, replica.remote, node):
            probe = newest_action(replica.remote, key=op_key(replica.remote, "monitor"), node=node)
            if probe is not None:
                any_created = True
                new_ordering(ws, (replica.container, "start"), probe, Rel.NESTED_REMOTE_PROBE)
    return any_created
