"""Finds out whether a node is off, for silent members, the fencing hold, `start-alone` and fencing delays. No I/O.

A node is off if all power devices of one fencing level say so in the same round of queries, and their "off" proves a
power loss. `list_power_levels` selects the devices. The levels are asked at the same time, because a management
controller often loses power with its host. An error, a timeout or a missing answer is never taken for "off".

An "on" from an earlier level, or without a topology from any other device, overrules an "off". The fencer waits briefly
for those answers.

The answer only lets fencing begin sooner, and never replaces it. See docs/internals/controller.md.
"""

from __future__ import annotations

import math
from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial

from hashell.model.events import EventId
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import Effect, LogLine, SetTimer
from hashell.stack.stonithd.device import Device, HostCheck
from hashell.stack.stonithd.device_queues import ABANDONED, TARGET_IS_OFF, Done, Run
from hashell.stack.stonithd.device_registry import DeviceTable
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.membership_view import MembershipView
from hashell.stack.stonithd.node_ids import NodeIds
from hashell.stack.stonithd.topology import Topology, list_power_levels

TIMER = "power"
# Seconds between a level's first two rounds. The pause doubles with each further round.
_FIRST_PAUSE = 1.0
# The shortest pause, as a multiple of the time that the round took. In a fence race, the other node may need the
# same device, and some devices accept only one session.
_PAUSE_FACTOR = 4.0
# The rounds after which a client gets the answer "unknown".
_CLIENT_ROUNDS = 2
# For a silent member, a level gets this many rounds at once, and then one for each such interval in seconds. A flapping
# link must not use up a management controller's sessions, or the request quota of a cloud.
_WATCH_BURST, _WATCH_INTERVAL = 8, 30.0
# Seconds for which the "off" that got a node excluded saves another query. No host boots that quickly.
_OFF_VALIDITY = 3.0
# The time that a level gets to contradict another's "off", in seconds and as a multiple of its last answer time.
_OBJECTION_SECONDS, _OBJECTION_MARGIN = 1.0, 1.5
# Seconds by which a timer may fire early.
_TIMER_SLACK = 0.001

# Takes whether the node is on, or None if that is unknown, and the time.
Report = Callable[[bool | None, float], list[Effect]]


@dataclass(eq=False)
class _Level:
    """The power devices of one fencing level, and the progress of their queries."""

    devices: list[Device]
    is_proof: bool
    rivals: list[_Level] = field(default_factory=list, repr=False)  # the levels whose "on" overrules its "off"
    rounds: int = 0
    asked_at: float = 0.0
    answers: list[bool | None] = field(default_factory=list)  # of the latest round
    is_asking: bool = False
    is_on: bool | None = None  # the result of the latest round, once that has ended
    is_claiming: bool = False  # its "off" waits for the answers of its rivals
    is_settled: bool = False  # a client need not wait for another round

    @property
    def objects_until(self) -> float:
        """The time until which other levels wait for the current round."""
        slowest = max(device.answer_seconds for device in self.devices)
        return self.asked_at + max(_OBJECTION_SECONDS, _OBJECTION_MARGIN * slowest) if self.is_asking else -math.inf

    @property
    def ids(self) -> tuple[str, ...]:
        return tuple(device.id for device in self.devices)


@dataclass
class _Inquiry:
    """The queries about one node, for a client, a silent member, or during the delay of the action `delayed`."""

    target: str
    levels: list[_Level]
    deadline: float
    report: Callable[[_Level | None, float], list[Effect]]  # takes the level that shows that the node is off, if any
    delayed: Run | None = None
    operation: str = ""  # the id of the fencing operation that `delayed` belongs to
    is_watch: bool = False  # the node is a silent member, which the timeouts exclude at `deadline`
    is_on: bool | None = None
    is_reported: bool = False

    @property
    def is_open(self) -> bool:
        """Whether an answer is still of use."""
        return self.delayed.delayed if self.delayed else not self.is_reported


