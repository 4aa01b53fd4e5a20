"""The DC's part: as soon as it has nothing to do it has the loss of each node computed, and tells all what to do then.

The nodes whose services are reached through floating addresses come first, and each answer is told at once: the next
loss may come right after a change. The same is done while a transition only waits for something slow: else a lost
node's services would wait for that, too. Nothing is asked in a cluster without leases, or where everything waits for
fencing.

A CIB that changes all day must not keep the scheduler busy. A share of its time is for this, and can be saved up for
the hour in which somebody changes one thing after the other.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.document import taken_out
from hashell.model.version import CibVersion
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import InvokeScheduler
from hashell.stack.crmd.failover.plans import Basis, Plan, StandingOrders, is_over, orders_of
from hashell.stack.crmd.failover.scheduler_input import (
    MOST,
    after_loss,
    alone,
    depends_on_dc,
    histories,
    unsteady,
    worth_asking,
)
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.crmd.transition.graph import GraphError, unpack
from hashell.stack.effects import CancelTimer, SetTimer

QUIET_TIMER = "quiet"
TASK = "standing_orders"
#: Seconds without a change before anything is computed. A transition may be followed by the next one at once, and its
#: question would have to wait for ours.
_QUIET = 0.1
#: The same within a transition: as long as that lasts there is more to do.
_LULL = 1.0
#: The share of its time that a scheduler may spend on this, and how many seconds of that can be saved up.
_SHARE = 0.01
_SAVED = 5.0
#: Seconds after which an answer comes too late: a real question may have to wait for one of ours.
_LONGEST = 2.0
#: Seconds until a scheduler that had something else to do is asked again.
_AGAIN = 10.0
#: Seconds until a cluster that was too large is looked at again.
_LATER = 3600.0
#: Who asks, in the references of our questions.
_ASKER = "standing"


@dataclass(slots=True)
class _Round:
    """The questions of one version of the CIB."""

    cib: etree._Element
    basis: Basis
    running: dict[int, frozenset[str]]  #: what each node runs alone
    left: list[int]  #: nodes whose loss is still to be computed
    asked_at: float = 0.0
    reference: str = ""
    until: int = 0  #: when the first answer expires


class FailoverPlanner:
    """Makes standing orders while this node is DC."""

    def __init__(self, context: Context, te: TransitionEngine) -> None:
        self.ctx = context
        self.te = te
        self._round: _Round | None = None
        self._rested = 0.0  #: when the next round may begin
        self._paid = 0.0  #: when all that was computed will have been no more than the share
        self._last: tuple[Basis, int] | None = None  #: of the last whole round, and until when it holds

    def settle(self) -> None:
        """The DC has nothing to do but to wait, or the CIB or the leases have changed while it had not."""
        self._round = None
        if self._waits:
            due = max(self._rested, self._paid - _SAVED / _SHARE)
            quiet = _QUIET if self.ctx.state is State.IDLE else _LULL
            self.ctx.emit(SetTimer(QUIET_TIMER, max(quiet, due - self.ctx.now)))

    @property
    def _waits(self) -> bool:
        return self.ctx.state in (State.IDLE, State.TE)

    @property
    def _is_useful(self) -> bool:
        """Is there time for it, and somebody who would carry out orders? While the CIB is read others may be lost."""
        peers = self.ctx.peers
        several = len(peers.active()) > 1 and peers.all_take_orders()
        return several and self.ctx.leases and self._waits

    def stop(self) -> None:
        """There is something to decide."""
        self._round = None
        self.ctx.emit(CancelTimer(QUIET_TIMER))

    def quiet(self) -> None:
        """Nothing has changed for a moment."""
        if self._is_useful:
            self.ctx.cib("cib_query", None, None, 0, self._read)

    def _read(self, rc: int, root: etree._Element | None) -> None:
        if rc or root is None or not self._is_useful or self._round is not None:
            return
        basis = Basis.of(self.ctx.peers, str(CibVersion.of(root)))
        if self._last is not None and self._last[0] == basis and not is_over(self._last[1], self.ctx.epoch):
            return
        self.ctx.questions.learn(root)
        if (size := histories(root)) > MOST:
            self.ctx.log("info", f"no standing orders: {size} histories are too many")
            self._rested = self.ctx.now + _LATER
            return
        cib = taken_out(root)
        running = alone(cib)
        if depends_on_dc(cib):
            running.pop(self.ctx.node_id, None)
        covered = self.ctx.questions.covered
        left = sorted(basis.controllers & set(running), key=lambda node: (running[node].isdisjoint(covered), node))
        self._round = _Round(cib, basis, running, left)
        self._ask_next()

    def _ask_next(self) -> None:
        """Ask for the loss of the next node that runs something."""
        current = self._round
        if current is None:
            return
        while current.left:
            lost = current.left[0]
            dc = self.ctx.node_id if lost != self.ctx.node_id else min(current.basis.controllers - {lost})
            question = after_loss(current.cib, lost, dc)
            self.ctx.questions.ease(question, {lost})
            if worth_asking(question):
                current.asked_at = self.ctx.now
                current.reference = self.ctx.reference("pe_calc", _ASKER)
                self.ctx.emit(InvokeScheduler(current.reference, question, unhurried=True))
                return
            current.left.pop(0)
        self._round, self._last = None, (current.basis, current.until)

    def answered(self, reference: str, element: etree._Element | None) -> bool:
        """The scheduler's answer; False when it is none to a question of ours."""
        current = self._round
        if current is None or reference != current.reference:
            return reference.startswith(f"pe_calc-{_ASKER}-")
        cost = self.ctx.now - current.asked_at
        self._paid = max(self._paid, self.ctx.now) + cost / _SHARE
        if element is None or cost > _LONGEST:
            self.ctx.log("info", f"no standing orders yet: the scheduler is busy ({cost:.1f} s)")
            self._rested = self.ctx.now + _AGAIN
            self.settle()
            return True
        lost = current.left.pop(0)
        try:
            graph = unpack(element)
        except GraphError as error:
            self.ctx.log("error", f"unusable transition graph for the loss of node {lost}: {error}")
            self._round = None
            return True
        if graph.recheck_by:
            current.until = min(current.until or graph.recheck_by, graph.recheck_by)
        if orders := orders_of(graph, current.running[lost], unsteady(current.cib, self.te.graph.pending())):
            self._tell(current.basis, lost, Plan(orders, graph.recheck_by))
        self._ask_next()
        return True

    def _tell(self, basis: Basis, lost: int, plan: Plan) -> None:
        """All nodes hear the same, at the same place in the order of the ring."""
        peer = self.ctx.peers.by_id(str(lost))
        name = peer.name if peer else f"node {lost}"
        starts = f"{len(plan.orders)} starts, for version {basis.version} of the CIB"
        self.ctx.log("info", f"planned for a loss of {name}: {starts}")
        orders = StandingOrders(basis, {lost: plan})
        self.ctx.send(self.ctx.request(TASK, "dc", "crmd", payload=orders.element(), origin="standing"))
