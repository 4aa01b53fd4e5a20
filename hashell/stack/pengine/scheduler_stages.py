"""The sequence of scheduler stages that turns an unpacked cluster into a transition."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.stack.pengine.actions import create_actions
from hashell.stack.pengine.assign import assign
from hashell.stack.pengine.graph.build import collect_steps
from hashell.stack.pengine.order.ordering_constraints import apply_orderings
from hashell.stack.pengine.recursion_limit import raised_recursion_limit
from hashell.stack.pengine.transition_summary import resource_changes
from hashell.stack.pengine.unpack import add_internal_constraints, check_definitions

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


def decide(ws: WorkingSet) -> None:
    """Run the scheduler's stages: assign resources to nodes, then create and order the necessary actions.

    The transition is stored in the working set's `steps`. Each stage processes all resources before the next one
    begins.
    """
    with raised_recursion_limit(sum(1 for top in ws.resources for _ in top.walk())):
        add_internal_constraints(ws)
        check_definitions(ws)
        assign(ws)
        create_actions(ws)
        apply_orderings(ws)
        resource_changes(ws)
        collect_steps(ws)
