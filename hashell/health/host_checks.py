"""Health checks that inspect each host. They use only a POSIX shell, so the host may run any release, or Pacemaker."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from concurrent.futures import ThreadPoolExecutor
from dataclasses import replace
from shlex import quote
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.host import Host, last_line
from hashell.client.ssh import choose_hint_login
from hashell.deploy.host_setup.clocks import CLOCK_REMEDY, describe_skew
from hashell.grammar.checks.value_types import is_address
from hashell.health.requirements import Requirement, Requirements, list_daemon_requirements, list_storage_requirements
from hashell.health.results import Check, State, conclude
from hashell.model.diagnostics import HashellError, printable
from hashell.model.fencing_lease_policy.agent_traits import ADDRESSES
from hashell.model.hints import Advice
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.status.dashboard.problem import abbreviate_names
from hashell.workloads.checks import FAILOVER_NEEDS
from hashell.workloads.needs import SKIPPED

if TYPE_CHECKING:
    from hashell.health.context import Context

_PASSED = {
    "agents": "the agents and units are installed",
    "tools": "the tools for handlers and containers are installed",
    "files": "the configured programs, files and devices exist",
    "libvirt": "libvirt answers, and the guests' disks and networks exist",
    "nfs-locks": "the NFS server grants no delegations",
    "samba-sync": "Samba acknowledges only writes that are on disk",
    "boot": "only the cluster starts the resources",
    "mounts": "the managed file systems are usable",
    "promotion": "the database servers can log in to each other and write their data",
    "storage": "the CIB can be stored",
    "installation": "the cluster user can read the installation",
    "selinux": "SELinux does not isolate the daemons",
    "names": "the names in corosync.conf resolve",
    "clocks": "the clock is in sync",
}
_MARK = "result"
_COMMAND_NOT_FOUND = "127"
#: Seconds. Fencing history, failure timeouts and date rules compare the times of different nodes.
_READ_ONLY_TYPES = ("cramfs", "erofs", "iso9660", "squashfs", "udf")
#: Bytes. Some file systems refuse writes while they still report a few free blocks.
_MIN_FREE = 256 * 1024


def check_hosts(context: Context) -> Iterator[Check]:
    """Check that each online node has what its resources and the cluster daemons need."""
    if not context.is_live:
        return
    results = inspect_hosts(context, context.access)
    yield from (check for check in results if check.id == "hosts")
    for id, message in _PASSED.items():
        if own := [check for check in results if check.id == id]:
            nodes = sorted({node for check in own for node in check.examined})
            found = (check for check in own if check.state is not State.OK)
            yield from conclude(id, found, f"{message} on {abbreviate_names(nodes)}", nodes)


def inspect_hosts(context: Context, access: Mapping[str, Host | str], resources: Collection[str] = ()) -> list[Check]:
    """Check in parallel that each node's host meets the cluster's prerequisites and has an accurate clock.

    `access` maps each node name to a `Host` on which to run commands, or to the reason why login failed. Return the
    result of each test that applies. With `resources`, only their requirements are checked.
    """
    hosts = {node: host for node, host in access.items() if isinstance(host, Host)}
    plans = {
        node: [r for r in _list_requirements(context, node, host) if not resources or r.failure.resource in resources]
        for node, host in hosts.items()
    }

    def inspect(node: str) -> list[Check]:
        host = hosts[node]
        try:
            return [*evaluate(host, plans[node]), *(() if host.local or resources else check_clock(host, node))]
        except HashellError as error:
            return [report_unchecked(node, error.diagnostics[0].text(), "check that node's load, and try again")]

    found = [report_unchecked(node, reason) for node, reason in access.items() if isinstance(reason, str)]
    with ThreadPoolExecutor(max_workers=16) as pool:
        found += [check for checks in pool.map(inspect, plans) for check in checks]
    return found


def report_unchecked(node: str, reason: str, advice: str = "") -> Check:
    """Return the result for a node that was not inspected. The default advice repairs the login."""
    if not advice:
        login = choose_hint_login(node)
        as_root = "" if login.user else "run this as root, and "  # only root has a stored user
        advice = as_root + login.suggest_remedy(reason)
    return Check("hosts", State.UNKNOWN, f"{node} was not inspected: {reason}", advice, node)


def _list_requirements(context: Context, node: str, host: Host) -> Iterator[Requirement]:
    if (known := context.working_set.find_node(node)) is not None:
        settings = context.settings if known.is_pacemaker_remote() else host.settings
        requirements = Requirements(context.query, settings, node, known.attrs)
        yield from requirements.list_for_node(context.eligible, at_boot=context.has_real_hosts)
        running = {base_name(view.id) for view in context.board.resources if view.serves and node in view.nodes}
        for primitive in (each for each in context.query.primitives() if each.get("id") in running):
            id, agent = primitive.get("id", ""), context.query.agent(primitive)
            parameters = context.query.parameters(primitive, known.attrs)
            if agent.type == "Filesystem":
                yield from list_mount_requirements(id, node, parameters)
            elif context.has_real_hosts and (list_needs := FAILOVER_NEEDS.get(profile_of(agent))):
                peers = (peer for peer in context.list_online("member", "remote") if peer != node)
                every = map(context.query.parameters, context.query.primitives())
                addresses = {each[name] for each in every for name in ADDRESSES.values() if name in each}
                for need in list_needs(parameters, peers, sorted(addresses)):
                    message = f"{id} on {node} is not ready for a failover: it lacks {need.name}"
                    yield Requirement(need.test, Check(need.check, State.PROBLEM, message, need.advice, node, id))
    if not context.settings.embedded:
        is_remote = node in context.list_online("remote")
        yield from list_daemon_requirements(node, "hashell-remoted" if is_remote else "hashelld")
    if node in context.list_online("member", "voter"):
        yield from list_storage_requirements(host.settings, node, len(etree.tostring(context.cib)))
        links = context.conf.links().values() if context.conf else ()
        for name in (address for link in links for address in link.values() if not is_address(address)):
            message = f"{node} cannot resolve {name}, which corosync.conf names"
            failure = Check("names", State.PROBLEM, message, f"add {name} to /etc/hosts on {node}", node)
            yield Requirement(f"getent ahosts -- {quote(name)}", failure)


def evaluate(host: Host, requirements: Sequence[Requirement]) -> Iterator[Check]:
    """Test a host's requirements in one shell session, and yield a result for each that applies.

    Raises HashellError.
    """
    tests = {test: str(number) for number, test in enumerate(dict.fromkeys(each.test for each in requirements))}
    guards = {each.test: f"test $s{tests[each.after]} = 0 || exit {SKIPPED}; " for each in requirements if each.after}
    lines = [
        f"o=$( ({guards.get(test, '')}{test}) </dev/null); s{n}=$?; printf '%s ' {_MARK} {n} $s{n} $o; echo"
        for test, n in tests.items()
    ]
    result = host.run("sh -s", "\n".join(["set -f; PATH=$PATH:/usr/sbin:/sbin", *lines, ""]).encode())
    rows = (line.split() for line in result.stdout.decode(errors="replace").splitlines())
    answers = {row[1]: row[2:] for row in rows if len(row) > 2 and row[0] == _MARK}
    for test, failure, _ in requirements:
        code, *detail = answers.get(tests[test], [_COMMAND_NOT_FOUND])
        if code == _COMMAND_NOT_FOUND:
            message = f"the {failure.id} check did not run on {failure.node}: {printable(last_line(result.stderr))}"
            yield replace(failure, state=State.UNKNOWN, message=message, advice="")
        elif code == "0":
            yield Check(failure.id, State.OK, "", node=failure.node, examined=(failure.node,))
        elif code != SKIPPED:
            yield replace(failure, message=failure.message + (f" ({printable(' '.join(detail))})" if detail else ""))


def check_clock(host: Host, node: str) -> Iterator[Check]:
    """Report clock skew between a node and this host, allowing for ssh latency. Raises HashellError."""
    skew = describe_skew(host, node)
    if skew is None:
        yield Check("clocks", State.UNKNOWN, f"cannot read the clock of {node}", node=node)
    elif skew:
        yield Check("clocks", State.PROBLEM, skew, CLOCK_REMEDY, node)
    else:
        yield Check("clocks", State.OK, "", node=node, examined=(node,))


# Health checks of mounted Filesystem resources, whose default monitor only checks that the mount exists.


def list_mount_requirements(resource: str, node: str, parameters: Mapping[str, str]) -> Iterator[Requirement]:
    """Yield shell tests that a mounted file system is writable and has free space and inodes.

    File systems that are meant to be read-only are exempt.
    """
    directory = parameters.get("directory", "")
    if (
        not directory
        or "ro" in parameters.get("options", "").split(",")
        or parameters.get("fstype") in _READ_ONLY_TYPES
    ):
        return
    # A mount whose server is gone blocks every access. Exit status 127 makes the result unknown.
    limit = "timeout -v -s KILL 2"
    usage = f"s=$({limit} stat -f -c '%a %S %b %c %d' -- {quote(directory)}) || exit 127; set -- $s"
    mount = f"s=$({limit} findmnt -n -o FSTYPE,OPTIONS -M {quote(directory)}); test $? -le 1 || exit 127"
    # The type may have been detected instead of configured. Of stacked mounts, the last is visible.
    types = "|".join(_READ_ONLY_TYPES)
    exempt = f'{mount}; set -- $(echo "$s" | tail -n 1); case "$1" in {types}) exit {SKIPPED};; esac'
    for test, cause, advice in (
        (
            'case ",$2," in *,ro,*|*,emergency_ro,*) false;; esac',
            "is mounted read-only",
            Advice("look for disk errors in dmesg there and repair them, then run `resource restart {}`", resource),
        ),
        (f"{usage}; test $3 -eq 0 -o $1 -ge $(({_MIN_FREE} / $2 + 1))", "is full", "free some space"),
        (f"{usage}; test $4 = 0 -o $5 != 0", "has no free inodes", "delete some files"),
    ):
        message = f"the file system of {resource}, {directory}, {cause} on {node}"
        yield Requirement(f"{exempt}; {test}", Check("mounts", State.PROBLEM, message, advice, node, resource))
