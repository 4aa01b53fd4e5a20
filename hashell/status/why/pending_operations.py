"""Descriptions of a resource's pending operations, with their start time and timeout."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.agent_result_codes import ExecStatus
from hashell.model.operation.timeouts import Timeouts
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.status.time_formats import format_clock

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Node, Resource
    from hashell.status.why.scheduler_decisions import SchedulerDecisions

_DONE = {"start": "started", "stop": "stopped", "promote": "promoted", "demote": "demoted"}
MIGRATING = ("migrate_to", "migrate_from")


def describe_pending_operation(case: SchedulerDecisions, rsc: Resource) -> str:
    """Describe the resource's pending operation, as in `web is being started on node3 (since …)`, or return ""."""
    node, task = rsc.pending_node, rsc.pending_action or ""
    if node is None or not node.online or task not in (*_DONE, *MIGRATING):
        return ""
    operation = _pending(case, rsc, node, task)
    deed = f"{_DONE[task]} on {node.name}" if task in _DONE else f"migrated{_describe_route(operation)}"
    said = f"{rsc.display_id()} is being {deed}"
    since = integer_of(operation, "last-rc-change") if operation is not None else 0
    if not since:
        return said
    most = Timeouts(case.ws.cib, case.ws.now).of(base_name(rsc.xml_id()), task)
    return f"{said} (since {format_clock(since, case.ws.now.epoch())}, timeout {most // 1000} s)"


def _describe_route(migration: _Element | None) -> str:
    if migration is None or not migration.get("migrate_target"):
        return ""
    return f" from {migration.get('migrate_source')} to {migration.get('migrate_target')}"


def describe_pending_probes(case: SchedulerDecisions, rsc: Resource) -> str:
    """Describe the resource's pending probes, or return "" if there are none."""
    nodes = [node.name for node in case.ws.nodes if node.online and _pending(case, rsc, node, "monitor") is not None]
    return f"the state of {rsc.display_id()} is not known yet: it is being probed on {' '.join(nodes)}" if nodes else ""


def _pending(case: SchedulerDecisions, rsc: Resource, node: Node, task: str) -> _Element | None:
    """Return the history entry of a pending non-recurring `task` on the node, or None."""
    names = (rsc.id, rsc.history_id, rsc.xml_id())
    for state in case.ws.cib.iterfind("status/node_state"):
        for history in state.iterfind("lrm/lrm_resources/lrm_resource") if state.get("uname") == node.name else ():
            for operation in history.iterfind("lrm_rsc_op") if history.get("id") in names else ():
                pending = integer_of(operation, "op-status") == ExecStatus.PENDING
                if pending and operation.get("operation") == task and not integer_of(operation, "interval"):
                    return operation
    return None
