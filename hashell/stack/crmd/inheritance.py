"""What an earlier controller has left with the executor: the node does not go before the DC knows of it.

The original's DC orders a node to go in the same transition in which it has it probed, and waits for no result. If the
node obeyed, what runs there would be taken for stopped.
"""

from __future__ import annotations

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.lrmstate import ExecutorState
from hashell.stack.crmd.peers import THEIRS
from hashell.stack.effects import SetTimer

INHERITANCE_TIMER = "inheritance"
_LOOK = 1.0  #: seconds
#: Looks after which what nobody has probed is not going to be, as it is not configured for this node any more.
_LOOKS = 10


class Inheritance:
    """Has the first order to go ignored where it may be such a one, and asks for another when all is probed."""

    def __init__(self, context: Context, executor: ExecutorState) -> None:
        self.ctx = context
        self._executor = executor
        self._looks: int | None = None  #: that are left; None before the first order
        self._known = False
        self._vain = 0  #: how often a wish was kept back while nothing was being probed

    def keeps_wish_back(self) -> bool:
        """Whether it is too early to tell the original's DC that this node wants to go: if the node were lost before
        its probes have ended, that one would take it for stopped in order."""
        may_be_theirs = self.ctx.dc is None or self.ctx.led_by == THEIRS
        if not may_be_theirs or not self._unprobed():
            return False
        self._vain += self.ctx.dc is not None and not self._probing()
        return self._vain <= _LOOKS

    def holds_back(self) -> bool:
        """The DC orders this node to go: whether that is too early."""
        if self._looks is None and not self._known:
            if self._unprobed() or self._executor.registered.keys() & self._executor.active():
                self.ctx.log("notice", "this node goes when the DC knows what an earlier controller has left here")
                self._looks = _LOOKS
                self.ctx.emit(SetTimer(INHERITANCE_TIMER, _LOOK))
            else:
                self._known = True
        return not self._known

    def look(self) -> bool:
        """The timer has fired. True when the wish to stop is to be told anew: the last result is one look old then."""
        if not self._looks:
            self._known = True
            return True
        if not self._probing():
            self._looks = self._looks - 1 if self._unprobed() else 0
        self.ctx.emit(SetTimer(INHERITANCE_TIMER, _LOOK))
        return False

    def _probing(self) -> bool:
        return any(op.action == "monitor" and not op.interval_ms for op in self._executor.running.values())

    def _unprobed(self) -> bool:
        resources = self._executor.resources
        return any(id not in resources or resources[id].last is None for id in self._executor.registered)
