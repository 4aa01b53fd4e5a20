"""The actions that take a primitive from its current role and node to its next ones.

See docs/protocols/scheduler-actions.md 10.4, 10.5.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.actions.recurring import create_recurring
from hashell.stack.pengine.constructors.fencing_actions import fencing_op, order_vs_unfencing
from hashell.stack.pengine.constructors.orderings import order_tasks, relate
from hashell.stack.pengine.constructors.resource_actions import find_actions, op_key, rsc_op, set_reason
from hashell.stack.pengine.diagnostics import config_error
from hashell.stack.pengine.enums import Act, MultiplyActive, Rel, Role
from hashell.stack.pengine.resource_queries import current_node, is_multiply_active

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet

_S, _ST, _U, _P = Role.STOPPED, Role.STARTED, Role.UNPROMOTED, Role.PROMOTED

#: Next role on the way from one role (row) to another.
_STEP = {
    Role.UNKNOWN: {_S: _S, _ST: _S, _U: _S, _P: _S},
    _S: {_S: _S, _ST: _ST, _U: _U, _P: _U},
    _ST: {_S: _S, _ST: _ST, _U: _U, _P: _P},
    _U: {_S: _S, _ST: _S, _U: _U, _P: _P},
    _P: {_S: _U, _ST: _U, _U: _U, _P: _P},
}

# The operation for each single role change. A missing pair ends the sequence.
_OPERATION = {
    (Role.UNKNOWN, _S): "stop",
    (_S, _ST): "start",
    (_S, _U): "start",
    (_ST, _S): "stop",
    (_ST, _P): "promote",
    (_U, _S): "stop",
    (_U, _ST): "stop",
    (_U, _P): "promote",
    (_P, _S): "demote",
    (_P, _ST): "demote",
    (_P, _U): "demote",
}


def create_primitive_actions(ws: WorkingSet, rsc: Resource) -> None:
    """Create all required and optional actions of a primitive."""
    if rsc.next_role == Role.UNKNOWN:
        rsc.next_role = Role.STOPPED if rsc.assigned_node is None else Role.STARTED
    current = current_node(rsc)
    for source in list(rsc.dangling_migration_sources):
        stop = rsc_op(ws, rsc, "stop", source, False)
        stop.flags |= Act.MIGRATION_ABORT
    target = rsc.next_node
    moving = current is not None and target is not None and current is not target and rsc.next_role >= Role.STARTED
    migrate = moving and can_migrate(rsc, current)
    need_stop, migrate = _check_activity(ws, rsc, current, target, migrate, moving)
    if rsc.start_pending:
        start = rsc_op(ws, rsc, "start", target, True)
        start.flags |= Act.ALWAYS_IN_GRAPH
    need_promote = False
    if not moving:
        if rsc.failed:
            if rsc.stop_if_failed:
                need_stop = True
            elif rsc.next_role == Role.PROMOTED:
                need_promote = True
        elif rsc.blocked:
            need_stop = True
        elif rsc.orig_role > Role.STARTED and current is not None and target is not None:
            start = rsc_op(ws, rsc, "start", target, True)
            need_stop = need_stop or not start.optional
    rsc.restarting = True
    _restart(ws, rsc, need_stop, need_promote, target)
    rsc.restarting = False
    _schedule_role_change(ws, rsc, target)
    create_recurring(ws, rsc)
    if migrate:
        assert current is not None and target is not None
        create_migration(ws, rsc, current, target)


def _check_activity(
    ws: WorkingSet, rsc: Resource, current: Node | None, target: Node | None, migrate: bool, moving: bool
) -> tuple[bool, bool]:
    """Return whether a resource must be stopped, and whether it can still be live-migrated.

    This accounts for an unfinished migration, and for the `multiple-active` policy if it runs on several nodes.
    """
    need_stop = moving
    source, destination = rsc.partial_migration_source, rsc.partial_migration_target
    multiply_active = False
    if (
        source is not None
        and destination is not None
        and migrate
        and len(rsc.active_nodes) == 2
        and current is source
        and target is destination
    ):
        pass
    elif source is not None or destination is not None:
        need_stop = True
        migrate = False
        rsc.partial_migration_source = rsc.partial_migration_target = None
    else:
        multiply_active = is_multiply_active(rsc)
    if multiply_active:
        config_error(ws, "multiple", rsc.xml, id=rsc.id, value=str(len(rsc.active_nodes)))
        if rsc.multiply_active_policy == MultiplyActive.RESTART:
            need_stop = True
        elif rsc.multiply_active_policy == MultiplyActive.UNEXPECTED:
            need_stop = True
            rsc.stop_unexpected = True
    else:
        rsc.stop_unexpected = False
    return need_stop, migrate


def _restart(ws: WorkingSet, rsc: Resource, need_stop: bool, need_promote: bool, target: Node | None) -> None:
    """Schedule the actions that stop a resource and bring it back to its current role.

    They are optional unless recovery needs them.
    """
    role = rsc.orig_role
    while role != Role.STOPPED:
        following = _STEP[role][Role.STOPPED]
        if not _schedule_role_step(ws, rsc, role, following, target, not need_stop):
            break
        role = following
    while rsc.orig_role <= rsc.next_role and role != rsc.orig_role and not rsc.blocked:
        following = _STEP[role][rsc.orig_role]
        optional = not need_stop and not (following == Role.PROMOTED and need_promote)
        if not _schedule_role_step(ws, rsc, role, following, target, optional):
            break
        role = following


def _schedule_role_change(ws: WorkingSet, rsc: Resource, target: Node | None) -> None:
    role = rsc.orig_role
    while role != rsc.next_role:
        following = _STEP[role][rsc.next_role]
        if not _schedule_role_step(ws, rsc, role, following, target, False):
            break
        role = following


def _schedule_role_step(
    ws: WorkingSet, rsc: Resource, role: int, following: int, node: Node | None, optional: bool
) -> bool:
    """Create the actions for a single role change. Return False if no operation performs that change."""
    task = _OPERATION.get((role, following))
    if task is None:
        return False
    if task == "stop":
        _stop(ws, rsc, optional)
    elif task == "start":
        _start(ws, rsc, node, optional)
    elif task == "promote":
        _promote(ws, rsc, node, optional)
    else:
        _demote(ws, rsc, optional)
    return True


def _is_expected_node(rsc: Resource, node: Node | None) -> bool:
    """Return whether a resource that is active on several nodes may keep running on this one.

    With `multiple-active=stop_unexpected`, it may on its assigned node.
    """
    return (
        rsc.stop_unexpected
        and rsc.restarting
        and rsc.next_role > Role.STOPPED
        and node is not None
        and node is rsc.next_node
    )


def _stop(ws: WorkingSet, rsc: Resource, optional: bool) -> None:
    target = rsc.next_node
    for node in list(rsc.active_nodes):
        if _is_expected_node(rsc, node):
            continue
        if rsc.partial_migration_target is not None:
            if node is rsc.partial_migration_target and node is target:
                continue
            optional = False
        stop = rsc_op(ws, rsc, "stop", node, optional)
        if target is None:
            set_reason(stop, "node availability", overwrite=True)
        elif rsc.restarting and rsc.stop_unexpected:
            set_reason(stop, "being multiply active", overwrite=True)
        if not rsc.managed:
            stop.flags &= ~Act.RUNNABLE
        if rsc.needs_unfencing:
            unfence = fencing_op(ws, node, "on")
            relate(stop, unfence, Rel.THEN_IMPLIES_FIRST)


def _start(ws: WorkingSet, rsc: Resource, node: Node | None, optional: bool) -> None:
    start = rsc_op(ws, rsc, "start", node, True)
    order_vs_unfencing(ws, rsc, node, start, Rel.FIRST_IMPLIES_THEN)
    if start.flags & Act.RUNNABLE and not optional:
        start.flags &= ~Act.OPTIONAL
    if _is_expected_node(rsc, node):
        start.flags |= Act.PSEUDO


def _promote(ws: WorkingSet, rsc: Resource, node: Node | None, optional: bool) -> None:
    if all(start.runnable for start in find_actions(rsc, op_key(rsc, "start"), node)):
        promote = rsc_op(ws, rsc, "promote", node, optional)
        if _is_expected_node(rsc, node):
            promote.flags |= Act.PSEUDO
        return
    for promote in find_actions(rsc, op_key(rsc, "promote"), node):
        promote.flags &= ~Act.RUNNABLE


def _demote(ws: WorkingSet, rsc: Resource, optional: bool) -> None:
    for node in list(rsc.active_nodes):
        if not _is_expected_node(rsc, node):
            rsc_op(ws, rsc, "demote", node, optional)


# Live migration of a primitive (docs/protocols/scheduler-actions.md 10.5).


def can_migrate(rsc: Resource, current: Node | None) -> bool:
    return (
        rsc.migratable
        and rsc.managed
        and not rsc.failed
        and not rsc.start_pending
        and current is not None
        and not current.unclean
        and rsc.assigned_node is not None
        and not rsc.assigned_node.node.unclean
    )


def create_migration(ws: WorkingSet, rsc: Resource, current: Node, target: Node) -> None:
    """Schedule a live migration in place of a stop and start. Ordering constraints may still rule it out later."""
    start = rsc_op(ws, rsc, "start", target, True)
    stop = rsc_op(ws, rsc, "stop", current, True)
    migrate_to: Action | None = None
    if rsc.partial_migration_target is None:
        migrate_to = rsc_op(ws, rsc, "migrate_to", current, True)
    migrate_from = rsc_op(ws, rsc, "migrate_from", target, True)
    stop.flags |= Act.MIGRATABLE
    start.flags |= Act.MIGRATABLE | Act.PSEUDO
    migrate_from.flags |= Act.MIGRATABLE
    if migrate_to is not None:
        migrate_to.flags |= Act.MIGRATABLE
        migrate_to.needs = start.needs
        order_tasks(ws, rsc, "monitor", rsc, "migrate_to", Rel.ORDERED)
        order_tasks(ws, rsc, "migrate_to", rsc, "migrate_from", Rel.ORDERED | Rel.UNMIGRATABLE_THEN_BLOCKS)
    else:
        migrate_from.needs = start.needs
        order_tasks(ws, rsc, "monitor", rsc, "migrate_from", Rel.ORDERED)
    flags = Rel.ORDERED | Rel.UNMIGRATABLE_THEN_BLOCKS
    order_tasks(ws, rsc, "migrate_from", rsc, "stop", flags)
    order_tasks(ws, rsc, "migrate_from", rsc, "start", flags | Rel.FIRST_ELSE_THEN)
    for action in (migrate_to, migrate_from):
        if action is not None:
            action.meta["migrate_source"] = current.name
            action.meta["migrate_target"] = target.name
    if migrate_to is not None and not rsc.is_remote_connection:
        migrate_to.meta["record-pending"] = "true"