class PowerStates:
    """Asks this node's fence devices whether other nodes are off."""

    def __init__(
        self, table: DeviceTable, topology: Topology, history: History, ring: MembershipView, nodes: NodeIds
    ) -> None:
        self._table, self._topology, self._history, self._ring, self._nodes = table, topology, history, ring, nodes
        self._next = 0
        self._paused: dict[int, Callable[[float], list[Effect]]] = {}  # by timer number: what to do then
        self._budgets: dict[tuple[str, ...], float] = {}  # by target and devices: when all their rounds are restored
        self._seen_off: dict[tuple[str, ...], float] = {}  # by the same key: when a silent member was found off
        self._switched: dict[str, str] = {}  # by target in lower case: the last operation that ran a local device

    def note_switched(self, target: str, operation: str) -> None:
        """Record that a local device has acted for a fencing operation, whose result may need a new membership."""
        self._switched[target.lower()] = operation

    def can_ask(self, target: str) -> bool:
        """Return whether this node has the devices to find out whether a node is off."""
        return bool(self._list_levels(target))

    def watch(
        self, target: str, seconds: float, now: float, on_off: Callable[[list[str]], list[Effect]]
    ) -> tuple[Callable[[], None], list[Effect]]:
        """Ask about a silent member until it is off, and then call `on_off` with the ids of the devices that say so.

        No query reaches into the fencing that follows the member's exclusion after `seconds`. Return a function that
        ends the inquiry, and the effects that start it.
        """

        def end() -> None:
            inquiry.is_reported = True

        def report(level: _Level | None, then: float) -> list[Effect]:
            if level is None:
                return []
            end()
            self._seen_off[target, *level.ids] = then
            return on_off(list(level.ids))

        inquiry = _Inquiry(target, self._list_levels(target), now + seconds, report, is_watch=True)
        return end, self._begin(inquiry, now)

    def query(
        self, target: str, timeout: float, now: float, send: Callable[[bool | None], list[Effect]]
    ) -> list[Effect]:
        """Ask for a node's power state, and call `send(is_on)` once.

        `is_on` is False as soon as one level shows that the node is off. Otherwise it follows when all levels have
        answered, and is True if a device reports "on". It is None if no device does, or if the node is being fenced:
        that operation then reports its own result.
        """
        levels = self._list_levels(target) if target else []
        if not levels or self._history.is_being_fenced(target):
            return send(None)

        def report(off: _Level | None, _now: float) -> list[Effect]:
            inquiry.is_reported = off is not None or all(each.is_settled and not each.is_claiming for each in levels)
            return send(inquiry.is_on if off is None else False) if inquiry.is_reported else []

        inquiry = _Inquiry(target, levels, now + timeout, report)
        return self._begin(inquiry, now)

    def end_delay_if_off(self, operation: str, is_in_level: bool, run: Run, now: float) -> list[Effect]:
        """Ask for the power state of a delayed action's target, and start the action as soon as the target is off.

        A node that is off cannot take part in a fence race. `is_in_level` means that the coordinating fencer has a
        topology for the target.
        """
        if is_in_level and not any(run.device.id in ids for ids in self._topology.levels_for(run.target).values()):
            return []  # A client has added the levels on that node only, so the other power supplies are unknown here.

        def report(level: _Level | None, then: float) -> list[Effect]:
            return [] if level is None else [_log_end(run, level, then), *self._table.runs.end_delay(run, then)]

        inquiry = _Inquiry(run.target, self._list_levels(run.target), run.due, report, run, operation)
        return self._begin(inquiry, now)

    def timer(self, number: int, now: float) -> list[Effect]:
        """Ask a level again after its pause, or stop waiting for an objection."""
        return self._paused.pop(number)(now)

    def _list_levels(self, target: str) -> list[_Level]:
        """Return the levels whose answers matter: those that can prove a power loss, and their rivals."""
        known = {ident: device for ident, device in self._table.devices.items() if device.meta is not None}
        topology = self._topology.levels_for(target)
        levels = [_Level(each.devices, each.is_proof) for each in list_power_levels(topology, known, target)]
        for index, level in enumerate(levels):
            if level.is_proof:
                level.rivals = levels[:index] if topology else levels[:index] + levels[index + 1 :]
        return [level for level in levels if level.is_proof or any(level in other.rivals for other in levels)]

    def _is_pointless(self, inquiry: _Inquiry) -> bool:
        """Return whether the devices' answer would not count now.

        Another fencing operation needs the devices, and may have switched the node off for a moment. A delayed action
        that waits for its result can be skipped, instead of rebooting the node twice. And a member is running.

        The operation that has silenced a member here is no obstacle: the ring cannot deliver its result until that
        member is excluded.
        """
        is_member = inquiry.delayed is not None and inquiry.target in self._ring
        own = self._switched.get(inquiry.target.lower(), "") if inquiry.is_watch else inquiry.operation
        return is_member or self._history.is_being_fenced(inquiry.target, besides=own)

    def _begin(self, inquiry: _Inquiry, now: float) -> list[Effect]:
        return [effect for level in inquiry.levels for effect in self._ask_level(inquiry, level, now)]

    def _ask_level(self, inquiry: _Inquiry, level: _Level, now: float) -> list[Effect]:
        if not inquiry.is_open:
            return []
        key = (inquiry.target, *level.ids)
        is_pointless = self._is_pointless(inquiry)
        if not (inquiry.is_watch or is_pointless) and now - self._seen_off.get(key, -math.inf) < _OFF_VALIDITY:
            return inquiry.report(level, now)
        if inquiry.is_watch and not is_pointless:
            restored_at = max(now, self._budgets.get(key, now)) + _WATCH_INTERVAL
            if (pause := restored_at - _WATCH_BURST * _WATCH_INTERVAL - now) > 0:
                return self._pause(inquiry, level, max(pause, _FIRST_PAUSE), now)
            self._budgets[key] = restored_at
        level.rounds, level.asked_at, level.answers = level.rounds + 1, now, []
        level.is_asking, level.is_on = True, None
        if is_pointless:
            return self._end_round(inquiry, level, now)
        collect = partial(self._collect, inquiry, level)
        return [effect for device in level.devices for effect in self._ask_device(inquiry, device, collect, now)]

    def _ask_device(self, inquiry: _Inquiry, device: Device, report: Report, now: float) -> list[Effect]:
        """Ask one device, provided that the fencer would use it for this node.

        Some agents answer "off" for a host that they do not know, so a dynamic list must include the node.
        """

        def answered(result: FenceResult, then: float) -> list[Effect]:
            has_exited = result.status in (ExecStatus.DONE, ExecStatus.ERROR)
            return report({0: True, TARGET_IS_OFF: False}.get(result.rc) if has_exited else None, then)

        def ask_status(then: float) -> list[Effect]:
            return self._submit(inquiry, device, "status", answered, then)

        def ask_if_listed(then: float) -> list[Effect]:
            return ask_status(then) if device.names(inquiry.target) else report(None, then)

        def listed(result: FenceResult, then: float) -> list[Effect]:
            if result.ok:
                device.store_list(result.stdout, then)
            elif result.status != ExecStatus.ERROR:
                return report(None, then)
            return ask_status(then) if device.may_replace_list_with_status else ask_if_listed(then)

        if device.host_check() != HostCheck.DYNAMIC:
            return ask_status(now)
        return ask_if_listed(now) if device.has_fresh_list(now) else self._submit(inquiry, device, "list", listed, now)

    def _submit(self, inquiry: _Inquiry, device: Device, action: str, done: Done, now: float) -> list[Effect]:
        remaining = inquiry.deadline - now
        if remaining <= 0 or self._table.devices.get(device.id) is not device:
            return done(ABANDONED, now)
        target = inquiry.target if action == "status" else ""
        return self._table.runs.submit(
            device,
            action,
            target,
            nodeid=self._nodes.cluster_id(target),
            timeout=min(device.timeout(action) or remaining, remaining),
            delay=0,
            now=now,
            done=done,
            needless=lambda: None if inquiry.is_open else ABANDONED,
            is_optional=True,
            precedes=inquiry.delayed,
            fencing_due=inquiry.deadline if inquiry.is_watch else math.inf,
        )

    def _collect(self, inquiry: _Inquiry, level: _Level, is_on: bool | None, now: float) -> list[Effect]:
        level.answers.append(is_on)
        is_complete = len(level.answers) == len(level.devices)
        return self._end_round(inquiry, level, now) if is_complete and inquiry.is_open else []

    def _end_round(self, inquiry: _Inquiry, level: _Level, now: float) -> list[Effect]:
        """Report what a level has answered, and schedule its next round if the answer is still wanted."""
        is_pointless = self._is_pointless(inquiry)
        is_on = None if is_pointless else _combine(level.answers)
        level.is_asking, level.is_on = False, is_on if level.is_proof else is_on or None
        inquiry.is_on = is_on or inquiry.is_on
        pause = max(_FIRST_PAUSE * 2 ** (level.rounds - 1), _PAUSE_FACTOR * (now - level.asked_at))
        has_time = now + pause < inquiry.deadline
        level.is_settled |= is_on is not None or is_pointless or level.rounds >= _CLIENT_ROUNDS or not has_time
        level.is_claiming = level.is_on is False
        return self._conclude(inquiry, now) + self._pause(inquiry, level, pause, now)

    def _conclude(self, inquiry: _Inquiry, now: float) -> list[Effect]:
        """Report the first level whose "off" stands, or else wait for the rivals that may still answer "on"."""
        if not inquiry.is_open:
            return []
        waits = []
        for level in inquiry.levels:
            level.is_claiming &= not self._is_pointless(inquiry) and not any(rival.is_on for rival in level.rivals)
            if level.is_claiming:
                wait = max((rival.objects_until for rival in level.rivals), default=now) - now
                if wait < _TIMER_SLACK:
                    return inquiry.report(level, now)
                waits.append(wait)
        timers: list[Effect] = [self._set_timer(min(waits), partial(self._conclude, inquiry))] if waits else []
        return inquiry.report(None, now) + timers

    def _pause(self, inquiry: _Inquiry, level: _Level, seconds: float, now: float) -> list[Effect]:
        """Schedule a level's next round, if its answer would still be of use."""
        if not inquiry.is_open or now + seconds >= inquiry.deadline:
            return []
        return [self._set_timer(seconds, partial(self._ask_level, inquiry, level))]

    def _set_timer(self, seconds: float, action: Callable[[float], list[Effect]]) -> SetTimer:
        self._next += 1
        self._paused[self._next] = action
        return SetTimer(f"{TIMER}:{self._next}", seconds)


def _combine(answers: list[bool | None]) -> bool | None:
    """Return whether a node is on, given an answer for each of its power supplies."""
    if True in answers:
        return True
    return None if None in answers else False


def _log_end(run: Run, level: _Level, now: float) -> LogLine:
    devices, remaining = level.ids, max(0.0, run.due - now)
    text = (
        f"ending the delay of fence device {run.device.id} {remaining:.1f} s early: "
        f"{run.target} is off according to {' and '.join(devices)}"
    )
    if run.device.has_agent_delay:
        text += "; the agent's own `delay` still applies"
    event = EventId.FENCING_DELAY_ENDED.create(
        node=run.target, devices=" ".join(devices), remaining_ms=round(1000 * remaining)
    )
    return LogLine("notice", text, event)
