"""The fencer's messages: client commands, replies, notifications and peer messages.

See docs/protocols/ipc.md 3.5 and docs/protocols/daemons.md 5.3.
"""

from __future__ import annotations

from collections.abc import Sequence
from enum import IntFlag

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import integer_of
from hashell.stack.wire.stonithd.operation import SUCCESS, FenceOp, Outcome, State

TYPE = "stonith-ng"
# hashell extension on a notification: the target may have rejoined since the request, and the fencing may predate that.
# The value is the time of the request on this host's monotonic clock, in seconds; 0 = unknown.
NEW_BOOT_SINCE = "hashell-back-since"
# On the target itself: the reboot was requested before this fencer joined its peers, which all report `NEW_BOOT_SINCE`.
FOR_EARLIER_BOOT = "hashell-came-since"
# On the target itself: the request applies to the node's current boot.
FOR_THIS_BOOT = "hashell-asked-since"
# On the target itself: it has rejoined with the fenced boot, and no storage fencing keeps its resources from the data.
MUST_RESET = "hashell-must-reset"
# In a greeting: the id of this node's boot. In a result or notification: the id of the boot that was to be fenced.
BOOT = "hashell-boot"
# In a greeting: this fencer instance's unique id. In a self-fencing order: the id of the intended instance.
# In a result or a history entry for peers: the id of the target's instance at the time of the request.
MARK = "hashell-mark"
#: In a greeting: this fencer was started together with its node.
FIRST = "hashell-first"
# hashell extension on a greeting: the milliseconds after which a watchdog resets the sender's node, 0 for never.
RESETS_IN = "hashell-resets-in"
#: Beside a `RESETS_IN` of 0: the timeout of a watchdog that a clean stop has disarmed while resources may still run.
DISARMED = "hashell-disarmed"
#: In an order to fence: another device has already acted for this operation, so the order must not be skipped.
CONTINUES = "hashell-continues"
#: In a greeting: the element for an outstanding `on` of a reboot. On a device in a query reply: the sender can run one.
POWER_ON = "hashell-power-on"
#: In a greeting: the element for an `on` that no fencer may run. Release 1.5.0 would run it if it were a `POWER_ON`.
POWER_ON_WITHHELD = "hashell-power-on-withheld"
#: In a greeting: the element for such an `on` that has succeeded or is no longer wanted.
POWER_ON_ENDED = "hashell-power-on-ended"
# In the reply to `st_power_state`: "on" or "off". It is missing if the state is unknown.
_POWER = "hashell-power"


class CallOption(IntFlag):
    """The flags in a fencer request's `st_callopt` attribute."""

    VERBOSE = 1
    ALLOW_SELF = 2
    MANUAL_ACK = 8
    DISCARD_REPLY = 16
    TOPOLOGY = 64
    SCOPE_LOCAL = 256
    NODEID = 512
    SYNC = 4096
    TIMEOUT_UPDATES = 8192
    REPORT_ONLY_SUCCESS = 16384
    CLEANUP = 1 << 19
    BROADCAST = 1 << 20


def command(op: str, call: str, options: int, timeout: float, data: etree._Element | None) -> etree._Element:
    """Build a client's `<stonith_command>`. The timeout is in seconds."""
    element = etree.Element("stonith_command", t=TYPE, st_op=op, st_callid=call, st_callopt=str(int(options)))
    element.set("st_timeout", str(round(timeout)))
    return _attach_calldata(element, data)


def _attach_calldata(element: etree._Element, data: etree._Element | None) -> etree._Element:
    if data is not None:
        etree.SubElement(element, "st_calldata").append(data)
    return element


def find_data(element: etree._Element, attribute: str) -> etree._Element | None:
    """Return the element of a fencer message that has the given attribute, or None.

    Clients nest their data differently, so all of `st_calldata` is searched first, then the root element.
    """
    data = element.find("st_calldata")
    for found in data.iter(etree.Element) if data is not None else ():
        if found.get(attribute) is not None:
            return found
    return element if element.get(attribute) is not None else None


