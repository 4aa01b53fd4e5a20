"""Why an instance of a promotable clone is promoted, or is not."""

from __future__ import annotations

from collections.abc import Iterable
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.data_records import find_electing
from hashell.model.hints import Remedy
from hashell.model.query import CibQuery
from hashell.model.replica_list import split_nodes
from hashell.model.values.ids import base_name
from hashell.model.values.scores import clip, score_text
from hashell.model.workloads.holds import describe_wait, has_lost_election, is_held
from hashell.stack.pengine import Role, current_node, find_list, has_holds, is_outdated, parse_role, promotion_score
from hashell.stack.pengine.decision_log import Kind
from hashell.status.dashboard.board_builder import find_maintenance_owner
from hashell.why.action_dependencies import (
    blocked_start_causes,
    is_scheduled,
    is_start_blocked,
    required,
    unrunnable_causes,
    will_be_promoted,
)
from hashell.why.bans import (
    ban_causes,
    format_points,
    location_name,
    pending_stop_cause,
    record_causes,
    rule_causes,
    ticket_cause,
)
from hashell.why.colocations import assigned_node_names, constraint_remedy, locate_partner
from hashell.why.election import explain_missing_election
from hashell.why.explanation import Answer, Cause, Explanation, Goal
from hashell.why.failures import describe_comparison, offer_paf_promotion
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource
    from hashell.status.dashboard.board import Board
    from hashell.why.decisions import SchedulerDecisions


def add_replicas(explanation: Explanation, board: Board) -> Explanation:
    """Return the explanation of a resource with its replicas' problems first, and the other replicas' state last."""
    tops = (view for view in board.resources if not view.depth and view.kind != "primitive")
    ids = next((parts for parts in map(board.parts, tops) if base_name(explanation.resource) in parts), set())
    problems = [each for each in board.replica_problems if each.subject in ids and explanation.node in ("", each.node)]
    answers = [*(Answer(question="replica", text=each.what) for each in problems), *explanation.answers]
    for view in (view for view in board.resources if view.replication and view.id in ids):
        if explanation.node in ("", *view.nodes) and all(each.node not in view.nodes for each in problems):
            answers.append(Answer(question="replica", text=f"{view.id} on {view.nodes[0]} is {view.replication}"))
    return replace(explanation, answers=tuple(each for each in answers if not problems or each.question != "node-lost"))


def role_answer(case: SchedulerDecisions, rsc: Resource) -> Answer | None:
    """Explain the role of a clone instance, or return None if it is not promotable or not assigned to a node."""
    clone = rsc.top()
    if not clone.promotable or rsc.assigned_node is None:
        return None
    name, node = rsc.display_id(), rsc.assigned_node.node
    instance = _instance(rsc)
    has_primary = any(leaf.next_role == Role.PROMOTED for leaf in clone.leaves())
    goal = Goal("promoted", (rsc.xml_id(),), node.name if has_primary else "")
    if rsc.next_role == Role.PROMOTED:
        if will_be_promoted(rsc):
            is_promoted = rsc.orig_role == Role.PROMOTED and node in rsc.active_nodes
            text = f"{name} is promoted on {node.name}" if is_promoted else _announce_promotion(case, rsc, node)
            return Answer(question="role", text=text, causes=tuple(_promotion_causes(case, rsc, instance, node)))
        text, causes = f"{name} should be promoted on {node.name}, but cannot be", blocked_start_causes(case, rsc)
        return Answer(question="role", text=text, causes=tuple(causes), goal=goal)
    text, causes = f"{name} is not promoted on {node.name}", _no_promotion_causes(case, rsc, instance, node)
    if rsc.orig_role == Role.PROMOTED and (old := current_node(rsc)) is not None:
        text = f"{name} is going to be demoted on {old.name}"
        if not is_scheduled(rsc, "demote"):
            text = f"{name} should be demoted on {old.name}, but cannot be"
            causes = [*(c for demote in required(rsc, "demote") for c in unrunnable_causes(case, demote)), *causes]
    return Answer(question="role", text=text, causes=tuple(causes), goal=goal)


def _instance(rsc: Resource) -> Resource:
    while rsc.parent is not None and rsc.parent.parent is not None and rsc.parent.promotable:
        if rsc.parent is rsc.top():
            break
        rsc = rsc.parent
    return rsc


def _announce_promotion(case: SchedulerDecisions, rsc: Resource, node: Node) -> str:
    primaries = (leaf for leaf in rsc.top().leaves() if leaf.orig_role == Role.PROMOTED)
    condition = case.describe_condition(*(each for leaf in primaries for each in leaf.active_nodes))
    return f"{rsc.display_id()} is going to be promoted on {node.name}{condition}"


