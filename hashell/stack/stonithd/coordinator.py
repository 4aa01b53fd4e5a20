"""Coordination of a fencing operation by its owner: query the peers, delegate, and retry on failure. Pure.

Rules (docs/protocols/daemons.md 5.3):

- All active fencers are asked which devices they have for the target. Without levels the operation starts as soon as
  a peer that is not the target offers a verified device, else when all have answered or 1.2 x timeout is over. With
  levels it starts when every device of every level is offered by a node other than the target, else likewise.
- Choice: a peer that is not the target with a verified device; after all answers one with an unverified device; at
  last the target itself (not for `on`). Among equals the one with more devices, then the one that answered first.
- A peer that fails, does not answer in time or leaves is not asked again for that device.
- Each wait for a peer's result allows for one membership change, during which the ring delivers no message.
- With levels, all devices of a level must succeed in order; otherwise the next level is tried at once, so that a
  device that hangs leaves it its time. Only when all have failed other peers are asked for what failed.
- A reboot by a level with several devices is `off` for all, then `on` for all, whose failures do not count. `on` is
  left out for a device that lacks it or whose reboot is configured as `off`, and for one that unfences: that gives a
  node its disks back, which is for the controller to ask when the node has joined. The result does not wait
  for an `on` that a peer can run afterwards (`power_on.py`).
- `on` is complete when every device that unfences the node has done so: some can on the node itself only.
- A node that no peer can fence may fence itself (`watchdog_fencing.py`).
- The requested delay holds for the first device of the first level only. Every device adds its own delay, unless the
  requested one is -1. Each agent has its own timeout, which excludes delays; the owner's timers include them.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.stonithd import watchdog_fencing
from hashell.stack.stonithd.membership_view import MembershipView
from hashell.stack.stonithd.offers import Offer, read_offers
from hashell.stack.stonithd.owned_operation import (
    TIMEOUT_SHARE,
    OwnedOperation,
    PeerAnswer,
    build_request,
    command_for,
    end,
)
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED
from hashell.stack.stonithd.self_fencing import AGENT
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import NO_DEVICE, SUCCESS, Outcome, State


def begin(drive: OwnedOperation) -> list[Effect]:
    """Start a fencing operation by asking all nodes which of their devices can fence the target."""
    op = drive.op
    drive.level = min(drive.levels, default=0)
    drive.phase = _first_phase(drive)
    query = build_request(drive, "st_query", op.action, drive.base_timeout, drive.relay)
    return [SendPeer(query), SetTimer(f"op:query:{op.id}", TIMEOUT_SHARE * drive.base_timeout)]


def handle_query_reply(drive: OwnedOperation, host: str, answer: etree._Element) -> list[Effect]:
    """Record which devices a peer can use to fence the target node, and start fencing when possible.

    Fencing starts once all peers have replied. It starts earlier if a node other than the target offers a verified
    device. With a fencing topology, an early start instead needs such nodes to offer every device in the topology.
    """
    if host in drive.answers:
        return []
    drive.answers[host] = PeerAnswer(host, read_offers(answer, drive.op.action))
    _count(drive)
    if drive.started:
        return _advance(drive) if not drive.peer else []
    if not (drive.all_in or _has_enough_offers(drive)):
        return []
    return _start(drive)


def handle_query_timeout(drive: OwnedOperation) -> list[Effect]:
    """Continue a fencing operation with the devices known so far when peers do not answer its query in time."""
    drive.all_in = drive.overdue = True
    if not drive.started:
        return _start(drive)
    return _advance(drive) if not drive.peer else []


def handle_action_result(drive: OwnedOperation, host: str, outcome: Outcome) -> list[Effect]:
    """Handle the result of a fencing action run by a peer, and continue with the next device, peer or level."""
    if drive.resetting and _is_target(drive, host):
        return watchdog_fencing.handle_target_reply(drive, host, outcome) + _advance(drive)
    if host != drive.peer:
        return []
    effects: list[Effect] = [CancelTimer(f"op:peer:{drive.op.id}")]
    drive.answers[host].tried.append((drive.phase, drive.device))
    drive.peer = ""
    drive.op.delegate = host  # on failure too: the last peer that tried
    if outcome == ALREADY_FENCED and not drive.done:
        return effects + end(drive, outcome)
    if outcome.ok:
        drive.done.append((drive.phase, drive.device))
        drive.executors[drive.device] = host
        if drive.op.action == "on" and not drive.device:
            drive.done += [("on", o.id) for o in drive.answers[host].offers.values() if o.unfences]
        return effects + _advance(drive)
    drive.last = outcome
    effects.append(LogLine("warning", f"{_describe_action(drive)} by {host} failed: {outcome.why}"))
    if drive.levels and not _is_powering_back_on(drive):
        _change_level(drive)
    return effects + _advance(drive)


def handle_total_timeout(drive: OwnedOperation, timed_out: Outcome) -> list[Effect]:
    """End a fencing operation whose overall timeout has expired.

    It still succeeds if the target was powered off and only powering it on again is outstanding.
    """
    return end(drive, SUCCESS if _is_powering_back_on(drive) else timed_out)


def resume_self_fencing(drive: OwnedOperation, *, has_watchdog: bool) -> list[Effect]:
    """Continue watchdog fencing after giving the target node time to report whether it has a watchdog.

    The target is asked again to reset itself only if `has_watchdog` is true.
    """
    if not drive.resetting or drive.op.outcome is not None:
        return []
    return watchdog_fencing.repeat_request(drive, has_watchdog=has_watchdog) + _advance(drive)


def peer_lost(drive: OwnedOperation, host: str) -> list[Effect]:
    """Stop relying on a departed peer for a fencing operation that this node coordinates.

    The peer's query reply is no longer awaited, and its devices are no longer used. The departure never counts as
    successful fencing, even if the peer is the target.
    """
    if host in drive.expected and host not in drive.answers:
        drive.expected.remove(host)
        _count(drive)
        if drive.all_in and not drive.peer:
            return _advance(drive) if drive.started else _start(drive)
    if host in drive.answers:
        drive.answers[host].offers.clear()
    if drive.peer and host == drive.peer and not drive.resetting:  # a node that sent nothing may have no name yet
        reason = "The node that was executing the fencing left the cluster"
        return handle_action_result(drive, host, Outcome(ExecStatus.NOT_CONNECTED, 1, reason))
    return []


def ends_current_boot(drive: OwnedOperation, ring: MembershipView) -> bool:
    """Return whether the operation in progress ends its target's current boot, and so satisfies a repeated request.

    An operation that has not started always does. A started one does if it uses no fencing levels and the target has
    not joined since the action was sent. Otherwise a later boot may have joined and failed.
    """
    if not drive.started:
        return True
    is_same_boot = drive.op.target not in ring and drive.boot_key == ring.get_boot_key(drive.op)
    is_acting = bool(drive.peer) or drive.resetting
    return is_same_boot and is_acting and not drive.levels


def _describe_action(drive: OwnedOperation) -> str:
    with_device = f" with {drive.device}" if drive.device else ""
    return f"{drive.phase} of {drive.op.target}{with_device}"


def _count(drive: OwnedOperation) -> None:
    drive.all_in = drive.all_in or all(host in drive.answers for host in drive.expected)


def _first_phase(drive: OwnedOperation) -> str:
    return _phases(drive, drive.levels.get(drive.level, []))[0]


def _phases(drive: OwnedOperation, level: list[str]) -> tuple[str, ...]:
    """Return the sequence of actions that a fencing level's devices perform, such as `off` and then `on`."""
    return ("off", "on") if drive.op.action == "reboot" and len(level) > 1 else (drive.op.action,)


