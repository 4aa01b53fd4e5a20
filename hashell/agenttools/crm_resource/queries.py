"""The read-only commands of `crm_resource`."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Iterator, Mapping

from lxml import etree

from hashell.agenttools.errors import ToolError
from hashell.agenttools.output import Output, add_document, add_text
from hashell.grammar.editable_cib import Cib
from hashell.model.cib.hidden_parts import level_of_value, require_visible
from hashell.model.exit_codes import ExitCode
from hashell.model.query.agent import read_agent
from hashell.model.result_codes import ExecStatus, describe_exec_status
from hashell.model.text.xml_format import pretty
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of
from hashell.stack.pengine import Resource, WorkingSet, find_resource
from hashell.status.dashboard.board_builder import build_board, read_status
from hashell.status.listing.display import Display
from hashell.status.listing.outline import Outline
from hashell.status.listing.resource_line import primitive_line
from hashell.status.listing.resource_list import is_wanted, write_resource, write_resources


def require_resource(status: WorkingSet, name: str) -> Resource:
    """Return a resource by id, or the first instance of a cloned one. Raises ToolError."""
    resource = find_resource(status, name) or find_resource(status, f"{name}:0")
    if resource is None:
        raise ToolError(f"Resource '{name}' not found", ExitCode.NOSUCH)
    return resource


def locate(cib: Cib, resource: str) -> dict[str, bool]:
    """Return the nodes where a resource is active, and whether it is promoted there."""
    if resource == base_name(resource):
        return build_board(cib.root).places(resource)
    instance = find_resource(read_status(cib.root, time.time()), resource)
    places = locate(cib, base_name(resource))
    return {node.name: places.get(node.name, False) for node in instance.active_nodes} if instance else {}


def _print_location(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    places = locate(cib, given.resource)
    if not places or cib.top_of(cib.resource(base_name(given.resource))).tag not in ("primitive", "group"):
        require_visible(cib.root, f"the state of {given.resource}")
    nodes = out.add("nodes", resource=given.resource)
    for node, promoted in reversed(places.items()):
        add_text(nodes, "node", node, **({"state": "promoted"} if promoted else {}))
        out.print(node if given.quiet else f"resource {given.resource} is running on: {node}{' Promoted' * promoted}")
    if not places and not given.quiet and not out.is_xml:
        print(f"resource {given.resource} is NOT running", file=sys.stderr)


def _print_parameter(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    resource = cib.resource(base_name(given.resource))
    values: Mapping[str, str]
    if given.element:
        values = {str(name): str(value) for name, value in resource.items()}
    elif given.tag == "meta_attributes":
        values = cib.query.meta(resource)
    elif given.tag == "utilization":
        values = cib.query.attributes(resource, given.tag)
    else:
        places = list(locate(cib, given.resource))
        node = read_status(cib.root, time.time()).find_node(places[0]) if len(places) == 1 else None
        values = cib.query.parameters(resource, node.attrs if node else None)
    if given.operand in values:
        out.add_list("attributes", [values[given.operand]], name=given.operand)
    else:  # not an error in Pacemaker either
        require_visible(cib.root, f"{given.operand} of {given.resource}", level_of_value(given.operand))
        out.warn(f"Attribute '{given.operand}' not found for '{given.resource}'")


def _print_resources(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    status = read_status(cib.root, time.time())
    if not status.resources:
        raise ToolError("no resources are configured", ExitCode.NOSUCH)
    if given.command == "list-raw":
        out.add_list("resource names", [each.id for each in _iter_primitives(status.resources)], name="resource")
    elif out.is_xml:
        _add_states(status, [each for each in status.resources if is_wanted(each, Display())], out.add("resources"))
    else:
        text = Outline()
        text.begin("Full List of Resources")
        write_resources(status, text, Display(pending=True, omitted=("locations",)))
        text.end()
        out.print(str(text).removesuffix("\n"))


def _print_xml(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    status, text = read_status(cib.root, time.time()), Outline(fancy=False)
    document = pretty(cib.resource(base_name(given.resource)))
    if out.is_xml:
        parent = out.add("resource_config")
        _add_states(status, [require_resource(status, given.resource)], parent)
        add_document(parent, "xml", document)
    elif resource := find_resource(status, given.resource):
        write_resource(status, resource, text, Display(pending=True, inactive=False))
    out.print(f"{text}Resource XML:", document.rstrip())


def _add_states(status: WorkingSet, resources: list[Resource], parent: etree._Element) -> None:
    from hashell.overview.crm_mon.facts import Facts
    from hashell.overview.crm_mon.xml_resources import add_resource

    facts = Facts(ws=status, cib=status.cib, display=Display(pending=True), now=status.now.epoch(), request="")
    for resource in resources:
        add_resource(facts, parent, resource)


def _iter_primitives(resources: list[Resource]) -> Iterator[Resource]:
    for resource in resources:
        yield from _iter_primitives(resource.children) if resource.children else [resource]


def _print_operations(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    status = read_status(cib.root, time.time())
    parent = out.add("operations")
    for state in cib.root.iterfind("status/node_state"):
        node = status.find_node(state.get("uname"))
        if node is None or given.node not in ("", node.name) or not (node.online or status.fencing_enabled):
            continue
        for history in state.iter("lrm_resource"):
            if given.resource not in ("", history.get("id")):
                continue
            operations = sorted(history.iter("lrm_rsc_op"), key=_call_order)
            heading = _describe_resource(status, history.get("id", ""))
            for operation in _since_start(operations) if given.command == "list-operations" else operations:
                parent.append(_build_operation(operation, history, node.name))
                out.print(f"{heading}: {_describe_operation(operation, node.name)}")


def _build_operation(operation: etree._Element, history: etree._Element, node: str) -> etree._Element:
    attributes = {
        "op": operation.get("operation_key") or operation.get("id", ""),
        "node": node,
        "call": operation.get("call-id", ""),
        "rc": operation.get("rc-code", ""),
        "status": describe_exec_status(integer_of(operation, "op-status")),
        "rsc": history.get("id", ""),
        "agent": ":".join(read_agent(history)),
    }
    if changed := integer_of(operation, "last-rc-change"):
        attributes |= {"last-rc-change": time.ctime(changed), "exec-time": operation.get("exec-time", "0")}
    return etree.Element("operation", attributes)


def _call_order(operation: etree._Element) -> tuple[bool, int]:
    """Return a sort key that orders operations by call id, with pending operations last."""
    call = integer_of(operation, "call-id")
    return call < 0, call


def _since_start(operations: list[etree._Element]) -> list[etree._Element]:
    """Filter a resource's operation history down to the entries since its last start or role change.

    A completed stop discards all entries up to and including itself.
    """
    current: list[etree._Element] = []
    for operation in operations:
        name = operation.get("operation")
        if name == "stop" and integer_of(operation, "op-status") == ExecStatus.DONE:
            current = []
        elif name in ("start", "migrate_from", "promote", "demote"):
            current = [operation]
        else:
            current.append(operation)
    return current


def _describe_resource(status: WorkingSet, name: str) -> str:
    for resource in _iter_primitives(status.resources):
        if name in (resource.id, resource.history_id):
            return primitive_line(status, resource, display=Display(pending=True, omitted=("locations",)))
    return f"Unknown resource {name}"


def _describe_operation(operation: etree._Element, node: str) -> str:
    details = f"node={node}, call={operation.get('call-id')}, rc={operation.get('rc-code')}"
    if changed := integer_of(operation, "last-rc-change"):
        details += f", last-rc-change='{time.ctime(changed)}', exec={operation.get('exec-time')}ms"
    key = operation.get("operation_key") or operation.get("id")
    return f"{key} ({details}): {describe_exec_status(integer_of(operation, 'op-status'))}"


QUERIES = {
    "list": _print_resources,
    "list-raw": _print_resources,
    "list-operations": _print_operations,
    "list-all-operations": _print_operations,
    "query-xml": _print_xml,
    "locate": _print_location,
    "get-parameter": _print_parameter,
}
