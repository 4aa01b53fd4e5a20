"""Precomputes on the DC which resources to start if a node is lost, and broadcasts these failover plans.

Planning runs while the DC is idle or a transition waits for a slow action. It is skipped if fencing leases are off or
all resources require fencing.

A node may be lost soon after a CIB change, so each plan is sent as soon as it is ready. Nodes whose resources can fail
over on lease expiry are planned first.

Planning gets a limited share of the scheduler's time, in case the CIB changes constantly. Unused time accumulates to
cover bursts of changes.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.document import move_to_new_document
from hashell.model.cib.version import CibVersion
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import InvokeScheduler
from hashell.stack.crmd.failover.plan_scope import MAX_HISTORIES, count_histories, remove_unrelated_resources
from hashell.stack.crmd.failover.plans import Basis, FailoverPlans, Plan, extract_planned_starts, has_expired
from hashell.stack.crmd.failover.scheduler_input import (
    depends_on_dc,
    find_exclusive_resources,
    find_unsafe_starts,
    is_worth_planning,
    simulate_node_loss,
)
from hashell.stack.crmd.graph.transition import GraphError, unpack
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.effects import CancelTimer, SetTimer

QUIET_TIMER = "quiet"
TASK = "standing_orders"
# Seconds without a change before planning starts. Planning would delay a transition that follows immediately.
_QUIET = 0.1
# The same delay during a transition, when more changes are expected.
_LULL = 1.0
# Share of the scheduler's time available for planning, and the most seconds that can accumulate.
_SHARE = 0.01
_SAVED = 5.0
# Estimated seconds to read one resource history. A large CIB is expensive even if it yields no scheduler request.
_READ_COST = 2e-5
# Maximum seconds per plan, because a real transition may have to wait for it.
_LONGEST = 2.0
# Seconds before retrying a busy scheduler.
_RETRY_DELAY = 10.0
# Seconds before rechecking a cluster that was too large for planning.
_LATER = 3600.0
# Sender name in the references of our scheduler requests.
_ASKER = "standing"


@dataclass(slots=True)
class _Round:
    """The DC's progress in precomputing, for one CIB version, a failover plan for the loss of each node."""

    cib: etree._Element
    basis: Basis
    running: dict[int, frozenset[str]]  # by node, the resources that run only there
    left: list[int]  #: nodes whose loss is still to be computed
    asked_at: float = 0.0
    reference: str = ""
    until: int = 0  # when the earliest plan expires


