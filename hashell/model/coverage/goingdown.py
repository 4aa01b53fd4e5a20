"""Telling the policy engine to build nothing on what is still going down (`hashell.model.operation.unfinished`)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from lxml import etree

from hashell.model.coverage.chains import Chains
from hashell.model.ids import base_name
from hashell.model.operation.history import was_active
from hashell.model.operation.unfinished import show_as_pending

if TYPE_CHECKING:
    from lxml.etree import _Element

_BAN: Final = "going-down."
_DIGESTS: Final = ("op-digest", "op-restart-digest", "op-secure-digest")


def build_on_none(cib: _Element) -> None:
    """Change a copy of the CIB so.

    What is there once seems to have other parameters: its restart is planned, and all that needs it comes after that.
    For a clone no stop must be planned, as its starts on all nodes would wait. The services that stand on it are kept
    off the node instead, unless a part of them runs there: that would be driven away.
    """
    found, constraints = show_as_pending(cib), cib.find("configuration/constraints")
    if not found or constraints is None:
        return
    chains = Chains(next(constraints.iterancestors()))
    services = [(own, below) for own, below in chains.all() if below]
    bans: dict[tuple[str, str], str] = {}
    for one in found:
        name = base_name(one.resource)
        if name not in chains.cloned:
            one.record.attrib.update({digest: "0" for digest in _DIGESTS if digest in one.record.attrib})
            continue
        here = {each.get("id") for each in next(one.record.iterancestors("lrm_resources")) if was_active(each)}
        for own, below in services:
            if name in below and here.isdisjoint(own):
                bans |= {(id, one.node): name for id in own if chains.primitives[id].tag == "primitive"}
    for number, ((id, node), name) in enumerate(bans.items()):
        etree.SubElement(constraints, "rsc_location", id=f"{_BAN}{number}.{name}", rsc=id, node=node, score="-INFINITY")


def banned_for(constraint: str) -> str:
    """What is going down, if this is the id of a constraint that `build_on_none` has made; else ''."""
    return constraint.removeprefix(_BAN).partition(".")[2] if constraint.startswith(_BAN) else ""
