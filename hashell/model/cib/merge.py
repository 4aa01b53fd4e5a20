"""Three-way merge of CIB configurations.

The units of merging are an object, each operation of a resource, its parameters as a whole, and each cluster option,
default, meta attribute, utilization and node attribute. A unit that both sides changed is a conflict.
"""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Iterator, Mapping
from itertools import count
from typing import TypeAlias

from lxml import etree
from lxml.etree import _Element as Element

from hashell.lightclass import dataclass
from hashell.model.secrets import mask_attribute
from hashell.model.text.xml_format import canonical

Key: TypeAlias = tuple[object, str, int]

_RESOURCES = ("primitive", "template", "group", "clone", "master", "bundle")
# Sets whose pairs are merged independently, as are a node's attributes.
_SETS = ("cluster_property_set", "meta_attributes", "utilization")
# Elements inside an object that have their own ids.
_PARTS = ("instance_attributes", "nvpair", "op", *_SETS)
# Elements whose child order is significant.
_ORDERED = ("group", "fencing-topology")


@dataclass(frozen=True)
class MergeConflict:
    """A merge conflict: the object, the affected part, and a summary of each version ("" if deleted)."""

    owner: str
    what: str
    now: str
    wanted: str

    def __str__(self) -> str:
        subject = f"{self.what} of {self.owner}" if self.what else self.owner
        return f"{subject} is now {self.now or 'absent'}, but was to be {self.wanted or 'deleted'}"


@dataclass(frozen=True)
class MergeResult:
    """The merged XML (`root`) and the conflicts (`clashes`) from a three-way merge of CIB configurations.

    `root` must not be used if there are conflicts.
    """

    root: Element
    clashes: tuple[MergeConflict, ...]


def merge(base: Element, mine: Element, current: Element, settled: Mapping[str, bool] | None = None) -> MergeResult:
    """Merge local configuration edits into a copy of the current CIB, keeping its status and version.

    The edits are the changes from `base` to `mine`. `settled` maps the object id of each resolved conflict to whether
    the local version wins.
    """
    work = _Merge(settled or {})
    root = copy.deepcopy(current)
    parts = [cib.find("configuration") for cib in (base, mine, current)]
    configuration = work.element(*(etree.Element("configuration") if part is None else part for part in parts))
    old = root.find("configuration")
    if configuration is not None and old is not None:
        work.deduplicate_resources(configuration, old)
        _deduplicate_ids(configuration, old)
        root.replace(old, configuration)
    elif configuration is not None:
        root.insert(0, configuration)
    schema = mine.get("validate-with")
    if schema and schema != base.get("validate-with"):
        root.set("validate-with", schema)
    return MergeResult(root, tuple(work.clashes))


def _deduplicate_ids(configuration: Element, theirs: Element) -> None:
    """Give unique ids to nested elements, such as nvpairs, whose ids collide after a merge.

    Renaming an object can leave the ids of its nested elements unchanged. If the merge keeps both the renamed object
    and the original one, those ids appear twice.
    """
    parts = [part for part in configuration.iter(*_PARTS) if part.get("id")]
    taken = Counter(part.get("id", "") for part in parts)
    if len(taken) == len(parts):
        return
    holders = {part.get("id"): owner_of(part) for part in theirs.iter(*_PARTS)}
    for part in parts:
        name = part.get("id", "")
        if taken[name] > 1 and owner_of(part) != holders.get(name):
            free = next(each for number in count(1) if (each := f"{name}-{number}") not in taken)
            part.set("id", free)
            taken.update({name: -1, free: 1})


