"""Deletion, renaming and reordering of configuration objects, and editing of group members."""

from __future__ import annotations

import re

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.edit.constraint_references import merge_references, remove_references, replace_references
from hashell.grammar.edit.group_warnings import warn_of_lost_settings
from hashell.grammar.editable_cib import Cib, object_error, object_id
from hashell.grammar.syntax_tree import CONSTRAINTS, CONTAINERS, detach, keyword_of

_OPTIONAL_SECTIONS = ("rsc_defaults", "op_defaults", "acls", "alerts")


# -- order -------------------------------------------------------------------------------------------------------


def keep_order(cib: Cib, before: Element) -> None:
    """Restore the order that sections and objects had in an earlier CIB, with new ones last.

    This is needed after editing the configuration as text, because the text lists objects in sorted order. The
    scheduler uses the order of resources in the CIB to break ties, so a different order could move resources.
    """
    old = before.find("configuration")
    if old is None:
        return
    _sort_like(cib.configuration, old)
    for section in cib.configuration:
        earlier = old.find(section.tag) if isinstance(section.tag, str) else None
        if earlier is not None and section.tag != "fencing-topology":
            _sort_like(section, earlier)


def _sort_like(parent: Element, earlier: Element) -> None:
    """Reorder an element's children to match an earlier version of it, unless it contains XML comments.

    Sorting would displace the comments.
    """
    if any(not isinstance(child.tag, str) for child in parent):
        return
    places = {(child.tag, child.get("id")): place for place, child in enumerate(earlier)}
    wanted = sorted(parent, key=lambda child: places.get((child.tag, child.get("id")), len(places)))
    if wanted != list(parent):
        parent[:] = wanted


# -- delete ------------------------------------------------------------------------------------------------------


def delete(cib: Cib, names: list[str]) -> None:
    """Delete configuration objects and the references to them. Raises HashellError before making any change."""
    with warn_of_lost_settings(cib, [cib.get(name) for name in names], ignored=set(names)):
        for name in names:
            element = cib.find(name)
            if element is not None:
                _delete(cib, element)
    for section in list(cib.configuration):
        if section.tag in _OPTIONAL_SECTIONS and not len(section):
            detach(section)


def _delete(cib: Cib, element: Element) -> None:
    if element.tag == "template":
        ident = element.get("id", "")
        for user in [e for e in cib.objects() if e.get("template") == ident]:
            if user.getparent() is not None:
                _delete(cib, user)
    container = cib.container_of(element)
    if container is not None and [c for c in container if c.tag in ("primitive", "group")] == [element]:
        cib.note(f"also deleted {keyword_of(container)} {container.get('id')}, which has no other member")
        _delete(cib, container)  # first, so that its constraints pass to the member and are handled with it
    heir = ""
    if element.tag in CONTAINERS:
        members = [c for c in element if c.tag in ("primitive", "group")]
        heir = members[0].get("id", "") if members else ""
        for child in members:
            cib.section("resources").append(child)
    name = object_id(element)
    detach(element)
    if element.tag == "node":
        return
    _drop_from_tags(cib, name)
    _drop_from_constraints(cib, name, heir)


def _drop_from_tags(cib: Cib, name: str) -> None:
    for tag in cib.configuration.findall("tags/tag"):
        for ref in tag.findall("obj_ref"):
            if ref.get("id") == name:
                tag.remove(ref)
                if not tag.findall("obj_ref"):
                    cib.note(f"also deleted tag {tag.get('id')}, which has no other member")
                    _delete(cib, tag)


def _drop_from_constraints(cib: Cib, name: str, heir: str) -> None:
    for constraint in list(cib.section("constraints")):
        if constraint.tag not in CONSTRAINTS:
            continue
        before = etree.tostring(constraint)
        what = f"{keyword_of(constraint)} {constraint.get('id')}"
        if not _drop_from_constraint(constraint, name, heir):
            cib.note(f"also deleted {what}, which refers to {name}")
            _delete(cib, constraint)
        elif etree.tostring(constraint) != before:
            cib.note(f"{what} now refers to {heir} instead of {name}" if heir else f"removed {name} from {what}")


