"""The effect of a colocation on its dependent's node scores and promotion priority.

See docs/protocols/scheduler-actions.md 4.6 to 4.9.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scalars import is_true
from hashell.model.values.scores import add_scores
from hashell.stack.pengine.assign.colocations import colocation_value
from hashell.stack.pengine.assign.interleaving import compatible_instance, has_primary_nearby, instance_on
from hashell.stack.pengine.assign.node_assignment import assign_resource
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import INF, Role, Variant
from hashell.stack.pengine.node_ranking import any_usable, copy_table, sort_entries
from hashell.stack.pengine.resource_queries import ASSIGNED, has_flag_recursive, role_of, single_location

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Colocation, Node, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet

AFFECTS_NOTHING = 0
AFFECTS_LOCATION = 1
AFFECTS_ROLE = 2


def role_resource(rsc: Resource) -> Resource:
    """Return the resource whose role counts for a colocation constraint.

    For a bundle's container, this is the resource inside it. Any other resource is returned unchanged.
    """
    if rsc.replica_container:
        replica = rsc.bundle_replica()
        if replica is not None and replica.child is not None:
            return replica.child
    return rsc


def colocation_affects(dependent: Resource, primary: Resource, coloc: Colocation, preview: bool = False) -> int:
    """Return what a colocation currently affects: the dependent resource's location, its role, or nothing.

    The result is an `AFFECTS_*` constant.
    """
    if not preview and primary.unassigned:
        return AFFECTS_NOTHING
    actor = role_resource(dependent)
    if (
        coloc.dependent_role >= Role.UNPROMOTED
        and actor.parent is not None
        and actor.parent.promotable
        and not actor.unassigned
    ):
        return AFFECTS_ROLE
    if not preview and not dependent.unassigned:
        return AFFECTS_NOTHING
    if coloc.dependent_role != Role.UNKNOWN and coloc.dependent_role != actor.next_role:
        return AFFECTS_NOTHING
    if coloc.primary_role != Role.UNKNOWN and coloc.primary_role != role_resource(primary).next_role:
        return AFFECTS_NOTHING
    return AFFECTS_LOCATION


def apply_colocation(
    ws: WorkingSet, dependent: Resource, primary: Resource, coloc: Colocation, for_dependent: bool
) -> int:
    """Apply a colocation constraint to the dependent resource's node scores or promotion priority.

    Return the amount added to the priority.
    """
    if for_dependent and dependent.variant == Variant.GROUP:
        return _group_dependent(ws, dependent, primary, coloc)
    if primary.variant == Variant.PRIMITIVE:
        return _primitive_primary(dependent, primary, coloc)
    if primary.unassigned:
        return 0
    if primary.variant == Variant.GROUP:
        return _group_primary(ws, dependent, primary, coloc)
    if primary.variant == Variant.CLONE:
        return _clone_primary(ws, dependent, primary, coloc, for_dependent)
    return _bundle_primary(ws, dependent, primary, coloc, for_dependent)


def _primitive_primary(dependent: Resource, primary: Resource, coloc: Colocation) -> int:
    effect = colocation_affects(dependent, primary, coloc)
    if effect == AFFECTS_ROLE:
        return _apply_to_priority(dependent, primary, coloc)
    if effect == AFFECTS_LOCATION:
        _apply_to_scores(dependent, primary, coloc)
    return 0


def _apply_to_scores(dependent: Resource, primary: Resource, coloc: Colocation) -> None:
    attribute, score = coloc.node_attribute, coloc.score
    entry = primary.assigned_node
    if entry is None and score < 0:
        return
    value = colocation_value(entry.node, attribute, primary) if entry is not None else None
    work = copy_table(dependent.allowed_nodes)
    for item in work.values():
        if entry is None:
            item.score = add_scores(-score, item.score)
        elif colocation_value(item.node, attribute, dependent) == value:
            if score < INF:
                item.score = add_scores(score, item.score)
        elif score >= INF:
            item.score = -INF
    if score <= -INF or score >= INF or any_usable(work):
        dependent.allowed_nodes = work


def _apply_to_priority(dependent: Resource, primary: Resource, coloc: Colocation) -> int:
    if dependent.assigned_node is None:
        return 0
    if (
        primary.assigned_node is not None
        and coloc.primary_role != Role.UNKNOWN
        and coloc.primary_role != role_resource(primary).next_role
    ):
        return 0
    attribute = coloc.node_attribute
    where = primary.next_node
    value = colocation_value(where, attribute, primary)
    if colocation_value(dependent.assigned_node.node, attribute, dependent) != value:
        if coloc.score != INF or coloc.dependent_role != Role.PROMOTED:
            return 0
        delta = -coloc.score
    else:
        delta = -coloc.score if coloc.dependent_role == Role.UNPROMOTED else coloc.score
    dependent.priority = add_scores(delta, dependent.priority)
    return delta


def _group_dependent(ws: WorkingSet, group: Resource, primary: Resource, coloc: Colocation) -> int:
    if not group.children:
        return 0
    total = 0
    if group.group.colocated:
        total = apply_colocation(ws, group.children[0], primary, coloc, True)
    elif coloc.score >= INF:
        return 0
    else:
        for member in group.children:
            total = add_scores(total, _primitive_primary(member, primary, coloc))
    if total:
        group.priority = add_scores(total, group.priority)
    return total


def _group_primary(ws: WorkingSet, dependent: Resource, group: Resource, coloc: Colocation) -> int:
    if not group.children:
        return 0
    if group.group.colocated:
        member = group.children[-1] if coloc.score >= INF else group.children[0]
        return apply_colocation(ws, dependent, member, coloc, False)
    if coloc.score >= INF:
        return 0
    total = 0
    for member in group.children:
        total = add_scores(total, apply_colocation(ws, dependent, member, coloc, False))
    return total


def per_node_max(rsc: Resource) -> int:
    if rsc.variant == Variant.CLONE:
        return rsc.clone.clone_node_max
    return rsc.bundle.nreplicas_per_host if rsc.variant == Variant.BUNDLE else 1


def _is_interleaved(coloc: Colocation) -> bool:
    dependent = coloc.dependent
    return (
        dependent.variant in (Variant.CLONE, Variant.BUNDLE)
        and is_true(dependent.meta.get("interleave"))
        and per_node_max(dependent) == per_node_max(coloc.primary)
    )


def _clone_primary(ws: WorkingSet, dependent: Resource, clone: Resource, coloc: Colocation, for_dependent: bool) -> int:
    if clone.promotable and coloc.primary_role != Role.UNKNOWN:
        if dependent.unassigned:
            _score_by_primary_role(dependent, clone, coloc)
            return 0
        if coloc.dependent_role == Role.PROMOTED:
            return _adjust_promotion_priority(ws, dependent, clone, coloc)
    if _is_interleaved(coloc):
        instance = compatible_instance(ws, dependent, clone)
        return _apply_with_instance(ws, dependent, instance, coloc, for_dependent)
    if coloc.score >= INF:
        where = [
            single_location(instance, ASSIGNED)
            for instance in clone.children
            if not has_flag_recursive(instance, "blocked")
        ]
        restrict(dependent, [node for node in where if node is not None])
        return 0
    total = 0
    for instance in clone.children:
        total = add_scores(total, apply_colocation(ws, dependent, instance, coloc, False))
    return total


def _apply_with_instance(
    ws: WorkingSet, dependent: Resource, instance: Resource | None, coloc: Colocation, for_dependent: bool
) -> int:
    """Apply a colocation to the primary's matching instance. Without one, a mandatory one stops the dependent."""
    if instance is not None:
        return apply_colocation(ws, dependent, instance, coloc, for_dependent)
    if coloc.score >= INF:
        if ws.ledger is not None:
            ws.ledger.add(Kind.COLOCATION, dependent, None, -INF, coloc.id, coloc.primary)
        assign_resource(ws, dependent, None, force=True, stop_if_fail=True)
    return 0


