"""Field bindings, which read and write one form value in an object's XML and leave the rest untouched."""

from __future__ import annotations

import copy
import shlex
from collections.abc import Callable, Collection
from typing import Protocol

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.syntax_tree import CHILD_REF, detach
from hashell.grammar.tokenizer import quote_word
from hashell.lightclass import dataclass
from hashell.model.values.scores import score

# The conventional order of a resource's child elements.
_ORDER = ("instance_attributes", "meta_attributes", "utilization", "operations")


class FieldBinding(Protocol):
    """Reads and writes one field's value in an XML element. An empty value means unset."""

    def read(self, element: Element) -> str: ...

    def write(self, element: Element, value: str) -> None: ...


@dataclass(frozen=True)
class Attribute:
    """Binds a form field to an XML attribute of a configuration object or of one of its child elements.

    A missing child element is created on demand.
    """

    name: str
    inside: str = ""

    def read(self, element: Element) -> str:
        holder = element.find(self.inside) if self.inside else element
        return holder.get(self.name, "") if holder is not None else ""

    def write(self, element: Element, value: str) -> None:
        holder = element.find(self.inside) if self.inside else element
        if holder is None:
            holder = etree.SubElement(element, self.inside)
        if value:
            holder.set(self.name, value)
        else:
            holder.attrib.pop(self.name, "")
        if self.inside and not holder.attrib and not len(holder):
            element.remove(holder)


def find_child(element: Element, path: str, ident: str) -> Element | None:
    """Return the element at `path` that has this id. An empty id stands for a new element, and gives None."""
    return next((child for child in element.iterfind(path) if ident and child.get("id") == ident), None)


def own_sets(element: Element, tag: str) -> list[Element]:
    """Return an object's attribute sets that have no rule or id-ref, highest precedence first."""
    found = [s for s in element.findall(tag) if s.get("id-ref") is None and s.find("rule") is None]
    found.reverse()
    return sorted(found, key=lambda one: -score(one.get("score")))


@dataclass(frozen=True)
class Pair:
    """Binds a form field to one nvpair in an attribute set. `also` lists aliases of the nvpair's name."""

    tag: str
    name: str
    also: tuple[str, ...] = ()

    def read(self, element: Element) -> str:
        return next((pair.get("value", "") for pair in self._find(element)), "")

    def write(self, element: Element, value: str) -> None:
        found = self._find(element)
        for pair in found:
            if value:
                pair.set("value", value)
            else:
                _remove_and_prune(pair)
        if value and not found:
            etree.SubElement(_set_for(element, self.tag), "nvpair", name=self.name, value=value)

    def _find(self, element: Element) -> list[Element]:
        """Return the first nvpair of each name, in the order of their precedence."""
        sets = [element] if element.tag == self.tag else own_sets(element, self.tag)
        pairs = [pair for one in sets for pair in one.findall("nvpair") if pair.get("value") is not None]
        by_name = {pair.get("name"): pair for pair in reversed(pairs)}
        return [by_name[name] for name in dict.fromkeys((self.name, *self.also)) if name in by_name]


def _remove_and_prune(part: Element) -> None:
    """Remove an nvpair or operation, and its parent element if that becomes empty."""
    holder = part.getparent()
    detach(part)
    if holder is not None and holder.getparent() is not None and not len(holder):
        detach(holder)


def _set_for(element: Element, tag: str) -> Element:
    """Find or create the attribute set, such as `meta_attributes`, in which to store an object's new nvpair.

    Sets with a rule or `id-ref` are not used. A new set is placed after the existing ones, because the last set wins
    when scores are equal.
    """
    if element.tag == tag:
        return element
    own = own_sets(element, tag)
    if own:
        return own[0]
    made = etree.Element(tag)
    rank = _ORDER.index(tag) if tag in _ORDER else len(_ORDER)
    before = [c for c in element if isinstance(c.tag, str) and c.tag in _ORDER[: rank + 1]]
    element.insert(element.index(before[-1]) + 1 if before else 0, made)
    return made


def _parse_pairs(value: str) -> dict[str, str]:
    """Parse `name=value name=value` into a dict."""
    return {name: text for name, _, text in (word.partition("=") for word in shlex.split(value))}


