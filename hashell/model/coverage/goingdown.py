"""Nothing is built on what is still going down (`hashell.model.operation.unfinished`)."""

from __future__ import annotations

from collections.abc import Iterator
from typing import TYPE_CHECKING, Final

from lxml import etree

from hashell.model.coverage.chains import Chains
from hashell.model.coverage.sequence import Dependents
from hashell.model.ids import base_name
from hashell.model.operation.history import was_active
from hashell.model.operation.unfinished import Unfinished, show_as_pending

if TYPE_CHECKING:
    from lxml.etree import _Element

_BAN: Final = "going-down."


class GoingDown:
    """What depends on the unfinished stops and demotions of a configuration's resources."""

    def __init__(self, configuration: _Element) -> None:
        self._chains = chains = Chains(configuration)
        self._dependents = Dependents(configuration, chains)
        #: For each primitive what moves with it.
        self._whole = {id: own for own, _ in chains.all() for id in own}
        self._whole |= {id: chains.named(clone.get("id")) for id, clone in chains.cloned.items()}

    def waiting(self, one: Unfinished) -> set[tuple[str, str]]:
        """Nodes, '' for all, each with a primitive that must be neither started nor promoted there meanwhile."""
        name = base_name(one.resource)
        node = one.node if name in self._chains.cloned else ""
        return {(node, id) for id in self._dependents.of(name, one.task)}

    def better_elsewhere(self, one: Unfinished) -> Iterator[str]:
        """What can take another instance of a clone. Not if a part of it runs on that node: it would be driven away."""
        name, cloned = base_name(one.resource), self._chains.cloned
        if name not in cloned:
            return
        histories = next(one.record.iterancestors("lrm_resources"))
        here = {base_name(each.get("id", "")) for each in histories if was_active(each)}
        for id in sorted(self._dependents.of(name, one.task, colocated=True)):
            if here.isdisjoint(self._whole[id]) and self._chains.primitives[id].tag == "primitive":
                yield cloned[id].get("id", "") if id in cloned else id


def build_on_none(cib: _Element) -> None:
    """Have a copy of the CIB keep off a node what needs an instance that is going down there.

    The instance itself still counts as running: if its stop were planned, the clone's starts on all nodes would wait.
    """
    found, constraints = show_as_pending(cib), cib.find("configuration/constraints")
    if not found or constraints is None:
        return
    going = GoingDown(next(constraints.iterancestors()))
    bans = {(id, one.node): base_name(one.resource) for one in found for id in going.better_elsewhere(one)}
    for number, ((id, node), name) in enumerate(bans.items()):
        etree.SubElement(constraints, "rsc_location", id=f"{_BAN}{number}.{name}", rsc=id, node=node, score="-INFINITY")


def banned_for(constraint: str) -> str:
    """What is going down, if this is the id of a constraint that `build_on_none` has made; else ''."""
    return constraint.removeprefix(_BAN).partition(".")[2] if constraint.startswith(_BAN) else ""