def restrict(rsc: Resource, nodes: list[Node]) -> None:
    """Ban the resource from every node that is not in `nodes`."""
    ids = {node.id for node in nodes}
    for key, entry in rsc.allowed_nodes.items():
        if key not in ids:
            entry.score = -INF


def _bundle_primary(
    ws: WorkingSet, dependent: Resource, bundle: Resource, coloc: Colocation, for_dependent: bool
) -> int:
    if coloc.dependent.variant > Variant.GROUP:
        container = _compatible_container(ws, dependent, bundle)
        return _apply_with_instance(ws, dependent, container, coloc, for_dependent)
    total = 0
    nodes: list[Node] = []
    for replica in bundle.bundle.replicas:
        container = replica.container
        if coloc.score < INF:
            total = add_scores(total, apply_colocation(ws, dependent, container, coloc, False))
            continue
        where = container.assigned_node
        if where is None or has_flag_recursive(container, "blocked"):
            continue
        if coloc.primary_role >= Role.PROMOTED and (replica.child is None or replica.child.next_role < Role.PROMOTED):
            continue
        nodes.append(where.node)
    if coloc.score >= INF:
        restrict(dependent, nodes)
    return total


def host_of(node: Node) -> Node | None:
    """Return the assigned host of a bundle node's container. Any other node is returned unchanged."""
    launcher = node.guest_launcher()
    if launcher is not None and launcher.replica_container:
        return launcher.next_node
    return node


