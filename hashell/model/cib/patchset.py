"""Creation and application of CIB patchsets in format 2 (docs/protocols/daemons.md 2.7).

Children are matched by tag and id. Moves follow Pacemaker's rule: siblings are walked in target order, and a child has
moved if its old and new index differ, not counting siblings that were deleted, created or already moved. A child that
moves towards the front is dropped from the old list, one that moves towards the back from the new list.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Sequence

from lxml import etree

from hashell.model.cib.digest import VOLATILE, digest_v2
from hashell.model.cib.document import Rc, attributes, copy_tree
from hashell.model.cib.version import COUNTERS, CibVersion, counter

_STEP = re.compile(r"/([^/\[\]]+)(?:\[@id='(.*?)'\](?=/|$))?")


def element_path(element: etree._Element) -> str:
    """Return an element's patchset path, such as `/cib/configuration/resources/primitive[@id='a']`."""
    steps: list[str] = []
    node: etree._Element | None = element
    while node is not None:
        steps.append(path_step(node))
        node = node.getparent()
    return "".join(reversed(steps))


def path_step(element: etree._Element) -> str:
    """Return the last step of an element's patchset path, with its leading slash."""
    if not isinstance(element.tag, str):
        return "/comment"
    ident = element.get("id")
    return f"/{element.tag}" if ident is None else f"/{element.tag}[@id='{ident}']"


# --- creating ---------------------------------------------------------------------------------------------------


def changes(old: etree._Element, new: etree._Element) -> list[etree._Element]:
    """Compare two versions of a CIB, and return the differences as `<change>` elements in patchset order."""
    return changes_within([(old, new)])


def changes_within(pairs: Sequence[tuple[etree._Element, etree._Element]]) -> list[etree._Element]:
    """Compare only selected subtrees of a CIB, and return the differences as patchset `<change>` elements.

    The subtrees must not overlap, and are given as (old copy, new element) pairs in document order.
    """
    deletes: list[etree._Element] = []
    rest: list[etree._Element] = []
    for old, new in pairs:
        rest += _compare(old, new, element_path(new), deletes, 2 if new.tag == "cib" else 0)
    return deletes + rest


def build_create_change(element: etree._Element) -> etree._Element:
    """Build the patchset `<change>` that adds a copy of `element` to another CIB, at the same position."""
    parent = element.getparent()
    assert parent is not None  # the root is never created
    change = _change("create", element_path(parent), parent.index(element))
    change.append(copy_tree(element))
    return change


def create(
    old: etree._Element, new: etree._Element, *, found: list[etree._Element] | None = None, digest: bool = False
) -> etree._Element | None:
    """Return the patchset (`<diff format="2">`) between two versions of a CIB, or None if they are equal.

    `found` is the result of `changes`, if already computed. With `digest`, the new CIB's version 2 digest is included.
    """
    if found is None:
        found = changes(old, new)
    if not found:
        return None
    patch = assemble(attributes(old), new, found)
    if digest:
        patch.set("digest", digest_v2(new))
    return patch


def assemble(old: dict[str, str], new: etree._Element, found: list[etree._Element]) -> etree._Element:
    """Wrap changes in a patchset that leads from a CIB with the root attributes `old` to the CIB `new`."""
    patch = etree.Element("diff", format="2")
    version = etree.SubElement(patch, "version")
    for tag, cib in (("source", old), ("target", new)):
        side = etree.SubElement(version, tag)
        for name in COUNTERS:
            side.set(name, cib.get(name, "1"))
    patch.extend(found)
    return patch


def refresh_root(old: etree._Element, new: etree._Element, found: list[etree._Element]) -> list[etree._Element]:
    """Return the patchset changes `found`, with the attribute differences of the <cib> element recomputed.

    Use this if the version counters or timestamps of `new` changed after it was compared with `old`.
    """
    deletes = [change for change in found if change.get("operation") == "delete"]
    rest = [
        change
        for change in found
        if change.get("operation") != "delete" and (change.get("operation"), change.get("path")) != ("modify", "/cib")
    ]
    return deletes + compare_attributes(attributes(old), new, path_step(new)) + rest


def affects_digest(found: Iterable[etree._Element]) -> bool:
    """Whether the changes go beyond the attributes that the digest omits, in which equal copies may differ."""
    return any(
        change.get("operation") != "modify"
        or any(attribute.get("name") not in VOLATILE for attribute in change.iterfind("change-list/change-attr"))
        for change in found
    )


def touches_configuration(found: list[etree._Element]) -> bool:
    """Return whether any change is under `/cib/configuration`, and so increments the epoch."""
    return any(
        path.startswith("/cib/configuration") or (path == "/cib" and _adds_configuration(change))
        for change in found
        for path in (change.get("path", ""),)
    )


def _adds_configuration(change: etree._Element) -> bool:
    return change.get("operation") == "create" and len(change) > 0 and change[0].tag == "configuration"


