"""Finds a network that all nodes share and that could carry a second Corosync link."""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from ipaddress import IPv4Interface, IPv6Interface, ip_interface
from typing import Any

from hashell.client.host import Host, map_hosts
from hashell.deploy.host_setup.addresses import is_reachable, resolve_address
from hashell.lightclass import dataclass
from hashell.model.diagnostics import HashellError
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_LIST_INTERFACES = "PATH=$PATH:/usr/sbin:/sbin ip -json -details address"
_LINK_TYPES = ("ether", "infiniband")
# These look like Ethernet, but lead nowhere or through another network.
_OVERLAYS = ("dummy", "geneve", "gretap", "ip6gretap", "tun", "vxlan")
# A virtual IP in a subnet where the host has an address of its own is `secondary`.
_UNSTABLE = ("secondary", "temporary", "tentative", "deprecated", "dadfailed")
#: With one link on the clients' network, the loss of the cable excludes the node, and that moves its addresses.
CAVEAT = "with two links, a node that loses its cable to the clients keeps its virtual IPs; a ping resource moves them"


@dataclass(frozen=True)
class SharedNetwork:
    """A network that the cluster does not use, with each node's address in it."""

    network: str
    addresses: Mapping[str, str]

    @property
    def finding(self) -> str:
        return f"the cluster has only one link, but its nodes also share the network {self.network}"

    @property
    def assignments(self) -> str:
        return " ".join(f"{node}={address}" for node, address in self.addresses.items())

    @property
    def advice(self) -> str:
        command = f"corosync link add {self.assignments}"
        return f"`{command}` lets the cluster survive the loss of either network; {CAVEAT}"


def find_unused_network(
    conf: CorosyncText, hosts: Mapping[str, Host], virtual_ips: Collection[str] = ()
) -> SharedNetwork | None:
    """Return a network for the second link of a cluster that has only one, or None.

    `hosts` maps node names to hosts, one of them local. The result is also None if a node cannot be inspected, because
    a recommendation must not make its caller fail.
    """
    links = list(conf.links().values())
    if len(links) != 1 or len(links[0]) < 2 or conf.value("totem.transport", "knet") != "knet":
        return None
    first = links[0]
    here = next((node for node in first if node in hosts and hosts[node].local), None)
    if here is None or not first.keys() <= hosts.keys():
        return None
    try:
        listings = map_hosts(
            (hosts[node] for node in first), lambda host: json.loads(host.run(_LIST_INTERFACES).stdout)
        )
    except (HashellError, ValueError):
        return None
    spare = {
        node: _find_spare_addresses(interfaces, resolve_address(first[node]), virtual_ips)
        for node, interfaces in zip(first, listings)
    }
    for network in spare[here]:
        addresses = {node: own[network] for node, own in spare.items() if network in own}
        # The bridges of Docker and libvirt have the same address on every host.
        if len(set(addresses.values())) == len(first) and _reaches_all(addresses, here):
            return SharedNetwork(network, addresses)
    return None


def _find_spare_addresses(interfaces: Sequence[Any], used: str, virtual_ips: Collection[str]) -> dict[str, str]:
    """Map networks to a host's address in them, if that does not depend on the interface of the address `used`.

    A network in which the host has several addresses is left out, because one of them may be a virtual IP.
    """
    holders = [(each, own) for each in interfaces for own, _ in _list_addresses(each) if str(own.ip) == used]
    if not holders:
        return {}
    holder, first = holders[0]
    found: dict[str, list[str]] = {}
    for interface in interfaces:
        if not _is_connected(interface) or _get_carrier(interface) == _get_carrier(holder):
            continue
        for own, is_stable in _list_addresses(interface):
            is_separate = own.version == first.version and own.ip not in first.network
            if is_stable and is_separate and str(own.ip) not in virtual_ips:
                found.setdefault(str(own.network), []).append(str(own.ip))
    return {network: addresses[0] for network, addresses in found.items() if len(addresses) == 1}


def _list_addresses(interface: Any) -> Iterator[tuple[IPv4Interface | IPv6Interface, bool]]:
    """Yield each address of an interface, and whether it is routable and meant to stay on this host."""
    for each in interface.get("addr_info", ()):
        if "local" in each:
            own = ip_interface(f"{each['local']}/{each['prefixlen']}")
            is_routable = each.get("scope") == "global" and not own.is_link_local
            yield own, is_routable and not any(each.get(flag) for flag in _UNSTABLE)


def _is_connected(interface: Any) -> bool:
    is_overlay = interface.get("linkinfo", {}).get("info_kind") in _OVERLAYS
    return "LOWER_UP" in interface.get("flags", ()) and interface.get("link_type") in _LINK_TYPES and not is_overlay


def _get_carrier(interface: Any) -> str:
    """Return the name of the interface that carries this one's packets: the parent of a VLAN, or else its own."""
    return str(interface.get("link") or interface["ifname"])


def _reaches_all(addresses: Mapping[str, str], here: str) -> bool:
    """Return whether the other nodes answer this one. Equal subnets alone do not prove a connection."""
    others = [address for node, address in addresses.items() if node != here]
    with ThreadPoolExecutor(max_workers=16) as pool:
        return all(pool.map(partial(is_reachable, own=addresses[here]), others))
