"""Propagation of required and runnable flags along action relations, until nothing changes.

The functions share one module because they are mutually recursive: changing an action updates later actions, member
actions and colocated resources. See docs/protocols/scheduler-actions.md 4.11 and 12.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scalars import is_true
from hashell.stack.pengine.assign.colocations import colocations_as_primary
from hashell.stack.pengine.assign.interleaving import compatible_instance
from hashell.stack.pengine.assign.node_assignment import assign_resource
from hashell.stack.pengine.constructors.orderings import relate
from hashell.stack.pengine.constructors.resource_actions import newest_action, set_reason
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.enums import INF, Act, Rel, Role, Variant
from hashell.stack.pengine.order.collective_flags import COMPLETED, action_flags, base_task, flags_for_ordering
from hashell.stack.pengine.resource_queries import ASSIGNED, instances_of, role_of, single_location

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action, Node, Relation, Resource
    from hashell.stack.pengine.decision_log import Ledger
    from hashell.stack.pengine.working_set import WorkingSet

_COLLECTIVE = (Variant.CLONE, Variant.BUNDLE)

# Relation kinds that affect a resource's actions, in the order they are applied.
_KINDS = (
    Rel.FIRST_IMPLIES_THEN,
    Rel.INTERMEDIATE_STOP,
    Rel.THEN_IMPLIES_FIRST,
    Rel.PROMOTED_THEN_IMPLIES_FIRST,
    Rel.MIN_RUNNABLE,
    Rel.NESTED_REMOTE_PROBE,
    Rel.UNRUNNABLE_FIRST_BLOCKS,
    Rel.UNMIGRATABLE_THEN_BLOCKS,
    Rel.FIRST_ELSE_THEN,
    Rel.ORDERED,
    Rel.ASYMMETRIC,
)
FIRST = 1  #: result bit: the first action changed
THEN = 2  #: result bit: the then action changed

_LOST = {Act.RUNNABLE: "unrunnable", Act.OPTIONAL: "required", Act.MIGRATABLE: "unmigrateable"}


def update_action(ws: WorkingSet, then: Action) -> None:
    """Update the action's flags from its predecessors, and propagate any change to its successors."""
    entry_flags = then.flags
    changed = 0
    if then.required_runnable_before > 0:
        then.runnable_before = 0
        then.flags &= ~Act.RUNNABLE
    for relation in reversed(then.before):
        changed = _apply_input(ws, relation, then, changed)
    if then.required_runnable_before > 0:
        changed = changed & ~THEN if entry_flags == then.flags else changed | THEN
    if changed & THEN:
        if entry_flags & Act.RUNNABLE and not then.flags & Act.RUNNABLE:
            block_colocation_dependents(ws, then)
        update_action(ws, then)
        for relation in reversed(then.after):
            update_action(ws, relation.action)


def block_colocation_dependents(ws: WorkingSet, action: Action) -> None:
    """If the action is an unrunnable start or promote, block the resources that must be colocated with its resource."""
    if action.flags & Act.RUNNABLE or action.task not in ("start", "promote") or action.rsc is None:
        return
    rsc = action.rsc.top()
    if rsc.parent is not None:
        rsc = rsc.parent
    for child in rsc.children:
        part = newest_action(child, task=action.task)
        if part is None or part.flags & Act.RUNNABLE:
            return
    for coloc in colocations_as_primary(rsc):
        if coloc.score < INF:
            continue
        if action.task == "promote" and coloc.primary_role != Role.PROMOTED:
            continue
        task = "promote" if coloc.dependent_role == Role.PROMOTED else "start"
        _block(ws, coloc.dependent, task, action, coloc.id)


def _block(ws: WorkingSet, rsc: Resource, task: str, cause: Action, id: str) -> None:
    for action in reversed(rsc.actions):
        if action.flags & Act.RUNNABLE and action.task == task:
            action.flags &= ~Act.RUNNABLE
            if ws.ledger is not None:
                ws.ledger.lost(action, Act.RUNNABLE, cause, id)
            set_reason(action, f"colocation with {cause.rsc.id if cause.rsc is not None else ''}")
            block_colocation_dependents(ws, action)
            update_action(ws, action)
    for child in rsc.children:
        _block(ws, child, task, cause, id)


