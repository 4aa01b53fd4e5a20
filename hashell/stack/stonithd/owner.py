"""How the owner of a fencing operation brings it to its end: ask all peers, choose, have it done, choose again. Pure.

Rules (docs/reference/daemons.md 5.3):

- All active fencers are asked which devices they have for the target. Without levels the operation starts as soon as
  a peer that is not the target offers a verified device, else when all have answered or 1.2 x timeout is over. With
  levels it starts when every device of every level is offered by somebody else than the target, else likewise.
- Choice: a peer that is not the target with a verified device; after all answers one with an unverified device; at
  last the target itself (not for `on`). Among equals the one with more devices, then the one that answered first.
- A peer that fails, does not answer in time or leaves is not asked again for that device.
- With levels, all devices of a level must succeed in order; otherwise the next level is tried at once, so that a
  device that hangs leaves it its time. Only when all have failed other peers are asked for what failed.
- A reboot by a level with several devices is `off` for all, then `on` for all, whose failures do not count. `on` is
  left out for a device whose reboot is configured as `off`, and for one that unfences: that gives a node its disks
  back, which is for the controller to ask when the node has joined.
- `on` is complete when every device that unfences the node has done so: some can on the node itself only.
- A node that nobody can fence may fence itself (`resetting.py`).
- The requested delay holds for the first device of the first level only.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.xmltext import representable
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.stonithd import resetting
from hashell.stack.stonithd.drive import TIMEOUT_SHARE, Drive, PeerAnswer, command_for, end
from hashell.stack.stonithd.needless import ALREADY
from hashell.stack.stonithd.offers import Offer, read_offers
from hashell.stack.stonithd.ring import Ring
from hashell.stack.stonithd.selffencing import AGENT
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import NO_DEVICE, SUCCESS, Outcome, State


def begin(drive: Drive) -> list[Effect]:
    """Ask all peers."""
    op = drive.op
    drive.level = min(drive.levels, default=0)
    drive.phase = _first_phase(drive)
    query = etree.Element("stonith_command", t=messages.TYPE, st_op="st_query")
    for name in ("st_callid", "st_callopt"):
        query.set(name, drive.call[name])
    query.set("st_remote_op", op.id)
    if drive.relay:
        query.set("st_remote_op_relay", drive.relay)
    query.set("st_target", op.target)
    query.set("st_device_action", op.action)
    query.set("st_origin", op.origin)
    query.set("st_clientid", op.client_id)
    query.set("st_clientname", representable(op.client_name))
    query.set("st_timeout", str(drive.base_timeout))
    return [SendPeer(query), SetTimer(f"op:query:{op.id}", TIMEOUT_SHARE * drive.base_timeout)]


def answered(drive: Drive, host: str, answer: etree._Element) -> list[Effect]:
    """A peer's reply to the query."""
    if host in drive.answers:
        return []
    drive.answers[host] = PeerAnswer(host, read_offers(answer, drive.op.action))
    _count(drive)
    if drive.started:
        return _advance(drive) if not drive.peer else []
    if not (drive.all_in or _enough(drive)):
        return []
    return _start(drive)


def query_over(drive: Drive) -> list[Effect]:
    """The time for answers is over: use what is there."""
    drive.all_in = True
    if not drive.started:
        return _start(drive)
    return _advance(drive) if not drive.peer else []


def executed(drive: Drive, host: str, outcome: Outcome) -> list[Effect]:
    """The peer that was told to do it has ended."""
    if drive.resetting and _is_target(drive, host):
        return resetting.answered(drive, host, outcome) + _advance(drive)
    if host != drive.peer:
        return []
    effects: list[Effect] = [CancelTimer(f"op:peer:{drive.op.id}")]
    drive.answers[host].tried.append((drive.phase, drive.device))
    drive.peer = ""
    drive.op.delegate = host  # of a failure as well: who tried last
    if outcome == ALREADY and not drive.done:
        return effects + end(drive, outcome)
    if outcome.ok:
        drive.done.append((drive.phase, drive.device))
        if drive.op.action == "on" and not drive.device:
            drive.done += [("on", o.id) for o in drive.answers[host].offers.values() if o.unfences]
        return effects + _advance(drive)
    drive.last = outcome
    effects.append(LogLine("warning", f"{_what(drive)} by {host} failed: {outcome.why}"))
    if drive.levels and not _is_epilogue(drive):
        _change_level(drive)
    return effects + _advance(drive)