class _Merge:
    def __init__(self, settled: Mapping[str, bool]) -> None:
        self.clashes: list[MergeConflict] = []
        self._settled = settled

    def _takes_mine(self, clash: MergeConflict) -> bool:
        """Return whether the user has resolved a merge conflict in favour of the local edit.

        If the user has not decided yet, the conflict is appended to `self.clashes` and the result is False.
        """
        if clash.owner not in self._settled:
            self.clashes.append(clash)
        return self._settled.get(clash.owner, False)

    def deduplicate_resources(self, configuration: Element, theirs: Element) -> None:
        """Keep one copy of a resource that both sides of a merge moved to different parents, such as two groups."""
        found: dict[str, list[Element]] = {}
        for resource in configuration.iterfind("resources//*[@id]"):
            if resource.tag in _RESOURCES:
                found.setdefault(resource.get("id", ""), []).append(resource)
        holders = {each.get("id", ""): _describe_parent(each) for each in theirs.iterfind("resources//*[@id]")}
        for name, places in found.items():
            for place in places[1:]:
                kept, other = (place, places[0]) if _describe_parent(place) == holders.get(name) else (places[0], place)
                if self._takes_mine(MergeConflict(name, "the place", _describe_parent(kept), _describe_parent(other))):
                    kept, other = other, kept
                above = other.getparent()
                if above is not None:
                    above.remove(other)
                places[0] = kept

    def element(self, base: Element | None, mine: Element | None, theirs: Element | None) -> Element | None:
        """Merge three versions of an element. Return None if it is deleted."""
        if are_elements_equal(mine, base) or are_elements_equal(mine, theirs):
            return copy.deepcopy(theirs)
        if are_elements_equal(theirs, base):
            return copy.deepcopy(mine)
        found = [one for one in (mine, theirs, base) if one is not None]
        gone = mine is None or theirs is None
        if base is None and found[0].tag == "node":
            base = etree.Element("node")  # the cluster adds this entry by itself when the node first joins
        if not is_divisible(found[0]) or ((gone or base is None) and not _is_pure_container(found[0])):
            return (
                _prefer_mine(base, mine, theirs)
                if self._takes_mine(_build_conflict(mine, theirs))
                else copy.deepcopy(theirs)
            )
        sides = [_empty_copy(found[0]) if one is None else one for one in (base, mine, theirs)]
        result = self._merge_contents(*sides)
        return None if gone and not len(result) else result

    def _merge_contents(self, base: Element, mine: Element, theirs: Element) -> Element:
        result = etree.Element(theirs.tag)
        self._attributes(base, mine, theirs, result)
        old, ours, others = children_by_key(base), children_by_key(mine), children_by_key(theirs)
        merged = {key: self.element(old.get(key), ours.get(key), others.get(key)) for key in {**others, **ours, **old}}
        mine_leads = _is_moved(list(old), list(ours))
        if theirs.tag in _ORDERED and len({tuple(_members(side)) for side in (old, ours, others)}) == 3:
            name = theirs.get("id", str(theirs.tag))
            mine_leads = self._takes_mine(
                MergeConflict(name, "the order", " ".join(_members(others)), " ".join(_members(ours)))
            )
        for key in _order(list(ours), list(others)) if mine_leads else _order(list(others), list(ours)):
            child = merged[key]
            if child is not None:
                result.append(child)
        return result

    def _attributes(self, base: Element, mine: Element, theirs: Element, result: Element) -> None:
        for name in dict.fromkeys(str(name) for side in (theirs, mine) for name, _ in side.items()):
            was, ours, other = (side.get(name) for side in (base, mine, theirs))
            value = other if ours == was else ours
            if ours not in (was, other) and other != was:
                value = (
                    ours if self._takes_mine(MergeConflict(owner_of(theirs), name, other or "", ours or "")) else other
                )
            if value is not None:
                result.set(name, value)


def _prefer_mine(base: Element | None, mine: Element | None, theirs: Element | None) -> Element | None:
    """Resolve a merge conflict by returning a copy of the local version (`mine`) of an element.

    Parameters and operation attributes that were changed only in the other version (`theirs`) are carried over into the
    copy. All other changes in that version are discarded.
    """
    result = copy.deepcopy(mine)
    if base is None or result is None or theirs is None:
        return result
    if base.tag == result.tag == theirs.tag == "op":
        for name in dict.fromkeys(str(name) for side in (base, theirs) for name, _ in side.items()):
            if result.get(name) == base.get(name) != theirs.get(name):
                result.attrib.pop(name, "")
                result.attrib.update({name: value} if (value := theirs.get(name)) is not None else {})
    elif all(part.tag == "nvpair" for side in (base, result, theirs) for part in side):
        was, ours, others = ({pair.get("name", ""): pair for pair in side} for side in (base, result, theirs))
        for name in {**was, **others}:
            if _value(was, name) == _value(ours, name) != _value(others, name):
                if name in ours:
                    result.remove(ours[name])
                if name in others:
                    result.append(copy.deepcopy(others[name]))
    return result


def _value(pairs: Mapping[str, Element], name: str) -> str | None:
    return pairs[name].get("value") if name in pairs else None


def are_elements_equal(one: Element | None, other: Element | None) -> bool:
    """Return whether two elements are equal, or both None.

    Tail text is ignored, and so is attribute order, which can change when an element is rewritten.
    """
    if one is None or other is None:
        return one is other
    texts = [etree.tostring(each, with_tail=False) for each in (one, other)]
    if texts[0] == texts[1] or len(texts[0]) != len(texts[1]):
        return texts[0] == texts[1]
    return canonical(one) == canonical(other)


