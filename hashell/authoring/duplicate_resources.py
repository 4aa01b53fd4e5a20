"""Finds separate resources that could use the same address, disk or guest on different nodes at once. Pure."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Hashable, Sequence
from typing import TYPE_CHECKING

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.single_writers import describe_claim

if TYPE_CHECKING:
    from lxml.etree import _Element

    from hashell.grammar.constraint_text.dependencies import Link, Note
    from hashell.grammar.editable_cib import Cib


def find_duplicates(cib: Cib) -> dict[str, list[str]]:
    """Map each thing that only one node may use at a time to the primitives that could use it on different nodes."""
    users: dict[str, list[_Element]] = defaultdict(list)
    for primitive in cib.query.primitives():
        if claim := describe_claim(cib.query, primitive):
            users[claim].append(primitive)
    shared = {claim: primitives for claim, primitives in users.items() if len(primitives) > 1}
    if not shared:
        return {}
    from hashell.grammar.constraint_text.dependencies import links_in  # slow to import, and rarely needed

    links, notes = links_in(cib.configuration)
    partners = _map_partners(cib, links)
    found = {}
    for claim, primitives in shared.items():
        enabled = [each for each in primitives if not cib.query.is_stopped(each)]
        owners = [_list_lineage(each)[-1] for each in enabled]
        is_together = find_reachable(owners[:1], partners).issuperset(owners)
        if not is_together and not _has_separate_places(cib, enabled, notes):
            found[claim] = [each.get("id", "") for each in enabled]
    return found


def _list_lineage(resource: _Element) -> list[str]:
    """Return the ids of a resource and of those that contain it, the outermost last."""
    return [each.get("id", "") for each in (resource, *resource.iterancestors("group", "clone", "master", "bundle"))]


def _map_partners(cib: Cib, links: Sequence[Link]) -> dict[str, set[str]]:
    """Map each top-level resource to those that a mandatory colocation keeps on the same node."""
    owners = {name: lineage[-1] for lineage in map(_list_lineage, cib.query.primitives()) for name in lineage}
    multiplied = {each.get("id") for each in cib.section("resources").iterchildren("clone", "master", "bundle")}
    partners: dict[str, set[str]] = defaultdict(set)
    for link in (each for each in links if each.relation == "with" and each.firm):
        first, then = owners.get(link.first, link.first), owners.get(link.then, link.then)
        if link.promoted or first not in multiplied:  # two resources can follow different instances of a clone
            partners[first].add(then)
            partners[then].add(first)
    return partners


def _has_separate_places(cib: Cib, primitives: Sequence[_Element], notes: Sequence[Note]) -> bool:
    """Return whether each primitive is confined in a way of its own.

    On separate nodes or sites, equal names usually mean different things, such as each node's local /dev/sdb.
    """
    from hashell.grammar.constraint_text.fields import NEEDS, NEVER

    is_opt_in = not cib.query.is_enabled("symmetric-cluster")
    limits = [note for note in notes if is_opt_in or note.relation in (NEVER, NEEDS)]
    places = {
        frozenset(_describe_place(cib, note) for note in limits if note.resource in lineage)
        for lineage in map(_list_lineage, primitives)
    }
    return all(places) and len(places) == len(primitives)


def _describe_place(cib: Cib, note: Note) -> Hashable:
    """Return what a constraint selects, so that two constraints with the same conditions give the same result."""
    constraint = cib.find(note.id)
    if constraint is None or not (rules := cib.query.rules(constraint)):
        return note.where
    conditions = (each for rule in rules for each in rule.iter("expression", "date_expression", "date_spec"))
    return frozenset(frozenset(item for item in each.items() if item[0] != "id") for each in conditions)
