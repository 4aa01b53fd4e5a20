"""Expansion of resource templates (docs/reference/scheduler-model.md 8.3)."""

from __future__ import annotations

from copy import deepcopy
from typing import TYPE_CHECKING

from hashell.model.query.operations import inherited_operations
from hashell.stack.pengine.config_diagnostics import config_error
from hashell.stack.pengine.unpack.cib_sections import find_unique_element

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.working_set import WorkingSet


def expand_template(ws: WorkingSet, element: _Element) -> _Element | None:
    """Return the resource element merged with its template, if any, or None if the template does not exist."""
    name, id = element.get("template"), element.get("id")
    if name is None:
        return element
    template = None
    resources = find_unique_element(ws.cib, "resources")
    if name != id and resources is not None:
        template = next((t for t in resources.iterchildren("template") if t.get("id") == name), None)
    if template is None:
        config_error(ws, "template", element, id=id or "", value=name)
        return None
    merged = deepcopy(template)
    merged.tail = None
    merged.tag = element.tag
    merged.set("id", id or "")
    instance = element.get("clone")
    if instance is not None:
        merged.set("clone", instance)
    inherited = merged.find("operations")
    own = None
    for child in element.iterchildren("*"):
        copy = deepcopy(child)
        merged.append(copy)
        if child.tag == "operations" and own is None:
            own = copy
    if inherited is not None and own is not None:
        own.extend(deepcopy(op) for op in inherited_operations(own, inherited))
        merged.remove(inherited)
    return merged
