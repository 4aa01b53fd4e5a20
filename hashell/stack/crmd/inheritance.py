"""What an earlier controller has left with the executor: the node does not go before the DC knows of it.

The original's DC orders a node to go in the same transition in which it has it probed, and waits for no result. If the
node obeyed, or were lost after that order, what runs there would be taken for stopped. So until the probes have ended
it is told no wish to stop, finds no mark of an earlier one, and is not obeyed.
"""

from __future__ import annotations

from collections.abc import Callable

from hashell.model.document import CallOption
from hashell.model.xmltext import literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdUpdate
from hashell.stack.crmd.lrmstate import ExecutorState
from hashell.stack.crmd.peers import THEIRS
from hashell.stack.effects import SetTimer
from hashell.stack.wire.access.verdicts import SHUTDOWN

INHERITANCE_TIMER = "inheritance"
_LOOK = 1.0  #: seconds
#: Looks after which what nobody has probed is not going to be, as it is not configured for this node any more.
_LOOKS = 10
MARK_TIMER = "inherited-mark"
#: Seconds in which a mark that a slow DC has set only now gets into the CIB, and how often they are waited.
_MARK_SECONDS, _MARK_LOOKS = 0.2, 25


def mark_of(node: str) -> str:
    """The XPath of the attribute by which a DC notes that a node wants to stop."""
    return f"//node_state[@uname={literal(node)}]//nvpair[@name='{SHUTDOWN}' and @value!='0']"


class Inheritance:
    """Has the first order to go ignored where it may be such a one, and asks for another when all is probed."""

    def __init__(self, context: Context, executor: ExecutorState) -> None:
        self.ctx = context
        self._executor = executor
        self._looks: int | None = None  #: that are left; None before the first order
        self._known = False
        self._vain = 0  #: how often a wish was kept back while nothing was being probed
        self._join: Callable[[], object] | None = None
        self._mark_looks = 0

    def when_unmarked(self, join: Callable[[], object]) -> None:
        """Join once the mark is gone that the wish of an earlier controller has left. A later call takes over."""
        if self.ctx.led_by != THEIRS or not self._executor.unprobed():
            join()
            return
        self._join, self._mark_looks = join, _MARK_LOOKS
        self._unmark()

    def _unmark(self) -> None:
        self._mark_looks -= 1
        self.ctx.emit(AttrdUpdate(self.ctx.name, ((SHUTDOWN, None),)))
        self.ctx.emit(SetTimer(MARK_TIMER, _MARK_SECONDS))

    def look_for_mark(self) -> None:
        """The timer has fired. A mark that stays does not keep the node out: it would be fenced for that."""

        def found(rc: int, _mark: object) -> None:
            if rc == 0 and self._mark_looks:
                self._unmark()
            elif (join := self._join) is not None:
                self._join = None
                join()

        self.ctx.cib("cib_query", mark_of(self.ctx.name), None, CallOption.XPATH, found)

    def keeps_wish_back(self) -> bool:
        """Whether it is too early to tell the original's DC that this node wants to go: if the node were lost before
        its probes have ended, that one would take it for stopped in order."""
        may_be_theirs = self.ctx.dc is None or self.ctx.led_by == THEIRS
        if not may_be_theirs or not self._executor.unprobed():
            return False
        self._vain += self.ctx.dc is not None and not self._probing()
        return self._vain <= _LOOKS

    def holds_back(self) -> bool:
        """The DC orders this node to go: whether that is too early."""
        if self._looks is None and not self._known:
            if self._executor.unprobed() or self._executor.registered.keys() & self._executor.active():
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
            self._looks = self._looks - 1 if self._executor.unprobed() else 0
        self.ctx.emit(SetTimer(INHERITANCE_TIMER, _LOOK))
        return False

    def _probing(self) -> bool:
        return any(op.action == "monitor" and not op.interval_ms for op in self._executor.running.values())
