"""Checks of virtual IPs and the servers that use them: subnet, colocation, start order and listen address."""

from __future__ import annotations

import ipaddress
from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from lxml.etree import _Element as Element

from hashell.grammar.checks.start_order import has_constraint_path, ids_with_ancestors, starts_before
from hashell.grammar.constraint_text.dependencies import Link, links_in
from hashell.grammar.diagnostics import CheckWarning, ImpossibleValue, NoNetwork
from hashell.grammar.editable_cib import Cib, object_id
from hashell.model.cib.node_kinds import remote_nodes
from hashell.model.workloads import PROFILES

if TYPE_CHECKING:
    from hashell.grammar.configuration import Configuration

# Agent type -> parameter with the address that the server listens on or requires.
_ADDRESS_PARAMETERS = {
    "IPsrcaddr": "ipaddress",
    "iSCSITarget": "portals",
    "kamailio": "listen_address",
    "minio": "address",
    "mysql-proxy": "proxy_address",
    "varnish": "listen_address",
    "webserver": "listenaddress",
    **{name: profile.address_parameter for name, profile in PROFILES.items() if profile.address_parameter},
}
# Default listen address of the agents that bind to loopback by default.
_DEFAULT_ADDRESSES = {"webserver": "127.0.0.1"}
# Other agents whose server usually needs its address to exist at start.
_SERVERS = ["apache", "nginx", "haproxy", "named", "slapd", "squid", "tomcat", "vsftpd"]
_SERVERS += [name for name, profile in PROFILES.items() if profile.needs_address]
_IP_AGENTS = ("IPaddr2", "IPaddr")
_BITS = 32  #: of an IPv4 address
# Name prefix of the agents that create a network interface.
_INTERFACE_AGENT_PREFIX = "iface-"


def get_listen_parameter(kind: str) -> str:
    """Return the listen address parameter of an agent whose server listens only on loopback by default.

    Return '' for any other agent.
    """
    return _ADDRESS_PARAMETERS[kind] if kind in _DEFAULT_ADDRESSES else ""


def find_virtual_ips(config: Cib) -> dict[str, str]:
    """Return the configured virtual IPs, keyed by resource id."""
    found = {
        e.get("id", ""): _value(config, e, "ip")
        for e in config.query.primitives()
        if _agent_type(config, e) in _IP_AGENTS
    }
    return {name: address for name, address in found.items() if address}


