"""The order in which clone instances and bundle containers are assigned to nodes.

See docs/protocols/scheduler-actions.md 7.4.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import TYPE_CHECKING

from hashell.stack.pengine.assign.colocations import colocations_as_dependent, colocations_as_primary, has_influence
from hashell.stack.pengine.assign.score_propagation import NONNEGATIVE, Table, with_preferences
from hashell.stack.pengine.merge_sort import merge_sort
from hashell.stack.pengine.node_ranking import is_node_available
from hashell.stack.pengine.resource_queries import active_node, current_node, has_flag_recursive, instance_number

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Node, Resource, ScoredNode
    from hashell.stack.pengine.working_set import WorkingSet


def parent_entry(instance: Resource, node: Node) -> ScoredNode | None:
    """Return the entry for `node` among the allowed nodes of an instance's parent clone or bundle, or None.

    The entry holds the parent's placement score on that node.
    """
    owner = instance.parent or instance
    return owner.allowed_nodes.get(node.id)


def sort_instances(ws: WorkingSet, instances: list[Resource]) -> None:
    """Sort clone instances in place into the order in which they are assigned to nodes.

    See docs/protocols/scheduler-actions.md 7.4.
    """
    instances[:] = merge_sort(instances, instance_comparison(ws))
    ws.assignment_version += 1


def instance_comparison(ws: WorkingSet) -> Callable[[Resource, Resource], int]:
    """Return a comparison function that orders clone instances for assignment to nodes.

    It caches colocation scores, so use it for one sort only.
    """
    scores: dict[str, int] = {}

    def colocation_score(instance: Resource) -> int:
        if instance.id not in scores:
            scores[instance.id] = _colocation_score(ws, instance)
        return scores[instance.id]

    def compare(one: Resource, two: Resource) -> int:
        return _compare(one, two, colocation_score)

    return compare


def _colocation_score(ws: WorkingSet, instance: Resource) -> int:
    """Return the score of the instance's current node after applying its colocations."""
    current = current_node(instance)
    assert current is not None
    table: Table = {current.id: current.copy()}
    for coloc in colocations_as_dependent(instance):
        table = with_preferences(ws, coloc.primary, instance, table, coloc, 0)
    for coloc in colocations_as_primary(instance):
        if has_influence(coloc, instance):
            table = with_preferences(ws, coloc.dependent, instance, table, coloc, NONNEGATIVE)
    return table[current.id].score


def _current_placement(instance: Resource) -> tuple[Node | None, int, bool]:
    """Return a clone instance's current node, how many nodes it is active on, and whether it may stay there.

    The node is None if the instance is banned from it.
    """
    node, count, _ = active_node(instance)
    if node is not None:
        entry = instance.allowed_nodes.get(node.id)
        if entry is None or entry.score < 0:
            return None, count, False
    return node, count, True


def _prefer(one: bool, two: bool) -> int:
    return int(two) - int(one)


def _compare(one: Resource, two: Resource, colocation_score: Callable[[Resource], int]) -> int:
    node1, count1, allowed1 = _current_placement(one)
    node2, count2, allowed2 = _current_placement(two)
    if count1 and count2 and count1 != count2:
        return -1 if count1 < count2 else 1
    if allowed1 != allowed2:
        return _prefer(allowed1, allowed2)
    if one.priority != two.priority:
        return -1 if one.priority > two.priority else 1
    if node1 is None or node2 is None:
        return _prefer(node1 is not None, node2 is not None)
    ok1, ok2 = is_node_available(node1), is_node_available(node2)
    if ok1 != ok2:
        return _prefer(ok1, ok2)
    entry1, entry2 = parent_entry(one, node1), parent_entry(two, node2)
    if entry1 is None or entry2 is None:
        return _prefer(entry1 is not None, entry2 is not None)
    if entry1.count != entry2.count:
        return -1 if entry1.count < entry2.count else 1
    failed1, failed2 = has_flag_recursive(one, "failed"), has_flag_recursive(two, "failed")
    if failed1 != failed2:
        return _prefer(failed2, failed1)
    score1, score2 = colocation_score(one), colocation_score(two)
    if score1 != score2:
        return -1 if score1 > score2 else 1
    number1, number2 = instance_number(one), instance_number(two)
    return (number1 > number2) - (number1 < number2)
