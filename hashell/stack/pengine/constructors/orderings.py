"""Orderings between operations, and relations between actions (docs/protocols/scheduler-actions.md 11.5, 11.6)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.data_model import Action, Ordering, Relation, Resource
from hashell.stack.pengine.enums import Rel

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet

# A resource and a non-recurring task. The action does not have to exist yet.
Operation = tuple[Resource, str]


def relate(first: Action | None, then: Action | None, flags: int) -> bool:
    """Order one action before another, and return whether a new ordering was added.

    Nothing is added if the two are already ordered with any of the given flags.
    """
    if not flags or first is None or then is None:
        return False
    known = first.after_flags.get(then.id, 0)
    if known & flags:
        return False
    first.after_flags[then.id] = known | flags
    first.after.append(Relation(then, flags))
    then.before.append(Relation(first, flags))
    return True


def new_ordering(ws: WorkingSet, first: Action | Operation, then: Action | Operation, flags: int) -> None:
    """Add an ordering constraint that runs `first` before `then`.

    A live migration takes the place of a resource's stop and start. If the constraint involves one of those actions,
    equivalent constraints are also added for the migration actions.
    """
    order = Ordering(flags)
    if isinstance(first, Action):
        order.rsc1, order.task1, order.action1 = first.rsc, first.key, first
    else:
        order.rsc1, order.task1 = first[0], f"{first[0].id}_{first[1]}_0"
    if isinstance(then, Action):
        order.rsc2, order.task2, order.action2 = then.rsc, then.key, then
    else:
        order.rsc2, order.task2 = then[0], f"{then[0].id}_{then[1]}_0"
    ws.ordering_constraints.append(order)
    if ws.ledger is not None:
        ws.ledger.ordering(order)
    _add_migration_equivalents(ws, order)


def order_tasks(ws: WorkingSet, rsc1: Resource, task1: str, rsc2: Resource, task2: str, flags: int) -> None:
    """Order one non-recurring resource operation before another."""
    new_ordering(ws, (rsc1, task1), (rsc2, task2), flags)


def task_of(action: Action | None, key: str | None, rsc: Resource | None) -> str:
    """Return the operation name, such as `start`, of an action or an operation key; "" if neither is given."""
    if action is not None:
        return action.task
    if key is None:
        return ""
    stem = key.rpartition("_")[0]
    if rsc is not None and stem.startswith(rsc.id + "_"):
        return stem[len(rsc.id) + 1 :]
    return stem.rpartition("_")[2]


def _add_migration_equivalents(ws: WorkingSet, order: Ordering) -> None:
    first, then = order.rsc1, order.rsc2
    if first is None or then is None or first is then or not (first.migratable or then.migratable):
        return
    if first.is_ancestor_of(then) or then.is_ancestor_of(first):
        return
    first_task = task_of(order.action1, order.task1, first)
    then_task = task_of(order.action2, order.task2, then)
    both = first.migratable and then.migratable
    if first_task == "start" and then_task == "start":
        if both:
            order_tasks(ws, first, "migrate_from", then, "migrate_to", Rel.ORDERED)
        if then.migratable:
            extra = Rel.IF_FIRST_UNMIGRATABLE if first.migratable else 0
            order_tasks(ws, first, "start", then, "migrate_to", Rel.ORDERED | extra)
    elif not then.migratable:
        return
    elif first_task == "stop" and then_task == "stop":
        flags = Rel.ORDERED | (Rel.IF_FIRST_UNMIGRATABLE if first.migratable else 0)
        order_tasks(ws, first, "stop", then, "migrate_to", flags)
        if then.partial_migration_target is not None:
            order_tasks(ws, first, "stop", then, "migrate_from", flags)
    elif first_task == "promote" and then_task == "start":
        order_tasks(ws, first, "promote", then, "migrate_to", Rel.ORDERED)
    elif first_task == "demote" and then_task == "stop":
        order_tasks(ws, first, "demote", then, "migrate_to", Rel.ORDERED)
        if then.partial_migration_target is not None:
            order_tasks(ws, first, "demote", then, "migrate_from", Rel.ORDERED)