def _ordering_node(action: Action) -> Node | None:
    if action.rsc is not None and action.rsc.variant == Variant.GROUP and action.task == "start":
        return single_location(action.rsc, ASSIGNED)
    return action.node


def _apply_input(ws: WorkingSet, relation: Relation, then: Action, changed: int) -> int:
    """Apply one ordering to the action `then` and its predecessor, updating flags such as runnable.

    `changed` is a bit mask of the changes so far, and its updated value is returned. The bit FIRST means that the
    predecessor changed, and THEN that `then` did.
    """
    first = relation.action
    first_node, then_node = _ordering_node(first), _ordering_node(then)
    if (
        relation.flags & Rel.IF_ON_SAME_NODE
        and first_node is not None
        and then_node is not None
        and first_node is not then_node
    ):
        relation.flags = 0
        return changed
    changed &= ~FIRST
    if relation.flags & Rel.THEN_CANCELS_FIRST and first.rsc is not None and not then.flags & Act.OPTIONAL:
        first.flags |= Act.OPTIONAL
        if first.task == "reload-agent":
            first.rsc.reload = False
    if (
        first.rsc is not None
        and then.rsc is not None
        and first.rsc is not then.rsc
        and not first.rsc.is_ancestor_of(then.rsc)
    ):
        first = completion_for_ordering(first)
    if first is relation.action:
        first_flags = flags_for_ordering(first, then_node)
        then_flags = flags_for_ordering(then, first_node)
        changed |= _apply(ws, first, then, first_flags, then_flags, relation)
    elif relate(first, then, relation.flags):
        changed |= THEN
        relation.flags = 0
    if changed & FIRST:
        for other in reversed(first.after):
            update_action(ws, other.action)
        update_action(ws, first)
    return changed


def completion_for_ordering(action: Action) -> Action:
    """Return the action that marks the completion of the given one, so that later actions can wait for it.

    For a group, clone or bundle this is a pseudo-action, such as "running" for "start".
    """
    rsc = action.rsc
    assert rsc is not None
    if rsc.variant == Variant.PRIMITIVE or "notify" in action.key or action.interval_ms > 0:
        return action
    done = COMPLETED.get(action.task)
    if done is None:
        if action.task not in COMPLETED.values():
            return action
        done = action.task
    key = f"{rsc.id}_{done}_0"
    if rsc.notify and (rsc.variant == Variant.CLONE or rsc.top(include_bundle=True).variant == Variant.BUNDLE):
        key = f"{rsc.id}_confirmed-post_notify_{done}_0"
    return newest_action(rsc, key=key) or action


def _apply(ws: WorkingSet, first: Action, then: Action, first_flags: int, then_flags: int, relation: Relation) -> int:
    """Update the flags of two ordered actions, and return a bit mask of those that changed (FIRST, THEN).

    See docs/protocols/scheduler-actions.md 12.3.
    """
    node = then.node
    if relation.flags & Rel.FIRST_IMPLIES_SAME_NODE_THEN:
        relation.flags = relation.flags & ~Rel.FIRST_IMPLIES_SAME_NODE_THEN | Rel.FIRST_IMPLIES_THEN
        node = first.node
    if then.rsc is not None:
        changed = _apply_to_resource(ws, then.rsc, first, then, node, first_flags, relation)
    else:
        changed = _apply_to_singleton(ws, first, then, node, first_flags, relation.flags)
    flags = relation.flags
    if flags & Rel.FIRST_IMPLIES_THEN_GRAPHED and first.flags & Act.RUNNABLE and not first_flags & Act.OPTIONAL:
        then.flags |= Act.ALWAYS_IN_GRAPH
    if flags & Rel.THEN_IMPLIES_FIRST_GRAPHED and not then_flags & Act.OPTIONAL:
        first.flags |= Act.ALWAYS_IN_GRAPH
    if (
        flags & (Rel.FIRST_IMPLIES_THEN | Rel.THEN_IMPLIES_FIRST | Rel.INTERMEDIATE_STOP)
        and first.rsc is not None
        and first.task == "stop"
        and not first.rsc.managed
        and first.rsc.blocked
        and not first.flags & Act.RUNNABLE
        and then.flags & Act.RUNNABLE
    ):
        then.flags &= ~Act.RUNNABLE
        changed |= THEN
        if ws.ledger is not None:
            ws.ledger.lost(then, Act.RUNNABLE, first)
    return changed


