"""Rendering of a complete status report in each output format."""

from __future__ import annotations

import json
import time
from collections.abc import Callable, Sequence
from typing import Any

from lxml import etree

from hashell.lightclass import replace
from hashell.model.cib.document import attributes
from hashell.model.cib.hidden_parts import Hidden, read_hidden, require_visible
from hashell.model.text.xml_format import pretty
from hashell.overview.crm_mon.facts import Facts
from hashell.overview.crm_mon.fencing import write_fencing
from hashell.overview.crm_mon.sections import write_bans, write_operations, write_tickets
from hashell.overview.crm_mon.summary import write_summary
from hashell.overview.crm_mon.xml_report import report_xml
from hashell.status.dashboard.board import NOT_SEEN, Board
from hashell.status.dashboard.board_builder import build_board, read_status
from hashell.status.dashboard.notices import merge_by_urgency, notices_of
from hashell.status.dashboard.pending_starts import is_probing
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.listing.display import Display
from hashell.status.listing.failures import shown_failures, write_failcounts, write_failed_actions
from hashell.status.listing.html import HtmlOutline
from hashell.status.listing.node_attributes import write_attributes
from hashell.status.listing.node_list import write_nodes
from hashell.status.listing.outline import Outline
from hashell.status.listing.resource_list import write_resources

_MAX_HEADLINES = 3
# Elements that occur once and become objects. All others become lists, even with a single entry.
_JSON_SINGLE = frozenset(
    {
        "summary",
        "stack",
        "current_dc",
        "last_update",
        "last_change",
        "nodes_configured",
        "resources_configured",
        "cluster_options",
        "status",
    }
)
#: Elements that only hold a list.
_JSON_LISTS = frozenset(
    {"nodes", "resources", "node_attributes", "node_history", "failures", "fence_history", "tickets", "bans"}
)
_JSON_TEXTS = frozenset({"name", "id", "version", "value", "time", "exitreason", "origin", "resource"})


def status_report(facts: Facts, form: str) -> str:
    """Render the status report. `form` is text, html, xml or json.

    If ACLs hide part of the state, the text has only what is certain, and the other forms raise HashellError.
    """
    if form == "text" and read_hidden(facts.cib) is Hidden.STATE:
        return _list_visible_state(facts.board())
    require_visible(facts.cib, "the cluster's status")
    if form == "text":
        return str(_write_report(facts, Outline()))
    if form == "html":
        return str(_write_report(facts, HtmlOutline()))
    root = report_xml(facts)
    return pretty(root) if form == "xml" else json.dumps(report_json(root), indent=2, ensure_ascii=False) + "\n"


def _list_visible_state(board: Board) -> str:
    """Render the states of nodes and resources, in which whatever looks absent is unknown."""
    out = Outline()
    out.begin("Node List")
    for node in board.nodes:
        out.item(f"Node {node.name}: {node.state}")
    out.end()
    out.blank()
    out.begin("Resources")
    for view in board.resources:
        if not view.depth or view.kind == "primitive":
            out.item(f"{view.id}: {view.state} {' '.join(view.nodes)}".rstrip())
    out.end()
    return str(out)


def full_report(facts: Facts, form: str, directed: Callable[[str], str] = str) -> str:
    """Render the crm_mon-style status report, extended with the problems and notices that hashell detects.

    Only text and JSON output have these additions, because Pacemaker's XML schema has no place for them. Each added
    message is passed through the callback `directed`, so that the caller can adapt the commands that the message
    suggests.
    """
    if form in ("xml", "html") or read_hidden(facts.cib) is Hidden.STATE:
        return status_report(facts, form).rstrip("\n")
    board = facts.board()
    unknown = {view.key: "being probed" for view in board.resources if view.next_action == "probe"}
    unknown |= {view.key: NOT_SEEN for view in board.resources if view.unseen}
    unknown |= {view.key: "hidden by ACLs" for view in board.resources if view.hidden_by_acl}
    facts.display = replace(facts.display, unknown=unknown, is_probing=is_probing(board, facts.cib))
    worst_first, noticed = problems_of(board), notices_of(board)
    problems, notices = ([directed(each.text) for each in found] for found in (worst_first, noticed))
    if form == "json":
        told = {"problems": problems, "notices": notices, "replicas": board.describe_replicas()}
        return json.dumps({**report_json(report_xml(facts)), **told}, indent=2, ensure_ascii=False)
    # What the cluster is about to do by itself comes first, because it may make any action unnecessary.
    urgent = [each for each in noticed if each.has_countdown]
    urgent += merge_by_urgency(worst_first, (each for each in noticed if each.strands))
    lines = [*map(directed, _list_headlines(facts, urgent)), status_report(facts, form).rstrip("\n")]
    replicas = sorted(f"{r.id} on {r.nodes[0]}: {r.replication}" for r in board.resources if r.replication)
    for heading, found in (("Replicas:", replicas), ("Needs Attention:", problems), ("Notices:", notices)):
        lines += ["", heading, *(f"  * {each}" for each in found)] if found else []
    return "\n".join([*lines, ""])


