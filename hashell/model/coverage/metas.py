"""What the user says of a resource in its meta attributes, wherever he may say it.

Rules beside them are not looked at: what may hold counts as said.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import TYPE_CHECKING

from hashell.model.coverage.agents import NAMESPACE

if TYPE_CHECKING:
    from lxml.etree import _Element

_ABOVE = ("group", "clone", "master")


class Metas:
    """The meta attributes of a CIB's configuration. References are looked up in an index: there may be thousands."""

    def __init__(self, configuration: _Element) -> None:
        self._configuration = configuration
        self._templates = {each.get("id"): each for each in configuration.iterfind("resources/template")}
        self._requires = _says(configuration, "requires")
        self._leases = _says(configuration, "fencing-lease")
        self._namespaces = _says(configuration, NAMESPACE)

    @cached_property
    def _named(self) -> dict[tuple[object, str | None], _Element]:
        """What a reference may mean."""
        found = self._configuration.iter("meta_attributes", "instance_attributes", "nvpair")
        return {(each.tag, each.get("id")): each for each in found if each.get("id") is not None}

    def agent(self, primitive: _Element) -> _Element:
        """The element that names the agent: the primitive, or its template."""
        return self._templates.get(primitive.get("template"), primitive)

    @cached_property
    def _defaults(self) -> dict[str, set[str]]:
        above = self._configuration.findall("rsc_defaults")
        names = ("requires", "fencing-lease")
        return {name: {value for each in above for value in self.values(each, name)} for name in names}

    def lease(self, primitive: _Element) -> set[str]:
        """The values that `fencing-lease` may have: what is said nearest to the resource counts."""
        if not self._leases:
            return set()
        for element in self._sources(primitive):
            if found := set(self.values(element, "fencing-lease")):
                return found
        return self._defaults["fencing-lease"]

    def _sources(self, primitive: _Element) -> Iterator[_Element]:
        """The elements that say something of a resource, the nearest first."""
        yield primitive
        yield self.agent(primitive)
        yield from (each for each in primitive.iterancestors() if each.tag in _ABOVE)

    def requires(self, primitive: _Element) -> set[str]:
        """The values that `requires` may have; none: the user leaves it to the cluster."""
        if not self._requires:
            return set()
        found = set(self._defaults["requires"])
        for element in self._sources(primitive):
            found.update(self.values(element, "requires"))
            for operation in element.iterfind("operations/op"):
                found.update(self.values(operation, "requires"))
        return found

    def has_namespace(self, primitive: _Element) -> bool:
        """Whether its parameters may name a network namespace."""
        sources = self._sources(primitive) if self._namespaces else ()
        return any(value for each in sources for value in self.values(each, NAMESPACE, "instance_attributes"))

    def values(self, element: _Element, name: str, blocks: str = "meta_attributes") -> Iterator[str]:
        """All values, in small letters, that an element has for a name, as an attribute or in its blocks."""
        if (given := element.get(name)) is not None:
            yield given.lower()
        for child in element.iterchildren(blocks):
            block = self._meant(child)
            for pair in block.iter("nvpair") if block is not None else ():
                meant = self._meant(pair)
                if meant is not None and name in (pair.get("name"), meant.get("name")):
                    yield meant.get("value", "").lower()

    def _meant(self, element: _Element) -> _Element | None:
        reference = element.get("id-ref")
        return element if reference is None else self._named.get((element.tag, reference))


def _says(configuration: _Element, name: str) -> bool:
    """Whether there is a word of it anywhere."""
    return bool(configuration.xpath(f"boolean(.//*[@name='{name}' or @{name}])"))
