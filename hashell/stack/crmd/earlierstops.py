"""Stops and demotions from before a join hold up only what depends on them (`hashell.model.operation.unfinished`).

The DC orders nothing of such a resource there, and starts nothing that comes after it. Its transition stays open
meanwhile, so that nobody takes the cluster for settled, but gives way to a newer one at once. The result is news like
any other.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.coverage.goingdown import GoingDown
from hashell.model.dates import from_epoch
from hashell.model.ids import base_name
from hashell.model.operation import DEFAULT_TIMEOUT_MS
from hashell.model.operation.timeouts import Timeouts
from hashell.model.operation.unfinished import unfinished
from hashell.model.values import is_true
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph import Action, Transition
from hashell.stack.crmd.peers import JoinPhase
from hashell.stack.effects import CancelTimer, SetTimer

EARLIER_STOPS_TIMER = "earlier-stops"


class EarlierStops:
    """Which actions of a transition wait for something that their node is doing by itself."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._until: dict[tuple[str, str], float] = {}  #: by node and resource, when the result is overdue
        self._waiting: dict[tuple[str, str], set[tuple[str, str]]] = {}  #: by the same, as `GoingDown` has it
        self._quorate = True  #: when the last transition was asked for

    def read(self, cib: etree._Element) -> None:
        """This is what the next transition is made from."""
        before, self._until, self._quorate = self._until, {}, self._ctx.have_quorum
        if before:
            self._ctx.emit(CancelTimer(EARLIER_STOPS_TIMER))
        found, configuration = [one for one in unfinished(cib) if not one.counts_as_down], cib.find("configuration")
        if not found or configuration is None:
            return
        going = GoingDown(configuration)
        self._waiting = {(one.node, one.resource): going.waiting(one) for one in found}
        timeouts = Timeouts(cib, from_epoch(int(self._ctx.epoch)))
        for one in found:
            key, id = (one.node, one.resource), base_name(one.resource)
            most = timeouts.of(id, one.task) if id in timeouts else DEFAULT_TIMEOUT_MS
            self._until[key] = before.get(key, self._ctx.now + most / 1000)

    def hold(self, graph: Transition) -> list[Action]:
        """What a new transition must not order. It may when the result is overdue, which has got lost then."""
        left = {key: until - self._ctx.now for key, until in self._until.items() if until > self._ctx.now}
        if not left:
            return []
        self._ctx.emit(SetTimer(EARLIER_STOPS_TIMER, min(left.values())))
        waiting = {place for key in left for place in self._waiting[key]}

        def is_held(action: Action) -> bool:
            if (action.node, action.resource_id) in left and _needs_no_dc(action):
                return True
            id = base_name(action.resource_id)
            return action.task in ("start", "promote") and not waiting.isdisjoint(((action.node, id), ("", id)))

        return [action for action in graph.actions.values() if action.kind == "rsc_op" and is_held(action)]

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


def _needs_no_dc(action: Action) -> bool:
    """The instances of a clone that wants to be notified hear of the end only from the transition that has waited."""
    notifies = action.task == "notify" or is_true(action.attributes.get("CRM_meta_notify"))
    return action.kind == "rsc_op" and (action.task == "monitor" or not notifies)