def _compatible_container(ws: WorkingSet, dependent: Resource, bundle: Resource) -> Resource | None:
    host = None if dependent.assigned_node is None else host_of(dependent.assigned_node.node)
    if host is not None:
        return instance_on(ws, bundle, host, False)
    for entry in sort_entries(ws, dependent.allowed_nodes.values()):
        host = host_of(entry.node)
        if host is not None and (found := instance_on(ws, bundle, host, False)) is not None:
            return found
    return None


def _assigned_entry(rsc: Resource) -> ScoredNode | None:
    if single_location(rsc, ASSIGNED) is None:
        return None
    return next((leaf.assigned_node for leaf in rsc.leaves() if leaf.assigned_node is not None), None)


def _score_by_primary_role(dependent: Resource, clone: Resource, coloc: Colocation) -> None:
    """Adjust an unassigned resource's node scores for its colocation with one role of a promotable clone.

    See docs/protocols/scheduler-actions.md 8.5.
    """
    found: list[ScoredNode] = []
    for instance in clone.children:
        entry = _assigned_entry(instance)
        if entry is None or role_of(instance, False) != coloc.primary_role:
            continue
        if coloc.score < INF:
            value = colocation_value(entry.node, coloc.node_attribute, instance)
            for own in dependent.allowed_nodes.values():
                if colocation_value(own.node, coloc.node_attribute, dependent) == value:
                    own.score = add_scores(own.score, coloc.score)
        found.insert(0, entry)
    if coloc.score < INF or (coloc.dependent_role == Role.PROMOTED and coloc.primary_role == Role.PROMOTED):
        return
    for own in dependent.allowed_nodes.values():
        match = next((entry for entry in found if entry.node is own.node), None)
        own.score = -INF if match is None else add_scores(own.score, match.score)


def _adjust_promotion_priority(ws: WorkingSet, dependent: Resource, clone: Resource, coloc: Colocation) -> int:
    """Adjust an instance's promotion priority for its colocation with one role of another clone.

    Return the adjustment. See docs/protocols/scheduler-actions.md 8.5.
    """
    if has_primary_nearby(ws, dependent, clone, coloc):
        dependent.priority = add_scores(dependent.priority, coloc.score)
        return coloc.score
    if coloc.score >= INF:
        dependent.priority = -INF
        return -INF
    return 0
