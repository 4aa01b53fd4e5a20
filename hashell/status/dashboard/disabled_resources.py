"""Resources that are down because the user stopped them, or stopped or demoted one of their dependencies."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import TYPE_CHECKING

from hashell.model.values.scores import score
from hashell.stack.pengine import INF, Role, Variant, parse_role

if TYPE_CHECKING:
    from lxml import etree

    from hashell.stack.pengine import Resource, WorkingSet

_PROMOTED = ("promoted", "master")


def find_demoted_clones(ws: WorkingSet) -> list[Resource]:
    """Return the promotable clones that have target-role Unpromoted and no promoted instance."""
    found = []
    for top in ws.resources:
        leaves = list(top.leaves()) if top.promotable and top.variant == Variant.CLONE else []
        wanted = {parse_role(leaf.meta.get("target-role")) for leaf in leaves}
        if wanted == {Role.UNPROMOTED} and not any(leaf.orig_role == Role.PROMOTED for leaf in leaves):
            found.append(top)
    return found


def find_disabled_resources(ws: WorkingSet) -> dict[str, str]:
    """Map the id of each resource that is down because of a `target-role` to the resource with that setting.

    For example, if the user stopped `db` and `web` depends on it, both `db` and `web` map to `db`.
    """
    found: dict[str, str] = {}
    for top in ws.resources:
        for rsc in top.walk():
            if parse_role(rsc.meta.get("target-role")) == Role.STOPPED:
                for part in rsc.walk():
                    found.setdefault(part.id, rsc.display_id())
    unled = {top.id for top in find_demoted_clones(ws)}
    for needing, needed in _constraint_dependencies(ws, of_primary=True) if unled else ():
        for part in needing.walk() if needed.top().id in unled else ():
            found.setdefault(part.id, needed.top().display_id())
    return add_dependents(ws, found)


def add_dependents(ws: WorkingSet, causes: Mapping[str, str]) -> dict[str, str]:
    """Extend the causes that keep resources down, by resource id, to all resources that depend on them."""
    if not causes:
        return {}
    found = dict(causes)
    needs = list(list_dependencies(ws))
    before = 0
    while before != len(found):  # propagate to dependent resources
        before = len(found)
        for needing, needed in needs:
            leaves = [leaf.id for leaf in needed.leaves()]
            if needing.id not in found and leaves and all(leaf in found for leaf in leaves):
                for part in needing.walk():
                    found.setdefault(part.id, found[leaves[0]])
    return found


def list_dependencies(ws: WorkingSet) -> Iterator[tuple[Resource, Resource]]:
    """Yield a (dependent, dependency) pair for each mandatory dependency from groups and constraints."""
    for top in ws.resources:
        for rsc in top.walk():
            if rsc.variant == Variant.GROUP and (rsc.group.ordered or rsc.group.colocated):
                yield from zip(rsc.children[1:], rsc.children)
    yield from _constraint_dependencies(ws)


def _constraint_dependencies(ws: WorkingSet, *, of_primary: bool = False) -> Iterator[tuple[Resource, Resource]]:
    """Yield a (dependent, dependency) pair of resources for each mandatory colocation or ordering constraint.

    Constraints that only restrict the promotion of the dependent resource are skipped, as are those with resource sets.
    If `of_primary` is true, yield only the pairs in which the dependency must be promoted.
    """
    named: dict[str, Resource] = {}
    for top in ws.resources:
        for rsc in top.walk():
            named.setdefault(rsc.xml_id(), rsc)
    for element in ws.cib.iterfind("configuration/constraints/*"):
        named_role = (element.get("with-rsc-role") or element.get("first-action") or "").lower()
        if of_primary and named_role not in (*_PROMOTED, "promote"):
            continue
        pair = _parse_dependency(element) if not len(element) else None
        if pair is not None and pair[0] in named and pair[1] in named:
            yield named[pair[0]], named[pair[1]]


def _parse_dependency(element: etree._Element) -> tuple[str, str] | None:
    """Return the ids (A, B) if a colocation or order constraint keeps A from starting without B, else None."""
    if element.tag == "rsc_colocation":
        own = (element.get("rsc-role") or "").lower() in _PROMOTED
        binding = score(element.get("score")) >= INF and not own
        return (element.get("rsc", ""), element.get("with-rsc", "")) if binding else None
    kind = element.get("kind") or ("Optional" if score(element.get("score", "INFINITY")) == 0 else "Mandatory")
    if element.tag != "rsc_order" or kind.lower() != "mandatory":
        return None
    first = element.get("first-action", "start")
    is_start = first in ("start", "promote") and (element.get("then-action") or first) == "start"
    return (element.get("then", ""), element.get("first", "")) if is_start else None
