"""Applies placement scores and bans that the scheduler derives itself, rather than from constraints.

An example is the default score in a symmetric cluster. See docs/protocols/scheduler-model.md 8.10.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scores import add_scores
from hashell.stack.pengine.enums import INF, ProbeMode

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.stack.pengine.working_set import WorkingSet


def resource_location(
    ws: WorkingSet,
    rsc: Resource,
    node: Node | None,
    score: int,
    *,
    symmetric_default: bool = False,
    cause: str = "",
    id: str = "",
) -> None:
    """Add `score` to the placement score of a resource and its descendants on a node.

    If `node` is None, the score is added on all nodes. `cause` is the kind of reason for the score, and `id` identifies
    the CIB element responsible. Both go into the decision log, so that the placement can be explained later.
    """
    if ws.ledger is not None and score:
        ws.ledger.add(cause, rsc, node, score, id)
    if node is not None:
        _add_node_score(rsc, node, score, symmetric_default)
        return
    if not score:
        _allow_all(ws, rsc, symmetric_default)
        return
    for each in ws.nodes:
        _add_node_score(rsc, each, score, symmetric_default)
    if score == -INF and rsc.assigned_node is not None:
        rsc.assigned_node = None
        ws.assignment_version += 1


def _allow_all(ws: WorkingSet, rsc: Resource, symmetric_default: bool) -> None:
    """Add the cluster's nodes to the allowed nodes of a resource and its descendants, keeping existing scores.

    This is a fast path for large clones. Set `symmetric_default` when applying `symmetric-cluster=true`. Resources with
    exclusive resource discovery, and nodes that are never probed, are then skipped.
    """
    if symmetric_default and rsc.exclusive_probes:
        return
    for child in rsc.children:
        _allow_all(ws, child, symmetric_default)
    allowed = rsc.allowed_nodes
    for node in ws.nodes:
        if node.id not in allowed and not (symmetric_default and node.probe_mode == ProbeMode.NEVER):
            allowed[node.id] = node.copy()


def _add_node_score(rsc: Resource, node: Node, score: int, symmetric_default: bool) -> None:
    if symmetric_default and (rsc.exclusive_probes or node.probe_mode == ProbeMode.NEVER):
        return
    for child in rsc.children:
        _add_node_score(child, node, score, symmetric_default)
    entry = rsc.allowed_nodes.get(node.id)
    if entry is None:
        entry = rsc.allowed_nodes[node.id] = node.copy()
    if score:
        entry.score = add_scores(entry.score, score)


def ban(ws: WorkingSet, rsc: Resource, node: Node | None = None, cause: str = "") -> None:
    """Ban the resource and its descendants from `node`, or from all nodes if None."""
    resource_location(ws, rsc, node, -INF, cause=cause)


def ban_everywhere(ws: WorkingSet, rsc: Resource) -> None:
    """Reset the resource's allowed nodes to all nodes, each with a score of -INFINITY."""
    rsc.allowed_nodes = {node.id: node.copy() for node in ws.nodes}
    for entry in rsc.allowed_nodes.values():
        entry.score = -INF
