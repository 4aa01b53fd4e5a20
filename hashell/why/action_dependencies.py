"""Explanations of why a scheduled action has to wait, cannot run, or forces a restart."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.stack.pengine import Act, Needs, QuorumPolicy, Role, Variant, effective_quorum_policy
from hashell.stack.pengine.decision_log import Kind
from hashell.why.bans import MAX_CAUSE_DEPTH, promotion_causes
from hashell.why.explanation import Cause, shorten, shortest_first
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from hashell.stack.pengine import Action, Resource
    from hashell.why.decisions import SchedulerDecisions

_MAX_ROOTS = 3
_STATES = {
    "start": "started",
    "running": "started",
    "promote": "promoted",
    "promoted": "promoted",
    "stop": "stopped",
    "stopped": "stopped",
    "demote": "demoted",
    "demoted": "demoted",
}
_VERBS = {"started": "starts", "stopped": "stops", "promoted": "is promoted", "demoted": "is demoted"}
#: The task of a member that each action of a group, clone or bundle depends on.
_MEMBER_TASKS = {"running": "start", "promoted": "promote", "stopped": "stop", "demoted": "demote"}
_OTHER_STATES = {"monitor": "probed", "migrate_to": "migrated", "migrate_from": "migrated", "notify": "notified"}


def required(rsc: Resource, *tasks: str) -> list[Action]:
    """Return the resource's scheduled actions that are not optional and whose names are in `tasks`.

    `tasks` are action names such as "start" and "promote". The result follows their order.
    """
    return [a for task in tasks for a in rsc.actions_by_task.get(task, ()) if not a.optional]


def is_scheduled(rsc: Resource, task: str) -> bool:
    """Return whether the transition contains a runnable action `task` of the resource."""
    return any(action.runnable for action in required(rsc, task))


def will_run(rsc: Resource) -> bool:
    """Return whether a primitive is active after the transition, and is not merely unable to stop."""
    if not rsc.managed:
        return bool(rsc.active_nodes) and not rsc.failed
    return is_scheduled(rsc, "start") or (rsc.next_node in rsc.active_nodes and not required(rsc, "stop"))


def will_be_promoted(rsc: Resource) -> bool:
    """Return whether a clone instance is promoted after the transition."""
    stays = rsc.orig_role == rsc.next_role == Role.PROMOTED and rsc.next_node in rsc.active_nodes
    return stays or is_scheduled(rsc, "promote")


def blocked_stop_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons why a managed resource that has to stop cannot, or [] if nothing blocks that."""
    stops = [stop for stop in required(rsc, "stop") if not stop.runnable and rsc.managed and rsc.active_nodes]
    return shortest_first([cause for stop in stops for cause in unrunnable_causes(case, stop)])


def blocked_start_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons why the resource cannot be started or promoted, or [] if nothing blocks that.

    Unless the resource keeps running, optional starts are examined too, because a start that cannot run stays optional.
    """
    found: list[Cause] = []
    forbidden = [] if will_run(rsc) else [a for a in rsc.actions_by_task.get("start", ()) if a.optional]
    for action in [*required(rsc, "start", "promote"), *forbidden]:
        if not action.runnable and action.interval_ms == 0:
            found += unrunnable_causes(case, action)
    return shortest_first(found)


def is_start_blocked(rsc: Resource) -> bool:
    """Return whether the scheduler has marked the resource's start as unrunnable."""
    return any(not start.runnable for start in rsc.actions_by_task.get("start", ()))


def quorum_cause(case: SchedulerDecisions, policy: str) -> Cause:
    """Explain that resources cannot run because the cluster has no quorum, and suggest a command.

    It never suggests starting an unclean node, which may still be running.
    """
    away = [n for n in case.ws.nodes if not n.online and not n.is_pacemaker_remote()]
    stopped = next((n for n in away if not n.unclean and n.name not in case.excluded), None)
    id = case.option("no-quorum-policy")
    said = "nothing is started" if policy == QuorumPolicy.FREEZE else "this partition may not run resources"
    return Cause(
        kind="quorum",
        id=id,
        text=f"there is no quorum, so {said} (no-quorum-policy={policy})",
        remedy=Remedy("cluster start", stopped.name) if stopped is not None else "corosync status" if away else "",
    )