def _apply_to_resource(
    ws: WorkingSet, rsc: Resource, first: Action, then: Action, node: Node | None, first_flags: int, relation: Relation
) -> int:
    flags = relation.flags
    changed = 0
    for kind in _KINDS:
        if not flags & kind:
            continue
        if kind == Rel.THEN_IMPLIES_FIRST:
            changed |= _then_implies_first(ws, first, then, node, first_flags)
        elif kind != Rel.NESTED_REMOTE_PROBE:
            changed |= _update_variant(ws, rsc, first, then, node, first_flags, kind)
        elif not first.flags & Act.RUNNABLE and first.rsc is not None and first.rsc.active_nodes:
            relation.flags = flags = 0
        else:
            changed |= _update_variant(ws, rsc, first, then, node, first_flags, Rel.UNRUNNABLE_FIRST_BLOCKS)
    return changed


def _then_implies_first(ws: WorkingSet, first: Action, then: Action, node: Node | None, first_flags: int) -> int:
    if first.rsc is not None:
        return _update_variant(ws, first.rsc, first, then, node, first_flags, Rel.THEN_IMPLIES_FIRST)
    if not first_flags & Act.OPTIONAL and first.flags & Act.RUNNABLE:
        first.flags &= ~Act.RUNNABLE
        return FIRST
    return 0


def _apply_to_singleton(
    ws: WorkingSet, first: Action, then: Action, node: Node | None, first_flags: int, flags: int
) -> int:
    """Update the flags of two ordered actions when the later one belongs to no resource.

    Return a bit mask of the actions that changed (FIRST, THEN).
    """
    changed = 0
    if flags & Rel.FIRST_IMPLIES_THEN and not first_flags & Act.OPTIONAL and then.flags & Act.OPTIONAL:
        then.flags &= ~Act.OPTIONAL
        changed |= THEN
    if flags & Rel.THEN_IMPLIES_FIRST:
        changed |= _then_implies_first(ws, first, then, node, first_flags)
    if flags & Rel.MIN_RUNNABLE and first_flags & Act.RUNNABLE:
        then.runnable_before += 1
        if then.runnable_before >= then.required_runnable_before and not then.flags & Act.RUNNABLE:
            then.flags |= Act.RUNNABLE
            changed |= THEN
    if flags & Rel.UNRUNNABLE_FIRST_BLOCKS and not first_flags & Act.RUNNABLE and then.flags & Act.RUNNABLE:
        then.flags &= ~Act.RUNNABLE
        changed |= THEN
    return changed


def _update_variant(
    ws: WorkingSet, rsc: Resource, first: Action, then: Action, node: Node | None, first_flags: int, kind: int
) -> int:
    """Update the flags, such as runnable, of two actions that are ordered `first` before `then`.

    `kind` is the ordering flag to apply. If `rsc` is a group, clone or bundle, the actions of its members are updated
    too. Return a bit mask of the actions that changed (FIRST, THEN). See docs/protocols/scheduler-actions.md 12.4.
    """
    if rsc.variant in _COLLECTIVE and _can_interleave(first, then):
        return _update_interleaved(ws, first, then, node, kind)
    changed = apply_effect(ws.ledger, first, then, first_flags, kind)
    if changed & THEN and then.rsc is not None and then.rsc.parent is not None:
        update_action(ws, then)
    if rsc.variant == Variant.GROUP:
        for member in rsc.children:
            part = newest_action(member, task=then.task, node=node)
            if part is not None:
                changed |= _update_variant(ws, member, first, part, node, first_flags, kind)
    elif rsc.variant in _COLLECTIVE:
        changed |= _update_instances(ws, rsc, first, then, node, first_flags, kind)
    return changed


