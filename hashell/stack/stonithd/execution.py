"""Runs actions on this node's fence devices, for clients and for fencers that coordinate fencing. No I/O.

If no device is named, the capable ones are tried by descending priority until one succeeds. For `on`, every unfencing
device must succeed too. Most devices run a reboot as `off`, and leave the `on` to `power_on.py`. So does the
`on` step of a level's reboot if it could resume or reconnect the node, whichever fencer coordinates it.

A queued action is skipped if its target has been fenced meanwhile. It still runs if an earlier device of the same
topology level has already run. See docs/protocols/daemons.md 5.1 to 5.3.

An sbd device fails for a node that was stopped with resources running. Its agent would write the message and report
success, although sbd has stopped with the node.
"""

from __future__ import annotations

import contextlib
from collections.abc import Callable, Sequence
from functools import partial

from lxml import etree

from hashell.model.fence_device_kinds import DeviceKind, has_destroyed_state
from hashell.model.query.fencing import SBD_AGENTS
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import Effect, LogLine
from hashell.stack.stonithd.device import FENCING_ACTIONS, Device
from hashell.stack.stonithd.device_registry import DeviceTable, Found
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.input_context import InputContext
from hashell.stack.stonithd.node_ids import NodeIds
from hashell.stack.stonithd.power_on import PowerOns
from hashell.stack.stonithd.power_state import PowerStates
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED, RedundancyTracker
from hashell.stack.stonithd.self_fencing import NOT_RESET, SelfFencing
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import TYPE, CallOption, find_data
from hashell.stack.wire.stonithd.operation import NO_DEVICE, SUCCESS, FenceOp, Outcome

DEFAULT_TIMEOUT = 60
# Seconds for which a monitor yields to an imminent fencing action. A device that ran on the lost node is started
# elsewhere during the device query, and may handle only one action at a time.
_YIELDS = 2.0
_SBD_STOPPED = FenceResult(NOT_RESET.rc, NOT_RESET.status, NOT_RESET.reason)

Send = Callable[[etree._Element], list[Effect]]


