"""The DC's transition engine, which fires the actions of a graph and decides when to compute a new one.

See docs/protocols/daemons.md 3.9 for aborts and limits.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

from lxml import etree

from hashell.model.cib.document import CallOption, copy_tree
from hashell.model.events import EventId
from hashell.model.operation import Operation, OperationResult, TransitionKey
from hashell.model.operation.history import LOST_ACTION, AgentTraits, node_history, record
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scores import INFINITY
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.executor.history import Resource, agent_of
from hashell.stack.crmd.graph.aging import Aging
from hashell.stack.crmd.graph.in_flight import InFlightTable, SentAction
from hashell.stack.crmd.graph.transition import Action, Completion, Transition
from hashell.stack.crmd.holds.dropout import DropoutHold
from hashell.stack.crmd.holds.fencing import FencingHold
from hashell.stack.crmd.holds.fencing_loops import RebootHold
from hashell.stack.crmd.holds.interlocks import Interlocks
from hashell.stack.crmd.holds.overlap import Overlap
from hashell.stack.crmd.holds.remote_guard import protect_reconnection
from hashell.stack.crmd.holds.rule import HoldRule
from hashell.stack.crmd.membership.peers import TARGET_MARK, JoinPhase, Peer
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.backoff import Backoff
from hashell.stack.crmd.transition.connection_rounds import ConnectionRounds
from hashell.stack.crmd.transition.fail_counts import PendingFailCounts
from hashell.stack.crmd.transition.remote_batch import RemoteBatch
from hashell.stack.crmd.transition.replica_keeper import ReplicaKeeper
from hashell.stack.crmd.transition.slow_remotes import SlowRemotes
from hashell.stack.crmd.transition.throttle import Throttle
from hashell.stack.crmd.transition.unreported_operations import UnreportedOperations
from hashell.stack.effects import CancelTimer, SetTimer

#: Prefix of the timers of single actions.
ACTION_TIMER = "action-"
#: Replaces the idle DC's recheck timer while held actions keep a transition open.
RECHECK_TIMER = "held-recheck"
#: Seconds between attempts to fence a node after `stonith-max-attempts`, or while it has no device.
FENCING_RETRY = 60.0
# Seconds to wait after a refused action. The node refuses until its state changes, so retrying at once would spin.
_REFUSED_PAUSE = 1.0
# Seconds for a delayed result to pass through the CIB manager, once messages are delivered again.
_RESULT_DELIVERY = 2.0
_INTEGRATED = "Pacemaker Remote node integrated"
_DEAF_STATES = frozenset({State.STA, State.PEN, State.NDC, State.HLT, State.STO, State.TER})


class TransitionEngine:
    """Executes one transition at a time.

    `local(message)` passes a request to this node's executor, and `fence(action)` requests fencing.
    `on_fenced(node)` is called on every controller once a node's fencing is confirmed.
    """

    def __init__(
        self,
        context: Context,
        local: Callable[[etree._Element], None],
        fence: Callable[[Action], None],
        on_fenced: Callable[[str], None] = lambda _: None,
    ) -> None:
        self.ctx = context
        self.uuid = ""
        self.active = False
        self.graph = Transition.empty()
        self.in_flight = InFlightTable()
        self.throttle = Throttle()
        self.backoff = Backoff()
        self.counts = PendingFailCounts()
        self.failing: set[str] = set()  #: resources whose last change failed
        self.fencing_failures: dict[str, int] = {}  #: failed attempts in a row, by node
        self.fencing_retries: list[Action] = []  #: failed in this transition, and repeated at the next recheck
        self.overlap = Overlap(context, self.in_flight)
        self._aging = Aging()
        self._local, self._fence, self._on_fenced = local, fence, on_fenced
        self._has_late_result = False  # an action of a superseded transition has ended
        self._dismissed: dict[str, None] = {}
        self._remote_batch = RemoteBatch(context)
        self.slow_remotes = SlowRemotes(context, self.in_flight)
        self.connection_rounds = ConnectionRounds(context)
        self.interlocks = Interlocks(context, self.in_flight)
        self.dropout_hold = DropoutHold(context)
        self.fencing_hold = FencingHold(context, self.in_flight, self._release)
        #: The fencing hold is last, because it must not release an action that another rule holds.
        self.holds: tuple[HoldRule, ...] = (
            self.interlocks,
            self.dropout_hold,
            RebootHold(context, self.in_flight),
            self.overlap,
            self.fencing_hold,
        )
        self.unreported = UnreportedOperations(context)
        self.replicas = ReplicaKeeper(context)
        self._unstarted: frozenset[str] = frozenset()
        self._advancing = False
        self._limit = 0

    def take_over(self, uuid: str) -> None:
        """Activate the transition engine when this node becomes DC, and set the UUID for its transition keys."""
        if not self.active:
            self.uuid, self.active = uuid, True

    def start(
        self, graph: Transition, unstarted: frozenset[str] = frozenset(), second: Transition | None = None
    ) -> None:
        """Start executing the transition `graph`. The previous transition must be complete.

        `unstarted` names the resources whose start is left to the next transition.

        A node may have joined with resource operations still in progress. `second` is then a transition computed as if
        those resources were stopped or demoted. Actions that are missing from `second` depend on those resources, and
        are held back.
        """
        assert self.graph.complete, "the previous transition is not complete"
        self.graph, self._unstarted = graph, unstarted
        self.fencing_retries.clear()
        self.ctx.remotes.expect_fencing(action.node for action in graph.actions.values() if action.removes_node)
        self.interlocks.add_orderings(graph)
        self.overlap.forget_finished()
        self.overlap.is_recovering |= any(action.removes_node for action in graph.actions.values())
        graph.prioritize(self.failing, self.ctx.urgent_resources, self._aging.get_age)
        for action in self.slow_remotes.find_repeated_starts(graph):
            graph.confirm(action)
            graph.fail(action)
        for rule in self.holds:
            rule.apply(graph, second)
        if graph.held or self.overlap.graphs:
            self.ctx.emit(SetTimer(RECHECK_TIMER, self.recheck_delay()))
        self._limit = graph.batch_limit
        self._remote_batch.expect(graph)
        self.replicas.start(graph, self.fencing_hold.nodes)
        self.ctx.log(
            "notice",
            f"transition {graph.id} with {len(graph.actions)} actions ({graph.source or 'unsaved'})",
            EventId.TRANSITION_STARTED.create(transition=graph.id, actions=len(graph.actions), input=graph.source),
        )
        self.advance()
        self._free_elections()

    def _release(self, actions: list[Action]) -> None:
        """Fire a fencing that was held back, and its preparations.

        The running transition does so if it can, because a slow action would delay the next one.
        """
        if self.graph.complete:
            self.restart("Fencing hold ended")
        else:
            self.replicas.remove_lost(self.graph, self.fencing_hold.nodes)
            self.graph.release(filter(self.owns, actions))
            self.advance()
            self._free_elections()

    def _free_elections(self) -> None:
        if self.fencing_hold.frees_election:
            self.restart("Fencing hold ended")

    def recheck_delay(self) -> float:
        """Return the seconds until the DC must rerun the scheduler even if no event occurs.

        This is normally the cluster recheck interval or the transition's `recheck-by` time. It is shorter if a slow
        remote connection times out first, or if held actions or an attempt to connect or fence are due earlier.
        """
        interval = self.ctx.options.recheck_interval
        due = self.graph.recheck_by - self.ctx.epoch if self.graph.recheck_by else interval
        timeouts = [max(0.0, deadline - self.ctx.now) for rule in self.holds for deadline in rule.list_deadlines()]
        connections = (*self.slow_remotes.list_deadlines(), *self.connection_rounds.list_deadlines())
        timeouts += (max(1.0, deadline - self.ctx.now) for deadline in connections)
        timeouts += [FENCING_RETRY] if self.fencing_retries else []
        return min((max(1.0, min(due, interval)) if interval else 86400.0, *timeouts))

    def handle_join_offered(self) -> None:
        """Stop waiting for resource stops on rejoining nodes, if the transition was computed without quorum.

        A node cannot finish joining the DC while a transition is running, so waiting would block the whole cluster. The
        node reports the results of its stops as part of the join instead.
        """
        running = self.overlap.list_running()
        joining = {p.name for p in self.ctx.peers.active() if p.phase is JoinPhase.WELCOMED and p.takes_orders}
        for sent in () if self.interlocks.quorate else self.in_flight[SentAction].values():
            may_outlive = sent.action.may_outlive_transition and sent not in running
            if sent.task == "stop" and sent.node in joining and may_outlive:
                self.ctx.log(
                    "info",
                    f"not waiting for {sent.action.key} on {sent.node}: "
                    f"the node is rejoining the DC and will report the result as part of the join",
                )
                sent.awaited = False
        self.advance()

    def stop(self) -> None:
        """Abandon the transition when this node resigns as DC. Actions already sent keep running."""
        self.overlap.stop()  # first, so that the timers of its running actions are dropped too
        self._drop_timers()
        self.graph = Transition.empty()
        self._dismissed.clear()
        self.in_flight.resign()
        for rule in self.holds:
            rule.stop()
        self.replicas.stop()
        self.failing.clear()
        self._aging.clear()
        self._has_late_result = False
        self.active = False

    def abort(self, priority: int, completion: Completion, reason: str) -> None:
        """Abort the running transition, or request a new one if none is running.

        Actions below the given priority are no longer started.
        """
        if not self.active or self.ctx.state in _DEAF_STATES:
            return
        if self.graph.complete:
            self.ctx.log("info", f"requesting a new transition: {reason}")
            self.ctx.raise_input("PE_CALC", reason)
            return
        if self.graph.abort_priority < priority:
            self.ctx.log("notice", f"transition {self.graph.id} aborted: {reason}")
        self.graph.abort(priority, completion, reason)
        self.advance()

    def restart(self, reason: str) -> None:
        self.abort(INFINITY, Completion.RESTART, reason)

    def halt(self, reason: str) -> None:
        """Let running actions finish, but start no new ones."""
        self.abort(INFINITY, Completion.WAIT, reason)

    def advance(self) -> None:
        """Fire all ready actions, then complete the transition if no results are outstanding."""
        if self._advancing or self.ctx.membership_check:
            return
        if self._has_late_result:
            self._advance_superseded()
        if self.graph.complete:
            return
        if self._remote_batch.complete:
            self._abort_for_new_remotes()
        self._advancing = True
        graph = self.graph
        graph.batch_limit = self.throttle.batch_limit(self._limit, len(self.ctx.peers.active()))
        self._fire_ready(graph, self._may_fire)
        self._advancing = False
        if graph.complete:
            return
        if self._awaits_results():
            if self._only_notifies_after_failed_fencing() or not self.overlap.is_due(graph):
                return
            self._supersede()
        if self._remote_batch.waiting:
            self._abort_for_new_remotes()
        self._complete_transition()

    def _fire_ready(self, graph: Transition, allowed: Callable[[Action], bool]) -> None:
        fired = True
        while fired:
            fired = False
            for synapse in graph.ready(allowed):
                fired = True
                for action in synapse.actions:
                    self._fire(action)

    def _only_notifies_after_failed_fencing(self) -> bool:
        """Return whether the transition awaits only the notifications of a fencing that is to be retried later.

        Such a transition is not superseded, because its late results would repeat the fencing at once.
        """
        awaits_retry = bool(self.fencing_retries) and self.graph.completion is Completion.WAIT
        return awaits_retry and all(action.task == "notify" for action in self.graph.pending())

    def _supersede(self) -> None:
        """Let the transition end while its actions are still running, so that they do not delay a recovery."""
        graph = self.graph
        graph.abort(INFINITY, graph.completion, graph.abort_reason)
        self.overlap.graphs.append(graph)
        running = [action for action in graph.pending() if self.owns(action) and action.kind == "rsc_op"]
        for action in running:
            if action.is_fence_device:  # it may be queued behind the fencing
                self._forget_sent(action)
        names = ", ".join(f"{action.key} on {action.node}" for action in running)
        self.ctx.log("notice", f"transition {graph.id} ends early for the recovery of a node; still running: {names}")

    def _advance_superseded(self) -> None:
        """Send the notifications that follow the results of superseded transitions, and request a new transition."""
        self._advancing = True
        for graph in self.overlap.graphs:
            self._fire_ready(graph, lambda action: action.task == "notify")
        self._advancing = self._has_late_result = False
        self.restart("Result of a superseded transition")

    def _awaits_results(self) -> bool:
        """Return whether the DC must wait for outstanding actions before it ends the current transition.

        A transition that was aborted for recalculation does not wait for fencing, so that unrelated resources can be
        recovered meanwhile. The next transition takes over the fencing request. Operations on fence devices may be
        queued behind that request, so they are not awaited either.

        Slow remote node connections, and operations that began before their node joined, also do not delay the next
        transition.
        """
        if self.graph.completion is Completion.DONE and (self.graph.held or self.overlap.list_running()):
            return True
        pending = list(filter(self.in_flight.is_awaited, self.graph.pending()))
        if self.graph.completion is not Completion.RESTART:
            return bool(pending)
        fences = any(action.removes_node for action in pending)
        return any(not (action.removes_node or (fences and action.is_fence_device)) for action in pending)

    def owns(self, action: Action) -> bool:
        """Return whether an action has not finished yet, and belongs to the running transition or a superseded one.

        A superseded transition leaves its fencing to the next one.
        """
        if action.confirmed:
            return False
        if not self.graph.complete and self.graph.actions.get(action.id) is action:
            return True
        sent = self.in_flight[SentAction].get(action)
        return sent is not None and sent.awaited and self.overlap.find_graph(action) is not None

    def get_graph(self, action: Action) -> Transition:
        """Return the superseded transition that contains an action, or else the latest transition."""
        return self.overlap.find_graph(action) or self.graph

    def find_action(self, key: TransitionKey) -> Action | None:
        """Return the action of the latest or a superseded transition that a transition key names, or None."""
        graphs = [graph for graph in (*self.overlap.graphs, self.graph) if graph.id == key.transition]
        found = [
            graph.actions[key.action]
            for graph in graphs
            if key.action in graph.actions and key.action not in graph.held
        ]
        # A restarted scheduler reuses the numbers of transitions.
        return next(filter(self.owns, found), found[-1] if found else None)

    def has_pending_actions(self) -> bool:
        return bool(self.graph.pending() or self.overlap.list_running())

    def _has_pending_probes(self, node: str) -> bool:
        """Return whether the current transition has unfinished probes on the node.

        If the node shut down before they finish, it could leave resources running that the cluster does not know about.
        """
        return any(a.is_probe and not a.confirmed and a.node == node for a in self.graph.actions.values())

    def _may_fire(self, action: Action) -> bool:
        if action.task == "do_shutdown" and self._has_pending_probes(action.node):
            return False
        if action.task == "start" and action.resource_id in self._unstarted:
            return False
        if not self.ctx.have_quorum and self.graph.is_past_abort(action):
            return False
        if self._aging.must_yield(action, self.graph) and action.resource_id not in self.ctx.urgent_resources:
            return False
        return self.throttle.allows(action, self.graph.charges, self.graph.migration_limit)

    def _complete_transition(self) -> None:
        graph = self.graph
        self._drop_timers()
        graph.complete = True
        # Other unfinished actions reach the next scheduler input through the CIB or their node's join.
        self.in_flight.remove(SentAction, lambda sent: not (sent.action.connects or self.owns(sent.action)))
        self._aging.record(graph)
        incomplete = len(graph.incomplete())
        foreseen = graph.put_off or graph.held or self.slow_remotes.find_repeated_starts(graph)
        if incomplete and graph.abort_priority <= 0 and not foreseen:
            self.ctx.log("warning", f"transition {graph.id} terminated with {incomplete} actions that cannot start")
            if graph.has_changed_something():  # They may have been in a cycle that is now resolved.
                graph.setback = True
                graph.abort(0, Completion.RESTART, "Actions that cannot start")
        if self.replicas.finish(graph):
            graph.abort(0, Completion.RESTART, "Replicas to check")
        if graph.completion is Completion.DONE:
            self.overlap.is_recovering = False
        if graph.setback:
            self.backoff.failed(self.ctx.now)
        self.ctx.log(
            "notice",
            f"transition {graph.id} {'stopped' if incomplete else 'complete'}",
            EventId.TRANSITION_ENDED.create(transition=graph.id, input=graph.source),
        )
        if graph.completion is Completion.SHUTDOWN:
            self.ctx.raise_input("STOP")
        elif self.ctx.state is State.FIN:
            self.ctx.raise_input("RESTART")
        elif graph.completion is Completion.RESTART or self.ctx.state is State.PE:
            nothing_new = graph.refused or (graph.put_off and graph.abort_priority < INFINITY)
            delay = max(self.ctx.options.transition_delay, _REFUSED_PAUSE if nothing_new else 0.0)
            if delay > 0:
                self.ctx.emit(SetTimer("transition-delay", delay))
            else:
                self.ctx.raise_input("PE_CALC", graph.abort_reason)
        elif self.ctx.state is State.TE:
            self.ctx.raise_input("TE_SUCCESS", graph.abort_reason)

    def _fire(self, action: Action) -> None:
        graph = self.get_graph(action)
        graph.execute(action)
        if action.kind == "pseudo_event":
            self._fire_pseudo_action(action)
            graph.confirm(action)
        elif action.kind == "crm_event":
            self._fire_cluster(action)
        else:
            self._fire_resource(action)

    def _fire_pseudo_action(self, action: Action) -> None:
        """Carry out the two pseudo-actions that have effects: guest node fencing and remote node maintenance."""
        if action.task == "stonith":
            self.fenced(action.node)  # a guest node: erasing its history must not abort its recovery
            self._fence(action)
        elif action.task == "maintenance_nodes":
            self.ctx.send(self._invocation(action.task, "crmd", action, copy_tree(action.element)))

    def _fire_resource(self, action: Action) -> None:
        for node in action.element.iterfind("downed/node"):
            self._dismissed[node.get("id", "").lower()] = None  # a remote node, whose connection is stopped
        request = _with_key(action.element, self._key(action))
        message = self._invocation("lrm_invoke", "lrmd", action, request)
        seconds = (action.timeout_ms + action.start_delay_ms) / 1000 if action.timeout_ms > 0 else 0.0
        # No result arrives while the membership waits for a silent node.
        timer = f"{ACTION_TIMER}{self.ctx.next_token()}"
        period = self._start_timer(timer, seconds + max(self.graph.cluster_delay, self.ctx.loss_detection))
        sent = SentAction(action.node, action.resource_id, action.task, period, action, self._key(action), timer=timer)
        self.in_flight[SentAction][action] = sent
        self.slow_remotes.track_start(sent)
        if action.no_wait:
            self.confirm(action)
        is_departure = action.task == "migrate_to" and not action.counted_as
        if is_departure and (target := self.ctx.identity(action.attributes.get("CRM_meta_migrate_target", ""))):
            self.unreported.record_migration(
                target.id, action, self.graph, lambda rc, _: self._migrate(action, message, rc)
            )
        elif not self.replicas.delay(action, self.graph, partial(self._send_delayed, action, message)):
            self._send(action, message, "lrmd")

    def _send_delayed(self, action: Action, message: etree._Element, is_allowed: bool) -> None:
        """Send an action that has waited for its list of current replicas, or leave it to the next transition."""
        if self.owns(action) and is_allowed and not self.ctx.membership_check:
            self._send(action, message, "lrmd")
        elif self.owns(action):
            self._withdraw(action, "List of current replicas not committed")

    def _withdraw(self, action: Action, reason: str) -> None:
        """Fail an action that was never sent, and request a new transition."""
        self.confirm(action)
        self.get_graph(action).fail(action)
        self.graph.setback = True
        self.restart(reason)

    def _migrate(self, action: Action, message: etree._Element, rc: int) -> None:
        """Send `migrate_to` if its target is now recorded in the CIB. Otherwise leave it to the next transition."""
        if not self.owns(action):
            return
        if rc or self.ctx.membership_check or self.overlap.find_graph(action):
            self._withdraw(action, "Migration target not recorded in time")
        else:
            protect_reconnection(self.graph, action)
            self._send(action, message, "lrmd")

    def _send(self, action: Action, message: etree._Element, daemon: str) -> None:
        if action.runs_on.lower() == self.ctx.name.lower():
            message.set("src", self.ctx.name)
            self._local(message)
        else:
            self.ctx.send(message, to=action.runs_on, to_daemon=daemon)

    def _start_timer(self, name: str, seconds: float) -> Period:
        self.ctx.emit(SetTimer(name, seconds))
        return Period(self.ctx.now, self.ctx.now + seconds)

    def _fire_cluster(self, action: Action) -> None:
        if action.task == "stonith":
            self._fence(action)
            return
        if action.task == "do_shutdown":
            self._dismissed[action.node.lower()] = None
        if action.task == "lrm_delete" and action.element.get("mode") == "cib":
            self._end_shutdown_lock(action)
            return
        if action.task == "clear_failcount":
            self.counts.expect_deletion(action.node_id, action.resource_id, self.ctx.now)
        request = _with_key(action.element, self._key(action))
        message = self._invocation(action.task, "crmd", action, request)
        message.set("transition-key", self._key(action))
        self.confirm(action)
        self._send(action, message, "crmd")

    def _invocation(self, task: str, system: str, action: Action, request: etree._Element) -> etree._Element:
        origin = "execute_rsc_action" if system == "lrmd" else "execute_cluster_action"
        peer = self.ctx.peers.get(action.runs_on)
        extra = {TARGET_MARK: peer.joined_mark} if peer and peer.joined_mark and system == "lrmd" else None
        return self.ctx.request(task, "tengine", system, to=action.runs_on, payload=request, origin=origin, extra=extra)

    def _end_shutdown_lock(self, action: Action) -> None:
        """Execute the scheduler's `lrm_delete` by resetting the resource's shutdown lock, and keep its history.

        The scheduler uses this action only to end a lock. Pacemaker erases the history, but a lock does not prove
        that the resource is stopped: it can return with an older CIB, or stand beside a start or a probe (R6).
        """
        resource = action.resource
        if resource is not None:
            id = resource.get("id", "")
            state, name = xpath_literal(action.node), xpath_literal(id)
            history = f"//node_state[@uname={state}]/lrm/lrm_resources/lrm_resource[@id={name}]"
            unlocked = etree.Element("lrm_resource", {"id": id, "shutdown-lock": "0"})
            self.ctx.cib("cib_modify", f"{history}[@shutdown-lock!='0']", unlocked, CallOption.XPATH, self._lock_ended)
        self.confirm(action)

    def _lock_ended(self, rc: int, _output: etree._Element | None) -> None:
        """Request a new transition after a lock has ended, because the scheduler sees only one lock per resource."""
        if rc == 0:
            self.restart("Shutdown lock ended")

    def _key(self, action: Action) -> str:
        return str(TransitionKey(action.id, self.get_graph(action).id, action.target_rc, self.uuid))

    def confirm(self, action: Action) -> None:
        """Mark the action as finished or abandoned, and cancel its timer."""
        self._has_late_result |= action.executed and self.overlap.find_graph(action) is not None
        self.get_graph(action).confirm(action)
        self._forget_sent(action)

    def _forget_sent(self, action: Action) -> None:
        if sent := self.in_flight[SentAction].pop(action, None):
            self.ctx.emit(CancelTimer(sent.timer))

    # Timeouts and node changes

    def action_timeout(self, timer: str, check_membership: Callable[[], None]) -> None:
        """Fail an action that got no result in time, and record the timeout in the CIB.

        A series of membership changes can hold back a result for any length of time. The action therefore fails only
        after `check_membership()` has shown that messages are delivered.
        """
        sent = next((sent for sent in self.in_flight[SentAction].values() if sent.timer == timer), None)
        if sent is None or not self.owns(sent.action):
            return
        if self.ctx.membership_check or not sent.is_overdue:
            sent.period = self._start_timer(timer, max(self.graph.cluster_delay, _RESULT_DELIVERY))
            check_membership()
            self.ctx.run_when_confirmed(partial(self._mark_overdue, sent))
            return
        action, graph = sent.action, self.get_graph(sent.action)
        self.ctx.log("error", f"{action.key} on {action.node}: timed out waiting for the result")
        self.confirm(action)
        graph.fail(action)
        self._record_lost(action)
        graph.abort(INFINITY, Completion.RESTART, "Action lost")
        self.advance()

    def _mark_overdue(self, sent: SentAction) -> None:
        if self.in_flight[SentAction].get(sent.action) is sent:
            sent.is_overdue = True
            sent.period = self._start_timer(sent.timer, _RESULT_DELIVERY)

    def _record_lost(self, action: Action) -> None:
        target, node = action.resource, self.ctx.identity(action.node)
        if target is None or node is None or action.task in ("cancel", "delete", "notify"):
            return
        resource = Resource(target.get("id", ""), agent_of(target))
        result = OperationResult(1, ExecStatus.TIMEOUT, run_time=int(self.ctx.epoch))
        op = Operation(resource.id, action.task, action.interval_ms, self._key(action), result, action.attributes)
        element = resource.element()
        element.extend(record(op, node.name, LOST_ACTION, AgentTraits()))
        update = node_history(node.id, node.name, LOST_ACTION, element)
        self.ctx.cib("cib_modify", "status", update, CallOption.CAN_CREATE)

    def node_lost(self, peer: Peer) -> None:
        """Fail the unconfirmed actions that run on a lost node or are routed through it.

        Fencing actions are exempt. The DC also stops waiting for that node's results from earlier transitions.
        """
        self.overlap.is_recovering |= not self.expects_down(peer)
        lost = []
        superseded = [action for graph in self.overlap.graphs for action in graph.actions.values()]
        for action in (*superseded, *self.graph.actions.values()):
            if action.kind == "pseudo_event" or action.confirmed or action.task == "stonith":
                continue
            if peer.name.lower() in (action.node.lower(), action.router.lower()):
                self.confirm(action)
                self.get_graph(action).fail(action)
                lost.append(action.key)
                is_starting = action.executed and action.task == "start" and not action.counted_as
                if is_starting and (peer.member or action.router):  # its executor carries on
                    self.unreported.record(action.node_id, action.resource_id)
        self.in_flight.remove(SentAction, lambda sent: sent.node.lower() == peer.name.lower())
        if lost:
            self.restart("Node failure")
        self.advance()

    def expects_down(self, peer: Peer) -> bool:
        """Return whether a node is expected to leave, because it was fenced or ordered to shut down.

        This holds until the node returns to the cluster.
        """
        return self.has_dismissed(peer.name)

    def has_dismissed(self, node: str) -> bool:
        """Return whether the named cluster node or remote node was ordered to shut down or was fenced."""
        return node.lower() in self._dismissed

    def fenced(self, target: str) -> None:
        """Record that a node was fenced, so that its departure from the cluster counts as expected."""
        self._dismissed[target.lower()] = None
        self.fencing_failures.pop(target, None)
        self.fencing_hold.handle_fencing(target)
        self.overlap.is_recovering |= self.active
        self._on_fenced(target)

    def handle_node_returned(self, node: str) -> None:
        """Clear the record that a node was fenced or shut down, because it has returned to the cluster."""
        self._dismissed.pop(node.lower(), None)
        self.fencing_failures.pop(node, None)

    def handle_remote_connected(self, node: str, was_offline: bool) -> None:
        """Request a transition that probes a remote node, if an announced connection brings it back online.

        A node whose connection was stopped, or that was fenced, is back even if its departure was never announced.
        """
        if not was_offline and not self.has_dismissed(node):
            return
        self.handle_node_returned(node)
        if self.graph.complete:
            self.restart(_INTEGRATED)
        else:
            self._remote_batch.came(node)
            self.advance()

    def check_remote_batch(self) -> None:
        """Abort the transition if it has waited too long for the remaining remote nodes to connect.

        The next transition can then use the remote nodes that have already connected.
        """
        if not self.graph.complete and self._remote_batch.stuck():
            self._abort_for_new_remotes()
            self.advance()

    def check_slow_remotes(self) -> None:
        """Stop waiting for remote nodes that are slow to connect, so that they do not hold up the cluster.

        The DC gives up on them if no connection attempt has finished since the last check. If the transition awaits
        nothing else, it is aborted and the scheduler runs again.
        """
        running = self.overlap.list_running()
        if not self.slow_remotes.give_up():
            return
        if not all(sent.awaited for sent in running):
            self.restart("Remote nodes are not responding")
        elif not self.graph.complete:
            if not any(map(self.in_flight.is_awaited, self.graph.pending())):
                self.graph.abort(INFINITY, Completion.RESTART, "Remote nodes are not responding")
            self.advance()

    def _abort_for_new_remotes(self) -> None:
        """Abort the transition so that the next one includes the newly connected remote nodes."""
        if self.graph.abort_priority < INFINITY:
            self.ctx.log("notice", f"transition {self.graph.id} aborted: {_INTEGRATED}")
        self.graph.abort(INFINITY, Completion.RESTART, _INTEGRATED)

    def _drop_timers(self) -> None:
        if RECHECK_TIMER in self.ctx.timers:
            self.ctx.emit(CancelTimer(RECHECK_TIMER))
        running = {sent.timer for sent in self.overlap.list_running()}
        for sent in self.in_flight[SentAction].values():
            if sent.timer not in running:
                self.ctx.emit(CancelTimer(sent.timer))

    def check_invariants(self) -> None:
        """Raise AssertionError if the engine's state is inconsistent."""
        assert not self._advancing, "the graph is being walked between two inputs"
        self.graph.check_invariants()
        sent = [row.action for row in self.in_flight[SentAction].values() if row.awaited or self.owns(row.action)]
        graphs = (*self.overlap.graphs, self.graph)
        pending = {a for graph in graphs for a in graph.pending() if a.kind == "rsc_op" and self.owns(a)}
        assert set(sent) == pending, "the operations in flight do not match the transition's pending actions"
        for action in self.graph.actions.values():
            assert action.executed or not action.confirmed or action.failed, (
                f"{action.key} was confirmed without being executed"
            )


def _with_key(element: etree._Element, key: str) -> etree._Element:
    """Return a copy of an action's element with its `transition-key` set."""
    copy = etree.fromstring(etree.tostring(element))
    copy.set("transition-key", key)
    return copy
