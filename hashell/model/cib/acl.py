"""Evaluation of ACLs for reading and changing the CIB (docs/protocols/daemons.md 2.8).

Each permission flags the elements that its XPath selects, and flags accumulate. A check walks from an element to the
root. The first level with a relevant flag decides, and deny takes precedence. Without one, access is denied.
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import copy_tree, nodes_matching
from hashell.model.cib.hidden_parts import Hidden, classify_hidden
from hashell.model.cib.patchset import find_path
from hashell.model.query import CibQuery
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.scalars import is_true

# Users who are exempt from ACLs.
SUPERUSERS = ("root", "hacluster")

_STATE_WORDS = re.compile("status|node|lrm|transient|ticket")

Flags = dict[etree._Element, tuple[str, ...]]


class Step(NamedTuple):
    """One step of a CIB path: a tag, optionally filtered by the attribute `key`. A value of None matches all."""

    tag: str
    key: str = ""
    value: str | None = None


# A path from the CIB root; the empty path is the root itself.
Place = tuple[Step, ...]


def is_enabled(crm_config: etree._Element) -> bool:
    """Return whether the enable-acl property is true, or can become true through a rule."""
    return any(map(is_true, CibQuery(crm_config).options().possible("enable-acl")))


def applies_to(cib: etree._Element, user: str | None) -> bool:
    """Return whether requests from `user` are subject to ACLs."""
    if not user or user in SUPERUSERS:
        return False
    crm_config = cib.find("configuration/crm_config")
    return crm_config is not None and is_enabled(crm_config)


def permissions(cib: etree._Element, user: str, groups: Sequence[str]) -> list[tuple[str, str]]:
    """Return (kind, XPath) for each of the user's permissions, in document order with roles expanded."""
    acls = cib.find("configuration/acls")
    result: list[tuple[str, str]] = []
    if acls is None:
        return result
    for holder in acls.iterchildren(etree.Element):
        name = holder.get("name") or holder.get("id", "")
        if (holder.tag == "acl_target" and name == user) or (holder.tag == "acl_group" and name in groups):
            result.extend(_entries(acls, holder))
    return result


def _entries(acls: etree._Element, holder: etree._Element, *, roles: bool = True) -> list[tuple[str, str]]:
    """Return (kind, XPath) for each ACL permission of a user or group, including those from its roles.

    A reference from one role to another is ignored, because such references could form a cycle.
    """
    result: list[tuple[str, str]] = []
    for child in holder.iterchildren(etree.Element):
        if child.tag == "role" and roles:
            wanted = child.get("id")
            role = next((r for r in acls.iterchildren("acl_role") if r.get("id") == wanted), None)
            if role is not None:
                result.extend(_entries(acls, role, roles=False))
        elif child.tag == "acl_permission" and child.get("kind") in ("read", "write", "deny"):
            result.append((child.get("kind", ""), _expression(child)))
    return result


def _expression(permission: etree._Element) -> str:
    if permission.get("xpath"):
        return permission.get("xpath", "")
    tag = permission.get("object-type") or "*"
    reference, attribute = permission.get("reference"), permission.get("attribute")
    parts = ([f"@id='{reference}'"] if reference else []) + ([f"@{attribute}"] if attribute else [])
    return f"//{tag}" + (f"[{' and '.join(parts)}]" if parts else "")


def _flags(cib: etree._Element, entries: Sequence[tuple[str, str]]) -> Flags:
    flags: Flags = {}
    for kind, expression in entries:
        try:
            matches = nodes_matching(cib, expression)
        except ValueError:
            continue
        for match in matches:
            flags[match] = (*flags.get(match, ()), kind)
    return flags


def _is_allowed(element: etree._Element, mode: str, flags: Flags, fresh: Flags | None = None) -> bool:
    node: etree._Element | None = element
    while node is not None:
        own = flags.get(node, ())
        if "deny" in own:
            return False
        if "write" in own or mode in own or (mode == "create" and fresh is not None and node in fresh):
            return True
        node = node.getparent()
    return False


def filter_readable(cib: etree._Element, user: str, groups: Sequence[str]) -> etree._Element | None:
    """Return a copy of the CIB reduced to the parts that the user may read, or None if there are none.

    An unreadable element stays, with only its id, if it contains a readable one.
    """
    copy = copy_tree(cib)
    flags = _flags(copy, permissions(cib, user, groups))
    for element in [e for e, own in flags.items() if "deny" in own]:
        parent = element.getparent()
        if not _purge(element, flags) and parent is not None:
            parent.remove(element)
    return copy if _purge(copy, flags) else None


def find_hidden(cib: etree._Element, visible: etree._Element, user: str, groups: Sequence[str]) -> Hidden:
    """Return how much of the CIB is missing from `visible`, the part that the user may read."""
    flags = _flags(cib, permissions(cib, user, groups))
    tops = [cib, *(element for element, own in flags.items() if "deny" in own)]
    unreadable = (top for top in tops if not _is_allowed(top, "read", flags))
    below = (element for top in unreadable for element in top.iter(etree.Element))
    return classify_hidden((element for element in below if not _is_allowed(element, "read", flags)), cib, visible)


