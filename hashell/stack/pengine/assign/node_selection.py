"""Node assignment for primitives, groups, clones and bundles.

The functions share one module because they are mutually recursive: a resource is assigned after its colocation
primaries, a parent assigns its children, and a child may assign its parent first.

See docs/protocols/scheduler-actions.md 6.5 to 6.7 and 7.1 to 7.3.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.assign.colocation_scores import apply_colocation
from hashell.stack.pengine.assign.colocations import colocations_as_dependent, colocations_as_primary, has_influence
from hashell.stack.pengine.assign.instance_order import parent_entry, sort_instances
from hashell.stack.pengine.assign.node_assignment import assign_resource, unassign
from hashell.stack.pengine.assign.promotable import add_promotion_scores, set_instance_roles
from hashell.stack.pengine.assign.score_listing import show_scores
from hashell.stack.pengine.assign.score_propagation import ACTIVE, NONNEGATIVE, Table, with_preferences
from hashell.stack.pengine.assign.utilization import limit_by_utilization
from hashell.stack.pengine.constructors.colocations import new_colocation
from hashell.stack.pengine.decision_log import Kind, scores_of
from hashell.stack.pengine.enums import INF, QuorumPolicy, Role, Variant
from hashell.stack.pengine.node_ranking import any_usable, best_entry, copy_table, is_node_available, is_usable
from hashell.stack.pengine.replica_lists import find_fixed_hosts, list_data_holders
from hashell.stack.pengine.resource_queries import current_node, role_of
from hashell.stack.pengine.unpack.location_scores import ban
from hashell.stack.pengine.unpack.node_scores import threshold_reached

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Colocation, Node, Replica, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet

# Maximum recursion depth when assigning one bundle. Circular colocations re-enter the assignment.
_NESTING = 4


def assign_any(ws: WorkingSet, rsc: Resource, prefer: Node | None, stop_if_fail: bool) -> ScoredNode | None:
    """Assign a primitive, group, clone or bundle to nodes. Return the chosen node, or None if not exactly one."""
    if rsc.variant == Variant.PRIMITIVE:
        return _assign_primitive(ws, rsc, prefer, stop_if_fail)
    if rsc.variant == Variant.GROUP:
        return _assign_group(ws, rsc, prefer, stop_if_fail)
    if rsc.variant == Variant.CLONE:
        _assign_clone(ws, rsc, prefer, stop_if_fail)
        return None
    _assign_bundle(ws, rsc, prefer, stop_if_fail)
    return None


def _assign_primitive(ws: WorkingSet, rsc: Resource, prefer: Node | None, stop_if_fail: bool) -> ScoredNode | None:
    """Choose a node for a primitive, after assigning its parent and its colocation primaries."""
    if rsc.parent is not None and not rsc.parent.assigning:
        assign_any(ws, rsc.parent, prefer, stop_if_fail)
    if not rsc.unassigned:
        return rsc.assigned_node
    if rsc.assigning:
        return None
    rsc.assigning = True
    _apply_colocations(ws, rsc)
    if rsc.next_role == Role.STOPPED:
        ban(ws, rsc, None, Kind.STOPPED)
    elif rsc.next_role > rsc.orig_role and not ws.quorate and ws.no_quorum_policy == QuorumPolicy.FREEZE:
        rsc.next_role = rsc.orig_role
        if ws.ledger is not None:
            ws.ledger.add(Kind.QUORUM_FREEZE, rsc)
    show_scores(ws, "pcmk__primitive_assign", rsc)
    if ws.fencing_enabled and not ws.have_fencing:
        rsc.managed = False
        if ws.ledger is not None:
            ws.ledger.add(Kind.NO_FENCING, rsc)
    if not rsc.managed:
        rsc.next_role = rsc.orig_role
        node = current_node(rsc)
        entry = node.copy() if node is not None else None
        assign_resource(ws, rsc, entry, force=True, stop_if_fail=stop_if_fail)
    elif ws.stop_all:
        assign_resource(ws, rsc, None, force=True, stop_if_fail=stop_if_fail)
    else:
        _assign_best(ws, rsc, prefer, stop_if_fail)
    rsc.assigning = False
    if rsc.is_remote_connection:
        _update_remote_node_state(ws, rsc)
    return rsc.assigned_node


def _update_remote_node_state(ws: WorkingSet, rsc: Resource) -> None:
    """Mark a remote node as online if its connection will run, or as shutting down if not."""
    node = ws.find_node(rsc.id)
    if node is None:
        return
    if rsc.assigned_node is not None and rsc.next_role != Role.STOPPED:
        node.online = True
        if not node.seen:
            node.unclean = False
    else:
        node.shutdown = True


def _apply_colocations(ws: WorkingSet, rsc: Resource) -> None:
    primaries, dependents = colocations_as_dependent(rsc), colocations_as_primary(rsc)
    for mandatory in (True, False):
        for coloc in primaries:
            if (abs(coloc.score) >= INF) == mandatory:
                _apply_this_with(ws, rsc, coloc)
        for coloc in dependents:
            if (abs(coloc.score) >= INF) == mandatory:
                _apply_with_this(ws, rsc, coloc)


def _apply_this_with(ws: WorkingSet, rsc: Resource, coloc: Colocation) -> None:
    archive = None
    if coloc.dependent_role >= Role.PROMOTED or -INF < coloc.score < 0:
        archive = copy_table(rsc.allowed_nodes)
    if coloc.primary.unassigned:
        assign_any(ws, coloc.primary, None, True)
    before = None if ws.ledger is None else scores_of(rsc.allowed_nodes)
    apply_colocation(ws, rsc, coloc.primary, coloc, True)
    if archive is not None and not any_usable(rsc.allowed_nodes):
        rsc.allowed_nodes = archive
    if ws.ledger is not None and before is not None:
        ws.ledger.colocation(Kind.COLOCATION, rsc, before, coloc)


def _apply_with_this(ws: WorkingSet, primary: Resource, coloc: Colocation) -> None:
    """Merge a colocated dependent's node preferences into those of the primary resource being assigned.

    See the end of docs/protocols/scheduler-actions.md 4.10.
    """
    if not has_influence(coloc):
        return
    flags = ACTIVE | (NONNEGATIVE if primary.variant == Variant.CLONE else 0)
    before = None if ws.ledger is None else scores_of(primary.allowed_nodes)
    primary.allowed_nodes = with_preferences(ws, coloc.dependent, primary, primary.allowed_nodes, coloc, flags)
    if ws.ledger is not None and before is not None:
        ws.ledger.colocation(Kind.DEPENDENT, primary, before, coloc)


def _assign_best(ws: WorkingSet, rsc: Resource, prefer: Node | None, stop_if_fail: bool) -> None:
    """Assign the resource to its best allowed node (docs/protocols/scheduler-actions.md 6.6)."""
    most_free = limit_by_utilization(ws, rsc)
    prefer = prefer or most_free
    if not rsc.unassigned:
        return
    current = current_node(rsc)
    best = best_entry(ws, rsc.allowed_nodes.values(), current)
    chosen: ScoredNode | None = None
    if prefer is not None and best is not None:
        chosen = rsc.allowed_nodes.get(prefer.id)
        if chosen is not None and (chosen.score < best.score or not is_usable(chosen)):
            chosen = None
    if chosen is None and best is not None:
        chosen = _prefer_current(rsc, best, current)
    assign_resource(ws, rsc, chosen, force=False, stop_if_fail=stop_if_fail)


def _prefer_current(rsc: Resource, chosen: ScoredNode, current: Node | None) -> ScoredNode:
    """Break a tie in placement scores in favour of the node where the resource is already running.

    `chosen` is the best node found so far. Return the `current` node instead if it is available and has the same
    positive score. Instances of a globally unique clone always get `chosen`.
    """
    parent = rsc.parent
    if parent is not None and parent.variant == Variant.CLONE and parent.unique:
        return chosen
    if chosen.score <= 0 or not is_node_available(chosen.node):
        return chosen
    if current is None or current.score < 0 or not is_node_available(current):
        return chosen
    entry = rsc.allowed_nodes.get(current.id)
    return entry if entry is not None and entry.score == chosen.score else chosen


def _assign_group(ws: WorkingSet, group: Resource, prefer: Node | None, stop_if_fail: bool) -> ScoredNode | None:
    """Assign a group's members to nodes, first to last (docs/protocols/scheduler-actions.md 6.7)."""
    if not group.unassigned:
        return group.assigned_node
    if group.assigning:
        return None
    if not group.children:
        group.unassigned = False
        return None
    group.assigning = True
    group.orig_role = group.children[0].orig_role
    show_scores(ws, "pcmk__group_assign", group)
    found: ScoredNode | None = None
    for member in group.children:
        entry = assign_any(ws, member, prefer, stop_if_fail)
        found = found or entry
    group.next_role = role_of(group.children[0], False)
    group.assigning = False
    group.unassigned = False
    return found if group.group.colocated else None


