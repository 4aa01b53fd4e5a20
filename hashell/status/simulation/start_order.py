"""Sorting of predicted resource actions into an order in which the cluster could execute them."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from hashell.stack.pengine.data_model import Action
    from hashell.stack.pengine.transition_summary import ResourceChange
    from hashell.stack.pengine.working_set import WorkingSet


def sort_by_start_order(working_set: WorkingSet, changes: Sequence[ResourceChange]) -> tuple[ResourceChange, ...]:
    """Sort predicted resource actions so that each start follows the starts it depends on.

    All other actions come first, in their original order.
    """
    starts = {a.rsc.id: a for a in working_set.actions if a.task == "start" and a.rsc is not None and not a.optional}
    places: dict[int, int] = {}
    for change in changes:
        if change.id in starts:
            _number_topologically(starts[change.id], places)
    return tuple(sorted(changes, key=lambda change: places[starts[change.id].id] if change.id in starts else -1))


def _number_topologically(last: Action, places: dict[int, int]) -> None:
    """Assign topological sort positions to a scheduled action and its prerequisites.

    The positions are stored by action id in `places`.
    """
    seen = {last.id}
    path = [(last, iter(last.before))]
    while path:
        action, inputs = path[-1]
        earlier = next(
            (one.action for one in inputs if one.action.id not in seen and one.action.id not in places), None
        )
        if earlier is not None:
            seen.add(earlier.id)
            path.append((earlier, iter(earlier.before)))
        else:
            places.setdefault(action.id, len(places))
            path.pop()
