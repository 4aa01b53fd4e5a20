"""Selection of the clone instances to promote (docs/protocols/scheduler-actions.md 8)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.options.cluster import COUNT_RESTING
from hashell.model.values.ids import base_name
from hashell.model.values.scores import add_scores, parse_score
from hashell.stack.pengine.assign.colocation_scores import apply_colocation
from hashell.stack.pengine.assign.colocations import colocations_as_dependent, colocations_as_primary, has_influence
from hashell.stack.pengine.assign.instance_order import instance_comparison
from hashell.stack.pengine.assign.node_assignment import assign_resource
from hashell.stack.pengine.assign.score_listing import show_promotion
from hashell.stack.pengine.assign.score_propagation import ACTIVE, NONNEGATIVE, with_preferences
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import INF, QuorumPolicy, Role
from hashell.stack.pengine.merge_sort import merge_sort
from hashell.stack.pengine.node_ranking import is_node_available
from hashell.stack.pengine.replica_lists import is_electing, is_outdated, list_election_rivals
from hashell.stack.pengine.resource_queries import ASSIGNED, location_nodes, node_attribute, role_of, single_location
from hashell.stack.pengine.unpack.location_scores import ban

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet


def add_promotion_scores(ws: WorkingSet, clone: Resource) -> None:
    """Add positive promotion scores to the node scores of a clone's instances, once per clone.

    See docs/protocols/scheduler-actions.md 8.1.
    """
    if clone.clone.added_promotion_scores:
        return
    clone.clone.added_promotion_scores = True
    for instance in clone.children:
        for entry in instance.allowed_nodes.values():
            if not is_node_available(entry.node):
                continue
            score, _ = promotion_score(instance, entry.node)
            if score > 0:
                if ws.ledger is not None:
                    ws.ledger.add(Kind.PROMOTION_SCORE, instance, entry.node, score)
                entry.score = add_scores(entry.score, score)
            instance.priority = max(instance.priority, score)


def promotion_score(rsc: Resource, node: Node) -> tuple[int, bool]:
    """Return the resource's promotion score on the node, and whether one is set."""
    if rsc.children:
        parts = [promotion_score(child, node) for child in rsc.children]
        return sum(score for score, _ in parts), any(given for _, given in parts)
    if not _score_applies(rsc, node):
        return 0, False
    value = _promotion_attribute(rsc, node, rsc.history_id or rsc.id)
    if value is None and not rsc.unique:
        base = base_name(rsc.id)
        if base != rsc.id:
            value = _promotion_attribute(rsc, node, base)
    if value is None:
        return 0, False
    return parse_score(value) or 0, True


def _promotion_attribute(rsc: Resource, node: Node, name: str) -> str | None:
    target = rsc.meta.get("container-attribute-target")
    return node_attribute(node, f"master-{name}", target, assigned=not rsc.unassigned)


def _anonymous_index(clone: Resource) -> dict[tuple[str, str], tuple[Resource | None, bool]]:
    """Return a cached index of where an anonymous clone's instances are active and where they were probed.

    It maps (resource id without instance number, node id) to (first active instance, whether any was probed).
    """
    index: dict[tuple[str, str], tuple[Resource | None, bool]] | None = clone.scratch.get("anonymous")
    if index is None:
        index = clone.scratch["anonymous"] = {}
        for instance in clone.children:
            for leaf in instance.leaves():
                for node in leaf.active_nodes:
                    active, known = index.get((leaf.xml_id(), node.id), (None, False))
                    index[leaf.xml_id(), node.id] = (active or leaf, known)
                for node_id in leaf.probed_nodes:
                    active, _ = index.get((leaf.xml_id(), node_id), (None, False))
                    index[leaf.xml_id(), node_id] = (active, True)
    return index


def _score_applies(rsc: Resource, node: Node) -> bool:
    entry = rsc.allowed_nodes.get(node.id)
    if entry is None or entry.score < 0:
        return False
    if not rsc.unique:
        active, known = _anonymous_index(rsc.top()).get((base_name(rsc.id), node.id), (None, False))
        if active is rsc or (active is None and known):
            return True
    if not rsc.active_nodes and not rsc.probed_nodes:
        return True
    return node.id in rsc.probed_nodes or node in rsc.active_nodes


def set_instance_roles(ws: WorkingSet, clone: Resource) -> None:
    """Sort a clone's instances by promotion priority and choose the best ones for promotion.

    See docs/protocols/scheduler-actions.md 8.2 to 8.4.
    """
    for entry in clone.allowed_nodes.values():
        entry.count = 0
    for instance in clone.children:
        _set_priority(ws, clone, instance)
    _sort(ws, clone)
    resting = list(filter(_is_promoted_in_maintenance, clone.children)) if COUNT_RESTING in ws.options else []
    promoted = len(resting)
    for instance in clone.children:
        if instance in resting:
            _set_next_promoted(instance)
        else:
            promoted += _set_role(ws, clone, instance, promoted)
    for instance in list_election_rivals(ws, clone):
        ban(ws, instance, None, Kind.ELECTION)
        assign_resource(ws, instance, None, force=True, stop_if_fail=True)
        _set_next_unpromoted(instance)


def _is_promoted_in_maintenance(instance: Resource) -> bool:
    """Return whether this instance of a cloned group has a member that is promoted on a node in maintenance.

    Pacemaker's scheduler overlooks such an instance, and promotes another one as well.
    """
    members = (member for member in instance.children if member.orig_role == Role.PROMOTED)
    return any(node.maintenance for member in members for node in member.active_nodes)


