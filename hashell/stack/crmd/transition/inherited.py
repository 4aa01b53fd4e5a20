"""Stops and changes of role from before a join hold up only what depends on them (`model.operation.unfinished`).

The DC orders nothing of such a resource there, and nothing that counts on it (`transition/dependents.py`). The result
is news like
any other.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.dates import from_epoch
from hashell.model.document import copy_tree
from hashell.model.ids import base_name
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.timeouts import Timeouts
from hashell.model.operation.unfinished import unfinished
from hashell.model.values import is_true
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.transition.dependents import Place, doubtful, missing_in, without
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.effects import CancelTimer, SetTimer

EARLIER_STOPS_TIMER = "earlier-stops"


class InheritedOperation(NamedTuple):
    """An operation that a node reported as in flight when it joined."""

    task: str
    period: Period  #: from the report until the result is overdue


class EarlierStops:
    """Which actions of a transition wait for something that their node is doing by itself."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self.operations: dict[Place, InheritedOperation] = {}
        self._question: etree._Element | None = None  #: kept only while there is something to wait for
        self._quorate = True  #: when the last transition was asked for

    def read(self, question: etree._Element) -> None:
        """This is what the next transition is made from."""
        before, self.operations, self._quorate = self.operations, {}, self._ctx.have_quorum
        if before:
            self._ctx.emit(CancelTimer(EARLIER_STOPS_TIMER))
        found = [one for one in unfinished(question) if not one.counts_as_down]
        self._question = copy_tree(question) if found else None
        if not found:
            return
        timeouts = Timeouts(question, from_epoch(int(self._ctx.epoch)))
        for one in found:
            key, id = (one.node, one.resource), base_name(one.resource)
            most = timeouts.of(id, one.task) if id in timeouts else DEFAULT_TIMEOUT_MS
            period = before[key].period if key in before else Period(self._ctx.now, self._ctx.now + most / 1000)
            self.operations[key] = InheritedOperation(one.task, period)

    @property
    def found(self) -> bool:
        """Whether the last question has told of one."""
        return bool(self.operations)

    def _left(self) -> dict[Place, float]:
        """Seconds for which each result is still awaited. One that is overdue has got lost."""
        left = {key: operation.period.deadline - self._ctx.now for key, operation in self.operations.items()}
        return {key: seconds for key, seconds in left.items() if seconds > 0}

    def second_question(self, graph: Transition) -> etree._Element | None:
        """What the policy engine has to be asked before this transition may begin; mostly nothing."""
        left = self._left()
        if self._question is None or not left or not doubtful(self._question, graph, left):
            return None
        return without(self._question, graph, left)

    def hold(self, graph: Transition, second: Transition | None) -> list[Action]:
        """What a new transition must not order. `second` answers the second question; else all in doubt waits."""
        left = self._left()
        if self._question is None or not left:
            return []
        self._ctx.emit(SetTimer(EARLIER_STOPS_TIMER, min(left.values())))
        own = [action for action in graph.actions.values() if _place(action) in left and _needs_no_dc(action)]
        return own + missing_in(second or Transition.empty(), doubtful(self._question, graph, left))

    def told_anew(self, graph: Transition) -> list[Action]:
        """The stops that were ordered for want of quorum, of nodes that are about to tell their histories.

        Nobody joins before a transition has ended, so the whole cluster would wait for the node that was cut off.
        """
        joining = [peer for peer in self._ctx.peers.active() if peer.phase is JoinPhase.WELCOMED]
        names = {peer.name for peer in joining if peer.takes_orders and not self._quorate}
        return [
            action
            for action in graph.pending()
            if action.task == "stop" and action.node in names and _needs_no_dc(action)
        ]


def _place(action: Action) -> Place:
    return action.node, action.resource_id


def _needs_no_dc(action: Action) -> bool:
    """The instances of a clone that wants to be notified hear of the end only from the transition that has waited."""
    notifies = action.task == "notify" or is_true(action.attributes.get("CRM_meta_notify"))
    return action.kind == "rsc_op" and (action.task in ("monitor", "start", "promote") or not notifies)
