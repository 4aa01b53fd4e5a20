"""Explanations of why the scheduler chose or rejected a node for a resource, from its bans and scores."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.model.values.scores import score_text
from hashell.stack.pengine import INF, is_node_available
from hashell.stack.pengine.decision_log import Kind
from hashell.why.bans import MAX_CAUSE_DEPTH, ban_causes, contributions
from hashell.why.colocations import ColocationPartner, find_colocation_partner, is_on
from hashell.why.decisions import is_ban
from hashell.why.explanation import AVOIDED, Cause, is_soft_cause

if TYPE_CHECKING:
    from hashell.stack.pengine import Node, Resource
    from hashell.why.decisions import SchedulerDecisions


def score_on(rsc: Resource, node: Node) -> int:
    entry = rsc.allowed_nodes.get(node.id)
    return entry.score if entry is not None else -INF


def candidates(case: SchedulerDecisions, rsc: Resource) -> list[Node]:
    """Return the nodes that could run the resource, highest score first."""
    usable = [node for node in case.ws.nodes if is_node_available(node) and score_on(rsc, node) >= 0]
    return sorted(usable, key=lambda node: -score_on(rsc, node))


def explain_chosen_node(case: SchedulerDecisions, rsc: Resource, node: Node, depth: int = 0) -> list[Cause]:
    """Return the reasons why the scheduler chose this node for the resource."""
    container = node.remote.launcher if node.is_guest() and node.remote is not None else None
    if container is not None and rsc.is_bundled():
        host = container.next_node
        deeper = explain_chosen_node(case, container, host, depth + 1) if host is not None else []
        where = f", which is on {host.name}" if host is not None else ""
        text = f"it runs in its container {container.id}{where}"
        return [Cause(kind="container", node=node.name, text=text, because=tuple(deeper[:1]))]
    others = [other for other in candidates(case, rsc) if other is not node]
    if not others:
        followed = colocation_causes(
            case, rsc, node, lambda other: explain_chosen_node(case, other, node, depth + 1), depth
        )
        return followed or _negative_alternative_causes(case, rsc, node) or _only_node(case, rsc, node)
    own, best = score_on(rsc, node), others[0]
    rival = score_on(rsc, best)
    if own > rival:
        found = [cause for cause in contributions(case, rsc, node) if (cause.value or 0) > 0]
        against = negative_contributions(case, rsc, best)
        text = f"{node.name} has the highest score, {score_text(own)}; {best.name} has {score_text(rival)}"
        return [Cause(kind="score", node=node.name, value=own, text=text, because=tuple(found[:3] + against[:2]))]
    if own < rival:
        text = f"{best.name} has a higher score ({score_text(rival)} against {score_text(own)})"
        return [Cause(kind="score", node=node.name, value=own, text=f"{text}, but other instances go there")]
    return [Cause(kind="tie", node=node.name, text=_tie(case, rsc, node, best, own))]


def _tie(case: SchedulerDecisions, rsc: Resource, node: Node, best: Node, score: int) -> str:
    equal = f"{node.name} and {best.name} have the same score ({score_text(score)})"
    if node in rsc.active_nodes:
        return f"{equal}, and it already runs on {node.name}"
    if case.ws.placement_strategy == "balanced" and rsc.utilization:
        return f"{equal}, but {node.name} has more capacity left"
    return f"{equal}, but {node.name} had fewer resources or comes first by name"


def _negative_alternative_causes(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Explain that a resource runs on its node because the best alternative has a negative score.

    Return [] if no other available node has a finite negative score.
    """
    open_to = [n for n in case.ws.nodes if n is not node and is_node_available(n) and -INF < score_on(rsc, n) < 0]
    best = max(open_to, key=lambda other: score_on(rsc, other), default=None)
    if best is None:
        return []
    own, rival = score_on(rsc, node), score_text(score_on(rsc, best))
    text = (
        f"{node.name} has the highest score, {score_text(own)}; {best.name} has {rival}, and a negative score "
        "excludes a node"
    )
    against = tuple(negative_contributions(case, rsc, best)[:2])
    return [Cause(kind="score", node=node.name, value=own, text=text, because=against)]


