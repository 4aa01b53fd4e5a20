"""Tracking of stops, migrations and role changes that were already running when their node joined the DC.

`model.operation.find_unfinished_operations` detects them. The DC holds back the actions of that resource on that node,
and those that depend on it (`dependent_actions.py`). The operation's result triggers a new transition.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.in_flight_operations import find_unfinished_operations
from hashell.model.operation.timeouts import Timeouts
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.transition.dependent_actions import (
    Place,
    build_input_without,
    find_missing_actions,
    find_possible_dependents,
)
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.effects import CancelTimer, SetTimer

INHERITED_TIMER = "earlier-stops"


class InheritedOperation(NamedTuple):
    """An operation that a node reported as in flight when it joined."""

    task: str
    period: Period  #: from the report until the result is overdue


class InheritedOperations:
    """Tracks operations that were running when their node joined, and selects the actions that must wait."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self.operations: dict[Place, InheritedOperation] = {}
        self._cib: etree._Element | None = None  #: kept only while there is something to wait for
        self._quorate = True  #: when the last transition was asked for

    def read(self, cib: etree._Element) -> None:
        """Read from the scheduler input which operations were still running when their node joined.

        Operations that are already tracked keep their deadlines.
        """
        before, self.operations, self._quorate = self.operations, {}, self._ctx.have_quorum
        if before:
            self._ctx.emit(CancelTimer(INHERITED_TIMER))
        found = [one for one in find_unfinished_operations(cib) if not one.counts_as_down]
        self._cib = copy_tree(cib) if found else None
        if not found:
            return
        timeouts = Timeouts(cib, from_epoch(int(self._ctx.epoch)))
        for one in found:
            key, id = (one.node, one.resource), base_name(one.resource)
            most = timeouts.of(id, one.task) if id in timeouts else DEFAULT_TIMEOUT_MS
            period = before[key].period if key in before else Period(self._ctx.now, self._ctx.now + most / 1000)
            self.operations[key] = InheritedOperation(one.task, period)

    @property
    def found(self) -> bool:
        """Whether the last scheduler input had an operation that was still running when its node joined."""
        return bool(self.operations)

    def _remaining_seconds(self) -> dict[Place, float]:
        """Return the seconds until each unfinished operation times out, by (node, resource).

        Operations past their timeout are presumed lost and omitted.
        """
        left = {key: operation.period.deadline - self._ctx.now for key, operation in self.operations.items()}
        return {key: seconds for key, seconds in left.items() if seconds > 0}

    def dependency_input(self, graph: Transition) -> etree._Element | None:
        """Build a scheduler input that reveals which actions depend on operations begun before a node joined.

        Return None if no action could depend on one, so that no second scheduler run is needed.
        """
        left = self._remaining_seconds()
        if self._cib is None or not left or not find_possible_dependents(self._cib, graph, left):
            return None
        return build_input_without(self._cib, graph, left)

    def hold(self, graph: Transition, second: Transition | None) -> list[Action]:
        """Return the actions that must wait for operations that were already running when their node joined.

        `second` is the scheduler's result for `dependency_input`. Without it, every possibly dependent action is
        returned.
        """
        left = self._remaining_seconds()
        if self._cib is None or not left:
            return []
        self._ctx.emit(SetTimer(INHERITED_TIMER, min(left.values())))
        own = [
            action for action in graph.actions.values() if _place(action) in left and _may_outlive_transition(action)
        ]
        return own + find_missing_actions(
            second or Transition.empty(), find_possible_dependents(self._cib, graph, left)
        )

    def stops_reported_at_join(self, graph: Transition) -> list[Action]:
        """Return the pending stop actions, scheduled without quorum, on nodes that are now joining the DC.

        The nodes report these stops in the join. A join cannot finish during a transition, so waiting for them would
        block the whole cluster.
        """
        joining = [peer for peer in self._ctx.peers.active() if peer.phase is JoinPhase.WELCOMED]
        names = {peer.name for peer in joining if peer.takes_orders and not self._quorate}
        return [
            action
            for action in graph.pending()
            if action.task == "stop" and action.node in names and _may_outlive_transition(action)
        ]


def _place(action: Action) -> Place:
    return action.node, action.resource_id


def _may_outlive_transition(action: Action) -> bool:
    """Return whether a transition may end without waiting for this resource action.

    It may not if clone notifications must follow the action.
    """
    notifies = action.task == "notify" or is_true(action.attributes.get("CRM_meta_notify"))
    return action.kind == "rsc_op" and (action.task in ("monitor", "start", "promote") or not notifies)