def _assign_clone(ws: WorkingSet, clone: Resource, prefer: Node | None, stop_if_fail: bool) -> None:
    """Assign a clone's instances to nodes and, if it is promotable, choose which to promote."""
    if not clone.unassigned or clone.assigning:
        return
    clone.assigning = True
    if clone.promotable:
        add_promotion_scores(ws, clone)
    for coloc in colocations_as_dependent(clone):
        assign_any(ws, coloc.primary, prefer, stop_if_fail)
    for coloc in colocations_as_primary(clone):
        _apply_with_this(ws, clone, coloc)
    show_scores(ws, "pcmk__clone_assign", clone)
    sort_instances(ws, clone.children)
    _distribute(ws, clone, list(clone.children), clone.clone.clone_max, clone.clone.clone_node_max)
    if clone.promotable:
        set_instance_roles(ws, clone)
    clone.unassigned = False
    clone.assigning = False


def _assign_bundle(ws: WorkingSet, bundle: Resource, prefer: Node | None, stop_if_fail: bool) -> None:
    """Assign a bundle's containers, then each replica's other resources, then the bundled clone."""
    data = bundle.bundle
    if data.nesting >= _NESTING:
        return
    data.nesting += 1
    bundle.assigning = True
    show_scores(ws, "pcmk__bundle_assign", bundle)
    containers = [replica.container for replica in data.replicas]
    _keep_containers_with_data(ws, bundle)
    sort_instances(ws, containers)
    _distribute(ws, bundle, containers, data.nreplicas, data.nreplicas_per_host)
    for replica in data.replicas:
        _assign_replica(ws, replica, prefer, stop_if_fail)
    if data.child is not None:
        own = {replica.node.node.id for replica in data.replicas if replica.node is not None}
        for entry in data.child.allowed_nodes.values():
            entry.score = 0 if entry.node.id in own else -INF
        assign_any(ws, data.child, prefer, stop_if_fail)
    bundle.assigning = False
    bundle.unassigned = False
    data.nesting -= 1


