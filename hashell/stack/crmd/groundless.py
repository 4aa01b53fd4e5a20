"""The starts that a member refuses, because it is putting down what they stand on (`clearance.py`).

The DC learns of one stop after the other, and would start a service again on an address that is being stopped. Such an
order may also arrive when all is down, from a transition that was computed before. A refusal costs one second: our DC
goes on with the rest and then asks again. The original's asks again at once, so it gets its answer that much later.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass

from hashell.model.operation import Operation, TransitionKey
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.lrm import Asker
from hashell.stack.crmd.peers import THEIRS
from hashell.stack.effects import SetTimer

REFUSAL_TIMER = "refusal"
_PAUSE = 1.0  #: seconds
#: Seconds after the last stop within which an order may come that does not know of it.
_ON_ITS_WAY = 10.0


@dataclass(slots=True)
class _End:
    """A chain is down, and the DC may not know."""

    last: str  #: what was stopped last: whoever starts that has heard of all
    call: int  #: our request that has told the CIB, or a later one
    at: float
    doubted: tuple[int, str] | None = None  #: the first transition to order a start since the CIB knows


class Groundless:
    """`refuse(op, asker)` tells the DC that it has to ask again."""

    def __init__(self, context: Context, refuse: Callable[[Operation, Asker], None]) -> None:
        self.ctx = context
        self._refuse = refuse
        self._chains: Mapping[str, str] = {}
        self._going: dict[str, str] = {}  #: by the address of each chain that is put down, what is stopped last
        self._ended: dict[str, _End] = {}
        self._held: list[tuple[Operation, Asker]] = []

    def follow(self, waiting: Iterable[str], chains: Mapping[str, str]) -> None:
        """`waiting` is still to be put down, in this order; `chains` has for each resource the address of its chain."""
        going = {chains[id]: id for id in waiting if id in chains}
        if self.ctx.state is not State.PEN:  # who has yet to join is given no orders before he has told all
            call = max(self.ctx.pending_cib, default=0)
            for address in self._going.keys() - going.keys():
                self._ended[address] = _End(self._going[address], call, self.ctx.now)
        self._chains, self._going = chains, going

    def take(self, start: Operation, asker: Asker) -> bool:
        """Refuse a start, now or soon; False if it may be carried out."""
        address = self._chains.get(start.resource, "")
        if address not in self._going and not self._may_be_old(address, start):
            self._ended.pop(address, None)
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
        """A transition that follows a refusal is computed from a CIB that has all that ours had then."""
        end, key = self._ended.get(address), TransitionKey.parse(start.transition_key)
        if end is None or key is None or start.resource == end.last:
            return False
        if any(call <= end.call for call in self.ctx.pending_cib):
            end.at = self.ctx.now
            return True
        end.doubted = end.doubted or (key.transition, key.uuid)
        return end.doubted == (key.transition, key.uuid) and self.ctx.now - end.at < _ON_ITS_WAY