def _promotion_causes(case: SchedulerDecisions, rsc: Resource, instance: Resource, node: Node) -> list[Cause]:
    found = tuple(_scores(case, rsc, instance, node))
    total = score_text(instance.promotion_priority)
    rivals = [other for other in rsc.top().children if other is not instance and other.promotion_priority >= 0]
    text = f"its promotion score is {total}"
    if rivals:
        best = max(rivals, key=lambda other: other.promotion_priority)
        text += f", that of {_where(best)} is {score_text(best.promotion_priority)}"
        if best.promotion_priority == instance.promotion_priority and best.next_role != Role.PROMOTED:
            text += f": {_describe_tie(instance)}"
    else:
        text += ", and no other instance can be promoted"
    return [Cause(kind="promotion-score", node=node.name, value=instance.promotion_priority, text=text, because=found)]


def _describe_tie(winner: Resource) -> str:
    is_promoted = any(leaf.orig_role == Role.PROMOTED for leaf in winner.leaves())
    return f"a tie, which {_where(winner)} wins " + ("as it is promoted" if is_promoted else "by its state or its name")


def _where(instance: Resource) -> str:
    leaf = next(instance.leaves())
    node = leaf.assigned_node.node.name if leaf.assigned_node is not None else "no node"
    return f"the instance on {node}"


def _scores(case: SchedulerDecisions, rsc: Resource, instance: Resource, node: Node) -> list[Cause]:
    """Return the contributions to an instance's promotion score."""
    found = []

    def add(kind: str, id: str, value: int, text: str, because: Iterable[Cause] = ()) -> None:
        found.append(Cause(kind=kind, id=id, node=node.name, value=value, text=text, because=tuple(because)))

    score, given = promotion_score(rsc, node)
    if given:
        id = case.node_pair(node, f"master-{rsc.history_id or rsc.id}", f"master-{rsc.xml_id()}")
        outdated = record_causes(case, id, node) if score < 0 else ()
        add("promotion-score", id, score, f"its agent set a promotion score of {score_text(score)}", outdated)
    for location in (*instance.location_constraints, *rsc.top().location_constraints):
        for entry in location.nodes:
            if location.role_filter == Role.PROMOTED and entry.node is node:
                id, rule = location_name(case, location.id)
                by = f" with the rule {rule}" if rule and not case.find_record(id) else ""
                text = f"{format_points(entry.score)} from a location constraint for the promoted role{by}"
                add(
                    "location",
                    id,
                    entry.score,
                    text,
                    record_causes(case, id, node) or rule_causes(case, location.id, node),
                )
    for written in case.facts(instance, Kind.PROMOTED_WITH):
        if written.other is not None and written.node is node and written.value:
            source = f"a colocation with {written.other.id}, which {locate_partner(case, rsc, written, node)}"
            text = f"{format_points(clip(written.value))} for the promoted role, from {source}"
            deeper = () if assigned_node_names(written.other) else case.stopped_causes(written.other)[:3]
            add(written.kind, written.id, written.value, text, deeper)
    return found


def _no_promotion_causes(case: SchedulerDecisions, rsc: Resource, instance: Resource, node: Node) -> list[Cause]:
    clone = rsc.top()
    if parse_role(rsc.meta.get("target-role")) == Role.UNPROMOTED:
        id, owner = case.pair(rsc, "target-role")
        text = f"the target-role of {(owner or clone).display_id()} is Unpromoted"
        return [Cause(kind="target-role", id=id, text=text, remedy=Remedy("resource promote", clone.id))]
    for constraint in clone.ticket_constraints:
        if constraint.role == Role.PROMOTED and (not constraint.ticket.granted or constraint.ticket.standby):
            return [ticket_cause(case, clone, constraint.id)]
    for location in (*instance.location_constraints, *clone.location_constraints):
        if any(entry.node is node for entry in location.nodes) and (cause := pending_stop_cause(location.id, node)):
            return [cause]
    scores = _scores(case, rsc, instance, node)
    if is_outdated(case.ws, instance, node) and not any((cause.value or 0) < 0 for cause in scores):
        return [_outdated_cause(case, rsc, node)]
    if (score := instance.promotion_priority) < 0:
        negative = [cause for cause in scores if (cause.value or 0) < 0]
        if negative and _is_disowned_by_paf(case, clone, node):
            remedy = Remedy("resource force-promote", rsc.top(include_bundle=True).id, node.name)
            return [replace(negative[0], remedy=remedy), *negative[1:]]
        if negative:
            return [replace(cause, remedy=constraint_remedy(case, cause.id, rsc)) for cause in negative]
        if not any(cause.kind == "promotion-score" for cause in scores):
            if not rsc.active_nodes and is_start_blocked(rsc):
                text = "its agent sets a promotion score only after the start, which is blocked"
                return [Cause(kind="no-promotion-score", node=node.name, text=text)]
            if find_electing(CibQuery(case.original), clone.id):
                return [explain_missing_election(case, rsc, node)]
            text = f"its agent has set no promotion score on {node.name}"
            remedy = Remedy("history resource", rsc.xml_id())
            return [Cause(kind="no-promotion-score", node=node.name, text=text, remedy=remedy)]
        text = f"its promotion score is {score_text(score)}"
        return [Cause(kind="promotion-score", node=node.name, value=score, text=text, because=tuple(scores))]
    return [_promoted_max_cause(case, instance, node)]