def _keep_containers_with_data(ws: WorkingSet, bundle: Resource) -> None:
    """Ban each current replica's container from all hosts but its own, and the other containers from that host."""
    hosts = find_fixed_hosts(ws, bundle)
    for replica in bundle.bundle.replicas if hosts else ():
        own = hosts.get(replica.node.node.name) if replica.node is not None else None
        for node in ws.nodes:
            if node.name != own and (own is not None or node.name in hosts.values()):
                ban(ws, replica.container, node, Kind.REPLICA_HOST)


def _assign_replica(ws: WorkingSet, replica: Replica, prefer: Node | None, stop_if_fail: bool) -> None:
    if replica.ip is not None:
        assign_any(ws, replica.ip, prefer, stop_if_fail)
    host = replica.container.assigned_node
    if replica.remote is not None:
        if host is not None and host.node.is_pacemaker_remote() and host.node.remote is not None:
            id = "#replica-remote-with-host-remote"
            new_colocation(ws, id, replica.remote, host.node.remote, INF, influence=True)
        assign_any(ws, replica.remote, prefer, stop_if_fail)
    child = replica.child
    if child is None or replica.node is None or child.parent is None:
        return
    for entry in child.allowed_nodes.values():
        if entry.node is not replica.node.node:
            entry.score = -INF
        elif not threshold_reached(ws, child, entry.node):
            entry.score = INF
    child.parent.assigning = True
    assign_any(ws, child, replica.node.node, stop_if_fail)
    child.parent.assigning = False