def unrunnable_causes(case: SchedulerDecisions, action: Action) -> list[Cause]:
    """Return the reasons why an action is not runnable, each followed to its root.

    The search visits each action once, nearest first, because the scheduler's orderings contain cycles.
    """
    found: list[Cause] = []
    paths, seen = [[(action, "")]], {action.id}
    for path in paths:  # the list grows during iteration
        if roots := _find_roots(case, path[-1][0], action):
            found += _describe_path(case, path, roots)
            continue
        for first, colocation in _list_blockers(case, path[-1][0]):
            if first.id not in seen:
                seen.add(first.id)
                paths.append([*path, (first, colocation)])
    unknown = Cause(kind="action", text=f"its {action.task} depends on an action that cannot run")
    return shortest_first(found)[:_MAX_ROOTS] or [unknown]


def _find_roots(case: SchedulerDecisions, action: Action, origin: Action) -> list[Cause]:
    """Return the reasons why an action cannot run that do not lie in another action."""
    rsc, node = action.rsc, action.node
    needs_quorum = rsc is not None and not case.ws.quorate and action.needs != Needs.NOTHING
    if rsc and needs_quorum and effective_quorum_policy(case.ws, rsc) in (QuorumPolicy.STOP, QuorumPolicy.FREEZE):
        return [quorum_cause(case, case.ws.no_quorum_policy)]
    is_absent = node is not None and not action.pseudo and (node.unclean or node.pending or not node.online)
    if node is not None and is_absent and (causes := node_causes(case, node)):
        return causes
    if rsc is None or (origin.rsc is not None and rsc.is_ancestor_of(origin.rsc)):
        return []
    if rsc.variant == Variant.PRIMITIVE and (causes := case.unmanaged_causes(rsc)):
        return causes
    task, leaves = _MEMBER_TASKS.get(action.task, action.task), list(rsc.leaves())
    unplaced = [leaf.next_node is None for leaf in leaves]
    if task in ("start", "promote") and (any if rsc.variant == Variant.GROUP else all)(unplaced):
        return case.stopped_causes(rsc)
    if task == "promote" and not any(leaf.next_role == Role.PROMOTED for leaf in leaves):
        return list(promotion_causes(case, rsc))
    return []


def _list_blockers(case: SchedulerDecisions, action: Action) -> list[tuple[Action, str]]:
    """Return the actions that make an action unrunnable, each with the id of the responsible colocation or ""."""
    losses = (loss for loss in case.losses(action) if loss.flag == Act.RUNNABLE)
    found = [(loss.cause, loss.id) for loss in losses if loss.cause is not None]
    if action.rsc is not None and (not found or action.task in _MEMBER_TASKS):
        task = _MEMBER_TASKS.get(action.task, action.task)
        parts = (each for leaf in action.rsc.leaves() for each in leaf.actions_by_task.get(task, ()))
        found += [(each, "") for each in parts if not each.runnable and each is not action]
    return found or [(each.action, "") for each in action.before if each.flags and not each.action.runnable]


