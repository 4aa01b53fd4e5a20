"""Exchange of histories between fencers (docs/reference/ipc.md 3.5). Pure."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.stack.effects import Effect, SendPeer, SetTimer
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.needless import ALREADY, BACK
from hashell.stack.wire.stonithd import messages
from hashell.stack.wire.stonithd.messages import CallOption
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome, State

_EXPIRED = Outcome(ExecStatus.INVALID, 110, "Fencer was restarted while it was in charge")


@dataclass
class Merged:
    """What came of a merge: `closed` ended by what the peer knows, `news` are entries the peer does not know."""

    changed: bool = False
    closed: list[FenceOp] = field(default_factory=list)
    news: list[FenceOp] = field(default_factory=list)


#: The timer after which a fencer tells newcomers what it knows, and how long each waits for the one before it, seconds.
TIMER = "history"
_TURN = 0.2


class Telling:
    """When this fencer tells its whole history unasked.

    The original's fencers are told by a DC of their kind, after some seconds, and ask nobody. So one fencer of ours
    tells those that come: the first by name, or the next one where that is none of ours and says nothing.
    """

    def __init__(self, local: str, history: History) -> None:
        self._local = local
        self._history = history
        self._due = False

    def met(self, before: Sequence[str], members: Sequence[str], joined: Sequence[str]) -> list[Effect]:
        """The members of the group have changed from `before`."""
        if not any(name != self._local for name in joined) or self._local not in members:
            return []
        if self._local in joined or all(name == self._local for name in before):
            # A restarted fencer has forgotten everything: say so, and the others tell what they know.
            return [self._all()]
        if not self._history.ops:
            return []
        self._due = True
        return [SetTimer(TIMER, _TURN * (1 + sorted(members).index(self._local)))]

    def over(self) -> list[Effect]:
        """Nobody has told all that we know before it was our turn."""
        due, self._due = self._due, False
        return [self._all()] if due else []

    def heard(self, *, all_known: bool) -> None:
        """Some fencer has told its history; `all_known` when we know nothing beyond it."""
        self._due = self._due and not all_known

    def _all(self) -> SendPeer:
        return SendPeer(broadcast_message(list(self._history.ops.values())))


def broadcast_message(ops: Sequence[FenceOp]) -> etree._Element:
    """All fencers are told these operations, and tell what they know beyond them."""
    options = int(CallOption.BROADCAST | CallOption.DISCARD_REPLY)
    message = etree.Element("stonith_command", t=messages.TYPE, subt="broadcast", st_op="st_fence_history")
    message.set("st_callopt", str(options))
    wrapper = etree.SubElement(etree.SubElement(message, "st_calldata"), "stonith_send_broadcast_history")
    history = etree.SubElement(wrapper, "st_history")
    history.extend([messages.history_entry(op, with_id=True) for op in ops if _is_told(op)])
    return message


def cleanup_message(target: str) -> etree._Element:
    """All fencers forget the completed operations of the target ('' = all)."""
    options = int(CallOption.CLEANUP | CallOption.DISCARD_REPLY)
    message = etree.Element("stonith_command", t=messages.TYPE, subt="broadcast", st_op="st_fence_history")
    message.set("st_callopt", str(options))
    wrapper = etree.SubElement(etree.SubElement(message, "st_calldata"), "stonith_send_broadcast_history")
    if target:
        wrapper.set("st_target", target)
    return message


def merge(
    history: History, message: etree._Element, local: str, wall: float, goes_on: Callable[[FenceOp], bool]
) -> Merged:
    """Take over what a peer's history has beyond ours: unknown entries, and ends of what is pending here.

    goes_on: whether a pending operation does, although a peer that was away has given it up.
    """
    merged = Merged()
    seen: dict[str, None] = {}
    for element in message.iter("st_execute"):
        entry = messages.read_history_entry(element)
        if entry is None or not entry.id:
            continue
        seen[entry.id] = None
        known = history.ops.get(entry.id)
        if known is None and entry.id in history.dropped:
            merged.news += [history.dropped[entry.id]] if entry.pending else []
        elif known is None and entry.outcome in (ALREADY, BACK):
            history.drop(entry)
        elif known is None:
            merged.changed = True
            if entry.pending and entry.origin == local:
                entry.state, entry.outcome, entry.completed = State.FAILED, _EXPIRED, wall
                merged.news.append(entry)
            history.add(entry)
        elif _is_better_end(entry, known) and not (entry.given_up and goes_on(known)):
            merged.closed += [known] if known.pending else []
            known.state, known.outcome = entry.state, entry.outcome
            known.delegate, known.completed = entry.delegate, entry.completed
            merged.changed = True
        elif not known.pending and (entry.pending or _is_better_end(known, entry)):
            merged.news.append(known)
    merged.news += [op for op in history.ops.values() if op.id not in seen and _is_told(op)]
    return merged


def _is_better_end(told: FenceOp, known: FenceOp) -> bool:
    if told.pending:
        return False
    return not known.completed if known.pending else known.given_up and not told.given_up


def _is_told(op: FenceOp) -> bool:
    """Not a request that waits for another one's end: no broadcast would tell the peers of its own."""
    return op.state != State.DUPLICATE