def pause_over(drive: Drive, *, has_watchdog: bool) -> list[Effect]:
    """A target that is to reset itself has had its moment to say what it is."""
    if not drive.resetting or drive.op.outcome is not None:
        return []
    return resetting.tell_again(drive, has_watchdog=has_watchdog) + _advance(drive)


def peer_lost(drive: Drive, host: str) -> list[Effect]:
    """A peer is gone: do not wait for it. The target going away is no news about the operation on it."""
    if host in drive.expected and host not in drive.answers:
        drive.expected.remove(host)
        _count(drive)
        if drive.all_in and not drive.peer:
            return _advance(drive) if drive.started else _start(drive)
    if host in drive.answers:
        drive.answers[host].offers.clear()
    if host == drive.peer and not drive.resetting:
        reason = "The node that was fencing is gone"
        return executed(drive, host, Outcome(ExecStatus.NOT_CONNECTED, 1, reason))
    return []


def lost_by(drive: Drive, ring: Ring) -> bool:
    """Whether the target was lost by this very fencing, so that its end also answers a client that asks once more.

    It has left the ring since the order was given and has not come back: nothing runs there after the order was carried
    out. Else the loss may be a later one, which nobody has fenced yet. An order that is still to be given covers every
    loss until then.
    """
    if not drive.started:
        return True
    absent = drive.op.target not in ring and drive.life == ring.life(drive.op)
    return absent and (bool(drive.peer) or drive.resetting) and not drive.levels


def _what(drive: Drive) -> str:
    with_device = f" with {drive.device}" if drive.device else ""
    return f"{drive.phase} of {drive.op.target}{with_device}"


def _count(drive: Drive) -> None:
    drive.all_in = drive.all_in or all(host in drive.answers for host in drive.expected)


def _first_phase(drive: Drive) -> str:
    several = len(drive.levels.get(drive.level, [])) > 1
    return "off" if drive.op.action == "reboot" and several else drive.op.action


def _is_epilogue(drive: Drive) -> bool:
    """Whether the node is off already, and only switched on again."""
    return drive.phase == "on" and drive.op.action == "reboot"


def _is_target(drive: Drive, host: str) -> bool:
    return host.lower() == drive.op.target.lower()


def _enough(drive: Drive) -> bool:
    others = [a for a in drive.answers.values() if not _is_target(drive, a.host)]
    if not drive.levels:
        return any(offer.verified for answer in others for offer in answer.offers.values())
    wanted = [device for devices in drive.levels.values() for device in devices]
    return all(any(device in answer.offers for answer in others) for device in wanted)


def _start(drive: Drive) -> list[Effect]:
    drive.started = True
    drive.op.state = State.EXECUTING
    return _advance(drive)


def _next_step(drive: Drive) -> str | None:
    """The device that is to be used now, None when this phase is complete."""
    steps = drive.steps
    while drive.position < len(steps) and (drive.phase, steps[drive.position]) in drive.done:
        drive.position += 1
    return steps[drive.position] if drive.position < len(steps) else None


