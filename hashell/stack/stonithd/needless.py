"""Fencings that are needless by the time they would be carried out. Pure.

A request is on its way for a moment, and for long where a device fails or has to wait. Meanwhile the same node may have
been fenced for somebody else, or be back. One more reboot would hit a machine that is coming up, or that serves again.

- Fenced meanwhile: whoever had asked by then has got it. So has a controller that asks a little later, because it had
  decided before it heard of that. A user who asks anew means it.
- Back meanwhile, or started anew: a controller is told so. It decides again when the node joins, and then knows what
  runs there.

Whoever decides here has heard, in the order in which the fencers' group tells it, all that was said before the request.
Where anything is unknown the node is fenced: it was heard since, or switched on, we had no quorum, nobody counted its
arrivals.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator
from dataclasses import dataclass

from hashell.model.agentcodes import ExecStatus
from hashell.stack.stonithd.history import History
from hashell.stack.stonithd.ring import Ring
from hashell.stack.wire.stonithd.operation import FenceOp, Outcome

ALREADY = Outcome(ExecStatus.DONE, 0, "it was fenced already")
BACK = Outcome(ExecStatus.CANCELLED, 1, "it is back since this was asked for")
#: Seconds for which a controller may not have heard of a fencing. Nobody connects to a remote node before he has, but
#: then at once, and no ring tells of it.
_OF_A_MEMBER, _OF_A_REMOTE_NODE = 60.0, 2.0


@dataclass(frozen=True)
class _Fenced:
    """How a node was fenced last. `asked`: the operations that had been asked for by then."""

    by: FenceOp
    at: float  #: by the clock of `FenceOp.heard_at`
    limit: float  #: seconds for which controllers may ask for it in vain
    asked: frozenset[str]


class Needless:
    """Follows the fencings that succeed and the signs of life."""

    def __init__(self, ring: Ring, history: History) -> None:
        self._ring = ring
        self._history = history
        self._fenced: dict[str, _Fenced] = {}
        self._quorate = True

    def note(self, op: FenceOp, now: float) -> FenceOp:
        """Mark a new operation with how its target is now. `on` may give a node that still runs its disks back."""
        op.heard_at = now
        if op.action == "on":
            self._fenced.pop(op.target.lower(), None)
        return self._ring.note(op)

    def fenced(self, op: FenceOp, now: float, *, member: bool) -> None:
        """The node was switched off for this operation, as a device says. It may have been back before the answer."""
        name = op.target.lower()
        self._fenced.pop(name, None)
        pending = [other for other in self._history.ops.values() if other.pending and other.target.lower() == name]
        known = self._quorate and not op.outlived and op.arrival == self._ring.arrival(op.target)
        if not known or any(each.action == "on" for each in (op, *pending)):
            return
        asked = frozenset(other.id for other in pending if other.client_id != op.client_id)
        self._fenced[name] = _Fenced(op, now, _OF_A_MEMBER if member else _OF_A_REMOTE_NODE, asked)

    def heard(self, nodes: Iterable[str], resumed: Collection[str]) -> None:
        """The fencers of these nodes are there again, some as the processes that had left."""
        names = {node.lower() for node in nodes}
        for name in names:
            self._fenced.pop(name, None)
        anew = names.difference(node.lower() for node in resumed)
        for op in self._open():
            if op.target.lower() in anew:
                op.rejoins += 1

    def _open(self) -> Iterator[FenceOp]:
        """Also those whose end their owner knows, and has not heard from the group yet."""
        return (op for op in self._history.ops.values() if not op.completed)

    def quorum(self, quorate: bool) -> None:
        """Without it nodes may serve among others, and we do not hear of that."""
        self._quorate = quorate
        if not quorate:
            self._fenced.clear()
            for op in self._open():
                op.outvoted = True

    def outcome(self, op: FenceOp) -> Outcome | None:
        """How an operation ends that need not be carried out, None for all others."""
        if op.action == "on" or op.arrival is None:
            return None
        arrival, controller = self._ring.arrival(op.target), op.by_controller
        if controller and op.target in self._ring and (op.lost or op.arrival != arrival):
            return BACK
        done = self._fenced.get(op.target.lower())
        if done is None or done.by.arrival != arrival or done.by.client_id == op.client_id:
            return None
        in_time = op.id in done.asked and (controller or op.action == done.by.action)
        in_vain = controller and op.lost and op.heard_at - done.at <= done.limit
        return ALREADY if in_time or in_vain else None
