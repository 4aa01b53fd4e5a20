"""The agents, units, tools and files that a node needs for its resources, each as a shell test."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from functools import partial
from pathlib import Path
from shlex import quote
from typing import TYPE_CHECKING, NamedTuple

from hashell.deploy.host_setup.system import format_label_command
from hashell.grammar.checks.addresses import may_have_unknown_interfaces
from hashell.grammar.editable_cib import Cib
from hashell.health.results import Check, State
from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES
from hashell.model.query import CibQuery
from hashell.model.query.agent import Agent
from hashell.model.query.fencing import WATCHDOG_AGENT
from hashell.model.workloads import PROFILES, profile_of
from hashell.ra import bundled_agents
from hashell.ra.fence_agents import candidate_paths
from hashell.ra.systemd import unit_name
from hashell.ra.tool_wrappers import SBIN
from hashell.settings import NodeSettings
from hashell.stack.supervisor.installation import ACCESS_ADVICE, ACCESS_TEST
from hashell.workloads import file_servers
from hashell.workloads.checks import NEEDS
from hashell.workloads.needs import SKIPPED, TOOLS_ADVICE, Placement

if TYPE_CHECKING:
    from lxml.etree import _Element

#: Tools that agents without a profile call by their absolute path.
_TOOLS = {
    "ocf:heartbeat:powervs-move-ip": ("crm_attribute",),
    "ocf:suse:SAPHana": ("crm_attribute",),
    "ocf:suse:SAPHanaController": ("crm_attribute",),
    "stonith:fence_scsi": ("corosync-cmapctl",),
}
#: The customary names of OCF parameters for paths that must exist before the start.
_PATHS = (
    "binary", "bindir", "binfile", "binpath", "conffile", "config", "configfile", "docroot", "drbdconf", "httpd",
    "pgctl", "pgdata", "psql",
)  # fmt: skip
#: Agents that provide a directory, and the parameter that names it.
_MOUNTS = {"Filesystem": "directory", "symlink": "link"}
#: By OCF agent, the default port of its server and the names of the server's programs and units.
SERVERS = {
    "apache": ("80", ("apache2", "httpd")),
    "nginx": ("80", ("nginx",)),
    **{name: (profile.port, profile.programs) for name, profile in PROFILES.items() if profile.port},
}


class Requirement(NamedTuple):
    """A prerequisite on a host: a shell test, and the health result to report if the test fails.

    The output of a failed test is appended to the message.
    """

    test: str
    failure: Check
    after: str = ""  #: an earlier test; this one is skipped unless that has passed


class Requirements:
    """Builds the shell tests for the agents, tools and files that one node needs for its resources.

    `attributes` are the node attributes, for parameters that depend on rules.
    """

    def __init__(
        self, query: CibQuery, settings: NodeSettings, node: str, attributes: Mapping[str, str], tools: Path = SBIN
    ) -> None:
        self._query, self._settings, self._node, self._attributes = query, settings, node, attributes
        self._tools = tools
        agents = {each: query.agent(each).type for each in query.primitives()}
        self._mounts = [
            path.rstrip("/")
            for each, agent in agents.items()
            for path in query.parameters(each).possible(_MOUNTS.get(agent, ""))
        ]
        self._has_hidden_mounts = any(agent == "ZFS" or agent.endswith(".mount") for agent in agents.values())
        self._has_managed_disks = any(
            agent.startswith(("iscsi", "open-iscsi", "multipath")) for agent in agents.values()
        )
        self._units = [unit_name(agent) for agent in agents.values()]
        self._has_managed_interfaces = may_have_unknown_interfaces(Cib(query.root))

    def list_for_node(self, eligible: Mapping[str, Collection[str]], *, at_boot: bool) -> Iterator[Requirement]:
        """Yield the tests for each top-level resource that should run, and that `eligible` allows on this node.

        With `at_boot`, they include those of `list_for_boot`.
        """
        for resource in self._query.root.iterfind("configuration/resources/*"):
            nodes = eligible.get(resource.get("id", ""), ())
            if self._node in nodes and not self._query.is_stopped(resource):
                yield from self.list_for(resource)
                if at_boot and resource.tag != "bundle":
                    yield from self.list_for_boot(resource, is_movable=len(nodes) > 1)

    def list_hazards(self, eligible: Mapping[str, Collection[str]]) -> Iterator[Requirement]:
        """Yield the tests whose failure is a hazard. Stopped resources count, so that a start adds no test."""
        for resource in self._query.root.iterfind("configuration/resources/*"):
            nodes = eligible.get(resource.get("id", ""), ())
            if self._node in nodes and resource.tag != "bundle":
                tests = (
                    *self._list_for_file_servers(resource),
                    *self.list_for_boot(resource, is_movable=len(nodes) > 1),
                )
                yield from (each for each in tests if each.failure.hazard)

    def list_for(self, resource: _Element) -> Iterator[Requirement]:
        """Yield checks that a host has the agents, tools and files needed to run a top-level resource.

        Each check is a shell command. For a bundle, only the container runtime is checked, because the container image
        supplies the rest.
        """
        if resource.tag == "bundle":
            for tag in (str(each.tag) for each in resource.iterchildren("docker", "podman")):
                yield self._require("tools", resource, f"command -v {tag} || false", tag)
            return
        for primitive in resource.iter("primitive"):
            agent = self._query.agent(primitive)
            yield from self._list_for_agent(primitive, agent)
            for path in (self._tools / tool for tool in _TOOLS.get(agent.spec, profile_of(agent).tools)):
                yield self._require("tools", primitive, _test_any([path]), str(path), TOOLS_ADVICE)
            if agent.klass == "ocf":
                yield from self._list_for_parameters(primitive, agent)
                yield from self._list_for_workload(primitive, agent)
        yield from self._list_for_file_servers(resource)

    def list_for_boot(self, resource: _Element, *, is_movable: bool) -> Iterator[Requirement]:
        """Yield tests that the host does not start a top-level resource at boot, which could then run twice."""
        query, node = self._query, self._node
        is_exclusive = is_movable and (resource.tag in ("primitive", "group") or query.is_promotable(resource))
        for each in (p for p in resource.iter("primitive") if query.meta(p).flag("is-managed", default=True)):
            agent, id, directory = query.agent(each), each.get("id", ""), query.parameters(each).get("directory")
            is_unit = agent.klass in ("systemd", "service", "lsb")  # else the server's unit may be another instance
            state = State.PROBLEM if is_exclusive and (is_unit or agent.type == "Filesystem") else State.NOTE
            for unit in map(unit_name, [agent.type] if is_unit else SERVERS.get(agent.type, ("", ()))[1]):
                message = f"{node} {'starts' if is_unit else 'may start'} {id} at boot: {unit} is enabled"
                test = f'test "$(systemctl is-enabled -- {quote(unit)} 2>/dev/null)" != enabled'
                yield Requirement(test, Check("boot", state, message, f"run systemctl disable {unit} there", node, id))
            if agent.type == "Filesystem" and directory:
                message = f"{node} mounts {directory} ({id}) at boot: it is in /etc/fstab"
                test = f"! findmnt -s -n -o OPTIONS -M {quote(directory)} 2>/dev/null | grep -qvw noauto"
                yield Requirement(test, Check("boot", state, message, "remove the entry, or add noauto", node, id))

    def _list_for_agent(self, primitive: _Element, agent: Agent) -> Iterator[Requirement]:
        unit, name = unit_name(agent.type), f"the agent {agent.spec}"
        show = partial(_show_unit, unit)
        is_loaded = f's=$({show("LoadState")}); echo "$s"; test "$s" = loaded'
        script = _test_any([Path("/etc/init.d", agent.type)])
        if agent.klass == "systemd":
            yield self._require("agents", primitive, is_loaded, f"the unit {unit}", "install or unmask it there")
            program = f"$({show('ExecStart')} | sed -n '1s/^{{ path=\\(\\/[^;]*\\) ;.*/\\1/p')"
            has_own_root = f'test -n "$({show("RootDirectory,RootImage")})"'
            yield self._require_path(primitive, program, "-x", f"the program of {unit}", has_own_root)
            # Files in /run are usually written by another unit or by ExecStartPre.
            needed = (
                f"$({show('EnvironmentFiles')} | sed -n '/\\/run\\/\\|[*?]/d; s/ (ignore_errors=no)$//p' | head -n 1)"
            )
            yield self._require_path(primitive, needed, "-e", f"an EnvironmentFile of {unit}", "false")
            is_known = f'u=$({show("User")}); echo "$u"; test -z "$u" || getent passwd -- "$u" >/dev/null'
            test = f'test "$({show("DynamicUser")})" = yes || {has_own_root} || {{ {is_known}; }}'
            test = f"case $({show('LoadState')}) in not-found|masked) exit {SKIPPED};; esac; {test}"
            yield self._require("files", primitive, test, f"the User of {unit}", "create it there, with the same uid")
        elif agent.klass in ("lsb", "service"):
            test = script if agent.klass == "lsb" else f"{script} || {{ {is_loaded}; }}"
            yield self._require("agents", primitive, test, name)
        elif agent.is_fencing and agent.type != WATCHDOG_AGENT and not bundled_agents.fence_path(agent.type):
            test = f"{_test_any(candidate_paths(agent.type, ''), '-e')} || command -v {quote(agent.type)} || false"
            yield self._require("agents", primitive, test, name)
        elif agent.klass == "ocf" and not agent.is_remote and not bundled_agents.ocf_path(agent.provider, agent.type):
            test = _test_any([folder / agent.provider / agent.type for folder in self._settings.ocf_folders])
            yield self._require("agents", primitive, test, name, "install it there, and make it executable")

    def _list_for_parameters(self, primitive: _Element, agent: Agent) -> Iterator[Requirement]:
        values = self._query.parameters(primitive, self._attributes)
        for name in _PATHS:
            if values.get(name, "").startswith("/"):
                # Some agents accept a program with arguments.
                is_command = _test_any([Path(values[name].split()[0])], "-f")
                yield self._require_path(primitive, quote(values[name]), "-e", f"the {name} path", is_command)
        disk = values.get("device", "")
        is_fixed = agent.type == "Filesystem" and disk.startswith("/dev/") and is_self_contained(self._query, primitive)
        is_fixed |= disk.startswith(("/dev/disk/by-id/wwn-", "/dev/disk/by-id/scsi-"))
        if is_fixed and not self._has_managed_disks:
            yield self._require("files", primitive, f"test -b {quote(disk)}", f"the disk {disk}", "attach it there")
        nic = values.get("nic", "").partition(":")[0] if agent.type == "IPaddr2" else ""
        if nic and not self._has_managed_interfaces and not self._settings.embedded:
            test = f"ip link show dev {quote(nic)}"
            yield self._require("files", primitive, test, f"the network interface {nic}", "configure it there")

    def _list_for_workload(self, primitive: _Element, agent: Agent) -> Iterator[Requirement]:
        if not (list_needs := NEEDS.get(profile_of(agent).workload)):
            return
        placement = Placement(self._node, self._attributes, self._mounts, self._units)
        if not is_self_contained(self._query, primitive):
            placement = placement._replace(awaits_devices=True, awaits_mounts=self._has_hidden_mounts)
            placement = placement._replace(awaits_interfaces=self._has_managed_interfaces)
        for need in list_needs(self._query.parameters(primitive, self._attributes), placement):
            state = State.PROBLEM if need.is_certain else State.NOTE
            required = self._require(need.check, primitive, need.test, need.name, need.advice, state)
            yield required._replace(after=need.after)

    def _list_for_file_servers(self, resource: _Element) -> Iterator[Requirement]:
        node = self._node
        for primitive in resource.iter("primitive"):
            agent, id = self._query.agent(primitive), primitive.get("id", "")
            if profile_of(agent).grants_delegations:
                message = f"after a failover to {node}, an NFS client can get a file lock that another still holds"
                advice = "run sysctl fs.leases-enable=0 there, and set it in /etc/sysctl.d"
                test = file_servers.DELEGATION_TEST
                yield Requirement(test, Check("nfs-locks", State.PROBLEM, message, advice, node, id))
            elif file_servers.is_samba(agent):
                message = f"Samba on {node} acknowledges writes that a failover of {id} loses"
                advice = "set sync always = yes for these shares in smb.conf there, and leave strict sync on"
                mounts = [] if self._has_hidden_mounts else sorted(filter(None, self._mounts))
                test = file_servers.build_sync_test(mounts)
                yield Requirement(test, Check("samba-sync", State.PROBLEM, message, advice, node, id))

    def _require_path(self, primitive: _Element, word: str, flag: str, name: str, unless: str) -> Requirement:
        """Return a shell test that a path needed by a resource exists on the node.

        Paths on file systems that the cluster mounts are exempt. `word` is the path as a shell expression.
        """
        mounted = "".join(f'"$(realpath -m {quote(path)})"/*) exit {SKIPPED};; ' for path in self._mounts if path)
        test = (
            f'p={word}; test -z "$p" && exit {SKIPPED}; test {flag} "$p" && exit; {unless} && exit; '
            f'case "$(realpath -m "$p")/" in {mounted}*) printf %s "$p"; false;; esac'
        )
        if self._has_hidden_mounts:
            return self._require("files", primitive, test, name, "ignore this if it is on shared storage", State.NOTE)
        return self._require("files", primitive, test, name)

    def _require(
        self,
        id: str,
        resource: _Element,
        test: str,
        name: str,
        advice: str = "install it there",
        state: State = State.PROBLEM,
    ) -> Requirement:
        owner = resource.get("id", "")
        message = f"{self._node} cannot run {owner}: it lacks {name}"
        return Requirement(test, Check(id, state, message, advice, self._node, owner))


def is_self_contained(query: CibQuery, primitive: _Element) -> bool:
    """Return whether a primitive depends on no other resource, except for IP addresses."""
    top = Cib.top_of(primitive, ("group", "clone", "master"))
    own = {each.get("id") for each in top.iter("primitive", "group", "clone", "master")}
    own |= {tag.get("id") for tag in query.root.iterfind("configuration/tags/*") if own & {r.get("id") for r in tag}}
    needed = {each.get("id") for each in primitive.itersiblings("primitive", preceding=True) if top.tag != "primitive"}
    for each in query.root.iterfind("configuration/constraints/*"):
        if own & {each.get("then"), each.get("rsc"), *query.set_members(each)}:
            needed |= {each.get("first"), each.get("with-rsc"), *query.set_members(each)} - {None, top.get("id")}
    addresses = {each.get("id") for each in query.primitives() if query.agent(each).type in ADDRESSES}
    return needed - {primitive.get("id")} <= addresses


def is_about_cib_directory(check: Check) -> bool:
    """Return whether a result is a failure of `list_storage_requirements` for the CIB directory."""
    return check.id == "storage" and check.message.startswith(f"{check.node} cannot store the CIB")


def list_storage_requirements(settings: NodeSettings, node: str, cib_size: int) -> Iterator[Requirement]:
    """Yield shell tests that a node's state directories are writable and have free space and inodes.

    `cib_size` is in bytes.
    """
    needed = 2 * cib_size + 2**20
    for path, user in ((settings.cib_dir, settings.user), (settings.ring_dir, ""), (settings.agent_dir, "")):
        word, prefix = quote(str(path)), f"{node} cannot store {'the CIB' if path == settings.cib_dir else 'state'}"
        # The daemons create a missing directory. File systems without an inode limit report 0 inodes in total.
        read = f"test -d {word} || exit {SKIPPED}; set -- $(stat -f -c '%a %S %c %d' {word})"
        switch = f"setpriv --reuid {quote(user)} --regid {quote(settings.group)} --init-groups " if user else ""
        for test, cause, advice in (
            (f"test $(($1 * $2)) -ge {needed}", "is full", "free some space"),
            ("test $3 -eq 0 -o $4 -ge 8", "has no free inodes", "delete some files"),
            (f"{switch}test -w {word}", "is not writable", "check its owner, its mode and the mount options"),
        ):
            yield Requirement(
                f"{read}; {test}", Check("storage", State.PROBLEM, f"{prefix}: {path} {cause}", advice, node)
            )


def list_daemon_requirements(node: str, program: str) -> Iterator[Requirement]:
    """Yield shell tests of the running hashelld or hashell-remoted. They skip a host that runs Pacemaker."""
    pid = f"pid=$(pgrep -o -x {program}) || exit {SKIPPED}"
    if program == "hashelld":
        message = f"the daemons on {node} may fail at any time: the cluster user cannot read hashell's installation"
        yield Requirement(f"{pid}; {ACCESS_TEST}", Check("installation", State.PROBLEM, message, ACCESS_ADVICE, node))
    # A policy that does not confine Pacemaker either has no domain for cluster daemons.
    confined = 'test "$(getenforce 2>/dev/null)" = Enforcing || exit 0; '
    confined += "case $(matchpathcon -n /usr/sbin/pacemakerd 2>/dev/null) in ''|*:cluster_exec_t:*) ;; *) exit 0;; esac"
    domain = 'label=$(ps -o label= -p "$pid"); case $label in *:cluster_t:*) ;; *) echo "$label"; false;; esac'
    message = f"{program} on {node} runs outside the SELinux domain cluster_t, so sbd, booth and DLM cannot reach it"
    advice = f"on {node}: {format_label_command(f'$(command -v {program})')}; then restart the node"
    yield Requirement(f"{confined}; {pid}; {domain}", Check("selinux", State.PROBLEM, message, advice, node))


def _show_unit(unit: str, properties: str) -> str:
    return f"systemctl show --value -p {properties} -- {quote(unit)}"


def _test_any(paths: Sequence[Path], flag: str = "-x") -> str:
    return " || ".join(f"test {flag} {quote(str(path))}" for path in paths)