def _are_equal(old: etree._Element, new: etree._Element) -> bool:
    return bool(etree.tostring(old, with_tail=False) == etree.tostring(new, with_tail=False))


def _compare(
    old: etree._Element, new: etree._Element, path: str, deletes: list[etree._Element], unequal: int = 0
) -> list[etree._Element]:
    """Recursively compare two XML elements, and return the patchset's create, modify and move changes.

    Delete changes are appended to `deletes` instead, in document order.

    `unequal` only affects speed. The top `unequal` levels of the tree are assumed to differ, and skip the quick test
    for identical subtrees.
    """
    result = compare_attributes(attributes(old), new, path)
    old_children, new_children = list(old), list(new)
    old_of, new_of = _match(old_children, new_children)
    moved = _find_reordered_children(len(old_children), old_of)
    inner: dict[int, list[etree._Element]] = {}
    gone = 0
    for index, child in enumerate(old_children):
        match = new_of[index]
        if match is None:
            deletes.append(_change("delete", path + path_step(child), None if _is_tag(child) else index - gone))
            gone += 1
        elif _is_tag(child) and (unequal > 1 or not _are_equal(child, new_children[match])):
            inner[match] = _compare(child, new_children[match], path + path_step(child), deletes, unequal - 1)
    for index, child in enumerate(new_children):
        if old_of[index] is None:
            change = _change("create", path, index)
            change.append(copy_tree(child))
            result.append(change)
            continue
        result.extend(inner.get(index, ()))
        if index in moved:
            result.append(_change("move", path + path_step(child), index))
    return result


def _is_tag(node: etree._Element) -> bool:
    return isinstance(node.tag, str)


def _match(old: list[etree._Element], new: list[etree._Element]) -> tuple[list[int | None], list[int | None]]:
    """Match the children of two versions of an XML element, in order to compare them.

    Returns the old index of each new child, and the new index of each old child.
    """
    old_of: list[int | None] = [None] * len(new)
    new_of: list[int | None] = [None] * len(old)
    waiting: dict[tuple[object, str | None], list[int]] = {}
    for index, child in enumerate(old):
        if isinstance(child.tag, str):
            waiting.setdefault((child.tag, child.get("id")), []).append(index)
        elif index < len(new) and not isinstance(new[index].tag, str) and new[index].text == child.text:
            old_of[index], new_of[index] = index, index
    for index, child in enumerate(new):
        candidates = waiting.get((child.tag, child.get("id"))) if isinstance(child.tag, str) else None
        if candidates:
            old_of[index] = candidates.pop(0)
            new_of[old_of[index]] = index  # type: ignore[index]
    return old_of, new_of


def _find_reordered_children(count: int, old_of: list[int | None]) -> dict[int, None]:
    """Return the new indices of the children that were reordered between two versions of an XML element.

    `count` is the number of children in the old version.
    """
    kept = {match for match in old_of if match is not None}
    old_rank = _Ranks([index in kept for index in range(count)])
    return _find_moved(old_rank, _Ranks([match is not None for match in old_of]), old_of)


def _find_moved(old_rank: _Ranks, new_rank: _Ranks, old_of: list[int | None]) -> dict[int, None]:
    moved: dict[int, None] = {}
    for index, match in enumerate(old_of):
        if match is None:
            continue
        was, now = old_rank.rank(match), new_rank.rank(index)
        if was != now:
            moved[index] = None
            if was > now:
                old_rank.skip(match)
            else:
                new_rank.skip(index)
    return moved


class _Ranks:
    """A Fenwick tree for detecting reordered XML siblings.

    It counts the remaining siblings before an index in logarithmic time.
    """

    def __init__(self, counted: list[bool]) -> None:
        self._tree = [0] * (len(counted) + 1)
        for index, flag in enumerate(counted):
            if flag:
                self._add(index, 1)

    def _add(self, index: int, amount: int) -> None:
        index += 1
        while index < len(self._tree):
            self._tree[index] += amount
            index += index & -index

    def skip(self, index: int) -> None:
        self._add(index, -1)

    def rank(self, index: int) -> int:
        total = 0
        while index > 0:
            total += self._tree[index]
            index -= index & -index
        return total


def compare_attributes(before: dict[str, str], new: etree._Element, path: str) -> list[etree._Element]:
    """Return a list with the `modify` change for an element's attributes, or [] if they are unchanged."""
    after = attributes(new)
    if before == after and list(before) == list(after):
        return []
    names, old_names = list(after), list(before)
    moved: dict[int, None] = {}
    if names[: len(old_names)] != old_names:
        match = [old_names.index(name) if before.get(name) == value else None for name, value in after.items()]
        moved = _find_moved(_Ranks([True] * len(old_names)), _Ranks([True] * len(names)), match)
    entries: list[tuple[str, str | None]] = [
        (name, value)
        for index, (name, value) in enumerate(after.items())
        if before.get(name) != value or index in moved
    ]
    entries += [(name, None) for name in before if name not in after]
    if not entries:
        return []
    change = _change("modify", path, None)
    listing = etree.SubElement(change, "change-list")
    for name, value_ in entries:
        attr = etree.SubElement(listing, "change-attr", name=name, operation="unset" if value_ is None else "set")
        if value_ is not None:
            attr.set("value", value_)
    etree.SubElement(etree.SubElement(change, "change-result"), new.tag, after)
    return [change]


