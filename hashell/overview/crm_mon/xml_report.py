"""A status report as XML, in the form of Pacemaker's tools."""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.exit_codes import ExitCode
from hashell.model.result_codes import describe_exec_status, describe_exit_code
from hashell.model.values.scalars import integer
from hashell.overview.crm_mon.fencing import add_fencing
from hashell.overview.crm_mon.sections import bans, histories
from hashell.overview.crm_mon.summary import has_mixed_versions, read_stack
from hashell.overview.crm_mon.xml_resources import add_primitive, add_resources, bool_text
from hashell.stack.pengine import failcount, health_class
from hashell.status.listing.failures import format_ctime, iso_time, nodes_with_state, shown_failures
from hashell.status.listing.node_attributes import expected_value, shown_attributes
from hashell.status.listing.node_list import feature_set
from hashell.status.listing.resource_line import list_shown

if TYPE_CHECKING:
    from hashell.overview.crm_mon.facts import Facts
    from hashell.stack.pengine import Entry

#: The version of the result format that these elements belong to.
API_VERSION = "2.38"


def report_xml(facts: Facts) -> etree._Element:
    """Return the `<pacemaker-result>` element with all non-empty sections."""
    root = etree.Element("pacemaker-result", {"api-version": API_VERSION, "request": facts.request})
    _add_summary(facts, root)
    _add_nodes(facts, root)
    add_resources(facts, root)
    _add_attributes(facts, root)
    _add_histories(facts, root)
    _add_failures(facts, root)
    add_fencing(facts, root)
    add_tickets(facts, root)
    _add_bans(facts, root)
    _add_outcome(facts, root)
    return root


def _add_outcome(facts: Facts, root: etree._Element) -> None:
    if not facts.stale:
        etree.SubElement(root, "status", code="0", message="OK")
        return
    status = etree.SubElement(root, "status", code=str(int(ExitCode.TIMEOUT)), message="Timeout occurred")
    etree.SubElement(etree.SubElement(status, "errors"), "error").text = facts.stale


def _add_summary(facts: Facts, root: etree._Element) -> None:
    summary = etree.SubElement(root, "summary")
    if facts.display.headers:
        _add_head(facts, summary)
    elif facts.ws.dc_node is None:
        etree.SubElement(summary, "current_dc", present="false")
    ws = facts.ws
    etree.SubElement(
        summary,
        "cluster_options",
        {
            "stonith-enabled": bool_text(ws.fencing_enabled),
            "symmetric-cluster": bool_text(ws.symmetric_cluster),
            "no-quorum-policy": str(ws.no_quorum_policy),
            "maintenance-mode": bool_text(ws.in_maintenance),
            "stop-all-resources": bool_text(ws.stop_all),
            "stonith-timeout-ms": str(ws.fence_timeout_ms),
            "priority-fencing-delay-ms": str(ws.priority_fencing_ms),
        },
    )


def _add_head(facts: Facts, summary: etree._Element) -> None:
    ws = facts.ws
    stack = etree.SubElement(summary, "stack", type=read_stack(facts))
    if facts.daemons:
        stack.set("pacemakerd-state", facts.daemons)
    if ws.dc_node is not None:
        etree.SubElement(
            summary,
            "current_dc",
            {
                "present": "true",
                "version": ws.options.get("dc-version") or "",
                "name": ws.dc_node.name,
                "id": ws.dc_node.id,
                "with_quorum": bool_text(ws.quorate),
                "mixed_version": bool_text(has_mixed_versions(facts)),
            },
        )
    else:
        etree.SubElement(summary, "current_dc", present="false")
    updated = etree.SubElement(summary, "last_update", time=format_ctime(ws, facts.now))
    if facts.host:
        updated.set("origin", facts.host)
    author = {name: facts.cib.get(f"update-{name}", "") for name in ("user", "client", "origin")}
    etree.SubElement(summary, "last_change", {"time": facts.cib.get("cib-last-written", ""), **author})
    etree.SubElement(summary, "nodes_configured", number=str(len(ws.nodes)))
    etree.SubElement(
        summary,
        "resources_configured",
        number=str(ws.ninstances),
        disabled=str(ws.disabled_resources),
        blocked=str(ws.blocked_resources),
    )


def _add_nodes(facts: Facts, root: etree._Element) -> None:
    ws = facts.ws
    if not ws.nodes:
        return
    nodes = etree.SubElement(root, "nodes")
    for node in ws.nodes:
        if node.name in facts.display.hidden_nodes:
            continue
        attributes = {
            "name": node.name,
            "id": node.id,
            "online": bool_text(node.online),
            "standby": bool_text(node.standby),
            "standby_onfail": bool_text(node.fail_standby),
            "maintenance": bool_text(node.maintenance),
            "pending": bool_text(node.pending),
            "unclean": bool_text(node.unclean),
            "health": {-1: "red", 0: "yellow"}.get(health_class(ws, node), "green"),
        }
        version = feature_set(node)
        if version:
            attributes["feature_set"] = version
        attributes |= {
            "shutdown": bool_text(node.shutdown),
            "expected_up": bool_text(node.expected_up),
            "is_dc": bool_text(node is ws.dc_node),
            "resources_running": str(len(node.running_rsc)),
            "type": "remote" if node.is_pacemaker_remote() else "member",
        }
        if node.is_guest():
            assert node.remote is not None and node.remote.launcher is not None
            attributes["id_as_resource"] = node.remote.launcher.id
        element = etree.SubElement(nodes, "node", attributes)
        if facts.display.by_node:
            for rsc in list_shown(node.running_rsc, facts.display):
                add_primitive(facts, element, rsc, described=True)


