"""Actions that belong to no resource, such as fencing. Only one exists per key.

See docs/protocols/scheduler-actions.md 10.1.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.data_model import Action, Node, Resource
from hashell.stack.pengine.enums import Act

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


def add_action(ws: WorkingSet, rsc: Resource | None, key: str, task: str, node: Node | None) -> Action:
    """Create an action with the next free id and add it to the working set."""
    action = Action(ws.next_action_id, key, task, rsc, node)
    ws.next_action_id += 1
    ws.actions.append(action)
    return action


def singleton(ws: WorkingSet, key: str, task: str, node: Node | None, optional: bool) -> Action:
    """Find or create, by its key, an action that belongs to no resource, such as fencing.

    The action becomes required unless `optional` is set.
    """
    action = ws.singletons.get(key.lower())
    if action is None:
        action = ws.singletons[key.lower()] = add_action(ws, None, key, task, node)
        action.flags |= Act.OPTIONAL
    if not optional:
        action.flags &= ~Act.OPTIONAL
    return action


def pseudo_singleton(ws: WorkingSet, name: str) -> Action:
    """Return the named cluster-wide pseudo-action, creating it on first use. It belongs to no resource or node."""
    action = singleton(ws, name, name, None, True)
    action.flags |= Act.PSEUDO | Act.RUNNABLE
    return action
