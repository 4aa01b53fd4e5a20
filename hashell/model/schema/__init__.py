"""Structural validation of a CIB: the part of the schema table (`shapes`) that the CIB manager enforces.

It rejects only documents that the daemons could not process, or that two nodes would interpret differently, with H301
to H309, H316 and H317. Its verdicts must equal those of older nodes. `elements` checks the rest of the table.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import chain
from typing import Any, ClassVar

from lxml import etree

from hashell.model.cib.limits import find_limit_violation
from hashell.model.cib.sections import CONFIGURATION_SECTIONS, HIGHEST_SCHEMA
from hashell.model.diagnostics import Diagnostic, Place, Severity
from hashell.model.exit_codes import ExitCode
from hashell.model.schema.shapes import NEWEST, OPEN, Shape, describe_values, load_shapes, matches
from hashell.model.values.ids import is_id

_MINORS = (("1", (0, 2, 3)), ("2", range(11)), ("3", range(11)), ("4", (0,)))


def schema_names() -> list[str]:
    """Return all schema names, oldest first: `pacemaker-1.0` … `pacemaker-4.0`."""
    return [f"pacemaker-{major}.{minor}" for major, minors in _MINORS for minor in minors]


def schema_rank(name: str | None) -> int:
    """Return a schema's index in version order, or -1 if it is unknown."""
    names = schema_names()
    return names.index(name) if name in names else -1


def upgrade_target(current: str | None, limit: str | None) -> str | None:
    """Return the schema to which a `cib_upgrade` request upgrades the CIB, or None if no upgrade is needed.

    The target is `limit` if given, and otherwise the newest schema. Raises ValueError if a schema is unknown. It also
    does so if the current schema is older than 3.0, because the document would have to be transformed.
    """
    rank = schema_rank(current)
    top = schema_rank(limit or HIGHEST_SCHEMA)
    if rank < 0 or top < 0:
        raise ValueError(f"unknown schema {current if rank < 0 else limit!r}")
    if top <= rank:
        return None
    if rank < schema_rank("pacemaker-3.0"):
        raise ValueError(
            f"a CIB with schema {current} is too old for hashell to upgrade; first upgrade the CIB to pacemaker-3.0 "
            "or later with Pacemaker's cibadmin --upgrade"
        )
    return schema_names()[top]


class CibProblem(Diagnostic):
    """Base class of structural errors in a CIB. `path` identifies the element."""

    exit_code: ClassVar[ExitCode] = ExitCode.CONFIG
    path: str = ""


class NotACib(CibProblem):
    code: ClassVar[str] = "H301"
    tag: str = ""
    says = "the document is a <{tag}>, not a <cib>"
    helps = "use the complete output of a CIB query"


class UnknownSchema(CibProblem):
    code: ClassVar[str] = "H302"
    schema: str = ""
    says = "validate-with names no known schema: {schema!r}"
    helps = f"use one of pacemaker-1.0 to {HIGHEST_SCHEMA}"


class MissingSection(CibProblem):
    code: ClassVar[str] = "H303"
    section: str = ""
    says = "{path} has no <{section}>"
    helps = "add the missing <{section}>"


class UnknownElement(CibProblem):
    code: ClassVar[str] = "H304"
    tag: str = ""
    says = "<{tag}> is not known in {path}"
    helps = "remove it or put it where it belongs"


class MissingAttribute(CibProblem):
    code: ClassVar[str] = "H305"
    attribute: str = ""
    says = "{path} lacks the attribute {attribute!r}"
    helps = 'give it {attribute}="…"'


class DuplicateId(CibProblem):
    code: ClassVar[str] = "H306"
    ident: str = ""
    says = "the id {ident!r} of {path} is used twice"
    helps = "give one of the two elements another id"


class NoValidation(CibProblem):
    code: ClassVar[str] = "H307"
    severity: ClassVar[Severity] = Severity.WARNING
    says = 'validation is switched off for this CIB (validate-with is "none")'
    helps = f"set validate-with to {HIGHEST_SCHEMA}"


class UnknownReference(CibProblem):
    code: ClassVar[str] = "H308"
    attribute: str = ""
    ident: str = ""
    says = "{attribute} of {path} names {ident!r}, which does not exist"
    helps = "create the referenced object, or remove the reference first"


class BadId(CibProblem):
    code: ClassVar[str] = "H309"
    ident: str = ""
    says = "{path} has an invalid id: {ident!r}"
    helps = "ids start with a letter or _, followed by letters, digits, '.', '-' and '_'"


class BadValue(CibProblem):
    """An attribute has a value that the schema does not allow there."""

    code: ClassVar[str] = "H316"

    attribute: str
    value: str
    wanted: str
    says = "{attribute} of {path} is {value!r}"
    helps = "it has to be {wanted}"


class Unreadable(CibProblem):
    """The CIB is well-formed, but exceeds a limit of Pacemaker's tools."""

    code: ClassVar[str] = "H317"
    reason: str
    says = "the CIB cannot be used: {reason}"
    helps = "reduce its nesting or size; nested rules can often be merged into one"


class SchemaViolation(CibProblem):
    """The CIB violates its schema in a way that hashell tolerates, but Pacemaker does not."""

    code: ClassVar[str] = "H318"
    severity: ClassVar[Severity] = Severity.WARNING
    message: str
    hint: str
    says = "{path} violates the schema: {message}"
    helps = "{hint}"


#: The elements above the objects of the configuration.
_OUTLINE = ("cib", "configuration", *CONFIGURATION_SECTIONS)
#: The attributes that must name an id of the configuration.
_REFERENCES = (
    ".//resource_ref/@id",
    ".//role/@id",
    *map(".//@{}[not(parent::resource_ref or parent::role)]".format, ("id-ref", "template")),
    *map(".//@{}[starts-with(name(..), 'rsc_')][not(namespace-uri(..))]".format, ("rsc", "with-rsc", "first", "then")),
)


