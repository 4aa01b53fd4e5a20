"""Recurring operations of a primitive (docs/protocols/scheduler-actions.md 10.8)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.result_codes import OcfCode
from hashell.stack.pengine.constructors.orderings import new_ordering, relate
from hashell.stack.pengine.constructors.resource_actions import find_actions, new_action, new_cancel, op_key, rsc_op
from hashell.stack.pengine.diagnostics import config_error
from hashell.stack.pengine.enums import Act, Rel, Role, parse_role
from hashell.stack.pengine.operations.op_config import configured_ops, op_enabled

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_NOT_RECURRING = frozenset({"start", "stop", "promote", "demote", "reload-agent", "migrate_to", "migrate_from"})
_AFTER = Rel.FIRST_IMPLIES_THEN | Rel.UNRUNNABLE_FIRST_BLOCKS


class RecurringOp:
    """A configured recurring operation; `role` is UNKNOWN when none is given."""

    __slots__ = ("name", "interval_ms", "key", "role")

    def __init__(self, rsc: Resource, name: str, interval_ms: int, role: int) -> None:
        self.name = name
        self.interval_ms = interval_ms
        self.key = op_key(rsc, name, interval_ms)
        self.role = role

    def is_for(self, role: int) -> bool:
        """Return whether the operation runs in `role`. An operation with no role runs in every role except Promoted."""
        return role != Role.PROMOTED if self.role == Role.UNKNOWN else role == self.role


def recurring_ops(ws: WorkingSet, rsc: Resource) -> list[RecurringOp]:
    """Return a resource's enabled and valid recurring operations, in configuration order.

    If several operations have the same name and interval, all of them are reported as errors and left out.
    """
    ops = configured_ops(rsc)
    seen: dict[tuple[str | None, int], int] = {}
    for name, interval, _ in ops:
        seen[name, interval] = seen.get((name, interval), 0) + 1
    found = []
    for name, interval, xml in ops:
        if interval <= 0 or not xml.get("id") or not name or name in _NOT_RECURRING:
            continue
        if seen[name, interval] > 1:
            config_error(ws, "duplicate", xml, id=xml.get("id") or "", name=name)
            continue
        role = parse_role(xml.get("role"))
        if (role == Role.UNKNOWN and "role" in xml.attrib) or not op_enabled(xml):
            continue
        found.append(RecurringOp(rsc, name, interval, role))
    return found


def _running_on(rsc: Resource, op: RecurringOp, node: Node) -> list[Action]:
    """Return the existing actions for this recurring operation on the node."""
    return [action for action in rsc.actions_by_key.get(op.key.lower(), ()) if action.node is node]


def create_recurring(ws: WorkingSet, rsc: Resource) -> None:
    """Schedule, keep or cancel a resource's recurring monitors to match its next role and node."""
    if rsc.blocked or rsc.maintenance:
        return
    start: Action | None = None
    target = rsc.next_node
    if target is not None and not target.maintenance and (rsc.next_role != Role.STOPPED or not rsc.managed):
        start = rsc_op(ws, rsc, "start", target, True)
    for op in recurring_ops(ws, rsc):
        if start is not None and op.role != Role.STOPPED:
            _create_active(ws, rsc, start, target, op)
        if op.role == Role.STOPPED and rsc.unique:
            _create_inactive(ws, rsc, target, op)


def _create_active(ws: WorkingSet, rsc: Resource, start: Action, node: Node | None, op: RecurringOp) -> None:
    assert node is not None
    running = _running_on(rsc, op, node)
    optional = start.optional and bool(running) and not any(action.flags & Act.RESCHEDULE for action in running)
    if not op.is_for(rsc.next_role):
        if optional:
            _cancel_wrong_role(ws, rsc, node, op)
        return
    action = new_action(ws, rsc, op.key, op.name, node, optional)
    if not start.runnable or not node.online or node.unclean:
        action.flags &= ~Act.RUNNABLE
    if rsc.next_role == Role.PROMOTED:
        action.meta["op_target_rc"] = str(OcfCode.PROMOTED)
    if not rsc.managed:
        return
    for task in ("start", "reload-agent"):
        new_ordering(ws, (rsc, task), action, _AFTER)
    flags = Rel.ORDERED | Rel.UNRUNNABLE_FIRST_BLOCKS
    if rsc.next_role == Role.PROMOTED:
        new_ordering(ws, (rsc, "promote"), action, flags)
    elif rsc.orig_role == Role.PROMOTED:
        new_ordering(ws, (rsc, "demote"), action, flags)


def _cancel_wrong_role(ws: WorkingSet, rsc: Resource, node: Node, op: RecurringOp) -> None:
    """Cancel a recurring operation that does not apply to the next role, before the role changes."""
    cancel = new_cancel(ws, rsc, op.name, op.interval_ms, node)
    after: str | None = None
    if rsc.orig_role in (Role.UNPROMOTED, Role.STARTED):
        after = {Role.PROMOTED: "promote", Role.STOPPED: "stop"}.get(rsc.next_role)
    elif rsc.orig_role == Role.PROMOTED:
        after = "demote"
    if after is not None:
        new_ordering(ws, cancel, (rsc, after), Rel.UNRUNNABLE_FIRST_BLOCKS)


def _create_inactive(ws: WorkingSet, rsc: Resource, target: Node | None, op: RecurringOp) -> None:
    """Schedule a recurring monitor with `role=Stopped` on the nodes where the resource should not run.

    `target` is the node that the resource is assigned to. If the monitor is active on that node, it is cancelled.
    """
    for node in ws.nodes:
        if node is target:
            if _running_on(rsc, op, node):
                cancel = new_cancel(ws, rsc, op.name, op.interval_ms, node)
                if rsc.next_role in (Role.STARTED, Role.UNPROMOTED):
                    new_ordering(ws, cancel, (rsc, "start"), Rel.UNRUNNABLE_FIRST_BLOCKS)
            continue
        optional = bool(_running_on(rsc, op, node))
        action = new_action(ws, rsc, op.key, op.name, node, optional)
        action.meta["op_target_rc"] = str(OcfCode.NOT_RUNNING)
        if rsc.managed:
            for probe in find_actions(rsc, op_key(rsc, "monitor"), node):
                relate(probe, action, Rel.UNRUNNABLE_FIRST_BLOCKS)
        for stop in find_actions(rsc, op_key(rsc, "stop"), node):
            if not stop.optional and not action.optional and not rsc.managed:
                action.flags |= Act.OPTIONAL
            if not stop.runnable:
                action.flags &= ~Act.RUNNABLE
            if rsc.managed:
                new_ordering(ws, stop, action, _AFTER)
        if not node.online or node.unclean:
            action.flags &= ~Act.RUNNABLE