def _change(operation: str, path: str, position: int | None) -> etree._Element:
    change = etree.Element("change", operation=operation, path=path)
    if position is not None:
        change.set("position", str(position))
    return change


# --- applying ---------------------------------------------------------------------------------------------------


def check_version(cib: etree._Element, patch: etree._Element) -> int:
    """Check that a patchset applies to the CIB's current version, and return 0 if it does.

    Return DIFF_RESYNC if the CIB is older than the version that the patchset starts from. Return OLD_DATA if the CIB is
    newer, or if the patchset does not raise the version. A patchset without versions, as from `crm_diff --no-version`,
    applies to any CIB.
    """
    ours = CibVersion.of(cib)
    source = _side(patch, "source", ours)
    target = _side(patch, "target", ours._replace(num_updates=ours.num_updates + 1))
    for mine, start in zip(ours, source):
        if mine < start:
            return Rc.DIFF_RESYNC
        if mine > start:
            return Rc.OLD_DATA
    return 0 if any(end > start for end, start in zip(target, source)) else Rc.OLD_DATA


def _side(patch: etree._Element, tag: str, default: CibVersion) -> CibVersion:
    side = patch.find(f"version/{tag}")
    if side is None:
        return default
    return CibVersion.of(side)


def apply(cib: etree._Element, patch: etree._Element, *, check: bool = True) -> int:
    """Apply a patchset to a CIB in place, and return 0 or a negative Pacemaker error code.

    A failure may leave the tree partly changed, so work on a copy. The codes are UNKNOWN_FORMAT for a format other than
    2, DIFF_RESYNC or OLD_DATA for a version mismatch (only with `check`), and DIFF_FAILED if a change does not apply.
    """
    if patch.get("format") != "2":
        return Rc.UNKNOWN_FORMAT
    if check and (rc := check_version(cib, patch)):
        return rc
    deferred: list[tuple[int, etree._Element, etree._Element]] = []
    rc = 0
    for change in patch.iterchildren("change"):
        rc = _apply_one(cib, change, deferred) or rc
    deferred.sort(key=lambda entry: entry[0])
    for position, parent, node in deferred:
        current = node.getparent()
        if current is not None:
            current.remove(node)
        parent.insert(position, node)
    digest = patch.get("digest")
    if not rc and digest is not None and digest != digest_v2(cib):
        rc = Rc.DIFF_FAILED
    return rc


def _apply_one(
    cib: etree._Element, change: etree._Element, deferred: list[tuple[int, etree._Element, etree._Element]]
) -> int:
    operation = change.get("operation", "")
    position = counter(change, "position", -1)
    target = find_path(cib, change.get("path", ""), position if operation == "delete" else None)
    if target is None:
        return 0 if operation == "delete" else Rc.DIFF_FAILED
    parent = target.getparent()
    if operation == "create":
        if not len(change):
            return Rc.DIFF_FAILED
        deferred.append((position if position >= 0 else 1 << 30, target, copy_tree(change[0])))
    elif operation == "modify":
        result = change.find("change-result")
        if result is None or not len(result):
            return Rc.DIFF_FAILED
        _replace_attributes(target, attributes(result[0]))
    elif parent is None:
        return Rc.DIFF_FAILED
    elif operation == "delete":
        parent.remove(target)
    elif operation == "move":
        parent.append(target)
        deferred.append((position, parent, target))
    else:
        return Rc.DIFF_FAILED
    return 0


def _replace_attributes(element: etree._Element, wanted: dict[str, str]) -> None:
    """Give an element exactly these attributes in this order, writing only those that differ."""
    present = attributes(element)
    if list(present) != list(wanted):
        element.attrib.clear()
        present = {}
    for name, value in wanted.items():
        if present.get(name) != value:
            element.set(name, value)


def find_path(cib: etree._Element, path: str, position: int | None = None) -> etree._Element | None:
    """Return the element at a patchset path, or None. `position` selects a comment among its siblings."""
    node: etree._Element | None = None
    end = 0
    for step in _STEP.finditer(path):
        if step.start() != end:
            return None
        end = step.end()
        name, ident = step.groups()
        siblings = [cib] if node is None else list(node) if name == "comment" else node.iterchildren(name)
        if name == "comment" and end == len(path):
            chosen = list(siblings)[position : position + 1] if position is not None and position >= 0 else siblings
            node = next((child for child in chosen if isinstance(child, etree._Comment)), None)
        else:
            node = next((c for c in siblings if (ident is None or c.get("id") == ident) and c.tag == name), None)
        if node is None:
            return None
    return node if end == len(path) and end else None
