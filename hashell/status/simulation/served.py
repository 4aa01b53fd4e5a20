"""Who notices it when resources stop: services by the name and address that people know them by."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.grammar.tree import CONTAINERS
from hashell.model.query import CibQuery

if TYPE_CHECKING:
    from lxml.etree import _Element


def unserved(
    cib: _Element, wanted: _Element, stopped: Collection[str], disturbed: Collection[str]
) -> tuple[list[str], list[str]]:
    """What is served no more, and what is interrupted for a moment, such as `web (192.0.2.9)`.

    cib: that of before, and the wanted one. disturbed: the resources that stop, move or restart; stopped: those that do
    not run afterwards. An address is served no more, too, when its resource gets another one.
    """
    changed = dict(_readdressed(cib, wanted, {*disturbed} - {*stopped}))
    gone = list(_services(cib, stopped))
    paused = [each for each in _services(cib, disturbed, changed) if each not in gone]
    return [*(f"{old} ({instead})" for old, instead in changed.items()), *gone], paused


def _readdressed(cib: _Element, wanted: _Element, names: Collection[str]) -> Iterator[tuple[str, str]]:
    """The addresses that go, and what there is instead."""
    after = _find_addresses(wanted)
    kept = {*after.values()}
    for name, address in _find_addresses(cib).items():
        if name in names and address and address not in kept and (new := after.get(name)):
            yield address, f"{name} has {new} instead"


def _find_addresses(cib: _Element) -> dict[str, str]:
    """Return the service addresses by resource id. The `ip` of a fence device is not a service address."""
    query = CibQuery(cib)
    services = (each for each in query.primitives() if not query.is_fence_device(each))
    return {each.get("id", ""): address for each in services if (address := query.parameters(each).get("ip"))}


def _services(cib: _Element, names: Collection[str], changed: Collection[str] = ()) -> Iterator[str]:
    """With the addresses that they have, without those that are changed."""
    served = _find_addresses(cib) if names else {}
    for top in cib.iterfind("configuration/resources/*"):
        inside = {each.get("id") for each in top.iter("primitive", *CONTAINERS)}
        if inside & set(names):
            members = [each.get("id", "") for each in top.iter("primitive")]
            hit = [each for each in members if each in names]
            # An address that goes alone takes no other one with it; a server is missed at all of them.
            asked = hit if hit and all(map(served.get, hit)) else members
            addresses = [address for each in asked if (address := served.get(each, "")) not in ("", *changed)]
            yield f"{top.get('id')} ({', '.join(addresses)})" if addresses else top.get("id", "")
