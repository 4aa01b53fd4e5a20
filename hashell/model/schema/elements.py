"""Validation of each configuration element's attributes, values and children against its schema."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.schema.shapes import Attribute, Shape, shapes

if TYPE_CHECKING:
    from lxml.etree import _Element

_SCORE = re.compile(r"\s*([+-]?INFINITY|[+-]?[0-9]+)\s*", re.ASCII)
_INTEGER = re.compile(r"\s*[+-]?[0-9]+\s*", re.ASCII)
_KINDS = {
    "bool": (re.compile(r"\s*(true|false|1|0)\s*"), "true or false"),
    "score": (_SCORE, "an integer, INFINITY or -INFINITY"),
    "int": (_INTEGER, "an integer"),
    "range": (re.compile(r"[0-9-]+"), "FIRST-LAST"),
    "devices": (re.compile(r"[\w.-]+(,[\w.-]+)*", re.ASCII), "comma-separated resource ids without spaces"),
    "index": (re.compile(r"\s*0*[1-9]\s*"), "a number from 1 to 9"),
}
# The attributes of each element that refer to an id.
REFERENCES: dict[str, tuple[str, ...]] = {
    "rsc_location": ("rsc",),
    "rsc_colocation": ("rsc", "with-rsc"),
    "rsc_order": ("first", "then"),
    "rsc_ticket": ("rsc",),
    "resource_ref": ("id",),
    "role": ("id",),
    "acl_permission": ("reference",),
    "primitive": ("template",),
}
# What an element refers to, unless that is a resource.
_REFERRED = {"role": "role", "acl_permission": "object", "primitive": "template"}
# Elements whose `id` is a reference or belongs to a separate namespace.
_NO_IDS = ("resource_ref", "obj_ref", "role", "node")

# (element, message, hint)
Finding = tuple["_Element", str, str]


def find_element_errors(configuration: _Element, version: tuple[int, int]) -> Iterator[Finding]:
    """Yield the violations of schema `version` (major, minor) in a <configuration>, in document order."""
    known = shapes(version)
    constraints = configuration.findall("constraints")
    ids = {str(e.get("id")) for e in configuration.iter(etree.Element) if e.tag not in _NO_IDS and e.get("id")}
    for element in configuration.iter(etree.Element):
        tag = str(element.tag)
        shape = known.get(tag)
        if shape is None or element.get("id-ref") is not None:
            continue
        yield from _check_attributes(element, shape)
        if shape.children is not None and (len(element) or shape.demands):
            yield from _check_children(element, shape.children)
        if tag in _COMBINATIONS and (message := _COMBINATIONS[tag](element)):
            yield (element, *message)
        for name in REFERENCES.get(tag, ()):
            value = element.get(name)
            if value is not None and value not in ids:
                out = f"`configure delete {element.get('id')}`" if element.getparent() in constraints else "remove it"
                yield element, f"{_REFERRED.get(tag, 'resource')} {value} does not exist", f"define {value}, or {out}"


def _check_attributes(element: _Element, shape: Shape) -> Iterator[Finding]:
    given = element.keys()
    for name in map(str, () if shape.texts.issuperset(given) else given):
        attribute = shape.attributes.get(name)
        if attribute is None:
            names = ", ".join(shape.attributes) or "none"
            yield element, f"<{element.tag}> has no attribute {name}", f"valid attributes: {names}"
        elif attribute.kind and (wrong := _describe_expected(attribute, element.get(name, ""))):
            yield element, f"{name} cannot be '{element.get(name)}'", f"expected {wrong}"
    for name in shape.required:
        if name not in given:
            yield element, f"<{element.tag}> has no {name}", f"add {name}="


def _describe_expected(attribute: Attribute, value: str) -> str:
    """Describe the allowed values if an attribute's value is invalid, else return ''."""
    if attribute.kind in _KINDS:
        pattern, words = _KINDS[attribute.kind]
        return "" if pattern.fullmatch(value) else words
    choices = attribute.kind.split("|")
    return "" if value in choices else f"one of {', '.join(choices)}"