def find_cib_problems(cib: etree._Element) -> list[CibProblem]:
    """Return all structural errors and warnings for a CIB."""
    return list(_problems(cib))


def is_valid(cib: etree._Element) -> bool:
    """Return whether a CIB has no structural error, such as a missing section or required attribute.

    With validate-with="none", any document with a `<cib>` root passes unless it exceeds the limits for reading it back.
    """
    return next((p for p in _problems(cib) if p.severity is Severity.ERROR), None) is None


def _problems(cib: etree._Element) -> Iterator[CibProblem]:
    if cib.tag != "cib":
        yield NotACib(tag=str(cib.tag), place=place_of(cib))
        return
    if reason := find_limit_violation(cib):
        yield Unreadable(path="/cib", reason=reason)
        return
    schema = cib.get("validate-with")
    if schema == "none":
        yield NoValidation(path="/cib", place=place_of(cib))
        return
    if schema_rank(schema) < 0:
        yield UnknownSchema(path="/cib", schema=schema or "", place=place_of(cib))
    configuration = cib.find("configuration")
    if configuration is None:
        yield MissingSection(path="/cib", section="configuration", place=place_of(cib))
        return
    yield from _check_children(cib, "/cib")
    yield from _check_sections(configuration)
    known = load_shapes()
    for element in configuration.iterdescendants(*(tag for tag in known if tag not in _OUTLINE)):
        yield from _check_element(element, known[element.tag])
    yield from _check_ids(configuration)
    yield from _check_resources(configuration)


def _check_sections(configuration: etree._Element) -> Iterator[CibProblem]:
    for entry in load_shapes()["configuration"].required_children:
        if configuration.find(entry.name) is None:
            yield MissingSection(path="/cib/configuration", section=entry.name, place=place_of(configuration))
    yield from _check_children(configuration, "/cib/configuration")
    for section in configuration.iterchildren(*CONFIGURATION_SECTIONS):
        yield from _check_children(section, f"/cib/configuration/{section.tag}")


def _check_children(element: etree._Element, path: str = "") -> Iterator[CibProblem]:
    """Check the names of an element's children. Any element within a section may also have a <description>."""
    allowed = load_shapes()[element.tag].children
    for child in element.iterchildren(etree.Element):
        if child.tag not in allowed and (child.tag != "description" or element.tag in _OUTLINE):
            yield UnknownElement(path=path or describe(element), tag=child.tag, place=place_of(child))


def _check_element(element: etree._Element, shape: Shape) -> Iterator[CibProblem]:
    if len(element) and element.tag not in OPEN:
        yield from _check_children(element)
    for entry in shape.required:
        if entry.mark == "!!" and not element.get(entry.name):
            is_reference = entry.name == "id" and "id-ref" in shape.attributes and element.get("id-ref")
            if not is_reference:
                yield MissingAttribute(path=describe(element), attribute=entry.name, place=place_of(element))
    for entry in shape.enforced_values:
        value = element.get(entry.name)
        if value is not None and not any(matches(value, choice) for choice in entry.values):
            path, wanted = describe(element), describe_values(entry, NEWEST)
            yield BadValue(path=path, attribute=entry.name, value=value, wanted=wanted, place=place_of(element))
    if element.tag == "rule" and element.get("id-ref") is None and not any(c.tag in shape.children for c in element):
        yield MissingSection(path=describe(element), section="expression", place=place_of(element))


def _check_resources(configuration: etree._Element) -> Iterator[CibProblem]:
    """Check that primitives have an agent or template, and that groups and clones have members."""
    for element in configuration.iterfind("resources//*"):
        if element.tag == "primitive" and element.get("template") is None:
            for name in ("class", "type"):
                if element.get(name) is None:
                    yield MissingAttribute(path=describe(element), attribute=name, place=place_of(element))
        if element.tag == "group" and element.find("primitive") is None:
            yield MissingSection(path=describe(element), section="primitive", place=place_of(element))
        if element.tag == "clone" and element.find("primitive") is None and element.find("group") is None:
            yield MissingSection(path=describe(element), section="primitive", place=place_of(element))


def _check_ids(configuration: etree._Element) -> Iterator[CibProblem]:
    seen: set[str] = set()
    # The id of these elements refers to another element, or is the name of a node, user or group.
    free = {tag for tag, shape in load_shapes().items() if "id" in shape.attributes and shape.attributes["id"].values}
    for element in configuration.iter(etree.Element):
        ident = element.get("id")
        if ident is None or element.tag in free:
            continue
        if ident in seen:
            yield DuplicateId(path=describe(element), ident=ident, place=place_of(element))
        elif not is_id(ident):
            yield BadId(path=describe(element), ident=ident, place=place_of(element))
        seen.add(ident)
    references: Any = map(configuration.xpath, _REFERENCES)
    for value in chain.from_iterable(references):
        if value not in seen:
            path, place = describe(value.getparent()), place_of(value.getparent())
            yield UnknownReference(path=path, attribute=value.attrname, ident=str(value), place=place)


def describe(element: etree._Element) -> str:
    ident = element.get("id")
    where = f"<{element.tag}>" if ident is None else f'<{element.tag} id="{ident}">'
    parent = element.getparent()
    if ident is not None or parent is None:
        return where
    above = parent.get("id")
    return f"{where} in <{parent.tag}>" if above is None else f'{where} in <{parent.tag} id="{above}">'


def place_of(element: etree._Element) -> Place | None:
    line = element.sourceline
    return Place(line=line) if isinstance(line, int) and line else None
