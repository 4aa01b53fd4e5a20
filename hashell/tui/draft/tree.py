"""The outline of a configuration for the editor's tree: services, fencing, constraints and cluster settings."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from itertools import takewhile

from lxml.etree import _Element as Element

from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import CONTAINERS, keyword_of
from hashell.lightclass import dataclass
from hashell.model.query import CibQuery
from hashell.tui.draft.changes import GONE

SERVICES, FENCING, RULES, CLUSTER = "Services", "Fencing", "Rules", "Cluster"
SECTIONS = (SERVICES, FENCING, RULES, CLUSTER)
_RULES = ("location", "colocation", "order", "rsc_ticket")
_TITLES = {
    "property": "options",
    "rsc_defaults": "resource defaults",
    "op_defaults": "operation defaults",
    "fencing_topology": "fencing topology",
}


@dataclass(frozen=True)
class Entry:
    """One row of the configuration editor's tree, representing a resource, constraint or other object.

    `depth` is its nesting level, and `about` its agent or statement keyword.
    """

    section: str
    id: str
    keyword: str
    title: str
    about: str
    depth: int = 0
    mark: str = ""  #: `+` new, `~` changed, `-` deleted


def outline(before: Cib, after: Cib, marks: Mapping[str, str]) -> list[Entry]:
    """Build the rows of the configuration editor's tree, grouped by section and in configuration order.

    Objects with an uncommitted deletion keep their former position.
    """
    found = [_entry(after.query, element, marks) for element in after.objects()]
    places = {entry.id: entry for entry in found}
    previous: Entry | None = None
    for element in before.objects():
        entry = places.get(object_id(element))
        if entry is None and marks.get(object_id(element)) == GONE:
            entry = _entry(before.query, element, marks)
            found.insert(found.index(previous) + 1 if previous is not None else 0, entry)
        previous = entry or previous
    return [entry for section in SECTIONS for entry in found if entry.section == section]


def descendant_ids(entry: Entry, entries: Sequence[Entry]) -> list[str]:
    """Return the ids of the resources nested in a group, clone or bundle, excluding deleted ones."""
    behind = entries[entries.index(entry) + 1 :]
    return [each.id for each in takewhile(lambda each: each.depth > entry.depth, behind) if each.mark != GONE]


def _entry(query: CibQuery, element: Element, marks: Mapping[str, str]) -> Entry:
    keyword, name = keyword_of(element), object_id(element)
    title = _TITLES.get(keyword, name)
    about = query.agent(element).spec if keyword in ("primitive", "rsc_template") else keyword
    depth = len(list(element.iterancestors(*CONTAINERS)))
    return Entry(_section(query, element, keyword), name, keyword, title, about, depth, marks.get(name, ""))


def _section(query: CibQuery, element: Element, keyword: str) -> str:
    if keyword in _RULES:
        return RULES
    primitives = element.iter("primitive", "template")
    if keyword == "fencing_topology" or any(query.agent(each).is_fencing for each in primitives):
        return FENCING
    return SERVICES if keyword in ("primitive", "rsc_template", "group", "clone", "ms", "bundle") else CLUSTER
