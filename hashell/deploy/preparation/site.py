"""The nodes that a wizard prepares, and the checks of their addresses and disks."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from ipaddress import IPv4Interface, IPv6Interface, ip_address, ip_interface
from typing import TypeVar

from hashell.client.diagnostics import CommandFailed
from hashell.client.host import Host, map_hosts
from hashell.deploy.cluster_join import UNFINISHED_JOIN
from hashell.deploy.host_setup.addresses import is_used
from hashell.deploy.preparation.tasks import SEARCH_PATH, Stage, Task
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic

T = TypeVar("T")
Interface = IPv4Interface | IPv6Interface
_READ_FACTS = f"""
. /etc/os-release
echo "distribution $ID"
echo "version $VERSION_ID"
echo "release $PRETTY_NAME"
echo "uname $(uname -n)"
test -d /run/systemd/system && echo "systemd yes"
ip -o addr show scope global | awk '{{ print "address", $4 }}'
ss -Hltnp | awk '{{ print "listener", $4, $6 }}'
ls {UNFINISHED_JOIN.parent} | sed 's/^/unfinished /'
"""
_READ_DISK = """
test -b {disk} || exit 0
echo "size $(blockdev --getsize64 {disk})"
lsblk -nrpo MOUNTPOINT {disk} | sed -n 's/^./user &/p'
lsblk -nrpo NAME {disk} | sed -n '2,$s/^/user /p'
wipefs --noheadings --no-act --output TYPE {disk} | sed 's/^/signature /'
cmp -s -n 1048576 {disk} /dev/zero && echo "blank yes"
"""


class Facts:
    """The answer of a script that prints lines of the form `KEY VALUE`."""

    def __init__(self, text: str) -> None:
        self._pairs = [line.partition(" ")[::2] for line in text.splitlines()]

    @classmethod
    def read(cls, host: Host, script: str) -> Facts:
        return cls(host.run(f"{SEARCH_PATH}; export LC_ALL=C\n{script}\ntrue").stdout.decode(errors="replace"))

    def get(self, key: str) -> str:
        return next(iter(self.list_values(key)), "")

    def list_values(self, key: str) -> list[str]:
        return [value.strip() for name, value in self._pairs if name == key and value.strip()]


@dataclass(frozen=True)
class Node:
    """A present or future cluster node that can run resources."""

    name: str
    host: Host
    address: str  #: on Corosync's first link
    facts: Facts

    @property
    def is_debian_12(self) -> bool:
        return self.facts.get("version") == "12"

    def find_interface(self, address: str) -> Interface | None:
        """Return the node's own address in the subnet that contains `address`, if it has one."""
        own = map(ip_interface, self.facts.list_values("address"))
        return next((each for each in own if ip_address(address) in each.network), None)


@dataclass(frozen=True)
class Site:
    """The nodes of a cluster, which need not exist yet, sorted by name."""

    nodes: Sequence[Node]
    has_third_vote: bool
    has_fencing: bool
    is_complete: bool = True  #: false if a host cannot be reached, so that the others can only be checked
    newcomers: Collection[str] = ()  #: the nodes that have yet to join the existing cluster

    @classmethod
    def read(cls, hosts: Mapping[str, Host], addresses: Mapping[str, str], *, votes: int, has_fencing: bool) -> Site:
        """Inspect the hosts, which are given by node name. Raises HashellError."""
        facts = map_hosts(hosts.values(), lambda host: Facts.read(host, _READ_FACTS))
        nodes = [Node(name, host, addresses.get(name, ""), each) for (name, host), each in zip(hosts.items(), facts)]
        return cls(sorted(nodes, key=lambda node: node.name), votes > 2, has_fencing)

    @property
    def hosts(self) -> dict[str, Host]:
        return {node.name: node.host for node in self.nodes}

    @property
    def is_joining_here(self) -> bool:
        """Whether this host is a newcomer, and so cannot commit."""
        return any(node.host.local for node in self.nodes if node.name in self.newcomers)

    def select(self, names: Collection[str]) -> Site:
        return replace(self, nodes=[node for node in self.nodes if node.name in names])

    def map_nodes(self, work: Callable[[Node], T]) -> dict[str, T]:
        """Call a function for all nodes in parallel, and return the results by node name."""
        nodes = {node.host.name: node for node in self.nodes}
        results = map_hosts(self.hosts.values(), lambda host: work(nodes[host.name]))
        return dict(zip(self.hosts, results))

    def on_all(self, *tasks: Task) -> Stage:
        return dict.fromkeys(self.hosts, tasks)