def _only_node(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Explain that a resource can run on only one node, giving the main reason why each other node is banned."""
    others = [n for n in case.ws.nodes if n is not node and (node.is_pacemaker_remote() or not n.is_pacemaker_remote())]
    if not others:
        return [Cause(kind="only-node", node=node.name, text=f"{node.name} is the only node")]
    each = [sorted(ban_causes(case, rsc, other), key=_is_due_to_dependent)[:1] for other in others]
    if not all(each):
        return []
    alike: dict[tuple[str, str, str], Cause] = {}
    for [cause] in each:
        alike.setdefault((cause.kind, cause.id, cause.text), cause)
    found = list(alike.values())
    if any(_is_due_to_dependent(cause) and is_soft_cause(cause) for cause in found):
        return found
    both = " and its colocated resources" if any(map(_is_due_to_dependent, found)) else ""
    text = f"{node.name} is the only node that can run it{both} now"
    return [Cause(kind="only-node", node=node.name, text=text, because=tuple(found))]


def _is_due_to_dependent(cause: Cause) -> bool:
    return cause.kind in (Kind.DEPENDENT, AVOIDED)


def negative_contributions(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Return the factors, such as location constraints, that lower a resource's placement score on a node."""
    return [cause for cause in contributions(case, rsc, node) if (cause.value or 0) < 0]


def not_there_causes(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Return the reasons why a resource is not placed on this node."""
    found = ban_causes(case, rsc, node)
    if found:
        return found
    own = score_on(rsc, node)
    if own < 0:
        text = f"its score on {node.name} is negative ({score_text(own)})"
        return negative_contributions(case, rsc, node) or [Cause(kind="score", node=node.name, value=own, text=text)]
    if (chosen := rsc.next_node) is None:
        return []
    better, remedy = score_on(rsc, chosen), Remedy("resource move", rsc.top().display_id(), node.name)
    if better == own:
        return [Cause(kind="tie", node=node.name, text=_tie(case, rsc, chosen, node, own), remedy=remedy)]
    if better < own:
        return explain_chosen_node(case, rsc, chosen)
    gains = contributions(case, rsc, chosen)
    sticky = next((cause for cause in gains if cause.kind == Kind.STICKINESS), None)
    if sticky is not None and own > better - (sticky.value or 0):
        scores = f"its score is {score_text(better)} there and only {score_text(own)} on {node.name}"
        text = f"it stays on {chosen.name}, where it runs: with resource-stickiness, {scores}"
        return [replace(sticky, text=text, remedy=remedy, because=tuple(contributions(case, rsc, node)[:2]))]
    because = [cause for cause in gains if (cause.value or 0) > 0][:3] + negative_contributions(case, rsc, node)[:2]
    text = f"{chosen.name} has the higher score: {score_text(better)}, {node.name} has {score_text(own)}"
    return [Cause(kind="score", node=node.name, value=own, text=text, remedy=remedy, because=tuple(because))]


def absence_causes(case: SchedulerDecisions, rsc: Resource, node: Node) -> list[Cause]:
    """Return why a resource is not placed on a node, beginning with any reasons that apply to every node."""
    found = [] if rsc.next_node else [cause for cause in case.stopped_causes(rsc) if not cause.node]
    keys = {(cause.kind, cause.id) for cause in found}
    return found + [cause for cause in not_there_causes(case, rsc, node) if (cause.kind, cause.id) not in keys]


# Explanations for a resource whose node is determined by a colocation.


def colocation_causes(
    case: SchedulerDecisions, rsc: Resource, node: Node, why: Callable[[Resource], list[Cause]], depth: int
) -> list[Cause]:
    """Explain which colocation constraint placed the resource on its node, or return [] if none did.

    The explanation also says why the other resource in the constraint runs there. The callback `why(resource)` supplies
    those reasons.
    """
    leader = _find_deciding_partner(case, rsc, node)
    if leader is None:
        return []
    theirs = next((leaf for leaf in leader.other.leaves() if is_on(leaf, node, leader.role)), None)
    if not leader.wanted or theirs is None or depth >= MAX_CAUSE_DEPTH:
        return [leader.cause(node)]
    role = case.role_answer(theirs) if leader.role else None
    deeper = list(role.causes) if role is not None else case.unmanaged_causes(theirs) or why(theirs)
    return [leader.cause(node, because=tuple(deeper[:1]))]


def _find_deciding_partner(case: SchedulerDecisions, rsc: Resource, node: Node) -> ColocationPartner | None:
    """Return the colocated resource that explains why `rsc` is placed on `node` and not elsewhere, or None.

    Each group member follows the member before it. For a group, the result is therefore the earliest member that
    determines the placement.
    """
    for other in case.ws.nodes:
        if other is node or not is_node_available(other) or any(map(_is_own, ban_causes(case, rsc, other))):
            continue
        for entry in case.entries(rsc, other):
            found = (
                find_colocation_partner(case, rsc, entry) if entry.kind == Kind.COLOCATION and is_ban(entry) else None
            )
            if found is None or not (found.wanted or found.role):
                continue
            if found.wanted is any(is_on(leaf, node, found.role) for leaf in found.other.leaves()):
                before = _find_deciding_partner(case, found.other, node) if entry.id == "#group-members" else None
                return before if before is not None and before.id == found.id else found
    return None


def _is_own(cause: Cause) -> bool:
    """Return whether a resource's ban from a node has a cause other than colocation with another resource."""
    return cause.kind not in (Kind.COLOCATION, Kind.DEPENDENT)
