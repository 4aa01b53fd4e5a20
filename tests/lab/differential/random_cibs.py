"""Seeded random CIBs for a schema version, and mutations of them.

The generator walks the installed RELAX NG files and knows nothing of hashell's table, so it also produces the syntax
that the table lacks.
"""

from __future__ import annotations

import copy
import itertools
import random
from collections.abc import Iterator
from pathlib import Path

from lxml import etree
from lxml.etree import _Element as Element

_RNG = "{http://relaxng.org/ns/structure/1.0}"
_SAMPLES = {
    "boolean": ("true", "false", "1", "0"),
    "integer": ("0", "-7", "+12", "1000000000000"),
    "nonNegativeInteger": ("0", "3"),
    "positiveInteger": ("1", "9", "10"),
}
_ODD_VALUES = (
    "", "x", "é", "1st", "a b", "a,b", "a,", "0", "-0", "-1", "+1", "09", "10", " 1 ", "1.5", "1-5", "inf", "yes",
    "True", "started", "neq",
)  # fmt: skip
_ODD_NAMES = ("description", "with-rsc-rol", "rsc-instance", "first-instance")
_MAX_DEPTH = 8

# The definitions of a grammar by name, and those of the grammars around it.
Scope = tuple[dict[str, Element], ...]


class Generator:
    """Generates CIBs from the RELAX NG files in a directory."""

    def __init__(self, directory: Path, seed: str) -> None:
        self._files = {path.name: etree.parse(path).getroot() for path in sorted(directory.glob("*.rng"))}
        self._files.pop("crm_mon.rng", None)
        self._random = random.Random(seed)
        self._numbers = itertools.count()
        self._references: list[tuple[Element, str]] = []
        self._ids: list[str] = []
        self._tags = self._collect("element", "@name")
        self._attributes = self._collect("attribute", "@name")
        self._keywords = sorted(
            {value.text or "" for root in self._files.values() for value in root.iter(f"{_RNG}value")}
        )
        self._reserved = self._collect("except", "*/*/text() | *[not(*)]/text()")

    def _collect(self, pattern: str, path: str) -> list[str]:
        patterns = [each for root in self._files.values() for each in root.iter(f"{_RNG}{pattern}")]
        return sorted({str(text) for each in patterns for text in each.xpath(path)} | set(_ODD_NAMES))

    def generate(self, schema: str) -> Element:
        """Return a CIB that follows a schema's grammar. Most are valid, but not all values are."""
        holder = etree.Element("holder")
        self._references, self._ids = [], []
        self._expand(self._files[f"{schema}.rng"], holder, ())
        for element, name in self._references:
            element.set(name, self._random.choice(self._ids or ["nothing"]))
        holder[0].set("validate-with", schema)
        return copy.deepcopy(holder[0])

    def _expand(self, pattern: Element, parent: Element, scope: Scope) -> None:
        kind, parts = etree.QName(pattern).localname, list(pattern.iterchildren(f"{_RNG}*"))
        if kind == "externalRef":
            if not pattern.attrib["href"].startswith("status"):
                self._expand(self._files[pattern.attrib["href"]], parent, ())
            return
        if kind == "attribute":
            self._add_attribute(pattern, parent, scope)
            return
        if kind == "grammar":
            scope = (self._define(pattern), *scope)
            parts = [scope[0]["start"]]
        elif kind in ("ref", "parentRef"):
            scope = scope if kind == "ref" else scope[1:]
            parts = [scope[0][pattern.attrib["name"]]]
        elif kind == "element":
            parent = etree.SubElement(parent, pattern.attrib["name"])
        elif kind == "choice":
            is_deep = len(list(parent.iterancestors())) > _MAX_DEPTH
            parts = self._random.choices(parts[:2] if is_deep else parts)
        elif kind == "interleave":
            self._random.shuffle(parts)
        elif kind in ("optional", "zeroOrMore", "oneOrMore"):
            parts *= self._random.choice(
                {"optional": (0, 1), "zeroOrMore": (0, 0, 1, 1, 2), "oneOrMore": (1, 1, 2)}[kind]
            )
        for part in parts:
            self._expand(part, parent, scope)

    def _define(self, grammar: Element) -> dict[str, Element]:
        definitions: dict[str, Element] = {}
        for include in grammar.iterchildren(f"{_RNG}include"):
            definitions |= self._define(self._files[include.attrib["href"]]) | self._define(include)
        for definition in grammar.iterchildren(f"{_RNG}define", f"{_RNG}start"):
            definitions[definition.get("name", "start")] = definition
        return definitions

    def _add_attribute(self, pattern: Element, element: Element, scope: Scope) -> None:
        name = pattern.attrib["name"].strip()
        reference = pattern.find(f"{_RNG}ref")
        values = pattern if reference is None else scope[0][reference.attrib["name"]]
        choices = values.xpath(
            ".//*[local-name()='value' or local-name()='data'][not(ancestor::*[local-name()='except'])]"
        )
        choice = self._random.choice(choices) if choices else None
        if choice is None:
            value = "text"
        elif choice.tag == f"{_RNG}value":
            value = choice.text
        elif choice.get("type") == "ID":
            value = f"id{next(self._numbers)}"
            self._ids.append(value)
        elif choice.get("type") == "IDREF":
            value = ""
            self._references.append((element, name))
        else:
            value = self._random.choice(_SAMPLES.get(choice.attrib["type"], ("1-5",)))
        element.set(name, value)

    def mutate(self, cib: Element, donor: Element) -> Iterator[Element]:
        """Yield copies of a CIB without end, each with one change. Some changes take parts from `donor`."""
        changes = (self._change_attribute, self._change_attribute, self._change_children, self._borrow, self._rename)
        while True:
            mutant = copy.deepcopy(cib)
            # Choosing the tag first gives rare elements as many changes as nvpairs.
            tag = self._random.choice(sorted({element.tag for element in mutant.iter()}))
            element = self._random.choice(list(mutant.iter(tag)))
            self._random.choice(changes)(element, donor)
            mutant.set("validate-with", cib.attrib["validate-with"])
            yield mutant

    def _change_attribute(self, element: Element, donor: Element) -> None:
        pick = self._random.choice
        name = pick(pick([element.keys() or ["id"], element.keys() or ["id-ref"], self._attributes]))
        ids = element.xpath("//@id") or ["x"]
        value = pick(pick([_ODD_VALUES, self._keywords, ids, [None], [f" {element.get(name, '')} "]]))
        if value is None:
            element.attrib.pop(name, None)
        else:
            element.set(name.strip(), value)

    def _change_children(self, element: Element, donor: Element) -> None:
        change = self._random.choice(("add", "text", "remove", "remove", "repeat", "repeat", "move", "retag"))
        child = self._random.choice(element) if len(element) else None
        if change == "text":
            element.text = self._random.choice(("text", "\n  "))
        elif change == "add" or child is None:
            etree.SubElement(element, self._random.choice(self._tags))
        elif change == "remove":
            element.remove(child)
        elif change == "repeat":
            child.addnext(self._copy(child, element))
        elif change == "move":
            element.insert(self._random.choice((0, len(element))), child)
        else:
            child.tag = self._random.choice(self._tags)

    def _borrow(self, element: Element, donor: Element) -> None:
        """Give an element an attribute or a child of one in the donor, preferably with the same tag."""
        similar = list(donor.iter(element.tag)) if self._random.random() < 0.8 else []
        source = self._random.choice(similar or list(donor.iter()))
        part = self._random.choice([*source.keys(), *source, *source] or ["id"])
        if isinstance(part, str):
            element.set(part, source.get(part, "x"))
        else:
            element.insert(self._random.choice((0, len(element))), self._copy(part, element))

    def _rename(self, element: Element, donor: Element) -> None:
        """Give an nvpair a name that some schemas reserve."""
        pairs = element.xpath(".//nvpair[@name]")
        if not pairs:
            self._borrow(element, donor)
            return
        pair = self._random.choice(pairs)
        pair.set("name", self._random.choice(self._reserved))
        pair.set("value", self._random.choice(self._reserved))

    def _copy(self, part: Element, target: Element) -> Element:
        """Return a copy of an element with new ids, and with references that the target's CIB can resolve."""
        part = copy.deepcopy(part)
        ids = target.xpath("//*[not(self::node or self::acl_target or self::obj_ref)]/@id") or ["x"]
        for element in part.iter():
            for name, value in element.items():
                is_reference = name != "id" or element.tag in ("resource_ref", "obj_ref", "role", "role_ref")
                if value.startswith("id"):
                    element.set(name, self._random.choice(ids) if is_reference else f"id{next(self._numbers)}")
        return part

    def cases(self, schema: str, schemas: list[str], documents: int, mutants: int) -> Iterator[bytes]:
        """Yield CIBs that declare `schema`: generated from it or from one of `schemas`, and mutations of the former."""
        for _ in range(documents):
            cib, donor = self.generate(schema), self.generate(self._random.choice(schemas))
            donor.set("validate-with", schema)
            for each in (cib, donor, *itertools.islice(self.mutate(cib, donor), mutants)):
                yield etree.tostring(each)
