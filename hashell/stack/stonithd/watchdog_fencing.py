"""Watchdog fencing as seen by the coordinating fencer, which waits for the target to reset itself. No I/O.

A reachable target is asked to reset itself at once. The operation succeeds when the target has been outside a quorate
membership for the whole wait. A target that returns earlier with the same fencer process is alive, and is asked again.
A hashell target that returns with a new process reports whether only its fencer was restarted. If so it is asked again,
but only once, because the report may be wrong.

If the target cannot reset itself, `OwnedOperation.resetting` is cleared without an outcome and the coordinator tries
other devices. See docs/protocols/daemons.md 5.3 and docs/internals/timing.md.
"""

from __future__ import annotations

from math import ceil

from hashell.model.result_codes import ExecStatus
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.stonithd.owned_operation import TIMEOUT_SHARE, OwnedOperation, command_for, end
from hashell.stack.stonithd.reboot_detection import ALREADY_REBOOTED, Process
from hashell.stack.stonithd.self_fencing import DEVICE, NOT_RESET
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import NO_DEVICE, SUCCESS, Outcome

# Retries, a second apart, if a hashell target reports no watchdog. Its fencer may have only just started.
_ORDERS = 5
_PERHAPS_NOT_RESET = Outcome(ExecStatus.ERROR, 1, "The node rejoined, possibly without having been reset")
_STILL_MEMBER = Outcome(ExecStatus.TIMEOUT, 1, "The node did not reset itself: it is still a cluster member")
_NO_QUORUM = Outcome(ExecStatus.ERROR, 1, "Watchdog fencing needs quorum: the node may be in the quorate partition")


def begin(drive: OwnedOperation) -> list[Effect]:
    """Start watchdog fencing: ask the target node to reset itself, and wait for its watchdog as a fallback."""
    op, seconds = drive.op, drive.reset_seconds
    drive.resetting = True
    order = command_for(drive, drive.phase, round(seconds), 0, DEVICE)
    if drive.mark:
        order.set(messages.MARK, drive.mark)
    return [
        LogLine("notice", f"no peer can fence {op.target}: waiting {ceil(seconds)} s for its watchdog to reset it"),
        SendPeer(order, op.target),
        CancelTimer(f"op:total:{op.id}"),  # it was computed for the devices, and may be shorter than this wait
        *start_wait(drive),
    ]


def start_wait(drive: OwnedOperation) -> list[Effect]:
    """Start or restart the wait for the target's watchdog, and extend the client's timeout to match."""
    drive.tell = round(TIMEOUT_SHARE * drive.reset_seconds)
    return [SetTimer(f"op:reset:{drive.op.id}", drive.reset_seconds)]


def handle_target_reply(drive: OwnedOperation, host: str, outcome: Outcome) -> list[Effect]:
    """Handle the target node's reply to a request to fence itself."""
    if outcome == ALREADY_REBOOTED:
        return _finish_after_restart(drive)
    return [] if outcome.ok else _handle_refusal(drive, host, outcome)


def handle_target_return(drive: OwnedOperation, *, resumed: bool) -> list[Effect]:
    """Handle a node that rejoins while the cluster is waiting for its watchdog to reset it."""
    if not drive.resetting:
        return []
    if resumed:
        log = LogLine(
            "notice",
            f"{drive.op.target} rejoined during watchdog fencing, possibly without a reboot; "
            "asking the node again to reset itself",
        )
        return [log, *begin(drive)]
    if drive.peer and drive.mark:
        drive.returns += 1
        return _pause(drive)
    return _finish_after_restart(drive)


def handle_target_greeting(drive: OwnedOperation, fencer: Process) -> list[Effect]:
    """Complete watchdog fencing early if the target rejoins and proves that it has rebooted.

    This happens before the target is given resources again.
    """
    rebooted = not fencer.mark or fencer.has_rebooted_since(drive.mark)
    return _finish_after_restart(drive) if drive.resetting and drive.returns and rebooted else []


def repeat_request(drive: OwnedOperation, *, has_watchdog: bool) -> list[Effect]:
    """Retry watchdog fencing of a node that has rejoined without rebooting, by asking it again to reset itself.

    Watchdog fencing fails instead if the node has no watchdog, or its fencer has restarted more than once.
    """
    if drive.returns > 1:
        return end(drive, _PERHAPS_NOT_RESET)
    return begin(drive) if has_watchdog else _handle_refusal(drive, drive.op.target, NO_DEVICE)


def finish_wait(drive: OwnedOperation, *, member: bool, quorate: bool, is_disarmed: bool) -> list[Effect]:
    """Complete a watchdog fencing operation after the target has had time to reset itself.

    The operation succeeds only if the target has left the membership and the local partition has quorum. Otherwise the
    target may have kept quorum, and so may still be running. It also fails if the target has completed a stop in the
    meantime, and has disarmed its watchdog with resources still running.
    """
    if member:
        return end(drive, _STILL_MEMBER)
    if not quorate:
        return end(drive, _NO_QUORUM)
    if is_disarmed:
        return end(drive, NOT_RESET)
    drive.op.delegate = drive.op.target
    return end(drive, SUCCESS)


def _finish_after_restart(drive: OwnedOperation) -> list[Effect]:
    if drive.peer:
        drive.op.delegate = drive.op.target
        return end(drive, SUCCESS)  # it reset itself as requested
    return end(drive, _PERHAPS_NOT_RESET)


def _pause(drive: OwnedOperation) -> list[Effect]:
    """Suspend watchdog fencing of a node, and try again after one second.

    This gives a target that has just rejoined or refused the request time to report its current state.
    """
    return [CancelTimer(f"op:reset:{drive.op.id}"), SetTimer(f"op:again:{drive.op.id}", 1.0)]


def _handle_refusal(drive: OwnedOperation, host: str, outcome: Outcome) -> list[Effect]:
    """Retry or abandon self-fencing after the target reported that it cannot reset itself."""
    if drive.mark and outcome == NO_DEVICE and drive.refusals < _ORDERS:
        drive.refusals += 1
        return _pause(drive)
    drive.resetting = drive.fences_itself = False
    drive.peer, drive.last = "", outcome
    if host in drive.answers:
        drive.answers[host].offers.clear()
    log = LogLine("warning", f"{host} cannot self-fence: {outcome.why}")
    return [log, CancelTimer(f"op:reset:{drive.op.id}")]
