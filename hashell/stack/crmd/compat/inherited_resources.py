"""Delays shutdown until a Pacemaker DC knows about the resources that a crashed controller left running.

A Pacemaker DC orders a node's shutdown in the same transition as the node's probes, without waiting for their results.
If the node obeyed, or were lost after that order, the DC would consider its running resources stopped.

The order can come right after the join, because the DC may still hold the crashed controller's shutdown request. When
it joins, the new controller therefore reports the resources that the CIB last showed as active, so that the DC stops
them first. It ignores shutdown orders until probes have checked the remaining resources.

The new controller delays its own shutdown request only if the CIB has no history for some resource. Otherwise it sends
the request at once, so that the DC does not begin moving resources back to this node.
"""

from __future__ import annotations

from collections.abc import Callable

from lxml import etree

from hashell.model.agent_result_codes import ExecStatus
from hashell.model.cib.document import CallOption, shallow_copy
from hashell.model.operation.history import was_active
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.membership.peers import THEIRS
from hashell.stack.crmd.shared_controller_state import Context
from hashell.stack.crmd.state_tables import State
from hashell.stack.effects import SetTimer

INHERITANCE_TIMER = "inheritance"
_POLL_INTERVAL = 1.0  #: seconds
# Number of checks after which an unprobed resource is assumed to be no longer configured for this node.
_MAX_POLLS = 10
# Maps a pending operation to the operation whose effect lasts until it completes.
_BEFORE = {"stop": "start", "demote": "promote"}
_UNRECORDED = "//nvpair[@name='record-pending'] | //op[@record-pending]"
_PENDING = str(int(ExecStatus.PENDING))


class InheritedResources:
    """Delays this node's shutdown until the resources left by a crashed controller have been probed.

    It ignores a Pacemaker DC's premature shutdown order, and requests another afterwards.
    """

    def __init__(self, context: Context, executor: ExecutorState) -> None:
        self.ctx = context
        self._executor = executor
        self._looks: int | None = None  # remaining checks; None before the first shutdown order
        self._known = False
        self._vain = 0  # times the shutdown request was delayed with no probe running
        self._offers = 0
        self._stopped: set[str] = set()  # resources that the CIB showed as stopped

    def offered(self) -> None:
        """Note a new join offer, which invalidates the DC's reply to any earlier join request."""
        self._offers += 1

    def take_over(self, wish: Callable[[], None], confirm: Callable[[], None]) -> None:
        """Load a crashed controller's resource history from the CIB, then request shutdown and finish joining.

        This must happen just before the join is confirmed. Any earlier, the CIB is not synchronized yet; any later, the
        DC has replaced the history. The callback `wish` sends the shutdown request, and `confirm` sends the join
        confirmation. If the DC does not run Pacemaker or no resource is in an unknown state, only `confirm` is called.
        """
        if self.ctx.led_by != THEIRS or not self._executor.has_unprobed():
            confirm()
            return
        offers = self._offers

        def read(rc: int, lrm: etree._Element | None) -> None:
            for resource in lrm.iter("lrm_resource") if rc == 0 and lrm is not None else ():
                self._inherit(resource)
            options = lrm.iter("nvpair", "op") if lrm is not None else ()
            if any(not is_true(each.get("record-pending") or each.get("value")) for each in options):
                # An unrecorded start or stop may be in progress.
                self._stopped.clear()
                self._executor.going.update(self._executor.inherited)
            if offers == self._offers and self.ctx.state is State.PEN:
                wish()
                confirm()

        path = f"//node_state[@uname={xpath_literal(self.ctx.name)}]/lrm | {_UNRECORDED}"
        self.ctx.cib("cib_query", path, None, CallOption.XPATH, read)

    def _inherit(self, resource: etree._Element) -> None:
        id = resource.get("id", "")
        pending = [op.get("operation") for op in resource if op.get("op-status") == _PENDING]
        if id in self._executor.registered and was_active(resource):
            self._executor.inherited[id] = _build_active_history(resource)
            self._executor.going.update([id] if _BEFORE.keys() & pending else [])
        elif len(resource) > len(pending):
            self._stopped.add(id)

    def delays_shutdown_request(self) -> bool:
        """Return whether this node must finish probing its resources before it asks a Pacemaker DC to shut it down.

        Otherwise, if the node were lost during the probes, the DC would consider it cleanly stopped although resources
        may still run there.
        """
        may_be_theirs = self.ctx.dc is None or self.ctx.led_by == THEIRS
        if not may_be_theirs or not self._executor.has_unprobed(but=self._stopped):
            return False
        self._vain += self.ctx.dc is not None and not self._is_probing()
        return self._vain <= _MAX_POLLS

    def delays_shutdown(self) -> bool:
        """Return whether to ignore the DC's shutdown order because resources of a crashed controller may still run."""
        if self._looks is None and not self._known:
            left = self._executor.registered.keys() & {
                *self._executor.active(),
                *self._executor.list_unhandled_inherited(),
            }
            if self._executor.has_unprobed() or left:
                self.ctx.log(
                    "notice",
                    "delaying shutdown until the DC has probed resources "
                    "that may still be running from before this controller restarted",
                )
                self._looks = _MAX_POLLS
                self.ctx.emit(SetTimer(INHERITANCE_TIMER, _POLL_INTERVAL))
            else:
                self._known = True
        return not self._known

    def look(self) -> bool:
        """Check the resource probes that delay this node's shutdown, and return whether the wait is over.

        The wait ends one polling interval after the probes have finished, or when the polling limit is reached. Until
        then, each call schedules the next check.
        """
        if not self._looks:
            self._known = True
            return True
        if not self._is_probing():
            self._looks = self._looks - 1 if self._executor.has_unprobed() else 0
        self.ctx.emit(SetTimer(INHERITANCE_TIMER, _POLL_INTERVAL))
        return False

    def _is_probing(self) -> bool:
        return any(op.action == "monitor" and not op.interval_ms for op in self._executor.running.values())


