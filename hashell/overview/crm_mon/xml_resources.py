"""The resources of a status report as XML elements."""

from __future__ import annotations

from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.query.agent import read_agent
from hashell.model.secrets import mask_attribute
from hashell.stack.pengine import Role, Variant, is_active, is_disabled
from hashell.status.listing.resource_line import is_lost, list_shown, pending_word, shown_role
from hashell.status.listing.resource_list import configured_role_text, is_wanted

if TYPE_CHECKING:
    from hashell.overview.crm_mon.facts import Facts
    from hashell.stack.pengine import Resource


def bool_text(flag: bool) -> str:
    return "true" if flag else "false"


def add_resources(facts: Facts, root: etree._Element) -> None:
    """Add the `resources` section to the XML status report.

    If the report groups resources by node, this section lists only those that are not fully active.
    """
    resources = etree.Element("resources")
    for rsc in facts.ws.resources:
        if is_wanted(rsc, facts.display, brief=False):
            add_resource(facts, resources, rsc)
    if len(resources) or facts.display.hidden_resources:
        root.append(resources)


def add_resource(facts: Facts, parent: etree._Element, rsc: Resource) -> None:
    if rsc.variant == Variant.GROUP:
        _add_group(facts, parent, rsc)
    elif rsc.variant == Variant.CLONE:
        _add_clone(facts, parent, rsc)
    elif rsc.variant == Variant.BUNDLE:
        _add_bundle(facts, parent, rsc)
    else:
        add_primitive(facts, parent, rsc)


def _describe(facts: Facts, element: etree._Element, rsc: Resource, always: bool = False) -> None:
    description = mask_attribute(rsc.xml, "description")
    if description and (always or facts.display.detail or facts.display.description):
        element.set("description", description)


def _add_group(facts: Facts, parent: etree._Element, rsc: Resource) -> None:
    members = list_shown(rsc.children, facts.display)
    element = etree.SubElement(
        parent,
        "group",
        {
            "id": rsc.id,
            "number_resources": str(len(members)),
            "maintenance": bool_text(rsc.maintenance),
            "managed": bool_text(rsc.managed),
            "disabled": bool_text(is_disabled(rsc)),
        },
    )
    _describe(facts, element, rsc)
    for child in members:
        add_resource(facts, element, child)


def _add_clone(facts: Facts, parent: etree._Element, rsc: Resource) -> None:
    element = etree.SubElement(
        parent,
        "clone",
        {
            "id": rsc.id,
            "multi_state": bool_text(rsc.promotable),
            "unique": bool_text(rsc.unique),
            "maintenance": bool_text(rsc.maintenance),
            "managed": bool_text(rsc.managed),
            "disabled": bool_text(is_disabled(rsc)),
            "failed": bool_text(rsc.failed),
            "failure_ignored": bool_text(rsc.ignore_failure),
        },
    )
    target = configured_role_text(rsc)
    if target:
        element.set("target_role", target)
    _describe(facts, element, rsc)
    for child in list_shown(rsc.children, facts.display):
        add_resource(facts, element, child)


def _add_bundle(facts: Facts, parent: etree._Element, rsc: Resource) -> None:
    data = rsc.bundle
    kind = next((str(child.tag) for child in rsc.xml if child.tag in ("docker", "podman", "rkt")), "unknown")
    element = etree.SubElement(
        parent,
        "bundle",
        {
            "id": rsc.id,
            "type": kind,
            "image": data.image or "",
            "unique": bool_text(rsc.unique),
            "maintenance": bool_text(rsc.maintenance),
            "managed": bool_text(rsc.managed),
            "failed": bool_text(rsc.failed),
        },
    )
    _describe(facts, element, rsc)
    for replica in data.replicas:
        if parts := list_shown((replica.ip, replica.child, replica.container, replica.remote), facts.display):
            inner = etree.SubElement(element, "replica", id=str(replica.offset))
            for part in parts:
                add_resource(facts, inner, part)


def add_primitive(facts: Facts, parent: etree._Element, rsc: Resource, described: bool = False) -> None:
    lost = facts.display.lost and is_lost(rsc)
    role = "Lost" if lost else "Unknown" if rsc.id in facts.display.unknown else ""
    role = role or pending_word(rsc) or Role.TEXT[shown_role(rsc)]
    attributes = {"id": rsc.display_id(), "resource_agent": read_agent(rsc.xml).spec, "role": role}
    target = rsc.meta.get("target-role")
    if target:
        attributes["target_role"] = target
    attributes |= {
        "active": bool_text(is_active(rsc) and not lost),
        "orphaned": bool_text(rsc.removed),
        "blocked": bool_text(rsc.blocked),
        "maintenance": bool_text(rsc.maintenance),
        "managed": bool_text(rsc.managed),
        "failed": bool_text(rsc.failed),
        "failure_ignored": bool_text(rsc.ignore_failure),
        "nodes_running_on": str(len(rsc.active_nodes)),
    }
    if rsc.pending_action == "monitor":
        attributes["pending"] = "Monitoring"
    element = etree.SubElement(parent, "resource", attributes)
    if rsc.lock_node is not None:
        element.set("locked_to", rsc.lock_node.name)
    _describe(facts, element, rsc, described)
    for node in rsc.active_nodes:
        etree.SubElement(element, "node", name=node.name, id=node.id, cached=bool_text(node.online))
