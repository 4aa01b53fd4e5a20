"""The starts that a member refuses, because it is putting down what they stand on (`failover/lease_recovery.py`).

The DC learns of one stop after the other, and would start a service again on an address that is being stopped. Such an
order may also arrive when all is down, from a transition that was computed before. Our DC goes on with the rest of its
transition and asks again a second after that. The original's asks again at once, so it gets its answer a second later.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Mapping
from dataclasses import dataclass

from hashell.model.operation import Operation, TransitionKey
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.executor.operations import Asker
from hashell.stack.crmd.membership.peers import THEIRS
from hashell.stack.effects import SetTimer

REFUSAL_TIMER = "refusal"
_PAUSE = 1.0  #: seconds
#: Seconds after the last stop within which an order may come that does not know of it.
_ON_ITS_WAY = 10.0


@dataclass(slots=True)
class _End:
    """A chain is down, and the DC may not know."""

    stopped: set[str]
    call: int  #: our request that has told the CIB, or a later one
    at: float
    doubted: tuple[int, str] | None = None  #: the first transition to order a start too early since the CIB knows


class Groundless:
    """`refuse(op, asker)` tells the DC that it has to ask again."""

    def __init__(self, context: Context, executor: ExecutorState, refuse: Callable[[Operation, Asker], None]) -> None:
        self.ctx = context
        self.chains: Mapping[str, str] = {}  #: for each resource the address of its chain
        self.grounds: Mapping[str, Collection[str]] = {}  #: for each resource what is started before it on its node
        self._executor = executor
        self._refuse = refuse
        self._going: dict[str, set[str]] = {}  #: by the address of each chain, what is or was put down of it
        self._ended: dict[str, _End] = {}
        self._held: list[tuple[Operation, Asker]] = []

    def follow(self, waiting: Iterable[str]) -> None:
        """This is still to be put down."""
        going: dict[str, set[str]] = {}
        for id in waiting:
            if address := self.chains.get(id):
                going.setdefault(address, self._going.get(address, set())).add(id)
        for address in self._going.keys() - going.keys():
            self._ended[address] = _End(self._going[address], max(self.ctx.pending_cib, default=0), self.ctx.now)
        self._going = going

    def joined(self) -> None:
        """The DC is told all that has happened here, before it orders anything."""
        self._ended.clear()

    def take(self, start: Operation, asker: Asker) -> bool:
        """Refuse a start, now or soon; False if it may be carried out."""
        address = self.chains.get(start.resource, "")
        if address not in self._going and not self._may_be_old(address, start):
            return False
        self._held.append((start, asker))
        if self.ctx.led_by != THEIRS:
            self.answer()
        elif len(self._held) == 1:
            self.ctx.emit(SetTimer(REFUSAL_TIMER, _PAUSE))
        return True

    def answer(self) -> None:
        """The time has come for the refusals that were kept back."""
        held, self._held = self._held, []
        for start, asker in held:
            self._refuse(start, asker)

    def _may_be_old(self, address: str, start: Operation) -> bool:
        """Whether it comes before the start of something that it waits for, and that we have stopped.

        The constraints may be others by now. A transition that follows a refusal knows all that our CIB knew then.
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
        return end.doubted == (key.transition, key.uuid) and self.ctx.now - end.at < _ON_ITS_WAY
