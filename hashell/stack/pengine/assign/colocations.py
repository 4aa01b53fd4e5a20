"""Lookup of a resource's colocations, including those inherited from its group, clone or bundle.

See docs/protocols/scheduler-actions.md 4.2, 4.3.
"""

from __future__ import annotations

from hashell.stack.pengine.constructors.colocations import insert_by_dependent, insert_by_primary
from hashell.stack.pengine.data_model import Colocation, Node, Resource
from hashell.stack.pengine.enums import INF, Variant
from hashell.stack.pengine.resource_queries import node_attribute


def colocations_as_dependent(rsc: Resource) -> list[Colocation]:
    """Return the colocations in which `rsc` is the dependent, including those from ancestors and group members."""
    items: list[Colocation] = []
    _collect(rsc, rsc, items, True)
    return items


def colocations_as_primary(rsc: Resource) -> list[Colocation]:
    """Return the colocations in which `rsc` is the primary, including those from ancestors and group members."""
    items: list[Colocation] = []
    _collect(rsc, rsc, items, False)
    return items


def _collect(rsc: Resource, orig: Resource, items: list[Colocation], dependent: bool) -> None:
    """Add to `items` those colocations of `rsc` that apply to the resource `orig`.

    `rsc` is either `orig` itself or a related resource, such as its group or clone. If `dependent` is true, collect the
    colocations in which the resource is the dependent. Otherwise collect those in which it is the primary.
    """
    own = rsc.this_with_colocations if dependent else rsc.with_this_colocations
    if rsc.variant == Variant.PRIMITIVE and rsc is not orig:
        insert = insert_by_primary if dependent else insert_by_dependent
        for coloc in own:
            if coloc.explicit:
                insert(items, coloc)
    elif rsc.variant == Variant.GROUP:
        _collect_from_group(rsc, orig, items, dependent)
    elif rsc.variant != Variant.BUNDLE:
        _add(items, own, dependent)
        if rsc.parent is not None:
            _collect(rsc.parent, orig, items, dependent)
    elif _bundle_colocations_apply(rsc, orig):
        _add(items, own, dependent)


def _add(items: list[Colocation], added: list[Colocation], dependent: bool) -> None:
    """Add the colocations in `added` to the sorted list `items`, reproducing a Pacemaker quirk.

    If `items` is empty, all of them are added. Otherwise only the first one is inserted, and it is repeated once for
    each element of `added`.
    """
    if not items:
        items.extend(added)
        return
    insert = insert_by_primary if dependent else insert_by_dependent
    for _ in added:
        insert(items, added[0])


def _collect_from_group(group: Resource, orig: Resource, items: list[Colocation], dependent: bool) -> None:
    """Add to `items` the colocations of a group that affect the placement of the resource `orig`.

    If `dependent` is true, collect those that place the group with other resources, which the first member inherits.
    Otherwise collect those that place other resources with the group, which the last member inherits.
    """
    if not group.children:
        return
    if orig is group or orig is group.children[0 if dependent else -1]:
        _add(items, group.this_with_colocations if dependent else group.with_this_colocations, dependent)
        if group.parent is not None:
            _collect(group.parent, orig, items, dependent)
        if group.group.colocated:
            for member in group.children:
                if member is not orig:
                    _collect(member, orig, items, dependent)
    elif dependent:
        _collect_behind_unmanaged(group, orig, items)


def _collect_behind_unmanaged(group: Resource, orig: Resource, items: list[Colocation]) -> None:
    """Add a group's mandatory colocations to `items` if a member that precedes member `orig` is unmanaged.

    A member normally obeys these colocations by following the previous member. An unmanaged member cannot move, so the
    later members need the colocations themselves.
    """
    for member in group.children:
        if member is orig:
            return
        if not member.managed:
            for coloc in group.this_with_colocations:
                if coloc.score == INF:
                    insert_by_primary(items, coloc)
            return


def _bundle_colocations_apply(bundle: Resource, orig: Resource) -> bool:
    """Return whether a bundle's colocations apply to the given resource: the bundle itself or a part of it."""
    if orig is bundle or orig.replica_container:
        return True
    child = bundle.bundle.child
    if child is None or not child.promotable or orig.top() is not child:
        return False
    if orig is child:
        return child.clone.added_promoted_constraints
    return not orig.unassigned


def has_influence(coloc: Colocation, primary: Resource | None = None) -> bool:
    """Return whether a colocation lets the dependent's node preferences affect the primary's placement.

    See docs/protocols/scheduler-actions.md 4.5.
    """
    rsc = primary or coloc.primary
    if coloc.dependent.remote_nesting_allowed and not rsc.failed and len(rsc.active_nodes) == 1:
        return False
    return coloc.influence or not rsc.active_nodes


def colocation_value(node: Node | None, name: str, rsc: Resource) -> str | None:
    """Return the lower-cased node attribute that a colocation compares. Bundled resources use the host's value."""
    if node is None:
        return None
    target = rsc.meta.get("container-attribute-target")
    if node.remote is not None and node.is_guest() and node.remote.launcher is not None:
        if node.remote.launcher.replica_container and rsc.is_bundled():
            bundle = rsc.top(include_bundle=True)
            if rsc.top() is bundle.bundle.child:
                target = "host"
        value = node_attribute(node, name, target, assigned=True)
    else:
        value = node.attrs.get(name)
    return value.lower() if value is not None else None