def is_set(element: Element) -> bool:
    """Return whether the element is an attribute set whose concurrent edits are merged nvpair by nvpair.

    This applies to cluster properties, meta attributes, utilization and node attributes, unless the set has a rule or
    an `id-ref`.
    """
    parent = element.getparent()
    of_node = element.tag == "instance_attributes" and parent is not None and parent.tag == "node"
    return (element.tag in _SETS or of_node) and element.find("rule") is None and element.get("id-ref") is None


def is_divisible(element: Element) -> bool:
    """Return whether an element is merged child by child and attribute by attribute, rather than as one unit."""
    parent = element.getparent()
    return (
        parent is None
        or parent.tag == "configuration"
        or is_set(element)
        or element.tag in ("configuration", "node", "operations", *_RESOURCES)
    )


def _is_pure_container(element: Element) -> bool:
    """Return whether an XML element only groups its children, as a CIB section or <operations> does.

    If one version of the CIB lacks such an element, the merge treats it as present but empty.
    """
    parent = element.getparent()
    return is_set(element) or element.tag == "operations" or (parent is not None and parent.tag == "configuration")


def _empty_copy(element: Element) -> Element:
    """Return a childless copy of an element, as a placeholder for a side of the merge that lacks it."""
    return etree.Element(element.tag, {str(name): str(value) for name, value in element.items()})


def children_by_key(element: Element) -> dict[Key, Element]:
    """Index an XML element's children so that a three-way merge can match them across versions of the CIB.

    The key is (tag, id, n), where n numbers the children that share a tag and id.
    """
    found: dict[Key, Element] = {}
    for child in element:
        name = (child.get("id") or child.get("id-ref") or "") if isinstance(child.tag, str) else child.text or ""
        number = 0
        while (key := (child.tag, name, number)) in found:
            number += 1
        found[key] = child
    return found


def _members(side: dict[Key, Element]) -> Iterator[str]:
    return (name for tag, name, _ in side if tag in (*_RESOURCES, "fencing-level"))


def _is_moved(old: list[Key], ours: list[Key]) -> bool:
    """Return whether the children common to two versions of an XML element have been reordered."""
    kept = set(old) & set(ours)
    return [key for key in ours if key in kept] != [key for key in old if key in kept]


def _order(order: list[Key], further: list[Key]) -> list[Key]:
    """Merge two sequences of element keys by inserting those missing from `order`, and return `order`.

    Each new key stays next to its neighbour in `further`. For example, [a, c] and [a, b, c] give [a, b, c].
    """
    known = set(order)
    first = next((key for key in further if key in known), None)
    place = order.index(first) if first is not None else len(order)
    for key in further:
        if key in known:
            place = order.index(key) + 1
        else:
            order.insert(place, key)
            place += 1
    return order


def _describe_parent(resource: Element) -> str:
    """Describe a resource's parent for a conflict message."""
    above = resource.getparent()
    return "by itself" if above is None or above.tag not in _RESOURCES else f"in {above.get('id')}"


def owner_of(element: Element) -> str:
    """Return the id of the resource, or else the top-level object, that contains an element."""
    node = element
    while node.tag not in _RESOURCES and (parent := node.getparent()) is not None and parent.tag != "configuration":
        above = parent.getparent()
        if above is None or above.tag == "configuration":
            break
        node = parent
    return node.get("uname") or node.get("id") or str(node.tag)


def _build_conflict(mine: Element | None, theirs: Element | None) -> MergeConflict:
    present = theirs if theirs is not None else mine
    assert present is not None
    owner = owner_of(present)
    if present.tag == "nvpair":
        return MergeConflict(
            owner, present.get("name", ""), *("" if one is None else mask_attribute(one) for one in (theirs, mine))
        )
    what = "" if present.get("id") == owner else f"{present.tag} {present.get('name') or ''}".strip()
    return MergeConflict(owner, what, *("" if one is None else _summarize(one) for one in (theirs, mine)))


def _summarize(element: Element) -> str:
    """Format an element's nvpairs and attributes for a merge conflict message, with secrets redacted."""
    values = [f"{pair.get('name')}={mask_attribute(pair)}" for pair in element.iter("nvpair")]
    values += [f"{name!s}={value!s}" for name, value in element.items() if name not in ("id", "name")]
    return " ".join(values) or "there"