def _add_attributes(facts: Facts, root: etree._Element) -> None:
    section = etree.Element("node_attributes")
    for node in facts.ws.nodes:
        shown = shown_attributes(node)
        if not node.online or not shown or node.name in facts.display.hidden_nodes:
            continue
        element = etree.SubElement(section, "node", name=node.name)
        for name, value in shown.items():
            attribute = etree.SubElement(element, "attribute", name=name, value=value)
            expected = expected_value(facts.ws, node, name)
            if expected is not None:
                attribute.set("expected", str(expected))
    if len(section):
        root.append(section)


def _add_histories(facts: Facts, root: etree._Element) -> None:
    ws = facts.ws
    if not nodes_with_state(ws):
        return
    section = etree.SubElement(root, "node_history")
    for node, lines in histories(facts):
        element = etree.SubElement(section, "node", name=node.name)
        for line in lines:
            rsc = line.rsc
            count, last = failcount(ws, node, rsc, effective=False)
            attributes = {
                "id": line.name if rsc.unique else rsc.xml_id(),
                "orphan": "false",
                "migration-threshold": str(rsc.ban_after_failures),
            }
            if count:
                attributes["fail-count"] = str(count)
            if last:
                attributes["last-failure"] = format_ctime(ws, last)
            history = etree.SubElement(element, "resource_history", attributes)
            for entry in line.entries:
                _add_operation(facts, history, entry)


def _add_operation(facts: Facts, parent: etree._Element, entry: Entry) -> None:
    xml = entry.xml
    element = etree.SubElement(
        parent,
        "operation_history",
        {
            "call": xml.get("call-id") or "",
            "task": "probe" if entry.is_probe() else entry.task,
            "rc": str(entry.xml_rc),
            "rc_text": describe_exit_code(entry.xml_rc),
        },
    )
    if entry.interval:
        element.set("interval", f"{entry.interval}ms")
    if entry.last_change > 0:
        element.set("last-rc-change", format_ctime(facts.ws, entry.last_change))
    for name in ("exec-time", "queue-time"):
        if xml.get(name) is not None:
            element.set(name, f"{integer(xml.get(name))}ms")


def _add_failures(facts: Facts, root: etree._Element) -> None:
    entries = shown_failures(facts.ws)
    if not entries:
        return
    section = etree.SubElement(root, "failures")
    for entry in entries:
        xml = entry.xml
        reason = xml.get("exit-reason")
        element = etree.SubElement(
            section,
            "failure",
            {
                "op_key" if xml.get("operation_key") else "id": entry.key,
                "node": xml.get("uname") or "",
                "exitstatus": describe_exit_code(entry.xml_rc),
                "exitreason": "none" if reason is None else reason,
                "exitcode": str(entry.xml_rc),
                "call": xml.get("call-id") or "",
                "status": describe_exec_status(entry.xml_status),
            },
        )
        if entry.last_change > 0:
            element.set("last-rc-change", iso_time(facts.ws, entry.last_change))
            for name, source in (("queued", "queue-time"), ("exec", "exec-time")):
                if xml.get(source) is not None:
                    element.set(name, str(integer(xml.get(source))))
            element.set("interval", str(entry.interval))
            element.set("task", entry.task)


def add_tickets(facts: Facts, root: etree._Element) -> None:
    """Add the `tickets` section to an XML report, unless there are no tickets."""
    tickets = sorted(facts.ws.tickets.values(), key=lambda ticket: ticket.id)
    if not tickets:
        return
    section = etree.SubElement(root, "tickets")
    for ticket in tickets:
        element = etree.SubElement(
            section,
            "ticket",
            id=ticket.id,
            status="granted" if ticket.granted else "revoked",
            standby=bool_text(ticket.standby),
        )
        if ticket.last_granted > -1:
            element.set("last-granted", format_ctime(facts.ws, ticket.last_granted))
        for name, value in ticket.state.items():
            if name not in ("standby", "last-granted", "id"):
                element.set(name, value)


def _add_bans(facts: Facts, root: etree._Element) -> None:
    section = etree.Element("bans")
    for id, rsc, node, score, promoted in bans(facts):
        etree.SubElement(
            section,
            "ban",
            {
                "id": id,
                "resource": rsc.id,
                "node": node.name,
                "weight": str(score),
                "promoted-only": bool_text(promoted),
                "master_only": bool_text(promoted),
            },
        )
    if len(section):
        root.append(section)
