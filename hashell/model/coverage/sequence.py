"""What has to be started before what, by groups and mandatory orders, for a node that acts without a transition."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import pairwise
from typing import TYPE_CHECKING

from hashell.model.coverage.chains import Chains, is_mandatory
from hashell.model.coverage.metas import Metas
from hashell.model.rules import resolve
from hashell.model.values import boolean

if TYPE_CHECKING:
    from lxml.etree import _Element


def predecessors(cib: _Element) -> dict[str, set[str]]:
    """For each primitive that waits for the start of others, those next before it."""
    configuration = cib.find("configuration")
    if configuration is None:
        return {}
    chains, found = Chains(configuration), dict[str, set[str]]()
    for first, then in (*_of_groups(configuration), *_of_orders(configuration)):
        for id in chains.named(then):
            found.setdefault(id, set()).update(other for other in chains.named(first) if other != id)
    return found


def in_start_order(ids: Sequence[str], before: Mapping[str, Collection[str]]) -> list[str]:
    """These, each after its predecessors and else as they come. A circle is broken where it closes."""
    place = {id: number for number, id in enumerate(ids)}
    ordered, seen = list[str](), set[str]()
    stack = [(id, False) for id in reversed(ids)]
    while stack:
        id, ready = stack.pop()
        if ready:
            ordered.append(id)
        elif id not in seen:
            seen.add(id)
            earlier = sorted(place.keys() & before.get(id, ()), key=place.__getitem__, reverse=True)
            stack += [(id, True), *((other, False) for other in earlier)]
    return ordered


def _of_groups(configuration: _Element) -> Iterator[tuple[str | None, str | None]]:
    metas = Metas(configuration)
    for group in configuration.iterfind("resources/group"):
        if all(boolean(value) is not False for value in metas.values(group, "ordered")):
            yield from pairwise(member.get("id") for member in group.iterchildren("primitive"))


def _of_orders(configuration: _Element) -> Iterator[tuple[str | None, str | None]]:
    for order in filter(is_mandatory, configuration.iterfind("constraints/rsc_order")):
        if order.get("first-action", "start") == order.get("then-action", "start") == "start":
            yield order.get("first"), order.get("then")
        sets = [found for each in order.iterchildren("resource_set") if (found := resolve(each)) is not None]
        for one in sets:
            if boolean(one.get("sequential")) is not False:
                yield from pairwise(_started(one))
        for one, later in pairwise(sets):
            if boolean(one.get("require-all", order.get("require-all"))) is not False:
                yield from ((first, then) for first in _started(one) for then in _started(later))


def _started(resource_set: _Element) -> list[str | None]:
    """The members of a set, if it is their start that is ordered."""
    refs = resource_set.iterchildren("resource_ref") if resource_set.get("action", "start") == "start" else ()
    return [ref.get("id") for ref in refs]
