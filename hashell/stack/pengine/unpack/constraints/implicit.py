"""Implicit constraints that follow from a resource's type, such as the start order of group members.

See docs/protocols/scheduler-actions.md 9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.cluster_actions import pseudo_singleton
from hashell.stack.pengine.constructors.colocations import new_colocation
from hashell.stack.pengine.constructors.fencing_actions import fencing_op
from hashell.stack.pengine.constructors.orderings import new_ordering, order_tasks
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import INF, Act, Rel, Role, Variant
from hashell.stack.pengine.node_ranking import sorted_by_name
from hashell.stack.pengine.resource_queries import instance_number
from hashell.stack.pengine.unpack.location_scores import ban

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_STARTED_BY = Rel.UNRUNNABLE_FIRST_BLOCKS | Rel.FIRST_IMPLIES_THEN | Rel.FIRST_IMPLIES_THEN_GRAPHED
_AFTER = Rel.FIRST_IMPLIES_THEN | Rel.UNRUNNABLE_FIRST_BLOCKS


def add_internal_constraints(ws: WorkingSet) -> None:
    """Add the implicit orderings, colocations and bans of every resource."""
    for rsc in ws.resources:
        _add(ws, rsc)


def _add(ws: WorkingSet, rsc: Resource) -> None:
    if rsc.variant == Variant.PRIMITIVE:
        _add_primitive_constraints(ws, rsc)
    elif rsc.variant == Variant.GROUP:
        _add_group_constraints(ws, rsc)
    elif rsc.variant == Variant.CLONE:
        _add_clone_constraints(ws, rsc)
    else:
        _add_bundle_constraints(ws, rsc)


def _add_primitive_constraints(ws: WorkingSet, rsc: Resource) -> None:
    if not rsc.managed:
        return
    order_tasks(ws, rsc, "stop", rsc, "start", Rel.ORDERED | Rel.FIRST_IMPLIES_THEN | Rel.INTERMEDIATE_STOP)
    if rsc.top().promotable or rsc.orig_role > Role.UNPROMOTED:
        order_tasks(ws, rsc, "demote", rsc, "stop", Rel.PROMOTED_THEN_IMPLIES_FIRST)
        order_tasks(ws, rsc, "start", rsc, "promote", Rel.UNRUNNABLE_FIRST_BLOCKS)
    order_tasks(ws, rsc, "lrm_delete", rsc, "monitor", Rel.IF_ON_SAME_NODE | Rel.THEN_CANCELS_FIRST)
    if not rsc.fence_device and ws.enable_unfencing and rsc.needs_unfencing:
        for node in sorted_by_name(entry.node for entry in rsc.allowed_nodes.values()):
            _order_around_unfencing(ws, rsc, fencing_op(ws, node, "on"))
    if rsc.utilization and ws.placement_strategy != "default":
        _add_utilization_orderings(ws, rsc)
    if rsc.launcher is not None:
        _add_launcher_constraints(ws, rsc, rsc.launcher)
    if rsc.is_remote_connection or rsc.fence_device:
        for entry in rsc.allowed_nodes.values():
            if entry.node.remote is not None:
                entry.score = -INF


def _order_around_unfencing(ws: WorkingSet, rsc: Resource, unfence: Action) -> None:
    new_ordering(ws, (rsc, "stop"), unfence, Rel.ORDERED | Rel.IF_ON_SAME_NODE)
    flags = Rel.FIRST_IMPLIES_SAME_NODE_THEN | Rel.IF_ON_SAME_NODE
    new_ordering(ws, unfence, (rsc, "start"), flags)


def _add_utilization_orderings(ws: WorkingSet, rsc: Resource) -> None:
    """Order the stops on a node before starts and migrations to it, so that capacity is freed first."""
    flags = Rel.IF_ON_SAME_NODE_OR_TARGET
    for node in rsc.active_nodes:
        step = _load_stopped(ws, node)
        new_ordering(ws, (rsc, "stop"), step, flags)
    for node in sorted_by_name(entry.node for entry in rsc.allowed_nodes.values()):
        step = _load_stopped(ws, node)
        new_ordering(ws, step, (rsc, "start"), flags)
        new_ordering(ws, step, (rsc, "migrate_to"), flags)


def _load_stopped(ws: WorkingSet, node: Node) -> Action:
    step = pseudo_singleton(ws, f"load_stopped_{node.name}")
    if step.node is None:
        step.node = node
        step.flags &= ~Act.OPTIONAL
    return step


def _add_launcher_constraints(ws: WorkingSet, rsc: Resource, launcher: Resource) -> None:
    """Add the implicit constraints that tie a resource or remote connection to its VM or container resource."""
    bind: Resource | None = None
    if rsc.is_remote_connection:
        if not rsc.remote_nesting_allowed:
            for entry in list(launcher.allowed_nodes.values()):
                if entry.node.is_pacemaker_remote():
                    ban(ws, launcher, entry.node, Kind.CONNECTION)
        order_tasks(ws, launcher, "monitor", rsc, "stop", Rel.ORDERED)
    elif launcher.is_remote_connection:
        bind = launcher
    else:
        bind = next((other for other in launcher.launched if other.is_remote_connection), None)
    if bind is not None:
        for entry in rsc.allowed_nodes.values():
            if entry.node.remote is not bind:
                entry.score = -INF
        return
    order_tasks(ws, launcher, "start", rsc, "start", _AFTER)
    order_tasks(ws, rsc, "stop", launcher, "stop", Rel.THEN_IMPLIES_FIRST)
    score = 10000 if rsc.remote_nesting_allowed else INF
    new_colocation(ws, "#resource-with-container", rsc, launcher, score, influence=True)


def _add_group_constraints(ws: WorkingSet, group: Resource) -> None:
    order_tasks(ws, group, "stop", group, "stopped", Rel.UNRUNNABLE_FIRST_BLOCKS)
    order_tasks(ws, group, "stopped", group, "start", Rel.ORDERED)
    order_tasks(ws, group, "start", group, "running", Rel.UNRUNNABLE_FIRST_BLOCKS)
    promotable = group.top().promotable
    previous: Resource | None = None
    last_active: Resource | None = None
    for member in group.children:
        _add(ws, member)
        down, post_down = Rel.THEN_IMPLIES_FIRST_GRAPHED, Rel.FIRST_IMPLIES_THEN_GRAPHED
        if previous is None:
            if group.group.ordered:
                down |= Rel.ORDERED
                post_down = Rel.FIRST_IMPLIES_THEN
        elif group.group.colocated:
            new_colocation(ws, "#group-members", member, previous, INF, influence=member.critical)
        if promotable:
            order_tasks(ws, group, "demote", member, "demote", down)
            order_tasks(ws, member, "demote", group, "demoted", post_down)
            order_tasks(ws, member, "promote", group, "promoted", _STARTED_BY)
            order_tasks(ws, group, "promote", member, "promote", Rel.THEN_IMPLIES_FIRST_GRAPHED)
        order_tasks(ws, group, "stop", member, "stop", down)
        order_tasks(ws, member, "stop", group, "stopped", post_down)
        order_tasks(ws, group, "start", member, "start", Rel.THEN_IMPLIES_FIRST_GRAPHED)
        order_tasks(ws, member, "start", group, "running", _STARTED_BY)
        _order_member(ws, group, member, previous, promotable)
        if member.active_nodes:
            if group.group.ordered and previous is not None and not previous.active_nodes and last_active is not None:
                order_tasks(ws, member, "stop", last_active, "stop", Rel.ORDERED)
            last_active = member
        previous = member


def _order_member(
    ws: WorkingSet, group: Resource, member: Resource, previous: Resource | None, promotable: bool
) -> None:
    if not group.group.ordered:
        flags = _AFTER | Rel.THEN_IMPLIES_FIRST_GRAPHED
        order_tasks(ws, group, "start", member, "start", flags)
        if promotable:
            order_tasks(ws, group, "promote", member, "promote", flags)
    elif previous is None:
        order_tasks(ws, group, "start", member, "start", Rel.NONE)
        if promotable:
            order_tasks(ws, group, "promote", member, "promote", Rel.NONE)
    else:
        order_tasks(ws, previous, "start", member, "start", _AFTER)
        order_tasks(ws, member, "stop", previous, "stop", Rel.ORDERED | Rel.INTERMEDIATE_STOP)
        if member.active_nodes and not previous.active_nodes:
            order_tasks(ws, member, "stop", previous, "start", Rel.THEN_IMPLIES_FIRST | Rel.UNRUNNABLE_FIRST_BLOCKS)
        if promotable:
            order_tasks(ws, previous, "promote", member, "promote", _AFTER)
            order_tasks(ws, member, "demote", previous, "demote", Rel.ORDERED)


def _add_clone_constraints(ws: WorkingSet, clone: Resource) -> None:
    order_tasks(ws, clone, "stopped", clone, "start", Rel.ORDERED)
    order_tasks(ws, clone, "start", clone, "running", Rel.UNRUNNABLE_FIRST_BLOCKS)
    order_tasks(ws, clone, "stop", clone, "stopped", Rel.UNRUNNABLE_FIRST_BLOCKS)
    if clone.promotable:
        order_tasks(ws, clone, "demoted", clone, "stop", Rel.ORDERED)
        order_tasks(ws, clone, "running", clone, "promote", Rel.UNRUNNABLE_FIRST_BLOCKS)
    ordered = clone.clone.ordered
    if ordered:
        clone.children.sort(key=instance_number)
    for index, instance in enumerate(clone.children):
        _add(ws, instance)
        order_tasks(ws, clone, "start", instance, "start", Rel.UNRUNNABLE_FIRST_BLOCKS | Rel.THEN_IMPLIES_FIRST_GRAPHED)
        order_tasks(ws, instance, "start", clone, "running", Rel.FIRST_IMPLIES_THEN_GRAPHED)
        order_tasks(ws, clone, "stop", instance, "stop", Rel.THEN_IMPLIES_FIRST_GRAPHED)
        order_tasks(ws, instance, "stop", clone, "stopped", Rel.FIRST_IMPLIES_THEN_GRAPHED)
        if ordered:
            for later in clone.children[index + 1 :]:
                order_tasks(ws, instance, "start", later, "start", Rel.ORDERED)
                order_tasks(ws, later, "stop", instance, "stop", Rel.ORDERED)
    if clone.promotable:
        _add_promotable_constraints(ws, clone, ordered)


def _add_promotable_constraints(ws: WorkingSet, clone: Resource, ordered: bool) -> None:
    add_restart_orderings(ws, clone)
    previous: Resource | None = None
    for instance in clone.children:
        order_tasks(ws, instance, "demote", instance, "promote", Rel.ORDERED)
        order_tasks(ws, clone, "promote", instance, "promote", Rel.ORDERED)
        order_tasks(ws, instance, "promote", clone, "promoted", Rel.ORDERED)
        if previous is not None and ordered:
            order_tasks(ws, previous, "promote", instance, "promote", Rel.ORDERED)
        order_tasks(ws, clone, "demote", instance, "demote", Rel.THEN_IMPLIES_FIRST_GRAPHED)
        order_tasks(ws, instance, "demote", clone, "demoted", Rel.FIRST_IMPLIES_THEN_GRAPHED)
        if previous is not None and ordered:
            order_tasks(ws, instance, "demote", previous, "demote", Rel.ORDERED)
        previous = instance


def add_restart_orderings(ws: WorkingSet, rsc: Resource) -> None:
    """Order the phases of a promotable clone's or bundle's restart: demote, stop, start, promote."""
    for first, then in (
        ("stopped", "start"),
        ("stopped", "promote"),
        ("demoted", "stop"),
        ("demoted", "start"),
        ("demoted", "promote"),
        ("running", "promote"),
        ("demote", "demoted"),
    ):
        order_tasks(ws, rsc, first, rsc, then, Rel.ORDERED)


def _add_bundle_constraints(ws: WorkingSet, bundle: Resource) -> None:
    graphed = Rel.THEN_IMPLIES_FIRST_GRAPHED
    post = Rel.FIRST_IMPLIES_THEN_GRAPHED
    for replica in bundle.bundle.replicas:
        container = replica.container
        _add(ws, container)
        order_tasks(ws, bundle, "start", container, "start", Rel.UNRUNNABLE_FIRST_BLOCKS | graphed)
        if replica.child is not None:
            order_tasks(ws, bundle, "stop", replica.child, "stop", graphed)
        order_tasks(ws, bundle, "stop", container, "stop", graphed)
        order_tasks(ws, container, "start", bundle, "running", post)
        order_tasks(ws, container, "stop", bundle, "stopped", post)
        if replica.ip is not None:
            _add(ws, replica.ip)
            order_tasks(ws, replica.ip, "start", container, "start", Rel.UNRUNNABLE_FIRST_BLOCKS | Rel.GUEST_ALLOWED)
            order_tasks(ws, container, "stop", replica.ip, "stop", Rel.THEN_IMPLIES_FIRST | Rel.GUEST_ALLOWED)
            new_colocation(ws, "#ip-with-container", replica.ip, container, INF, influence=True)
        if replica.remote is not None:
            _add(ws, replica.remote)
    child = bundle.bundle.child
    if child is None:
        return
    order_tasks(ws, bundle, "start", child, "start", graphed)
    order_tasks(ws, child, "running", bundle, "running", post)
    order_tasks(ws, bundle, "stop", child, "stop", graphed)
    order_tasks(ws, child, "stopped", bundle, "stopped", post)
    _add(ws, child)
    if child.promotable:
        add_restart_orderings(ws, bundle)
        order_tasks(ws, bundle, "demote", child, "demote", graphed)
        order_tasks(ws, child, "demoted", bundle, "demoted", post)
        order_tasks(ws, bundle, "promote", child, "promote", graphed)
        order_tasks(ws, child, "promoted", bundle, "promoted", post)
