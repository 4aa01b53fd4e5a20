"""Parsing of colocation constraints (`rsc_colocation`).

See docs/protocols/scheduler-model.md 14.3, docs/protocols/scheduler-actions.md 4.1, 4.2.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import dataclass
from hashell.model.values.scalars import boolean
from hashell.model.values.scores import score
from hashell.stack.pengine.constructors.colocations import new_colocation
from hashell.stack.pengine.diagnostics import constraint_error
from hashell.stack.pengine.unpack.constraints.references import (
    Side,
    constraint_role,
    expand_tags,
    find_sides,
    require_resource,
    resource_sets,
    tag_members,
)

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.stack.pengine.data_model import Resource
    from hashell.stack.pengine.working_set import WorkingSet

_SIDES = (Side("rsc", "rsc-role", "role"), Side("with-rsc", "with-rsc-role", "role"))


@dataclass(frozen=True)
class _ColocationSettings:
    """The score, roles and node attribute shared by all resource pairs of a colocation constraint or set."""

    element: _Element  #: the constraint
    id: str
    score: int
    dependent_role: str | None
    primary_role: str | None
    attribute: str | None = None


def unpack_colocation(ws: WorkingSet, element: _Element) -> None:
    """Parse an `rsc_colocation` element, with or without resource sets."""
    names = element.get("rsc"), element.get("with-rsc")
    if element.find("resource_set") is None and all(tag_members(ws, name) is not None for name in names):
        constraint_error(ws, element, "rsc and with-rsc cannot both be tags or templates")
        return
    expanded = expand_tags(ws, element, _SIDES)
    if expanded is None:
        return
    sets = resource_sets(ws, expanded)
    if expanded.find("resource_set") is None:
        _unpack_simple(ws, expanded)
        return
    default = score(element.get("score"), 0, ws.health_scores)
    last: _Element | None = None
    for resource_set in sets:
        _colocate_within_set(ws, element, resource_set, default)
        if last is not None and default != 0:
            _colocate_sets(ws, element, last, resource_set, default)
        last = resource_set


def _unpack_simple(ws: WorkingSet, element: _Element) -> None:
    found = find_sides(ws, element, _SIDES)
    if found is None:
        return
    dependent, primary = found
    terms = _ColocationSettings(
        element,
        element.get("id") or "",
        score(element.get("score"), 0, ws.health_scores),
        element.get("rsc-role"),
        element.get("with-rsc-role"),
        element.get("node-attribute"),
    )
    _add(ws, terms, dependent, primary, dependent)


def _add(
    ws: WorkingSet, terms: _ColocationSettings, dependent: Resource, primary: Resource, critical: Resource
) -> None:
    """Add a configured colocation of `dependent` with `primary` to the working set, unless its score is 0.

    The last argument is the resource whose `critical` meta attribute supplies the default for `influence`.
    """
    if terms.score == 0:
        return
    dependent_role = constraint_role(ws, terms.element, terms.dependent_role)
    primary_role = constraint_role(ws, terms.element, terms.primary_role)
    if dependent_role is None or primary_role is None:
        return
    influence = boolean(terms.element.get("influence"))
    new_colocation(
        ws,
        terms.id,
        dependent,
        primary,
        terms.score,
        dependent_role=dependent_role,
        primary_role=primary_role,
        attribute=terms.attribute,
        influence=critical.critical if influence is None else influence,
        explicit=True,
    )


def _colocate_within_set(ws: WorkingSet, element: _Element, resource_set: _Element, default: int) -> None:
    value = default
    if resource_set.get("score") is not None:
        value = score(resource_set.get("score"), 0, ws.health_scores)
    if value == 0 or boolean(resource_set.get("sequential")) is False:
        return
    ordering = resource_set.get("ordering")
    with_previous = ordering is None or ordering.lower() == "group"
    role = resource_set.get("role")
    terms = _ColocationSettings(element, resource_set.get("id") or "", value, role, role)
    names = [ref.get("id") for ref in resource_set.iterchildren("resource_ref")]
    previous: Resource | None = None
    for name in names:
        rsc = require_resource(ws, element, name)
        if rsc is None:
            return
        if value < 0:
            _anti_colocate_with_earlier(ws, terms, rsc, names)
        elif previous is not None:
            pair = (rsc, previous) if with_previous else (previous, rsc)
            _add(ws, terms, *pair, rsc)
        previous = rsc


def _anti_colocate_with_earlier(
    ws: WorkingSet, terms: _ColocationSettings, rsc: Resource, names: list[str | None]
) -> None:
    """Add anti-colocations between a resource and each resource listed before it in a colocation set.

    `names` are the ids in the set. As a special case, a clone that is listed under its primitive's id is anti-colocated
    with the later members too, because the clone's own id is never found.
    """
    for name in names:
        if name == rsc.id:
            return
        other = require_resource(ws, terms.element, name)
        if other is None:
            return
        _add(ws, terms, rsc, other, rsc)


def _colocate_sets(ws: WorkingSet, element: _Element, first: _Element, second: _Element, value: int) -> None:
    dependents = _select_set_members(ws, element, first, boolean(first.get("sequential")) is not False, 0)
    primaries = _select_set_members(ws, element, second, boolean(second.get("sequential")) is not False, -1)
    terms = _ColocationSettings(element, element.get("id") or "", value, first.get("role"), second.get("role"))
    for dependent in dependents:
        for primary in primaries:
            _add(ws, terms, dependent, primary, dependent)


def _select_set_members(
    ws: WorkingSet, element: _Element, resource_set: _Element, sequential: bool, end: int
) -> list[Resource]:
    """Return the members of a resource set that take part in its colocation with another set.

    That is all members, or for a sequential set only the one at index `end`.
    """
    names = [ref.get("id") for ref in resource_set.iterchildren("resource_ref")]
    if sequential:
        names = names[end:][:1]
    found = [require_resource(ws, element, name) for name in names]
    return [rsc for rsc in found if rsc is not None]
