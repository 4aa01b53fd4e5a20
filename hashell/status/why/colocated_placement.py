"""Explanations for a resource whose node is determined by a colocation."""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.node_ranking import is_node_available
from hashell.status.why.bans import MAX_CAUSE_DEPTH, ban_causes
from hashell.status.why.colocations import ColocationPartner, find_colocation_partner, is_on
from hashell.status.why.explanation_model import Cause
from hashell.status.why.scheduler_decisions import is_ban

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.status.why.scheduler_decisions import SchedulerDecisions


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
