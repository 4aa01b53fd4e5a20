"""Resolution of the resources, templates, tags and sets that constraints refer to.

See docs/protocols/scheduler-model.md 14.1.
"""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from lxml import etree

from hashell.lightclass import dataclass
from hashell.stack.pengine.diagnostics import constraint_error
from hashell.stack.pengine.enums import Role, parse_role
from hashell.stack.pengine.unpack.resources.lookup import dereference, find_resource

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet


@dataclass(frozen=True)
class Side:
    """The XML attribute names for one of the two resources in a constraint without resource sets."""

    attribute: str  #: rsc, with-rsc, first, then
    modifier: str  #: the role or action attribute that belongs to it
    set_modifier: str  #: its name in a set


def find_constraint_resource(ws: WorkingSet, id: str | None) -> Resource | None:
    """Return the resource that a constraint refers to by id, or None.

    A clone instance such as `web:0` may be recorded as `web` in the operation history. A reference to that alias
    resolves to the whole clone.
    """
    if not id:
        return None
    rsc = find_resource(ws, id)
    if rsc is not None and rsc.id != id:
        return rsc.top()
    return rsc


def require_resource(ws: WorkingSet, element: _Element, id: str | None) -> Resource | None:
    """Return the resource that a constraint or set refers to. Report an error and return None if it does not exist."""
    rsc = find_constraint_resource(ws, id)
    if rsc is None:
        constraint_error(ws, element, f"there is no resource '{id}'")
    return rsc


def tag_members(ws: WorkingSet, id: str | None) -> list[str] | None:
    """Return the member ids of the tag or template with this id, or None if it is a resource or unknown."""
    if not id or find_constraint_resource(ws, id) is not None:
        return None
    if id in ws.templates:
        return ws.templates[id]
    return ws.tags.get(id)


def constraint_role(ws: WorkingSet, element: _Element, text: str | None) -> int | None:
    """Parse the name of the role that a constraint is limited to.

    If `text` is None or "Started", return Role.UNKNOWN, which means that the constraint applies to every role. If the
    name is invalid, report a configuration error and return None.
    """
    if text is None or text.lower() == "started":
        return Role.UNKNOWN
    role = parse_role(text)
    if role == Role.UNKNOWN:
        constraint_error(ws, element, f"'{text}' is not a valid role")
        return None
    return role


def resource_sets(ws: WorkingSet, element: _Element) -> list[_Element]:
    """Return a constraint's resource sets, resolving `id-ref`."""
    sets = [dereference(ws, child, element.get("id") or "") for child in element.iterchildren("resource_set")]
    return [each for each in sets if each is not None]


def find_sides(ws: WorkingSet, element: _Element, sides: tuple[Side, Side]) -> tuple[Resource, Resource] | None:
    """Return the two resources of a simple constraint. Report an error and return None if either does not exist."""
    one, two = (require_resource(ws, element, element.get(side.attribute)) for side in sides)
    return (one, two) if one is not None and two is not None else None


def resources_in_set(ws: WorkingSet, resource_set: _Element) -> list[Resource] | None:
    """Return a set's resources. Report an error and return None if any does not exist."""
    members = []
    for ref in resource_set.iterchildren("resource_ref"):
        rsc = require_resource(ws, resource_set, ref.get("id"))
        if rsc is None:
            return None
        members.append(rsc)
    return members


def expand_tags(ws: WorkingSet, element: _Element, sides: tuple[Side, ...]) -> _Element | None:
    """Return a constraint with its tags and templates replaced by the resources that they stand for.

    Return None if it refers to an unknown id outside a resource set.
    """
    expanded = expand_set_tags(ws, element)
    return expand_sides(ws, element, sides) if expanded.find("resource_set") is None else expanded


def expand_set_tags(ws: WorkingSet, element: _Element) -> _Element:
    """Return a copy of a constraint in which the tags in resource sets are replaced by their members.

    Return the original if it has no such tags or refers to an unknown id.
    """
    if element.find("resource_set") is None:
        return element
    copy = deepcopy(element)
    changed = False
    for resource_set in copy.iterchildren("resource_set"):
        waiting: list[tuple[_Element, tuple[str | None, ...]]]
        waiting = [(ref, ()) for ref in resource_set.iterchildren("resource_ref")]
        while waiting:
            ref, within = waiting.pop(0)
            id = ref.get("id")
            members = tag_members(ws, id)
            if members is None:
                if require_resource(ws, element, id) is None:
                    return element
                continue
            added = [etree.Element("resource_ref", id=member) for member in members if member not in (id, *within)]
            for each in added:
                ref.addprevious(each)
            resource_set.remove(ref)
            waiting = [(each, (id, *within)) for each in added] + waiting
            changed = True
    return copy if changed else element


def expand_sides(ws: WorkingSet, element: _Element, sides: tuple[Side, ...]) -> _Element | None:
    """Return a copy of a constraint rewritten with resource sets, if it refers directly to a tag or template.

    Return the original if it does not, and None if an id is unknown.
    """
    members: list[list[str] | None] = []
    for side in sides:
        id = element.get(side.attribute)
        members.append(tag_members(ws, id))
        if id is not None and members[-1] is None and require_resource(ws, element, id) is None:
            return None
    if all(each is None for each in members):
        return element
    copy = deepcopy(element)
    for side, refs in zip(sides, members, strict=True):
        id = copy.get(side.attribute)
        if id is None:
            continue
        resource_set = etree.SubElement(copy, "resource_set", id=id)
        if refs is not None:
            resource_set.set("sequential", "false")
        for ref in [id] if refs is None else refs:
            etree.SubElement(resource_set, "resource_ref", id=ref)
        modifier = copy.get(side.modifier)
        if modifier is not None:
            resource_set.set(side.set_modifier, modifier)
            del copy.attrib[side.modifier]
        del copy.attrib[side.attribute]
    return copy