def _choose(drive: Drive, device: str) -> PeerAnswer | None:
    """The best peer that has not been tried for the device."""

    def fits(answer: PeerAnswer, verified: bool | None) -> bool:
        if (drive.phase, device) in answer.tried:
            return False
        offers = [o for o in answer.offers.values() if (not device or o.id == device) and drive.phase not in o.barred]
        return any(verified is None or o.verified for o in offers)

    ranked = sorted(drive.answers.values(), key=lambda a: -len(a.offers))
    others = [a for a in ranked if not _is_target(drive, a.host)]
    itself = [a for a in ranked if _is_target(drive, a.host)]
    rounds: list[tuple[list[PeerAnswer], bool | None]] = [(others, True)]
    if drive.all_in:
        rounds.append((others, None))
        if not _is_epilogue(drive):
            rounds.append((itself, None))
    elif drive.levels:
        rounds.append((others, None))
    return next((a for group, verified in rounds for a in group if fits(a, verified)), None)


def _advance(drive: Drive) -> list[Effect]:
    """Have the next step done, or go to the next level, or end it."""
    if drive.resetting:
        return []
    if not drive.done and (outcome := drive.needless()) is not None:
        return end(drive, outcome)
    while drive.op.outcome is None:
        device = _next_step(drive)
        if device is None:
            if drive.phase == "off" and drive.op.action == "reboot":
                drive.phase, drive.position = "on", 0
                continue
            if drive.op.action == "on" and not drive.all_in:
                return []  # others may have to unfence it as well
            return end(drive, SUCCESS)
        chosen = _choose(drive, device)
        if chosen is not None:
            return _order(drive, chosen, device)
        if not drive.all_in:
            return []
        if _is_epilogue(drive):
            drive.position += 1  # the node is off already: an `on` that nobody can do does not count
        elif not _change_level(drive):
            if drive.fences_itself and drive.phase != "on":
                return resetting.begin(drive)
            return end(drive, drive.last or NO_DEVICE)
    return []


def _change_level(drive: Drive) -> bool:
    """Go to the next level that somebody can begin, behind the last to the first; False when there is none."""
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


def _time_of(drive: Drive, offers: list[Offer]) -> tuple[int, int]:
    """Seconds for the agents and for their delays."""
    work = sum(offer.timeouts.get(drive.phase) or drive.base_timeout for offer in offers)
    return work, sum(offer.delays.get(drive.phase, 0) for offer in offers)


def _order(drive: Drive, chosen: PeerAnswer, device: str) -> list[Effect]:
    """Tell the chosen peer to do it."""
    op = drive.op
    drive.peer, drive.device = chosen.host, device
    if drive.reset_seconds and _is_target(drive, chosen.host) and _has_watchdog_only(chosen):
        return resetting.begin(drive)
    first = drive.position == 0 and drive.phase == _first_phase(drive) and drive.level == min(drive.levels, default=0)
    offers = [chosen.offers[drive.device]] if drive.device else list(chosen.offers.values())
    work, pause = _time_of(drive, offers)
    delay = drive.delay if first and not drive.again else -1
    command = command_for(drive, drive.phase, work, delay, drive.device)
    limit = TIMEOUT_SHARE * (max(delay, 0) + work + pause)
    effects: list[Effect] = [LogLine("notice", f"{_what(drive)} is asked of {chosen.host}")]
    if not drive.levels:
        drive.tell = round(limit)
    elif not drive.limited:
        drive.limited = True
        whole = _whole_time(drive)
        drive.tell = round(whole)
        effects.append(SetTimer(f"op:total:{op.id}", whole))
    return [*effects, SendPeer(command, chosen.host), SetTimer(f"op:peer:{op.id}", limit)]


def _has_watchdog_only(answer: PeerAnswer) -> bool:
    return all(offer.agent == AGENT for offer in answer.offers.values())


def _whole_time(drive: Drive) -> float:
    """Seconds that all devices of all levels may take together."""
    best: dict[str, float] = {}
    for answer in drive.answers.values():
        for offer in answer.offers.values():
            work, pause = _time_of(drive, [offer])
            best[offer.id] = max(best.get(offer.id, 0.0), work + pause)
    devices = [device for level in drive.levels.values() for device in level]
    phases = 2 if drive.op.action == "reboot" else 1
    return TIMEOUT_SHARE * (max(drive.delay, 0) + phases * sum(best.get(d, drive.base_timeout) for d in devices))
