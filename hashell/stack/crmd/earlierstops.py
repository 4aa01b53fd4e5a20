"""Stops and demotions from before a join hold up only what depends on them (`hashell.model.operation.unfinished`).

The DC does not order them again, and its transition ends without them. Their results are news like any other.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.unfinished import TASKS, unfinished
from hashell.model.values import is_true
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph import Action, Transition
from hashell.stack.crmd.peers import JoinPhase
from hashell.stack.effects import CancelTimer, SetTimer

EARLIER_STOPS_TIMER = "earlier-stops"


class EarlierStops:
    """Which actions of a transition their nodes are carrying out by themselves."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._since: dict[tuple[str, str, str], float] = {}  #: node, resource and task, and when we first heard of it
        self._quorate = True  #: when the last transition was asked for

    def read(self, cib: etree._Element) -> None:
        """This is what the next transition is made from."""
        keys = [(one.node, one.resource, one.task) for one in unfinished(cib) if not one.counts_as_down]
        if self._since:
            self._ctx.emit(CancelTimer(EARLIER_STOPS_TIMER))
        self._since = {key: self._since.get(key, self._ctx.now) for key in keys}
        self._quorate = self._ctx.have_quorum

    def spare(self, graph: Transition) -> list[Action]:
        """What a new transition need not order. One that takes longer than it may is ordered: its result got lost."""
        left: list[tuple[Action, float]] = []
        for action in filter(_needs_no_dc, graph.actions.values()) if self._since else ():
            if (since := self._since.get((action.node, action.resource_id, action.task))) is not None:
                seconds = since + (action.timeout_ms or DEFAULT_TIMEOUT_MS) / 1000 - self._ctx.now
                left += [(action, seconds)] if seconds > 0 else []
        if left:
            self._ctx.emit(SetTimer(EARLIER_STOPS_TIMER, min(seconds for _, seconds in left)))
        return [action for action, _ in left]

    def told_anew(self, graph: Transition) -> list[Action]:
        """What was ordered for want of quorum, of nodes that are about to tell their histories.

        Nobody joins before a transition has ended, so the whole cluster would wait for the node that was cut off.
        """
        joining = [peer for peer in self._ctx.peers.active() if peer.phase is JoinPhase.WELCOMED]
        names = {peer.name for peer in joining if peer.takes_orders and not self._quorate}
        return [action for action in graph.pending() if _needs_no_dc(action) and action.node in names]


def _needs_no_dc(action: Action) -> bool:
    """The instances of a clone that wants to be notified hear of the end only from the transition that has waited."""
    return action.kind == "rsc_op" and action.task in TASKS and not is_true(action.attributes.get("CRM_meta_notify"))
