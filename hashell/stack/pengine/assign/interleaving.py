"""Matching of instances between clones or bundles (docs/protocols/scheduler-actions.md 7.6)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.assign.colocations import colocation_value
from hashell.stack.pengine.node_ranking import sort_entries
from hashell.stack.pengine.resource_queries import (
    ACTIVE,
    ASSIGNED,
    has_flag_recursive,
    instances_of,
    role_of,
    single_location,
)

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Colocation, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def compatible_instance(ws: WorkingSet, rsc: Resource, collective: Resource, current: bool = False) -> Resource | None:
    """Return the first unblocked instance of the clone or bundle `collective` on the same node as `rsc`, or None.

    With `current`, the nodes where the resources run now are compared, rather than their assigned nodes.
    """
    for node in _possible_nodes(ws, rsc, current):
        if (found := instance_on(ws, collective, node, current)) is not None:
            return found
    return None


def has_primary_nearby(ws: WorkingSet, dependent: Resource, clone: Resource, coloc: Colocation) -> bool:
    """Return whether an unblocked instance will have the colocation's primary role where `dependent` is assigned.

    All nodes with the same value of the colocation's node attribute count as one place.
    """
    places = _possible_nodes(ws, dependent, False)
    for instance in clone.children:
        if role_of(instance, False) != coloc.primary_role or has_flag_recursive(instance, "blocked"):
            continue
        if (node := single_location(instance, ASSIGNED)) is None:
            continue
        value = colocation_value(node, coloc.node_attribute, instance)
        if any(colocation_value(place, coloc.node_attribute, instance) == value for place in places):
            return True
    return False


def _possible_nodes(ws: WorkingSet, rsc: Resource, current: bool) -> list[Node]:
    """Return the resource's node or, if it is not on exactly one, its allowed nodes in order of preference."""
    node = single_location(rsc, ACTIVE if current else ASSIGNED)
    if node is not None:
        return [node]
    return [entry.node for entry in sort_entries(ws, rsc.allowed_nodes.values())]


def instance_on(ws: WorkingSet, collective: Resource, node: Node, current: bool) -> Resource | None:
    """Return the first unblocked instance of a clone or bundle that is on this node and no other, or None."""
    for instance in _by_location(ws, collective, current).get(node.id, ()):
        if not has_flag_recursive(instance, "blocked"):
            return instance
    return None


def _by_location(ws: WorkingSet, collective: Resource, current: bool) -> dict[str, list[Resource]]:
    """Map each node id to the instances of a clone or bundle that are on that node and no other.

    With `current`, this uses where instances are active; otherwise, where they are assigned. The result is cached until
    an assignment changes.
    """
    cache: dict[tuple[str, bool], tuple[int, dict[str, list[Resource]]]] = ws.caches.setdefault("locations", {})
    version, index = cache.get((collective.id, current), (-1, {}))
    if version != ws.assignment_version:
        index = {}
        which = ACTIVE if current else ASSIGNED
        for instance in instances_of(collective):
            node = single_location(instance, which)
            if node is not None:
                index.setdefault(node.id, []).append(instance)
        cache[collective.id, current] = ws.assignment_version, index
    return index
