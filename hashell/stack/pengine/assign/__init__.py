"""The scheduler stage that assigns resources to nodes by score, colocation and capacity.

See docs/protocols/scheduler-actions.md 4 to 8.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.assign.node_selection import assign_any
from hashell.stack.pengine.assign.score_listing import show_capacity
from hashell.stack.pengine.assign.score_propagation import Table, preferences
from hashell.stack.pengine.enums import INF
from hashell.stack.pengine.merge_sort import merge_sort
from hashell.stack.pengine.node_ranking import sort_entries
from hashell.stack.pengine.resource_queries import current_node

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet


def assign(ws: WorkingSet) -> None:
    """Assign every resource to a node. Remote connections go first because they bring their nodes online."""
    if ws.placement_strategy != "default":
        sort_for_placement(ws)
    show_capacity(ws, "Original")
    if ws.have_remote_nodes:
        for rsc in ws.resources:
            if rsc.is_remote_connection:
                assign_any(ws, rsc, rsc.partial_migration_target, True)
    for rsc in ws.resources:
        if not rsc.is_remote_connection:
            assign_any(ws, rsc, None, True)
    show_capacity(ws, "Remaining")


def sort_for_placement(ws: WorkingSet) -> None:
    """Sort the top-level resources by priority, then by their node scores including colocations.

    See docs/protocols/scheduler-actions.md 6.2.
    """
    nodes = [entry.node for entry in sort_entries(ws, [node.copy() for node in ws.nodes])]
    tables: dict[str, Table] = {}

    def table_of(rsc: Resource) -> Table:
        table = tables.get(rsc.id)
        if table is None:
            table = tables[rsc.id] = preferences(ws, rsc)
        return table

    def score(table: Table, id: str) -> int:
        entry = table.get(id)
        return entry.score if entry is not None else -INF

    def compare(one: Resource, two: Resource) -> int:
        if one.priority != two.priority:
            return -1 if one.priority > two.priority else 1
        first, second = table_of(one), table_of(two)
        current_one, current_two = current_node(one), current_node(two)
        a = score(first, current_one.id) if current_one is not None else -INF
        b = score(second, current_two.id) if current_two is not None else -INF
        if a != b:
            return -1 if a > b else 1
        for node in nodes:
            a, b = score(first, node.id), score(second, node.id)
            if a != b:
                return -1 if a > b else 1
        return 0

    ws.resources[:] = merge_sort(ws.resources, compare)