def _build_active_history(resource: etree._Element) -> etree._Element:
    """Return a copy of an `<lrm_resource>` that shows the resource as active and has no recurring monitors.

    The copy has the resource's last operation, preceded by a made-up probe result that found it active. The probe entry
    is needed because a pending stop will overwrite the last operation. With only a pending stop in the history, the
    scheduler would consider the resource stopped, and would not fence the node if it were lost.
    """
    kept = shallow_copy(resource)
    for op in resource.iterfind("lrm_rsc_op"):
        if op.get("id", "").endswith("_last_0"):
            kept.extend((_build_probe_entry(op, resource.get("id", "")), last := shallow_copy(op)))
            task = _BEFORE.get(op.get("operation", ""))
            if task is not None and op.get("op-status") == _PENDING:
                last.attrib.update({"operation": task, "operation_key": f"{resource.get('id')}_{task}_0"})
                last.attrib.update({"op-status": "0", "rc-code": "0", "call-id": "1"})
                last.set("transition-magic", f"0:0;{op.get('transition-key')}")
    return kept


def _build_probe_entry(op: etree._Element, id: str) -> etree._Element:
    """Build the history entry of a probe that unexpectedly found the resource active."""
    action, transition, _, uuid = (*op.get("transition-key", "").split(":"), "", "", "", "")[:4]
    key = f"{action}:{transition}:7:{uuid}"
    probe = shallow_copy(op)
    probe.attrib.update({"id": f"{id}_last_failure_0", "operation": "monitor", "operation_key": f"{id}_monitor_0"})
    probe.attrib.update({"op-status": "0", "rc-code": "0", "call-id": "0"})
    probe.attrib.update({"transition-key": key, "transition-magic": f"0:0;{key}"})
    return probe
