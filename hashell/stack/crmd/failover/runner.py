"""What a node does when the ring tells the loss of another one: its own part of the standing orders, or nothing.

Several tell the loss: the ring its new members and that the lost one is silent, the group of the controllers that one
is missing, and the CIB manager at which version it saw the node leave. The last of them decides. Orders for anything
else than what they say together are not carried out.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.events import EventId
from hashell.model.operation import Operation
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.local import LocalExecutor
from hashell.stack.crmd.failover.plans import TOGETHER, Basis, Order, Plan, StandingOrders, is_over
from hashell.stack.crmd.failover.presumed_starts import PresumedStarts
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.transition.graph import Transition
from hashell.stack.wire.pacemaker.envelope import payload

_BARRED = frozenset({State.STA, State.REC, State.REL, State.STO, State.TER, State.HLT})


@dataclass(slots=True)
class _Loss:
    """A node that left the ring, at a version of the CIB."""

    node_id: int
    version: str
    at: float  #: of the first news
    expected: bool = False  #: its orders are among the expected starts
    acted: bool = False


class FailoverRunner:
    """The orders that this node has heard, and those that it carries out."""

    def __init__(self, context: Context, lrm: LocalExecutor, job_limit: int) -> None:
        self.ctx = context
        self.lrm = lrm
        self._limit = job_limit  #: how many starts at once
        self._known: StandingOrders | None = None
        self._loss: _Loss | None = None
        self._passed_on = False  #: since those were heard, the DC has ordered something here
        self.expected = PresumedStarts(context)
        #: The node that was lost last, until orders or a transition count on its silence.
        self.unserved: int | None = None
        self._ring_changed = 0.0
        self._leases_told = False  #: since then
        self._waiting: list[Order] = []
        self._begun: dict[str, int] = {}  #: the order of each resource that is being started
        self._done: set[int] = set()

    def told(self, message: etree._Element) -> None:
        """Our DC has new orders for us."""
        element = payload(message)
        if element is None or not self.ctx.dc or message.get("src", "").lower() != self.ctx.dc.lower():
            return
        orders = StandingOrders.read(element)
        if not orders.belated:
            self._known, self._passed_on = orders.added_to(self._known), False
            self.look()
            return
        self.count_on(orders)
        fits = orders.ring_id == self.ctx.ring_id and Basis.of(self.ctx.peers, orders.basis.version) == orders.basis
        if fits and self.ctx.have_quorum:
            for node_id, plan in orders.losses.items():
                self._carry_out(node_id, plan)

    def count_on(self, belated: StandingOrders) -> None:
        """Take these for begun, whatever was planned before: each node that becomes DC has to."""
        self._known = self._loss = self.unserved = None
        for node_id, plan in belated.losses.items():
            self.expected.add(node_id, plan.orders, due=True)

    # -- the loss --------------------------------------------------------------------------------------------

    def left_at(self, node_ids: list[int], version: str) -> None:
        """The CIB manager saw these nodes leave the ring when it had this version. It may have hung since."""
        self._waiting, self._loss, self.unserved = [], None, None
        if len(node_ids) == 1:
            peer = self.ctx.peers.by_id(str(node_ids[0]))
            at = self.ctx.now if peer is None or peer.member else self._ring_changed
            self._loss, self.unserved = _Loss(node_ids[0], version, at), node_ids[0]
        if self._loss and self._known and self._known.basis.version != version:
            self.ctx.log(
                "info", f"standing orders are for version {self._known.basis.version} of the CIB, not {version}"
            )
        self.look()

    def ring_changed(self) -> None:
        """The ring has new members; it will say which of the lost ones are silent."""
        self._ring_changed, self._leases_told = self.ctx.now, False
        self.look()

    def leases_told(self) -> None:
        """It has said what it knows."""
        self._leases_told = True
        self.look()

    def look(self) -> None:
        """Something was told of the members: see whether it is the loss for which there are orders."""
        loss, plan = self._loss, self._plan()
        if loss is not None and plan is not None and not loss.expected:
            loss.expected = True
            self.expected.add(loss.node_id, plan.orders)
        self.expected.look()
        if loss is None or plan is None or not self._is_open(loss) or not self._fits(loss, plan):
            return
        if loss.node_id in self.ctx.silent:  # else the ring may say so in a moment
            loss.acted, self.unserved = True, None
            self._carry_out(loss.node_id, plan)

    def _plan(self) -> Plan | None:
        """What was ordered for the last loss, at the version at which it came."""
        loss, known = self._loss, self._known
        if loss is None or known is None or known.basis.version != loss.version:
            return None
        return known.losses.get(loss.node_id)

    def _is_open(self, loss: _Loss) -> bool:
        """May this node still begin by itself?"""
        return not (loss.acted or self._passed_on) and self.ctx.now - loss.at <= TOGETHER

    def _fits(self, loss: _Loss, plan: Plan) -> bool:
        """Is this what the orders were made for, and has everybody told it?"""
        if self._known is None or is_over(plan.until, self.ctx.epoch) or not self.ctx.have_quorum:
            return False
        basis, peers, gone = self._known.basis, self.ctx.peers.all(), {loss.node_id}
        ring = {peer.node_id for peer in peers if peer.member}
        # Orders come in the group of the controllers: when it has told the loss, all have heard the same ones.
        controllers = {peer.node_id for peer in peers if peer.online}
        return ring == basis.ring - gone and controllers == basis.controllers - gone

    @property
    def undecided(self) -> bool:
        """There may be orders for a loss, but not everybody has told it: that is a matter of milliseconds."""
        loss = self._loss
        return loss is not None and self._plan() is not None and self._is_open(loss) and not self._leases_told

    # -- carrying out ----------------------------------------------------------------------------------------

    def _carry_out(self, node_id: int, plan: Plan) -> None:
        own = [order for order in plan.orders if order.node.lower() == self.ctx.name.lower()]
        if not own:
            return
        if self.ctx.held or self.ctx.shutting_down or self.ctx.state in _BARRED:
            self.ctx.log("notice", f"standing orders are not carried out in {self.ctx.state}")
            return
        peer = self.ctx.peers.by_id(str(node_id))
        names = ", ".join(order.resource for order in own)
        lost = peer.name if peer else f"node {node_id}"
        event = EventId.FAILOVER_STARTED.create(node=lost, resources=" ".join(order.resource for order in own))
        self.ctx.log("notice", f"standing orders for the loss of {lost}: {self.ctx.name} starts {names}", event)
        self._waiting, self._begun, self._done = own, {}, set()
        self._begin_next()

    def _begin_next(self) -> None:
        """Begin what waits for nothing any more, and no more at once than this node may do."""
        for order in list(self._waiting):
            if order.after <= self._done and len(self._begun) < self._limit:
                self._waiting.remove(order)
                if self.lrm.begin_by_standing_order(order.request):
                    self._begun[order.resource] = order.id

    def finished(self, done: Operation) -> None:
        """An operation has ended; a start that failed is for the DC, with all that should have followed."""
        order = self._begun.pop(done.resource, None) if done.action == "start" else None
        if order is None:
            return
        if done.failed:
            self._waiting = []
        else:
            self._done.add(order)
            self._begin_next()

    def reconfigured(self) -> None:
        """What has not begun may not be wanted any more."""
        self._waiting = []

    def end(self) -> None:
        """The DC decides here: what has not begun is done when it says so, also if the loss is heard of only later."""
        self._waiting, self._passed_on = [], True

    def joined(self) -> None:
        """The DC will be told now what runs here."""
        self.end()
        self.expected.joined()

    def decided(self, transition: Transition) -> set[str]:
        """We are DC, and this transition begins. Returns the nodes that have to tell anew what they do."""
        if self.unserved in self.ctx.counted_silent:
            self.unserved = None
        return self.expected.decided(transition)
