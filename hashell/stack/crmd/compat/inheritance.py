"""What an earlier controller has left with the executor: the node does not go before the DC knows of it.

The original's DC orders a node to go in the same transition in which it has it probed, and waits for no result. If the
node obeyed, or were lost after that order, what runs there would be taken for stopped. It may have the wish of the dead
controller still, so it is told at the join what the CIB last knew to run here: that it has stopped first. Of the rest
it hears from the probes, and until they have ended it is not obeyed. Where the CIB knew nothing, it is not even told of
a wish to stop before; elsewhere it is at once, or it would stop what has moved away, to bring it back.
"""

from __future__ import annotations

from collections.abc import Callable

from lxml import etree

from hashell.model.agentcodes import ExecStatus
from hashell.model.document import CallOption, shallow
from hashell.model.operation.history import was_active
from hashell.model.values import is_true
from hashell.model.xmltext import literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.fsa import State
from hashell.stack.crmd.membership.peers import THEIRS
from hashell.stack.effects import SetTimer

INHERITANCE_TIMER = "inheritance"
_LOOK = 1.0  #: seconds
#: Looks after which what nobody has probed is not going to be, as it is not configured for this node any more.
_LOOKS = 10
#: An operation that may not have ended, and what holds as long as it has not.
_BEFORE = {"stop": "start", "demote": "promote"}
_UNRECORDED = "//nvpair[@name='record-pending'] | //op[@record-pending]"
_PENDING = str(int(ExecStatus.PENDING))


class Inheritance:
    """Has the first order to go ignored where it may be such a one, and asks for another when all is probed."""

    def __init__(self, context: Context, executor: ExecutorState) -> None:
        self.ctx = context
        self._executor = executor
        self._looks: int | None = None  #: that are left; None before the first order
        self._known = False
        self._vain = 0  #: how often a wish was kept back while nothing was being probed
        self._offers = 0
        self._stopped: set[str] = set()  #: as the CIB had it

    def offered(self) -> None:
        """A DC begins anew: its answer to an earlier request counts no more."""
        self._offers += 1

    def take_over(self, wish: Callable[[], None], confirm: Callable[[], None]) -> None:
        """Read what is to be told of the dead controller's resources, then tell the `wish` and `confirm` the join.

        Only now the CIB is that of the cluster, and the DC is about to put our history in the place of the former one.
        """
        if self.ctx.led_by != THEIRS or not self._executor.unprobed():
            confirm()
            return
        offers = self._offers

        def read(rc: int, lrm: etree._Element | None) -> None:
            for resource in lrm.iter("lrm_resource") if rc == 0 and lrm is not None else ():
                self._inherit(resource)
            options = lrm.iter("nvpair", "op") if lrm is not None else ()
            if any(not is_true(each.get("record-pending") or each.get("value")) for each in options):
                # A start or a stop may be under way that nobody has recorded.
                self._stopped.clear()
                self._executor.going.update(self._executor.inherited)
            if offers == self._offers and self.ctx.state is State.PEN:
                wish()
                confirm()

        path = f"//node_state[@uname={literal(self.ctx.name)}]/lrm | {_UNRECORDED}"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, read)

    def _inherit(self, resource: etree._Element) -> None:
        id = resource.get("id", "")
        pending = [op.get("operation") for op in resource if op.get("op-status") == _PENDING]
        if id in self._executor.registered and was_active(resource):
            self._executor.inherited[id] = _as_running(resource)
            self._executor.going.update([id] if _BEFORE.keys() & pending else [])
        elif len(resource) > len(pending):
            self._stopped.add(id)

    def delays_shutdown_request(self) -> bool:
        """Whether it is too early to tell the original's DC that this node wants to go: if the node were lost before
        its probes have ended, that one would take it for stopped in order."""
        may_be_theirs = self.ctx.dc is None or self.ctx.led_by == THEIRS
        if not may_be_theirs or not self._executor.unprobed(but=self._stopped):
            return False
        self._vain += self.ctx.dc is not None and not self._probing()
        return self._vain <= _LOOKS

    def holds_back(self) -> bool:
        """The DC orders this node to go: whether that is too early."""
        if self._looks is None and not self._known:
            left = self._executor.registered.keys() & {*self._executor.active(), *self._executor.untouched()}
            if self._executor.unprobed() or left:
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


def _as_running(resource: etree._Element) -> etree._Element:
    """An `<lrm_resource>` with its last operation: the monitors have ended with their controller.

    A probe that has found it comes first. The record of a stop that begins takes the place of the last operation, and
    alone says to the scheduler that nothing runs: the node would not be fenced if it were lost then.
    """
    kept = shallow(resource)
    for op in resource.iterfind("lrm_rsc_op"):
        if op.get("id", "").endswith("_last_0"):
            kept.extend((_found(op, resource.get("id", "")), last := shallow(op)))
            task = _BEFORE.get(op.get("operation", ""))
            if task is not None and op.get("op-status") == _PENDING:
                last.attrib.update({"operation": task, "operation_key": f"{resource.get('id')}_{task}_0"})
                last.attrib.update({"op-status": "0", "rc-code": "0", "call-id": "1"})
                last.set("transition-magic", f"0:0;{op.get('transition-key')}")
    return kept


def _found(op: etree._Element, id: str) -> etree._Element:
    """The record of a probe that expected nothing, under the id that such a one has."""
    action, transition, _, uuid = (*op.get("transition-key", "").split(":"), "", "", "", "")[:4]
    key = f"{action}:{transition}:7:{uuid}"
    probe = shallow(op)
    probe.attrib.update({"id": f"{id}_last_failure_0", "operation": "monitor", "operation_key": f"{id}_monitor_0"})
    probe.attrib.update({"op-status": "0", "rc-code": "0", "call-id": "0"})
    probe.attrib.update({"transition-key": key, "transition-magic": f"0:0;{key}"})
    return probe