def copy_attributes(source: etree._Element, target: etree._Element, names: Sequence[str]) -> None:
    for name in names:
        value = source.get(name)
        if value is not None:
            target.set(name, value)


def set_outcome(element: etree._Element, outcome: Outcome, output: str = "") -> None:
    element.set("op-status", str(int(outcome.status)))
    element.set("rc-code", str(outcome.rc))
    if outcome.reason:
        element.set("exit-reason", replace_invalid_xml(outcome.reason))
    if output:
        element.set("st_output", replace_invalid_xml(output))
    element.set("st_rc", str(outcome.legacy))


def read_outcome(element: etree._Element) -> Outcome:
    """Parse a result from `op-status` and `rc-code`, or from the legacy `st_rc` of an older peer."""
    reason = element.get("exit-reason") or ""
    if element.get("op-status") is not None:
        try:
            status = ExecStatus(integer_of(element, "op-status"))
        except ValueError:
            status = ExecStatus.ERROR
        return Outcome(status, integer_of(element, "rc-code"), reason)
    legacy = integer_of(element, "st_rc", -201)
    if legacy == 0:
        return Outcome(ExecStatus.DONE, 0)
    status = {-62: ExecStatus.TIMEOUT, -19: ExecStatus.NO_FENCE_DEVICE}.get(legacy, ExecStatus.ERROR)
    return Outcome(status, 1, reason)


def reply(request: etree._Element, outcome: Outcome, data: etree._Element | None = None) -> etree._Element:
    """Build the reply to a command from a client or peer."""
    element = etree.Element("st-reply", st_origin="fenced_construct_reply", t=TYPE)
    set_outcome(element, outcome)
    copy_attributes(
        request, element, ("st_op", "st_callid", "st_clientid", "st_clientname", "st_remote_op", "st_callopt")
    )
    return _attach_calldata(element, data)


def refusal(request: etree._Element, *, denied: bool) -> etree._Element:
    """Build the fencer's error reply to an unauthorized or unknown command."""
    op = request.get("st_op") or request.get("crm_task") or ""
    rc, why = ExitCode.PROTOCOL, f"Unknown IPC request type '{op}'"
    if denied:
        rc, why = ExitCode.INSUFFICIENT_PRIV, f"This user is not allowed to request {op}"
    return reply(request, Outcome(ExecStatus.INVALID, rc, why))


def execution_reply(request: etree._Element, device: str, outcome: Outcome, output: str = "") -> etree._Element:
    """Build the reply to a client's st_execute or a peer's st_fence, once the fence agent has finished."""
    origin = request.get("st_origin") if request.get("st_remote_op") else None
    element = etree.Element("st-reply", st_origin=origin or "construct_async_reply", t=TYPE)
    element.set("st_op", request.get("st_op") or "")
    if device:
        element.set("st_device_id", device)
    copy_attributes(request, element, ("st_remote_op", "st_clientid", "st_clientname", "st_target"))
    element.set("st_device_action", request.get("st_op") or "")
    copy_attributes(request, element, ("st_callid", "st_callopt"))
    set_outcome(element, outcome, output)
    return element


def relay(op: FenceOp, command: etree._Element, data: etree._Element, timeout: int) -> etree._Element:
    """Build the `st_relay` message that hands a client's request to fence this node over to another fencer."""
    message = etree.Element("stonith_command", t=TYPE, st_op="st_relay")
    copy_attributes(command, message, ("st_callid", "st_callopt", "st_clientid", "st_clientname"))
    copy_attributes(data, message, ("st_device_action", "st_delay", "st_tolerance"))
    message.set("st_timeout", data.get("st_timeout") or command.get("st_timeout") or str(timeout))
    message.set("st_target", op.target)
    message.set("st_remote_op", op.id)
    # No st_origin: a Pacemaker peer would take that node for the coordinator, and discard the device's result.
    message.set("st_clientnode", op.origin)  # where a Pacemaker peer sends its timeout update
    return message


