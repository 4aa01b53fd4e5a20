"""Fails over a lost node's resources without waiting for a slow transition to finish.

A new transition must wait for the running one, in which a database may take minutes to start. If no failover plan was
precomputed, the DC computes one now for the resources that ran only on the lost node. Nodes run the plan on receipt.
They need not check its CIB version, because it comes from the current DC, as transition actions do.
"""

from __future__ import annotations

from dataclasses import dataclass

from lxml import etree

from hashell.model.cib.document import move_to_new_document
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import InvokeScheduler
from hashell.stack.crmd.failover.plan_scope import MAX_HISTORIES, count_histories, remove_unrelated_resources
from hashell.stack.crmd.failover.planner import TASK
from hashell.stack.crmd.failover.plans import Basis, FailoverPlans, Plan, extract_planned_starts
from hashell.stack.crmd.failover.runner import FailoverRunner
from hashell.stack.crmd.failover.scheduler_input import (
    find_exclusive_resources,
    find_unsafe_starts,
    is_worth_planning,
    simulate_node_loss,
)
from hashell.stack.crmd.graph.in_flight import SentAction
from hashell.stack.crmd.graph.transition import GraphError, unpack
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.effects import SetTimer

BELATED_TIMER = "belated"
# Seconds to let the transition finish first, as most do. Our scheduler run would delay the next transition.
_PLANNING_DELAY = 0.05
# Seconds before retrying a busy scheduler.
_RETRY_DELAY = 0.5
_ASKER = "belated"


@dataclass(frozen=True, slots=True)
class _PlanRequest:
    reference: str
    lost: int
    basis: Basis
    running: frozenset[str]  # resources that ran only on the lost node
    barred: set[tuple[str, str]]


class LatePlanner:
    """Plans a lost node's failover on the DC, so that recovery need not wait for the running transition."""

    def __init__(self, context: Context, te: TransitionEngine, standing: FailoverRunner) -> None:
        self.ctx = context
        self.te = te
        self.standing = standing
        self._asked: _PlanRequest | None = None

    def look(self) -> None:
        """Schedule failover planning for a lost node whose recovery is delayed by the current transition.

        Called after a membership or configuration change. Any plan still being computed is abandoned.
        """
        self._asked = None
        if self._find_lost_node() is not None:
            self.ctx.emit(SetTimer(BELATED_TIMER, _PLANNING_DELAY))

    def _find_lost_node(self) -> int | None:
        """Return the id of a lost node whose resources could fail over if no transition were running, or None.

        The partition must have quorum, and the node's fencing lease must have expired.
        """
        waits = self.ctx.state is State.TE and not self.te.graph.complete
        lost = self.standing.unserved
        may = self.ctx.have_quorum and not self.ctx.membership_check and lost in self.ctx.expired_lease_node_ids
        return lost if waits and may else None

    def start_planning(self) -> None:
        """Start planning the failover of a lost node's resources without waiting for the current transition.

        Called when the planning timer expires. Does nothing if the transition no longer delays that failover.
        """
        if self._find_lost_node() is not None:
            self.ctx.cib("cib_query", None, None, 0, self._read)

    def _read(self, rc: int, root: etree._Element | None) -> None:
        lost = self._find_lost_node()
        if rc or root is None or lost is None:
            return
        self.ctx.input_preparer.analyse_configuration(root)
        remove_unrelated_resources(root, self.ctx.input_preparer.covered, {lost})
        if count_histories(root) > MAX_HISTORIES:
            return
        cib = move_to_new_document(root)
        running = find_exclusive_resources(cib).get(lost, frozenset())
        question = simulate_node_loss(cib, lost, self.ctx.node_id)
        self.ctx.input_preparer.ease(question, {lost})
        if running and is_worth_planning(question):
            reference = self.ctx.reference("pe_calc", _ASKER)
            barred = find_unsafe_starts(cib, self.te.in_flight)
            barred |= self.te.in_flight.find_conflicting_starts(self.ctx.peers.active_names(), self.ctx.now)
            self._asked = _PlanRequest(reference, lost, Basis.of(self.ctx.peers, reference), running, barred)
            self.ctx.emit(InvokeScheduler(reference, question, unhurried=True))

    def handle_scheduler_reply(self, reference: str, element: etree._Element | None) -> bool:
        """Build a failover plan for a lost node from the scheduler's reply, and broadcast it.

        Return False if the reply belongs to another component's request.
        """
        asked = self._asked
        if asked is None or reference != asked.reference:
            return reference.startswith(f"pe_calc-{_ASKER}-")
        self._asked = None
        if (
            element is None
            or self._find_lost_node() != asked.lost
            or Basis.of(self.ctx.peers, reference) != asked.basis
        ):
            self.ctx.emit(SetTimer(BELATED_TIMER, _RETRY_DELAY))
            return True
        try:
            graph = unpack(element)
        except GraphError as error:
            self.ctx.log(
                "error",
                f"cannot compute a failover plan for the loss of node {asked.lost}: unusable transition graph: {error}",
            )
            return True
        busy = {sent.resource for sent in self.te.in_flight[SentAction].values()}
        if orders := extract_planned_starts(graph, asked.running - busy, asked.barred):
            losses = {asked.lost: Plan(orders)}
            sent = FailoverPlans(asked.basis, losses, belated=True, ring_id=self.ctx.ring_id).element()
            # The scheduler may run before the broadcast returns.
            self.standing.presume_started(FailoverPlans.read(sent))
            self.ctx.send(self.ctx.request(TASK, "dc", "crmd", payload=sent, origin="standing"))
        return True
