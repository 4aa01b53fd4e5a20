"""Causes that stem from failed operations: migration-threshold, failed stops and on-fail policies."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from hashell.grammar.agent_metadata import package_of
from hashell.grammar.checks.clones import find_uninterleaved
from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.model.operation.failure_records import read_exit_reason, read_reason, read_result
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import OcfCode
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer
from hashell.model.workloads.holds import find_last_primary, is_hold
from hashell.stack.pengine import INF, Role, failcount, find_list, find_resource
from hashell.stack.pengine.decision_log import Entry, Kind
from hashell.status.dashboard.failures import describe_hold, find_rebuild_cause, infer_exit_reason
from hashell.system.distribution import format_install
from hashell.why.explanation import FIX, Answer, Cause, Failure

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine import Node, Resource
    from hashell.why.decisions import SchedulerDecisions

_TIMEOUT, _NO_AGENT = "2", "7"  # op-status values


def failure_causes(case: SchedulerDecisions, rsc: Resource, entry: Entry, node: Node | None) -> list[Cause]:
    """Explain how a failure restricts where the resource can run, naming the failed operation if known."""
    name, said = rsc.display_id(), node.name if node is not None else ""
    if entry.kind == Kind.THRESHOLD and (where := entry.node or node) is not None:
        return [_threshold(case, rsc, where)]
    # A failure that concerns all nodes has no node in the decision log, and may have happened on several.
    at = f" {entry.node.name}" if entry.node is not None else ""
    target = (name, entry.node.name) if entry.node is not None else (name,)
    cleanup = Remedy("resource cleanup", *target)
    operation = _find_operation(case, entry) if entry.id else _failed_operation(case, rsc, entry.node)
    failure = _read(operation, rsc, entry.node)
    what = str(failure or f"an operation failed{f' on{at}' * bool(at)}")
    id = (operation.get("id") or "") if operation is not None else entry.id
    reason = "" if operation is None else read_exit_reason(operation)
    if entry.kind == Kind.FAILURE_BAN and (cause := find_rebuild_cause(reason)):
        text = f"it needs a rebuild on{at}: {cause}"
        return [Cause(kind=entry.kind, id=id, node=said, text=text, remedy=Remedy("resource rebuild", *target))]
    if entry.kind == Kind.FAILURE_BAN and is_hold(reason):
        text = f"it has crashed on{at}, and {describe_hold(case.ws, rsc)}"
        hold = Cause(kind=entry.kind, id=id, node=said, text=text)
        return [offer_paf_promotion(case, rsc, hold, at.strip())]
    if entry.kind == Kind.FAILED_STOP:
        text = f"{what}, so it may still be running there"
    elif entry.kind == Kind.FATAL_FAILURE:
        text, said = f"{what}, a fatal error that prevents it from running on any node", ""
    elif entry.kind == Kind.ON_FAIL_STOP and rsc.remote_reconnect_ms:
        text, said = (f"{what}; it is retried after {rsc.remote_reconnect_ms // 1000} s (reconnect_interval)", "")
        cleanup = Remedy("resource refresh", name)
    elif entry.kind == Kind.ON_FAIL_STOP:
        text, said = f"{what}, and on-fail=stop keeps it stopped", ""
    elif entry.kind == Kind.ON_FAIL_BLOCK:
        text = what
    else:
        text = f"{what}, so it is not tried there again"
    first = _repair(operation, failure, rsc)
    return [
        Cause(kind=entry.kind, id=id, node=said, text=text, remedy=cleanup, first=first, failed=name, failure=failure)
    ]


def offer_paf_promotion(case: SchedulerDecisions, rsc: Resource, cause: Cause, node: str) -> Cause:
    """Add a forced promotion on a node to the cause of a PAF clone's wait, if that awaits no known primary."""
    leaves = list(rsc.top().leaves())
    name, listed = find_list(case.ws, rsc.top())
    is_awaited = any(Role.PROMOTED in (leaf.orig_role, leaf.next_role) for leaf in leaves)
    is_joining = any(each.pending or each.unclean for each in case.ws.nodes)
    if listed is None or is_awaited or is_joining or not case.ws.quorate or find_last_primary(case.original, name):
        return cause
    remedy = Remedy("resource force-promote", rsc.top(include_bundle=True).id, node)
    return replace(cause, first=describe_comparison(node), remedy=remedy)


def describe_comparison(node: str) -> str:
    """Return the check that must precede the forced promotion of a PAF replica."""
    return f"compare the WAL positions of all replicas, and go on only if none is ahead of {node}"


def _find_operation(case: SchedulerDecisions, entry: Entry) -> _Element | None:
    """Return the failed operation behind a decision. Operation ids are unique only per node.

    A failed probe is recorded as both `last_0` and `last_failure_0`, but only one of them is listed as failed.
    """
    id = entry.id
    failed = [op for op in case.ws.failed if entry.node is None or op.get("uname") == entry.node.name]
    failed.sort(key=lambda op: -integer(op.get("last-rc-change")))
    if entry.kind == Kind.FATAL_FAILURE:
        failed.sort(key=lambda op: integer(op.get("rc-code")) != OcfCode.NOT_CONFIGURED)
    ids = (id, id.replace("_last_0", "_last_failure_0"), id.replace("_last_failure_0", "_last_0"))
    return next((op for op in failed if op.get("id") in ids), case.elements.get(id))


