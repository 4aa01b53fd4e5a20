"""Switches a node on again after the `off` of a reboot has been reported. No I/O.

Recovery needs only the `off`, so the `on` is not part of the fencing operation. Every fencer keeps a record of each
outstanding `on`, and sends its records with its greetings, which Pacemaker ignores. One fencer at a
time, the runner, executes the `on`. After a failure, or when the runner leaves, the first claim that CPG delivers
selects the next runner. A record ends when the `on` succeeds, the node returns, or a later fencing supersedes it.

If the node's old state may have survived the `off`, the `on` is withheld: its record is only reported as a problem.

An `on` must not undo a later `off`. Between the `off` actions of two power supplies, it would even keep a fenced node
running. Therefore:

- No `on` starts while an operation on its node is open, and a new operation kills the agent.
- A fencer that may have missed an operation waits until no other partition can have quorum, and until it has heard
  from the peers that joined.

See docs/protocols/daemons.md 5.3.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field, replace
from functools import partial

from lxml import etree

from hashell.model.faults import Fault, FaultId
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import CancelTimer, Effect, LogLine, SendPeer, SetTimer
from hashell.stack.stonithd.device_registry import DeviceTable
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.node_ids import NodeIds
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED, TARGET_REJOINED
from hashell.stack.wire.stonithd.messages import POWER_ON, POWER_ON_ENDED, POWER_ON_WITHHELD
from hashell.stack.wire.stonithd.operation import FenceOp

RETRY_TIMER, OVERDUE_TIMER = "on-retry", "on-overdue"
# Seconds between attempts. The pause doubles with each failure.
_FIRST_PAUSE, _LONGEST_PAUSE = 5.0, 300.0
# Further seconds for the fencer that has just failed, so that a peer with a better path to the device goes next.
_YIELD = 1.0
# Seconds after the report of the `off` at which an unconfirmed `on` becomes a problem.
_OVERDUE = 30.0
# Seconds by which two nodes' clocks may differ.
_SKEW = 5.0
_ENDED_KEPT = 64
_QUORUM_DEVICE = "0"  # its node id


@dataclass(frozen=True)
class SavePowerOns(Effect):
    """Store the records for the next fencer process of this boot, before the following effects take place."""

    records: etree._Element


@dataclass
class PowerOn:
    """An outstanding `on` of one fence device. The fields up to `is_withheld` are shared with the peers."""

    operation: str  #: the id of the reboot
    target: str
    device: str
    timeout: int  #: in seconds, unless the device has `pcmk_on_timeout`
    since: int  #: when the node was switched off, in epoch seconds
    runner: str = ""
    version: int = 0  #: grows with each claim and failure
    failures: int = 0
    reason: str = ""  #: of the latest failure
    is_checked: bool = True  #: false if it is from release 1.5.0, which ignores whether the state has survived
    is_withheld: bool = False
    is_first: bool = False  # this node continues the reboot without a break, which needs no quorum
    is_running: bool = False
    is_timed: bool = False  # the timer for `is_overdue` has been set
    is_overdue: bool = False
    unheard: set[str] = field(default_factory=set)  # peers that have joined, and may know of a later fencing

    @property
    def id(self) -> str:
        return f"{self.operation}/{self.device}"

    @property
    def fault(self) -> Fault:
        if self.is_withheld:
            return Fault(FaultId.LEFT_OFF, self.target, self.device)
        return Fault(FaultId.POWER_ON, self.target, self.device)

    def to_xml(self) -> etree._Element:
        names = ("operation", "target", "device", "timeout", "since", "runner", "version", "failures", "reason")
        values = {name: replace_invalid_xml(str(getattr(self, name))) for name in names}
        values["checked"] = str(int(self.is_checked))
        return etree.Element(POWER_ON_WITHHELD if self.is_withheld else POWER_ON, values)

    @classmethod
    def from_xml(cls, element: etree._Element) -> PowerOn:
        return cls(
            operation=element.get("operation", ""),
            target=element.get("target", ""),
            device=element.get("device", ""),
            timeout=max(1, integer_of(element, "timeout")),
            since=integer_of(element, "since"),
            runner=element.get("runner", ""),
            version=integer_of(element, "version"),
            failures=max(0, integer_of(element, "failures")),
            reason=element.get("reason", ""),
            is_checked=element.get("checked") == "1",
            is_withheld=element.tag == POWER_ON_WITHHELD,
        )


class PowerOns:
    """The outstanding `on` actions of reboots. `build_greeting()` returns this fencer's greeting, without records."""

    def __init__(
        self, table: DeviceTable, history: History, nodes: NodeIds, build_greeting: Callable[[], etree._Element]
    ) -> None:
        self._local = table.local
        self._table, self._history, self._nodes, self._build_greeting = table, history, nodes, build_greeting
        self._records: dict[str, PowerOn] = {}
        self._ended: dict[str, None] = {}  # ids of records, so that a returning peer cannot revive them
        self._members: list[str] = []
        self._quorate = True

    def is_outstanding(self, target: str) -> bool:
        """Return whether a fencer may be switching the node on."""
        return any(not record.is_withheld for record in self._find(target))

    def begin(
        self, op: FenceOp, device: str, runner: str, timeout: int, wall: float, *, is_safe: bool = True
    ) -> list[Effect]:
        """Record that the reboot `op` has switched its target off with a device, and that `runner` is to run `on`.

        Unless `is_safe`, the `on` is withheld. It is also safe if that of an earlier reboot is still outstanding: that
        `off` has destroyed the node's state, so this one has only found the node off.
        """
        later = (other for other in self._history.newest_first(op.target) if other.sequence > op.sequence > 0)
        if any(self._supersedes(other) for other in later):
            return []
        record = PowerOn(op.id, op.target, device, timeout, int(wall), runner, is_first=runner == self._local)
        earlier = (old for old in self._find(op.target) if old.device == device and old.operation != op.id)
        if not is_safe and not any(old.is_checked and not old.is_withheld for old in earlier):
            record = replace(record, runner="", is_first=False, is_withheld=True)
        self._ended.pop(record.id, None)
        return [*self._add(record), *self._publish()]

    def restore(self, saved: etree._Element) -> list[Effect]:
        """Resume the records that the previous fencer process has saved."""
        self._ended = dict.fromkeys(element.get("id", "") for element in saved.iterfind(POWER_ON_ENDED))
        records = (replace(record, runner="") for record in _read_records(saved))
        return [effect for record in records for effect in self._add(record)]

    def add_records(self, parent: etree._Element) -> etree._Element:
        """Append the outstanding and the recently ended records to an element, and return it."""
        parent.extend([record.to_xml() for record in self._records.values()])
        parent.extend([etree.Element(POWER_ON_ENDED, id=ident) for ident in self._ended])
        return parent

    # --- events

    def handle_greeting(self, sender: str, greeting: etree._Element) -> list[Effect]:
        """Merge the records in a fencer's greeting. Of two claims with the same version, the first one wins."""
        effects: list[Effect] = []
        for element in greeting.iterfind(POWER_ON_ENDED):
            effects += self._end(element.get("id", ""))
        for record in _read_records(greeting):
            effects += self._merge(record)
        self.note_heard(sender)
        return [*effects, self._save()] if effects else []

    def note_heard(self, peer: str) -> None:
        """Record that a peer has sent what it knows about earlier fencing."""
        for record in self._records.values():
            record.unheard.discard(peer)

    def handle_request(self, op: FenceOp, now: float) -> list[Effect]:
        """Kill the agents that are switching on a node which is about to be fenced again."""
        return self._table.runs.abandon_power_on(op.target, now) if op.action != "on" else []

    def handle_result(self, op: FenceOp, now: float, *, is_witnessed: bool) -> list[Effect]:
        """End the records that a finished operation supersedes.

        `is_witnessed` is false for an entry of a peer's history, which may be older than a record.
        """
        if not self._supersedes(op):
            return []
        older = [record for record in self._find(op.target) if is_witnessed or self._may_follow(op, record)]
        effects = self._cancel(older)
        return effects + self.handle_request(op, now) if older else []  # A manual confirmation has had no query.

    def handle_membership(self, members: Sequence[str], joined: Sequence[str], left: Sequence[str]) -> list[Effect]:
        """End the records of nodes that are back, and find new runners for those whose runner has left."""
        self._members = list(members)
        effects: list[Effect] = []
        for record in self._records.values():
            record.unheard = (record.unheard | set(joined)) - {self._local, *left}
            has_lost_runner = record.runner in left
            if has_lost_runner:
                record.runner = ""
            if has_lost_runner or joined:  # Older peers send their history shortly after their greeting.
                effects.append(SetTimer(f"{RETRY_TIMER}:{record.id}", _FIRST_PAUSE))
        return effects + self.handle_returns(joined)

    def handle_returns(self, nodes: Iterable[str]) -> list[Effect]:
        """End the records of cluster nodes or remote nodes that are back."""
        # Before the reboot's result, a join may still be from the boot that it has ended.
        back = [record for name in nodes for record in self._find(name) if not self._is_open(record.operation)]
        return self._cancel(back)

    def handle_removal(self, nodes: Iterable[str]) -> list[Effect]:
        """End the records of nodes that have been removed from the configuration."""
        return self._cancel([record for name in nodes for record in self._find(name)])

    def handle_quorum(self, quorate: bool, now: float) -> list[Effect]:
        """Kill the retries that are running when quorum is lost, because another partition may now fence the nodes."""
        self._quorate = quorate
        stale = [record for record in self._records.values() if record.is_running and not self._is_informed(record)]
        return [effect for record in stale for effect in self._table.runs.abandon_power_on(record.target, now)]

    def handle_retry_timer(self, ident: str, now: float) -> list[Effect]:
        """Claim the next attempt, if no fencer is at work and this one can run the device."""
        if (record := self._records.get(ident)) is None or record.is_withheld:
            return []
        effects: list[Effect] = [SetTimer(f"{RETRY_TIMER}:{ident}", _FIRST_PAUSE)]
        if record.runner not in self._members and self._can_run(record) and not self._is_being_fenced(record):
            claim = self._build_greeting()
            claim.append(replace(record, runner=self._local, version=record.version + 1).to_xml())
            effects.append(SendPeer(claim))
        return effects + self.advance(now)

    def handle_overdue_timer(self, ident: str) -> list[Effect]:
        """Report an `on` that has neither succeeded nor failed in time."""
        if (record := self._records.get(ident)) is None:
            return []
        record.is_overdue, record.is_first = True, False
        return [] if record.failures else [_log_problem(record)]

    def advance(self, now: float) -> list[Effect]:
        """Start the `on` actions that are this fencer's to run and need not wait any longer."""
        effects: list[Effect] = []
        for record in [record for record in self._records.values() if not record.is_withheld]:
            if not record.is_timed and not self._is_open(record.operation):
                record.is_timed = True
                effects.append(SetTimer(f"{OVERDUE_TIMER}:{record.id}", _OVERDUE))
            if record.runner == self._local and not record.is_running and not self._is_being_fenced(record):
                effects += self._run(record, now) if self._can_run(record) else self._release(record)
        return effects

    # --- decisions

    def _find(self, target: str) -> list[PowerOn]:
        return [record for record in self._records.values() if record.target.lower() == target.lower()]

    def _is_open(self, operation: str) -> bool:
        """Return whether this fencer still expects the result of the operation with that id."""
        op = self._history.ops.get(operation)
        return op is not None and not op.completed and op.origin in self._members

    def _is_being_fenced(self, record: PowerOn) -> bool:
        return any(op.action != "on" and self._is_open(op.id) for op in self._history.newest_first(record.target))

    def _supersedes(self, op: FenceOp) -> bool:
        """Return whether an operation decides its target's power state, in place of earlier reboots.

        Even an `off` that has failed shows that the node is meant to stay off. A reboot that has records of its own
        leaves those of other devices in force, because the node may need all of them to start.
        """
        if op.outcome is None or op.outcome in (ALREADY_FENCED, TARGET_REJOINED):
            return False
        has_records = any(record.operation == op.id for record in self._records.values())
        return op.action == "off" or (op.action == "reboot" and op.outcome.ok and not has_records)

    def _may_follow(self, op: FenceOp, record: PowerOn) -> bool:
        """Return whether an operation may have ended after a record's reboot, judging by the clocks.

        In doubt, an `off` has. A reboot has not, because the duplicates of the record's own end together with it.
        """
        if op.action == "off":
            return op.completed >= record.since - _SKEW
        own = self._history.ops.get(record.operation)
        return own is not None and bool(own.completed) and op.completed > own.completed + _SKEW

    def _is_informed(self, record: PowerOn) -> bool:
        """Return whether this fencer would know of a later fencing of the record's node."""
        if record.is_first:
            return True
        return (self._quorate or not self._may_have_rival()) and not record.unheard

    def _may_have_rival(self) -> bool:
        """Return whether the absent nodes that have not been switched off may have a quorum, with a quorum device.

        If they cannot, the cluster may regain its quorum only through an `on`.
        """
        ids = {self._nodes.cluster_id(name) for name in self._nodes.by_name} - {""}
        votes = self._nodes.votes or dict.fromkeys(ids, 1)
        targets = [record.target for record in self._records.values()]
        known = {self._nodes.cluster_id(name) for name in (*self._members, *targets)}
        if not (ids | set(votes)) - known - {_QUORUM_DEVICE}:
            return False
        absent = sum(count for ident, count in votes.items() if ident not in known)
        return 2 * absent >= sum(votes.values())

    def _can_run(self, record: PowerOn) -> bool:
        device = self._table.devices.get(record.device)
        if device is None or not device.can_power_on(record.target):
            return False
        return (record.is_checked or device.kind.proves_power_loss) and self._is_informed(record)

    # --- changes

    def _add(self, record: PowerOn) -> list[Effect]:
        replaced = [old for old in self._find(record.target) if old.device == record.device and old.id != record.id]
        effects = [effect for old in replaced for effect in self._end(old.id)]
        self._records[record.id] = record
        if record.is_withheld:
            return [*effects, _log_withheld(record)]
        effects.append(SetTimer(f"{RETRY_TIMER}:{record.id}", _FIRST_PAUSE))
        return effects + ([_log_problem(record)] if record.failures else [])

    def _merge(self, received: PowerOn) -> list[Effect]:
        known = self._records.get(received.id)
        if known is None:
            return self._adopt(received)
        if received.version <= known.version:
            return []
        has_failed = received.failures > known.failures
        known.runner, known.version, known.is_first = received.runner, received.version, False
        known.failures, known.reason = received.failures, received.reason
        timer = SetTimer(f"{RETRY_TIMER}:{known.id}", _compute_pause(known))
        return [timer, _log_problem(known)] if has_failed else [timer]

    def _adopt(self, record: PowerOn) -> list[Effect]:
        """Add a record that this fencer did not have, unless it is known to be out of date."""
        if record.id in self._ended or record.target.lower() == self._local.lower():
            return []
        if self._is_open(record.operation):
            record.is_first = record.runner == self._local
            return self._add(record)
        others = (op for op in self._history.newest_first(record.target) if op.id != record.operation)
        is_superseded = any(self._supersedes(op) and self._may_follow(op, record) for op in others)
        has_successor = any(
            new.device == record.device and new.since > record.since for new in self._find(record.target)
        )
        if is_superseded or has_successor or record.target in self._members:
            return []
        return self._add(record)

    def _run(self, record: PowerOn, now: float) -> list[Effect]:
        record.is_running = True
        device = self._table.devices[record.device]
        log = LogLine("notice", f"switching {record.target} on again with fence device {device.id}")
        started = self._table.runs.submit(
            device,
            "on",
            record.target,
            nodeid=self._nodes.cluster_id(record.target),
            timeout=device.timeout("on") or record.timeout,
            delay=0,
            now=now,
            done=partial(self._handle_agent_result, record),
            is_optional=True,
        )
        return [log, *started]

    def _handle_agent_result(self, record: PowerOn, result: FenceResult, _now: float) -> list[Effect]:
        record.is_running = False
        if self._records.get(record.id) is not record:
            return []
        if result.ok:
            log = LogLine("notice", f"fence device {record.device} has switched {record.target} on again")
            return [log, *self._cancel([record])]
        is_interrupted = result.status == ExecStatus.CANCELLED
        if is_interrupted and not record.is_overdue:
            return []  # The next event or the retry timer starts it again.
        record.failures += 1
        if not is_interrupted:
            record.reason = result.reason or f"the agent returned {result.rc}"
        return [_log_problem(record), *self._release(record)]

    def _release(self, record: PowerOn) -> list[Effect]:
        """Give up the role of the runner, so that any fencer can claim the next attempt."""
        record.runner, record.version, record.is_first = "", record.version + 1, False
        return [SetTimer(f"{RETRY_TIMER}:{record.id}", _compute_pause(record) + _YIELD), *self._publish()]

    def _cancel(self, records: Sequence[PowerOn]) -> list[Effect]:
        """End records on all fencers."""
        effects = [effect for record in records for effect in self._end(record.id)]
        return effects + self._publish() if effects else []

    def _end(self, ident: str) -> list[Effect]:
        self._ended[ident] = None
        if len(self._ended) > _ENDED_KEPT:
            del self._ended[next(iter(self._ended))]
        if (record := self._records.pop(ident, None)) is None:
            return []
        effects: list[Effect] = [CancelTimer(f"{kind}:{ident}") for kind in (RETRY_TIMER, OVERDUE_TIMER)]
        if record.is_withheld:
            text = f"{record.target} is no longer reported as left off by fence device {record.device}"
            effects.append(LogLine("info", text, fault=record.fault.end()))
        elif record.failures or record.is_overdue:
            text = f"the attempts to switch {record.target} on with fence device {record.device} have ended"
            effects.append(LogLine("notice", text, fault=record.fault.end()))
        return effects

    def _save(self) -> SavePowerOns:
        return SavePowerOns(self.add_records(self._build_greeting()))

    def _publish(self) -> list[Effect]:
        return [self._save(), SendPeer(self.add_records(self._build_greeting()))]


def _read_records(parent: etree._Element) -> list[PowerOn]:
    return [PowerOn.from_xml(element) for element in parent.iterchildren(POWER_ON, POWER_ON_WITHHELD)]


def _compute_pause(record: PowerOn) -> float:
    doublings = min(max(record.failures - 1, 0), 10)
    return min(_FIRST_PAUSE * (1 << doublings), _LONGEST_PAUSE)


def _log_problem(record: PowerOn) -> LogLine:
    cause = record.reason or f"no confirmation within {_OVERDUE:g} s"
    text = f"fence device {record.device} has not switched {record.target} on again ({cause})"
    return LogLine("warning", text, fault=record.fault)


def _log_withheld(record: PowerOn) -> LogLine:
    text = f"fence device {record.device} has not proved that {record.target} has lost its old state"
    return LogLine("warning", text, fault=record.fault)
