"""Validation of a CIB's elements against the table of its schema version."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from typing import Any

from lxml import etree
from lxml.etree import _Element as Element

from hashell.lightclass import dataclass
from hashell.model.schema import SchemaViolation, describe, place_of
from hashell.model.schema import shapes as table
from hashell.model.schema.shapes import Dependency, Entry, Shape, Version
from hashell.model.values.ids import is_id

# What an element refers to, unless that is a resource.
_REFERRED = {"role": "role", "role_ref": "role", "acl_permission": "object", "primitive": "template"}
# Remedies that are more specific than the general one, by the name of the attribute, value or child.
_HINTS = {
    "interval": "add one, such as interval=10s",
    "score-attribute": "scores are numbers, inf or -inf",
    "master": "use a clone with meta promotable=true",
    "rkt": "use podman or docker",
    "acl_user": "use acl_target",
}


@dataclass(frozen=True)
class Violation:
    """Something in an element that its schema does not allow.

    `subject` is the name of an unknown attribute or child. It ends in `!` if that is missing, in `=` if the value is
    wrong, in `&` if it conflicts with another, and in `@` if it is only in the wrong place. `entry` is set if the table
    has the subject for other schemas.
    """

    element: Element
    subject: str
    message: str
    hint: str
    entry: Entry | None = None

    def __str__(self) -> str:
        return f"{describe(self.element)}: {self.message} ({self.hint})"

    def as_warning(self) -> SchemaViolation:
        place = place_of(self.element)
        return SchemaViolation(path=describe(self.element), message=self.message, hint=self.hint, place=place)


def find_violations(cib: Element, version: Version) -> Iterator[Violation]:
    """Yield a CIB's violations of a schema. `find_cib_problems` reports invalid and duplicate ids."""
    configuration = cib.find("configuration")
    if configuration is None:
        return
    known = table.load_shapes()
    ids = Counter(each.get("id", "") for each in configuration.iter(etree.Element) if _defines_id(known.get(each.tag)))
    for element in (cib, *configuration.iter(*known)):
        shape = known[element.tag]
        yield from _check_attributes(element, shape, version, ids)
        if element.tag in table.REFERABLE and element.get("id-ref") is not None:
            yield from _check_reference(element, version)
        else:
            yield from _check_content(element, shape, version)
    for path, what in table.list_exclusions(version):
        excluded: Any = configuration.xpath(path)
        for element in excluded:
            message = f"this schema does not allow {what.format(name=element.get('name'))}"
            yield Violation(element, f"{what}@", message, "remove or move it")


def _defines_id(shape: Shape | None) -> bool:
    entry = shape.attributes.get("id") if shape else None
    return entry is None or not entry.values or "NAME" in entry.values


def _check_attributes(element: Element, shape: Shape, version: Version, ids: Counter[str]) -> Iterator[Violation]:
    for name, value in _read_attributes(element).items():
        entry = shape.attributes.get(name)
        if entry is None:
            hint = f"valid attributes: {_list_names(shape.attributes, version)}"
            yield Violation(element, name, f"<{element.tag}> has no attribute {name}", _HINTS.get(name, hint))
            continue
        if not entry.is_in(version):
            yield _misplace(element, name, name, entry, version)
        if entry.values and (violation := _check_value(element, entry, value, version, ids)):
            yield violation


def _check_value(element: Element, entry: Entry, value: str, version: Version, ids: Counter[str]) -> Violation | None:
    name, subject = entry.name, f"{entry.name}="
    matching = [choice for choice in entry.values.values() if table.matches(value, choice.name)]
    if any(choice.is_in(version) for choice in matching):
        return None
    if "REF" in entry.values:
        if value and value in ids:
            return None
        is_constraint = element.tag.startswith("rsc_")
        removal = f"`configure delete {element.get('id')}`" if is_constraint else "remove it"
        message = f"{_REFERRED.get(element.tag, 'resource')} {value} does not exist"
        return Violation(element, subject, message, f"define {value}, or {removal}")
    if "NAME" in entry.values:
        if is_id(value) and ids[value] == 1:
            return None
        return Violation(element, subject, f"{name} cannot be '{value}'", "expected a valid id that nothing else has")
    if matching and matching[0].name == value:
        return _misplace(element, subject, f"{name}={value}", matching[0], version)
    expected = table.describe_values(entry, version)
    return Violation(element, subject, f"{name} cannot be '{value}'", f"expected {expected}")