class FailoverPlanner:
    """Precomputes failover plans while this node is DC."""

    def __init__(self, context: Context, te: TransitionEngine) -> None:
        self.ctx = context
        self.te = te
        self._round: _Round | None = None
        self._rested = 0.0  #: when the next round may begin
        self._paid = 0.0  # when the time spent will be back within the budget
        self._last: tuple[Basis, int] | None = None  # basis and expiry of the last complete round

    def settle(self) -> None:
        """Restart the timer for recomputing failover plans.

        Called when the DC becomes idle or waits for an action, and when the CIB or the fencing leases change.
        """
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
        """Whether the DC should compute failover plans now.

        The DC must be idle or waiting for an action to finish. Fencing leases must be enabled. At least one other node
        must be active, and all active nodes must support failover plans. Check this again after a CIB query, because
        the conditions may have changed.

        Plans computed during a fencing hold would use up the budget, and be outdated within seconds.
        """
        peers = self.ctx.peers
        several = len(peers.active()) > 1 and peers.all_support_plans()
        return several and self.ctx.leases and self._waits and not self.te.fencing_hold.is_active

    def stop(self) -> None:
        """Stop precomputing failover plans, because the DC has other work."""
        self._round = None
        self.ctx.emit(CancelTimer(QUIET_TIMER))

    def start_planning(self) -> None:
        """Start computing failover plans once the delay after the last cluster change has passed."""
        if self._is_useful:
            self.ctx.cib("cib_query", None, None, 0, self._read)

    def _read(self, rc: int, root: etree._Element | None) -> None:
        if rc or root is None or not self._is_useful or self._round is not None:
            return
        basis = Basis.of(self.ctx.peers, str(CibVersion.of(root)))
        if self._last is not None and self._last[0] == basis and not has_expired(self._last[1], self.ctx.epoch):
            return
        self._charge(count_histories(root) * _READ_COST)
        self.ctx.input_preparer.analyse_configuration(root)
        remove_unrelated_resources(root, self.ctx.input_preparer.covered)
        if (size := count_histories(root)) > MAX_HISTORIES:
            self.ctx.log(
                "info",
                f"not precomputing failover plans: the cluster is too large "
                f"({size} resource histories can affect a failover, limit {MAX_HISTORIES})",
            )
            self._rested = self.ctx.now + _LATER
            return
        cib = move_to_new_document(root)
        running = find_exclusive_resources(cib)
        if depends_on_dc(cib):
            running.pop(self.ctx.node_id, None)
        covered = self.ctx.input_preparer.covered
        left = sorted(basis.controllers & set(running), key=lambda node: (running[node].isdisjoint(covered), node))
        self._round = _Round(cib, basis, running, left)
        self._ask_next()

    def _charge(self, seconds: float) -> None:
        """Deduct time spent on planning from the budget."""
        self._paid = max(self._paid, self.ctx.now) + seconds / _SHARE

    def _ask_next(self) -> None:
        """Ask the scheduler to simulate the failure of the next node that still needs a failover plan."""
        current = self._round
        if current is None:
            return
        while current.left:
            lost = current.left[0]
            dc = self.ctx.node_id if lost != self.ctx.node_id else min(current.basis.controllers - {lost})
            question = simulate_node_loss(current.cib, lost, dc)
            self.ctx.input_preparer.ease(question, {lost})
            if is_worth_planning(question):
                current.asked_at = self.ctx.now
                current.reference = self.ctx.reference("pe_calc", _ASKER)
                self.ctx.emit(InvokeScheduler(current.reference, question, unhurried=True))
                return
            current.left.pop(0)
        self._round, self._last = None, (current.basis, current.until)

    def handle_scheduler_reply(self, reference: str, element: etree._Element | None) -> bool:
        """Broadcast one node's failover plan from the scheduler's reply, and start planning for the next node.

        Return False if the reply belongs to another component's request.
        """
        current = self._round
        if current is None or reference != current.reference:
            return reference.startswith(f"pe_calc-{_ASKER}-")
        cost = self.ctx.now - current.asked_at
        self._charge(cost)
        if element is None or cost > _LONGEST:
            self.ctx.log("info", f"failover planning postponed: the scheduler is busy (its reply took {cost:.1f} s)")
            self._rested = self.ctx.now + _RETRY_DELAY
            self.settle()
            return True
        lost = current.left.pop(0)
        try:
            graph = unpack(element)
        except GraphError as error:
            self.ctx.log(
                "error",
                f"cannot precompute a failover plan for the loss of node {lost}: unusable transition graph: {error}",
            )
            self._round = None
            return True
        if graph.recheck_by:
            current.until = min(current.until or graph.recheck_by, graph.recheck_by)
        if orders := extract_planned_starts(
            graph, current.running[lost], find_unsafe_starts(current.cib, self.te.in_flight)
        ):
            self._broadcast_plan(current.basis, lost, Plan(orders, graph.recheck_by))
        self._ask_next()
        return True

    def _broadcast_plan(self, basis: Basis, lost: int, plan: Plan) -> None:
        """Broadcast a failover plan, which all nodes receive at the same point in the total message order."""
        peer = self.ctx.peers.by_id(str(lost))
        name = peer.name if peer else f"node {lost}"
        starts = f"{len(plan.orders)} starts, for version {basis.version} of the CIB"
        self.ctx.log("info", f"precomputed the failover plan for {name}: {starts}")
        orders = FailoverPlans(basis, {lost: plan})
        self.ctx.send(self.ctx.request(TASK, "dc", "crmd", payload=orders.element(), origin="standing"))