def check_server_reachability(config: Cib, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about servers that would be unreachable through a configured virtual IP, or may start before it."""
    addresses = find_virtual_ips(config)
    if not addresses:
        return
    links = [link for link in links_in(config.configuration)[0] if link.firm]
    company = _find_colocated(config, [link for link in links if link.relation == "with"])
    bringers = {e.get("id", ""): e for e in config.query.primitives() if e.get("id") in addresses}
    homes = {name: ids_with_ancestors(bringer) for name, bringer in bringers.items()}
    names = {each.get("id", "") for each in elements}
    asked = names | {name for link in links if link.id in names for name in (link.first, link.then)}
    for server in config.query.primitives():
        kind = _agent_type(config, server)
        if kind not in (*_DEFAULT_ADDRESSES, *_SERVERS):
            continue
        own = ids_with_ancestors(server)
        where = (
            _value(config, server, _ADDRESS_PARAMETERS[kind]) or _DEFAULT_ADDRESSES[kind]
            if kind in _DEFAULT_ADDRESSES
            else ""
        )
        near = [name for name, home in homes.items() if any(own & company.get(each, {each}) for each in home)]
        for name, address in addresses.items():
            bringer, theirs = bringers[name], homes[name]
            if own.isdisjoint(asked) and theirs.isdisjoint(asked):
                continue
            together = name in near
            if where in _wildcards(address):
                if not (near or _is_cloned(server)) and _is_standalone(theirs, links):
                    yield _missing_colocation_warning(server, bringer)
                continue
            if where and where not in addresses.values() and (together or _is_standalone(theirs, links)):
                yield _unreachable_warning(server, where, name, address, _ADDRESS_PARAMETERS[kind])
                break
            if (
                where == address
                and _is_cloned(server)
                and not (_is_cloned(bringer) or starts_before(bringer, server, links))
            ):
                yield _cloned_server_warning(server, name, address, _ADDRESS_PARAMETERS[kind])
                continue
            if where == address and not together:
                if not near:
                    yield _missing_colocation_warning(server, bringer)
                elif where not in map(addresses.get, near):
                    yield _wrong_address_warning(
                        server, name, near[0], f"{_ADDRESS_PARAMETERS[kind]}={addresses[near[0]]}"
                    )
                continue
            needs = where == address and not starts_before(bringer, server, links)
            if needs or (not where and together and _is_colocated_without_order(links, theirs, own)):
                yield _missing_order_warning(server, name)


def _unreachable_warning(server: Element, where: str, name: str, address: str, parameter: str) -> CheckWarning:
    message = f"the resource listens on {where}, which other hosts cannot reach, instead of the address of {name}"
    value = f'"{_wildcards(address)[0]}"' if _is_cloned(server) else address
    return CheckWarning(
        owner=server.get("id", ""), message=message, hint=f"set {parameter}={value} to make the resource reachable"
    )


def _wildcards(address: str) -> tuple[str, ...]:
    """Return the wildcard listen addresses that accept connections to `address`."""
    return ("::",) if ":" in address else ("*", "0.0.0.0", "::")


def _is_cloned(element: Element) -> bool:
    return next(element.iterancestors("clone", "master"), None) is not None


def _cloned_server_warning(server: Element, name: str, address: str, parameter: str) -> CheckWarning:
    message = f"the resource is a clone, but listens on the address of {name}, which only one node has"
    hint = f'{parameter}="{_wildcards(address)[0]}" lets it start on every node'
    return CheckWarning(owner=server.get("id", ""), message=message, hint=hint)


def _wrong_address_warning(server: Element, name: str, near: str, pair: str) -> CheckWarning:
    """Return the warning for a server that listens on one virtual IP but is colocated with another.

    `name` is the id of the IP resource that the server listens on. `near` is the id of the IP resource that the server
    is colocated with. `pair` is the NAME=VALUE parameter to suggest as the fix.
    """
    message = f"the resource listens on the address of {name}, but is colocated with {near}"
    return CheckWarning(
        owner=server.get("id", ""), message=message, hint=f"set {pair} to listen on the address of {near}"
    )


def _group_of(element: Element) -> str:
    """Return the id of the resource's group, or ''."""
    above = element.getparent()
    return above.get("id", "") if above is not None and above.tag == "group" else ""


def _missing_colocation_warning(server: Element, bringer: Element) -> CheckWarning:
    name = bringer.get("id", "")
    own, group = server.get("id", ""), _group_of(server)
    hint = f"`configure group {own}-group {name} {own}` keeps them together"
    if group and _group_of(bringer):
        hint = f"`configure colocation {own}-with-{name} inf: {own} {name}` keeps them together"
    elif group:
        hint = f"put {name} before {own} in the group {group}"
    elif group := _group_of(bringer):
        hint = f"put {own} after {name} in the group {group}"
    return CheckWarning(
        owner=own,
        message=f"the resource is not colocated with its virtual IP {name}, so the two may run on different nodes",
        hint=hint,
    )


def _missing_order_warning(server: Element, name: str) -> CheckWarning:
    own, group = server.get("id", ""), server.getparent()
    members = [each.get("id", "") for each in group.iterfind("primitive")] if group is not None else []
    hint = f"`configure order {own}-after-{name} Mandatory: {name} {own}` starts the address first"
    if name in members and group is not None and group.tag == "group":
        hint = f"put {name} before {own} in the group {group.get('id')}"
    return CheckWarning(owner=own, message=f"the resource may start before its virtual IP {name}", hint=hint)


def _is_standalone(address: set[str], links: Iterable[Link]) -> bool:
    """Return whether no group, clone or constraint ties a virtual IP to another resource.

    `address` holds the ids of the IP resource and its parents. `links` are the constraints to consider.
    """
    return len(address) == 1 and not any({link.first, link.then} & address for link in links)


def _is_colocated_without_order(links: Iterable[Link], address: set[str], server: set[str]) -> bool:
    """Return whether a server is colocated with its virtual IP but not ordered relative to it."""
    is_ordered = (
        address & server
        or has_constraint_path(links, "after", address, server)
        or has_constraint_path(links, "after", server, address)
    )
    return not is_ordered and has_constraint_path(links, "with", address, server)


def _find_colocated(config: Cib, links: Iterable[Link]) -> dict[str, set[str]]:
    """Map each resource to all resources that share its node through groups and colocations, transitively."""
    pairs = [{link.first, link.then} for link in links]
    for group in config.section("resources").iter("group"):
        pairs.append({object_id(group), *map(object_id, group.iterfind("primitive"))})
    found: dict[str, set[str]] = {}
    for pair in pairs:
        whole = pair.union(*(found.get(name, ()) for name in pair))
        found |= dict.fromkeys(whole, whole)
    return found


def _agent_type(config: Cib, element: Element) -> str:
    """Return a primitive's agent type, or "" for any other element."""
    return config.query.agent(element).type if element.tag == "primitive" else ""


def _value(config: Cib, element: Element, name: str) -> str:
    return config.query.parameters(element).get(name, "")


def check_required_addresses(config: Cib, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about resources that need an IP address which no other resource provides."""
    needed = {e.get("id", ""): list(_addresses(config, e)) for e in elements if e.tag == "primitive"}
    if not any(needed.values()):
        return
    brought = {
        _address(value)
        for other in config.query.primitives()
        for name, value in config.query.parameters(other).items()
        if name != _ADDRESS_PARAMETERS.get(_agent_type(config, other))
    }
    for owner, addresses in needed.items():
        for address in addresses:
            if address not in brought:
                hint = "add a colocated resource such as IPaddr2, or configure the address on every node"
                yield CheckWarning(
                    owner=owner, message=f"no resource provides the required IP address {address}", hint=hint
                )


def _addresses(config: Cib, element: Element) -> Iterator[str]:
    """Yield the local IP addresses that a resource's parameters require, such as an iSCSI target's portals.

    Loopback and wildcard addresses are omitted.
    """
    if needed := _ADDRESS_PARAMETERS.get(_agent_type(config, element)):
        yield from filter(None, map(_address, _value(config, element, needed).split()))


def _address(word: str) -> str:
    """Return the IP address in `HOST[:PORT]`, or "" for a host name, loopback or wildcard address."""
    host = word.rpartition(":")[0] if word.count(":") == 1 or "]:" in word else word
    try:
        address = ipaddress.ip_address(host.strip("[]"))
    except ValueError:
        return ""
    return "" if address.is_loopback or address.is_unspecified else str(address)


def may_have_unknown_interfaces(config: Cib) -> bool:
    """Return whether the cluster may have network interfaces that validation cannot see.

    That is the case if a resource creates an interface, or if there are remote nodes.
    """
    return any(remote_nodes(config.configuration)) or any(
        _agent_type(config, e).startswith(_INTERFACE_AGENT_PREFIX) for e in config.query.primitives()
    )


def check_subnets(config: Configuration, elements: list[Element]) -> Iterator[NoNetwork]:
    """Warn about virtual IPs that are outside every node's subnets.

    The check is skipped if a resource or remote node may provide further network interfaces.
    """
    found = [e for e in elements if _agent_type(config, e) in _IP_AGENTS and not _value(config, e, "nic")]
    if not found or may_have_unknown_interfaces(config):
        return
    networks = list(filter(None, (_network(config, each) for each in config.query.primitives())))
    for element in found:
        address = _address(_value(config, element, "ip"))
        if not address or any(ipaddress.ip_address(address) in network for network in networks):
            continue
        if config.agents.has_network(address) is False:
            message = f"no node is in the network of {address}"
            hint = (
                "check the address; if it is correct, set nic= to the interface and cidr_netmask= to the prefix length"
            )
            yield NoNetwork(owner=element.get("id", ""), message=message, hint=hint)


def check_netmasks(config: Cib, elements: list[Element]) -> Iterator[ImpossibleValue]:
    """Warn about IPv4 virtual IPs with a prefix length above 32."""
    for element in elements:
        mask = _value(config, element, "cidr_netmask") if _agent_type(config, element) in _IP_AGENTS else ""
        if mask.isdecimal() and int(mask) > _BITS and ":" not in _value(config, element, "ip"):
            message = f"cidr_netmask of an IPv4 address cannot be '{mask}'"
            yield ImpossibleValue(
                owner=element.get("id", ""),
                message=message,
                hint=f"expected a prefix length from 0 to {_BITS}, such as 24",
            )


def check_node_address_conflicts(config: Configuration, elements: list[Element]) -> Iterator[CheckWarning]:
    """Warn about virtual IP resources that are configured with a node's own permanent address.

    Stopping such a resource would remove the address and cut the node off. Resources with an operation history are
    skipped, because the node may have the address only as a result of running the resource.
    """
    histories = config.root.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
    started = {each.get("id", "").partition(":")[0] for each in histories if len(each)}
    for element in elements:
        name = element.get("id", "")
        if _agent_type(config, element) in _IP_AGENTS and name not in started:
            address = _address(_value(config, element, "ip"))
            if address and (node := config.agents.owner_of(address)):
                message = f"{address} is the address of {node} itself, which would lose it when {name} stops or moves"
                yield CheckWarning(owner=name, message=message, hint="choose an unused address")


def _network(config: Cib, element: Element) -> ipaddress.IPv4Network | ipaddress.IPv6Network | None:
    """Return the subnet of a virtual IP resource that names its network interface with the `nic` parameter.

    Starting such a resource makes that subnet available on its node. Return None for any other resource, or for an
    invalid address.
    """
    if _agent_type(config, element) not in _IP_AGENTS or not _value(config, element, "nic"):
        return None
    try:
        return ipaddress.ip_network(
            f"{_value(config, element, 'ip')}/{_value(config, element, 'cidr_netmask') or 32}", strict=False
        )
    except ValueError:
        return None
