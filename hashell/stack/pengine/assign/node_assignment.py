"""Recording and undoing a resource's node assignment, including the node's load and utilization.

See docs/protocols/scheduler-actions.md 6.8.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scalars import INT_MAX
from hashell.stack.pengine.enums import Act, Role, Variant
from hashell.stack.pengine.node_ranking import is_usable, utilization_value

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet


def assign_resource(
    ws: WorkingSet, rsc: Resource, entry: ScoredNode | None, *, force: bool, stop_if_fail: bool
) -> bool:
    """Assign a resource and its descendants to a node, or to none. Return whether anything changed."""
    if rsc.variant != Variant.PRIMITIVE or rsc.children:
        changed = False
        for child in rsc.children:
            changed |= assign_resource(ws, child, entry, force=force, stop_if_fail=stop_if_fail)
        return changed
    if not force and entry is not None:
        node = entry.node
        if entry.score < 0 or (not is_usable(entry) and not node.is_guest()):
            if stop_if_fail:
                rsc.next_role = Role.STOPPED
            entry = None
    previous = rsc.assigned_node
    if previous is not None:
        changed = entry is None or previous.node is not entry.node
    else:
        changed = entry is not None
    unassign(ws, rsc)
    rsc.unassigned = False
    if entry is None:
        if stop_if_fail:
            rsc.next_role = Role.STOPPED
            _cancel_actions(rsc)
        return changed
    rsc.assigned_node = entry.copy()
    entry.node.num_resources += 1
    entry.count += 1
    _consume(entry.node, rsc, -1)
    if ws.show_utilization:
        values = "".join(f" {name}={value}" for name, value in rsc.utilization.items())
        where = entry.node.name
        ws.scores.append(f"pcmk__assign_resource: {rsc.id} utilization on {where}:{values}")
    return changed


def _cancel_actions(rsc: Resource) -> None:
    for action in rsc.actions:
        if action.task == "stop":
            action.flags &= ~Act.OPTIONAL
        elif action.task == "start" or (action.interval_ms and action.meta.get("op_target_rc") != "7"):
            action.flags &= ~Act.RUNNABLE


def unassign(ws: WorkingSet, rsc: Resource) -> None:
    """Undo the assignment of the resource and its descendants, and release the node capacity they used."""
    rsc.unassigned = True
    ws.assignment_version += 1
    if rsc.children:
        for child in rsc.children:
            unassign(ws, child)
        return
    entry = rsc.assigned_node
    if entry is None:
        return
    rsc.assigned_node = None
    entry.node.num_resources -= 1
    _consume(entry.node, rsc, 1)


def _consume(node: Node, rsc: Resource, sign: int) -> None:
    for name in rsc.utilization:
        value = utilization_value(node.utilization, name) + sign * utilization_value(rsc.utilization, name)
        node.utilization[name] = str(max(-INT_MAX - 1, min(INT_MAX, value)))