def _check_children(element: _Element, allowed: dict[str, str]) -> Iterator[Finding]:
    counts: dict[str, int] = {}
    for child in element.iterchildren(etree.Element):
        counts[str(child.tag)] = counts.get(str(child.tag), 0) + 1
    for tag, count in counts.items():
        if tag not in allowed:
            yield element, f"<{tag}> is not allowed in <{element.tag}>", f"allowed children: {', '.join(allowed)}"
        elif count > 1 and allowed[tag] in ("", "!"):
            yield element, f"there is more than one <{tag}> in <{element.tag}>", "write it once"
    for tag, often in allowed.items():
        if often in ("+", "!") and tag not in counts:
            yield element, f"<{element.tag}> has no <{tag}>", "add one"


def _has(element: _Element, *names: str) -> bool:
    return any(element.get(name) is not None for name in names)


def _tags(element: _Element) -> list[str]:
    return [str(c.tag) for c in element.iterchildren(etree.Element)]


def _set(element: _Element) -> tuple[str, str] | None:
    return None if element.get("id") is not None else (f"<{element.tag}> has no id", "add $id=")


def _nvpair(element: _Element) -> tuple[str, str] | None:
    return None if element.get("name") is not None else ("a value has no name", "write NAME=VALUE")


def _primitive(element: _Element) -> tuple[str, str] | None:
    if _has(element, "template"):
        both = _has(element, "class", "provider", "type")
        return ("a primitive cannot have both a template and an agent", "remove one of them") if both else None
    if not _has(element, "class") or not _has(element, "type"):
        return "a primitive has no agent", "name class, provider and type"
    return _agent(element)


def _agent(element: _Element) -> tuple[str, str] | None:
    ocf, named = element.get("class") == "ocf", _has(element, "provider")
    if ocf and not named:
        return "an OCF agent has no provider", "write ocf:PROVIDER:TYPE"
    return ("only OCF agents have a provider", "write CLASS:TYPE") if named and not ocf else None


def _clone(element: _Element) -> tuple[str, str] | None:
    count = sum(tag in ("primitive", "group") for tag in _tags(element))
    return None if count == 1 else (f"a {element.tag} has {count} resources", "it must have exactly one")


def _bundle(element: _Element) -> tuple[str, str] | None:
    count = sum(tag in ("docker", "podman", "rkt") for tag in _tags(element))
    return None if count == 1 else (f"a bundle has {count or 'no'} containers", "write docker or podman, once")


def _location(element: _Element) -> tuple[str, str] | None:
    sets = "resource_set" in _tags(element)
    if sum((sets, _has(element, "rsc"), _has(element, "rsc-pattern"))) != 1:
        return "a location must name exactly one resource, pattern or set", "write RESOURCE, /PATTERN/ or { SET }"
    ruled = "rule" in _tags(element)
    if ruled == _has(element, "node"):
        return "a location must have either a rule or a node with a score", "write SCORE: NODE or rule …"
    if ruled and _has(element, "score", "score-attribute"):
        return "a location with a rule cannot have its own score", "give the rule a score"
    if sets and _has(element, "role"):
        return "a location with resource sets cannot have a role", "write RESOURCE:ROLE in the set"
    if not ruled and (not _has(element, "score") or _has(element, "score-attribute")):
        name = element.get("score-attribute", "")
        return f"'{name}' is not a score", "scores are numbers, inf or -inf"
    return None


def _pair(first: str, second: str) -> Callable[[_Element], tuple[str, str] | None]:
    def check(element: _Element) -> tuple[str, str] | None:
        sets = "resource_set" in _tags(element)
        if sets and _has(element, first, second):
            return "a constraint cannot mix sets and single resources", "use one or the other"
        if not sets and not (_has(element, first) and _has(element, second)):
            return "a constraint does not name two resources", "name two resources, or use sets"
        if sets and _has(element, "node-attribute"):
            return "a colocation with resource sets cannot have a node-attribute", "write one colocation for each pair"
        if sets and _has(element, "rsc-role", "with-rsc-role", "first-action", "then-action"):
            return "roles and actions must be inside the resource sets", "write RESOURCE:ROLE or RESOURCE:ACTION"
        if _has(element, "kind") and _has(element, "score"):
            return "an order cannot have both a kind and a score", "use one or the other"
        return None

    return check