def timeout_update(op: FenceOp, call_id: str, seconds: int) -> etree._Element:
    """Build the message in which the coordinating fencer announces an operation's remaining timeout."""
    message = command("st_timeout_update", call_id, 0, seconds, None)
    message.set("st_remote_op", op.id)
    message.set("st_clientid", op.client_id)
    return message


def describe_fence(op: FenceOp, *, result: bool) -> etree._Element:
    """Build the `st_notify_fence` element that describes a fencing operation.

    It includes the outcome if `result` is set, as in messages to peers.
    """
    element = etree.Element("st_notify_fence", state=str(int(op.state)), st_target=op.target)
    element.set("st_device_action", op.action)
    if op.delegate:
        element.set("st_delegate", op.delegate)
    element.set("st_remote_op", op.id)
    element.set("st_origin", op.origin)
    element.set("st_clientid", op.client_id)
    element.set("st_clientname", replace_invalid_xml(op.client_name))
    if result and op.outcome is not None:
        set_outcome(element, op.outcome)
    if result and op.boot:
        element.set(BOOT, op.boot)
    if result and op.mark:
        element.set(MARK, op.mark)
    return element


def fence_broadcast(op: FenceOp) -> etree._Element:
    """Build the broadcast in which the coordinating fencer reports an operation's result to all fencers."""
    element = etree.Element("st-reply", t="st_notify", subt="broadcast", st_op="st_notify", count="1")
    return _attach_calldata(element, describe_fence(op, result=True))


def client_notification(kind: str, outcome: Outcome, data: etree._Element | None) -> etree._Element:
    element = etree.Element("notify", t="st_notify", subt=kind, st_op=kind)
    set_outcome(element, outcome)
    return _attach_calldata(element, data)


def history_entry(op: FenceOp, *, with_id: bool) -> etree._Element:
    element = etree.Element("st_execute")
    if with_id:
        element.set("st_remote_op", op.id)
        if op.mark:
            element.set(MARK, op.mark)
    element.set("st_target", op.target)
    element.set("st_device_action", op.action)
    element.set("st_origin", op.origin)
    if op.delegate:
        element.set("st_delegate", op.delegate)
    element.set("st_clientname", replace_invalid_xml(op.client_name))
    element.set("st_date", str(int(op.completed)))
    element.set("st_date_nsec", str(int((op.completed % 1) * 1_000_000_000)))
    element.set("st_state", str(int(op.state)))
    if op.outcome is not None:
        set_outcome(element, op.outcome)
    return element


def read_history_entry(element: etree._Element) -> FenceOp | None:
    """Parse a fencing history entry, or return None if it is incomplete. Entries sent to clients have no id."""
    get = element.get
    target, action, origin = get("st_target"), get("st_device_action"), get("st_origin")
    try:
        state = State(integer_of(element, "st_state"))
    except ValueError:
        return None
    if not target or not action or not origin:
        return None
    completed = integer_of(element, "st_date") + integer_of(element, "st_date_nsec") / 1e9
    outcome = read_outcome(element) if state in (State.DONE, State.FAILED) else None
    return FenceOp(
        get("st_remote_op") or "",
        target,
        action,
        origin,
        client_name=get("st_clientname") or "",
        state=state,
        delegate=get("st_delegate") or "",
        completed=completed,
        outcome=outcome,
        mark=get(MARK) or "",
    )


def build_power_state_reply(request: etree._Element, is_on: bool | None) -> etree._Element:
    """Build the reply to an `st_power_state` request. `is_on` is None if the power state is unknown."""
    answer = reply(request, SUCCESS)
    if is_on is not None:
        answer.set(_POWER, "on" if is_on else "off")
    return answer


def read_power_state(answer: etree._Element) -> bool | None:
    """Return whether the reply to an `st_power_state` request reports the node as on, or None if it does not know."""
    return {"on": True, "off": False}.get(answer.get(_POWER, ""))