def _is_powering_back_on(drive: OwnedOperation) -> bool:
    """Return whether a fencing reboot that was split into `off` and `on` steps has reached its `on` step."""
    return drive.phase == "on" and drive.op.action == "reboot"


def _is_target(drive: OwnedOperation, host: str) -> bool:
    return host.lower() == drive.op.target.lower()


def _has_enough_offers(drive: OwnedOperation) -> bool:
    if drive.awaits_all:
        return False
    others = [a for a in drive.answers.values() if not _is_target(drive, a.host)]
    if not drive.levels:
        return any(offer.verified for answer in others for offer in answer.offers.values())
    wanted = [device for devices in drive.levels.values() for device in devices]
    return all(any(device in answer.offers for answer in others) for device in wanted)


def _start(drive: OwnedOperation) -> list[Effect]:
    drive.started = True
    drive.op.state = State.EXECUTING
    return _advance(drive)


def _next_step(drive: OwnedOperation) -> str | None:
    """Return the next fence device to run the current action on, or None if all have completed it."""
    steps = drive.steps
    while drive.position < len(steps) and (drive.phase, steps[drive.position]) in drive.done:
        drive.position += 1
    return steps[drive.position] if drive.position < len(steps) else None


def _choose(drive: OwnedOperation, device: str) -> PeerAnswer | None:
    """Return the best peer to run a fence device among those not yet tried, or None."""

    def fits(answer: PeerAnswer, verified: bool | None) -> bool:
        if (drive.phase, device) in answer.tried:
            return False
        offers = [o for o in answer.offers.values() if (not device or o.id == device) and drive.phase not in o.barred]
        return any(verified is None or o.verified for o in offers)

    ranked = sorted(drive.answers.values(), key=lambda a: -len(a.offers))
    others = [a for a in ranked if not _is_target(drive, a.host)]
    itself = [a for a in ranked if _is_target(drive, a.host)]
    rounds: list[tuple[list[PeerAnswer], bool | None]] = [(others, True)]
    if _is_powering_back_on(drive):
        # Only the peer that has run the `off` knows whether the node's old state is gone. It also reaches the device.
        rounds.insert(0, ([a for a in others if a.host == drive.executors.get(device)], None))
    if drive.all_in:
        rounds.append((others, None))
        if not _is_powering_back_on(drive):
            rounds.append((itself, None))
    elif drive.levels:
        rounds.append((others, None))
    return next((a for group, verified in rounds for a in group if fits(a, verified)), None)


