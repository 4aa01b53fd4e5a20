"""The services, by name and IP address, that clients lose when resources stop."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING

from hashell.grammar.syntax_tree import CONTAINERS
from hashell.model.query import CibQuery

if TYPE_CHECKING:
    from lxml.etree import _Element


def find_affected_services(
    cib: _Element, wanted: _Element, stopped: Collection[str], disturbed: Collection[str]
) -> tuple[list[str], list[str]]:
    """Return two lists: the services that a change takes down, and those that it interrupts briefly.

    Each entry is a label such as `web (192.0.2.9)`. `cib` and `wanted` are the CIBs before and after the change.
    `disturbed` lists the resources that stop, move or restart. `stopped` lists those that stay down.

    If the change gives a virtual IP resource a new address, the old address is listed as going down.
    """
    changed = dict(_find_replaced_addresses(cib, wanted, {*disturbed} - {*stopped}))
    gone = list(_services(cib, stopped))
    paused = [each for each in _services(cib, disturbed, changed) if each not in gone]
    return [*(f"{old} ({instead})" for old, instead in changed.items()), *gone], paused


def _find_replaced_addresses(cib: _Element, wanted: _Element, names: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield each virtual IP that a configuration change replaces, with a message naming the new address."""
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
    """Yield a label such as `web (192.0.2.9)` for each service affected by disrupting the named resources.

    A service is a top-level resource, and is shown with its affected virtual IPs. The addresses in `changed` are
    omitted, because the caller reports their replacement separately.
    """
    served = _find_addresses(cib) if names else {}
    for top in cib.iterfind("configuration/resources/*"):
        inside = {each.get("id") for each in top.iter("primitive", *CONTAINERS)}
        if inside & set(names):
            members = [each.get("id", "") for each in top.iter("primitive")]
            hit = [each for each in members if each in names]
            # Stopping an IP resource affects only that address; stopping a server affects all of them.
            asked = hit if hit and all(map(served.get, hit)) else members
            addresses = [address for each in asked if (address := served.get(each, "")) not in ("", *changed)]
            yield f"{top.get('id')} ({', '.join(addresses)})" if addresses else top.get("id", "")