def _can_interleave(first: Action, then: Action) -> bool:
    one, two = first.rsc, then.rsc
    if one is None or two is None or one is two:
        return False
    if one.variant not in _COLLECTIVE or two.variant not in _COLLECTIVE:
        return False
    return is_true((one if then.key.endswith(("_stop_0", "_demote_0")) else two).meta.get("interleave"))


def _update_instances(
    ws: WorkingSet, rsc: Resource, first: Action, then: Action, node: Node | None, first_flags: int, kind: int
) -> int:
    changed = 0
    for instance in instances_of(rsc):
        part = newest_action(instance, task=then.task, node=node)
        if part is None or not action_flags(part, node) & Act.RUNNABLE:
            continue
        instance_changed = _update_variant(ws, instance, first, part, node, first_flags, kind)
        changed |= instance_changed
        if instance_changed & THEN:
            for relation in reversed(part.after):
                update_action(ws, relation.action)
    return changed


def _update_interleaved(ws: WorkingSet, first: Action, then: Action, node: Node | None, kind: int) -> int:
    """Apply an ordering between two interleaved clones or bundles to each pair of instances on the same node."""
    assert first.rsc is not None and then.rsc is not None
    changed = 0
    current = first.key.endswith(("_stopped_0", "_demoted_0"))
    first_task = base_task(first)
    for then_instance in instances_of(then.rsc):
        first_instance = compatible_instance(ws, then_instance, first.rsc, current=current)
        if first_instance is None:
            if (
                not current
                and kind & (Rel.UNRUNNABLE_FIRST_BLOCKS | Rel.FIRST_IMPLIES_THEN)
                and assign_resource(ws, then_instance, None, force=True, stop_if_fail=True)
            ):
                changed |= THEN
                if ws.ledger is not None:
                    ws.ledger.add(Kind.ORDERING, then_instance, None, -INF, "", first.rsc)
            continue
        first_part = _instance_action(first_instance, first_task, node, is_first=True)
        then_part = _instance_action(then_instance, then.task, node, is_first=False)
        if first_part is None or then_part is None:
            continue
        if relate(first_part, then_part, kind):
            changed |= FIRST | THEN
        part_flags = action_flags(first_part, node)
        changed |= _update_variant(ws, then_instance, first_part, then_part, node, part_flags, kind)
    return changed


def _instance_action(instance: Resource, task: str, node: Node | None, is_first: bool) -> Action | None:
    """Return a clone or bundle instance's scheduled action with the given name, such as "start", or None.

    For a bundle container, some actions, such as promote, are those of the resource inside it.
    """
    if instance.replica_container and instance.parent is not None and instance.parent.variant == Variant.BUNDLE:
        if is_first:
            own = task in ("stop", "stopped")
        else:
            own = task not in ("promote", "promoted", "demote", "demoted")
        replica = None if own else instance.bundle_replica()
        if replica is not None and replica.child is not None:
            return newest_action(replica.child, task=task)
    return newest_action(instance, task=task, node=node)


# How an ordering between two actions changes whether they are required, runnable or migratable.
#
# See docs/protocols/scheduler-actions.md 12.4.


