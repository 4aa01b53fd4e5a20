"""The scheduler stage that assigns resources to nodes by score, colocation and capacity.

See docs/protocols/scheduler-actions.md 4 to 8.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.assign.node_selection import assign_any
from hashell.stack.pengine.assign.resource_order import sort_for_placement
from hashell.stack.pengine.assign.score_listing import show_capacity

if TYPE_CHECKING:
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
