"""Creation of colocations, kept in sorted lists on both resources (docs/protocols/scheduler-actions.md 4.1)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.orderings import order_tasks
from hashell.stack.pengine.data_model import Colocation, Resource
from hashell.stack.pengine.enums import INF, Rel, Role, Variant

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


def _precedes(new: Resource, old: Resource) -> bool:
    """Return whether a new colocation sorts before an existing one, by their resources' priority, type and id.

    On a tie, the new one goes first.
    """
    if new.priority != old.priority:
        return new.priority > old.priority
    if new.variant != old.variant:
        return new.variant > old.variant
    if new.variant == Variant.CLONE and new.promotable != old.promotable:
        return new.promotable
    return new.id.encode() <= old.id.encode()


def insert_by_primary(items: list[Colocation], new: Colocation) -> None:
    for index, item in enumerate(items):
        if _precedes(new.primary, item.primary):
            items.insert(index, new)
            return
    items.append(new)


def insert_by_dependent(items: list[Colocation], new: Colocation) -> None:
    for index, item in enumerate(items):
        if _precedes(new.dependent, item.dependent):
            items.insert(index, new)
            return
    items.append(new)


def new_colocation(
    ws: WorkingSet,
    id: str,
    dependent: Resource,
    primary: Resource,
    score: int,
    *,
    dependent_role: int = Role.UNKNOWN,
    primary_role: int = Role.UNKNOWN,
    attribute: str | None = None,
    influence: bool,
    explicit: bool = False,
) -> None:
    """Create a colocation of `dependent` with `primary`. A negative score keeps them apart."""
    coloc = Colocation(id, dependent, primary, score)
    coloc.dependent_role = dependent_role
    coloc.primary_role = primary_role
    coloc.node_attribute = attribute or "#uname"
    coloc.influence = influence
    coloc.explicit = explicit
    insert_by_primary(dependent.this_with_colocations, coloc)
    insert_by_dependent(primary.with_this_colocations, coloc)
    ws.colocation_constraints.append(coloc)
    if score <= -INF:
        _order_anti_colocated(ws, dependent, dependent_role, primary, primary_role)
        _order_anti_colocated(ws, primary, primary_role, dependent, dependent_role)


def _order_anti_colocated(ws: WorkingSet, first: Resource, first_role: int, then: Resource, then_role: int) -> None:
    """Order two anti-colocated resources so that one gives up its role on a node before the other moves in."""
    lose = {Role.PROMOTED: ("demote",), Role.UNPROMOTED: ("stop", "promote")}.get(first_role, ("stop",))
    gain = {Role.PROMOTED: ("promote",), Role.UNPROMOTED: ("start", "demote")}.get(then_role, ("start",))
    for first_task in lose:
        for then_task in gain:
            order_tasks(ws, first, first_task, then, then_task, Rel.IF_REQUIRED_ON_SAME_NODE)
