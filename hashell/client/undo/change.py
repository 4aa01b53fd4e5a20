"""Represents, describes and reverts committed configuration changes. Does no I/O.

A change is stored as the configuration before and after the commit. In both copies, unchanged elements keep only their
tag and id. That is enough to revert the change in a later configuration, and it avoids storing unchanged values,
especially passwords.
"""

from __future__ import annotations

import copy
from collections.abc import Iterable, Iterator, Mapping

from lxml import etree
from lxml.etree import _Element as Element

from hashell.client.diagnostics import ChangedSince
from hashell.grammar.syntax_tree import RESOURCES
from hashell.lightclass import dataclass, replace
from hashell.model.cib.merge import (
    MergeConflict,
    are_elements_equal,
    children_by_key,
    is_divisible,
    is_set,
    merge,
    owner_of,
)
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.options.cluster import SET_BY_CLUSTER
from hashell.model.secrets import mask_attribute

_NAMED = 4
_OPTIONS = "configuration/crm_config/cluster_property_set"
_SECTIONS = ("resources", "constraints", "nodes")  # the order in which changes are described


@dataclass(frozen=True)
class Change:
    """A committed configuration change, recorded so that it can be rolled back.

    `before` and `after` hold the changed parts of the configuration. `when` is the commit time in epoch seconds, `who`
    is the author, and `command` is a short form of the command used. If the change was itself a rollback, `takes_back`
    holds the ids of the changes that it reverted. `failed` lists the resources that had already failed before the
    change, with the reasons.
    """

    ident: str
    when: float
    command: str
    version: CibVersion  #: of the CIB that was changed
    before: Element
    after: Element
    takes_back: tuple[str, ...] = ()
    who: str = ""
    failed: tuple[str, ...] = ()

    @property
    def is_empty(self) -> bool:
        return are_elements_equal(self.before, self.after)

    def is_of(self, cib: Element) -> bool:
        """Return whether this recorded change could have been made to the given CIB, judging by version numbers.

        A CIB that was recreated since the change has a lower version.
        """
        return is_past(self.version, cib)

    def matters(self, cib: Element) -> bool:
        """Return whether rolling back this change would alter the given CIB.

        The result is False if, for example, a user has already undone the change manually.
        """
        try:
            without = revert_changes([self], cib)
        except HashellError:  # a conflict, which a rollback must report
            return True
        return not are_elements_equal(without.find("configuration"), cib.find("configuration"))

    def words(self) -> str:
        """Return a one-line summary of the change, resources first, such as `web target-role=Stopped, new cache`."""
        parts = sorted(_differences(self.before.find("configuration"), self.after.find("configuration")), key=_rank)
        sides = _resources(self.before), _resources(self.after)
        told = list(dict.fromkeys(text for part in parts for text in _describe_difference(*part, *sides))) or [
            "the schema"
        ]
        more = f", {len(told) - _NAMED} more" if len(told) > _NAMED else ""
        return ", ".join(told[:_NAMED]) + more

    def describe_reversal(self) -> str:
        """Return a one-line summary of what rolling back this change would do, such as `cache deleted`."""
        return replace(self, before=self.after, after=self.before).words()

    def other_author(self, person: str) -> str:
        """Return the author of this change, or "" if that is unknown or is the given user."""
        return self.who if self.who != person else ""


def is_past(version: CibVersion, cib: Element) -> bool:
    """Return whether `cib` has reached or passed `version`, comparing only `admin_epoch` and `epoch`."""
    return version[:2] <= CibVersion.of(cib)[:2]


def change_between(
    old: Element, new: Element, ident: str, when: float, command: str, takes_back: tuple[str, ...] = ()
) -> Change:
    """Build a rollback record entry from the CIBs before and after a commit, keeping only their differences."""
    before, after = prune_unchanged(old, new)
    return Change(ident, when, command, CibVersion.of(old), before, after, takes_back)


def revert_changes(changes: Iterable[Change], current: Element) -> Element:
    """Return `current` with these changes (newest first) reverted, preserving later changes.

    Raises HashellError with ChangedSince if a later change conflicts.
    """
    root = current
    clashes: list[MergeConflict] = []
    for change in changes:
        merged = merge(change.after, change.before, root)
        root = merged.root
        clashes += merged.clashes
    if clashes:
        raise HashellError(*(ChangedSince(clash=str(clash)) for clash in dict.fromkeys(clashes)))
    return root


def effective_changes(changes: Iterable[Change]) -> list[Change]:
    """Return the changes (newest first) that are still in effect, omitting rollbacks and the changes they reverted."""
    undone: set[str] = set()
    found = []
    for change in changes:
        if change.ident in undone:
            continue
        undone.update(change.takes_back)
        if not change.takes_back:
            found.append(change)
    return found


# -- pruning -----------------------------------------------------------------------------------------------------


def prune_unchanged(old: Element, new: Element) -> tuple[Element, Element]:
    """Return compact copies of the CIBs before and after a change, to be stored for rolling it back.

    The status section is omitted. Elements that the change did not touch are replaced by empty placeholders.
    """
    before, after = etree.Element("cib"), etree.Element("cib")
    for cib, result in ((old, before), (new, after)):
        if schema := cib.get("validate-with"):
            result.set("validate-with", schema)
    sides = [cib.find("configuration") for cib in (old, new)]
    one, other = (etree.Element("configuration") if side is None else side for side in sides)
    for result, side in zip((before, after), _prune_pair(one, other), strict=True):
        result.append(side)
    _remove_cluster_options(before, after)
    return before, after