def apply_effect(ledger: Ledger | None, first: Action, then: Action, first_flags: int, kind: int) -> int:
    """Apply one ordering rule (`kind`) to two actions, and return which changed as a FIRST/THEN bit mask.

    For example, UNRUNNABLE_FIRST_BLOCKS makes `then` unrunnable if `first` is unrunnable. `first_flags` are the flags
    of `first` as evaluated for this ordering.
    """
    then_before, first_before = then.flags, first.flags
    if kind == Rel.UNRUNNABLE_FIRST_BLOCKS:
        if then.flags & Act.RUNNABLE and not first_flags & Act.RUNNABLE:
            _clear(ledger, then, Act.RUNNABLE, first)
            _clear(ledger, then, Act.MIGRATABLE, first)
    elif kind == Rel.FIRST_IMPLIES_THEN:
        if not first_flags & Act.OPTIONAL and not first.flags & Act.MIGRATABLE:
            _clear(ledger, then, Act.OPTIONAL, first)
    elif kind == Rel.FIRST_ELSE_THEN:
        if not first.flags & Act.RUNNABLE:
            _clear(ledger, then, Act.MIGRATABLE, first)
            then.flags &= ~Act.PSEUDO
    elif kind == Rel.ASYMMETRIC:
        _apply_asymmetric(ledger, first, then)
    elif kind == Rel.INTERMEDIATE_STOP:
        _apply_restart(ledger, first, then)
    else:
        _then_to_first(ledger, first, then, first_flags, kind)
    return (THEN if then.flags != then_before else 0) | (FIRST if first.flags != first_before else 0)


def _clear(ledger: Ledger | None, action: Action, flag: int, cause: Action) -> None:
    """Clear a flag, such as runnable or optional, on `action`, and record the action `cause` as the reason.

    The change goes into the scheduler's decision log `ledger`, if given. The first cause that belongs to another
    resource also becomes the reason shown to the user.
    """
    if action.flags & flag:
        action.flags &= ~flag
        if ledger is not None:
            ledger.lost(action, flag, cause)
        if action.rsc is not cause.rsc and action.reason is None:
            who = f" {cause.rsc.id}" if cause.rsc is not None else ""
            action.reason = f"{_LOST[flag]}{who} {cause.task}"


def _apply_asymmetric(ledger: Ledger | None, first: Action, then: Action) -> None:
    if then.rsc is None or first.flags & Act.RUNNABLE:
        return
    if then.flags & Act.OPTIONAL:
        role = role_of(then.rsc, True)
        if role == Role.STOPPED and then.task == "stop":
            return
        if role >= Role.STARTED and then.task == "start" and then.rsc.active_nodes == [then.node]:
            return
    _clear(ledger, then, Act.OPTIONAL, first)
    _clear(ledger, then, Act.RUNNABLE, first)


def _then_to_first(ledger: Ledger | None, first: Action, then: Action, first_flags: int, kind: int) -> None:
    then_required = not then.flags & Act.OPTIONAL
    if kind == Rel.THEN_IMPLIES_FIRST and then_required:
        if not first_flags & Act.OPTIONAL:
            _clear(ledger, first, Act.OPTIONAL, then)
        if first_flags & Act.MIGRATABLE and not then.flags & Act.MIGRATABLE:
            _clear(ledger, first, Act.MIGRATABLE, then)
    elif kind == Rel.PROMOTED_THEN_IMPLIES_FIRST and then_required:
        if then.rsc is not None and then.rsc.orig_role == Role.PROMOTED:
            _clear(ledger, first, Act.OPTIONAL, then)
            if not then.flags & Act.MIGRATABLE:
                _clear(ledger, first, Act.MIGRATABLE, then)
    elif kind == Rel.UNMIGRATABLE_THEN_BLOCKS:
        if then.flags & (Act.MIGRATABLE | Act.RUNNABLE) != Act.MIGRATABLE | Act.RUNNABLE:
            _clear(ledger, first, Act.RUNNABLE, then)
        if then_required:
            _clear(ledger, first, Act.OPTIONAL, then)


def _apply_restart(ledger: Ledger | None, first: Action, then: Action) -> None:
    restart = not then.flags & Act.OPTIONAL
    stop = not then.flags & Act.RUNNABLE and then.rsc is not None and then.rsc.managed and first.rsc is then.rsc
    if not restart and not stop:
        return
    if first.flags & Act.RUNNABLE or restart:
        _clear(ledger, first, Act.OPTIONAL, then)
    if not then.flags & Act.MIGRATABLE:
        _clear(ledger, first, Act.MIGRATABLE, then)
    if not first.flags & (Act.OPTIONAL | Act.RUNNABLE):
        _clear(ledger, then, Act.RUNNABLE, first)