class Execution:
    """Executes queries and actions on this node's fence devices."""

    def __init__(
        self,
        table: DeviceTable,
        redundancy: RedundancyTracker,
        history: History,
        nodes: NodeIds,
        power: PowerStates,
        power_ons: PowerOns,
        self_fencing: SelfFencing,
    ) -> None:
        self._self_fencing = self_fencing
        self._power_ons = power_ons
        self._power = power
        self._nodes = nodes
        self._history = history
        self._table = table
        self._redundancy = redundancy
        # By target and device: the last operation whose `off` on this node has destroyed the target's state.
        self._destroyed: dict[tuple[str, str], str] = {}

    def list_devices(
        self, command: etree._Element, action: str, target: str, at: InputContext, send: Send
    ) -> list[Effect]:
        """Answer a query with the local fence devices that can perform `action` on the node `target`.

        An empty `target` selects all devices. For a reboot, a device also qualifies if it can perform only `off` or
        only `on`.
        """
        permitted = self._table.permission(action, target, _allows_self(command))

        def found(devices: list[Device], now: float) -> list[Effect]:
            return send(messages.reply(command, SUCCESS, device_list(devices, action, target, permitted)))

        return self._search(command, action, target, at, found, parts=True)

    def _search(
        self, command: etree._Element, action: str, target: str, at: InputContext, found: Found, *, parts: bool
    ) -> list[Effect]:
        return self._table.search(
            action,
            target,
            nodeid=self._nodes.cluster_id(target),
            timeout=_timeout(command),
            allow_self=_allows_self(command),
            now=at.now,
            done=found,
            parts=parts,
        )

    def execute(self, command: etree._Element, at: InputContext, send: Send) -> list[Effect]:
        """Run a client's action, such as monitor, list or status, on one device."""
        data = find_data(command, "st_device_id")
        ident = (data.get("st_device_id") or "") if data is not None else ""
        action = (data.get("st_device_action") or "monitor") if data is not None else "monitor"
        target = (data.get("st_target") or "") if data is not None else ""
        device = self._table.devices.get(ident)
        if device is None:
            outcome = Outcome(ExecStatus.NO_FENCE_DEVICE, 1, f"'{ident}' not found")
            return send(messages.execution_reply(command, ident, outcome))

        def done(result: FenceResult, now: float) -> list[Effect]:
            # The executor records the output of a failed monitor as its evidence.
            output = result.stderr if action == "monitor" and not result.ok else ""
            return send(messages.execution_reply(command, ident, _outcome(result), output or result.stdout))

        timeout = device.timeout(action) or _timeout(command)
        return self._table.runs.submit(
            device,
            action,
            target,
            nodeid=self._nodes.cluster_id(target),
            timeout=timeout,
            delay=0,
            now=at.now,
            done=done,
            yields=_YIELDS if self._history.has_node_to_fence() else 0.0,
        )

    def query_power_state(
        self, command: etree._Element, at: InputContext, send: Callable[[bool | None], list[Effect]]
    ) -> list[Effect]:
        """Answer a client's question for a node's power state through `send(is_on)`; see `PowerStates.query`."""
        data = find_data(command, "st_target")
        target = (data.get("st_target") or "") if data is not None else ""
        return self._power.query(target, _timeout(command), at.now, send)

    def fence(self, command: etree._Element, op: FenceOp | None, at: InputContext, send: Send) -> list[Effect]:
        """Run a fencing action on local devices at the request of the coordinating fencer.

        `op` is the local record of the operation, if any.
        """
        action, target = command.get("st_device_action") or "", command.get("st_target") or ""
        if named := command.get("st_device_id"):
            device = self._table.devices.get(named)
            return self._try_devices(command, op, [device] if device else [], at, send)

        def found(devices: list[Device], now: float) -> list[Effect]:
            return self._try_devices(command, op, devices, _advance_time(at, now), send)

        return self._search(command, action, target, at, found, parts=False)

    def _try_devices(
        self, command: etree._Element, op: FenceOp | None, devices: list[Device], at: InputContext, send: Send
    ) -> list[Effect]:
        if not devices:
            return send(messages.execution_reply(command, "", NO_DEVICE))
        device, rest = devices[0], devices[1:]
        action, target = command.get("st_device_action") or "", command.get("st_target") or ""

        def done(result: FenceResult, now: float) -> list[Effect]:
            # The stop may have ended in the meantime.
            if result.ok and _relies_on_sbd(device, action) and self._self_fencing.may_be_disarmed(target):
                result = _SBD_STOPPED
            log: list[Effect] = []
            if result.ok and result.stderr.strip():
                log.append(LogLine("warning", f"stderr of fence device {device.id}: {result.stderr.strip()[-500:]}"))
            then = _advance_time(at, now)
            if op is not None and result.ok and action != "on":
                self._power.note_switched(target, op.id)
                if has_destroyed_state(device.kind, result.stdout):
                    self._destroyed[target.lower(), device.id] = op.id
            whole = action != "on" and not command.get("st_device_id")
            if op is not None and whole and result.ok and result.reason != ALREADY_FENCED.reason:
                self._redundancy.fenced(op, now, member=self.is_member(target))
            if result.ok and action == "on" and (unfencing := [other for other in rest if other.unfences]):
                return log + self._try_devices(command, op, unfencing, then, send)
            if not result.ok and rest and not (action == "on" and device.unfences):
                log.append(
                    LogLine(
                        "warning",
                        f"action '{action}' on {target} with device {device.id} failed, "
                        f"trying fence device {rest[0].id}",
                    )
                )
                return log + self._try_devices(command, op, rest, then, send)
            return log + send(messages.execution_reply(command, device.id, _outcome(result), result.stdout))

        def switch_on_later(is_safe: bool, now: float) -> list[Effect]:
            reboot = op or FenceOp(command.get("st_remote_op") or at.fresh, target, action, "")
            wall = _advance_time(at, now).wall
            return self._power_ons.begin(reboot, device.id, self._table.local, timeout, wall, is_safe=is_safe)

        def finish_reboot(off: FenceResult, now: float) -> list[Effect]:
            if device.kind is DeviceKind.FABRIC:
                return []
            return switch_on_later(has_destroyed_state(device.kind, off.stdout), now)

        timeout = device.timeout(action) or _timeout(command)
        if action == "on" and op is not None and op.action == "reboot" and _may_revive(device):
            is_safe = self._destroyed.get((target.lower(), device.id)) == op.id
            return switch_on_later(is_safe, at.now) + send(messages.execution_reply(command, device.id, SUCCESS))

        # With SBD_STARTMODE=clean, a message in the node's slot would also prevent its next start.
        if _relies_on_sbd(device, action) and self._self_fencing.is_disarmed(target):
            return done(_SBD_STOPPED, at.now)

        # A node that has switched itself off could not run the `on`.
        is_split = action == "reboot" and target.lower() != self._table.local.lower() and device.splits_reboot(target)
        requested = integer_of(command, "st_delay")
        # One power supply may be off already, so a pending operation is completed even if its target has returned.
        # After its end, no `on` would follow.
        goes_on = command.get(messages.CONTINUES) == "true"
        delay = device.start_delay(action, target, requested, at.chance)
        return self._table.runs.submit(
            device,
            action,
            target,
            nodeid=self._nodes.cluster_id(target),
            timeout=timeout,
            delay=delay,
            now=at.now,
            done=done,
            needless=lambda: None if action == "on" or (goes_on and op and op.pending) else self._result(op),
            while_delayed=partial(
                self._power.end_delay_if_off, command.get("st_remote_op") or "", bool(command.get("st_device_id"))
            )
            if action != "on"
            else None,
            on_split=finish_reboot if is_split else None,
        )

    def _result(self, op: FenceOp | None) -> FenceResult | None:
        """Return the result to report without running the agent if fencing is no longer needed, otherwise None."""
        outcome = self._redundancy.outcome(op) if op is not None else None
        return FenceResult(outcome.rc, outcome.status, outcome.reason) if outcome is not None else None

    def is_member(self, node: str) -> bool:
        """Return whether the node is a cluster node, as opposed to a remote or unknown one."""
        return bool(self._nodes.cluster_id(node))


