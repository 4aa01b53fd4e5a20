"""Checks for clones that a failure on one node would interrupt on all nodes."""

from __future__ import annotations

from collections.abc import Iterator

from lxml.etree import _Element as Element

from hashell.grammar.constraint_text.dependencies import Link, links_in
from hashell.grammar.diagnostics import CheckWarning
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.query import CibQuery

_CLONES = ("clone", "master")


class MissingInterleave(CheckWarning):
    """An ordered clone lacks `interleave`. That may be intended, so it does not fail a strict check."""


def find_uninterleaved(cib: Element) -> Iterator[Link]:
    """Yield each mandatory order between two clones whose second one does not set `interleave`, with the clones' ids.

    An order after a promotion is left out, because every instance then depends on the one promoted instance.
    """
    query = CibQuery(cib)
    found = (each for each in cib.iterfind("configuration/resources/*") if each.tag in _CLONES)
    clones = [each for each in found if query.meta(each).get("clone-max") != "1"]
    holders = {part.get("id"): clone for clone in clones for part in clone.iter(*_CLONES, "group", "primitive")}
    for link in links_in(cib.findall("configuration")[0])[0] if len(clones) > 1 else ():
        first, then = holders.get(link.first), holders.get(link.then)
        if first is None or then is None or first is then or link.relation != "after":
            continue
        if link.firm and not link.promoted and query.meta(then).get("interleave") is None:
            yield replace(link, first=first.get("id", ""), then=then.get("id", ""))


def check_interleave(config: Cib, elements: list[Element]) -> Iterator[MissingInterleave]:
    """Warn about each of the ordered clones being validated that a failure on one node would interrupt everywhere."""
    asked = {each.get("id", "") for each in elements}
    for link in find_uninterleaved(config.root):
        if asked & {link.id, link.first, link.then}:
            command = f"resource meta {link.then} set interleave true"
            yield MissingInterleave(
                owner=link.id,
                message=f"a failure of {link.first} on one node interrupts {link.then} on every node",
                hint=f"run `{command}` if each instance needs only the local one, or else set it to false",
            )
