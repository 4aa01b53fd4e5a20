"""The remaining steps of unfinished live migrations: `migrate_from` on the target, and the stop of what is left behind.

They precede the guest's other actions, which may include its next migration. Orderings find actions by name and would
confuse the two migrations. These steps are therefore created after all orderings, and cannot be found by name.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.actions.probes import list_fencings
from hashell.stack.pengine.constructors.cluster_actions import add_action
from hashell.stack.pengine.constructors.orderings import relate
from hashell.stack.pengine.constructors.resource_actions import find_actions, newest_action, op_key
from hashell.stack.pengine.enums import Act, Rel
from hashell.stack.pengine.operations.op_config import configure_action, op_attributes

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Handover, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def finish_handovers(ws: WorkingSet) -> None:
    """Schedule the remaining steps of each unfinished migration, before everything that depends on its guest."""
    for handover in ws.handovers:
        if handover.rsc.managed:
            _finish(ws, handover)


def _finish(ws: WorkingSet, handover: Handover) -> None:
    rsc, target, leftover = handover.rsc, handover.target, handover.leftover
    followers = _find_followers(ws, handover)
    probe = newest_action(rsc, key=op_key(rsc, "monitor"), node=target)
    steps: list[Action] = []
    if handover.needs_migrate_from and _is_usable(target) and not _is_stopping(rsc, target):
        steps.append(_create_migrate_from(ws, handover))
        if probe not in followers:
            relate(probe, steps[-1], Rel.ORDERED)
    # The source's history is the evidence of the arrival, so it stays until a joining target can confirm that.
    if leftover is not None and _is_usable(leftover) and leftover not in rsc.active_nodes and not target.pending:
        steps.append(_create_step(ws, rsc, "stop", leftover))
        relate(steps[0] if len(steps) > 1 else None, steps[-1], Rel.ORDERED)
        if leftover is target:
            for first in _list_ends_of_transfer(ws, handover):
                relate(first if first not in followers else None, steps[-1], Rel.ORDERED)
            relate(steps[-1], probe, Rel.ORDERED)  # it would take the paused copy for the guest
    for action in followers if steps else ():
        relate(steps[-1], action, Rel.ORDERED)


def _list_ends_of_transfer(ws: WorkingSet, handover: Handover) -> list[Action]:
    """Return the actions until which a source can still deliver the guest: its fencing, or the guest's probe there."""
    probes = find_actions(handover.rsc, op_key(handover.rsc, "monitor"))
    return [*list_fencings(ws), *(each for each in probes if each.node and each.node.name == handover.source)]


def _is_usable(node: Node) -> bool:
    return node.online and not (node.unclean or node.pending or node.maintenance)


def _is_stopping(rsc: Resource, node: Node) -> bool:
    """Return whether the transition stops a resource on a node without migrating it."""
    stop = newest_action(rsc, task="stop", node=node)
    return stop is not None and stop.runnable and not stop.flags & (Act.OPTIONAL | Act.MIGRATABLE)


def _create_migrate_from(ws: WorkingSet, handover: Handover) -> Action:
    rsc, target = handover.rsc, handover.target
    action = _create_step(ws, rsc, "migrate_from", target)
    action.meta["migrate_source"] = handover.source
    action.meta["migrate_target"] = target.name
    for monitor in rsc.actions:  # the controller cancels them before `migrate_from`
        if monitor.interval_ms and monitor.node is target and rsc.next_node is target:
            monitor.flags &= ~Act.OPTIONAL
    return action


def _create_step(ws: WorkingSet, rsc: Resource, task: str, node: Node) -> Action:
    action = add_action(ws, rsc, op_key(rsc, task), task, node)
    configure_action(ws, rsc, action)
    rsc.actions.append(action)
    if action.op_xml is not None:
        action.extra = op_attributes(ws, action.op_xml, node)
    action.flags |= Act.RUNNABLE
    return action


def _find_followers(ws: WorkingSet, handover: Handover) -> dict[Action, None]:
    """Return the actions that must wait for a migration's end, with all that is ordered after them.

    These are the guest's own, and those that take either node away. Fencing never waits, and neither does a probe.
    """
    nodes = [node for node in (handover.target, handover.leftover) if node is not None]
    resources = [handover.rsc, *(node.remote for node in nodes if node.remote is not None)]
    pending = [action for rsc in resources for action in rsc.actions if action.interval_ms or action.task != "monitor"]
    pending += [action for action in ws.actions if action.task == "do_shutdown" and action.node in nodes]
    found: dict[Action, None] = {}
    while pending:
        action = pending.pop()
        if action not in found and action.task != "stonith":
            found[action] = None
            pending += [relation.action for relation in action.after if relation.flags]
    return found