def _remove_cluster_options(before: Element, after: Element) -> None:
    """Remove the options that the cluster sets itself, because they are not part of a user's change."""
    known = [{one.get("id") for one in side.iterfind(_OPTIONS)} for side in (after, before)]
    for side, others in zip((before, after), known, strict=True):
        for options in side.findall(_OPTIONS):
            own = [pair for pair in options if pair.get("name") in SET_BY_CLUSTER]
            for pair in own:
                options.remove(pair)
            above = options.getparent()
            if own and not len(options) and options.get("id") not in others and above is not None:
                above.remove(options)


def _prune_pair(old: Element, new: Element) -> tuple[Element, Element]:
    if are_elements_equal(old, new):
        return _stub(old), _stub(new)
    if not is_divisible(old) or not is_divisible(new):
        return copy.deepcopy(old), copy.deepcopy(new)
    result = etree.Element(old.tag, _attributes(old)), etree.Element(new.tag, _attributes(new))
    ours, theirs = children_by_key(old), children_by_key(new)
    parts = {key: _prune_pair(ours[key], theirs[key]) for key in ours if key in theirs}
    for index, (side, children) in enumerate(((result[0], ours), (result[1], theirs))):
        for key, child in children.items():
            side.append(parts[key][index] if key in parts else copy.deepcopy(child))
    return result


def _stub(element: Element) -> Element:
    """Return a placeholder for an unchanged XML element, to keep the stored undo history small.

    The placeholder has only the element's tag and its id or id-ref.
    """
    if not isinstance(element.tag, str):
        return copy.deepcopy(element)
    return etree.Element(
        element.tag, {name: value for name, value in _attributes(element).items() if name in ("id", "id-ref")}
    )


def _attributes(element: Element) -> dict[str, str]:
    return {str(name): str(value) for name, value in element.items()}


# Descriptions


def _differences(old: Element | None, new: Element | None) -> Iterator[tuple[Element | None, Element | None]]:
    """Yield the (old, new) pairs of elements that differ, with None for a missing side."""
    present = new if new is not None else old
    if present is None or are_elements_equal(old, new):
        return
    if old is None or new is None:
        parts = list(present) if present.get("id") is None or _is_nvpair_set(present) else []
        for part in parts:
            yield from _differences(None if old is None else part, None if new is None else part)
        if not parts:
            yield old, new
        return
    ours, theirs = children_by_key(old), children_by_key(new)
    if (
        not (is_divisible(new) or (_is_nvpair_set(new) and _is_nvpair_set(old)))
        or _attributes(old) != _attributes(new)
        or (list(ours) != list(theirs) and set(ours) == set(theirs))
    ):
        yield old, new
        return
    for key in {**theirs, **ours}:
        yield from _differences(ours.get(key), theirs.get(key))


def _rank(part: tuple[Element | None, Element | None]) -> int:
    """Return the sort key that lists changed resources first and cluster options last in a change summary."""
    present = next(side for side in part if side is not None)
    sections = [str(one.tag) for one in (present, *present.iterancestors())]
    return next((rank for rank, name in enumerate(_SECTIONS) if name in sections), len(_SECTIONS))


def _is_nvpair_set(element: Element) -> bool:
    """Return whether an XML element is an attribute set, or any other element that contains just nvpairs."""
    return is_set(element) or (len(element) > 0 and all(part.tag == "nvpair" for part in element))


def _resources(side: Element) -> dict[str, Element]:
    return {each.get("id", ""): each for each in side.iterfind("configuration/resources//*")}


def _describe_difference(
    old: Element | None, new: Element | None, before: Mapping[str, Element], after: Mapping[str, Element]
) -> Iterator[str]:
    """Yield short phrases, such as `web deleted`, that summarize the change to one CIB element.

    `old` and `new` are the element's two versions. `before` and `after` map ids to resources in the old and the new
    configuration. They are used to distinguish a deleted resource from one that only left a group.
    """
    present = new if new is not None else old
    assert present is not None
    owner = owner_of(present)
    if present.tag == "nvpair":
        yield _describe_nvpair(present, owner, is_gone=new is None)
    elif owner not in (present.get("id"), present.get("uname")) or (old is not None and new is not None):
        yield f"{owner} changed"
    elif owner not in before or owner not in after:
        parts = [part.get("id", "") for part in present.iter("primitive") if part is not present]
        named = [part for part in parts if old is None or part not in after]
        whole = f"{owner} ({', '.join(named)})" if named else owner
        yield f"new {whole}" if old is None else f"{whole} deleted"
    elif new is not None:
        above = new.getparent()
        inside = above.get("id") if above is not None else None
        yield f"{owner} in {inside}" if inside else f"{owner} by itself"
    for part in new.iter() if old is None and new is not None else ():
        if part.tag in RESOURCES and (known := before.get(part.get("id", ""))) is not None:
            for each in _differences(known, part):
                yield from _describe_difference(*each, before, after)


def _describe_nvpair(pair: Element, owner: str, *, is_gone: bool) -> str:
    section = pair.getparent()
    while section is not None and (above := section.getparent()) is not None and above.tag != "configuration":
        section = above
    defaults = section is not None and str(section.tag).endswith("_defaults")
    subject = (
        ""
        if section is not None and section.tag == "crm_config"
        else (f"{section.tag} " if defaults and section is not None else f"{owner} ")
    )
    return f"{subject}{pair.get('name')}" + (" unset" if is_gone else f"={mask_attribute(pair)}")
