"""The sections, nodes and resources that `crm_mon` and `status` show."""

from __future__ import annotations

import argparse
from collections.abc import Callable, Iterable
from typing import Any

from lxml import etree

from hashell.client.diagnostics import CommandFailed
from hashell.grammar.syntax_tree import detach
from hashell.lightclass import replace
from hashell.model.cib.document import nodes_matching
from hashell.model.cib.hidden_parts import require_visible
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.release import PACEMAKER_VERSION
from hashell.model.text.xml_format import pretty, xpath_literal
from hashell.model.values.ids import base_name
from hashell.overview.crm_mon.facts import Facts
from hashell.overview.crm_mon.report import status_report
from hashell.overview.crm_mon.xml_report import report_xml
from hashell.stack.pengine import Entry, Resource, Variant
from hashell.status.listing.display import Display
from hashell.status.listing.failures import split_operation_key

_SUMMARY = ("stack", "dc", "times", "counts", "maint-mode")
_FENCING = {"fencing-failed": "failed", "fencing-pending": "pending", "fencing-succeeded": "success"}
_ON_BY_DEFAULT = (*_SUMMARY, "nodes", "resources", "failures")
_OPTIONAL = ("attributes", "bans", "failcounts", "operations", "tickets")
_NAMED = (*_ON_BY_DEFAULT, *_OPTIONAL, *_FENCING)
#: Only XML has the section `options`, so it cannot be selected by name.
_GROUPS = {"all": (*_NAMED, "options"), "summary": _SUMMARY, "fencing": tuple(_FENCING)}
_SECTIONS = ("none", *_GROUPS, *_NAMED)
#: The XML elements of each section.
_ELEMENTS = {
    "stack": ("summary/stack",),
    "dc": ("summary/current_dc[@present='true']",),
    "times": ("summary/last_update", "summary/last_change"),
    "counts": ("summary/nodes_configured", "summary/resources_configured"),
    "options": ("summary/cluster_options",),
    "nodes": ("nodes",),
    "resources": ("resources",),
    "failures": ("failures",),
    "attributes": ("node_attributes",),
    "bans": ("bans",),
    "tickets": ("tickets",),
    "operations": (".//operation_history",),
}


def add_filter_options(add: Callable[..., object]) -> None:
    """Register the options of `filtered_report` through `add`, which adds an option that takes a value."""
    names = f"these comma-separated status sections: {', '.join(_SECTIONS)}"
    add("-I", "--include", text=f"show {names}", dest="sections", action="append", type=lambda word: (True, word))
    add("-U", "--exclude", text=f"hide {names}", dest="sections", action="append", type=lambda word: (False, word))
    add("--node", text="show only this node, or the nodes with this tag")
    add("--resource", text="show only this resource, or the resources with this tag")


def filtered_report(facts: Facts, given: argparse.Namespace, form: str) -> str:
    """Render the part of the status that the options select. With `--as-xml`, the root element is the legacy one."""
    _narrow(facts, given.node, given.resource)
    if form != "xml":
        text = status_report(facts, form)
        if given.sections or given.node:  # an omitted section leaves its separator behind
            text = text.lstrip("\n").replace("\n\n\n", "\n\n")
        return text
    require_visible(facts.cib, "the cluster's status")
    report = report_xml(facts)
    _remove_omitted_sections(report, facts.display)
    if not given.as_xml:
        return pretty(report)
    legacy = etree.Element("crm_mon", version=PACEMAKER_VERSION)
    legacy.extend([section for section in report if section.tag != "status"])
    return pretty(legacy)


def select_sections(display: Display, choices: Iterable[tuple[bool, str]]) -> Display:
    """Return the display settings that result from crm_mon's --include and --exclude options, in order.

    Raises HashellError for an unsupported section.
    """
    shown = dict.fromkeys((*_ON_BY_DEFAULT, "options"), True) | {name: getattr(display, name) for name in _OPTIONAL}
    shown |= dict.fromkeys(_FENCING, display.fencing_level > 0) | {"fencing-succeeded": display.fencing_level > 1}
    for include, names in choices:
        for name in names.split(","):
            if name not in _SECTIONS:
                message = f"unsupported section '{name}': expected {', '.join(_SECTIONS)}"
                raise HashellError(CommandFailed(message=message, reason="invalid-value"), exit_code=ExitCode.USAGE)
            if name == "none":
                shown = dict.fromkeys(shown, not include)
            else:
                shown |= dict.fromkeys(_GROUPS.get(name, (name,)), include)
    shown["summary"] = any(shown[name] for name in _SUMMARY)
    level = max(display.fencing_level, 2 if shown["fencing-succeeded"] else 1)
    optional: dict[str, Any] = {name: shown[name] for name in _OPTIONAL}
    return replace(display, omitted=tuple(name for name in shown if not shown[name]), fencing_level=level, **optional)