def repeated_failures(case: SchedulerDecisions, rsc: Resource, node: Node | None = None) -> list[Answer]:
    """Report each node on which the resource is running but has failed more than once.

    Placement scores do not show such failures.
    """
    answers = []
    for active in rsc.active_nodes:
        count, _ = failcount(case.ws, active, rsc)
        if node in (None, active) and 1 < count < INF:
            said = f"{rsc.display_id()} has failed {count} times on {active.name}"
            answers.append(Answer(question="failures", text=said, causes=explain_last_failure(case, rsc, active)))
    return answers


def explain_shared_restart(case: SchedulerDecisions, clone: Resource) -> Iterator[Answer]:
    """Report each failed clone whose recovery on one node interrupts all instances of `clone`."""
    failed = {each.top().id for op in case.ws.failed if (each := find_resource(case.ws, op.get("rsc_id", "")))}
    for link in find_uninterleaved(case.original) if failed else ():
        if link.then == clone.id and link.first in failed:
            cause = Cause(
                kind="interleave", id=link.id, text=f"{clone.id} follows {link.first} without interleave=true"
            )
            text = f"a recovery of {link.first} on one node interrupts {clone.id} on every node"
            yield Answer(question="failures", text=text, causes=(cause,))


def _threshold(case: SchedulerDecisions, rsc: Resource, node: Node) -> Cause:
    worst, count = rsc, 0
    for leaf in rsc.top().leaves() if not rsc.unique else rsc.leaves():
        failures, _ = failcount(case.ws, node, leaf)
        if failures > count:
            worst, count = leaf, failures
    name = worst.display_id()
    id = case.node_pair(node, f"fail-count-{name}#", f"fail-count-{worst.id}#")
    operation = _failed_operation(case, worst, node) if count >= INF else None
    failure = _read(operation, worst, node)
    if count < INF:
        times = "once" if count == 1 else f"{count} times"
        text = f"{name} failed {times} on {node.name} and reached migration-threshold={worst.ban_after_failures}"
    elif failure and failure.action != "start":
        text = f"{failure}; its fail count there is INFINITY"
    else:
        what = failure or f"{name} failed to start on {node.name}"
        text = f"{what}; a failed start is not tried there again (start-failure-is-fatal)"
        id = case.node_pair(node, f"fail-count-{name}#start_", f"fail-count-{worst.id}#start_") or id
    remedy, first = Remedy("resource cleanup", name, node.name), _repair(operation, failure, worst)
    return Cause(
        kind=Kind.THRESHOLD, id=id, node=node.name, text=text, remedy=remedy, first=first, failed=name, failure=failure
    )


def _repair(operation: _Element | None, failure: Failure | None, rsc: Resource) -> str:
    """Return the manual repair that a failed operation needs, or "" if a retry may succeed."""
    if operation is None or failure is None or operation.get("op-status") == _TIMEOUT or failure.action == "stop":
        return ""
    name, at = rsc.display_id(), f" on {failure.node}"
    package = package_of(*read_agent(rsc.xml)[:2])
    if operation.get("op-status") == _NO_AGENT and package:
        return f"install its agent{at}: {format_install(package)}"
    lasting = {
        "2": f"correct the parameters of {name}: `configure edit {name}`",
        "4": f"give the agent the required permissions{at}",
        "5": f"check the agent and the files that it needs{at}, or correct its parameters: `configure edit {name}`",
        "6": f"correct the parameters of {name}: `configure edit {name}`",
    }
    reason = read_reason(operation) if failure.action in ("start", "promote") else ""
    return lasting.get(operation.get("rc-code") or "", FIX + at if reason else "")


def _failed_operation(case: SchedulerDecisions, rsc: Resource, node: Node | None) -> _Element | None:
    """Return the resource's last failed operation on the node, or None."""
    names = (rsc.id, rsc.history_id, rsc.xml_id())
    found: _Element | None = None
    for operation in case.ws.failed:
        if operation.get("rsc_id") in names and (node is None or operation.get("uname") == node.name):
            found = operation
    return found


def _read(operation: _Element | None, rsc: Resource, node: Node | None) -> Failure | None:
    """Return the failure in a history entry. `node` is used only if the entry names none."""
    if operation is None:
        return None
    where = operation.get("uname") or (node.name if node is not None else operation.get("on_node", "a node"))
    reason = read_exit_reason(operation) or read_reason(operation) or infer_exit_reason(operation)
    result = read_result(operation) + f" ({reason})" * bool(reason)
    return Failure(base_name(rsc.xml_id()), operation.get("operation", "operation"), where, result)


def explain_last_failure(case: SchedulerDecisions, rsc: Resource, node: Node) -> tuple[Cause, ...]:
    """Return the resource's last failed operation on the node as a cause, if it is recorded."""
    failure = _read(_failed_operation(case, rsc, node), rsc, node)
    return (Cause(kind="failed", node=node.name, text=str(failure), failure=failure),) if failure else ()