def _started_to_unpromoted(rsc: Resource) -> None:
    if rsc.orig_role == Role.STARTED:
        rsc.orig_role = Role.UNPROMOTED
    for child in rsc.children:
        _started_to_unpromoted(child)


def _set_priority(ws: WorkingSet, clone: Resource, instance: Resource) -> None:
    if role_of(instance, True) == Role.STARTED:
        _started_to_unpromoted(instance)
    node = single_location(instance, ASSIGNED)
    if node is None:
        return
    next_role = role_of(instance, False)
    if next_role in (Role.STARTED, Role.UNKNOWN):
        score, given = promotion_score(instance, node)
        # An election would refuse that node, so no constraint may demote a primary for it.
        instance.priority = score if given else -INF if is_electing(clone) else -1
    elif next_role in (Role.UNPROMOTED, Role.STOPPED):
        instance.priority = -INF
    if is_outdated(ws, instance, node):
        instance.priority = -INF
    for location in (*instance.location_constraints, *clone.location_constraints):
        if location.role_filter == Role.PROMOTED:
            for entry in location.nodes:
                if entry.node is node:
                    instance.priority = add_scores(instance.priority, entry.score)
                    break
    for coloc in colocations_as_dependent(instance):
        before = instance.priority
        apply_colocation(ws, instance, coloc.primary, coloc, True)
        if ws.ledger is not None and instance.priority != before:
            ws.ledger.promotion(instance, node, before, coloc)
    instance.promotion_priority = INF if next_role == Role.PROMOTED else instance.priority


def _sort(ws: WorkingSet, clone: Resource) -> None:
    if clone.clone.added_promoted_constraints:
        return
    clone.clone.added_promoted_constraints = True
    clone.updating_nodes = True
    for instance in clone.children:
        node = single_location(instance, ASSIGNED)
        if instance.promotion_priority >= 0 and node is not None:
            entry = clone.allowed_nodes.get(node.id)
            if entry is not None:
                entry.score = add_scores(instance.promotion_priority, entry.score)
    for coloc in colocations_as_primary(clone):
        if coloc.primary_role == Role.PROMOTED and has_influence(coloc):
            flags = ACTIVE | NONNEGATIVE
            clone.allowed_nodes = with_preferences(ws, coloc.dependent, clone, clone.allowed_nodes, coloc, flags)
    for constraint in clone.ticket_constraints:
        ticket = constraint.ticket
        if constraint.role == Role.PROMOTED and (not ticket.granted or ticket.standby):
            ban(ws, clone, None, Kind.TICKET)
    for instance in clone.children:
        _weigh_by_node(clone, instance)
    by_instance = instance_comparison(ws)

    def compare(one: Resource, two: Resource) -> int:
        if one.promotion_priority != two.promotion_priority:
            return -1 if one.promotion_priority > two.promotion_priority else 1
        role1, role2 = role_of(one, True), role_of(two, True)
        if role1 != role2:
            return -1 if role1 > role2 else 1
        return by_instance(one, two)

    clone.children[:] = merge_sort(clone.children, compare)
    ws.assignment_version += 1
    clone.updating_nodes = False


def _weigh_by_node(clone: Resource, instance: Resource) -> None:
    node = single_location(instance, ASSIGNED)
    if not instance.managed and instance.next_role == Role.PROMOTED:
        instance.promotion_priority = INF
    elif node is None:
        instance.promotion_priority = -INF
    elif instance.promotion_priority >= 0:
        entry = clone.allowed_nodes.get(node.id)
        if entry is not None:
            instance.promotion_priority = entry.score


def _set_role(ws: WorkingSet, clone: Resource, instance: Resource, promoted: int) -> bool:
    show_promotion(ws, instance, single_location(instance, ASSIGNED), instance.promotion_priority)
    chosen: ScoredNode | None = None
    if instance.promotion_priority >= 0 and (promoted < clone.clone.promoted_max or not clone.managed):
        chosen = _promotion_node(instance)
    if chosen is None or (
        instance.orig_role < Role.PROMOTED and not ws.quorate and ws.no_quorum_policy == QuorumPolicy.FREEZE
    ):
        _set_next_unpromoted(instance)
        return False
    chosen.count += 1
    _set_next_promoted(instance)
    return True


def _promotion_node(rsc: Resource) -> ScoredNode | None:
    """Return a clone instance's assigned node if the instance can be promoted there, otherwise None.

    The node is returned as its entry in the clone's `allowed_nodes`, which holds the count that `promoted-node-max`
    limits.
    """
    for child in rsc.children:
        if _promotion_node(child) is None:
            return None
    node = single_location(rsc, ASSIGNED)
    if node is None:
        return None
    if not rsc.managed:
        if role_of(rsc, True) != Role.PROMOTED:
            return None
    elif rsc.priority < 0 or not is_node_available(node, guest=True):
        return None
    clone = rsc.top()
    entry = clone.allowed_nodes.get(node.id)
    if entry is None or (entry.count >= clone.clone.promoted_node_max and rsc.managed):
        return None
    return entry


def _set_next_unpromoted(rsc: Resource) -> None:
    rsc.next_role = Role.UNPROMOTED if location_nodes(rsc, ASSIGNED) else Role.STOPPED
    for child in rsc.children:
        _set_next_unpromoted(child)


def _set_next_promoted(rsc: Resource) -> None:
    if rsc.next_role == Role.UNKNOWN:
        rsc.next_role = Role.PROMOTED
    for child in rsc.children:
        _set_next_promoted(child)