def _relies_on_sbd(device: Device, action: str) -> bool:
    return device.agent in SBD_AGENTS and action != "on"


def _may_revive(device: Device) -> bool:
    """Return whether an `on` after a successful `off` could resume or reconnect a node with its old state."""
    return not device.kind.proves_power_loss and device.kind is not DeviceKind.INDIRECT


def _timeout(command: etree._Element) -> int:
    return integer_of(command, "st_timeout") or DEFAULT_TIMEOUT


def _allows_self(command: etree._Element) -> bool:
    return bool(integer_of(command, "st_callopt") & CallOption.ALLOW_SELF)


def _advance_time(at: InputContext, now: float) -> InputContext:
    return InputContext(now, at.wall + now - at.now, at.fresh, at.chance)


def _outcome(result: FenceResult) -> Outcome:
    """Convert a fence agent's result to an operation outcome."""
    if result.ok:
        return ALREADY_FENCED if result.reason == ALREADY_FENCED.reason else SUCCESS
    status = ExecStatus.ERROR if result.status == ExecStatus.DONE else result.status
    return Outcome(status, result.rc if 0 < result.rc < 256 else 1, result.reason)


# Builds the fencer's reply to a query for usable fence devices (docs/protocols/ipc.md 3.5). No I/O.


def device_list(
    devices: Sequence[Device], action: str, target: str, permitted: Callable[[Device, str], bool]
) -> etree._Element:
    """Build the XML list of fence devices for the reply to a device query.

    If the query names no target node, the list includes each device's parameters. If it names a target, each action for
    which `permitted(device, action)` returns False is marked as disallowed. For a reboot, the `off` and `on` steps are
    checked separately too.
    """
    element = etree.Element("stonith_query_capable_device_cb")
    if target:
        element.set("st_target", target)
    element.set("st-available-devices", str(len(devices)))
    for device in devices:
        item = etree.SubElement(element, "st_device_id", id=device.id, namespace=TYPE, agent=device.agent)
        item.set("st_monitor_verified", str(int(device.verified)))
        item.set("st_device_support_flags", str(int(device.support)))
        if action in FENCING_ACTIONS:
            _action_details(item, device, device.effective_action(action), target)
            _mark(item, not target or permitted(device, action))
            if action == "reboot":
                for other in ("off", "on"):
                    child = etree.SubElement(item, "st_device_action", id=other)
                    _action_details(child, device, other, target)
                    _mark(child, not target or permitted(device, other))
                if target and device.can_power_on(target) and not _may_revive(device):
                    item.set(messages.POWER_ON, "true")
        if not target:
            attributes = etree.SubElement(item, "attributes")
            for name, value in device.params.items():
                with contextlib.suppress(ValueError):  # skip names that are not valid XML attribute names
                    attributes.set(name, replace_invalid_xml(value))
    return element


def _mark(element: etree._Element, allowed: bool) -> None:
    if not allowed:
        element.set("st_action_disallowed", "true")


def _action_details(element: etree._Element, device: Device, action: str, target: str) -> None:
    timeout = device.timeout(action)
    if timeout is not None:
        element.set("st_action_timeout", str(timeout))
    base, largest = device.delays(action, target)
    if largest > base:
        element.set("st_delay_max", str(largest))
    if base:
        element.set("st_delay_base", str(base))
    if action == "on" and device.unfences:
        element.set("st_required", "1")