def estimate_hidden(visible: etree._Element, user: str, groups: Sequence[str]) -> Hidden:
    """Return how much a CIB may lack that came from Pacemaker or an older release, which do not report that."""
    if not user or user in SUPERUSERS or not may_be_filtered(visible, user, groups):
        return Hidden.NOTHING
    denied = [xpath for kind, xpath in permissions(visible, user, groups) if kind == "deny"]
    if "epoch" not in visible.attrib or visible.find("status//lrm_rsc_op") is None or not denied:
        return Hidden.STATE
    return Hidden.STATE if any(map(_STATE_WORDS.search, denied)) else Hidden.SETTINGS


def may_read_all(cib: etree._Element, user: str, groups: Sequence[str]) -> bool:
    """Return whether the user may read the entire CIB."""
    flags = _flags(cib, permissions(cib, user, groups))
    return _is_allowed(cib, "read", flags) and not any("deny" in own for own in flags.values())


def may_be_filtered(visible: etree._Element, user: str, groups: Sequence[str]) -> bool:
    """Return whether ACLs may have hidden part of the CIB copy that a user has read.

    The copy does not show where elements were removed, so the answer is conservative. It is True if the user has any
    deny permission, or if the ACL settings themselves are not fully visible.
    """
    if visible.find("configuration/crm_config") is None:
        return True
    if not applies_to(visible, user):
        return False
    kinds = {kind for kind, _ in permissions(visible, user, groups)}
    assigned, defined = (
        {each.get("id") for each in visible.iterfind(f"configuration/acls/{path}")} for path in ("*/role", "acl_role")
    )
    return not kinds or "deny" in kinds or not assigned <= defined


def _purge(element: etree._Element, flags: Flags) -> bool:
    """Remove the parts of an element that ACLs hide from the user, and return whether anything remains."""
    own = flags.get(element, ())
    if own and "deny" not in own:
        return True
    kept = False
    for child in list(element):
        if isinstance(child.tag, str) and _purge(child, flags):
            kept = True
        else:
            element.remove(child)
    if kept:
        for name in [n for n in element.attrib if n != "id"]:
            del element.attrib[name]
    return kept


def may_change(
    old: etree._Element, new: etree._Element, found: Sequence[etree._Element], user: str, groups: Sequence[str]
) -> bool:
    """Return whether ACLs allow a user to make all the changes in a CIB patchset.

    Permissions come from the CIB before the change, so that a request cannot grant the permission that it needs.
    """
    entries = permissions(old, user, groups)
    old_flags, new_flags = _flags(old, entries), _flags(new, entries)
    for change in found:
        operation, path = change.get("operation", ""), change.get("path", "")
        if operation == "delete":
            target = find_path(old, path)
            if target is not None and not _is_allowed(target, "write", old_flags):
                return False
        elif operation == "create":
            position = change.get("position", "")
            parent = find_path(new, path)
            if parent is None or not position.isdigit() or int(position) >= len(parent):
                return False
            if not _may_create(parent[int(position)], new_flags):
                return False
        else:
            target = find_path(new, path)
            if target is None or not _is_allowed(target, "write", new_flags):
                return False
            # A permission may match on the changed attribute, so renaming an element must not gain access to it.
            former = find_path(old, path)
            if former is not None and not _is_allowed(former, "write", old_flags):
                return False
    return True


def _may_create(element: etree._Element, flags: Flags) -> bool:
    if not isinstance(element.tag, str):
        return True
    scaffolding = set(element.attrib) <= {"id"} and not any(a.tag == "acls" for a in element.iterancestors())
    if (not scaffolding or "deny" in flags.get(element, ())) and not _is_allowed(element, "write", flags):
        return False
    return all(_may_create(child, flags) for child in element)


def may_write(cib: etree._Element, user: str, groups: Sequence[str], place: Place) -> bool:
    """Return whether ACLs let the user write the elements at a CIB path, whether or not they exist yet.

    A daemon needs this check before it makes a change on a user's behalf, because the daemon itself is not subject to
    ACLs. If the path matches several elements, all of them must be writable.
    """
    copy = copy_tree(cib)
    found = [copy]
    for step in place:
        found = [child for parent in found for child in _step(parent, step)]
    flags = _flags(copy, permissions(cib, user, groups))
    return all(_is_allowed(element, "write", flags) for element in found)


def _step(parent: etree._Element, step: Step) -> list[etree._Element]:
    wanted = step.value
    same = str.lower if step.key == "uname" else str
    here = [
        child
        for child in parent.iterchildren(step.tag)
        if not step.key or wanted is None or same(child.get(step.key, "")) == same(wanted)
    ]
    if here:
        return here
    made = etree.SubElement(parent, step.tag)
    if step.key and wanted is not None:
        made.set(step.key, replace_invalid_xml(wanted))
    return [made]