def _advance(drive: OwnedOperation) -> list[Effect]:
    """Advance a fencing operation: send a peer the next action, try another fencing level, or finish."""
    if drive.resetting:
        return []
    if not drive.done and (outcome := drive.needless()) is not None:
        return end(drive, outcome)
    while drive.op.outcome is None:
        device = _next_step(drive)
        if device is None:
            if drive.phase == "off" and drive.op.action == "reboot":
                drive.phase, drive.position = "on", 0
                _defer_power_on(drive)
                continue
            if drive.op.action == "on" and not drive.all_in:
                return []  # others may have to unfence it as well
            return end(drive, SUCCESS)
        chosen = _choose(drive, device)
        if chosen is not None:
            return _delegate(drive, chosen, device)
        if not drive.all_in:
            return []
        if _is_powering_back_on(drive):
            drive.position += 1  # the node is already off, so skip an `on` that no peer can run
        elif not _change_level(drive):
            if drive.fences_itself and drive.phase != "on":
                return watchdog_fencing.begin(drive)
            return end(drive, _failure(drive))
    return []


def _defer_power_on(drive: OwnedOperation) -> None:
    """Take the `on` actions out of a level's reboot, as far as peers can run them after its result."""
    for device in drive.steps:
        runner = _choose(drive, device)
        if runner is not None and runner.offers[device].powers_on:
            drive.power_ons.append((device, runner.host))
            drive.done.append(("on", device))


def _failure(drive: OwnedOperation) -> Outcome:
    """Return the failure to report for a fencing operation that has no devices or peers left to try.

    Without fencing levels, a failure after the deadline is reported as a timeout, as in Pacemaker.
    """
    if drive.last is None:
        return NO_DEVICE
    if drive.overdue and not drive.levels and drive.op.delegate:
        return Outcome(ExecStatus.TIMEOUT, 1, drive.last.why)
    return drive.last