def _drop_from_constraint(constraint: Element, name: str, heir: str) -> bool:
    """Remove or replace a resource in a constraint, and return whether the constraint still has an effect.

    `heir` is the id of the replacement resource, or "" for none.
    """
    if heir:
        return not replace_references(constraint, name, heir) or merge_references(constraint, heir)
    return remove_references(constraint, name)


# -- rename ------------------------------------------------------------------------------------------------------


def rename(cib: Cib, old: str, new: str) -> None:
    """Change an object's id and update the references in constraints, tags, fencing levels and ACLs."""
    element = cib.get(old)
    if not re.fullmatch(r"[A-Za-z_][A-Za-z0-9_.-]*", new):
        raise object_error(f"'{new}' is not a valid object id", "ids begin with a letter or _")
    if cib.find(new) is not None or new in cib.ids():
        raise object_error(f"{new}: id is already in use", "choose another id")
    if element.tag in ("node", "fencing-topology"):
        raise object_error(f"{old}: a {keyword_of(element)} cannot be renamed", "")
    element.set("id", new)
    for inner in cib.configuration.iter(etree.Element):
        if inner.tag in CONSTRAINTS:
            replace_references(inner, old, new)
        elif inner.tag in ("obj_ref", "role", "role_ref") and inner.get("id") == old:
            inner.set("id", new)
        elif inner.tag == "primitive" and inner.get("template") == old:
            inner.set("template", new)
        elif inner.tag == "fencing-level":
            devices = inner.get("devices", "").split(",")
            inner.set("devices", ",".join(new if d == old else d for d in devices))
        elif inner.tag == "acl_permission":
            _rename_in_permission(inner, old, new)


def _rename_in_permission(permission: Element, old: str, new: str) -> None:
    """Replace a renamed id in the reference and XPath of an ACL permission."""
    if permission.get("reference") == old:
        permission.set("reference", new)
    if path := permission.get("xpath"):
        for quote in "'\"":
            path = path.replace(f"@id={quote}{old}{quote}", f"@id={quote}{new}{quote}")
        permission.set("xpath", path)


# -- groups ------------------------------------------------------------------------------------------------------


def modgroup(cib: Cib, name: str, verb: str, member: str, where: str = "", anchor: str = "") -> None:
    """Add a primitive to a group, optionally before or after another member, or remove one from it."""
    group = cib.find(name)
    if group is None:
        raise object_error(f"modgroup: group {name} does not exist")
    if group.tag != "group":
        raise object_error(f"modgroup: element {name} is not a group")
    members = [c.get("id", "") for c in group if c.tag == "primitive"]
    if verb == "remove":
        if member not in members:
            raise object_error(f"modgroup: {member} is not member of {name}", f"its members: {' '.join(members)}")
        if len(members) == 1:
            raise object_error(f"modgroup: {member} is the last member of {name}", f"use `delete {name}`")
        with warn_of_lost_settings(cib, [group]):
            cib.section("resources").append(cib.get(member))
        return
    if verb != "add":
        raise object_error(f"modgroup: expected add|remove (found {verb})")
    child = cib.get(member)
    if child.tag != "primitive":
        raise object_error(f"modgroup: {member} is not a primitive")
    holder = cib.container_of(child)
    if holder is not None:
        raise object_error(f"modgroup: {member} is already in {holder.tag}:{holder.get('id')}")
    if where not in ("", "after", "before"):
        raise object_error(f"modgroup: expected after|before (found {where})")
    target = anchor or members[-1]
    if target not in members:
        raise object_error(f"modgroup: {target} is not member of {name}", f"its members: {' '.join(members)}")
    place = cib.get(target)
    index = list(group).index(place) + (0 if where == "before" else 1)
    group.insert(index, child)


def erase(cib: Cib, nodes: bool = False) -> None:
    """Delete the whole configuration except the nodes, or only the nodes if `nodes` is set."""
    for section in list(cib.configuration):
        if not isinstance(section.tag, str) or (section.tag == "nodes") != nodes:
            continue
        if section.tag in ("crm_config", "nodes", "resources", "constraints"):
            for child in list(section):
                section.remove(child)
        else:
            cib.configuration.remove(section)
