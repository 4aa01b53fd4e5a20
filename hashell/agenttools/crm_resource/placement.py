"""The commands of `crm_resource` that explain a resource's placement: --constraints, --stack and --why."""

from __future__ import annotations

import argparse
import sys
import time
from collections.abc import Iterator

from lxml import etree

from hashell.agenttools.crm_resource.queries import require_resource
from hashell.agenttools.output import Output
from hashell.grammar.editable_cib import Cib
from hashell.model.values.scalars import boolean
from hashell.model.values.scores import score_text
from hashell.overview.crm_mon.xml_resources import bool_text
from hashell.stack.pengine import (
    INF,
    Colocation,
    Node,
    Resource,
    Role,
    WorkingSet,
    health_score,
    parse_role,
    unpack_constraint_section,
)
from hashell.status.dashboard.board_builder import read_status
from hashell.status.listing.outline import Outline


def show_constraints(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    """Write a resource's location and colocation constraints. --stack follows the colocations."""
    status = read_status(cib.root, time.time())
    unpack_constraint_section(status)
    resource = require_resource(status, given.resource)
    if not given.force:
        resource = resource.top()
    tree = _ConstraintTree(recursive=given.command == "stack")
    tree.add_locations(resource)
    tree.add_colocations(resource, set(), dependents=True)
    tree.add_colocations(resource, set(), dependents=False)
    out.print(*str(tree.text).splitlines())
    out.root.append(tree.xml)


class _ConstraintTree:
    """The constraints around a resource, as nested text and as flat XML."""

    def __init__(self, *, recursive: bool) -> None:
        self.text = Outline()
        self.xml = etree.Element("constraints")
        self._recursive = recursive

    def add_locations(self, resource: Resource) -> None:
        start = self.text.begin_optional_list("Locations")
        for location in reversed(resource.location_constraints):
            for entry in location.nodes:
                node, score = entry.node.name, score_text(entry.score)
                self.text.item(f"Node {node} (score={score}, id={location.id}, rsc={resource.id})")
                etree.SubElement(self.xml, "rsc_location", node=node, rsc=resource.id, id=location.id, score=score)
        self.text.end_optional_list(start)

    def add_colocations(self, resource: Resource, seen: set[str], *, dependents: bool) -> None:
        """Add the resources that depend on a resource, or those on which it depends."""
        seen.add(resource.id)
        title = f"colocated with {resource.id}" if dependents else f"{resource.id} is colocated with"
        start = self.text.begin_optional_list(f"Resources {title}")
        for colocation in resource.with_this_colocations if dependents else resource.this_with_colocations:
            other = colocation.dependent if dependents else colocation.primary
            self.xml.append(_build_colocation(colocation))
            if other.id in seen:
                self.text.item(f"{other.id} (id={colocation.id} - loop)")
                continue
            role = ""
            if colocation.primary_role > Role.STARTED:
                role = f"{'needs' if dependents else 'with'} role={Role.TEXT[colocation.primary_role]}, "
            self.text.begin_part(f"{other.id} (score={score_text(colocation.score)}, {role}id={colocation.id})")
            self.add_locations(other)
            if self._recursive:
                self.add_colocations(other, seen, dependents=dependents)
            self.text.end()
        self.text.end_optional_list(start)


def _build_colocation(colocation: Colocation) -> etree._Element:
    element = etree.Element("rsc_colocation", id=colocation.id, rsc=colocation.dependent.id)
    element.set("with-rsc", colocation.primary.id)
    element.set("score", score_text(colocation.score))
    element.set("node-attribute", colocation.node_attribute)
    for name, role in (("rsc-role", colocation.dependent_role), ("with-rsc-role", colocation.primary_role)):
        if role != Role.UNKNOWN:
            element.set(name, Role.TEXT[role])
    return element


def show_reasons(cib: Cib, given: argparse.Namespace, out: Output) -> None:
    """Write whether resources are running, and which of their settings would keep them from it."""
    status = read_status(cib.root, time.time())
    node = status.find_node(given.node) if given.node else None
    resources = [require_resource(status, given.resource)] if given.resource else status.resources
    parent = out.add("reason")
    if not given.resource:
        parent = etree.SubElement(parent, "resources")
    for resource in resources:
        is_running = any(node in (None, active) for part in resource.walk() for active in part.active_nodes)
        place = f" on host {node.name}" if node else ""
        out.print(f"Resource {resource.id} is {'running' if is_running else 'not running'}{place}")
        element = parent
        if not given.resource:
            element = etree.SubElement(parent, "resource", id=resource.id, running=bool_text(is_running))
            element.attrib.update({"host": node.name} if node else {})
        elif node is None:
            element.set("running", bool_text(is_running))
        elif is_running:
            element.set("running_on", node.name)
        check = etree.SubElement(element, "check", id=resource.top().id)
        for name, value, text in _find_obstacles(status, resource, node):
            check.set(name, value)
            out.print(f"'{resource.top().id}' {text}")
        if not is_running and not out.is_xml and sys.stdout.isatty():
            out.print(f"`hashell why {resource.id}` also examines constraints, failures and quorum")


def _find_obstacles(status: WorkingSet, resource: Resource, node: Node | None) -> Iterator[tuple[str, str, str]]:
    """Yield an XML attribute, its value and an explanation for each setting that restricts a resource."""
    role = parse_role(resource.meta.get("target-role"))
    if role == Role.STOPPED:
        yield "remain_stopped", "true", "should remain stopped, because of its target-role"
    if role == Role.UNPROMOTED and resource.top().promotable:
        yield "promotable", "false", "should not be promoted, because of its target-role"
    if boolean(resource.meta.get("is-managed")) is False:
        yield "unmanaged", "true", "is unmanaged, so the cluster neither starts nor stops it"
    if resource.lock_node is not None:
        yield "locked-to", resource.lock_node.name, f"is locked to {resource.lock_node.name} by shutdown-lock"
    is_exempt = boolean(resource.meta.get("allow-unhealthy-nodes"))
    if status.options.get("node-health-strategy", "none") != "none" and not is_exempt:
        scores = [health_score(status, each) for each in ([node] if node else status.nodes)]
        if scores and max(scores) <= -INF:
            yield "unhealthy", "true", "cannot run on unhealthy nodes, because of node-health-strategy"
