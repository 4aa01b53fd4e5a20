"""The sequence of scheduler stages that turns an unpacked cluster into a transition."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from hashell.stack.pengine.actions import create_actions
from hashell.stack.pengine.actions.handovers import finish_handovers
from hashell.stack.pengine.assign import assign
from hashell.stack.pengine.graph.build import collect_steps
from hashell.stack.pengine.graph.paf_recovery import skip_paf_demotions
from hashell.stack.pengine.graph.replica_plans import plan_replica_lists
from hashell.stack.pengine.order.constraints import apply_orderings
from hashell.stack.pengine.transition_summary import resource_changes
from hashell.stack.pengine.unpack.constraints.implicit import add_internal_constraints
from hashell.stack.pengine.unpack.history.config_changes import check_definitions

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


_BASE = 10_000
_PER_RESOURCE = 60  #: frames that one link of a chain of orderings or colocations can take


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
        finish_handovers(ws)
        resource_changes(ws)
        plan_replica_lists(ws)
        skip_paf_demotions(ws)
        collect_steps(ws)


# The scheduler's recursion limit. Assignment and propagation recurse as deep as the longest constraint chain.


@contextmanager
def raised_recursion_limit(resources: int) -> Iterator[None]:
    """Raise the recursion limit inside the block to fit a constraint chain through this many resources.

    This is safe because Python frames live on the heap; the limit only guards against infinite recursion.
    """
    before = sys.getrecursionlimit()
    sys.setrecursionlimit(max(before, _BASE + _PER_RESOURCE * resources))
    try:
        yield
    finally:
        sys.setrecursionlimit(before)
