"""Describes the pending operations in a CIB, for progress messages."""

from __future__ import annotations

from collections.abc import Iterator

from lxml import etree

from hashell.model.agent_result_codes import ExecStatus
from hashell.model.query.agent_class_and_type import read_agent
from hashell.model.values.scalars import integer_of

_SHOWN = 3


def describe_pending_operations(cib: etree._Element) -> str:
    """Return a short list of the pending non-recurring operations, or ""."""
    found = sorted(_pending(cib))
    more = f" and {len(found) - _SHOWN} more" if len(found) > _SHOWN else ""
    return ", ".join(found[:_SHOWN]) + more


def _pending(cib: etree._Element) -> Iterator[str]:
    for state in cib.iterfind("status/node_state"):
        for resource in state.iterfind("lrm/lrm_resources/lrm_resource"):
            for operation in resource.iterchildren("lrm_rsc_op"):
                if integer_of(operation, "op-status") != ExecStatus.PENDING or integer_of(operation, "interval"):
                    continue
                name, node = resource.get("id"), state.get("uname")
                if read_agent(resource).is_remote and operation.get("operation") == "start":
                    yield f"connection of {node} to {name}"
                else:
                    yield f"{operation.get('operation')} of {name} on {node}"
