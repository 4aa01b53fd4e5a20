"""Generation of ids for XML elements that have none (docs/protocols/crm-language.md 3.2)."""

from __future__ import annotations

from collections.abc import Iterable
from itertools import count

from lxml import etree

from hashell.grammar.syntax_tree import CHILD_REF

_NEVER = frozenset({
    "operations", "fencing-topology", "network", "docker", "podman", "rkt", "storage", "select", "select_nodes",
    "select_fencing", "select_resources", "select_attributes", "resource_ref", "obj_ref", "role", CHILD_REF,
})  # fmt: skip
_FIRST_PREFIX = {
    "node": "node",
    "primitive": "rsc",
    "template": "rsc",
    "group": "grp",
    "clone": "grp",
    "master": "grp",
    "rsc_location": "location",
    "fencing-topology": "fencing",
}
_WITH_TAG = frozenset({"instance_attributes", "meta_attributes", "utilization", "rule", "duration", "date_spec"})
_KEYS: dict[str, tuple[str, ...]] = {
    "nvpair": ("name",),
    "op": ("name", "interval"),
    "rule": ("score", "score-attribute"),
    "expression": ("attribute", "operation", "value"),
    "fencing-level": ("target", "devices"),
    "recipient": ("value",),
    "alert": ("path",),
    "node": ("uname",),
}


class IdStore:
    """The XML ids in use in a CIB, for generating unique ones.

    Node ids have their own namespace and are omitted.
    """

    def __init__(self, ids: Iterable[str] = ()) -> None:
        self._used = dict.fromkeys(ids)
        self._reserved: dict[str, None] = {}

    @classmethod
    def of(cls, root: etree._Element) -> IdStore:
        """Create an `IdStore` that holds every id used in an XML tree."""
        return cls(e.get("id", "") for e in root.iter(etree.Element) if e.get("id"))

    def __contains__(self, ident: str) -> bool:
        return ident in self._used

    def add(self, ident: str) -> None:
        self._used[ident] = None

    def reserve(self, ident: str) -> None:
        """Reserve an id that a later crm statement sets explicitly, so that no generated id collides with it."""
        self._reserved[ident] = None

    def _taken(self, ident: str) -> bool:
        return ident in self._used or ident in self._reserved

    def discard_tree(self, element: etree._Element) -> None:
        """Free the ids of an element that is being replaced or removed."""
        for inner in element.iter(etree.Element):
            self._used.pop(inner.get("id", ""), None)

    def new(self, wanted: str) -> str:
        """Allocate a unique id: the requested one or, if it is taken, the first free one with a suffix -0, -1, …"""
        wanted = wanted.replace("#", ".")
        candidate = wanted
        if self._taken(candidate):
            free = (f"{wanted}-{n}" for n in count() if not self._taken(f"{wanted}-{n}"))
            candidate = next(free)
        self._used[candidate] = None
        return candidate


def assign(element: etree._Element, store: IdStore, previous: etree._Element | None = None) -> None:
    """Generate the missing ids in an XML tree, reusing those from the object's previous version."""
    for inner in element.iter(etree.Element):
        if inner.get("id") and inner.tag not in _NEVER:
            store.add(inner.get("id", ""))
    _walk(element, _FIRST_PREFIX.get(element.tag, ""), store, previous)


def _walk(element: etree._Element, prefix: str, store: IdStore, old: etree._Element | None) -> None:
    tag, ident = element.tag, element.get("id")
    if not isinstance(tag, str) or tag == CHILD_REF:
        return
    if not ident and tag not in _NEVER and element.get("id-ref") is None:
        if old is not None and old.get("id"):
            ident = old.get("id", "")
            store.add(ident)
        else:
            ident = element.get("uname") or store.new(_derive_id(element, prefix))
        element.set("id", ident)
    if tag == "node" and element.get("uname"):
        prefix = element.get("uname", "")
    elif ident:
        prefix = ident
    candidates = list(old) if old is not None else []
    for child in element:
        match = _match(child, candidates) if candidates else None
        if match is not None:
            candidates.remove(match)
        _walk(child, prefix, store, match)


def _match(element: etree._Element, candidates: list[etree._Element]) -> etree._Element | None:
    keys = _KEYS.get(element.tag, ())
    for candidate in candidates:
        if candidate.tag != element.tag or any(candidate.get(k) != element.get(k) for k in keys):
            continue
        if element.get("id") and candidate.get("id") != element.get("id"):
            continue
        return candidate
    return None


def _derive_id(element: etree._Element, prefix: str) -> str:
    if prefix.isdigit() and element.tag != "node":
        prefix = f"num-{prefix}"
    if element.tag == "nvpair":
        return f"{prefix}-{element.get('name', '')}"
    if element.tag == "op":
        interval = element.get("interval")
        name = f"{prefix}-{element.get('name', '')}"
        return f"{name}-{interval}" if interval else name
    if element.tag in _WITH_TAG:
        return f"{prefix}-{element.tag}"
    if element.tag in ("expression", "date_expression"):
        return f"{prefix}-expression"
    return prefix
