"""Conversion of ordering constraints to relations between actions (docs/protocols/scheduler-actions.md 11.6)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.orderings import relate, task_of
from hashell.stack.pengine.constructors.resource_actions import find_actions, new_action
from hashell.stack.pengine.enums import Act, Rel, Role
from hashell.stack.pengine.order.graph_selection import creates_cycle
from hashell.stack.pengine.order.probes import order_probes
from hashell.stack.pengine.order.propagation import block_colocation_dependents, update_action
from hashell.stack.pengine.resource_queries import role_of

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Ordering, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def apply_orderings(ws: WorkingSet) -> None:
    """Create the action relations for all ordering constraints, then propagate action flags along them."""
    for order in list(ws.ordering_constraints):
        _apply_constraint(ws, order)
    for action in reversed(ws.actions):
        block_colocation_dependents(ws, action)
    order_probes(ws)
    for action in reversed(ws.actions):
        update_action(ws, action)
    for action in reversed(ws.actions):
        _disable_invalid_inputs(action)


def _find_actions_by_key(rsc: Resource, key: str | None) -> list[Action]:
    """Return a resource's actions that match an operation key, such as `web_start_0`.

    If the key names another resource and matches nothing, only its action and interval are used. For resource `web`,
    the key `group_start_0` thus finds `web_start_0`.
    """
    if key is None:
        return []
    found = find_actions(rsc, key)
    if not found and not key.startswith(rsc.id + "_"):
        found = find_actions(rsc, f"{rsc.id}_{task_of(None, key, rsc)}_{key.rpartition('_')[2]}")
    return found


def _apply_constraint(ws: WorkingSet, order: Ordering) -> None:
    if order.rsc1 is not None:
        _apply_from_resource(ws, order, order.rsc1)
    elif order.rsc2 is not None:
        _relate_to_resource(ws, order.action1, order.rsc2, order)
    else:
        relate(order.action1, order.action2, order.flags)


def _apply_from_resource(ws: WorkingSet, order: Ordering, rsc1: Resource) -> None:
    firsts = [order.action1] if order.action1 is not None else _find_actions_by_key(rsc1, order.task1)
    if not firsts:
        if rsc1 is order.rsc2 or order.task1 is None:
            return
        task = task_of(None, order.task1, rsc1)
        role = role_of(rsc1, True)
        if (task == "stop" and role == Role.STOPPED) or (task == "demote" and role == Role.UNPROMOTED):
            return
        key = f"{rsc1.id}_{task}_{order.task1.rpartition('_')[2]}"
        firsts = [new_action(ws, rsc1, key, task, None, True)]
    rsc2 = order.rsc2
    if rsc2 is None and order.action2 is not None:
        rsc2 = order.action2.rsc
    for first in firsts:
        if rsc2 is None:
            relate(first, order.action2, order.flags)
        else:
            _relate_to_resource(ws, first, rsc2, order)


def _relate_to_resource(ws: WorkingSet, first: Action | None, rsc2: Resource, order: Ordering) -> None:
    thens = [order.action2] if order.action2 is not None else _find_actions_by_key(rsc2, order.task2)
    flags = order.flags
    if first is not None and first.rsc is rsc2 and first.flags & Act.MIGRATION_ABORT:
        flags &= ~Rel.FIRST_IMPLIES_THEN
    for then in thens:
        if first is not None:
            relate(first, then, flags)
        elif flags & Rel.FIRST_IMPLIES_THEN:
            then.flags &= ~Act.RUNNABLE
            if ws.ledger is not None:
                ws.ledger.lost(then, Act.RUNNABLE, None)


def _disable_invalid_inputs(action: Action) -> None:
    for relation in reversed(action.before):
        first = relation.action
        if (
            not relation.flags & Rel.GUEST_ALLOWED
            and first.rsc is not None
            and first.node is not None
            and first.node.guest_launcher() is action.rsc
            and action.rsc is not None
        ):
            relation.flags = 0
        if (
            relation.flags == Rel.IF_ON_SAME_NODE_OR_TARGET
            and action.task == "migrate_to"
            and creates_cycle(action, action, relation)
        ):
            relation.flags = 0