@dataclass(frozen=True)
class OtherPairs:
    """Binds a catch-all form field to the nvpairs that have no dedicated field, as `name=value` words."""

    tag: str
    known: Collection[str] = ()

    def read(self, element: Element) -> str:
        return " ".join(quote_word(f"{p.get('name')}={p.get('value')}") for p in self._pairs(element))

    def write(self, element: Element, value: str) -> None:
        wanted = _parse_pairs(value)
        for pair in self._pairs(element):
            if pair.get("name") not in wanted:
                _remove_and_prune(pair)
        for name, text in wanted.items():
            Pair(self.tag, name).write(element, text)

    def _pairs(self, element: Element) -> list[Element]:
        sets = [element] if element.tag == self.tag else own_sets(element, self.tag)
        pairs = [pair for one in sets for pair in one.findall("nvpair") if pair.get("value") is not None]
        named = {pair.get("name"): pair for pair in reversed(pairs) if pair.get("name")}
        return [pair for pair in pairs if named.get(pair.get("name")) is pair and pair.get("name") not in self.known]


@dataclass(frozen=True)
class Operation:
    """Binds a form field to one attribute of a resource operation, such as the monitor timeout.

    `ident` is the operation's XML id. If the operation does not exist, filling in the field creates it with the
    recommended attributes in `advised`. If `essential` is true, as for a monitor's interval, clearing the field removes
    the whole operation.
    """

    name: str
    attribute: str
    ident: str = ""
    advised: tuple[tuple[str, str], ...] = ()
    essential: bool = False

    def read(self, element: Element) -> str:
        found = self._find(element)
        return found.get(self.attribute, "") if found is not None else ""

    def write(self, element: Element, value: str) -> None:
        found = self._find(element)
        if found is None and value:
            found = etree.SubElement(self._list(element), "op", {"name": self.name, **dict(self.advised)})
        if found is None:
            return
        if value:
            found.set(self.attribute, value)
        elif not self.essential:
            found.attrib.pop(self.attribute, "")
        else:
            _remove_and_prune(found)

    def _find(self, element: Element) -> Element | None:
        role = dict(self.advised).get("role")
        return next(
            (
                op
                for op in element.findall("operations/op")
                if op.get("name") == self.name
                and op.get("id", "") == self.ident
                and (self.ident or op.get("role") == role)
            ),
            None,
        )

    def _list(self, element: Element) -> Element:
        own = next((o for o in element.findall("operations") if o.get("id-ref") is None), None)
        return own if own is not None else etree.SubElement(element, "operations")


@dataclass(frozen=True)
class Members:
    """Binds a form field to the ordered member ids of a group, clone or bundle.

    The `find` callback looks up a resource by id.
    """

    find: Callable[[str], Element | None]

    def read(self, element: Element) -> str:
        return " ".join(c.get("id", "") for c in element if c.tag in ("primitive", "group", CHILD_REF))

    def write(self, element: Element, value: str) -> None:
        for child in [c for c in element if c.tag in ("primitive", "group", CHILD_REF)]:
            element.remove(child)
        for name in value.split():
            found = self.find(name)
            element.append(copy.deepcopy(found) if found is not None else etree.Element(CHILD_REF, id=name))


@dataclass(frozen=True)
class ChildAttributes:
    """Binds a form field to the attributes of a nested XML element, written as `name=value` words.

    inside: the tag of the element's parent. ident: the element's id, or "" to add a new element.
    """

    inside: str
    tag: str
    ident: str = ""

    def read(self, element: Element) -> str:
        found = find_child(element, f"{self.inside}/{self.tag}", self.ident)
        given = [] if found is None else [(str(name), str(value)) for name, value in found.items() if name != "id"]
        return " ".join(quote_word(f"{name}={value}") for name, value in given)

    def write(self, element: Element, value: str) -> None:
        found = find_child(element, f"{self.inside}/{self.tag}", self.ident)
        if found is not None:
            for name in [name for name in found.attrib if name != "id"]:
                del found.attrib[name]
        if not value and found is not None:
            _remove_and_prune(found)
        if not value:
            return
        if found is None:
            holder = element.find(self.inside)
            holder = holder if holder is not None else etree.SubElement(element, self.inside)
            found = etree.SubElement(holder, self.tag)
        for name, text in _parse_pairs(value).items():
            found.set(name, text)


@dataclass(frozen=True)
class References:
    """Binds a form field to a list of id references, such as a tag's objects or an ACL user's roles."""

    tag: str

    def read(self, element: Element) -> str:
        return " ".join(child.get("id", "") for child in element.findall(self.tag))

    def write(self, element: Element, value: str) -> None:
        for child in element.findall(self.tag):
            element.remove(child)
        for name in value.split():
            etree.SubElement(element, self.tag, id=name)