def _change_level(drive: OwnedOperation) -> bool:
    """Switch a fencing operation to the next topology level that a peer can execute; return False if none can.

    Higher levels are tried first. The search then wraps around, so an earlier level or the current one may be retried.
    """
    before = drive.level, drive.position, drive.phase
    for number in [n for n in drive.levels if n > drive.level] + [n for n in drive.levels if n <= drive.level]:
        drive.level, drive.position = number, 0
        drive.phase = _first_phase(drive)
        device = _next_step(drive)
        if device is None or _choose(drive, device) is not None:
            if number <= before[0]:
                drive.again, drive.limited = True, False
            return True
    drive.level, drive.position, drive.phase = before
    return False


def _agent_timeout(drive: OwnedOperation, offer: Offer, phase: str) -> int:
    return offer.timeouts.get(phase) or drive.base_timeout


def _device_time(drive: OwnedOperation, offer: Offer, phase: str) -> int:
    """Return the seconds that a fence device may take for an action: its timeout plus its configured delay."""
    return _agent_timeout(drive, offer, phase) + (offer.delays.get(phase, 0) if drive.delay >= 0 else 0)


def _requested_delay(drive: OwnedOperation) -> int:
    """Return the extra seconds that a peer must wait before running the next fence device (`st_delay`).

    They are added to the device's configured delay. The value -1 disables all delays. A delay that the client requested
    applies only to the operation's first attempt.
    """
    first = not drive.done and not drive.again and drive.level == min(drive.levels, default=0)
    return drive.delay if first else min(drive.delay, 0)


def _delegate(drive: OwnedOperation, chosen: PeerAnswer, device: str) -> list[Effect]:
    """Ask the chosen peer to execute a fencing operation's current action, and start the timeout timers."""
    op = drive.op
    drive.peer, drive.device = chosen.host, device
    if drive.reset_seconds and _is_target(drive, chosen.host) and _has_watchdog_only(chosen):
        return watchdog_fencing.begin(drive)
    offers = [chosen.offers[drive.device]] if drive.device else list(chosen.offers.values())
    timeout = _agent_timeout(drive, offers[0], drive.phase) if device else drive.base_timeout
    delay = _requested_delay(drive)
    command = command_for(drive, drive.phase, timeout, delay, device)
    if drive.done:
        command.set(messages.CONTINUES, "true")
    # A peer that chooses its devices waits for the requested delay before each of them.
    limit = TIMEOUT_SHARE * sum(max(delay, 0) + _device_time(drive, offer, drive.phase) for offer in offers)
    limit += drive.stall
    effects: list[Effect] = [LogLine("notice", f"requesting that {chosen.host} perform {_describe_action(drive)}")]
    if not drive.levels:
        drive.tell = round(limit)
    elif not drive.limited:
        drive.limited = True
        whole = _compute_total_timeout(drive)
        drive.tell = round(whole)
        effects.append(SetTimer(f"op:total:{op.id}", whole))
    return [*effects, SendPeer(command, chosen.host), SetTimer(f"op:peer:{op.id}", limit)]


def _has_watchdog_only(answer: PeerAnswer) -> bool:
    return all(offer.agent == AGENT for offer in answer.offers.values())


def _compute_total_timeout(drive: OwnedOperation) -> float:
    """Return a fencing operation's overall timeout in seconds, enough to try every device of every level."""
    offers = [offer for answer in drive.answers.values() for offer in answer.offers.values()]
    calls = [(device, phase) for level in drive.levels.values() for phase in _phases(drive, level) for device in level]
    if drive.op.action == "on":
        calls += dict.fromkeys((offer.id, "on") for offer in offers if offer.unfences)
    seconds = sum(
        max((_device_time(drive, offer, phase) for offer in offers if offer.id == device), default=drive.base_timeout)
        for device, phase in calls
    )
    return TIMEOUT_SHARE * (max(drive.delay, 0) + seconds) + len(calls) * drive.stall
