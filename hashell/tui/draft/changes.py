"""A draft's changes: the objects that it adds, changes or deletes, and its conflicts with other users' commits."""

from __future__ import annotations

import copy
from collections.abc import Sequence

from lxml import etree
from lxml.etree import _Element as Element

from hashell.authoring.object_diff import changed_lines, statement_lines
from hashell.grammar.configuration import Configuration
from hashell.grammar.editable_cib import Cib, object_id
from hashell.grammar.syntax_tree import CONTAINERS, RESOURCES, attributes
from hashell.lightclass import dataclass
from hashell.model.text.xml_format import canonical

NEW, CHANGED, GONE = "+", "~", "-"


def differences(before: Cib, after: Cib) -> dict[str, str]:
    """Compare two CIBs and map each differing object's id to + (added), ~ (changed) or - (deleted).

    The order is that of the newer CIB, with deleted objects last.
    """
    old, new = _contents(before), _contents(after)
    marks = {name: NEW if name not in old else CHANGED for name in new if new[name] != old.get(name)}
    return marks | {name: GONE for name in old if name not in new}


def _contents(cib: Cib) -> dict[str, bytes]:
    """Map each configuration object's id to its canonical XML, for comparing two CIBs.

    The members of a group, clone or bundle are reduced to their ids.
    """
    return {object_id(element): _content(element) for element in cib.objects()}


def _content(element: Element) -> bytes:
    if element.tag not in CONTAINERS:
        return canonical(element)
    shallow = etree.Element(element.tag, dict(attributes(element)))
    for child in element:
        shallow.append(
            etree.Element("member", id=child.get("id", "")) if child.tag in RESOURCES else copy.deepcopy(child)
        )
    return canonical(shallow)


@dataclass(frozen=True)
class DraftConflict:
    """A merge conflict on one configuration object, as a diff from the cluster's version to the user's draft."""

    name: str
    lines: tuple[str, ...]


def describe_conflict(name: str, clashes: Sequence[str], theirs: Configuration, mine: Configuration) -> DraftConflict:
    """Describe a merge conflict as a diff between the cluster's and the draft's version of an object.

    If both versions have the same crm text, the diff would be empty. The merge's own conflict messages, given in
    `clashes`, are then shown instead.
    """
    return DraftConflict(
        name, tuple(changed_lines(statement_lines(theirs, name), statement_lines(mine, name)) or clashes)
    )
