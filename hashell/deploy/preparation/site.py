"""The nodes that a wizard prepares, and the checks and tasks that all wizards share."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from ipaddress import IPv4Interface, IPv6Interface, ip_address, ip_interface
from typing import TypeVar

from hashell.client.diagnostics import CommandFailed
from hashell.client.host import Host, last_line, map_hosts
from hashell.deploy.host_setup import packages
from hashell.deploy.host_setup.addresses import is_used
from hashell.deploy.host_setup.ports import check_port
from hashell.deploy.preparation.tasks import SEARCH_PATH, Call, Command, Stage, Task
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic
from hashell.model.query import CibQuery
from hashell.system.distribution import format_install

T = TypeVar("T")
Interface = IPv4Interface | IPv6Interface
TOOLS = "hashell-tools"
_APT_SECONDS = 300.0
_READ_FACTS = """
. /etc/os-release
echo "distribution $ID"
echo "release $PRETTY_NAME"
echo "uname $(uname -n)"
test -d /run/systemd/system && echo "systemd yes"
ip -o addr show scope global | awk '{ print "address", $4 }'
ss -Hltnp | awk '{ print "listener", $4, $6 }'
"""
# Private package lists leave the host unchanged, and prove that its mirror answers.
_SIMULATE = """
lists=$(mktemp -d) && chmod 755 $lists && mkdir $lists/partial || exit
options="-q -o Dir::State::lists=$lists -o Dir::Cache::pkgcache= -o Dir::Cache::srcpkgcache= -o Acquire::Languages=none"
apt-get $options update >/dev/null 2>&1
apt-get $options install --simulate --no-remove --no-install-recommends {packages} 2>&1
code=$?
rm -r $lists
exit $code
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

    @classmethod
    def read(cls, hosts: Mapping[str, Host], addresses: Mapping[str, str], *, votes: int, has_fencing: bool) -> Site:
        """Inspect the hosts, which are given by node name. Raises HashellError."""
        facts = map_hosts(hosts.values(), lambda host: Facts.read(host, _READ_FACTS))
        nodes = [Node(name, host, addresses.get(name, ""), each) for (name, host), each in zip(hosts.items(), facts)]
        return cls(sorted(nodes, key=lambda node: node.name), votes > 2, has_fencing)

    @property
    def hosts(self) -> dict[str, Host]:
        return {node.name: node.host for node in self.nodes}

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


