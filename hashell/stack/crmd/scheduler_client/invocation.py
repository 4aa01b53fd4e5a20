"""The scheduling pipeline: wait, prepare the input, run the scheduler, start the transition.

See docs/protocols/daemons.md 3.9.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import move_to_new_document
from hashell.model.faults import RECURRING
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.wait_reasons import WaitReason
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import InvokeScheduler
from hashell.stack.crmd.failover.runner import FailoverRunner
from hashell.stack.crmd.fencing.requests import Fencing
from hashell.stack.crmd.graph.transition import Completion, GraphError, Transition, unpack
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.membership.unwritten_attributes import UnwrittenAttributes
from hashell.stack.crmd.scheduler_client.attribute_usage import AttributeUsage
from hashell.stack.crmd.scheduler_client.failed_probes import FailedProbes
from hashell.stack.crmd.scheduler_client.orphan_bundles import Bundles
from hashell.stack.crmd.scheduler_client.passes import DcDraft, prepare_input
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine
from hashell.stack.effects import CancelTimer, SetTimer

RETRY_TIMER = "scheduler-retry"
#: Runs on the DC after it has gained quorum, while the controllers of the new members start.
QUORUM_TIMER = "quorum-gained"
_RETRY = 10.0
# Seconds for a crashed controller to return before its node, still a member, counts as failed. The supervisor restarts
# it at once, and waiting is better than fencing a node whose resources are healthy.
_RESTART_GRACE = 3.0
_BUSY_RETRY = 1.0


class Decision(NamedTuple):
    """The scheduler's result: the transition to execute, and optionally a hypothetical one for comparison.

    A node may join with resource operations still in progress. `second` is computed as if those resources were stopped
    or demoted. Actions that are missing from `second` depend on those operations and must wait for them.
    """

    transition: Transition
    second: Transition | None = None


class Delay(NamedTuple):
    """The reason why the next transition has not been computed yet."""

    reason: WaitReason
    retry: float = 0.0  #: seconds until the next attempt
    deadline: float | None = None  #: when the DC proceeds regardless; None if it cannot
    nodes: tuple[str, ...] = ()


class Scheduling:
    """Invokes the scheduler asynchronously, once the DC's own updates and all fencing results are in the CIB."""

    def __init__(self, context: Context, te: TransitionEngine, fencing: Fencing, standing: FailoverRunner) -> None:
        self.ctx = context
        self.standing = standing
        self.te = te
        self.fencing = fencing
        self.attribute_usage = AttributeUsage()  #: of the last scheduler input
        self._bundles = Bundles()
        self._failed_probes = FailedProbes()
        self._query = 0
        self._awaited = ""
        self._waiting = False
        self._first: Transition | None = None  # the next transition, during its second scheduler run
        self._asked_at = 0.0
        self._delay: Delay | None = None
        self.requested_at: float | None = None  #: since when a transition is needed

    def stop(self) -> None:
        """Discard any computation in progress, because this node is no longer the DC."""
        self._awaited, self._waiting = "", False
        self.requested_at = None
        self.ctx.unwritten = UnwrittenAttributes()
        self.ctx.emit(CancelTimer(RETRY_TIMER))

    def invoke(self) -> None:
        """Request a new transition, superseding any computation in progress.

        While a transition is running this has no effect: its completion invokes the scheduler again.
        """
        self._awaited, self._waiting = "", False
        if not self.te.graph.complete:
            return
        if self.requested_at is None:
            self.requested_at = self.ctx.now
        if delay := self._wait_for_updates():
            self._waiting = True
            self._postpone(delay)
        elif delay := self._wait_for_stability():
            self._postpone(delay)
        else:
            self.ctx.emit(CancelTimer(RETRY_TIMER))
            self._query = self.ctx.cib("cib_query", None, None, 0, self._schedule)

    def current_delay(self) -> Delay | None:
        """Return why the DC has no new transition yet, such as a pending CIB query or scheduler run.

        Return None if the DC is not waiting to compute one.
        """
        if self.ctx.state is not State.PE:
            return None
        if self._awaited:
            return Delay(WaitReason.SCHEDULER)
        if RETRY_TIMER in self.ctx.timers:
            return self._delay
        return Delay(WaitReason.CIB) if self._query in self.ctx.pending_cib else None

    def _wait_for_updates(self) -> Delay | None:
        """Return a reason to postpone the scheduler if CIB, fencing lease or fail count updates are pending."""
        if self._changes_pending() or self.fencing.unwritten:
            return Delay(WaitReason.CIB, _BUSY_RETRY)
        if self.standing.undecided:
            return self._pause(WaitReason.LEASE, _BUSY_RETRY)
        if seconds := self.te.counts.wait(self.ctx.now):
            return Delay(WaitReason.FAIL_COUNTS, seconds, self.te.counts.deadline)
        return None

    def _wait_for_stability(self) -> Delay | None:
        """Return a delay for the next scheduler run, or None if none is needed for the cluster to stabilize.

        The run is delayed while a peer's controller may be restarting, and after repeated failed transitions.
        """
        restart = self.ctx.peers.remaining_restart_grace(self.ctx.now, _RESTART_GRACE)
        backoff = self.te.backoff.wait(self.ctx.now)
        if restart > backoff:
            nodes = tuple(peer.name for peer in self.ctx.peers.all() if peer.vanished and peer.expected != "down")
            return self._pause(WaitReason.CONTROLLER_RESTART, restart, nodes)
        return self._pause(WaitReason.BACKOFF, backoff) if backoff else None

    def _wait_for_merge(self, cib: etree._Element) -> Delay | None:
        """Return a reason to postpone the scheduler after partitions have merged, or None if it can run now.

        The DC waits briefly for late nodes to arrive, and for the nodes' attributes to be written to the CIB. A booting
        node brings quorum before its controller has started, and would be fenced as unseen.
        """
        settling = self.ctx.timers.get(QUORUM_TIMER)
        booting = tuple(p.name for p in self.ctx.peers.all() if p.member and not p.online and not p.expected)
        if settling and booting and settling.deadline > self.ctx.now:
            return self._pause(WaitReason.JOIN, settling.deadline - self.ctx.now, booting)
        down = (peer.node_id for peer in self.ctx.peers.all() if peer.expected == "down")
        if seconds := self.ctx.quorum_grace.wait(self.ctx.now, down):
            return self._pause(WaitReason.QUORUM_GRACE, seconds)
        if seconds := self.ctx.unwritten.wait(cib, self.ctx.peers.active(), self.ctx.now):
            return Delay(WaitReason.ATTRIBUTES, seconds, self.ctx.unwritten.deadline)
        return None

    def _pause(self, reason: WaitReason, seconds: float, nodes: tuple[str, ...] = ()) -> Delay:
        return Delay(reason, seconds, self.ctx.now + seconds, nodes)

    def _changes_pending(self) -> bool:
        return any(call != self._query and call not in self.ctx.commit_waits for call in self.ctx.pending_cib)

    def resume_after_updates(self) -> None:
        """Resume scheduling if it was waiting for the DC's CIB requests and all have completed."""
        if self._waiting and self.ctx.state is State.PE and not self._changes_pending():
            self.invoke()

    def _schedule(self, rc: int, root: etree._Element | None) -> None:
        if self._query in self.ctx.pending_cib or RETRY_TIMER in self.ctx.timers or self.ctx.state is not State.PE:
            return  # superseded: this copy of the CIB may predate a fencing result
        if rc or root is None:
            self.ctx.log("error", f"the CIB could not be read for scheduling (error {rc})", fault=RECURRING)
            self._postpone(Delay(WaitReason.CIB, _RETRY))
            return
        if unrecorded := _find_unrecorded_members(self.ctx, root):
            self.te.backoff.failed(self.ctx.now)  # the CIB may reject their states again
            for peer in unrecorded:
                self._rejoin(peer, "to restore its state in the CIB")
            return
        if delay := self._wait_for_merge(root):
            self._postpone(delay)
            return
        cib = move_to_new_document(root)
        self.fencing.absent_peer.read(cib)
        draft = DcDraft(cib, self.te, self.fencing, self.standing.expected, self._bundles)
        prepare_input(draft)
        self._failed_probes = draft.failed_probes
        self.attribute_usage = AttributeUsage.of(cib)
        self._awaited, self._first = self.ctx.reference("pe_calc", "dc"), None
        self._asked_at = self.ctx.now
        self.ctx.emit(InvokeScheduler(self._awaited, cib))

    def _postpone(self, delay: Delay) -> None:
        self._awaited, self._delay = "", delay
        self.ctx.emit(SetTimer(RETRY_TIMER, delay.retry))

    def scheduled(self, reference: str, graph: etree._Element | None, source: str) -> None:
        """Handle the scheduler's reply, unless a newer request has superseded it."""
        if reference != self._awaited or self.ctx.state is not State.PE:
            self.ctx.log("debug", f"ignored superseded scheduler reply {reference}")
            return
        answer = self._unpack_graph(graph, source)
        if self._first is not None:  # without a reply, possibly dependent actions wait, but fencing does not
            self._accept_decision(Decision(self._first, answer))
        elif answer is None:
            self._postpone(Delay(WaitReason.SCHEDULER, _RETRY))
        elif not self.te.connection_rounds.review(answer):
            self.invoke()
        elif (question := self.te.interlocks.dependency_input(answer)) is not None:
            self._awaited, self._first = self.ctx.reference("pe_calc", "dc"), answer
            self.ctx.emit(InvokeScheduler(self._awaited, question, unhurried=True))
        else:
            self._accept_decision(Decision(answer))

    def _unpack_graph(self, graph: etree._Element | None, source: str) -> Transition | None:
        if graph is None:
            self.ctx.log("error", "the scheduler returned no transition graph; retrying", fault=RECURRING)
            return None
        try:
            return unpack(graph, source)
        except GraphError as error:
            self.ctx.log("error", f"unusable transition graph: {error}", fault=RECURRING)
            return None

    def _accept_decision(self, decision: Decision) -> None:
        self._first, self.te.counts.cost = None, self.ctx.now - self._asked_at
        if wait := self.standing.expected.compute_transition_delay(decision.transition):
            self._postpone(self._pause(WaitReason.LEASE, wait))
        else:
            self.requested_at = None
            self.ctx.raise_input("PE_SUCCESS", decision)

    def execute(self, decision: Decision) -> None:
        """Pass the transition that the scheduler computed to the transition engine for execution."""
        transition = decision.transition
        unheard = self.standing.reconcile_with_transition(transition)
        self.te.start(transition, self._failed_probes.unstarted(transition.actions.values()), decision.second)
        if self._bundles.stopping:  # their history must be cleaned up afterwards
            transition.abort(0, Completion.RESTART, "A deleted bundle was stopped")
        for peer in self.ctx.peers.active():
            if peer.name in unheard and peer.phase is JoinPhase.CONFIRMED:
                self._rejoin(peer, "to learn which resources its failover plan has started")

    def _rejoin(self, peer: Peer, purpose: str) -> None:
        """Make a node repeat its join with the DC, so that it reports its resource state again."""
        self.ctx.log("notice", f"repeating the join of node {peer.name} {purpose}")
        peer.phase = JoinPhase.NONE
        self.ctx.raise_input("NODE_JOIN")

    def retry(self) -> None:
        """Run the scheduler after a postponement, when the retry timer expires."""
        if self.ctx.state is State.PE:
            self.invoke()
        elif self.ctx.state is State.TE and self.te.graph.complete:
            self.ctx.raise_input("PE_CALC", "retry")


def _find_unrecorded_members(ctx: Context, cib: etree._Element) -> list[Peer]:
    """Return the joined nodes that the CIB does not show as members, for example after a former DC's late write."""
    recorded = {state.get("id") for state in filter(is_member, cib.iterfind("status/node_state"))}
    joined = (peer for peer in ctx.peers.active() if peer.phase is JoinPhase.CONFIRMED)
    return [peer for peer in joined if str(peer.node_id) not in recorded]
