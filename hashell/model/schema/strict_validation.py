"""CIB schema checks for enumerated attribute values and required combinations of attributes.

Only rules that Pacemaker was observed to enforce are included. A CIB with validate-with="none" is not checked. Values
from older schemas, such as the role `Master`, are accepted.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.schema import BadValue, CibProblem, MissingAttribute, MissingSection, describe, place_of

if TYPE_CHECKING:
    from lxml.etree import _Element

_ROLES = ("Stopped", "Started", "Promoted", "Unpromoted", "Master", "Slave")
_TASKS = ("start", "promote", "demote", "stop")
_KINDS = ("Optional", "Mandatory", "Serialize")
_BOOLEANS = ("true", "false", "1", "0")
_ON_FAIL = ("ignore", "block", "demote", "stop", "restart", "standby", "fence", "restart-container")
_CLASSES = ("ocf", "lsb", "heartbeat", "stonith", "upstart", "service", "systemd", "nagios")
#: Element -> attribute -> the values it may have.
_CHOICES: dict[str, dict[str, tuple[str, ...]]] = {
    "rsc_location": {"role": _ROLES},
    "rsc_colocation": {"rsc-role": _ROLES, "with-rsc-role": _ROLES},
    "rsc_order": {
        "kind": _KINDS,
        "first-action": _TASKS,
        "then-action": _TASKS,
        "symmetrical": _BOOLEANS,
        "require-all": _BOOLEANS,
    },
    "rsc_ticket": {"rsc-role": _ROLES, "loss-policy": ("stop", "demote", "fence", "freeze")},
    "resource_set": {
        "role": _ROLES,
        "action": _TASKS,
        "kind": _KINDS,
        "sequential": _BOOLEANS,
        "require-all": _BOOLEANS,
    },
    "rule": {"role": _ROLES},
    "op": {"role": _ROLES, "on-fail": _ON_FAIL},
    "primitive": {"class": _CLASSES},
    "template": {"class": _CLASSES},
    "node": {"type": ("member", "ping", "remote")},
}
# Element -> its required attributes, unless it is an id-ref.
_NEEDED: dict[str, tuple[str, ...]] = {
    "nvpair": ("name",),
    "op": ("name", "interval"),
    "expression": ("attribute", "operation"),
    "date_expression": ("operation",),
}
# Constraint -> the attributes that name its resources when it has no sets.
_ENDS: dict[str, tuple[str, ...]] = {
    "rsc_colocation": ("rsc", "with-rsc"),
    "rsc_order": ("first", "then"),
    "rsc_ticket": ("rsc",),
}


def strict_problems(cib: _Element) -> list[CibProblem]:
    """Return a CIB's errors in enumerated values and attribute combinations, in document order.

    Only the 3.x and 4.x schemas are checked.
    """
    schema = cib.get("validate-with") or ""
    configuration = cib.find("configuration")
    if configuration is None or not schema.startswith(("pacemaker-3.", "pacemaker-4.")):
        return []
    found: list[CibProblem] = []
    for element in configuration.iter(etree.Element):
        found.extend(_choices(element))
        if element.get("id-ref") is None:
            found.extend(_check_required(element))
            check = _CHECKS.get(str(element.tag))
            if check is not None:
                found.extend(check(element))
    return found


def _invalid_value(element: _Element, name: str, value: str, wanted: str) -> BadValue:
    return BadValue(path=describe(element), attribute=name, value=value, wanted=wanted, place=place_of(element))


def _missing_attribute(element: _Element, name: str) -> MissingAttribute:
    return MissingAttribute(path=describe(element), attribute=name, place=place_of(element))


def _choices(element: _Element) -> Iterator[CibProblem]:
    for name, allowed in _CHOICES.get(str(element.tag), {}).items():
        value = element.get(name)
        if value is not None and value not in allowed:
            yield _invalid_value(element, name, value, f"one of {', '.join(allowed)}")


def _check_required(element: _Element) -> Iterator[CibProblem]:
    for name in _NEEDED.get(str(element.tag), ()):
        if element.get(name) is None:
            yield _missing_attribute(element, name)


def _agent(element: _Element) -> Iterator[CibProblem]:
    if element.get("class") == "ocf" and element.get("provider") is None:
        yield _missing_attribute(element, "provider")


def _dates(element: _Element) -> Iterator[CibProblem]:
    needed = {"gt": "start", "lt": "end"}.get(element.get("operation") or "")
    if needed is not None and element.get(needed) is None:
        yield _missing_attribute(element, needed)


def _level(element: _Element) -> Iterator[CibProblem]:
    if not any(element.get(name) for name in ("target", "target-pattern", "target-attribute")):
        yield _missing_attribute(element, "target")


def _members(element: _Element) -> Iterator[CibProblem]:
    if element.find("resource_ref") is None:
        yield MissingSection(path=describe(element), section="resource_ref", place=place_of(element))


def _check_constraint_resources(element: _Element) -> Iterator[CibProblem]:
    """Check that a constraint names either individual resources or resource sets."""
    names = _ENDS[str(element.tag)]
    sets = element.find("resource_set") is not None
    for name in names:
        value = element.get(name)
        if sets and value is not None:
            yield _invalid_value(element, name, value, "omitted when there are resource sets")
        elif not sets and value is None:
            yield _missing_attribute(element, name)


def _location(element: _Element) -> Iterator[CibProblem]:
    """Check that a location selects resources in exactly one way, and has either a node and score, or rules."""
    ways = [name for name in ("rsc", "rsc-pattern") if element.get(name) is not None]
    if element.find("resource_set") is not None:
        ways.append("resource_set")
    if not ways:
        yield _missing_attribute(element, "rsc")
    elif len(ways) > 1:
        yield _invalid_value(element, ways[0], element.get(ways[0]) or "", f"omitted when {ways[1]} is used")
    node, rules = element.get("node"), element.find("rule") is not None
    if rules and node is not None:
        yield _invalid_value(element, "node", node, "omitted when there are rules")
    elif not rules:
        yield from (_missing_attribute(element, name) for name in ("node", "score") if element.get(name) is None)


_CHECKS = {
    "primitive": _agent,
    "template": _agent,
    "date_expression": _dates,
    "fencing-level": _level,
    "resource_set": _members,
    "rsc_colocation": _check_constraint_resources,
    "rsc_order": _check_constraint_resources,
    "rsc_ticket": _check_constraint_resources,
    "rsc_location": _location,
}
