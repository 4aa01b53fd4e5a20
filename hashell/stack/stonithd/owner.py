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
- A node that nobody can fence may fence itself: its watchdog resets it. If its fencer is there it is told to do so at
  once. Either way the operation has succeeded when the time is over that this takes at most. If the node is back
  before, as the process that had left, it lives, and is told anew. One of ours that was told and comes as a new
  process says whether only its fencer was restarted. Then it is told anew as well, but once: it may be wrong.
- The requested delay holds for the first device of the first level only.

State of one operation (Drive): asking (not `started`) -> executing (`peer` set) -> ended (dropped by the caller).
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.xmltext import representable
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.stonithd.marks import ANEW, Process
from hashell.stack.stonithd.needless import ALREADY
from hashell.stack.stonithd.offers import Offer, read_offers
from hashell.stack.stonithd.ring import Ring
from hashell.stack.stonithd.selffencing import AGENT, DEVICE
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.operation import NO_DEVICE, SUCCESS, FenceOp, Outcome, State

TIMEOUT_SHARE = 1.2
#: Each is called `op:KIND:ID OF THE OPERATION`.
TIMERS = ("query", "peer", "total", "reset", "again")
#: How often a fencer of ours that lacks its watchdog is told to use it, a second apart: it may just have been started.
_ORDERS = 5
_PERHAPS_NOT_RESET = Outcome(ExecStatus.ERROR, 1, "The node is back, and perhaps was not reset")


@dataclass
class PeerAnswer:
    """What a peer has answered. `tried` holds (phase, device) that failed or are done; device '' = peer's choice."""

    host: str
    offers: dict[str, Offer]
    tried: list[tuple[str, str]] = field(default_factory=list)


@dataclass
class Drive:
    """The owner's state for one operation. Times are seconds."""

    op: FenceOp
    call: dict[str, str]  #: attributes every message about it carries
    base_timeout: int
    delay: int
    expected: list[str]
    levels: dict[int, list[str]]
    needless: Callable[[], Outcome | None]  #: how it ends if it need not be carried out any more
    relay: str = ""
    stay_off: frozenset[str] = frozenset()  #: devices whose reboot is configured as `off`
    answers: dict[str, PeerAnswer] = field(default_factory=dict)
    started: bool = False
    all_in: bool = False
    phase: str = ""  #: the action now: as requested, or off and on of a reboot in parts
    level: int = 0
    position: int = 0
    peer: str = ""
    device: str = ""
    done: list[tuple[str, str]] = field(default_factory=list)  #: (phase, device) that worked
    again: bool = False  #: all levels have failed once
    last: Outcome | None = None
    limited: bool = False  #: the time for all levels runs
    tell: int | None = None  #: a timeout that the client is to be told; the caller takes it
    fences_itself: bool = False  #: the target is known to
    reset_seconds: float = 0.0  #: after which a target that does has certainly been reset; 0 = nobody is to
    resetting: bool = False  #: that time runs
    refusals: int = 0  #: how often it has said that it has no such device
    mark: str = ""  #: of the target's fencer when this was asked for
    returns: int = 0  #: how often it has come as a new process after it was told to reset itself
    life: tuple[int, int] = (0, 0)  #: that of the target when the last order was given; set by the caller

    @property
    def steps(self) -> list[str]:
        """The devices to use in this phase, in order; '' is the peer's choice. New answers may add some at the end."""
        steps = self.levels.get(self.level, [""])
        unfencing = [o.id for answer in self.answers.values() for o in answer.offers.values() if o.unfences]
        if self.op.action == "on":
            return list(dict.fromkeys([*steps, *unfencing]))
        if self.phase == "on":
            return [device for device in steps if device not in self.stay_off and device not in unfencing]
        return steps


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
        if outcome == ANEW:
            return _started_anew(drive)
        return [] if outcome.ok else _not_reset(drive, host, outcome)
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


def end(drive: Drive, outcome: Outcome) -> list[Effect]:
    """Tell all fencers how it ended; each, ourselves too, then closes its record."""
    op = drive.op
    if op.outcome is not None:
        return []
    op.outcome = outcome
    op.state = State.DONE if outcome.ok else State.FAILED
    timers: list[Effect] = [CancelTimer(f"op:{kind}:{op.id}") for kind in TIMERS]
    return [*timers, SendPeer(messages.fence_broadcast(op))]