def _check_reference(element: Element, version: Version) -> Iterator[Violation]:
    """Check that an element with `id-ref` has nothing else. Before 4.0, such an nvpair may have a name of its own."""
    allowed = ("id-ref", "name") if element.tag == "nvpair" and version < (4, 0) else ("id-ref",)
    for name in (*_read_attributes(element), *_list_children(element)):
        if name not in allowed:
            message = f"a reference to {element.get('id-ref')} cannot have its own {name}"
            yield Violation(element, f"{name}&", message, f"remove {name}")


def _check_content(element: Element, shape: Shape, version: Version) -> Iterator[Violation]:
    """Check an element's children, and that it has the required attributes and a valid combination of them."""
    if len(element):
        yield from _check_children(element, shape, version)
    for entry in shape.required:
        if element.get(entry.name) is None:
            hint = _HINTS.get(entry.name, f"add {entry.name}=")
            yield Violation(element, f"{entry.name}!", f"{_name_element(element)} has no {entry.name}", hint)
    for entry in shape.required_children:
        if element.find(entry.name) is None:
            yield Violation(element, f"{entry.name}!", f"<{element.tag}> has no <{entry.name}>", "add one")
    if shape.dependencies:
        attributes = _read_attributes(element)
        present = {*attributes, *map("=".join, attributes.items()), *_list_children(element)}
        for dependency in shape.dependencies:
            if dependency.schemas.is_in(version) and (violation := _check_dependency(element, dependency, present)):
                yield violation


def _check_children(element: Element, shape: Shape, version: Version) -> Iterator[Violation]:
    seen: set[str] = set()
    for child in element.iterchildren(etree.Element):
        tag = child.tag
        entry = shape.children.get(tag)
        if entry is None:
            hint = f"allowed children: {_list_names(shape.children, version)}"
            yield Violation(element, tag, f"<{tag}> is not allowed in <{element.tag}>", hint)
            continue
        if not entry.is_in(version):
            yield _misplace(child, f"<{tag}>", f"<{tag}> in <{element.tag}>", entry, version)
        if tag in seen and entry.mark not in ("*", "+"):
            yield Violation(element, f"{tag}&", f"there is more than one <{tag}> in <{element.tag}>", "write it once")
        seen.add(tag)


def _check_dependency(element: Element, rule: Dependency, present: set[str]) -> Violation | None:
    if rule.conditions and present.isdisjoint(rule.conditions):
        return None
    found = [name for name in rule.names if name in present]
    is_missing = not found and rule.verb != "excludes"
    is_conflict = (rule.verb == "excludes" and len(found) > 0) or (rule.verb == "chooses" and len(found) > 1)
    if not is_missing and not is_conflict:
        return None
    subject, owner = "/".join(rule.names), _name_element(element)
    conditions = [name for name in rule.conditions if name in present]
    if is_conflict:
        first, second = [*conditions, *found][-2:]
        return Violation(element, f"{subject}&", f"{owner} cannot have both {first} and {second}", rule.hint)
    condition = f" with {conditions[0]}" if conditions else ""
    return Violation(element, f"{subject}!", f"{owner}{condition} has no {' or '.join(rule.names)}", rule.hint)


def _misplace(element: Element, subject: str, what: str, entry: Entry, version: Version) -> Violation:
    """Return the violation for an attribute, value or child that the table has only for other schemas."""
    if version < entry.since:
        message = f"{what} needs the schema pacemaker-{entry.since[0]}.{entry.since[1]} or later"
        return Violation(element, subject, message, "`cibadmin --upgrade --force` upgrades the CIB", entry)
    return Violation(element, subject, f"{what} is not part of this schema", _HINTS.get(entry.name, "remove it"), entry)


def _read_attributes(element: Element) -> dict[str, str]:
    attributes: Any = element.items()
    return dict(attributes)


def _list_children(element: Element) -> list[str]:
    return [child.tag for child in element.iterchildren(etree.Element)]


def _list_names(entries: dict[str, Entry], version: Version) -> str:
    return ", ".join(name for name, entry in entries.items() if entry.is_in(version)) or "none"


def _name_element(element: Element) -> str:
    """Return how a message calls an element: an operation or nvpair by its name, and any other by its tag."""
    name = element.get("name")
    if name and element.tag == "op":
        return f"the {name} operation"
    return name if name and element.tag == "nvpair" else f"<{element.tag}>"
