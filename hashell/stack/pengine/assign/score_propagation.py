"""Propagation of node preferences between colocated resources (docs/protocols/scheduler-actions.md 4.10)."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.scores import add_scores
from hashell.stack.pengine.assign.colocations import (
    colocation_value,
    colocations_as_dependent,
    colocations_as_primary,
    has_influence,
)
from hashell.stack.pengine.enums import INF, Variant
from hashell.stack.pengine.node_ranking import any_usable, copy_table, is_node_available, to_single_precision
from hashell.stack.pengine.unpack.node_scores import add_location_scores

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Colocation, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet

_THIS_WITH = 1  #: follow the source's primaries instead of its dependents
NONNEGATIVE = 2  #: do not let positive scores become negative
ACTIVE = 4  # discard the change if it leaves no usable node

_UNUSABLE = INF * -100

Table = dict[str, "ScoredNode"]


def with_preferences(
    ws: WorkingSet, source: Resource, target: Resource, table: Table, coloc: Colocation, flags: int
) -> Table:
    """Return the node scores of `target` with the preferences of the colocated resource `source` added.

    `table` holds the scores to start from. The added preferences are weighted by the score of the colocation `coloc`,
    as a fraction of INFINITY.
    """
    result = _propagate(ws, source, target, table, coloc, to_single_precision(coloc.score / INF), flags)
    assert result is not None
    return result


def preferences(ws: WorkingSet, rsc: Resource) -> Table:
    """Return a resource's node scores merged with those of the resources that it is colocated with."""
    return _propagate(ws, rsc, None, None, None, 1.0, _THIS_WITH) or {}


def _propagate(
    ws: WorkingSet,
    source: Resource,
    target: Resource | None,
    table: Table | None,
    coloc: Colocation | None,
    factor: float,
    flags: int,
) -> Table | None:
    """Return a node score table with a resource's weighted scores added, following its colocations recursively.

    If `table` is None, start from the resource's own scores.
    """
    if source.updating_nodes:
        return table
    source.updating_nodes = True
    if source.variant == Variant.GROUP:
        member = source.children[-1] if table is None else source.children[0]
        table = _propagate(ws, member, target, table, coloc, factor, flags)
        source.updating_nodes = False
        return table
    work = copy_table(source.allowed_nodes if table is None else table)
    if table is None:
        target = source
    else:
        assert coloc is not None and target is not None
        _merge(ws, work, source, target, coloc, factor, bool(flags & NONNEGATIVE))
    if any_usable(work):
        work = _follow_colocations(ws, source, target, work, factor, flags)
    elif flags & ACTIVE:
        source.updating_nodes = False
        return table
    if flags & NONNEGATIVE:
        for entry in work.values():
            if entry.score == _UNUSABLE:
                entry.score = 1
    source.updating_nodes = False
    return work


def _follow_colocations(
    ws: WorkingSet, source: Resource, target: Resource | None, work: Table, factor: float, flags: int
) -> Table:
    following = colocations_as_dependent(source) if flags & _THIS_WITH else colocations_as_primary(source)
    flags |= ACTIVE
    for coloc in following:
        if flags & _THIS_WITH:
            other = coloc.primary
        else:
            if not has_influence(coloc):
                continue
            other = coloc.dependent
        other_factor = to_single_precision(to_single_precision(factor * coloc.score) / INF)
        result = _propagate(ws, other, target, work, coloc, other_factor, flags)
        assert result is not None
        work = result
    return work


def _best_scores(ws: WorkingSet, source: Resource, coloc: Colocation, by_name: bool) -> dict[str | None, int]:
    """Map each value of a colocation's `node-attribute` to a resource's best score on nodes with that value.

    For example, with the attribute `rack`, return the best score of the resource `source` in each rack. Unavailable
    nodes are ignored.

    `by_name` skips the attribute lookup and uses node ids as keys. Set it only if the attribute is `#uname` and there
    are no guest nodes.
    """
    allowed = source.allowed_nodes
    parent = source.parent
    if (
        source is coloc.dependent
        and coloc.explicit
        and parent is not None
        and parent.variant == Variant.GROUP
        and parent.children[0] is not source
    ):
        source.allowed_nodes = copy_table(allowed)
        for location in ws.location_constraints:
            if location.rsc is parent:
                add_location_scores(source, location)
        table, source.allowed_nodes = source.allowed_nodes, allowed
    else:
        table = allowed
    best: dict[str | None, int] = {}
    for entry in table.values():
        if entry.score > -INF and is_node_available(entry.node):
            value = entry.node.id if by_name else colocation_value(entry.node, coloc.node_attribute, source)
            if entry.score > best.get(value, -INF):
                best[value] = entry.score
    return best


def _moves_primary(coloc: Colocation, score: int) -> bool:
    """Return whether an anti-colocation should move its primary (`with-rsc`) to make room for the dependent.

    The dependent must have only one allowed node, and the colocation must have influence. The negative `score` must
    also outweigh the primary's stickiness.
    """
    if coloc.primary.stickiness >= -score or not has_influence(coloc):
        return False
    return sum(1 for entry in coloc.dependent.allowed_nodes.values() if entry.score >= 0) == 1


def _merge(
    ws: WorkingSet,
    work: Table,
    source: Resource,
    target: Resource,
    coloc: Colocation,
    factor: float,
    only_positive: bool,
) -> None:
    by_name = coloc.node_attribute == "#uname" and not ws.have_remote_nodes and len(ws.node_by_name) == len(ws.nodes)
    best = _best_scores(ws, source, coloc, by_name)
    for entry in work.values():
        value = entry.node.id if by_name else colocation_value(entry.node, coloc.node_attribute, target)
        score = best.get(value, -INF)
        if not score:
            continue
        if factor < 0 and score < 0 and not _moves_primary(coloc, score):
            continue
        if entry.score == _UNUSABLE:
            continue
        product = to_single_precision(factor * score)
        delta = int(product - 0.5 if product < 0 else product + 0.5)
        if delta == 0 and score != 0:
            delta = (factor > 0) - (factor < 0)
        new = add_scores(delta, entry.score)
        if only_positive and new < 0:
            if entry.score > 0:
                entry.score = _UNUSABLE
                continue
            if entry.score == 0:
                continue
        entry.score = new
