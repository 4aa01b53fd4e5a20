"""What a node does when the ring tells the loss of another one: its own part of the standing orders, or nothing.

Several tell the loss: the ring its new members and that the lost one is silent, the group of the controllers that one
is missing, and the CIB manager at which version it saw the node leave. The last of them decides. Orders for anything
else than what they say together are not carried out.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.operation import Operation
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.ownnode import LocalExecutor
from hashell.stack.crmd.standing.orders import Basis, Order, StandingOrders, is_over
from hashell.stack.crmd.standing.question import mark_started
from hashell.stack.wire.pacemaker.envelope import payload

#: Seconds within which all news of one loss come; what comes later belongs to something else.
_TOGETHER = 1.0
#: Seconds after which whoever has carried out an order has said so in the CIB.
_RECORDED = 5.0
_BARRED = frozenset({State.STA, State.REC, State.REL, State.STO, State.TER, State.HLT})


@dataclass(slots=True)
class _Loss:
    """A node that left the ring; `orders` are what is done about it."""

    node_id: int
    version: str
    at: float
    orders: tuple[Order, ...] = ()
    passed_on: bool = False  #: to the DC: this node begins nothing by itself any more


class StandingOrdersOfNode:
    """The orders that this node has heard, and those that it carries out."""

    def __init__(self, context: Context, lrm: LocalExecutor, job_limit: int) -> None:
        self.ctx = context
        self.lrm = lrm
        self._limit = job_limit  #: how many starts at once
        self._known: StandingOrders | None = None
        self._loss: _Loss | None = None
        #: The node that was lost last, until orders or a transition count on its silence.
        self.unserved: int | None = None
        self._leases_told = False  #: since the ring has changed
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
            self._known = orders.added_to(self._known)
            return
        loss = self.count_on(orders)
        if loss and self.ctx.have_quorum and Basis.of(self.ctx.peers, orders.basis.version) == orders.basis:
            self._carry_out(loss)

    def count_on(self, belated: StandingOrders) -> _Loss | None:
        """Take these for begun, whatever was planned before: each node that becomes DC has to."""
        self._known = self._loss = self.unserved = None
        for node_id, plan in belated.losses.items():
            self._loss = _Loss(node_id, belated.basis.version, self.ctx.now, plan.orders)
        return self._loss

    # -- the loss --------------------------------------------------------------------------------------------

    def left_at(self, node_ids: list[int], version: str) -> None:
        """The CIB manager saw these nodes leave the ring when it had this version."""
        self.end()
        self._loss = _Loss(node_ids[0], version, self.ctx.now) if len(node_ids) == 1 else None
        self.unserved = self._loss.node_id if self._loss else None
        self.look()

    def ring_changed(self) -> None:
        """The ring has new members; it will say which of the lost ones are silent."""
        self._leases_told = False
        self.look()

    def leases_told(self) -> None:
        """It has said what it knows."""
        self._leases_told = True
        self.look()

    def look(self) -> None:
        """Something was told of the members: see whether it is the loss for which there are orders.

        Each ring daemon tells the silence by its own clock. Who hears it too late to act counts on the orders all the
        same, since others may have been in time.
        """
        loss, known = self._loss, self._known
        if loss is None or known is None or loss.orders or not self._fits(loss, known):
            return
        if loss.node_id in self.ctx.silent:  # else the ring may say so in a moment
            loss.orders, self.unserved = known.losses[loss.node_id].orders, None
            if not loss.passed_on and self.ctx.now - loss.at <= _TOGETHER:
                self._carry_out(loss)

    def _fits(self, loss: _Loss, known: StandingOrders) -> bool:
        """Is this what the orders were made for, and has everybody told it?"""
        peers = self.ctx.peers.all()
        if loss.node_id not in known.losses or self.ctx.now - loss.at > _RECORDED:
            return False
        basis = known.basis
        if basis.version != loss.version:
            self.ctx.log("info", f"standing orders are for version {basis.version} of the CIB, not {loss.version}")
            self._loss = None
            return False
        ring = {peer.node_id for peer in peers if peer.member}
        # Orders come in the group of the controllers: when it has told the loss, all have heard the same ones.
        controllers = {peer.node_id for peer in peers if peer.online}
        gone = {loss.node_id}
        if is_over(known.losses[loss.node_id].until, self.ctx.epoch) or not self.ctx.have_quorum:
            return False
        return ring == basis.ring - gone and controllers == basis.controllers - gone

    @property
    def undecided(self) -> bool:
        """There may be orders for a loss, but not everybody has told it: that is a matter of milliseconds."""
        loss, known = self._loss, self._known
        if loss is None or known is None or loss.orders or loss.passed_on or loss.node_id not in known.losses:
            return False
        return not self._leases_told and self.ctx.now - loss.at <= _TOGETHER

    # -- carrying out ----------------------------------------------------------------------------------------

    def _carry_out(self, loss: _Loss) -> None:
        own = [order for order in loss.orders if order.node.lower() == self.ctx.name.lower()]
        if not own:
            return
        if self.ctx.held or self.ctx.shutting_down or self.ctx.state in _BARRED:
            self.ctx.log("notice", f"standing orders are not carried out in {self.ctx.state}")
            return
        peer = self.ctx.peers.by_id(str(loss.node_id))
        names = ", ".join(order.resource for order in own)
        lost = peer.name if peer else f"node {loss.node_id}"
        self.ctx.log("notice", f"standing orders for the loss of {lost}: {self.ctx.name} starts {names}")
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
        """What has not begun may not be wanted any more. The loss is remembered: others may have begun their part."""
        self._waiting = []

    def end(self) -> None:
        """The DC decides, or will be told now what runs here: what has not begun is done when it says so."""
        self._waiting = []
        if self._loss is not None:
            self._loss.passed_on = True

    # -- the DC's question -----------------------------------------------------------------------------------

    def mark(self, cib: etree._Element) -> None:
        """Write into the next question which starts are under way elsewhere, as far as the CIB does not know yet.

        Else the scheduler might choose another node for them. Where one was not begun after all, it orders it there.
        """
        loss = self._loss
        if loss is None or self.ctx.now - loss.at > _RECORDED:
            return
        for order in loss.orders:
            peer = self.ctx.peers.get(order.node)
            if peer is not None and peer.active:
                mark_started(cib, peer.node_id, peer.name, order.request)

    def decided(self) -> None:
        """We are DC, and have a transition that counts with them; one from before they were begun does not."""
        if self.unserved in self.ctx.counted_silent:
            self.unserved = None
        if self._loss is not None and self._loss.orders:
            self._loss = None