def _ticket(element: _Element) -> tuple[str, str] | None:
    if _has(element, "rsc") == ("resource_set" in _tags(element)):
        return "a ticket constraint must name either one resource or sets", "use one or the other"
    return None


def _rule(element: _Element) -> tuple[str, str] | None:
    if _has(element, "score") and _has(element, "score-attribute"):
        return "a rule cannot have both a score and a score attribute", "use one or the other"
    return None if _tags(element) else ("a rule has no expression", "write one, such as #uname eq node1")


def _date(element: _Element) -> tuple[str, str] | None:
    operation, children = element.get("operation"), _tags(element)
    wanted = {
        "lt": _has(element, "end") and not _has(element, "start") and not children,
        "gt": _has(element, "start") and not _has(element, "end") and not children,
        "date_spec": children == ["date_spec"] and not _has(element, "start", "end"),
        "in_range": _has(element, "start", "end") and "date_spec" not in children,
    }.get(operation or "in_range", True)
    return None if wanted else ("a date expression is not complete", "write start= with end= or a duration")


def _permission(element: _Element) -> tuple[str, str] | None:
    if sum(_has(element, name) for name in ("xpath", "reference", "object-type")) != 1:
        return "a permission needs either xpath, reference or object-type", "write one of xpath:, ref:, type:"
    if _has(element, "attribute") and not _has(element, "object-type"):
        return "a permission's attribute requires an object type", "write type:ELEMENT attr:NAME"
    return None


def _level(element: _Element) -> tuple[str, str] | None:
    by_attribute = _has(element, "target-attribute") and _has(element, "target-value")
    half = _has(element, "target-attribute", "target-value") and not by_attribute
    if half or sum((by_attribute, _has(element, "target"), _has(element, "target-pattern"))) != 1:
        return "a fencing level must have exactly one target", "write NODE:, pattern:RE or attr:NAME=VALUE"
    return None


def _mapping(element: _Element) -> tuple[str, str] | None:
    if _has(element, "port") == _has(element, "range"):
        return "a port mapping must have either a port or a range", "write port= or range="
    if _has(element, "internal-port") and not _has(element, "port"):
        return "internal-port requires port", "write port= too"
    return None


def _storage(element: _Element) -> tuple[str, str] | None:
    if _has(element, "source-dir") == _has(element, "source-dir-root"):
        return "a storage mapping must have exactly one source", "write source-dir= or source-dir-root="
    return None


def _operation(element: _Element) -> tuple[str, str] | None:
    if not _has(element, "name"):
        return "an operation has no name", "write op NAME"
    if not _has(element, "interval"):
        return f"the {element.get('name')} operation has no interval", "add one, such as interval=10s"
    if _has(element, "start-delay") and _has(element, "interval-origin"):
        return "an operation cannot have both start-delay and interval-origin", "remove one of them"
    return None


_COMBINATIONS = {
    "cluster_property_set": _set, "instance_attributes": _set, "meta_attributes": _set, "utilization": _set,
    "resource_set": _set,
    "nvpair": _nvpair, "primitive": _primitive, "clone": _clone, "master": _clone, "bundle": _bundle,
    "rsc_location": _location, "rsc_colocation": _pair("rsc", "with-rsc"), "rsc_order": _pair("first", "then"),
    "rsc_ticket": _ticket, "rule": _rule, "template": _agent, "date_expression": _date,
    "acl_permission": _permission, "fencing-level": _level, "port-mapping": _mapping, "storage-mapping": _storage,
    "op": _operation,
}  # fmt: skip
