"""The executor's messages as XML, for both ends: requests, replies and events (docs/protocols/ipc.md 3.6)."""

from __future__ import annotations

import re
from collections.abc import Mapping

from lxml import etree

from hashell.model.operation import Operation, OperationResult
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import integer_of
from hashell.ra.agent_types import AgentId

PROTOCOL_VERSION = "1.2"
DROP_RECURRING, NOTIFY_ORIG_ONLY, NOTIFY_CHANGES_ONLY = 1, 2, 4

ENODEV, EINVAL, EACCES, EOPNOTSUPP, EINPROGRESS, EPROTO = 19, 22, 13, 95, 115, 71

_XML_NAME = re.compile(r"[A-Za-z_][A-Za-z0-9_.\-]*\Z")


def find(element: etree._Element, tag: str) -> etree._Element | None:
    """Return the first element with the given tag in an executor message, or None.

    All levels of the message are searched, because clients nest their data inside `<lrmd_calldata>`.
    """
    return next(element.iter(tag), None)


def read_parameters(element: etree._Element | None) -> dict[str, str]:
    """Return the agent parameters from the `<attributes>` element of an executor message.

    Most parameters are stored as XML attributes. A parameter whose name is not a valid XML attribute name is stored as
    a `<param>` child instead.
    """
    attributes = element.find("attributes") if element is not None else None
    if attributes is None:
        return {}
    found = {str(k): str(v) for k, v in attributes.items()}
    for param in attributes.iterfind("param"):
        if name := param.get("name"):
            found[name] = param.get("value") or ""
    return found


def write_parameters(parent: etree._Element, params: Mapping[str, str]) -> None:
    attributes = etree.SubElement(parent, "attributes")
    for name, value in params.items():
        if _XML_NAME.match(name):
            attributes.set(name, replace_invalid_xml(value))
        else:
            etree.SubElement(
                attributes, "param", {"name": replace_invalid_xml(name), "value": replace_invalid_xml(value)}
            )


def reply(origin: str, rc: int, call_id: int) -> etree._Element:
    return etree.Element("lrmd_reply", {"lrmd_origin": origin, "lrmd_rc": str(rc), "lrmd_callid": str(call_id)})


def generic_notify(rc: int, call_id: int, op: str, resource: str) -> etree._Element:
    found = etree.Element("lrmd_notify", {"lrmd_origin": "send_generic_notify", "lrmd_rc": str(rc)})
    found.set("lrmd_callid", str(call_id))
    found.set("lrmd_op", op)
    if resource:
        found.set("lrmd_rsc_id", resource)
    return found


def new_client_notify() -> etree._Element:
    return etree.Element("lrmd_notify", {"lrmd_origin": "notify_of_new_client", "lrmd_op": "lrmd_rsc_new_client"})


def describe_agent(element: etree._Element, agent: AgentId) -> None:
    element.set("lrmd_class", agent.klass)
    if agent.provider:
        element.set("lrmd_provider", agent.provider)
    element.set("lrmd_type", agent.type)


def read_agent(element: etree._Element) -> AgentId | None:
    klass, kind = element.get("lrmd_class"), element.get("lrmd_type")
    return AgentId(klass, element.get("lrmd_provider") or "", kind) if klass and kind else None


def registration(name: str) -> etree._Element:
    """Build the `register` request that a client sends first."""
    element = etree.Element("lrmd_command", t="lrmd", lrmd_op="register")
    element.set("lrmd_clientname", name)
    element.set("lrmd_protocol_version", PROTOCOL_VERSION)
    return element


def command(op: str, options: int, tag: str, **attributes: str) -> tuple[etree._Element, etree._Element]:
    """Build an executor request, and return its root element and the nested element for its arguments."""
    request = etree.Element("lrmd_command", t="lrmd", lrmd_op=op)
    request.set("lrmd_timeout", "0")
    request.set("lrmd_callopt", str(options))
    data = etree.SubElement(etree.SubElement(request, "lrmd_calldata"), tag)
    data.set("lrmd_origin", "hashell")
    for name, value in attributes.items():
        data.set(name, value)
    return request, data


def exec_request(op: Operation, options: int) -> etree._Element:
    """Build the request to execute an operation."""
    request, data = command(
        "lrmd_rsc_exec",
        options,
        "lrmd_rsc",
        lrmd_rsc_id=op.resource,
        lrmd_rsc_action=op.action,
        lrmd_rsc_userdata_str=op.transition_key,
        lrmd_rsc_interval=str(op.interval_ms),
        lrmd_timeout=str(op.timeout_ms),
        lrmd_rsc_start_delay=str(op.start_delay_ms),
    )
    write_parameters(data, op.parameters)
    return request


def read_operation(element: etree._Element) -> Operation:
    """Parse the operation in an `lrmd_rsc` element or an event, without its result."""
    return Operation(
        element.get("lrmd_rsc_id") or "",
        element.get("lrmd_rsc_action") or "",
        max(0, integer_of(element, "lrmd_rsc_interval")),
        element.get("lrmd_rsc_userdata_str") or "",
        parameters=read_parameters(element),
        timeout_ms=max(0, integer_of(element, "lrmd_timeout")),
        start_delay_ms=max(0, integer_of(element, "lrmd_rsc_start_delay")),
    )


def result_event(op: Operation, kind: str = "lrmd_rsc_exec") -> etree._Element:
    """Build the result event of an operation, or of an alert agent if `kind` is `lrmd_alert_exec`."""
    result = op.result
    event = etree.Element("lrmd_notify", {"lrmd_origin": "send_cmd_complete_notify"})
    for name, value in (
        ("lrmd_timeout", op.timeout_ms),
        ("lrmd_rsc_interval", op.interval_ms),
        ("lrmd_rsc_start_delay", op.start_delay_ms),
        ("lrmd_exec_rc", result.rc),
        ("lrmd_exec_op_status", result.status),
        ("lrmd_callid", op.call_id),
        ("lrmd_rsc_deleted", op.removed),
        ("lrmd_run_time", result.run_time),
        ("lrmd_rcchange_time", result.change_time),
        ("lrmd_exec_time", result.exec_ms),
        ("lrmd_queue_time", result.queue_ms),
    ):
        event.set(name, str(int(value)))
    event.set("lrmd_op", kind)
    event.set("lrmd_rsc_id", op.resource)
    event.set("lrmd_rsc_action", op.action)
    for name, text in (
        ("lrmd_rsc_userdata_str", op.transition_key),
        ("lrmd_rsc_exit_reason", result.reason),
        ("lrmd_rsc_output", result.output),
    ):
        if text:
            event.set(name, replace_invalid_xml(text))
    write_parameters(event, op.parameters)
    return event


def read_result(event: etree._Element) -> Operation | None:
    """Parse a result event into an operation with its result. Returns None for other events."""
    if event.get("lrmd_op") not in ("lrmd_rsc_exec", "lrmd_alert_exec"):
        return None
    op = read_operation(event)
    op.call_id, op.removed = integer_of(event, "lrmd_callid"), event.get("lrmd_rsc_deleted") == "1"
    op.result = OperationResult(
        integer_of(event, "lrmd_exec_rc"),
        integer_of(event, "lrmd_exec_op_status"),
        event.get("lrmd_rsc_exit_reason") or "",
        event.get("lrmd_rsc_output") or "",
        integer_of(event, "lrmd_run_time"),
        integer_of(event, "lrmd_rcchange_time"),
        integer_of(event, "lrmd_exec_time"),
        integer_of(event, "lrmd_queue_time"),
    )
    return op