def _list_headlines(facts: Facts, problems: Sequence[Problem]) -> list[str]:
    """Return the most urgent problems, without advice, as lines to print above the cluster summary.

    Return no lines if the report shows stale data.
    """
    if not problems or facts.stale or not facts.display.headers or "summary" in facts.display.omitted:
        return []
    lines = [f"{'Notice' if each.notice else 'Problem'}: {each.what}" for each in problems[:_MAX_HEADLINES]]
    if more := len(problems) - len(lines):
        lines.append(f"({more} more below)")
    return [*lines, ""]


def list_of_resources(cib: etree._Element) -> str:
    """Render only the `Full List of Resources` section."""
    if read_hidden(cib) is Hidden.STATE:
        return _list_visible_state(build_board(cib)).rstrip("\n")
    out = Outline()
    out.begin("Full List of Resources")
    write_resources(read_status(cib, time.time()), out, Display(lost=True))
    return str(out).rstrip("\n")


def _write_report(facts: Facts, out: Outline) -> Outline:
    ws, display = facts.ws, facts.display
    if facts.stale:
        out.begin("STALE")
        out.item(facts.stale, css="warning")
        out.end()
        out.blank()
    if "summary" not in display.omitted or ws.dc_node is None:
        write_summary(facts, out)
    if "nodes" not in display.omitted:
        write_nodes(ws, out, display, facts.beside.voters)
    if "resources" not in display.omitted:
        _write_resource_list(facts, out)
    if display.attributes:
        write_attributes(ws, out, display)
    if display.operations:
        write_operations(facts, out)
    elif display.failcounts:
        write_failcounts(ws, out, display)
    if "failures" not in display.omitted and shown_failures(ws):
        out.blank()
        write_failed_actions(ws, out, detail=display.detail)
    write_fencing(facts, out)
    if display.tickets:
        write_tickets(facts, out)
    if display.bans:
        write_bans(facts, out)
    return out


def _write_resource_list(facts: Facts, out: Outline) -> None:
    display: Display = facts.display
    if display.by_node and not display.inactive:
        return
    out.blank()
    out.begin(
        "Inactive Resources"
        if display.by_node
        else "Full List of Resources"
        if display.inactive
        else "Active Resources"
    )
    write_resources(facts.ws, out, display)
    out.end()


def report_json(element: etree._Element) -> dict[str, Any]:
    """Convert an element of crm_mon's XML output to a JSON object.

    Numeric and boolean attributes become JSON numbers and booleans. Free-text attributes remain strings.
    """
    out: dict[str, Any] = {name: _json_value(name, value) for name, value in attributes(element).items()}
    for child in element:
        tag = str(child.tag)
        if tag in _JSON_LISTS and element.tag == "pacemaker-result":
            out[tag] = [{"kind": str(entry.tag), **report_json(entry)} for entry in child]
        elif tag in _JSON_SINGLE:
            out[tag] = report_json(child)
        elif element.tag in ("group", "clone", "bundle", "replica"):
            out.setdefault("members", []).append({"kind": tag, **report_json(child)})
        else:
            out.setdefault(f"{tag}s", []).append(report_json(child))
    return out


def _json_value(name: str, value: str) -> str | int | bool:
    if name in _JSON_TEXTS:
        return value
    if value in ("true", "false"):
        return value == "true"
    return int(value) if value.isascii() and value.lstrip("-").isdigit() and len(value) < 16 else value
