"""Causes that stem from failed operations: migration-threshold, failed stops and on-fail policies."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.distribution import format_install
from hashell.grammar.agent_metadata import package_of
from hashell.model.operation.failure_records import read_reason
from hashell.model.paf_holds import is_hold
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import describe_agent_result
from hashell.model.values.scalars import integer
from hashell.stack.pengine import INF, failcount
from hashell.stack.pengine.decision_log import Entry, Kind
from hashell.status.dashboard.failures import describe_hold, find_rebuild_cause, infer_exit_reason
from hashell.status.why.explanation import Answer, Cause

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import Node, Resource
    from hashell.status.why.decisions import SchedulerDecisions

_TIMEOUT, _NO_AGENT = "2", "7"  # op-status values


def failure_causes(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node | None) -> list[Cause]:
    """Explain how a failure restricts where the resource can run, naming the failed operation if known."""
    where = entry.node or node
    name = rsc.display_id()
    at = f" {where.name}" if where is not None else ""
    cleanup = f"resource cleanup {name}{at}"
    said = node.name if node is not None else ""
    if entry.kind == Kind.THRESHOLD and where is not None:
        return [_threshold(case, rsc, where, cleanup)]
    operation = _find_operation(case, entry.id, where) if entry.id else _failed_operation(case, rsc, where)
    what = _describe(operation, where)
    id = (operation.get("id") or "") if operation is not None else entry.id
    reason = "" if operation is None else operation.get("exit-reason", "")
    if entry.kind == Kind.FAILURE_BAN and (cause := find_rebuild_cause(reason)):
        text = f"it needs a rebuild on{at}: {cause}"
        return [Cause(kind=entry.kind, id=id, node=said, text=text, remedy=f"resource rebuild {name}{at}")]
    if entry.kind == Kind.FAILURE_BAN and is_hold(reason):
        text = f"it has crashed on{at}, and {describe_hold(case.ws, rsc)}"
        return [Cause(kind=entry.kind, id=id, node=said, text=text)]
    if entry.kind == Kind.FAILED_STOP:
        text = f"{what}, so it may still be running there"
    elif entry.kind == Kind.FATAL_FAILURE:
        text, said = f"{what}, a fatal error that prevents it from running on any node", ""
    elif entry.kind == Kind.ON_FAIL_STOP and rsc.remote_reconnect_ms:
        text, said = (f"{what}; it is retried after {rsc.remote_reconnect_ms // 1000} s (reconnect_interval)", "")
        cleanup = f"resource refresh {name}"
    elif entry.kind == Kind.ON_FAIL_STOP:
        text, said = f"{what}, and on-fail=stop keeps it stopped", ""
    elif entry.kind == Kind.ON_FAIL_BLOCK:
        text = what
    else:
        text = f"{what}, so it is not tried there again"
    return [
        Cause(
            kind=entry.kind,
            id=id,
            node=said,
            text=text,
            remedy=cleanup,
            first=_repair(operation, where, rsc),
            failed=name,
            action=operation.get("operation", "") if operation is not None else "",
        )
    ]


def _find_operation(case: SchedulerDecisions, id: str, node: Node | None) -> _Element | None:
    """Return the failed operation with this id on the given node. Operation ids are unique only per node.

    A failed probe is recorded as both `last_0` and `last_failure_0`, but only one of them is listed as failed.
    """
    failed = [op for op in case.ws.failed if node is None or op.get("uname") == node.name]
    ids = (id, id.replace("_last_0", "_last_failure_0"), id.replace("_last_failure_0", "_last_0"))
    return next((op for each in ids for op in failed if op.get("id") == each), case.elements.get(id))


def repeated_failures(case: SchedulerDecisions, rsc: Resource, node: Node | None = None) -> list[Answer]:
    """Report each node on which the resource is running but has failed more than once.

    Placement scores do not show such failures.
    """
    answers = []
    for active in rsc.active_nodes:
        count, _ = failcount(case.ws, active, rsc)
        if node in (None, active) and 1 < count < INF:
            cause = Cause(kind="failed", node=active.name, text=f"most recently, {describe_last(case, rsc, active)}")
            said = f"{rsc.display_id()} has failed {count} times on {active.name}"
            answers.append(Answer(question="failures", text=said, causes=(cause,)))
    return answers


def _threshold(case: SchedulerDecisions, rsc: Resource, node: Node, cleanup: str) -> Cause:
    worst, count, first = rsc, 0, ""
    for leaf in rsc.top().leaves() if not rsc.unique else rsc.leaves():
        failures, _ = failcount(case.ws, node, leaf)
        if failures > count:
            worst, count = leaf, failures
    name = worst.display_id()
    id, _ = case.node_pair(node, f"fail-count-{name}#", f"fail-count-{worst.id}#")
    limit = worst.ban_after_failures
    if count >= INF:
        failed = _failed_operation(case, worst, node)
        what = _describe(failed, node) if failed is not None else f"{name} failed to start on {node.name}"
        text = f"{what}; a failed start is not tried there again (start-failure-is-fatal)"
        first = _repair(failed, node, worst)
        id = case.node_pair(node, f"fail-count-{name}#start_", f"fail-count-{worst.id}#start_")[0] or id
    else:
        times = "once" if count == 1 else f"{count} times"
        text = f"{name} failed {times} on {node.name} and reached migration-threshold={limit}"
    remedy = cleanup if name == rsc.display_id() else f"resource cleanup {name} {node.name}"
    return Cause(kind=Kind.THRESHOLD, id=id, node=node.name, text=text, remedy=remedy, first=first, failed=name)


def _repair(operation: _Element | None, node: Node | None, rsc: Resource) -> str:
    """Return the manual repair that a failed operation needs, or "" if a retry may succeed."""
    if operation is None or operation.get("op-status") == _TIMEOUT or operation.get("operation") == "stop":
        return ""
    name, at = rsc.display_id(), f" on {node.name}" if node is not None else ""
    package = package_of(*read_agent(rsc.xml)[:2])
    if operation.get("op-status") == _NO_AGENT and package:
        return f"install its agent{at}: {format_install(package)}"
    lasting = {
        "2": f"correct the parameters of {name}: `configure edit {name}`",
        "4": f"give the agent the required permissions{at}",
        "5": f"check the agent and the files that it needs{at}, or correct its parameters: `configure edit {name}`",
        "6": f"correct the parameters of {name}: `configure edit {name}`",
    }
    reason = read_reason(operation) if operation.get("operation") in ("start", "promote") else ""
    return lasting.get(operation.get("rc-code") or "", f"fix the cause{at}" if reason else "")


def _failed_operation(case: SchedulerDecisions, rsc: Resource, node: Node | None) -> _Element | None:
    """Return the resource's last failed operation on the node, or None."""
    names = (rsc.id, rsc.history_id, rsc.xml_id())
    found: _Element | None = None
    for operation in case.ws.failed:
        if operation.get("rsc_id") in names and (node is None or operation.get("uname") == node.name):
            found = operation
    return found


def _describe(operation: _Element | None, node: Node | None) -> str:
    where = f" on {node.name}" if node is not None else ""
    if operation is None:
        return f"an operation failed{where}"
    task = operation.get("operation") or "operation"
    result = describe_agent_result(integer(operation.get("rc-code"), -1), integer(operation.get("op-status")))
    reason = operation.get("exit-reason") or read_reason(operation) or infer_exit_reason(operation)
    return f"its {task}{where} failed: {result}" + (f" ({reason})" if reason else "")


def describe_last(case: SchedulerDecisions, rsc: Resource, node: Node) -> str:
    """Describe the resource's last failed operation on the node."""
    return _describe(_failed_operation(case, rsc, node), node)