def target_back(drive: Drive, *, resumed: bool) -> list[Effect]:
    """The fencer of a target that was to be reset is there again."""
    if not drive.resetting:
        return []
    if resumed:
        log = LogLine("notice", f"{drive.op.target} is back: unless it was started anew, it is to reset itself")
        return [log, *_reset(drive)]
    if drive.peer and drive.mark:
        drive.returns += 1
        return _pause(drive)
    return _started_anew(drive)


def target_greeted(drive: Drive, fencer: Process) -> list[Effect]:
    """The end is told at once if that is all that was waited for: the node is about to be given services."""
    anew = not fencer.mark or fencer.came_after(drive.mark)
    return _started_anew(drive) if drive.resetting and drive.returns and anew else []


def _started_anew(drive: Drive) -> list[Effect]:
    if drive.peer:
        drive.op.delegate = drive.op.target
        return end(drive, SUCCESS)  # it has done as it was told
    return end(drive, _PERHAPS_NOT_RESET)


def _pause(drive: Drive) -> list[Effect]:
    """Give the target's fencer a moment to say what it is, and to find its watchdog."""
    return [CancelTimer(f"op:reset:{drive.op.id}"), SetTimer(f"op:again:{drive.op.id}", 1.0)]


def tell_again(drive: Drive, *, has_watchdog: bool) -> list[Effect]:
    """The target has had its moment. Its silence proves nothing unless it has told of a watchdog."""
    if not drive.resetting or drive.op.outcome is not None:
        return []
    if drive.returns > 1:
        return end(drive, _PERHAPS_NOT_RESET)
    return _reset(drive) if has_watchdog else _not_reset(drive, drive.op.target, NO_DEVICE)


def reset_over(drive: Drive) -> list[Effect]:
    """The watchdog of the target has had its time."""
    drive.op.delegate = drive.op.target
    return end(drive, SUCCESS)


def _reset(drive: Drive) -> list[Effect]:
    """Tell the target to reset itself, and wait for as long as its watchdog takes if it does not hear that."""
    op, seconds = drive.op, drive.reset_seconds
    drive.resetting, drive.tell = True, round(TIMEOUT_SHARE * seconds)
    order = _command(drive, drive.phase, round(seconds), 0, DEVICE)
    if drive.mark:
        order.set(messages.MARK, drive.mark)
    return [
        LogLine("notice", f"nobody else can fence {op.target}: its watchdog resets it within {seconds:g} s"),
        SendPeer(order, op.target),
        SetTimer(f"op:reset:{op.id}", seconds),
    ]


def _not_reset(drive: Drive, host: str, outcome: Outcome) -> list[Effect]:
    """The target says that it cannot."""
    if drive.mark and outcome == NO_DEVICE and drive.refusals < _ORDERS:
        drive.refusals += 1
        return _pause(drive)
    drive.resetting = drive.fences_itself = False
    drive.peer, drive.last = "", outcome
    if host in drive.answers:
        drive.answers[host].offers.clear()
    log = LogLine("warning", f"{host} does not reset itself: {outcome.why}")
    return [log, CancelTimer(f"op:reset:{drive.op.id}"), *_advance(drive)]


def _command(drive: Drive, action: str, timeout: int, delay: int, device: str) -> etree._Element:
    """The order to a peer."""
    op = drive.op
    command = etree.Element("stonith_command", t=messages.TYPE, st_op="st_fence")
    for name in ("st_callid", "st_callopt"):
        command.set(name, drive.call[name])
    command.set("st_remote_op", op.id)
    command.set("st_target", op.target)
    command.set("st_device_action", action)
    command.set("st_origin", op.origin)
    command.set("st_clientid", op.client_id)
    command.set("st_clientname", representable(op.client_name))
    command.set("st_timeout", str(timeout))
    command.set("st_delay", str(delay))
    if device:
        command.set("st_device_id", device)
    return command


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
                return _reset(drive)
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
        return _reset(drive)
    first = drive.position == 0 and drive.phase == _first_phase(drive) and drive.level == min(drive.levels, default=0)
    offers = [chosen.offers[drive.device]] if drive.device else list(chosen.offers.values())
    work, pause = _time_of(drive, offers)
    delay = drive.delay if first and not drive.again else -1
    command = _command(drive, drive.phase, work, delay, drive.device)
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
