"""Nothing is built on what is still going down (`hashell.model.operation.unfinished`)."""

from __future__ import annotations

from collections.abc import Iterator
from functools import cached_property
from typing import TYPE_CHECKING, Final

from lxml import etree

from hashell.model.coverage.chains import Chains
from hashell.model.coverage.sequence import companions
from hashell.model.ids import base_name
from hashell.model.operation.history import was_active
from hashell.model.operation.unfinished import Unfinished, show_as_pending

if TYPE_CHECKING:
    from lxml.etree import _Element

_BAN: Final = "going-down."


class GoingDown:
    """What is better kept away from the unfinished stops of a configuration's resources."""

    def __init__(self, configuration: _Element) -> None:
        self._chains = chains = Chains(configuration)
        self._configuration, self._query = configuration, chains.query
        self._chain = {id: frozenset(own) for own, _ in chains.all() for id in own}

    def better_elsewhere(self, one: Unfinished) -> Iterator[str]:
        """What can take another instance of a clone without any healthy service being moved for that.

        No part of it runs on that node, and it either runs elsewhere already or pulls nothing along.
        """
        name = base_name(one.resource)
        if name not in self._chains.cloned or one.task != "stop":
            return
        here = _active(next(one.record.iterancestors("node_state")))
        for id in sorted(companions(self._configuration, self._chains, name) & self._chain.keys()):
            free = here.isdisjoint(self._chain[id]) and self._chains.primitives[id].tag == "primitive"
            if free and (id not in self._entangled or id in self._running):
                yield id

    def is_replica(self, one: Unfinished) -> bool:
        """It is stopping, and the policy engine might pick it for a promotion that another instance can have now."""
        clone = self._chains.cloned.get(base_name(one.resource))
        return one.task == "stop" and clone is not None and self._query.is_promotable(clone)

    @cached_property
    def _running(self) -> set[str]:
        return {id for status in self._configuration.iterfind("../status") for id in _active(status)}

    @cached_property
    def _entangled(self) -> set[str]:
        """The members of chains that have a say in the place of another chain, or of a promotion."""
        found = set[str]()
        for colocation in self._configuration.iterfind("constraints/rsc_colocation"):
            ids = [colocation.get("rsc"), colocation.get("with-rsc"), *self._query.set_members(colocation)]
            parts = [part for id in ids for part in self._chains.named(id)]
            chains = {self._chain[part] for part in parts if part in self._chain}
            clones = [self._chains.cloned[part] for part in parts if part not in self._chain]
            if len(chains) > 1 or any(map(self._query.is_promotable, clones)):
                found.update(*chains)
        return found


def _active(status: _Element) -> set[str]:
    return {base_name(each.get("id", "")) for each in status.iter("lrm_resource") if was_active(each)}


def build_on_none(cib: _Element) -> None:
    """Have a copy of the CIB keep off a node what needs an instance that is going down there, and the promoted role.

    The instance itself still counts as running: if its stop were planned, the clone's starts on all nodes would wait.
    """
    found, constraints = show_as_pending(cib), cib.find("configuration/constraints")
    if not found or constraints is None:
        return
    going = GoingDown(next(constraints.iterancestors()))
    bans = {(id, one.node): base_name(one.resource) for one in found for id in going.better_elsewhere(one)}
    for (id, node), name in bans.items():
        locate(constraints, f"{_BAN}{len(constraints)}.{name}", id, node, "-INFINITY")
    for one in filter(going.is_replica, found):
        id = f"{_BAN}{len(constraints)}.{base_name(one.resource)}"
        locate(constraints, id, one.resource, one.node, "-INFINITY", promoted=True)


def locate(constraints: _Element, id: str, resource: str, node: str, score: str, *, promoted: bool = False) -> None:
    """Add a location to a question.

    By the name of its history a constraint means the whole of an anonymous clone, and one instance of any other.
    """
    location = etree.SubElement(constraints, "rsc_location", id=id, rsc=resource, node=node, score=score)
    if promoted:
        location.set("role", "Promoted")


def banned_for(constraint: str) -> str:
    """What is going down, if this is the id of a constraint that `build_on_none` has made; else ''."""
    return constraint.removeprefix(_BAN).partition(".")[2] if constraint.startswith(_BAN) else ""
