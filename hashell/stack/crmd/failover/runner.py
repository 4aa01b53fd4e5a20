"""Runs this node's part of a precomputed failover plan when another node is lost.

Three sources report a loss. The membership daemon reports the new members and the expiry of the lost node's fencing
lease. The process group reports that the node's controller is gone. The CIB manager reports the CIB version at which
the node left. The plan runs once all reports have arrived, and only if it was computed for exactly that situation.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.events import EventId
from hashell.model.operation import Operation
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.local_executor import LocalExecutor
from hashell.stack.crmd.failover.plans import LOSS_WINDOW, Basis, FailoverPlans, Plan, PlannedStart, has_expired
from hashell.stack.crmd.failover.presumed_starts import PresumedStarts
from hashell.stack.crmd.graph.in_flight import InFlightTable
from hashell.stack.crmd.graph.transition import Transition
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.throttle import LoadReporter
from hashell.stack.wire.pacemaker.envelope import payload

_BARRED = frozenset({State.STA, State.REC, State.REL, State.STO, State.TER, State.HLT})


@dataclass(slots=True)
class _Loss:
    """A record of a lost node, including the CIB version that was current when the node left the membership."""

    node_id: int
    version: str
    at: float  # time of the first notification
    expected: bool = False  # its planned starts were added to the presumed starts
    acted: bool = False


class FailoverRunner:
    """Stores the failover plans received from the DC, and runs this node's starts."""

    def __init__(self, context: Context, lrm: LocalExecutor, in_flight: InFlightTable, load: LoadReporter) -> None:
        self.ctx = context
        self.lrm = lrm
        self._load = load
        self._known: FailoverPlans | None = None
        self._loss: _Loss | None = None
        self._passed_on = False  # the DC has requested an action here since the plans arrived
        self.expected = PresumedStarts(context, in_flight)
        # The last lost node, until a plan or transition acts on its lease expiry.
        self.unserved: int | None = None
        self._ring_changed = 0.0
        self._leases_told = False  # the lease state was reported since the membership changed
        self._waiting: list[PlannedStart] = []
        self._begun: dict[str, int] = {}  # plan step id of each resource being started
        self._done: set[int] = set()

    def told(self, message: etree._Element) -> None:
        """Store failover plans received from the DC, or run them at once if they are for a node already lost."""
        element = payload(message)
        if element is None or not self.ctx.dc or message.get("src", "").lower() != self.ctx.dc.lower():
            return
        orders = FailoverPlans.read(element)
        if not orders.belated:
            self._known, self._passed_on = orders.added_to(self._known), False
            self.look()
            return
        self.presume_started(orders)
        fits = orders.ring_id == self.ctx.ring_id and Basis.of(self.ctx.peers, orders.basis.version) == orders.basis
        if fits and self.ctx.have_quorum:
            for node_id, plan in orders.losses.items():
                self._carry_out(node_id, plan)

    def presume_started(self, belated: FailoverPlans) -> None:
        """Record the resource starts in a failover plan as under way, although the CIB does not show them yet.

        `belated` holds the plan that the DC computed after a node was lost. Plans computed earlier are discarded. Every
        node that may become DC must track these starts.
        """
        self._known = self._loss = self.unserved = None
        for node_id, plan in belated.losses.items():
            self.expected.add(node_id, plan.orders, due=True)

    # -- the loss --------------------------------------------------------------------------------------------

    def record_loss(self, node_ids: list[int], version: str) -> None:
        """Record that nodes have left the cluster, and run the precomputed failover plan if one applies.

        `version` is the CIB version at the time of the loss, which the plan must match. No plan applies if several
        nodes left at once. A hung CIB manager can delay this call, so the loss is dated from the membership change.
        """
        self._waiting, self._loss, self.unserved = [], None, None
        if len(node_ids) == 1:
            peer = self.ctx.peers.by_id(str(node_ids[0]))
            at = self.ctx.now if peer is None or peer.member else self._ring_changed
            self._loss, self.unserved = _Loss(node_ids[0], version, at), node_ids[0]
        if self._loss and self._known and self._known.basis.version != version:
            self.ctx.log(
                "info",
                f"the precomputed failover plans are outdated: they are for CIB version {self._known.basis.version}, "
                f"but the CIB is at version {version}",
            )
        self.look()

    def ring_changed(self) -> None:
        """Record a membership change, and recheck whether a precomputed failover plan can run.

        The fencing lease states of the new membership count as unknown until the membership daemon reports them.
        """
        self._ring_changed, self._leases_told = self.ctx.now, False
        self.look()

    def note_lease_state(self) -> None:
        """Record that the fencing lease state has arrived after a membership change.

        A precomputed failover plan that was waiting only for this state now runs.
        """
        self._leases_told = True
        self.look()

    def look(self) -> None:
        """Run the failover plan for the most recently lost node, if it is valid and the node's lease has expired."""
        loss, plan = self._loss, self._plan()
        if loss is not None and plan is not None and not loss.expected:
            loss.expected = True
            self.expected.add(loss.node_id, plan.orders)
        self.expected.look()
        if loss is None or plan is None or not self._is_open(loss) or not self._fits(loss, plan):
            return
        if loss.node_id in self.ctx.expired_leases:  # otherwise the expiry may be reported shortly
            loss.acted, self.unserved = True, None
            self._carry_out(loss.node_id, plan)

    def _plan(self) -> Plan | None:
        """Return the precomputed failover plan for the most recently lost node, or None.

        A plan is valid only if it was computed from the CIB version that was current when the node was lost.
        """
        loss, known = self._loss, self._known
        if loss is None or known is None or known.basis.version != loss.version:
            return None
        return known.losses.get(loss.node_id)

    def _is_open(self, loss: _Loss) -> bool:
        """Return whether this node may still take over a lost node's resources using the precomputed plan.

        The plan runs at most once, within `LOSS_WINDOW` seconds of the loss. It no longer applies if the DC has
        requested an action on this node since sending the plan.
        """
        return not (loss.acted or self._passed_on) and self.ctx.now - loss.at <= LOSS_WINDOW

    def _fits(self, loss: _Loss, plan: Plan) -> bool:
        """Return whether a precomputed failover plan is still valid for the loss of a node.

        The plan must not have expired, and the partition must have quorum. Apart from the lost node, the cluster
        members and active controllers must be the same as when the plan was computed.
        """
        if self._known is None or has_expired(plan.until, self.ctx.epoch) or not self.ctx.have_quorum:
            return False
        basis, peers, gone = self._known.basis, self.ctx.peers.all(), {loss.node_id}
        ring = {peer.node_id for peer in peers if peer.member}
        # Plans travel through the process group, so once it reports the loss, all nodes have the same ones.
        controllers = {peer.node_id for peer in peers if peer.online}
        return ring == basis.ring - gone and controllers == basis.controllers - gone

    @property
    def undecided(self) -> bool:
        """Whether a failover plan is waiting to learn if the lost node's fencing lease has expired.

        The wait takes milliseconds.
        """
        loss = self._loss
        return loss is not None and self._plan() is not None and self._is_open(loss) and not self._leases_told

    # -- execution -------------------------------------------------------------------------------------------

    def _carry_out(self, node_id: int, plan: Plan) -> None:
        own = [order for order in plan.orders if order.node.lower() == self.ctx.name.lower()]
        if not own:
            return
        if self.ctx.membership_check or self.ctx.shutting_down or self.ctx.state in _BARRED:
            self.ctx.log("notice", f"not running the failover plan in controller state {self.ctx.state}")
            return
        peer = self.ctx.peers.by_id(str(node_id))
        names = ", ".join(order.resource for order in own)
        lost = peer.name if peer else f"node {node_id}"
        event = EventId.FAILOVER_STARTED.create(node=lost, resources=" ".join(order.resource for order in own))
        self.ctx.log("notice", f"failover plan for the loss of {lost}: {self.ctx.name} starts {names}", event)
        self._waiting, self._begun, self._done = own, {}, set()
        self._begin_next()

    def _begin_next(self) -> None:
        """Start the failover plan's resources whose dependencies are running, up to the node's parallel job limit."""
        for order in list(self._waiting):
            if order.after <= self._done and len(self._begun) < self._load.limit:
                self._waiting.remove(order)
                if self.lrm.start_from_failover_plan(order.request):
                    self._begun[order.resource] = order.id

    def finished(self, done: Operation) -> None:
        """Continue a failover plan after a resource has started; if the start failed, leave recovery to the DC."""
        order = self._begun.pop(done.resource, None) if done.action == "start" else None
        if order is None:
            return
        if done.failed:
            self._waiting = []
        else:
            self._done.add(order)
            self._begin_next()

    def reconfigured(self) -> None:
        """Cancel queued starts from the precomputed failover plan, which a configuration change has made outdated."""
        self._waiting = []

    def end(self) -> None:
        """Stop starting resources from precomputed failover plans, and leave recovery to the DC.

        This also applies to a node that is already lost, but whose loss has not been reported to this controller yet.
        """
        self._waiting, self._passed_on = [], True

    def joined(self) -> None:
        """Stop starting resources from precomputed failover plans, because this node is joining a DC.

        The node is about to report its operation history, and the DC takes over recovery from there.
        """
        self.end()
        self.expected.joined()

    def reconcile_with_transition(self, transition: Transition) -> set[str]:
        """Return the nodes that must rejoin the DC so that it learns which resources they started in a failover.

        The scheduler assumes that nodes have started the resources in a precomputed failover plan. An action on such a
        resource and node would reveal whether that is true. If the new transition has no such action, the node must
        rejoin to report its operation history.
        """
        if self.unserved in self.ctx.expired_lease_node_ids:
            self.unserved = None
        return self.expected.reconcile_with_transition(transition)
