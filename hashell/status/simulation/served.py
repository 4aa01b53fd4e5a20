"""Who notices it when resources stop: services by the name and address that people know them by."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.grammar.tree import CONTAINERS
from hashell.model.parameters import agent_element, parameters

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
    after = {each.get("id"): _address(each) for each in wanted.iterfind("configuration/resources//primitive")}
    kept = {*after.values()}
    for primitive in cib.iterfind("configuration/resources//primitive"):
        name, address = primitive.get("id", ""), _address(primitive)
        if name in names and address and address not in kept and (new := after.get(name)):
            yield address, f"{name} has {new} instead"


def _address(primitive: _Element) -> str:
    """Where it is served. That of a fence device is the address of a switch, which stays where it is."""
    return "" if agent_element(primitive).get("class") == "stonith" else parameters(primitive).get("ip", "")


def _services(cib: _Element, names: Collection[str], changed: Collection[str] = ()) -> Iterator[str]:
    """With the addresses that they have, without those that are changed."""
    for top in cib.iterfind("configuration/resources/*"):
        inside = {each.get("id") for each in top.iter("primitive", *CONTAINERS)}
        if inside & set(names):
            hit = [each for each in top.iter("primitive") if each.get("id") in names]
            # An address that goes alone takes no other one with it; a server is missed at all of them.
            asked = hit if hit and all(map(_address, hit)) else top.iter("primitive")
            addresses = [address for each in asked if (address := _address(each)) not in ("", *changed)]
            yield f"{top.get('id')} ({', '.join(addresses)})" if addresses else top.get("id", "")