def problem(message: str, hint: str, *, reason: str) -> Diagnostic:
    """Return a missing prerequisite with its remedy."""
    return CommandFailed(message=message, hint=hint, reason=reason)


def check_subnet(site: Site, address: str, name: str = "ip") -> Iterator[Diagnostic]:
    """Yield a problem if a node could not have the address, because of its subnets."""
    interfaces = {node.name: node.find_interface(address) for node in site.nodes}
    networks = [own.network for own in interfaces.values() if own and own.network.num_addresses > 2]
    if outside := [node for node, own in interfaces.items() if own is None]:
        message = f"{name}={address} is in no subnet of {', '.join(outside)}"
        yield problem(message, "the address must be in a subnet of all nodes", reason="wrong-network")
    elif reserved := [each for each in networks if ip_address(address) in (each[0], each[-(each.version == 4)])]:
        message = f"{name}={address} is the network or broadcast address of {reserved[0]}"
        yield problem(message, "choose an unused address of a host", reason="invalid-address")


def check_virtual_ip(site: Site, address: str, name: str = "ip") -> Iterator[Diagnostic]:
    """Yield a problem if the address is in use, or outside a node's subnets."""
    hint = "choose an unused address in a subnet of all nodes"
    holders = [
        node.name
        for node in site.nodes
        if any(ip_interface(own).ip == ip_address(address) for own in node.facts.list_values("address"))
    ]
    if found := list(check_subnet(site, address, name)):
        yield from found
    elif holders:
        yield problem(f"{name}={address} is already an address of {holders[0]}", hint, reason="address-in-use")
    elif is_used(address):
        yield problem(
            f"{name}={address} is in use: another host answers at that address", hint, reason="address-in-use"
        )


def list_addresses_beside(site: Site, address: str) -> dict[str, str]:
    """Return each node's own address in the subnet of `address`, or else the one that Corosync uses."""
    interfaces = {node.name: node.find_interface(address) for node in site.nodes}
    return {node.name: str(own.ip) if (own := interfaces[node.name]) else node.address for node in site.nodes}


def find_subnet(site: Site, address: str) -> str:
    """Return the nodes' subnet that contains `address`, or ""."""
    own = site.nodes[0].find_interface(address)
    return str(own.network) if own else ""


def read_disk(host: Host, path: str) -> Facts:
    """Return a block device's `size`, each `user` and `signature`, and whether its first MiB is `blank`."""
    return Facts.read(host, _READ_DISK.format(disk=shlex.quote(path)))


def check_unused_disk(node: str, path: str, disk: Facts, erased: Sequence[str]) -> Iterator[Diagnostic]:
    """Yield a problem unless a disk may be overwritten: it is unused, and blank or among the `erased` ones."""
    if not disk.get("size"):
        hint = "name a disk or volume that has this path on every node; `lsblk` lists them"
        yield problem(f"{node}: {path} is not a block device", hint, reason="no-such-file")
    elif users := disk.list_values("user"):
        yield problem(f"{node}: {path} is in use: {', '.join(users)}", "name an unused disk", reason="disk-in-use")
    elif (disk.get("signature") or not disk.get("blank")) and path not in erased:
        content = ", ".join(dict.fromkeys(disk.list_values("signature"))) or "of an unknown kind"
        hint = f"name another disk, or add erase={path} to destroy its data on every node"
        yield problem(f"{node}: {path} holds data ({content})", hint, reason="disk-in-use")
