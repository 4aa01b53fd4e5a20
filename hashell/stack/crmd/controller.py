"""The cluster controller of one node, as a state machine without I/O (docs/protocols/daemons.md 3).

Every node runs a controller, and one of them, the DC, makes the decisions. Messages, membership changes, CIB replies,
results and timers become inputs of the state machine (`state_tables.py`). `state_machine.py` runs their
actions, using:

- `membership/`, `election.py`, `dc_role.py`, `node_state.py`: the nodes, the DC and their entries in the CIB
- `join/`: integrating nodes and merging their CIBs
- `scheduler_client/`, `transition/`, `holds/`, `graph/`, `fencing/`: computing and executing transitions
- `executor/`, `remote/`: resource operations on this node and on the remote nodes it connects
- `failover/`: precomputed failover plans, and recovery after a fencing lease expired
- `compat/`: behaviour that only Pacemaker peers need
- `startup.py`, `messages.py`: start-up, shutdown requests and message routing

A turn is one call of an input method. It drains the queue of state machine inputs and returns the effects. No effect
follows `Exit`.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import replace

from lxml import etree

from hashell.model.cib.feature_set import TRANSACTIONS, feature_set_in_patch, is_feature_set_at_least
from hashell.model.faults import RECURRING
from hashell.model.operation import Operation
from hashell.model.operation.failure_records import find_new_failures, read_failure
from hashell.model.timing.formulas import RingTiming
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId
from hashell.stack.boots import FencingTiming
from hashell.stack.crmd.compat.inherited_resources import INHERITANCE_TIMER
from hashell.stack.crmd.compat.rejoin import REJOIN_TIMER
from hashell.stack.crmd.context import CIB_TIMER, CibCallback
from hashell.stack.crmd.effects import AttrdRefresh
from hashell.stack.crmd.election import Member
from hashell.stack.crmd.executor.pending_monitors import PENDING_MONITORS_TIMER
from hashell.stack.crmd.executor.start_guard import REFUSAL_TIMER
from hashell.stack.crmd.failover.late_planner import BELATED_TIMER
from hashell.stack.crmd.failover.lease_recovery import HELD, MUTED
from hashell.stack.crmd.failover.lease_recovery import TIMER as LEASE_RECOVERY_TIMER
from hashell.stack.crmd.failover.lease_request import TIMER as LEASE_REQUEST_TIMER
from hashell.stack.crmd.failover.planner import QUIET_TIMER
from hashell.stack.crmd.failover.resumption import MONITOR_TIMER, REPLY_TIMER
from hashell.stack.crmd.fencing.requests import RECORD_TIMER
from hashell.stack.crmd.holds.fencing import TIMER as FENCING_HOLD_TIMER
from hashell.stack.crmd.holds.overlap import TIMER as OVERLAP_TIMER
from hashell.stack.crmd.join.client import ANNOUNCE_TIMER
from hashell.stack.crmd.join.dc_side import HISTORY_REPLACED, JOIN_RETRY_TIMER
from hashell.stack.crmd.membership.peers import JoinPhase
from hashell.stack.crmd.messages import HOLD_TIMER
from hashell.stack.crmd.remote.connection import TIMER as REMOTE_TIMER
from hashell.stack.crmd.remote.connection import Connection
from hashell.stack.crmd.remote.join_reconciliation import RECONCILIATION_TIMER
from hashell.stack.crmd.scheduler_client.invocation import QUORUM_TIMER, RETRY_TIMER
from hashell.stack.crmd.startup import OPTIONS_TIMER
from hashell.stack.crmd.state_machine import SHUTDOWN_REQUEST_TIMER, StateMachine
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.abort_detection import (
    analyze_diff,
    creates_attributes,
    removes_nodes,
    touches,
    touches_history,
    wipes_attributes,
)
from hashell.stack.crmd.transition.engine import ACTION_TIMER, RECHECK_TIMER
from hashell.stack.crmd.transition.remote_batch import TIMER as REMOTE_BATCH_TIMER
from hashell.stack.crmd.transition.slow_remotes import TIMER as SLOW_REMOTES_TIMER
from hashell.stack.crmd.transition.throttle import Mode, NodeLoad
from hashell.stack.effects import Effect, Exit
from hashell.stack.election.state_machine import TIMER as ELECTION_TIMER
from hashell.stack.wire.crmd.client_names import CONTROLLER_NAMES
from hashell.stack.wire.pacemaker.envelope import is_envelope

_TIMED_OUT = -110
# A process pause of at least this many seconds is logged as a warning.
_LONG_PAUSE = 0.5
# In a pause of this many seconds, a primary can write without this node and then restart.
_GAP_PAUSE = 5.0
# Timers whose expiry is a state machine input.
_TIMEOUTS = {
    "dc-deadtime": "DC_TIMEOUT",
    "integration": "INTEGRATED",
    "finalization": "ELECTION",
    "shutdown-escalation": "STOP",
    "recheck": "PE_CALC",
    "transition-delay": "PE_CALC",
}


class Controller(StateMachine):
    """The controller's input methods, called by its daemon. `now` is always in monotonic seconds."""

    def start(self, now: float, registered: Mapping[str, AgentId] | None = None) -> list[Effect]:
        """Start the controller once the CIB manager, cluster layer and executor are connected.

        `registered` maps each resource that a previous controller left registered with the executor to its agent. The
        CIB may name a different agent if the configuration has changed since.
        """
        self._turn(now)
        self.lrm.state.registered.update(registered or {})
        self.fencing.started_at = now
        self.ctx.raise_input("STARTUP")
        return self._finish()

    def shutdown(self, now: float) -> list[Effect]:
        """Begin a graceful shutdown: ask the DC to move the resources away, then exit."""
        self._turn(now)
        self.startup.stop()
        return self._finish()

    def peer_message(self, sender: str, message: etree._Element, now: float) -> list[Effect]:
        """Handle a message from the controller on node `sender`."""
        self._turn(now)
        self.router.from_peer(sender, message)
        return self._finish()

    def client_request(self, client_id: str, message: etree._Element, now: float) -> list[Effect]:
        """Handle a request from a local IPC client."""
        self._turn(now)
        if is_envelope(message):
            self.router.from_client(client_id, message)
        return self._finish()

    def refuse(self, sender: str, message: etree._Element, now: float) -> list[Effect]:
        """Reject an unauthorized request from a client on node `sender`, which may be this node."""
        self._turn(now)
        message.set("src", sender)
        self.router.refuse(message)
        return self._finish()

    def cpg_members(
        self, members: Sequence[Member], now: float, fallen: Collection[int] = (), resumed: Collection[int] = ()
    ) -> list[Effect]:
        """Handle controllers joining or leaving their CPG group.

        `fallen` holds the ids of nodes that dropped out of the cluster membership, even if they have since returned.
        `resumed` holds the ids of nodes whose controllers rejoined without restarting.
        """
        self._turn(now)
        before = self.ctx.peers.active_names()
        self.members.cpg(members, fallen, resumed)
        self._detect_rejoin(before)
        self.standing.look()
        self.startup.try_started()
        self._shorten_wait()
        return self._finish()

    def _detect_rejoin(self, before: list[str]) -> None:
        """On returning from a minority partition, delay joining the DC to check for an expired fencing lease.

        `before` names the controllers that were active before the membership change. Any additional controller counts
        as a return. Even a single one may have been in a majority, together with a quorum-only node or a node that is
        now lost.
        """
        stayed = {*before, self.ctx.name}
        if 2 * len(stayed) <= len(self.ctx.peers.all()) and not stayed.issuperset(self.ctx.peers.active_names()):
            self.lease_recovery.await_lease_state()
            self.hosting.handle_return()

    def node_list(self, nodes: Sequence[Member], now: float) -> list[Effect]:
        """Handle a change to the node list in corosync.conf."""
        self._turn(now)
        self.ctx.peers.set_node_list(nodes)
        self._shorten_wait()
        return self._finish()

    def set_timing(self, timing: RingTiming) -> None:
        """Record the membership protocol's current timeouts."""
        self.ctx.ring = timing

    def set_voters(self, count: int) -> None:
        """Record how many configured nodes only vote. They appear in no node list or membership."""
        self.ctx.voters = count

    def quorum(self, quorate: bool, ring_id: str, members: Sequence[Member], now: float) -> list[Effect]:
        """Handle a membership update from the quorum service. An empty first update is ignored."""
        self._turn(now)
        before = self.ctx.peers.active_names()
        if self.ctx.have_quorum and not quorate:
            self.hosting.withdraw_starts()
        self.members.quorum(quorate, ring_id, members)
        self.standing.ring_changed()
        self._detect_rejoin(before)
        self.startup.try_started()
        self._shorten_wait()
        self.router.clearance.vouch()
        return self._finish()

    def lease(self, state: str, silent: Collection[int], now: float) -> list[Effect]:
        """Handle a fencing lease update: this node's lease state, and the lost nodes whose lease has expired."""
        self._turn(now)
        self.ctx.leases = state in (HELD, MUTED)
        self.members.silence(silent)
        self.standing.note_lease_state()
        self.belated.look()
        self.preparation.settle()
        self.lease_recovery.told(state == MUTED and self.ctx.have_quorum)
        self.scheduling.resume_after_updates()
        return self._finish()

    def cib_reply(self, call_id: int, rc: int, output: etree._Element | None, now: float) -> list[Effect]:
        """Handle a reply from the CIB manager; `rc` is 0 or a negative error code."""
        self._turn(now)
        self._answered(self.ctx.pop_cib_callback(call_id), call_id, rc, output)
        self.scheduling.resume_after_updates()
        return self._finish()

    def _answered(self, callback: CibCallback | None, call_id: int, rc: int, output: etree._Element | None) -> None:
        if callback is not None:
            callback(rc, output)
        elif rc:
            self.ctx.log("info", f"CIB request {call_id} failed with error {rc}")

    def cib_changed(self, notification: etree._Element, now: float) -> list[Effect]:
        """Handle a CIB change notification (`cib_diff_notify`)."""
        self._turn(now)
        diff = next(notification.iter("diff"), None)
        if diff is None or integer_of(notification, "cib_rc") < 0:
            return self._finish()
        if notification.get("cib_op") == "cib_modify":
            self._log_failures(diff)
        if feature_set := feature_set_in_patch(diff):
            self.ctx.set_cluster_feature_set(feature_set)
        if touches(diff, "configuration"):
            self.startup.read_options()
            self.standing.reconfigured()
            self.belated.look()
        else:
            self.startup.lease_request.handle_status_change(diff)
        if self._history_replaced(notification, diff):
            self.lrm.write_again()
        self.preparation.settle()
        self.te.counts.changed(diff)
        if self.te.active and self.te.replicas.apply_verdicts(diff, self.te.graph):
            self.te.restart("A standby has caught up")
        if self._concerns_transition(diff):
            self.te.replicas.record_scores(diff)
            busy = self.te.has_pending_actions()
            self.results.take(analyze_diff(diff, self._expected_down, busy=busy))
        renewed = notification.get("cib_op") in ("cib_replace", "cib_erase")
        self.te.unreported.handle_change(diff, is_replacement=renewed)
        if renewed and touches(diff, "configuration"):
            self.role.maintain_properties()  # A join can adopt a CIB that has the values of another DC.
        elif touches(diff, "crm_config") and notification.get("cib_clientname") not in CONTROLLER_NAMES:
            self.role.maintain_version()
        own = str(self.ctx.node_id)
        # The CIB of a returning node may hold our attributes from before we restarted.
        brought = renewed and notification.get("cib_clientname") in CONTROLLER_NAMES and creates_attributes(diff, own)
        # A shutdown still needs the attributes. Only once this controller stops is their deletion right.
        if (brought or wipes_attributes(diff, own)) and self.ctx.state not in (State.STO, State.TER):
            self.ctx.emit(AttrdRefresh(self.ctx.name))
        elif renewed and touches(diff, "status"):
            self.ctx.emit(AttrdRefresh())
        if self.ctx.is_dc and (
            renewed and self._status_replaced(notification, diff) or self._removes_joined_node(diff)
        ):
            self.ctx.log(
                "notice",
                "node entries or states in the CIB were replaced or removed; "
                "starting a DC election so that all nodes report their state again",
            )
            self.ctx.raise_input("ELECTION")
        return self._finish()

    def _concerns_transition(self, diff: etree._Element) -> bool:
        """Return whether this node is the DC and must check a CIB change for results and reasons to reschedule."""
        if not self.te.active:
            return False
        if self.ctx.state in (State.IDLE, State.TE):  # a configuration change since the last input has already aborted
            return not self.scheduling.attribute_usage.is_irrelevant(diff)
        return self.ctx.state is State.PE or not self.te.graph.complete or bool(self.te.overlap.list_running())

    def _log_failures(self, diff: etree._Element) -> None:
        """Log the operation failures in a CIB diff, whichever node they occurred on.

        Every node logs them, so the details remain available if the affected node is lost.
        """
        for node_id, entry in find_new_failures(diff):
            node = self.ctx.identity("", node_id)
            failure = read_failure(entry, node.name if node else node_id)
            if self.ctx.options.acls_enabled and failure["node"] != self.ctx.name:  # ACLs do not cover the log
                public = {name: value for name, value in failure.fields.items() if name not in ("reason", "output")}
                failure = replace(failure, fields=public)
            self.ctx.log("notice", failure.text, failure)

    def cib_saw_leave(self, node_ids: list[int], version: str, now: float) -> list[Effect]:
        """Record the CIB version at the time that nodes left the cluster, as reported by the CIB manager.

        That version determines which precomputed failover plan applies.
        """
        self._turn(now)
        self.standing.record_loss(node_ids, version)
        self.belated.look()
        return self._finish()

    def scheduler_reply(self, reference: str, graph: etree._Element | None, source: str, now: float) -> list[Effect]:
        """Handle the scheduler's transition graph (None on failure); `source` is the path of the saved input."""
        self._turn(now)
        if not (
            self.preparation.handle_scheduler_reply(reference, graph)
            or self.belated.handle_scheduler_reply(reference, graph)
        ):
            self.scheduling.scheduled(reference, graph, source)
        return self._finish()

    def operation_result(self, done: Operation, now: float) -> list[Effect]:
        """Handle an operation result from the local executor. Recurring operations report repeatedly."""
        self._turn(now)
        self.lease_recovery.result(done)
        self.lease_recovery.advance()
        self.standing.finished(done)
        return self._finish()

    def operation_refused(self, token: int, rc: int, reason: str, now: float) -> list[Effect]:
        """Handle an executor's refusal to run a resource operation."""
        self._turn(now)
        self.lrm.refused(token, rc, reason)
        self.hosting.refused(token, rc, reason)
        self.lease_recovery.advance()
        return self._finish()

    def operation_cancelled(self, token: int, rc: int, now: float) -> list[Effect]:
        """Handle an executor's reply to a CancelOperation."""
        self._turn(now)
        self.lrm.cancelled(token, rc)
        self.hosting.cancelled(token, rc)
        return self._finish()

    def metadata(self, agent: AgentId, text: etree._Element | None, now: float) -> list[Effect]:
        """Handle fetched agent metadata; `text` is None if the agent provides none."""
        self._turn(now)
        self.lrm.metadata(agent, text)
        self.hosting.metadata(agent, text)
        self.lease_recovery.advance()
        return self._finish()

    def fencing_result(self, token: int, ok: bool, has_device: bool, now: float, boot: str = "") -> list[Effect]:
        """Handle the fencer's reply to this controller's fencing request with the id `token`."""
        self._turn(now)
        self.fencing.result(token, ok, has_device, boot)
        return self._finish()

    def power_state(self, token: int, is_on: bool | None, now: float) -> list[Effect]:
        """Handle the fencer's reply to a QueryPowerState; `is_on` is None if the power state is unknown."""
        self._turn(now)
        self.te.fencing_hold.handle_power_state(token, is_on)
        return self._finish()

    def fencing_notice(
        self, target: str, action: str, origin: str, ok: bool, now: float, late: FencingTiming | None = None
    ) -> list[Effect]:
        """Handle the fencer's notification that `target` was fenced at the request of `origin`."""
        self._turn(now)
        if ok and action == "on":
            self.fencing.handle_unfencing(target)
        elif ok:
            late = late or FencingTiming()
            if self.fencing.is_outdated(target, late):
                self.ctx.log("info", f"ignoring late fencing result for {target}: the node may have rejoined since")
            else:
                self.hosting.fenced(target)
                self.fencing.notice(target, action, origin, late)
            if target.lower() == self.ctx.name.lower():
                self.rejoining.outlived_fencing()
        return self._finish()

    def remote_result(self, node: str, done: Operation, now: float) -> list[Effect]:
        """Handle an operation result from a remote node's executor."""
        self._turn(now)
        self.hosting.result(node, done)
        return self._finish()

    def remote_connected(self, node: str, number: int, uptime: float, start_state: str, now: float) -> list[Effect]:
        """Handle a successful connection to a remote node whose executor has run for `uptime` s (-1: unknown)."""
        return self._dispatch_to_connection(node, now, lambda found: found.connected(number, uptime, start_state))

    def remote_refused(self, node: str, number: int, reason: str, hopeless: bool, now: float) -> list[Effect]:
        """Handle a failed attempt to connect to a remote node; `hopeless` means that a retry would fail too."""
        return self._dispatch_to_connection(node, now, lambda found: found.refused(number, reason, hopeless=hopeless))

    def remote_listens(self, node: str, number: int, listens: bool, now: float) -> list[Effect]:
        """Handle the result of checking whether a remote node's TCP port is open after a failed connection attempt."""
        return self._dispatch_to_connection(node, now, lambda found: found.handle_port_check(number, listens))

    def remote_lost(self, node: str, number: int, reason: str, now: float) -> list[Effect]:
        """Handle the unexpected loss of a connection to a Pacemaker Remote node."""
        return self._dispatch_to_connection(node, now, lambda found: found.lost(number, reason))

    def remote_poked(self, node: str, now: float) -> list[Effect]:
        """Handle a remote node's reply to a keepalive."""
        return self._dispatch_to_connection(node, now, lambda found: found.handle_keepalive_reply())

    def remote_taken_over(self, node: str, now: float) -> list[Effect]:
        """Handle a remote node's notice that another client has taken over this node's connection to it.

        This is expected while the connection resource migrates to another cluster node, and is a failure otherwise.
        """
        return self._dispatch_to_connection(node, now, lambda found: found.taken_over())

    def remote_wants_to_stop(self, node: str, now: float) -> list[Effect]:
        """Handle a remote node's shutdown request."""
        return self._dispatch_to_connection(node, now, lambda found: self.hosting.wants_to_stop(found.name))

    def _dispatch_to_connection(self, node: str, now: float, tell: Callable[[Connection], None]) -> list[Effect]:
        self._turn(now)
        if (found := self.hosting.connection(node)) is not None:
            tell(found)
        return self._finish()

    def load(self, mode: int, limit: int, now: float) -> list[Effect]:
        """Handle a load measurement of this node; `limit` is its maximum number of parallel jobs."""
        self._turn(now)
        if self.startup.started:
            self.own_load.report_load(NodeLoad(Mode(mode), limit))
        return self._finish()

    def watchdog(self, guarded: bool, now: float) -> list[Effect]:
        """Record whether a watchdog would reset this node if its cluster stack hung."""
        self._turn(now)
        self.role.watchdog(guarded)
        self.unguarded.record_check(guarded=guarded)
        return self._finish()

    def stalled(self, seconds: float, now: float) -> list[Effect]:
        """Delay the controller's actions after its process was frozen, until this node's membership is confirmed.

        The other nodes may have formed a new membership during the pause.
        """
        self._turn(now)
        if self.ctx.state not in (State.STA, State.STO, State.TER):
            level = "warning" if seconds >= _LONG_PAUSE else "debug"
            self.ctx.log(
                level,
                f"controller paused for {seconds:.1f} s (the process was stalled or suspended); "
                f"delaying actions until this node's membership is confirmed",
            )
            self.ctx.extend_deadlines(seconds)
            self.router.hold()
            if seconds >= _GAP_PAUSE:  # A frozen node never sees that it has had no quorum.
                self.te.replicas.begin_gap()
        return self._finish()

    def lost(self, what: str, now: float) -> list[Effect]:
        """Exit after losing an essential connection, so that the supervisor restarts the controller."""
        self._turn(now)
        if self.ctx.state in (State.STO, State.TER):
            self.ctx.emit(Exit(0))
        else:
            self.ctx.log("critical", f"lost the connection to {what}")
            self.ctx.emit(Exit(102))
        return self._finish()

    def timer(self, name: str, now: float) -> list[Effect]:
        """Handle the expiry of timer `name`."""
        self._turn(now)
        self.ctx.timers.pop(name, None)
        if name.startswith(ACTION_TIMER):
            self.te.action_timeout(name, self.router.hold)
        elif name.startswith(REMOTE_TIMER):
            self.hosting.timer(name)
        elif name in _TIMEOUTS:
            self.ctx.raise_input(_TIMEOUTS[name], name)
        else:
            self._timers()[name]()
        return self._finish()

    def _timers(self) -> dict[str, Callable[[], object]]:
        return {
            ELECTION_TIMER: lambda: self.members.apply_election_effects(self.election.timeout()),
            HOLD_TIMER: self.router.retry_membership_check,
            ANNOUNCE_TIMER: lambda: self.joiner.announce() if self.ctx.state is State.PEN else None,
            PENDING_MONITORS_TIMER: self.lrm.pending_monitors.write_overdue,
            CIB_TIMER: self._expire_cib_requests,
            OPTIONS_TIMER: self.startup.read_options,
            JOIN_RETRY_TIMER: self.join.again,
            RECONCILIATION_TIMER: self.hosting.reconciler.read_status,
            RECORD_TIMER: self.fencing.write_again,
            FENCING_HOLD_TIMER: self.te.fencing_hold.check,
            MONITOR_TIMER: self.lease_recovery.resumption.report_findings,
            REPLY_TIMER: self.lease_recovery.check_resumption,
            RETRY_TIMER: self.scheduling.retry,
            LEASE_RECOVERY_TIMER: self.lease_recovery.end_lease_wait,
            LEASE_REQUEST_TIMER: self.startup.lease_request.check_suspension,
            REFUSAL_TIMER: self.lrm.start_guard.answer,
            REJOIN_TIMER: self.rejoining.look,
            SHUTDOWN_REQUEST_TIMER: self._verify_shutdown_request,
            INHERITANCE_TIMER: lambda: self._request_shutdown() if self.router.inheritance.look() else None,
            BELATED_TIMER: self.belated.start_planning,
            QUIET_TIMER: self.preparation.start_planning,
            QUORUM_TIMER: lambda: self.te.restart("Quorum gained"),
            RECHECK_TIMER: lambda: self.te.restart("Recheck while actions are held back"),
            OVERLAP_TIMER: self.te.advance,
            REMOTE_BATCH_TIMER: self.te.check_remote_batch,
            SLOW_REMOTES_TIMER: self.te.check_slow_remotes,
        }

    def _expire_cib_requests(self) -> None:
        if overdue := self.ctx.overdue():
            more = f" (and {len(overdue) - 1} more)" if len(overdue) > 1 else ""
            self.ctx.log("warning", f"CIB request {overdue[0][0]} timed out{more}", fault=RECURRING)
        for call_id, callback in overdue:
            self._answered(callback, call_id, _TIMED_OUT, None)
        self.scheduling.resume_after_updates()

    def _expected_down(self, node_id: str) -> bool:
        peer = self.ctx.peers.by_id(node_id)
        if peer is None:
            return self.ctx.remote(node_id) is not None and self.te.has_dismissed(node_id)
        return peer.expected == "down" or self.te.expects_down(peer)

    def _history_replaced(self, notification: etree._Element, diff: etree._Element) -> bool:
        """Return whether a CIB change may be the DC replacing this node's operation history.

        If so, this node writes its resource failures to the CIB again. The change must be a transaction or, where
        transactions are unsupported, an update from the DC.

        The diff must also touch this node's history. Otherwise fail count updates would match too, and the failures
        would be rewritten in an endless loop.
        """
        by_dc = notification.get("src") == self.ctx.dc != self.ctx.name and not is_feature_set_at_least(
            self.ctx.cluster_feature_set, TRANSACTIONS
        )
        replaced = by_dc or notification.get("cib_op") == HISTORY_REPLACED
        return replaced and touches_history(diff, str(self.ctx.node_id))

    @staticmethod
    def _status_replaced(notification: etree._Element, diff: etree._Element) -> bool:
        """Return whether a CIB replacement that no controller requested has changed the nodes or status section.

        A client can replace or erase these sections. A CIB manager also replaces them when the nodes' CIBs differ. The
        resource states may then be outdated, even though the new CIB has the higher version.
        """
        own = notification.get("cib_clientname") in CONTROLLER_NAMES
        return not own and touches(diff, "status", "nodes")

    def _removes_joined_node(self, diff: etree._Element) -> bool:
        """Return whether the diff removes a joined node or its state.

        The scheduler would then ignore the node and start its resources a second time elsewhere.
        """
        joined = [str(peer.node_id) for peer in self.ctx.peers.all() if peer.phase is JoinPhase.CONFIRMED]
        return self.ctx.state in (State.IDLE, State.PE, State.TE) and removes_nodes(diff, joined)
