"""Refuses to start resources whose dependencies are being stopped after a fencing lease expired.

This node runs those stops on its own (`failover/lease_recovery.py`), and the DC learns of them one by one. The
DC could therefore restart a service whose virtual IP is about to stop or has just stopped.

A hashell DC retries a refused start after a second. A Pacemaker DC retries at once, so this node waits before it sends
a refusal to a Pacemaker DC.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass

from hashell.model.operation import Operation, TransitionKey
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.executor.node_executor import Requester
from hashell.stack.crmd.membership.peers import THEIRS
from hashell.stack.effects import SetTimer

REFUSAL_TIMER = "refusal"
_PAUSE = 1.0  #: seconds
# Seconds after the last stop during which an outdated start request may still arrive.
_STALE_START_WINDOW = 10.0


@dataclass(slots=True)
class _StoppedChain:
    """A virtual IP and its dependent resources, stopped locally after the fencing lease expired.

    The DC may not know of the stops yet.
    """

    stopped: set[str]
    call: int  # id of the CIB request that recorded the stop, or of a later one
    at: float
    doubted: tuple[int, str] | None = None  # first transition to request a premature start after the CIB update


class StartGuard:
    """Rejects outdated start requests from the DC after this node's fencing lease has expired.

    The node then stops the affected resources on its own. A start that the DC scheduled without knowing of those stops
    may conflict with them. The callback `refuse(operation, requester)` rejects such a start, which makes the DC retry.
    """

    def __init__(
        self, context: Context, executor: ExecutorState, refuse: Callable[[Operation, Requester], None]
    ) -> None:
        self.ctx = context
        self.chains: Mapping[str, str] = {}  # the virtual IP of each resource's chain
        self.grounds: Mapping[str, Collection[str]] = {}  # each resource's prerequisites on the same node
        self._executor = executor
        self._refuse = refuse
        self._going: dict[str, set[str]] = {}  # stopping or stopped resources, by their chain's virtual IP
        self._ended: dict[str, _StoppedChain] = {}
        self._held: list[tuple[Operation, Requester]] = []

    def follow(self, waiting: Iterable[str]) -> None:
        """Record which resources this node still has to stop because its fencing lease expired.

        `waiting` holds their ids. They are grouped by the virtual IP that they are tied to, so that starts of related
        resources can be refused until the stops are over.
        """
        going: dict[str, set[str]] = {}
        for id in waiting:
            if address := self.chains.get(id):
                going.setdefault(address, self._going.get(address, set())).add(id)
        for address in self._going.keys() - going.keys():
            self._ended[address] = _StoppedChain(
                self._going[address], max(self.ctx.pending_cib, default=0), self.ctx.now
            )
        self._going = going

    def joined(self) -> None:
        """Stop treating the DC's start requests as possibly outdated, now that this node has joined the DC.

        The join sent the DC this node's history, including any stops that an expired fencing lease caused.
        """
        self._ended.clear()

    def take(self, start: Operation, asker: Requester) -> bool:
        """Refuse to start a resource whose dependencies this node is stopping. Return True if refused.

        After its fencing lease expires, a node stops resources on its own, and the DC may order a start before it
        learns of those stops. A refusal to a Pacemaker DC is delayed, because that DC retries at once.
        """
        address = self.chains.get(start.resource, "")
        if address not in self._going and not self._may_be_old(address, start):
            return False
        self._held.append((start, asker))
        if self.ctx.dc_implementation != THEIRS:
            self.answer()
        elif len(self._held) == 1:
            self.ctx.emit(SetTimer(REFUSAL_TIMER, _PAUSE))
        return True

    def answer(self) -> None:
        """Reject the start requests that were held back after a fencing lease expiry, so that the DC retries."""
        held, self._held = self._held, []
        for start, asker in held:
            self._refuse(start, asker)

    def _may_be_old(self, address: str, start: Operation) -> bool:
        """Return whether the DC may have requested a resource start without knowing that a dependency has stopped.

        That is possible until the stop is recorded in the CIB. For a short time afterwards, it is also assumed of the
        first transition that requests such a start. Later transitions take the stop into account, so their starts are
        trusted: the constraints may have changed.
        """
        end, key = self._ended.get(address), TransitionKey.parse(start.transition_key)
        if end is None or key is None:
            return False
        if end.stopped.intersection(self.grounds.get(start.resource, ())).issubset(self._executor.active()):
            return False
        if any(call <= end.call for call in self.ctx.pending_cib):
            end.at = self.ctx.now
            return True
        end.doubted = end.doubted or (key.transition, key.uuid)
        return end.doubted == (key.transition, key.uuid) and self.ctx.now - end.at < _STALE_START_WINDOW