def _remove_omitted_sections(report: etree._Element, display: Display) -> None:
    """Remove the sections that are not selected from an XML status report."""
    paths = [path for name in display.omitted for path in _ELEMENTS.get(name, ())]
    if not display.operations and not display.failcounts:
        paths.append("node_history")
    for path in paths:
        for element in report.findall(path):
            detach(element)


def _narrow(facts: Facts, node: str | None, resource: str | None) -> None:
    """Limit a report to its fencing sections, and to a node and a resource, each of which may be a tag."""
    states = [state for name, state in _FENCING.items() if name not in facts.display.omitted]
    events = [event for event in facts.beside.fencing if event.state in states]
    if resource not in (None, "*"):
        _keep_resources(facts, _expand_tag(facts.cib, str(resource)))
    if node not in (None, "*"):
        wanted = _expand_tag(facts.cib, str(node))
        names = {each.name for each in facts.ws.nodes if each.id in wanted or each.name.lower() == str(node).lower()}
        events = [event for event in events if event.target in names]
        _keep_nodes(facts, names)
    facts.beside = replace(facts.beside, fencing=tuple(events))


def _expand_tag(cib: etree._Element, name: str) -> set[str]:
    members = nodes_matching(cib, f"/cib/configuration/tags/tag[@id={xpath_literal(name)}]/obj_ref")
    return {member.get("id", "") for member in members} or {name}


def _list_parts(resource: Resource) -> list[Resource]:
    """Return a resource and everything in it, including the primitives in a bundle's containers."""
    parts = list(resource.walk())
    if resource.variant == Variant.BUNDLE:
        parts += [replica.child for replica in resource.bundle.replicas if replica.child is not None]
    return parts


def _keep_resources(facts: Facts, names: set[str]) -> None:
    """Hide all resources but the named ones, their members and their parents."""
    ws = facts.ws
    everything = [part for top in ws.resources for part in _list_parts(top)]
    named = [each for each in everything if each.id in names or each.display_id() in names]
    members = {part.id for each in named for part in _list_parts(each)}
    hidden = frozenset(each.id for each in everything if members.isdisjoint(part.id for part in _list_parts(each)))
    facts.display = replace(facts.display, hidden_resources=hidden)
    # Pacemaker selects each of the following sections by a rule of its own.
    related = [each if each.top().variant == Variant.GROUP else each.top(include_bundle=True) for each in named]
    recorded = {name for each in related for part in _list_parts(each) for name in (part.id, base_name(part.id))}
    for history in ws.cib.findall("status//lrm_resource"):
        if history.get("id") not in recorded:
            detach(history)
    ws.location_constraints[:] = [each for each in ws.location_constraints if each.rsc.id in members]
    _keep_failures(facts, lambda entry: split_operation_key(entry)[0] in names)


def _keep_failures(facts: Facts, is_wanted: Callable[[Entry], bool]) -> None:
    # A masked probe is never listed, but explains why a resource is stopped.
    entries = map(Entry, facts.ws.failed)
    facts.ws.failed[:] = [entry.xml for entry in entries if entry.is_masked_probe() or is_wanted(entry)]


def _keep_nodes(facts: Facts, names: set[str]) -> None:
    """Hide all nodes but the named ones, and the resources that are active only on hidden nodes."""
    ws = facts.ws
    hidden = set(facts.display.hidden_resources)
    for top in ws.resources:
        for part in (top, *(top.children if top.variant == Variant.CLONE else ())):
            if _is_elsewhere(part, names):
                hidden.add(part.id)
        for replica in top.bundle.replicas if top.variant == Variant.BUNDLE else ():
            if _is_elsewhere(replica.container, names):
                hidden.update(
                    part.id for part in (replica.ip, replica.child, replica.container, replica.remote) if part
                )
    others = frozenset(node.name for node in ws.nodes) - names
    facts.display = replace(facts.display, hidden_nodes=others, hidden_resources=frozenset(hidden))
    for state in ws.cib.findall("status/node_state"):
        if state.get("uname") not in names:
            detach(state)
    _keep_failures(facts, lambda entry: entry.xml.get("uname") in names)


def _is_elsewhere(resource: Resource, names: set[str]) -> bool:
    return bool(resource.active_nodes) and names.isdisjoint(node.name for node in resource.active_nodes)