def _describe_path(case: SchedulerDecisions, path: list[tuple[Action, str]], roots: list[Cause]) -> list[Cause]:
    """Nest the roots below one cause for each other resource on a path of blocked actions."""
    links: list[Cause] = []
    then, colocation = path[0][0].rsc, ""
    for action, id in path[1:]:
        first, colocation = action.rsc, colocation or id
        is_same = first is then and action.task != "monitor"
        if first is None or is_same or (first.children and action is not path[-1][0]):
            continue
        name, state = first.display_id(), (_STATES | _OTHER_STATES).get(action.task, "acted on")
        kind, text = "ordering", f"{name} has to be {state} first, but cannot be {state}"
        id = colocation or case.ordering(first, then) or case.ordering(then, first)
        if colocation:
            kind, text = Kind.COLOCATION, f"it must run with {name}, which cannot be {state}"
        elif action.task == "monitor" and action.node is not None:
            kind, id, text = "probe", "", f"{name} has to be probed on {action.node.name} first, which is not possible"
        id = id if id in case.elements else ""
        links.append(Cause(kind=kind, id=id, text=text))
        then, colocation = first, ""
    for link in reversed(links):
        roots = [shorten(replace(link, because=tuple(roots[:_MAX_ROOTS])), MAX_CAUSE_DEPTH)]
    return roots


def pending_inputs(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Explain which fencing or other resources' actions must finish before the resource's next action."""
    found: list[Cause] = []
    for action in required(rsc, "stop", "demote", "migrate_to", "start", "promote"):
        if action.interval_ms or not action.runnable:
            continue
        for relation in action.before:
            first = relation.action
            if not relation.flags or first.optional or not first.runnable:
                continue
            if first.task == "stonith" and first.node is not None:
                found.append(
                    Cause(kind="fencing", node=first.node.name, text=f"{first.node.name} has to be fenced first")
                )
            elif first.rsc is not None and not _same_tree(first.rsc, rsc) and first.task in _STATES:
                name, id = first.rsc.display_id(), case.ordering(first.rsc, rsc)
                where = f" on {first.node.name}" if first.node is not None else ""
                found.append(Cause(kind="ordering", id=id, text=f"{name} has to be {_STATES[first.task]}{where} first"))
        if found:
            break
    return shortest_first(found)


def _same_tree(one: Resource, two: Resource) -> bool:
    return one is two or one.is_ancestor_of(two) or two.is_ancestor_of(one)


def restart_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons why a resource is restarted or demoted without moving."""
    found = _own_restart_causes(case, rsc)
    for action in required(rsc, "stop", "demote", "start", "promote"):
        for loss in case.losses(action):
            cause = loss.cause
            if loss.flag != Act.OPTIONAL or cause is None or cause.rsc is None or _same_tree(cause.rsc, rsc):
                continue
            id = case.ordering(cause.rsc, rsc) or case.ordering(rsc, cause.rsc)
            what = f"{cause.rsc.display_id()} {_VERBS.get(_STATES.get(cause.task, ''), 'changes')}"
            text = f"{what}, which affects {rsc.display_id()} through an ordering dependency"
            found.append(Cause(kind="ordering", id=id, text=text))
    if found:
        return shortest_first(found)
    for action in required(rsc, "stop", "start", "demote", "promote"):
        if action.reason:
            found.append(Cause(kind="action", text=f"a {action.task} action is scheduled due to {action.reason}"))
    change = case.changes.get(rsc.id)
    if not found and change is not None and change.reason:
        found.append(Cause(kind="action", text=f"it is {change.reason}"))
    return shortest_first(found)


def _own_restart_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons for a restart that come from the resource itself rather than its dependencies.

    These are changed parameters, being active on several nodes, or the failure of a resource that it contains.
    """
    found: list[Cause] = []
    for entry in case.facts(rsc, Kind.PARAMETERS):
        found.append(Cause(kind=entry.kind, id=entry.id, text="its parameters have changed since it was started"))
    if len(rsc.active_nodes) > 1:
        found.append(multiple_active_cause(rsc))
    for inside in rsc.launched:
        if inside.failed:
            found.append(Cause(kind="failed", text=f"{inside.display_id()}, which it contains, has failed"))
    return found


def multiple_active_cause(rsc: Resource) -> Cause:
    where = ", ".join(node.name for node in rsc.active_nodes)
    policy = rsc.multiply_active_policy
    return Cause(
        kind=Kind.MULTIPLE,
        text=f"{rsc.display_id()} runs on several nodes at once ({where}), so multiple-active={policy} applies",
    )