class Preparation:
    """What one wizard needs of the hosts. Only the tasks of `list_stages` change anything.

    The methods that inspect hosts raise HashellError if one is lost.
    """

    page = ""  #: the recipe with the manual steps
    service_agents: tuple[str, ...] = ()  #: the agents and units that run the service which the tasks stop or change
    needs_fencing = False
    provides_fencing = False
    has_replicas = False

    def __init__(self, site: Site, values: Mapping[str, str], query: CibQuery | None = None) -> None:
        self.site, self.values = site, values
        self.query = query  #: the cluster's configuration, if the cluster exists

    @property
    def _erased(self) -> list[str]:
        """The disks or nodes whose data the user has given up with `erase=`."""
        return self.values["erase"].replace(",", " ").split()

    def inspect(self) -> None:
        """Read the facts that the other methods need."""

    def list_packages(self) -> list[str]:
        """Return the Debian packages that every node needs."""
        raise NotImplementedError

    def check(self) -> Iterator[Diagnostic]:
        """Yield the missing prerequisites other than packages."""
        raise NotImplementedError

    def list_stages(self) -> list[Stage]:
        """Return the tasks that follow the installation of the packages. The checks must have passed."""
        raise NotImplementedError

    def derive_values(self) -> dict[str, str]:
        """Return the wizard's parameters that come from the hosts."""
        return {}

    def adapt(self, text: str) -> str:
        """Return the wizard's statements with what its template cannot express."""
        return text

    def list_replaced(self) -> list[str]:
        """Return the ids of the existing resources that the wizard replaces."""
        return []

    def list_advice(self, promoted: str) -> Iterator[Diagnostic]:
        """Yield notes on how to use the running service. `promoted` is the node of its primary, if it has one."""
        yield from ()

    def list_command(self) -> list[str]:
        """Return the words of a hashell command that configures the cluster in place of the wizard's statements."""
        return []

    def check_distribution(self) -> Iterator[Diagnostic]:
        """Yield a problem for each node whose package names and paths are unknown."""
        for node in self.site.nodes:
            if node.facts.get("distribution") != "debian":
                yield problem(
                    f"{node.name} runs {node.facts.get('release') or 'an unknown distribution'}, "
                    "but wizards can prepare only Debian",
                    f"install its equivalents of {', '.join(self.list_packages())}, follow the manual steps in "
                    f"{self.page}, and leave out prepare=yes",
                    reason="unsupported-feature",
                )
            elif not node.facts.get("systemd"):
                yield problem(f"{node.name} does not run systemd", "boot it with systemd", reason="systemd-required")

    def check_unmanaged(self) -> Iterator[Diagnostic]:
        """Yield a problem if the cluster runs the hosts' service already, whatever the resource's id."""
        if (query := self.query) is None:
            return
        for primitive in query.primitives():
            program = re.split(r"[@.]", query.agent(primitive).type)[0]
            if program in self.service_agents and next(primitive.iterancestors("bundle"), None) is None:
                name = primitive.get("id")
                message = f"the cluster runs this service already as {name}, and preparing the hosts would stop it"
                yield problem(message, f"to change it: configure edit {name}", reason="already-configured")

    def list_problems(self) -> list[Diagnostic]:
        """Return every missing prerequisite."""
        found = [*self.check(), *filter(None, self.site.map_nodes(self._check_packages).values())]
        if TOOLS in self.list_packages() and any(not _has_packages(node.host, [TOOLS]) for node in self.site.nodes):
            found += filter(None, [packages.find_package_problem(TOOLS)])
        if self.needs_fencing and not self.site.has_fencing:
            message = "the cluster has no fencing, without which two nodes could write the same data"
            hint = "first run one of the wizards fencing-redfish, fencing-ipmi and sbd"
            found.append(problem(message, hint, reason="no-fence-device"))
        return found

    def _check_packages(self, node: Node) -> Diagnostic | None:
        names = [name for name in self.list_packages() if name != TOOLS]
        if _has_packages(node.host, names):
            return None
        succeeded, output = simulate_install(node.host, names)
        if succeeded:
            return None
        message = f"{node.name} cannot install {' '.join(names)}: {last_line(output.encode())}"
        return problem(message, "on that host, check the sources with `apt-get update`", reason="installation-failed")

    def plan(self) -> list[Stage]:
        """Return all tasks, beginning with the installation of the packages."""
        names = [name for name in self.list_packages() if name != TOOLS]
        words = ["--no-remove", "--no-install-recommends", *names]
        script, shown = packages.format_apt_install(*words), format_install(*words, os_release="ID=debian")
        install: list[Task] = [Command(f"install {' '.join(names)}", script, _build_package_test(names), shown=shown)]
        if TOOLS in self.list_packages():  # first, or apt would satisfy the agents' dependencies with Pacemaker
            tools = Call(
                f"install {TOOLS}",
                lambda host: packages.install_package(lambda event: None, [host], TOOLS),
                lambda host: _has_packages(host, [TOOLS]),
            )
            install.insert(0, tools)
        return [self.site.on_all(*install), *self.list_stages()]


def _build_package_test(names: Sequence[str]) -> str:
    statuses = f"dpkg-query -W -f '${{db:Status-Status}}\\n' {shlex.join(names)} 2>/dev/null"
    return f'test "$({statuses} | grep -cx installed)" -ge {len(names)}'


def _has_packages(host: Host, names: Sequence[str]) -> bool:
    return host.run(_build_package_test(names)).returncode == 0


def simulate_install(host: Host, names: Sequence[str]) -> tuple[bool, str]:
    """Return whether apt could install the packages, and its output. The host is not changed."""
    result = replace(host, seconds=_APT_SECONDS).run(_SIMULATE.format(packages=shlex.join(names)))
    return result.returncode == 0, result.stdout.decode(errors="replace")


def check_virtual_ip(site: Site, address: str, name: str = "ip") -> Iterator[Diagnostic]:
    """Yield a problem if the address is in use, or outside a node's subnets."""
    hint = "choose an unused address in a subnet of all nodes"
    holders = [
        node.name
        for node in site.nodes
        if any(ip_interface(own).ip == ip_address(address) for own in node.facts.list_values("address"))
    ]
    if outside := [node.name for node in site.nodes if node.find_interface(address) is None]:
        yield problem(f"{name}={address} is in no subnet of {', '.join(outside)}", hint, reason="wrong-network")
    elif holders:
        yield problem(f"{name}={address} is already an address of {holders[0]}", hint, reason="address-in-use")
    elif is_used(address):
        yield problem(
            f"{name}={address} is in use: another host answers at that address", hint, reason="address-in-use"
        )


def check_service_port(site: Site, addresses: Mapping[str, str], port: int, program: str) -> Iterator[Diagnostic]:
    """Yield a problem if something other than `program` listens on a TCP port, or a firewall blocks it.

    An empty `program` stands for the kernel.
    """
    for node in site.nodes:
        listeners = [each for each in node.facts.list_values("listener") if each.split()[0].endswith(f":{port}")]
        if others := {name for each in listeners for name in re.findall(r'\("([^"]+)"', each)} - {program}:
            message = f"{node.name}: TCP port {port} is in use by {', '.join(sorted(others))}"
            yield problem(message, "stop and disable that service", reason="port-unavailable")
    yield from check_port(site.hosts, addresses, "tcp", port)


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
