"""Compact text for a resource's recorded operations and fail counts."""

from __future__ import annotations

from lxml import etree

from hashell.history.operation_statistics import operation_name
from hashell.model.values.durations import history_interval
from hashell.model.values.scalars import integer


def operation_lines(cib: etree._Element, resource: str = "", node: str = "") -> list[str]:
    """Return a line for each recorded operation, in call order per node and resource."""
    lines = []
    for state in cib.findall("status/node_state"):
        if node and state.get("uname") != node:
            continue
        for history in state.findall("lrm/lrm_resources/lrm_resource"):
            name = history.get("id", "")
            if resource and name.split(":")[0] != resource:
                continue
            done = {
                (op.get("operation"), op.get("interval"), op.get("call-id")): op for op in history.findall("lrm_rsc_op")
            }  # a failure is recorded a second time
            for op in sorted(done.values(), key=lambda op: integer(op.get("call-id"))):
                task = operation_name(op.get("operation") or "", history_interval(op.get("interval")))
                lines.append(
                    f"{state.get('uname')}: {name} {task}: rc={op.get('rc-code')}, "
                    f"status={op.get('op-status')}, call={op.get('call-id')}, exec={op.get('exec-time')}ms"
                )
    return lines


def failcounts(cib: etree._Element, resource: str, node: str) -> dict[str, str]:
    """Return a resource's fail count attributes on a node, one per failed operation."""
    return {
        name: pair.get("value", "0")
        for state in cib.findall("status/node_state")
        if state.get("uname") == node
        for pair in state.iter("nvpair")
        for name in (pair.get("name", ""),)
        if name == f"fail-count-{resource}" or name.startswith(f"fail-count-{resource}#")
    }


def failcount_of(cib: etree._Element, resource: str, node: str) -> str:
    """Return a resource's total fail count on a node."""
    values = list(failcounts(cib, resource, node).values())
    return "INFINITY" if "INFINITY" in values else str(sum(int(value) for value in values if value.isdigit()))
