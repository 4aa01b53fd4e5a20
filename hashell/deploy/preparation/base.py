"""What a wizard needs of the hosts: the steps that all wizards share, and the installation of packages."""

from __future__ import annotations

import re
import shlex
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from hashell.client.host import Host
from hashell.deploy.host_setup import packages
from hashell.deploy.host_setup.ports import check_port
from hashell.deploy.preparation.site import Node, Site, check_subnet, check_virtual_ip, problem
from hashell.deploy.preparation.tasks import Call, Command, Stage, Task
from hashell.lightclass import replace
from hashell.model.diagnostics import Diagnostic
from hashell.model.query import CibQuery
from hashell.system.distribution import format_install

TOOLS = "hashell-tools"
_APT_SECONDS = 300.0
_RELEASES = ("12", "13")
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


class Setting(NamedTuple):
    """A new value for a parameter or meta attribute of an existing resource. An empty one deletes it."""

    resource: str
    name: str
    value: str
    tag: str = "instance_attributes"


class Preparation:
    """What one wizard needs of the hosts. Only the tasks of `plan` change anything.

    A first run sets up the service on all nodes. Once the cluster has it, `repeat` limits the work to the nodes that
    lack it, which get it from a `source`. The methods that inspect hosts raise HashellError if one is lost.
    """

    page = ""  #: the recipe with the manual steps
    service_agents: tuple[str, ...] = ()  #: the agents and units that run the service which the tasks stop or change
    needs_fencing = False
    provides_fencing = False
    has_replicas = False
    exempt: tuple[str, ...] = ()  #: the parameters in which existing resources may differ from the wizard's

    def __init__(self, site: Site, values: Mapping[str, str], query: CibQuery | None = None) -> None:
        self.site, self.values = site, values
        self.query = query  #: the cluster's configuration, if the cluster exists
        self.targets = site  #: the nodes to prepare
        self.is_repeated = False
        self.is_recounted = False  #: a repeated run changes the number of instances
        self.source: Node | None = None
        self.barred: Collection[str] = ()
        self.warnings: list[Diagnostic] = []  #: what `inspect` has noticed, even if there is nothing to do

    @property
    def _erased(self) -> list[str]:
        """The disks or nodes whose data the user has given up with `erase=`."""
        return self.values["erase"].replace(",", " ").split()

    def inspect(self) -> None:
        """Read the facts that the other methods need."""

    def repeat(self, active: Sequence[str], barred: Collection[str], unfinished: Collection[str]) -> None:
        """Choose the targets and their source. A node on which the service is `active` is never a target.

        `active` begins with any promoted node. Constraints keep the service off the `barred` nodes, and an interrupted
        run has begun to prepare the `unfinished` ones.
        """
        self.is_repeated, self.barred = True, barred
        idle = self.site.select(self.site.hosts.keys() - {*active, *barred})
        due = idle.map_nodes(lambda node: node.name in (*self.site.newcomers, *unfinished) or self.lacks_service(node))
        self.targets = self.site.select([name for name, is_due in due.items() if is_due])
        equipped = {node.name: node for node in self.site.nodes if not due.get(node.name) and node.name not in barred}
        self.source = next((equipped[name] for name in (*active, *equipped) if name in equipped), None)

    def lacks_service(self, node: Node) -> bool:
        """Return whether a member on which the service is not active could not run it."""
        raise NotImplementedError

    def list_packages(self, node: Node) -> list[str]:
        """Return the Debian packages that a node needs."""
        raise NotImplementedError

    def check(self) -> Iterator[Diagnostic]:
        """Yield the missing prerequisites of the targets, other than packages."""
        raise NotImplementedError

    def check_address(self, name: str = "ip") -> Iterator[Diagnostic]:
        """Yield a problem if the targets cannot have the virtual IP in a parameter."""
        return (check_subnet if self.is_repeated else check_virtual_ip)(self.targets, self.values[name], name)

    def check_service_port(self, addresses: Mapping[str, str], port: int, program: str) -> Iterator[Diagnostic]:
        """Yield a problem if something other than `program` listens on a target's TCP port, or a firewall blocks it.

        An empty `program` stands for the kernel.
        """
        for node in self.targets.nodes:
            listeners = [each for each in node.facts.list_values("listener") if each.split()[0].endswith(f":{port}")]
            if others := {name for each in listeners for name in re.findall(r'\("([^"]+)"', each)} - {program}:
                message = f"{node.name}: TCP port {port} is in use by {', '.join(sorted(others))}"
                yield problem(message, "stop and disable that service", reason="port-unavailable")
        yield from check_port(self.site.hosts, addresses, "tcp", port, self.targets.hosts)

    def check_source(self) -> Iterator[Diagnostic]:
        """Yield a problem if a repeated run has no node from which to copy the service."""
        if self.is_repeated and self.source is None:
            message = f"no node has the service, so {', '.join(self.targets.hosts)} cannot get a copy of it"
            yield problem(message, "restore it from your backup on one node", reason="not-installed")

    def list_stages(self) -> list[Stage]:
        """Return the tasks that follow the installation of the packages. The checks must have passed."""
        raise NotImplementedError

    def list_settings(self) -> list[Setting]:
        """Return what a repeated run changes in the existing resources."""
        return []

    def list_updates(self) -> list[Stage]:
        """Return the tasks that bring the nodes' lists of each other up to date, once all have joined."""
        return []

    def list_endings(self) -> list[Stage]:
        """Return the tasks of a repeated run that must wait until the new instances have started."""
        return []

    def describe_copy(self) -> str:
        """Return the progress of a replica that is being filled, or ""."""
        return ""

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
        for node in self.targets.nodes:
            if node.facts.get("distribution") != "debian" or node.facts.get("version") not in _RELEASES:
                yield problem(
                    f"{node.name} runs {node.facts.get('release') or 'an unknown distribution'}, "
                    f"but wizards can prepare only Debian {' and '.join(_RELEASES)}",
                    f"install its equivalents of {', '.join(self.list_packages(node))}, follow the manual steps in "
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
        found = [*self.check(), *filter(None, self.targets.map_nodes(self._check_packages).values())]
        if any(TOOLS in self.list_packages(n) and not has_packages(n.host, [TOOLS]) for n in self.targets.nodes):
            found += filter(None, [packages.find_package_problem(TOOLS)])
        if self.needs_fencing and not self.site.has_fencing:
            message = "the cluster has no fencing, without which two nodes could write the same data"
            hint = "first run one of the wizards fencing-redfish, fencing-ipmi and sbd"
            found.append(problem(message, hint, reason="no-fence-device"))
        return found

    def _check_packages(self, node: Node) -> Diagnostic | None:
        names = [name for name in self.list_packages(node) if name != TOOLS]
        if has_packages(node.host, names):
            return None
        succeeded, output = simulate_install(node.host, names)
        if succeeded:
            return None
        message = f"{node.name} cannot install {' '.join(names)}: {packages.describe_apt_failure(output.encode())}"
        return problem(message, "on that host, check the sources with `apt-get update`", reason="installation-failed")

    def plan(self) -> list[Stage]:
        """Return all tasks of the targets, beginning with the installation of the packages."""
        installation = {node.name: self.list_installation(node) for node in self.targets.nodes}
        return [installation, *self.list_stages()] if installation else []

    def list_installation(self, node: Node) -> list[Task]:
        """Return the tasks that install a node's packages."""
        names = [name for name in self.list_packages(node) if name != TOOLS]
        tasks: list[Task] = []
        if TOOLS in self.list_packages(node):  # first, or apt would satisfy the agents' dependencies with Pacemaker
            tools = Call(
                f"install {TOOLS}",
                lambda host: packages.install_package(lambda event: None, [host], TOOLS),
                lambda host: has_packages(host, [TOOLS]),
            )
            tasks.append(tools)
        if names:
            words = ["--no-remove", "--no-install-recommends", *names]
            script, shown = packages.format_apt_install(*words), format_install(*words, os_release="ID=debian")
            is_done = _build_package_test(names)
            tasks.append(Command(f"install {' '.join(names)}", script, is_done, shown=shown, uses_apt=True))
        return tasks


def _build_package_test(names: Sequence[str]) -> str:
    statuses = f"dpkg-query -W -f '${{db:Status-Status}}\\n' {shlex.join(names)} 2>/dev/null"
    return f'test "$({statuses} | grep -cx installed)" -ge {len(names)}'


def has_packages(host: Host, names: Sequence[str]) -> bool:
    return not names or host.run(_build_package_test(names)).returncode == 0


def simulate_install(host: Host, names: Sequence[str]) -> tuple[bool, str]:
    """Return whether apt could install the packages, and its output. The host is not changed."""
    result = replace(host, seconds=_APT_SECONDS).run(_SIMULATE.format(packages=shlex.join(names)))
    return result.returncode == 0, result.stdout.decode(errors="replace")
