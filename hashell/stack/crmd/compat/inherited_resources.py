"""Delays shutdown until a Pacemaker DC knows about the resources that a crashed controller left running.

A Pacemaker DC tells a node to shut down without waiting for the node's probe results. If the node then left, the DC
would consider its running resources stopped. This can happen right after a restarted controller joins, because the DC
may still hold a shutdown request from before the crash.

When it joins, the restarted controller therefore reports the resources that the CIB last showed as active, so that the
DC stops them first. It ignores the DC's shutdown command until the other resources have been probed.

If the node is stopping, the controller normally requests shutdown at once, so that the DC moves no resources back to
it. The request is delayed only if the CIB has no history for some resource.
"""

from __future__ import annotations

from collections.abc import Callable

from lxml import etree

from hashell.model.cib.document import CallOption, shallow_copy
from hashell.model.events import EventId
from hashell.model.operation.history import was_active
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import is_true
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.executor.history import ExecutorState
from hashell.stack.crmd.membership.peers import THEIRS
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

    A DC that runs Pacemaker may order the shutdown before those probes. This node then ignores the order, and requests
    shutdown again after the probes.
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
        """Record a new join offer from the DC, so that this node does not go on to confirm an older join."""
        self._offers += 1

    def take_over(self, wish: Callable[[], None], confirm: Callable[[], None]) -> None:
        """Load the resource history that a crashed controller left in the CIB, then finish joining the DC.

        The history is loaded only if the DC runs Pacemaker and some resource is in an unknown state. After loading, the
        callback `wish` sends any pending shutdown request. The callback `confirm` sends the join confirmation, also
        when no history is needed.

        This must be the last step of the join. Any earlier, the CIB is not synchronized yet; any later, the DC has
        replaced the history.
        """
        if self.ctx.dc_implementation != THEIRS or not self._executor.list_unprobed():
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
        may_be_theirs = self.ctx.dc is None or self.ctx.dc_implementation == THEIRS
        if not may_be_theirs or not self._executor.list_unprobed(but=self._stopped):
            return False
        self._vain += self.ctx.dc is not None and not self._is_probing()
        if self._vain == _MAX_POLLS + 1:
            self._log_missing_probes()
        return self._vain <= _MAX_POLLS

    def delays_shutdown(self) -> bool:
        """Return whether this node must postpone its shutdown because resources may still be running on it.

        After the local controller crashes and restarts, the DC may order the shutdown before probing the resources that
        were left running.
        """
        if self._looks is None and not self._known:
            left = self._executor.registered.keys() & {
                *self._executor.active(),
                *self._executor.list_unhandled_inherited(),
            }
            if self._executor.list_unprobed() or left:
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
        """Return whether a controller that restarted after a crash may stop waiting for probes and shut down.

        The probes show the DC which resources were left running. The wait ends one polling interval after they finish,
        or after a limited number of polls if they never start. Until then, each call schedules the next poll.
        """
        if not self._looks:
            if self._executor.list_unprobed():
                self._log_missing_probes()
            self._known = True
            return True
        if not self._is_probing():
            self._looks = self._looks - 1 if self._executor.list_unprobed() else 0
        self.ctx.emit(SetTimer(INHERITANCE_TIMER, _POLL_INTERVAL))
        return False

    def _log_missing_probes(self) -> None:
        names = " ".join(self._executor.list_unprobed())
        self.ctx.log(
            "warning",
            f"continuing the shutdown although the DC has not probed {names} since this controller restarted; "
            "check that none is still running on this node",
            EventId.SHUTDOWN_UNPROBED.create(node=self.ctx.name, resources=names),
        )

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
    """Build a synthetic `lrm_rsc_op` entry for a probe that found the resource running.

    The entry makes the scheduler treat the resource as active even after a pending stop overwrites its last operation.
    """
    action, transition, _, uuid = (*op.get("transition-key", "").split(":"), "", "", "", "")[:4]
    key = f"{action}:{transition}:7:{uuid}"
    probe = shallow_copy(op)
    probe.attrib.update({"id": f"{id}_last_failure_0", "operation": "monitor", "operation_key": f"{id}_monitor_0"})
    probe.attrib.update({"op-status": "0", "rc-code": "0", "call-id": "0"})
    probe.attrib.update({"transition-key": key, "transition-magic": f"0:0;{key}"})
    return probe
