"""The life cycle of fencing operations, from a client's request to the replies. No I/O.

One node's fencer coordinates each operation (see `coordinator.py`) and broadcasts the result. Every fencer,
including that one, marks the operation as finished when the broadcast arrives. Duplicate requests wait for the result
of the operation in progress.
"""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial

from lxml import etree

from hashell.model.events import Event, EventId
from hashell.model.values.scalars import integer_of
from hashell.stack.effects import CancelTimer, Effect, LogLine, ReplyClient, SendEvent, SendPeer
from hashell.stack.stonithd import coordinator
from hashell.stack.stonithd.client_requests import Call, Caller, timeout_events
from hashell.stack.stonithd.device_queues import RunQueue
from hashell.stack.stonithd.device_registry import DeviceTable
from hashell.stack.stonithd.execution import DEFAULT_TIMEOUT, Execution
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.membership_view import MembershipView
from hashell.stack.stonithd.node_ids import NodeIds
from hashell.stack.stonithd.owned_operation import TIMEOUT_SHARE, TIMERS, OwnedOperation, end
from hashell.stack.stonithd.power_on import PowerOns
from hashell.stack.stonithd.power_state import PowerStates
from hashell.stack.stonithd.power_watch import PowerWatch
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED, TARGET_REJOINED, RedundancyTracker
from hashell.stack.stonithd.self_fencing import SelfFencing
from hashell.stack.stonithd.topology import Topology
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import (
    BOOT,
    FOR_EARLIER_BOOT,
    FOR_THIS_BOOT,
    MUST_RESET,
    NEW_BOOT_SINCE,
    CallOption,
    find_data,
)
from hashell.stack.wire.stonithd.operation import A_HUMAN, NO_DEVICE, SUCCESS, FenceOp, Outcome, State


