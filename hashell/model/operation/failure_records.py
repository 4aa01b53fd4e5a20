"""Storage of failed operations' output in the CIB, where every node can read it and ACLs apply.

A failure's `lrm_rsc_op` carries an excerpt of the output. Fencing erases a node's operation history, so failures that
cause fencing are also copied to `/cib/status/failure_records`, which schedulers ignore.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import cast

from lxml import etree

from hashell.model.events import Event, EventId
from hashell.model.operation import Operation
from hashell.model.operation.history import (
    OUTPUT,
    OUTPUT_RUN,
    AgentTraits,
    identify_run,
    is_failure,
    read_expected_rc,
    record,
)
from hashell.model.operation.unfinished import AT_JOIN
from hashell.model.result_codes import describe_agent_result, describe_failed_result
from hashell.model.secrets import list_secret_values, redact_log_line
from hashell.model.text.excerpts import extract_excerpt, summarize
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of

MAX_RECORDS = 32
#: XPath of the records to delete after one was added.
SURPLUS_RECORDS = f"/cib/status/failure_records/failure_record[position() <= last() - {MAX_RECORDS}]"
#: Seconds for which a failure counts as the trigger of a later stop.
_RECOVERY_WINDOW = 600
_COPIED = (
    "operation_key", "operation", "interval", "call-id", "rc-code", "op-status", "exit-reason", "last-rc-change",
    "exec-time", OUTPUT, OUTPUT_RUN,
)  # fmt: skip
#: A primitive and the templates. Reading the whole CIB for each failure would delay the recovery.
_OWNERS = "/cib/configuration/resources//primitive[@id=$id] | /cib/configuration/resources/template"


def read_output(entry: etree._Element) -> str:
    """Return the agent output saved in an operation history entry, unless it is left over from an earlier run."""
    return extract_excerpt(entry.get(OUTPUT, "")) if entry.get(OUTPUT_RUN) == identify_run(entry) else ""


def read_exit_reason(entry: etree._Element) -> str:
    """Return a history entry's exit reason without the resource's passwords, which Pacemaker leaves in it."""
    if not (reason := entry.get("exit-reason", "")):
        return ""
    history = entry.getparent()
    name = "" if history is None else history.get("id", "").partition(":")[0]
    owners = cast("list[etree._Element]", entry.xpath(_OWNERS, id=name))
    return redact_log_line(reason, [secret for owner in owners for secret in list_secret_values(owner)])


def read_reason(entry: etree._Element) -> str:
    """Summarize a failed operation's history entry in one line: its exit reason and the most relevant output."""
    return summarize(read_exit_reason(entry), read_output(entry))


def read_result(entry: etree._Element) -> str:
    """Describe the result in a failed operation's history entry, with the expected one if that is not obvious."""
    rc, status = integer_of(entry, "rc-code", -1), integer_of(entry, "op-status")
    return describe_failed_result(rc, status, read_expected_rc(entry))


def read_failure(entry: etree._Element, node: str) -> Event:
    """Convert a failed operation's history entry to a cluster event, dated at the end of the operation."""
    action, interval = entry.get("operation", ""), integer_of(entry, "interval")
    resource = entry.get("operation_key", "").removesuffix(f"_{action}_{interval}")
    rc, status, duration = (integer_of(entry, name) for name in ("rc-code", "op-status", "exec-time"))
    return EventId.OPERATION_FAILED.create(
        f"{action} of {resource} failed on {node} ({read_result(entry)})",
        when=integer_of(entry, "last-rc-change") + (0 if interval else duration / 1000),
        bad=True,
        resource=resource,
        action=action,
        interval_ms=interval,
        node=node,
        result=describe_agent_result(rc, status),
        rc=rc,
        status=status,
        duration_ms=duration,
        reason=entry.get("exit-reason") and read_exit_reason(entry),
        output=read_output(entry),
    )


def describe_result(op: Operation, node: str) -> Event:
    """Convert the result of a resource operation to a cluster event."""
    return EventId.OPERATION_RESULT.create(
        resource=op.resource,
        action=op.action,
        interval_ms=op.interval_ms,
        node=node,
        outcome=op.outcome,
        result=describe_agent_result(op.result.rc, op.result.status),
        rc=int(op.result.rc),
        status=int(op.result.status),
        reason=summarize(op.result.reason, op.result.output) if op.failed else "",
    )


def find_new_failures(diff: etree._Element) -> Iterator[tuple[str, etree._Element]]:
    """Yield the node id and `lrm_rsc_op` of each failure that a patchset reports for the first time."""
    for entry in diff.iter("lrm_rsc_op"):
        if is_failure(entry) and entry.get("crm-debug-origin") != AT_JOIN:
            owner = next(entry.iterancestors("node_state", "change"), diff)
            in_path = re.search(r"/node_state\[@id='([^']*)'\]", owner.get("path", ""))
            yield in_path[1] if in_path else owner.get("id", ""), entry


def causes_fencing(op: Operation) -> bool:
    """Return whether an operation's result gets its node fenced, provided that fencing is enabled."""
    return op.failed and op.parameters.get("CRM_meta_on_fail", "fence" if op.action == "stop" else "") == "fence"


def build_record(op: Operation, previous: Operation | None, node: str, now: float) -> etree._Element:
    """Build the CIB status entry that preserves a failed operation when fencing erases its node's history.

    `previous` is the resource's operation before `op`. The entry includes `previous` if that also failed recently, as
    when a failed monitor leads to a failed stop.
    """
    records = etree.Element("failure_records")
    kept = etree.SubElement(records, "failure_record", id=f"{node}-{op.key}-{int(now)}", node=node, time=str(int(now)))
    # An ACL that refers to the resource by id selects this element too.
    resource = etree.SubElement(kept, "failed_resource", id=base_name(op.resource))
    for each in filter(None, (previous, op)):
        entry = record(each, node, "", AgentTraits())[0]
        if each is op or (is_failure(entry) and op.result.run_time - read_failure(entry, node).when < _RECOVERY_WINDOW):
            values = {name: value for name in _COPIED if (value := entry.get(name))}
            etree.SubElement(resource, "failed_op", {"id": f"{each.key}-{each.call_id}", **values})
    return records


def read_records(cib: etree._Element, node: str) -> Iterator[tuple[int, list[Event]]]:
    """Yield (time, failures) for each occasion on which resource failures led to fencing the node.

    The data comes from `<failure_records>` in the CIB's status section. The last failure in each list is the one that
    required fencing.
    """
    for kept in cib.iterfind("status/failure_records/failure_record"):
        if kept.get("node") == node and (failures := [read_failure(entry, node) for entry in kept.iter("failed_op")]):
            yield integer_of(kept, "time"), failures