def _distribute(
    ws: WorkingSet, collective: Resource, instances: list[Resource], max_total: int, max_per_node: int
) -> None:
    """Assign a clone's or bundle's instances to nodes, keeping them on their current nodes where possible.

    Instances beyond `max_total` are banned from all nodes.
    """
    available = 0
    for entry in collective.allowed_nodes.values():
        entry.count = 0
        available += is_node_available(entry.node)
    optimal = max(1, max_total // available) if available else 1
    assigned = _assign_data_holders(ws, collective, max_total, max_per_node) if max_total < available else 0
    for instance in instances:
        if assigned >= max_total:
            break
        current = _preferred_current_node(instance, optimal)
        if current is not None and _assign_early(ws, instance, current, max_per_node, max_total - assigned):
            assigned += 1
    for instance in instances:
        if not instance.unassigned:
            continue
        if assigned >= max_total:
            ban(ws, instance, None, Kind.CLONE_MAX)
        elif _assign_instance(ws, instance, None, max_per_node) is not None:
            assigned += 1


def _assign_data_holders(ws: WorkingSet, clone: Resource, max_total: int, max_per_node: int) -> int:
    """Assign an instance to each usable node that has a clone's current data, and return their number."""
    holders, assigned = list_data_holders(ws, clone), 0
    for node in holders:
        instance = _choose_instance(clone, node, holders) if assigned < max_total else None
        if instance is not None:
            assigned += _assign_early(ws, instance, node, max_per_node, len(clone.allowed_nodes) * max_per_node + 1)
    return assigned


def _choose_instance(clone: Resource, node: Node, holders: list[Node]) -> Resource | None:
    """Return the unassigned instance that runs on a node, or else a stopped one, or else one without current data."""
    free = [each for each in clone.children if each.unassigned and not each.removed]
    own = [each for each in free if current_node(each) is node]
    movable = [each for each in free if each.managed and current_node(each) not in holders]
    return next(iter(own or sorted(movable, key=lambda each: current_node(each) is not None)), None)


def _preferred_current_node(instance: Resource, optimal: int) -> Node | None:
    if not instance.active_nodes or not instance.unassigned or instance.failed:
        return None
    node = current_node(instance)
    if node is None or node.score < 0 or not is_node_available(node):
        return None
    entry = parent_entry(instance, node)
    return None if entry is not None and entry.count >= optimal else node


def _ban_unavailable(ws: WorkingSet, instance: Resource, max_per_node: int) -> None:
    for entry in instance.allowed_nodes.values():
        owner = parent_entry(instance, entry.node)
        if (
            instance.removed
            or not is_node_available(entry.node)
            or owner is None
            or owner.score < 0
            or owner.count >= max_per_node
        ):
            if ws.ledger is not None and owner is not None and owner.count >= max_per_node:
                ws.ledger.add(Kind.CLONE_NODE_MAX, instance, entry.node, -INF)
            entry.score = -INF
            for child in instance.children:
                child_entry = child.allowed_nodes.get(entry.node.id)
                if child_entry is not None:
                    child_entry.score = -INF


def _assign_instance(ws: WorkingSet, instance: Resource, prefer: Node | None, max_per_node: int) -> ScoredNode | None:
    if instance.assigning:
        return None
    _ban_unavailable(ws, instance, max_per_node)
    chosen = assign_any(ws, instance, prefer, prefer is None)
    _count(instance, chosen)
    return chosen


def _count(instance: Resource, chosen: ScoredNode | None) -> None:
    if chosen is not None:
        entry = parent_entry(instance, chosen.node)
        if entry is not None:
            entry.count += 1


def _assign_early(ws: WorkingSet, instance: Resource, current: Node, max_per_node: int, budget: int) -> bool:
    """Try to assign a clone instance to the node it already runs on, and return whether that succeeded.

    If a different node scores higher, assume that another instance will go there, count that towards the node's
    instance limit, and retry. `budget` is the maximum number of attempts.
    """
    if not is_usable(instance.allowed_nodes.get(current.id)):
        return False
    saved = _save_tables(instance)
    mark = 0 if ws.ledger is None else ws.ledger.mark()
    owner = instance.parent
    assert owner is not None
    owner_table = owner.allowed_nodes
    owner.allowed_nodes = copy_table(owner_table)
    chosen: ScoredNode | None = None
    reserved = 0
    while reserved < budget:
        chosen = _assign_instance(ws, instance, current, max_per_node)
        if chosen is not None and chosen.node is current:
            break
        _restore_tables(saved)
        if ws.ledger is not None:
            ws.ledger.forget(mark, instance)
        if chosen is None:
            instance.unassigned = True
            break
        unassign(ws, instance)
        chosen = None
        reserved += 1
    owner.allowed_nodes = owner_table
    if chosen is None:
        return False
    _count(instance, chosen)
    return True


def _save_tables(rsc: Resource) -> list[tuple[Resource, Table]]:
    return [(part, copy_table(part.allowed_nodes)) for part in rsc.walk()]


def _restore_tables(saved: list[tuple[Resource, Table]]) -> None:
    for part, table in saved:
        part.allowed_nodes = copy_table(table)
