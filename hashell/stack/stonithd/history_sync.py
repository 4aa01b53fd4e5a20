"""Synchronization of the fencing history between the nodes' fencers (docs/protocols/ipc.md 3.5). No I/O."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.result_codes import ExecStatus
from hashell.stack.effects import Effect, SendPeer, SetTimer
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.redundant_requests import ALREADY_FENCED, TARGET_REJOINED
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import CallOption
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome, State

_EXPIRED = Outcome(ExecStatus.INVALID, 110, "Fencer was restarted while coordinating this operation")


@dataclass
class MergeResult:
    """The result of merging a peer's fencing history into the local one.

    `closed` lists the pending operations that turned out to be finished, `learned` the other operations that are new or
    have a new result, and `news` the entries that the peer lacks.
    """

    changed: bool = False
    closed: list[FenceOp] = field(default_factory=list)
    learned: list[FenceOp] = field(default_factory=list)
    news: list[FenceOp] = field(default_factory=list)


# Timer for sending the history to new peers, and the seconds between the turns of successive fencers.
TIMER = "history"
_TURN = 0.2


class HistoryBroadcaster:
    """Decides when this fencer broadcasts its full fencing history without being asked.

    A Pacemaker fencer that joins never asks for the history, because it expects a Pacemaker DC to trigger the exchange.
    Each hashell fencer therefore schedules a broadcast, with delays staggered by node name. It cancels the broadcast if
    another fencer sends the same entries first.
    """

    def __init__(self, local: str, history: History) -> None:
        self._local = local
        self._history = history
        self._due = False

    def handle_membership(self, before: Sequence[str], members: Sequence[str], joined: Sequence[str]) -> list[Effect]:
        """Share the fencing history with fencers that have just joined, immediately or after a staggered delay."""
        if not any(name != self._local for name in joined) or self._local not in members:
            return []
        if self._local in joined or all(name == self._local for name in before):
            # A restarted fencer has no history. Broadcasting that makes the peers send theirs.
            return [self._all()]
        if not self._history.ops:
            return []
        self._due = True
        return [SetTimer(TIMER, _TURN * (1 + sorted(members).index(self._local)))]

    def send_scheduled_broadcast(self) -> list[Effect]:
        """Broadcast this node's fencing history if a broadcast is still scheduled.

        It is no longer scheduled if a peer has meanwhile broadcast every entry that this node has.
        """
        due, self._due = self._due, False
        return [self._all()] if due else []

    def heard(self, *, all_known: bool) -> None:
        """Cancel the scheduled broadcast of the fencing history if a peer's broadcast had all local entries."""
        self._due = self._due and not all_known

    def _all(self) -> SendPeer:
        return SendPeer(broadcast_message(list(self._history.ops.values())))


def broadcast_message(ops: Sequence[FenceOp]) -> etree._Element:
    """Build the message that broadcasts this node's fencing history.

    Peers reply with any entries that they have and the message does not list.
    """
    message, wrapper = _build_message(CallOption.BROADCAST)
    history = etree.SubElement(wrapper, "st_history")
    history.extend([messages.history_entry(op, with_id=True) for op in ops if _is_shared(op)])
    return message


def cleanup_message(target: str) -> etree._Element:
    """Build the broadcast that makes all fencers delete a node's completed operations from their history.

    An empty node name means all nodes.
    """
    message, wrapper = _build_message(CallOption.CLEANUP)
    if target:
        wrapper.set("st_target", target)
    return message


def _build_message(option: CallOption) -> tuple[etree._Element, etree._Element]:
    """Return a history broadcast, and the element in it that takes the content."""
    message = etree.Element("stonith_command", t=messages.TYPE, subt="broadcast", st_op="st_fence_history")
    message.set("st_callopt", str(int(option | CallOption.DISCARD_REPLY)))
    return message, etree.SubElement(etree.SubElement(message, "st_calldata"), "stonith_send_broadcast_history")


def merge(
    history: History, message: etree._Element, local: str, wall: float, goes_on: Callable[[FenceOp], bool]
) -> MergeResult:
    """Merge a peer's fencing history into the local one.

    Unknown operations are added, and pending operations receive the results that the peer knows.

    `goes_on(op)` returns whether an operation is still in progress. If so, a failure that the peer only assumed while
    it was disconnected is ignored.
    """
    merged = MergeResult()
    seen: dict[str, None] = {}
    for element in message.iter("st_execute"):
        entry = messages.read_history_entry(element)
        if entry is None or not entry.id:
            continue
        seen[entry.id] = None
        known = history.ops.get(entry.id)
        if known is None and entry.id in history.dropped:
            merged.news += [history.dropped[entry.id]] if entry.pending else []
        elif known is None and entry.outcome in (ALREADY_FENCED, TARGET_REJOINED):
            history.drop(entry)
        elif known is None:
            merged.changed = True
            if entry.pending and entry.origin == local:
                entry.state, entry.outcome, entry.completed = State.FAILED, _EXPIRED, wall
                merged.news.append(entry)
            history.add(entry)
            merged.learned.append(entry)
        elif _has_better_result(entry, known) and not (entry.given_up and goes_on(known)):
            (merged.closed if known.pending else merged.learned).append(known)
            known.mark = known.mark or entry.mark
            known.state, known.outcome = entry.state, entry.outcome
            known.delegate, known.completed = entry.delegate, entry.completed
            merged.changed = True
        elif not known.pending and (entry.pending or _has_better_result(known, entry)):
            merged.news.append(known)
    merged.news += [op for op in history.ops.values() if op.id not in seen and _is_shared(op)]
    return merged


def _has_better_result(told: FenceOp, known: FenceOp) -> bool:
    if told.pending:
        return False
    return not known.completed if known.pending else known.given_up and not told.given_up


def _is_shared(op: FenceOp) -> bool:
    """Return whether a fencing operation belongs in the history that is sent to peers.

    Duplicate requests do not, because no result is broadcast for them and they would stay pending.
    """
    return op.state != State.DUPLICATE
