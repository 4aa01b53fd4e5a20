"""The fencer's state machine: client and peer requests, fencing operations and local devices. No I/O.

Rules: docs/protocols/daemons.md 5; docs/protocols/ipc.md 3.5. In short:

- A fencing operation has one owner, the fencer whose client asked for it; a node's request to fence itself is
  relayed to another one. The same request while one is in flight becomes its duplicate and gets its result.
- Every fencer records operations it hears of (the owner's query) and closes them with the owner's broadcast, which
  the owner receives too. Only then do clients get their replies and notifications.
- A peer that is told to fence uses the named device, or its capable devices one after the other.

Theory of operation: `operations.py` has the operations from the request to the answers,
`coordinator.py` drives those that we own (`OwnedOperation`), `device_registry.py` and `device_queues.py` the
devices; this file connects them with clients and peers. `InputContext` brings time, an unused id and a random number
into each input.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from types import MappingProxyType

from lxml import etree

from hashell.model.agent_metadata import AgentMetadata
from hashell.model.diagnostics import quote_for_log
from hashell.model.quorum.silent_nodes import Silence
from hashell.model.result_codes import ExecStatus
from hashell.model.timing.formulas import RingTiming
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId, FenceResult
from hashell.stack.effects import AckClient, Effect, LogLine, ReplyClient, SendPeer
from hashell.stack.stonithd import coordinator, history_sync, power_on, power_state, revivals, watchdog_fencing
from hashell.stack.stonithd.client_requests import Call, Caller
from hashell.stack.stonithd.configuration import FencingConfiguration
from hashell.stack.stonithd.device import FENCING_ACTIONS
from hashell.stack.stonithd.device_registry import DeviceSpec
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.operations import Operations
from hashell.stack.stonithd.reboot_detection import ALREADY_REBOOTED, Process
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED
from hashell.stack.stonithd.self_fencing import MustLeave
from hashell.stack.stonithd.topology import read_level
from hashell.stack.stonithd.withdrawal import Withdrawal
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import CallOption, find_data
from hashell.stack.wire.stonithd.operation import (
    A_HUMAN,
    SUCCESS,
    FenceOp,
    Outcome,
    State,
    owner_lost_outcome,
    target_alive_outcome,
)

_UNKNOWN = 76


class Fencer(Operations):
    """The state machine of one node's fencer.

    `local` is the node's name. `told` holds the nodes' watchdog timeouts, as saved by the previous fencer process.
    `resets_in` is this node's timeout at the start, as for `watchdog`.
    """

    def __init__(
        self,
        local: str,
        told: Mapping[str, int | None] = MappingProxyType({}),
        process: Process | None = None,
        resets_in: int = 0,
    ) -> None:
        super().__init__(local, told, process or Process(), resets_in)
        self.withdrawal = Withdrawal(self._self_fencing, self._greeting, self._process.mark)
        self._configured: list[DeviceSpec] = []
        self._configured_nodes: list[str] = []
        self._telling = history_sync.HistoryBroadcaster(local, self.history)
        self._revivals = revivals.Revivals(local, self.history, self._ring)
        self._quorate = True  #: as far as we know
        self._announced: dict[str, None] = {}
        self._handlers: dict[str, Callable[[Caller, Call, InputContext], list[Effect]]] = {
            "st_query": self._query,
            "st_execute": self._execute,
            "st_power_state": self._power_state,
            "st_fence": self._fence,
            "st_fence_history": self._history_call,
            "st_device_register": self._change_devices,
            "st_device_remove": self._change_devices,
            "st_level_add": self._change_levels,
            "st_level_remove": self._change_levels,
        }
        self._peer_handlers: dict[str, Callable[[str, etree._Element, InputContext], list[Effect]]] = {
            "st_query": self._peer_query,
            "st_fence": self._peer_fence,
            "st_fence_history": self._peer_history,
            "st_relay": self._peer_relay,
            "poke": self._peer_greeting,
            "st_timeout_update": self._peer_timeout,
        }

    def restore_power_ons(self, saved: etree._Element) -> list[Effect]:
        """Resume the reboots that an earlier fencer has left unfinished, unless the node has restarted since.

        After a restart, no peer may remember that a target has been switched off on purpose in the meantime.
        """
        is_same_boot = self._process.respawned and Process.from_greeting(saved).boot == self._process.boot
        return self._power_ons.restore(saved) if is_same_boot else []

    # --- clients

    def client_opened(self, client: str, pid: int, *, privileged: bool = True) -> list[Effect]:
        self._clients[client] = Caller(client, pid, privileged)
        return []

    def client_closed(self, client: str, at: InputContext) -> list[Effect]:
        """Forget a disconnected client of the fencer. The fencing operations that it requested continue."""
        self._clients.pop(client, None)
        return []

    def client_request(self, client: str, request_id: int, element: etree._Element, at: InputContext) -> list[Effect]:
        """Handle a request from a local client."""
        known = self._clients.get(client)
        if known is None:
            return [LogLine("warning", f"ignored a fencer request from unknown client {client}")]
        op = element.get("st_op") or element.get("crm_task") or ""
        if op == "register":
            known.name = f"{element.get('st_clientname') or 'client'}.{known.pid}"
            answer = etree.Element("reply", st_op="register", st_clientid=known.id)
            return [ReplyClient(client, request_id, answer)]
        if op == "st_notify":
            known.subscribe(element)
            is_new = element.get("st_notify_activate") == "st_notify_fence"
            return [AckClient(client, request_id, 0), *(self._report_own_fencing(client) if is_new else ())]
        if op == "rm_node_cache":
            return []
        element.set("st_clientid", known.id)
        element.set("st_clientname", known.name or str(known.pid))
        self.nodes.resolve_target(element)
        call = Call(client, request_id, element, CallOption(integer_of(element, "st_callopt")))
        handler = self._handlers.get(op)
        if handler is None:
            return [self._answer(call, messages.refusal(element, denied=False))]
        return handler(known, call, at)

    # --- configuration

    def configure(self, found: FencingConfiguration, now: float) -> list[Effect]:
        """Apply the current fencing configuration from the CIB."""
        self.nodes.update_from_cib(found.nodeids)
        self.topology.replace_cib(found.levels)
        self.topology.attributes = dict(found.attributes)
        self.table.configured_off = found.stay_off
        self._uses_unfencing = found.uses_unfencing
        self._configured = found.devices
        self._self_fencing.waiting_ms = found.waiting_ms
        self._self_fencing.have_watchdog = found.have_watchdog
        self._self_fencing.has_sbd_disk = found.has_sbd_disk
        self._self_fencing.only = found.self_fencing
        self._self_fencing.nodes = {name.lower(): number for name, number in found.nodeids.items()}
        removed = [name for name in self._configured_nodes if name not in found.nodeids]
        self._configured_nodes = list(found.nodeids)
        self._power_watch.is_allowed = found.allows_power_watch
        return self._replace_devices(now) + self._power_ons.handle_removal(removed) + self._update_watch()

    def handle_remote_returns(self, nodes: Sequence[str]) -> list[Effect]:
        """Handle remote nodes that have come online."""
        return self._power_ons.handle_returns(nodes)

    def _update_watch(self) -> list[Effect]:
        return self._power_watch.update(self._configured_nodes)

    def _replace_devices(self, now: float) -> list[Effect]:
        own = self._self_fencing.device()
        return self.table.replace_cib([*self._configured, *([own] if own else [])], now)

    def watchdog(self, resets_in: int, at: InputContext, *, guarded: bool) -> list[Effect]:
        """Record this node's watchdog timeout, and announce any change to the other fencers.

        `resets_in` is the timeout in milliseconds, or 0 for none. `guarded` means that sbd or hashell feeds the
        watchdog.

        With watchdog fencing, Pacemaker peers assume that a lost node resets itself in time. If this node has such
        peers and cannot guarantee the reset, it leaves the cluster.
        """
        self_fencing, effects = self._self_fencing, list[Effect]()
        if resets_in != self_fencing.resets_in:
            self_fencing.resets_in = resets_in
            effects = [*self._replace_devices(at.now), self._greeting()]
        # hashell's own watchdog is not armed without quorum, and no resources run here then.
        if self_fencing.must_leave(self._members, at.now, guarded=guarded or not self._quorate):
            effects.append(MustLeave())
        return effects

    @property
    def uses_watchdogs(self) -> bool:
        """Whether watchdog fencing or an sbd disk is configured, or this node has a watchdog for the former."""
        self_fencing = self._self_fencing
        return bool(self_fencing.waiting_ms or self_fencing.resets_in or self_fencing.has_sbd_disk)

    def handle_clean_stop(self, left_running: Sequence[str]) -> list[Effect]:
        """Handle the completed stop of this node, which has disarmed its watchdog.

        `left_running` is the result of `Withdrawal.list_distrusted`. If it includes this node, the other fencers are
        notified that they must not rely on its watchdog.
        """
        effects = self._self_fencing.record_stop(left_running)
        if effects and self.local in left_running:
            text = "resources may still be running here; neither sbd nor a watchdog fences this node until it restarts"
            effects += [LogLine("notice", text), self._greeting()]
        return effects

    def _change_devices(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        """Register or remove a fence device at a client's request (docs/protocols/ipc.md 3.5)."""
        data = find_data(call.element, "id")
        ident = (data.get("id") or "") if data is not None else ""
        agent = (data.get("agent") or "") if data is not None else ""
        new = call.element.get("st_op") == "st_device_register"
        if data is None or not ident or (new and not agent):
            outcome = Outcome(ExecStatus.INVALID, 2, "A fence device needs an id and an agent")
            return self._finish_registration(call, outcome)
        if not new:
            return self.table.remove(ident, api=True, now=at.now) + self._finish_registration(call, SUCCESS, ident)
        params = {str(k): str(v) for a in data.iterfind("attributes") for k, v in a.items()}
        spec = DeviceSpec(ident, agent, params, provides_unfencing=data.get("rsc_provides", "").lower() == "unfencing")
        return self.table.register(spec, api=True, now=at.now) + self._finish_registration(call, SUCCESS, ident)

    def _change_levels(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        """Add or remove a fencing level at a client's request."""
        data = next(call.element.iter("fencing-level"), None)
        level = read_level(data) if data is not None else None
        if level is None:
            rc = 2 if data is not None else _UNKNOWN
            outcome = Outcome(ExecStatus.INVALID, rc, "A fencing level needs a target and an index")
            return self._finish_registration(call, outcome)
        if call.element.get("st_op") == "st_level_remove":
            self.topology.remove(level[0], level[1])
        elif not self.topology.add(*level):
            outcome = Outcome(ExecStatus.INVALID, 2, "A fencing level needs an index from 1 to 9 and devices")
            return self._finish_registration(call, outcome)
        return self._finish_registration(call, SUCCESS, f"{level[0].value}[{level[1]}]")

    def _finish_registration(self, call: Call, outcome: Outcome, name: str = "") -> list[Effect]:
        """Reply to the client, and notify the subscribers if the device or level `name` has changed."""
        answer = self._answer(call, messages.reply(call.element, outcome))
        op = call.element.get("st_op") or ""
        told = self._notify(op, SUCCESS, etree.Element(op, st_device_id=name)) if name else []
        return [answer, *told, *self._update_watch()]

    # --- commands of clients

    def _query(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        data = find_data(call.element, "st_device_action")
        target = (data.get("st_target") or "") if data is not None else ""
        action = (data.get("st_device_action") or "off") if data is not None else "off"

        def send(answer: etree._Element) -> list[Effect]:
            if not client.privileged:
                etree.strip_elements(answer, "attributes")  # they include passwords, which ACLs may hide from this user
            return [self._answer(call, answer)]

        return self._execution.list_devices(call.element, action, target, at, send)

    def _execute(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        data = find_data(call.element, "st_device_id")
        if data is None:
            outcome = Outcome(ExecStatus.INVALID, _UNKNOWN, "The request does not specify a fence device")
            return [self._answer(call, messages.reply(call.element, outcome))]

        def send(answer: etree._Element) -> list[Effect]:
            return [self._answer(call, answer)]

        return self._execution.execute(call.element, at, send)

    def _power_state(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        def send(is_on: bool | None) -> list[Effect]:
            return [self._answer(call, messages.build_power_state_reply(call.element, is_on))]

        return self._execution.query_power_state(call.element, at, send)

    def _fence(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        data = find_data(call.element, "st_target")
        target = (data.get("st_target") or "") if data is not None else ""
        action = (data.get("st_device_action") or "") if data is not None else ""
        if data is None or not target or action not in FENCING_ACTIONS:
            rc = 2 if data is not None and target else _UNKNOWN
            outcome = Outcome(ExecStatus.INVALID, rc, "Fencing needs a target and one of off, reboot, on")
            return [self._answer(call, messages.reply(call.element, outcome))]
        if call.options & CallOption.NODEID and not call.options & CallOption.MANUAL_ACK:
            # A device would take the number for one of its outlets.
            outcome = Outcome(ExecStatus.NO_FENCE_DEVICE, 1, f"No node has the id {target}")
            return [self._answer(call, messages.reply(call.element, outcome))]
        target = next((name for name in self._members if name.lower() == target.lower()), target)
        asked = FenceOp.from_request(call.element, at.fresh, target, action, self.local, at.wall)
        op = self._redundancy.note(asked, at.now)
        if call.options & CallOption.MANUAL_ACK and self._is_alive(target):
            refusal = target_alive_outcome(target)
            return [LogLine("error", refusal.reason), self._answer(call, messages.reply(call.element, refusal))]
        self._calls[op.id] = [call]
        if call.options & CallOption.MANUAL_ACK:
            self.history.add(op)
            op.delegate, op.state, op.outcome = A_HUMAN, State.DONE, SUCCESS
            return [SendPeer(messages.fence_broadcast(op))]
        tolerance = integer_of(data, "st_tolerance")
        if tolerance and (done := self.history.recent_success(target, action, at.wall, tolerance)):
            op.state, op.outcome, op.delegate, op.completed = State.DONE, SUCCESS, done.delegate, done.completed
            return self._answer_op(op)
        twin = self.history.in_flight(target, action)
        self.history.add(op)
        if twin is not None and self._can_merge(twin, op):
            op.state = State.DUPLICATE
            self._duplicates.setdefault(twin.id, []).append(op.id)
            log = LogLine(
                "notice", f"fencing action '{action}' on {target} is already in progress; merging the duplicate request"
            )
            return [log, *self._extend_duplicates(twin.id, [op.id])]
        return self._carry_out(op, call)

    def _is_alive(self, node: str) -> bool:
        """Return whether a node is certainly running, because it is in the cluster or the fencers' CPG group."""
        return node in self._ring or self._is_member(node)

    def _is_member(self, node: str) -> bool:
        return any(node.lower() == name.lower() for name in self._members)

    # --- peers

    def set_membership(self, nodes: Sequence[str], *, quorate: bool = True, now: float | None = None) -> list[Effect]:
        """Handle a change of cluster membership or quorum. `nodes` includes members without a fencer.

        With `now`, the wait for a lost node's watchdog counts from this change instead of from the fencing request.
        """
        early = [ident for ident, drive in self._owned.items() if not self._is_excluded(drive.op.target)]
        self._quorate = quorate
        self._ring.update_members(nodes)
        self._self_fencing.present = {name.lower() for name in nodes}
        self._redundancy.quorum(quorate)
        self._self_fencing.record_exclusions(self._is_excluded, now)
        effects = self._power_ons.handle_quorum(quorate, now or 0.0)
        effects += self.withdrawal.handle_quorum(is_quorate=quorate)
        for ident, drive in self._owned.items():
            # The target may have fed its watchdog until now, so time since an earlier exclusion no longer counts.
            whole = self._self_fencing.seconds(drive.op.target)
            restarts = drive.reset_seconds < whole or (ident in early and self._is_excluded(drive.op.target))
            drive.reset_seconds = max(drive.reset_seconds, whole)
            if restarts and drive.resetting and drive.op.outcome is None:
                effects += self._announce_timeout(drive, watchdog_fencing.start_wait(drive))
        return effects

    def _is_excluded(self, node: str) -> bool:
        """Return whether the local partition has quorum and the given node is not part of it."""
        return self._quorate and node not in self._ring

    def handle_silences(self, silences: Sequence[Silence], at: InputContext) -> list[Effect]:
        """Handle the list of members that have stopped answering the membership daemon."""
        return self._power_watch.handle_silences(silences, at.now)

    def set_timing(self, ring: RingTiming, at: InputContext) -> None:
        """Update the membership timeouts, which determine how long to wait for a peer's result or a watchdog."""
        self._self_fencing.set_timing(ring, at.now)

    def members(
        self,
        members: Sequence[str],
        joined: Sequence[str],
        left: Sequence[str],
        at: InputContext,
        resumed: Sequence[str] = (),
    ) -> list[Effect]:
        """Update the pending fencing operations after peer fencers joined or left the CPG group.

        `resumed` lists the nodes whose fencer rejoined without restarting.
        """
        before, self._members = self._members, list(members)
        for name in left:
            self._ring.fencer_left(name)
        for name in joined:
            self._ring.fencer_joined(name, resumed=name in resumed)
            self._redundancy.handle_join(name)
            self._revivals.handle_join(name)
        effects = self.withdrawal.handle_members(members, joined)
        effects += self._power_ons.handle_membership(members, joined, left)
        if any(name != self.local for name in joined):
            self._announced.clear()
            effects.append(self._greeting())
        effects += self._telling.handle_membership(before, members, joined)
        for name in joined:
            for drive in self._find_owned_operations(name):
                effects += self._announce_timeout(
                    drive, watchdog_fencing.handle_target_return(drive, resumed=name in resumed)
                )
        for name in left:
            for drive in list(self._owned.values()):
                effects += self._announce_timeout(drive, coordinator.peer_lost(drive, name))
            for op in [o for o in self.history.ops.values() if o.pending and self._find_coordinator(o) == name]:
                if op.id not in self._owned:
                    op.state, op.outcome = State.FAILED, owner_lost_outcome(name)
                    effects += self._finish(op, at.wall, at.now)
        return self._add_power_ons(effects, at)

    def peer_message(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        """Handle a message from a fencer, possibly this one."""
        return self._add_power_ons(self._dispatch_peer_message(sender, element, at), at)

    def _dispatch_peer_message(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        op = element.get("st_op") or ""
        if element.tag == "st-reply":
            if op == "st_notify" or element.get("t") == "st_notify":
                return self._peer_notify(sender, element, at)
            drive = self._owned.get(element.get("st_remote_op") or "")
            if drive is None:
                return []
            if op == "st_query":
                return self._announce_timeout(drive, coordinator.handle_query_reply(drive, sender, element))
            return self._announce_timeout(
                drive, coordinator.handle_action_result(drive, sender, messages.read_outcome(element))
            )
        handler = self._peer_handlers.get(op)
        if handler is None:
            return [
                LogLine(
                    "warning",
                    f"ignored a fencer message of unknown type {quote_for_log(op or element.tag)} from {sender}",
                )
            ]
        return handler(sender, element, at)

    def _greeting(self) -> SendPeer:
        return SendPeer(self.withdrawal.add_request(self._power_ons.add_records(self._build_greeting())))

    def _peer_greeting(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        fencer = Process.from_greeting(element)
        if self._ring.identify(sender, fencer):
            self._redundancy.handle_join(sender)
        effects = self._self_fencing.record_greeting(sender, element)
        effects += self.withdrawal.handle_greeting(sender, element)
        effects += self._power_ons.handle_greeting(sender, element)
        for drive in self._find_owned_operations(sender):
            effects += watchdog_fencing.handle_target_greeting(drive, fencer)
        return effects + self._revivals.handle_greeting(sender, self._members)

    def _fence_revived(self, node: str, at: InputContext) -> list[Effect]:
        """Fence a node that has outlived its fencing. One with an unfencing device leaves the cluster by itself."""
        undone = self._revivals.find_undone_fencing(node)
        if undone is None or self._has_unfencing_device():
            return []
        effects = [self._revivals.schedule_retry(node)]
        # Without quorum, an absent node may have rebooted and joined the others.
        if self.history.is_being_fenced(node) or not (self._quorate or self._is_member(node)):
            return effects
        request = revivals.build_request(undone)
        op = FenceOp.from_request(request, at.fresh, undone.target, undone.action, self.local, at.wall)
        self.history.add(self._redundancy.note(op, at.now))
        effects.append(LogLine("notice", f"fencing {node} again: it has rejoined without a reboot since its fencing"))
        return effects + self._start_coordinating(op, request, request, "")

    def _peer_query(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        ident, target = element.get("st_remote_op") or "", element.get("st_target") or ""
        action = element.get("st_device_action") or ""
        if not ident or not target or action not in FENCING_ACTIONS:
            return [
                LogLine("warning", f"ignored a fencing query from {sender} that lacks an operation, target or action")
            ]
        if ident not in self.history.ops:
            asked = FenceOp.from_request(element, ident, target, action, sender, at.wall)
            self.history.add(self._redundancy.note(asked, at.now))
        relayed = element.get("st_remote_op_relay") or ""
        self._relayed.pop(relayed, None)
        if relayed in self.history.ops and relayed != ident:
            del self.history.ops[relayed]
            self._calls.setdefault(ident, []).extend(self._calls.pop(relayed, []))
            self._duplicates.setdefault(ident, []).extend(self._duplicates.pop(relayed, []))

        # The DC also requests the fencing of a node that a user has just rebooted. That request changes nothing.
        op = self.history.ops[ident]
        is_redundant = action == "reboot" and self._redundancy.outcome(op) is not None
        effects = [] if is_redundant else self._power_ons.handle_request(op, at.now)
        reply = self._execution.list_devices(element, action, target, at, lambda answer: [SendPeer(answer, sender)])
        return effects + reply

    def _peer_fence(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        """Execute a fencing action that the coordinating fencer has delegated to this node."""
        if self._process.has_rebooted_since(element.get(messages.MARK)):
            return [SendPeer(messages.execution_reply(element, "", ALREADY_REBOOTED), sender)]
        op = self.history.ops.get(element.get("st_remote_op") or "")
        if op is not None and op.pending:
            op.state = State.EXECUTING
        return self._execution.fence(element, op, at, lambda answer: [SendPeer(answer, sender)])

    def _peer_relay(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        """Take over a fencing request that a peer forwarded because the peer is itself the target.

        This node coordinates the fencing under a new operation id. A forwarded request for any other target is refused.
        """
        inner = find_data(element, "st_target")  # Pacemaker passes its client's request on as it is
        data = element if inner is None else inner
        target, action = data.get("st_target") or "", data.get("st_device_action") or ""
        relay = element.get("st_remote_op") or ""
        if target.lower() != sender.lower() or action not in FENCING_ACTIONS or not relay:
            return [
                LogLine(
                    "warning",
                    f"refused the request of {sender} to coordinate fencing ({action}) of {target!r}: "
                    "a node may delegate only its own fencing",
                )
            ]
        op = FenceOp.from_request(element, at.fresh, target, action, self.local, at.wall)
        self.history.add(self._redundancy.note(op, at.now))
        return self._start_coordinating(op, element, data, relay)

    def _peer_timeout(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        """Forward a peer's updated timeout for a fencing operation to the local clients that wait for it."""
        op = self.history.ops.get(element.get("st_remote_op") or "")
        if sender == self.local or op is None or not op.pending:
            return []
        return self._extend_timeout(op.id, integer_of(element, "st_timeout"))

    def _peer_notify(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        data = next(element.iter("st_notify_fence"), None)
        ident = (data.get("st_remote_op") or "") if data is not None else ""
        if data is None or not ident:
            return []
        op = self.history.ops.get(ident)
        if op is None:
            target, action = data.get("st_target") or "", data.get("st_device_action") or ""
            op = FenceOp(ident, target, action, data.get("st_origin") or sender, data.get("st_clientid") or "")
            op.client_name = data.get("st_clientname") or ""
            self.history.add(op)
        elif op.completed and not op.given_up:
            return []
        op.outcome = messages.read_outcome(data)
        op.boot = op.boot or data.get(messages.BOOT, "")
        op.mark = op.mark or data.get(messages.MARK, "")
        by_hand = data.get("st_delegate") == A_HUMAN
        if by_hand and op.target.lower() != self.local.lower() and self._is_member(op.target):
            # Pacemaker accepts such a confirmation. Cluster membership is not checked, because its updates arrive
            # separately and possibly later, so the DC alone might reject what all others accepted.
            op.outcome = target_alive_outcome(op.target)
        op.state = State.DONE if op.outcome.ok else State.FAILED
        op.delegate = data.get("st_delegate") or op.delegate
        if op.delegate.lower() == op.target.lower():  # Only the run that the coordinator has named resets itself.
            op.mark = data.get(messages.MARK, "")
        # Since the operation was abandoned, the target's restarts were not tracked, unless it is this node.
        if op.completed and (op.target.lower() != self.local.lower() or op.join is None):
            own = self._report_own_fencing() if self._note_own_fencing(op, is_late=True) else []
            own += self._power_ons.handle_result(op, at.now, is_witnessed=False)
            return own + self._notify("st_notify_history", SUCCESS, None)
        if op.outcome.ok and op.outcome != ALREADY_FENCED and not by_hand:
            self._redundancy.fenced(op, at.now, member=self._execution.is_member(op.target))
        return self._finish(op, at.wall, at.now)

    # --- history

    def _history_call(self, client: Caller, call: Call, at: InputContext) -> list[Effect]:
        data = find_data(call.element, "st_target")
        target = (data.get("st_target") or "") if data is not None else ""
        if call.options & CallOption.CLEANUP:
            self.history.clean(target)  # the client may query the history before the broadcast returns
            message = history_sync.cleanup_message(target)
            return [self._answer(call, messages.reply(call.element, SUCCESS)), SendPeer(message)]
        if call.options & CallOption.BROADCAST:
            message = history_sync.broadcast_message(list(self.history.ops.values()))
            return [self._answer(call, messages.reply(call.element, SUCCESS)), SendPeer(message)]
        listed = None
        if ops := self.history.newest_first(target):
            listed = etree.Element("st_history")
            listed.extend([messages.history_entry(op, with_id=False) for op in ops])
        return [self._answer(call, messages.reply(call.element, SUCCESS, listed))]

    def _peer_history(self, sender: str, element: etree._Element, at: InputContext) -> list[Effect]:
        options = CallOption(integer_of(element, "st_callopt"))
        if options & CallOption.CLEANUP:
            data = find_data(element, "st_target")
            self.history.clean((data.get("st_target") or "") if data is not None else "")
            return self._notify("st_notify_history", SUCCESS, None)
        if sender == self.local:
            self._telling.heard(all_known=True)
            return self._notify("st_notify_history_synced", SUCCESS, None)
        merged = history_sync.merge(self.history, element, self.local, at.wall, self._stays_pending)
        self._telling.heard(all_known=not merged.news)
        tell = [op for op in merged.news if op.id not in self._announced]
        self._announced.update(dict.fromkeys(op.id for op in tell))
        effects: list[Effect] = [SendPeer(history_sync.broadcast_message(tell))] if tell else []
        for op in merged.closed:
            if op.id in self._owned:  # peers wait for the owner's result
                effects.append(SendPeer(messages.fence_broadcast(op)))
            effects += self._finish(op, op.completed or at.wall, at.now)
        for op in (op for op in merged.learned if op.action != "on"):  # an unfencing may predate the last fencing
            effects += self._report_own_fencing() if self._note_own_fencing(op, is_late=True) else []
        for op in merged.learned:
            effects += self._power_ons.handle_result(op, at.now, is_witnessed=False)
        self._power_ons.note_heard(sender)
        if merged.changed:
            effects += self._notify("st_notify_history", SUCCESS, None)
        return effects + self._notify("st_notify_history_synced", SUCCESS, None)

    # --- agents and timers

    def agent_ended(self, run: int, result: FenceResult, at: InputContext) -> list[Effect]:
        """Handle the result of a fence agent run."""
        return self.runs.finished(run, result, at.now)

    def metadata(self, agent: AgentId, meta: AgentMetadata | None, at: InputContext) -> list[Effect]:
        """Handle a fence agent's fetched metadata."""
        return self.table.agent_metadata(agent.type, meta, at.now) + self._update_watch()

    def timer(self, name: str, at: InputContext) -> list[Effect]:
        if name == history_sync.TIMER:
            return self._telling.send_scheduled_broadcast()
        kind, _, rest = name.partition(":")
        if kind == "run":
            return self.runs.retry(int(rest), at.now)
        if kind == "delay":
            return self.runs.release(int(rest), at.now)
        if kind == power_state.TIMER:
            return self._power.timer(int(rest), at.now)
        if kind == "look":
            return self.runs.interrupt(int(rest), at.now)
        if kind == power_on.RETRY_TIMER:
            return self._power_ons.handle_retry_timer(rest, at.now)
        if kind == power_on.OVERDUE_TIMER:
            return self._power_ons.handle_overdue_timer(rest)
        if kind == revivals.TIMER:
            return self._fence_revived(rest, at)
        if kind == "meta":
            return self.table.metadata_timer(rest)
        return self._add_power_ons(self._handle_operation_timer(rest), at)

    def _handle_operation_timer(self, name: str) -> list[Effect]:
        what, _, ident = name.partition(":")
        drive = self._owned.get(ident)
        if drive is None:
            return []
        if what == "query":
            return self._announce_timeout(drive, coordinator.handle_query_timeout(drive))
        timed_out = Outcome(ExecStatus.TIMEOUT, 1, f"Fencing did not complete within {what} timeout")
        if what == "reset":
            member = self._is_alive(drive.op.target)
            is_disarmed = self._self_fencing.may_be_disarmed(drive.op.target)
            effects = watchdog_fencing.finish_wait(drive, member=member, quorate=self._quorate, is_disarmed=is_disarmed)
            return self._announce_timeout(drive, effects)
        if what == "again":
            has_watchdog, _ = self._self_fencing.check_watchdog(drive.op.target, member=True)
            return self._announce_timeout(drive, coordinator.resume_self_fencing(drive, has_watchdog=has_watchdog))
        if what == "peer":
            return self._announce_timeout(drive, coordinator.handle_action_result(drive, drive.peer, timed_out))
        return self._announce_timeout(drive, coordinator.handle_total_timeout(drive, timed_out))

    def check_invariants(self) -> None:
        """Raise AssertionError if the fencer's state is inconsistent."""
        self.table.check_invariants()
        self.runs.check_invariants()
        for ident, drive in self._owned.items():
            assert ident == drive.op.id and ident in self.history.ops
            assert not drive.peer or drive.started
        for ident in self._calls:
            assert ident in self.history.ops, "a client waits for an unknown operation"
        for first in self._duplicates:
            assert first in self.history.ops
