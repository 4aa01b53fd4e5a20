"""Counts the transitions for which each resource has waited, so that a restart loop cannot starve it.

A failure aborts the transition. If only one action runs at a time, a resource that keeps failing would otherwise
prevent every action that is sorted after its own.
"""

from __future__ import annotations

from hashell.stack.crmd.graph.transition import OVERDUE, Action, Transition

_Instance = tuple[str, str]


class Aging:
    """Tracks for how many consecutive transitions the actions of each resource have been left undone."""

    def __init__(self) -> None:
        self._ages: dict[_Instance, int] = {}
        self._notified: dict[str, int] = {}  # by resource, the age of its oldest instance if that is overdue

    def get_age(self, action: Action) -> int:
        """Return the number of transitions for which an action's resource has waited."""
        if action.task == "notify":
            return self._notified.get(action.resource_id, 0)
        return self._ages.get(_identify(action), 0)

    def record(self, graph: Transition) -> None:
        """Age the resources with actions that an ended transition did not run. A failure has used up the turn."""
        actions = [action for action in graph.actions.values() if action.kind == "rsc_op" and action.task != "notify"]
        failed = {_identify(action) for action in actions if action.executed and action.failed}
        undone = (_identify(action) for action in actions if not action.executed)
        self._ages = {instance: self._ages.get(instance, 0) + 1 for instance in undone if instance not in failed}
        self._notified = {}
        for (resource, _), age in self._ages.items():
            if age >= OVERDUE:
                self._notified[resource] = max(age, self._notified.get(resource, 0))

    def must_yield(self, action: Action, graph: Transition) -> bool:
        """Return whether a change must wait for the notifications of an overdue clone that has waited longer.

        Every transition repeats the notifications that precede an action. The clone would make no progress if another
        resource's failure always aborted the transition before they end.
        """
        if not self._notified or not action.is_change:
            return False
        age = max(self.get_age(action), self._notified.get(action.resource_id, 0))
        return any(other.task == "notify" and self.get_age(other) > age for other in graph.pending())

    def clear(self) -> None:
        self._ages, self._notified = {}, {}


def _identify(action: Action) -> _Instance:
    """Return the resource of an action, and its node if it is cloned. Others may be placed differently each time."""
    return action.resource_id, action.node if "CRM_meta_clone_max" in action.attributes else ""