class Operations:
    """The fencer's base class, which tracks fencing operations from a client's request to the reply."""

    def __init__(self, local: str, told: Mapping[str, int | None], process: Process, resets_in: int) -> None:
        self.local = local
        self._process = process
        self.history = History()
        self._ring = MembershipView()
        self._redundancy = RedundancyTracker(self._ring, self.history)
        self.runs = RunQueue()
        self.table = DeviceTable(local, self.runs)
        self.nodes = NodeIds()
        self.topology = Topology()
        self._power = PowerStates(self.table, self.topology, self.history, self._ring, self.nodes)
        self._power_watch = PowerWatch(local, self._power, self.nodes)
        self._power_ons = PowerOns(self.table, self.history, self.nodes, self._build_greeting)
        self._self_fencing = SelfFencing(local, told, resets_in)
        self._execution = Execution(
            self.table, self._redundancy, self.history, self.nodes, self._power, self._power_ons, self._self_fencing
        )
        self._members: list[str] = []
        self._clients: dict[str, Caller] = {}
        self._owned: dict[str, OwnedOperation] = {}  # by id: the operations that this fencer coordinates
        self._calls: dict[str, list[Call]] = {}  # by operation id: the client calls awaiting its result
        self._duplicates: dict[str, list[str]] = {}
        self._relayed: dict[str, str] = {}  #: by operation id: the peer that is to own it, until it does
        self._timeouts: dict[str, int] = {}  #: by operation id: the seconds that its owner announced last
        self._survived: FenceOp | None = None  #: the fencing that this node has outlived, until it is unfenced
        self._uses_unfencing = False  #: by the CIB, even if this node may not use the device or lacks its metadata

    def _build_greeting(self) -> etree._Element:
        return self._process.add_identity(self._self_fencing.greeting())

    def _answer(self, call: Call, element: etree._Element) -> ReplyClient:
        return ReplyClient(call.client, call.request_id, element, bool(call.options & CallOption.SYNC))

    def _notify(self, kind: str, outcome: Outcome, data: etree._Element | None, only: str = "") -> list[Effect]:
        """Send a notification to the clients subscribed to its type, or `only` to one of them."""
        event = messages.client_notification(kind, outcome, data)
        callers = (caller for caller in self._clients.values() if only in ("", caller.id))
        return [SendEvent(caller.id, event) for caller in callers if kind in caller.wanted]

    def _carry_out(self, op: FenceOp, call: Call) -> list[Effect]:
        """Start coordinating a client's fencing operation, or hand it to a peer if this node is the target."""
        data = find_data(call.element, "st_target")
        if data is None:
            return []
        others = [name for name in self._members if name.lower() != self.local.lower()]
        if op.target.lower() == self.local.lower() and others and op.action != "on":
            return self._relay(op, call.element, data, others[0])
        return self._start_coordinating(op, call.element, data, "")

    def _can_merge(self, twin: FenceOp, op: FenceOp) -> bool:
        """Return whether the new fencing request `op` may share the result of an identical pending one, `twin`.

        Sharing is unsafe if the target may have restarted since `twin` ran its fence device. A request from a different
        controller is merged regardless, because it is checked again when `twin` ends.
        """
        if twin.client_id != op.client_id:
            return op.by_controller or not self._ring.may_have_restarted(twin)
        drive = self._owned.get(twin.id)
        return drive is not None and coordinator.ends_current_boot(drive, self._ring)

    def _relay(self, op: FenceOp, command: etree._Element, data: etree._Element, to: str) -> list[Effect]:
        """Ask another fencer to coordinate the fencing of this node."""
        self._relayed[op.id] = to
        message = messages.relay(op, command, data, DEFAULT_TIMEOUT)
        return [
            LogLine("notice", f"asking {to} to coordinate the fencing ({op.action}) of this node"),
            SendPeer(message, to),
        ]

    def _find_coordinator(self, op: FenceOp) -> str:
        """Return the name of the node that coordinates a fencing operation.

        That is the requesting node, unless the request was relayed to a peer.
        """
        return self._relayed.get(op.id, op.origin)

    def _stays_pending(self, op: FenceOp) -> bool:
        """Return whether to keep a fencing operation pending although a peer assumes that it has failed.

        The peer may just have been disconnected, and only the coordinating fencer decides the real result. If another
        node coordinates the operation, this fencer keeps waiting on two conditions. It must have received the original
        request, and the coordinator must be a hashell fencer, which is known to report its results.
        """
        if op.origin == self.local:
            return not op.has_lost_quorum
        return op.join is not None and bool(self._ring.get_fencer(op.origin).mark)

    def _start_coordinating(
        self, op: FenceOp, command: etree._Element, data: etree._Element, relay: str
    ) -> list[Effect]:
        """Start a fencing operation with the local node as its coordinator.

        `data` is the element of the request that names the target.
        """
        timeout = integer_of(data, "st_timeout") or integer_of(command, "st_timeout") or DEFAULT_TIMEOUT
        delay = integer_of(data, "st_delay", integer_of(command, "st_delay"))
        call = {"st_callid": command.get("st_callid") or "0", "st_callopt": command.get("st_callopt") or "0"}
        levels = self.topology.levels_for(op.target)
        needless = partial(self._redundancy.outcome, op)
        drive = OwnedOperation(
            op, call, timeout, delay, list(self._members), levels, needless, relay, self.table.stay_off()
        )
        member = self._execution.is_member(op.target)
        drive.fences_itself, drive.last = self._self_fencing.check_watchdog(op.target, member=member)
        drive.reset_seconds = self._self_fencing.compute_remaining_wait(op.target, op.learned_at)
        drive.stall = self._self_fencing.detection
        drive.mark = self._ring.get_fencer(op.target).mark
        drive.awaits_all = op.action != "on" and self._power_ons.is_outstanding(op.target) and needless() is None
        self._owned[op.id] = drive
        if not self._members:
            return [
                LogLine("warning", f"cannot fence {op.target}: the fencer is not connected to the cluster"),
                *end(drive, NO_DEVICE),
            ]
        return self._announce_timeout(drive, coordinator.begin(drive))

    def _find_owned_operations(self, target: str) -> list[OwnedOperation]:
        return [drive for drive in self._owned.values() if drive.op.target.lower() == target.lower()]

    def _announce_timeout(self, drive: OwnedOperation, effects: list[Effect]) -> list[Effect]:
        """Notify waiting clients, and peers if needed, when a fencing operation's timeout has changed.

        Return the given effects with these notifications appended.
        """
        if drive.tell is None:
            return effects
        drive.boot_key = self._ring.get_boot_key(drive.op)
        seconds, drive.tell = drive.tell, None
        effects = effects + self._extend_timeout(drive.op.id, seconds)
        usual = TIMEOUT_SHARE * drive.base_timeout
        if not drive.resetting:
            usual += drive.stall
        if seconds > round(usual):  # the devices or the watchdog need longer than clients on other nodes expect
            effects.append(SendPeer(messages.timeout_update(drive.op, drive.call["st_callid"], seconds)))
        return effects

    def _add_power_ons(self, effects: list[Effect], at: InputContext) -> list[Effect]:
        """Return an event's effects together with those for the `on` actions that reboots have left for later.

        New records precede the reboot's result, so that they survive this fencer.
        """
        records: list[Effect] = []
        for drive in self._owned.values():
            for device, runner in drive.power_ons:
                records += self._power_ons.begin(drive.op, device, runner, drive.base_timeout, at.wall)
            drive.power_ons.clear()
        return records + effects + self._power_ons.advance(at.now)

    def _extend_timeout(self, ident: str, seconds: int) -> list[Effect]:
        """Send a fencing operation's remaining timeout, in seconds, to the local clients that wait for it."""
        self._timeouts[ident] = seconds
        duplicates = self._extend_duplicates(ident, self._duplicates.get(ident, []))
        return timeout_events(self._calls.get(ident, []), seconds) + duplicates

    def _extend_duplicates(self, ident: str, duplicates: list[str]) -> list[Effect]:
        """Send a fencing operation's timeout to the clients whose duplicate requests were merged into it.

        Clients that already asked for at least that long are skipped.
        """
        seconds = self._timeouts.get(ident, 0)
        calls = [call for duplicate in duplicates for call in self._calls.get(duplicate, [])]
        return timeout_events([call for call in calls if integer_of(call.element, "st_timeout") < seconds], seconds)

    def _answer_op(self, op: FenceOp) -> list[Effect]:
        """Send a fencing operation's result to all clients that wait for it."""
        effects: list[Effect] = []
        outcome = op.outcome or NO_DEVICE
        for call in self._calls.pop(op.id, []):
            if outcome.ok or not call.options & CallOption.REPORT_ONLY_SUCCESS:
                told = messages.fence_broadcast(op)
                told.set("st_op", op.action)
                told.set("src", op.origin)
                told.set("state", str(int(op.state)))
                told.set("st_target", op.target)
                answer = messages.reply(call.element, outcome, told)
                if op.delegate:
                    answer.set("st_delegate", op.delegate)
                if outcome.ok and (boot := self._build_notification(op).get(BOOT)):
                    answer.set(BOOT, boot)
                effects.append(self._answer(call, answer))
        return effects

    def _finish(self, op: FenceOp, wall: float, now: float) -> list[Effect]:
        """Complete a fencing operation: log it, reply to and notify clients, and resolve duplicate requests."""
        op.completed = wall
        self._relayed.pop(op.id, None)
        self._timeouts.pop(op.id, None)
        drive = self._owned.pop(op.id, None)
        effects: list[Effect] = []
        if drive is not None:
            effects += [CancelTimer(f"op:{kind}:{op.id}") for kind in TIMERS]
        outcome = op.outcome or NO_DEVICE
        if outcome in (ALREADY_FENCED, TARGET_REJOINED):  # nothing was done, so there is nothing to remember
            self.history.drop(op)
            event = EventId.FENCING_CANCELLED.create(node=op.target) if outcome == TARGET_REJOINED else None
            log = LogLine(
                "notice", f"not fencing {op.target} for {op.client_name}@{op.origin}: {outcome.reason}", event
            )
            return [*effects, log, *self._answer_op(op), *self._end_duplicates(op)]
        word = "succeeded" if outcome.ok else f"failed ({outcome.why})"
        by = f" by {op.delegate}" if op.delegate else ""
        text = f"{op.action} of {op.target}{by} for {op.client_name}@{op.origin} {word}"
        effects.append(LogLine("notice" if outcome.ok else "error", text, _describe_end(op, outcome)))
        effects += self._power_ons.handle_result(op, now, is_witnessed=True)
        if outcome.ok and op.action != "on":
            effects += self._self_fencing.record_fencing(op.target)
        effects += self._answer_op(op)
        self._note_own_fencing(op, is_late=False)
        effects += self._notify("st_notify_fence", outcome, self._build_notification(op))
        return effects + self._end_duplicates(op)

    def _note_own_fencing(self, op: FenceOp, *, is_late: bool) -> bool:
        """Record a finished operation that has fenced or unfenced this running node. Return whether it is fenced.

        Its controller must hear of the fencing, even if it was absent or isolated at the time. After fabric fencing,
        the DC would start resources here, because the node keeps the attribute that records its last unfencing. Other
        devices may report before they act, so only a result that `is_late` proves that the node has outlived it. A node
        that has missed the request was lost, so its resources start elsewhere, whatever the device does.
        """
        is_own = op.target.lower() == self.local.lower() and op.state == State.DONE and op.delegate != A_HUMAN
        if is_own and op.action == "on":
            self._survived = None
        elif is_own and (self._targets_this_supervisor(op) or self._targets_this_boot(op)):
            # Entries of the history have no boot, because hashelld may have been restarted since.
            self._survived = op if is_late or op.join is None or self._has_unfencing_device() else None
        return self._survived is op

    def _has_unfencing_device(self) -> bool:
        return self._uses_unfencing or any(device.unfences for device in self.table.devices.values())

    def _targets_this_supervisor(self, op: FenceOp) -> bool:
        """Return whether a fencing of this node was requested since hashelld started, and may still be in effect.

        If an earlier fencer was running then, only the history shows whether the node has been unfenced since.
        """
        if not self._process.is_successor_of(op.mark):
            return bool(op.mark) and op.mark == self._process.mark
        unfencings = (each for each in self.history.newest_first(self.local) if each.action == "on")
        return not any(each.state == State.DONE and each.completed >= op.completed for each in unfencings)

    def _targets_this_boot(self, op: FenceOp) -> bool:
        """Return whether a fencing of this node was requested during its current boot."""
        return bool(op.boot) and op.boot == self._process.boot

    def _report_own_fencing(self, client: str = "") -> list[Effect]:
        """Notify one client, or all, of the fencing that this node has survived, if there is one."""
        if self._survived is None:
            return []
        return self._notify("st_notify_fence", SUCCESS, self._build_notification(self._survived), client)

    def _build_notification(self, op: FenceOp) -> etree._Element:
        """Build the notification that reports a finished fencing operation to the fencer's clients.

        It also states whether the target may have rejoined since. That is assumed for a Pacemaker Remote node, whose
        return is not visible in the Corosync membership.
        """
        told, remote = messages.describe_fence(op, result=False), not self._execution.is_member(op.target)
        if op.target.lower() == self.local.lower():
            reset = op.action == "reboot" or op.delegate.lower() == op.target.lower()  # as by its watchdog
            is_this_boot = self._targets_this_boot(op) and op.delegate != A_HUMAN
            if op is self._survived:
                # A controller skips the results of its own requests, and may have resigned.
                told.set("st_clientid", "")
            if op is self._survived and not self._has_unfencing_device():
                told.set(MUST_RESET, "true")
            if op.join is not None or is_this_boot or op is self._survived:
                told.set(FOR_THIS_BOOT, "true")
            elif reset and self._ring.predates_this_fencer(op):
                told.set(FOR_EARLIER_BOOT, "true")
        elif op.delegate != A_HUMAN and (remote or self._ring.may_have_restarted(op)):
            # If the whole node restarted, omit the time, because we may have read the request late.
            has_rebooted = self._ring.has_new_boot(op) and not self._ring.get_fencer(op.target).respawned
            told.set(NEW_BOOT_SINCE, "0" if has_rebooted else str(int(op.learned_at)))
        elif op.delegate != A_HUMAN and op.boot:
            told.set(BOOT, op.boot)
        return told

    def _end_duplicates(self, op: FenceOp) -> list[Effect]:
        """Resolve the duplicate requests that were waiting for the fencing operation `op` to finish.

        A duplicate normally receives the result of `op`, but in two cases it becomes an operation of its own. If `op`
        succeeded, a request from a different controller is evaluated again, because it may concern a later failure of
        the node. If `op` was skipped as unnecessary, a user's request is still executed.
        """
        effects: list[Effect] = []
        for ident in self._duplicates.pop(op.id, []):
            twin, calls = self.history.ops.get(ident), self._calls.get(ident, [])
            if twin is None:
                continue
            if twin.by_controller:
                execute = twin.client_id != op.client_id and op.outcome is not None and op.outcome.ok
            else:
                execute = op.outcome in (ALREADY_FENCED, TARGET_REJOINED)
            if execute and calls:
                twin.state = State.QUERY
                effects += self._carry_out(twin, calls[0])
                continue
            twin.state, twin.outcome, twin.delegate, twin.completed = op.state, op.outcome, op.delegate, op.completed
            effects += self._answer_op(twin)
        return effects


def _describe_end(op: FenceOp, outcome: Outcome) -> Event:
    client = f"{op.client_name}@{op.origin}"
    if not outcome.ok:
        return EventId.FENCING_FAILED.create(
            node=op.target, action=op.action, executor=op.delegate, client=client, reason=outcome.why
        )
    if op.delegate == A_HUMAN:
        return EventId.FENCING_CONFIRMED.create(node=op.target, action=op.action, client=client)
    return EventId.FENCING_SUCCEEDED.create(node=op.target, action=op.action, executor=op.delegate, client=client)