def _is_disowned_by_paf(case: SchedulerDecisions, clone: Resource, node: Node) -> bool:
    """Return whether PAF's last primary has a negative score, which only an outdated primary can have given it."""
    holders = split_nodes(find_list(case.ws, clone)[1] or "")
    if not has_holds(clone) or holders[:1] != [node.name]:
        return False
    leaves = list(clone.leaves())
    has_primary = any(Role.PROMOTED in (leaf.orig_role, leaf.next_role) for leaf in leaves)
    return not has_primary and any(node in each.active_nodes and promotion_score(each, node)[0] < 0 for each in leaves)


def _outdated_cause(case: SchedulerDecisions, rsc: Resource, node: Node) -> Cause:
    """Return the cause for an instance whose promotion the list of current replicas bans."""
    clone = rsc.top()
    name, listed = find_list(case.ws, clone)
    holders = split_nodes(listed or "")
    if node.name in holders:
        reason = f"a replica that has crashed or is not probed yet may have commits that {node.name} lacks"
        cause = Cause(kind="outdated-data", node=node.name, text=f"{describe_wait(case.original, name)}: {reason}")
        has_hold = any(is_held(case.original, name, each.name) for each in case.ws.nodes if each.online)
        return offer_paf_promotion(case, rsc, cause, node.name) if has_hold else cause
    text = f"{' and '.join(holders) or 'no node'} {'have' if len(holders) > 1 else 'has'} the current data of {name}"
    text += f", while the replica on {node.name} may be outdated"
    nodes = [each for each in case.ws.nodes if each.name in holders]
    subject = rsc.top(include_bundle=True).id
    remedy = Remedy("resource force-promote", subject, node.name) if node in rsc.active_nodes else ""
    if not nodes:  # none can return
        return Cause(kind="outdated-data", node=node.name, text=text, remedy=remedy)
    is_placed = any(leaf.next_node in nodes for leaf in clone.leaves())
    promotions = (op for op in case.ws.failed if op.get("operation") == "promote" and op.get("uname") in holders)
    has_failed = any(base_name(op.get("rsc_id", "")) == rsc.xml_id() for op in promotions)
    if has_failed and has_holds(clone) and all(has_lost_election(case.original, name, each) for each in holders):
        text += "; but PAF refuses the promotion, because another standby reports a later position"
        return Cause(
            kind="outdated-data", node=node.name, text=text, first=describe_comparison(node.name), remedy=remedy
        )
    if is_placed or not has_failed:
        because = tuple(cause for each in nodes for cause in node_causes(case, each))
        return Cause(kind="outdated-data", node=node.name, text=text, because=because)
    because = tuple(cause for each in nodes for cause in ban_causes(case, rsc, each))
    text += ", because even a failed promotion may have written"
    return Cause(kind="outdated-data", node=node.name, text=text, because=because, remedy=remedy)


def _promoted_max_cause(case: SchedulerDecisions, instance: Resource, node: Node) -> Cause:
    """Return the cause for an instance that is not promoted because promoted-max is reached."""
    clone = instance.top()
    id, _ = case.pair(clone, "promoted-max")
    most = clone.clone.promoted_max
    if not most:
        remedy = Remedy("resource meta", clone.id, "set", "promoted-max", "1")
        return Cause(kind="promoted-max", id=id, remedy=remedy, text="promoted-max=0 allows no promoted instance")
    promoted = (leaf.assigned_node for leaf in clone.leaves() if leaf.next_role == Role.PROMOTED)
    winners = list(dict.fromkeys(entry.node for entry in promoted if entry is not None))
    where = ", ".join(winner.name for winner in winners)
    if winners and all(winner.maintenance for winner in winners):
        text = f"promoted-max={most}, and the instance on {where} keeps the role while its node is in maintenance"
        remedy = Remedy("node ready", find_maintenance_owner(winners[0]).name)
        return Cause(kind="promoted-max", id=id, remedy=remedy, text=text)
    rivals = (each for each in clone.children if any(leaf.next_role == Role.PROMOTED for leaf in each.leaves()))
    weakest = min(rivals, key=lambda each: each.promotion_priority, default=None)
    if weakest is None or weakest.promotion_priority < instance.promotion_priority:
        return Cause(kind="promoted-max", id=id, text=f"promoted-max={most}, and {node.name} cannot take the role now")
    text = f"promoted-max={most}, and the instance on {where} has the higher promotion score"
    if weakest.promotion_priority == instance.promotion_priority:
        score = score_text(instance.promotion_priority)
        text = f"promoted-max={most}, and both have the promotion score {score}: {_describe_tie(weakest)}"
    # Do not suggest a higher limit, which would give a database two primaries.
    return Cause(kind="promoted-max", id=id, remedy=Remedy("resource move", clone.id, node.name), text=text)
