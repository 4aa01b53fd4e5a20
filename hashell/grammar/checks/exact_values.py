"""Makes each setting that a change introduces mean what it says: it is rewritten, or else refused.

The daemons read values as Pacemaker does, because a peer may be Pacemaker. Settings that were stored before the change
stay as they are, because rewriting one could restart or move a resource. They only get a warning.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator
from functools import cached_property, partial

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.checks.ignored_settings import find_ignored_settings
from hashell.grammar.checks.misread_values import Flaw, find_misread_values
from hashell.grammar.checks.servers import find_server_flaws
from hashell.grammar.diagnostics import ChangeNote, CheckError, CheckWarning, UnusableValue
from hashell.grammar.edit.nvpairs import update_pair
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import keyword_of
from hashell.model.cib.feature_set import has_renamed_options
from hashell.model.data_records import list_electing
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.hazards import Hazard
from hashell.model.options.cluster import NEWER_NAMES, PROPERTIES
from hashell.model.values.durations import milliseconds
from hashell.model.values.scalars import boolean

#: A setting may need a new name, then a new value, and then that value under the other name of a renamed option.
_PASSES = 3


class MisreadValue(UnusableValue):
    """A change introduces a setting that the cluster would misread or ignore. -F does not override this error."""

    fatal: bool = True


class StoredMisreading(CheckWarning):
    """The cluster misreads or ignores a setting that is already stored."""


class ValueRewritten(ChangeNote):
    """A setting is stored in another form, which the cluster reads as the setting was meant."""

    owner: str = ""

    def text(self) -> str:
        return f"{self.owner}: {self.message}" if self.owner else self.message


#: Follows the refusal of a file's or shadow CIB's values, which may have been in use.
HOW_TO_KEEP = ChangeNote(
    message="to restore an earlier configuration as it was, repeat the command with the global option "
    f"--accept-risk {Hazard.MISREAD_VALUE}"
)


def rewrite_values(before: Element, cib: Cib) -> bool:
    """Rewrite the misread settings that `cib` adds to the CIB `before`, if their meaning is clear, and add notes.

    Return whether any new ones remain.
    """
    for _ in range(_PASSES):
        change = _Change(before, cib)
        flaws = change.sort_flaws()[0]
        repairable = [flaw for flaw in flaws if flaw.repair is not None]
        for flaw in repairable:
            assert flaw.repair is not None
            cib.notes.append(ValueRewritten(owner=object_id(_find_owner(flaw.element)), message=flaw.outcome))
            flaw.repair()
            change.reuse_id(flaw.element)
        if not repairable:
            break
    return bool(flaws)


def judge_values(before: Element, after: Element) -> list[CheckError]:
    """Return an error for each misread setting that a change adds, and a warning for others in the objects it edits."""
    new, stored = _Change(before, Cib(after)).sort_flaws()
    errors = [_report(MisreadValue, flaw) for flaw in new if not flaw.is_latent]
    return [*errors, *(_report(StoredMisreading, flaw) for flaw in stored if not flaw.is_latent)]


def list_misread_values(root: Element, objects: list[Element] | None = None) -> list[CheckError]:
    """Return a warning for each setting that the cluster misreads or ignores, in a CIB or only in its `objects`."""
    objects = root.findall("configuration/*/*") if objects is None else objects
    flaws = _find_flaws(Cib(root), objects, lambda _: True)
    return [_report(StoredMisreading, flaw) for flaw in flaws if not flaw.is_latent]


def require_exact_values(before: Element, cib: Cib) -> None:
    """Rewrite the misread settings that `cib` adds to the CIB `before`. Raises HashellError for those that remain."""
    found = judge_values(before, cib.root) if rewrite_values(before, cib) else []
    if errors := [each for each in found if isinstance(each, MisreadValue)]:
        raise HashellError(*errors)


def require_exact_pair(section: str, tag: str, name: str, value: str) -> tuple[str, str, list[Diagnostic]]:
    """Return the name and value to store for one nvpair, with a note for each rewrite. Raises HashellError.

    This serves writers that do not read the whole CIB. `section` is `nodes` for any attribute of a node, and `tag` is
    the kind of attribute set.
    """
    cib = Cib(etree.Element("cib"))
    owner = etree.SubElement(cib.section(section), "node") if section == "nodes" else cib.section(section)
    pair = etree.SubElement(etree.SubElement(owner, tag), "nvpair", name=name, value=value)
    for _ in range(_PASSES):
        for flaw in _find_flaws(cib, [pair], lambda _: False):
            if flaw.repair is None:
                raise HashellError(_report(MisreadValue, flaw))
            cib.notes.append(ValueRewritten(message=flaw.outcome))
            flaw.repair()
    return pair.get("name", ""), pair.get("value", ""), cib.notes


class _Change:
    """The difference between two CIBs, limited to the outermost objects that differ."""

    def __init__(self, before: Element, after: Cib) -> None:
        self._before, self._after = Cib(before), after
        self._old, self._new = _list_differing(before, after.root)

    @cached_property
    def _stored_pairs(self) -> set[tuple[str | None, ...]]:
        return {_identify_pair(pair) for pair in self._before.root.iterfind("configuration//nvpair")}

    def is_stored(self, pair: Element) -> bool:
        """Return whether an nvpair was in the CIB before the change, with the same value."""
        return _identify_pair(pair) in self._stored_pairs

    def sort_flaws(self) -> tuple[list[Flaw], list[Flaw]]:
        """Return the flaws of the changed objects: those that the change introduces, and those that it keeps."""
        flaws = list(self._find_with_dependents(self._after, self._new))
        if not flaws:
            return [], []
        old = list(self._find_with_dependents(self._before, self._old))
        renamed = self._before.by_name().keys() ^ self._after.by_name().keys()

        def identify(flaw: Flaw) -> tuple[str, str]:
            owner = _find_owner(flaw.element)
            if object_id(owner) in renamed:  # a renamed object keeps the ids within it
                return "" if flaw.element is owner else flaw.element.get("id", ""), flaw.message
            return object_id(owner), flaw.message

        known, ids = Counter(map(identify, old)), {flaw.element.get("id") for flaw in old}
        new: list[Flaw] = []
        stored: list[Flaw] = []
        for flaw in sorted(flaws, key=lambda each: each.element.get("id") not in ids):
            key = identify(flaw)
            known[key] -= 1
            (stored if known[key] >= 0 else new).append(flaw)
        return new, stored

    def _find_with_dependents(self, cib: Cib, objects: list[Element]) -> Iterator[Flaw]:
        if any(each.tag == "template" for each in (*self._old, *self._new)):  # its users may refer to its sets
            users = cib.root.iterfind("configuration/resources//primitive[@template]")
            objects = list(dict.fromkeys([*objects, *map(cib.top_of, users)]))
        if any(each.tag == "cluster_property_set" for each in (*self._old, *self._new)):  # an option has two names
            objects = list(dict.fromkeys([*objects, *cib.root.iterfind("configuration/crm_config/*")]))
        if any(each.tag in ("meta_attributes", "node") for each in (*self._old, *self._new)):  # they size a clone
            objects = list(dict.fromkeys([*objects, *map(cib.top_of, list_electing(cib.query))]))
        return _find_flaws(cib, objects, self.is_stored)

    @cached_property
    def _free_ids(self) -> dict[tuple[str | None, ...], str]:
        """The ids of the operations and nvpairs that the change has removed, by what they have set."""
        used = {part.get("id") for element in self._new for part in element.iter("op", "nvpair")}
        parts = (part for element in self._old for part in element.iter("op", "nvpair"))
        return {_identify_setting(part): part.get("id", "") for part in parts if part.get("id") not in used}

    def reuse_id(self, element: Element) -> None:
        """Give a rewritten setting the id of the one it replaces, so that loading a file again changes nothing."""
        if element.getparent() is not None and (ident := self._free_ids.pop(_identify_setting(element), "")):
            element.set("id", ident)


def _find_flaws(cib: Cib, objects: list[Element], is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    for part in (part for element in objects for part in element.iter(etree.Element)):
        yield from find_misread_values(cib.query, part)
        yield from find_ignored_settings(cib.query, part, is_stored)
        yield from find_server_flaws(cib, part)
    if any(each.tag == "cluster_property_set" for each in objects):
        yield from check_option_names(cib, is_stored)


def _list_differing(before: Element, after: Element) -> tuple[list[Element], list[Element]]:
    """Return the outermost objects that are only in the first CIB, or differ, and likewise for the second."""
    old, new = (
        {etree.tostring(each, with_tail=False): each for each in root.iterfind("configuration/*/*")}
        for root in (before, after)
    )
    return [old[text] for text in old if text not in new], [new[text] for text in new if text not in old]


def _find_owner(element: Element) -> Element:
    """Return the configuration object that contains an element."""
    return next((each for each in (element, *element.iterancestors()) if keyword_of(each)), element)


def _identify_pair(pair: Element) -> tuple[str | None, ...]:
    return pair.get("id"), pair.get("name"), pair.get("value")


def _identify_setting(element: Element) -> tuple[str | None, ...]:
    return object_id(_find_owner(element)), str(element.tag), element.get("name"), element.get("interval")


def _report(kind: type[MisreadValue | StoredMisreading], flaw: Flaw) -> CheckError:
    return kind(owner=object_id(_find_owner(flaw.element)), message=flaw.message, hint=flaw.hint)


def check_option_names(cib: Cib, is_stored: Callable[[Element], bool]) -> Iterator[Flaw]:
    """Yield a flaw for each option whose two names disagree, or whose only name some members may ignore.

    If a change has set just one of the names, according to `is_stored`, the repair gives both that value.
    """
    options = cib.query.options(newer_names=False)
    for newer, older in NEWER_NAMES.items():
        pair = options.source(newer)
        if pair is None or (older not in options and has_renamed_options(cib.root)):
            continue
        option = PROPERTIES[older]
        other = options.get(older, option.default or "")
        if _parse_value(option.kind, options[newer]) == _parse_value(option.kind, other):
            continue
        origin = "" if older in options else "the default "
        flaw = Flaw(
            pair,
            f"{newer}={options[newer]} conflicts with {origin}{older}={other}: "
            f"Pacemaker before 3.0.2 uses {other}, but later releases and hashell use {options[newer]}",
            f"`configure property {older}=VALUE` sets both names",
        )
        changed = [each for each in (pair, options.source(older)) if each is not None and not is_stored(each)]
        if len(changed) == 1:
            value = changed[0].get("value", "")
            repair = partial(update_pair, cib, changed[0], value)
            flaw = flaw._replace(repair=repair, outcome=f"{newer} and {older} are both set to {value}")
        yield flaw


def _parse_value(kind: str, value: str) -> object:
    parsed = boolean(value) if kind == "boolean" else milliseconds(value)
    return value.lower() if parsed is None else parsed
