"""Creation and lookup of resource actions (docs/protocols/scheduler-actions.md 10.1, 10.3, 10.7)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.constructors.cluster_actions import add_action
from hashell.stack.pengine.constructors.fencing_actions import can_fence, fence_node
from hashell.stack.pengine.enums import Act, Needs, QuorumPolicy, Role
from hashell.stack.pengine.operations.op_config import configure_action, op_attributes
from hashell.stack.pengine.resource_queries import is_active

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def op_key(rsc: Resource, task: str, interval_ms: int = 0) -> str:
    return f"{rsc.id}_{task}_{interval_ms}"


def find_actions(rsc: Resource, key: str, node: Node | None = None) -> list[Action]:
    """Return the resource's actions with this key, oldest first, optionally only those on `node`.

    Actions that have no node yet also match, and are assigned `node` as a side effect.
    """
    found = rsc.actions_by_key.get(key.lower())
    if not found:
        return []
    if node is None:
        return list(found)
    result = []
    for action in found:
        if action.node is None:
            action.node = node
        if action.node is node:
            result.append(action)
    return result


def newest_action(
    rsc: Resource, key: str | None = None, task: str | None = None, node: Node | None = None
) -> Action | None:
    """Return the resource's most recently created action with this key or task, optionally limited to `node`."""
    candidates = rsc.actions_by_key.get(key.lower()) if key is not None else rsc.actions_by_task.get(task or "")
    if not candidates:
        return None
    if node is None:
        return candidates[-1]
    for action in reversed(candidates):
        if action.node is node:
            return action
    return None


def new_action(ws: WorkingSet, rsc: Resource, key: str, task: str, node: Node | None, optional: bool) -> Action:
    """Find or create a resource's action with the given operation key on a node.

    The action becomes required unless `optional` is set.
    """
    found = find_actions(rsc, key, node)
    action = found[0] if found else _create(ws, rsc, key, task, node, optional)
    if action.node is not None and not action.flags & Act.PSEUDO and not rsc.managed and not action.interval_ms:
        action.flags |= Act.OPTIONAL
    elif not optional:
        action.flags &= ~Act.OPTIONAL
    if action.node is not None and action.op_xml is not None and not action.flags & Act.ATTRS_EVALUATED:
        action.flags |= Act.ATTRS_EVALUATED
        action.extra = op_attributes(ws, action.op_xml, action.node)
    _update_runnable(ws, rsc, action)
    return action


def _create(ws: WorkingSet, rsc: Resource, key: str, task: str, node: Node | None, optional: bool) -> Action:
    action = add_action(ws, rsc, key, task, node)
    if optional:
        action.flags |= Act.OPTIONAL
    if task == "lrm_delete":
        action.flags |= Act.ON_DC
    action.interval_ms = int(key.rpartition("_")[2])
    configure_action(ws, rsc, action)
    rsc.actions.append(action)
    rsc.actions_by_key.setdefault(key.lower(), []).append(action)
    rsc.actions_by_task.setdefault(task, []).append(action)
    return action


def _update_runnable(ws: WorkingSet, rsc: Resource, action: Action) -> None:
    """Update whether an action is runnable, from its node's state and quorum.

    See docs/protocols/scheduler-actions.md 10.3.
    """
    if action.flags & Act.PSEUDO:
        return
    node = action.node
    on_dc = action.flags & Act.ON_DC
    if node is None:
        action.flags &= ~Act.RUNNABLE
    elif not on_dc and not node.online and (not node.is_guest() or node.remote_reset):
        action.flags &= ~Act.RUNNABLE
        if rsc.managed and action.task == "stop" and not node.unclean:
            fence_node(ws, node, "stop is unrunnable")
    elif not on_dc and node.pending:
        action.flags &= ~Act.RUNNABLE
    elif action.needs == Needs.NOTHING:
        action.reason = None
        if node.is_guest() and not can_fence(ws, node):
            action.flags &= ~Act.RUNNABLE
        else:
            action.flags |= Act.RUNNABLE
    else:
        _apply_quorum_policy(ws, action, rsc)


def _apply_quorum_policy(ws: WorkingSet, action: Action, rsc: Resource) -> None:
    policy = effective_quorum_policy(ws, rsc)
    if policy == QuorumPolicy.STOP:
        action.flags &= ~Act.RUNNABLE
        action.reason = "no quorum"
    elif policy == QuorumPolicy.FREEZE:
        if not is_active(rsc, True) or rsc.next_role > rsc.orig_role:
            action.flags &= ~Act.RUNNABLE
            action.reason = "quorum freeze"
    else:
        action.flags |= Act.RUNNABLE


def effective_quorum_policy(ws: WorkingSet, rsc: Resource) -> str:
    if ws.quorate:
        return QuorumPolicy.IGNORE
    if ws.no_quorum_policy != QuorumPolicy.DEMOTE:
        return ws.no_quorum_policy
    if rsc.orig_role in (Role.PROMOTED, Role.UNPROMOTED):
        if rsc.next_role > Role.UNPROMOTED:
            rsc.next_role = Role.UNPROMOTED
        return QuorumPolicy.IGNORE
    return QuorumPolicy.STOP


def rsc_op(ws: WorkingSet, rsc: Resource, task: str, node: Node | None, optional: bool, interval_ms: int = 0) -> Action:
    """Find or create the action that runs `task` for the resource on the node."""
    return new_action(ws, rsc, f"{rsc.id}_{task}_{interval_ms}", task, node, optional)


def pseudo_op(ws: WorkingSet, rsc: Resource, task: str, optional: bool, runnable: bool) -> Action:
    """Find or create a pseudo-action of a group, clone or bundle."""
    action = rsc_op(ws, rsc, task, None, optional)
    action.flags |= Act.PSEUDO
    if runnable:
        action.flags |= Act.RUNNABLE
    return action


def new_cancel(ws: WorkingSet, rsc: Resource, task: str, interval_ms: int, node: Node | None) -> Action:
    """Create an action that cancels a recurring operation, replacing any action with the same key."""
    cancel = new_action(ws, rsc, op_key(rsc, task, interval_ms), "cancel", node, False)
    if cancel.task != "cancel":
        rsc.actions_by_task[cancel.task].remove(cancel)
        cancels = rsc.actions_by_task.setdefault("cancel", [])
        cancels.append(cancel)
        cancels.sort(key=lambda other: other.id)
        cancel.task = "cancel"
    cancel.cancel_task = task
    cancel.meta["operation"] = task
    cancel.meta["interval"] = str(interval_ms)
    return cancel


def clear_failcount_op(ws: WorkingSet, rsc: Resource, node: Node) -> Action:
    """Create an action that clears the resource's fail count on the node."""
    action = rsc_op(ws, rsc, "clear_failcount", node, False)
    action.meta["op_no_wait"] = "true"
    return action


def set_reason(action: Action, reason: str, overwrite: bool = False) -> None:
    if overwrite or action.reason is None:
        action.reason = reason
