"""Checks all hosts of a new cluster before any of them is changed, so that one report lists everything missing."""

from __future__ import annotations

import shlex
import socket
from collections.abc import Collection, Iterator, Mapping, Sequence
from contextlib import contextmanager, suppress

from hashell.client.diagnostics import Note, Warned, failed
from hashell.client.host import Host, is_local_address, local_hostname, map_hosts, parse_ssh_host, this_host
from hashell.deploy import cluster_init
from hashell.deploy.cluster_init import Survey
from hashell.deploy.corosync import conf_updates
from hashell.deploy.host_setup import packages, ssh_keys
from hashell.deploy.host_setup.addresses import address_in_same_subnet, check_address_free
from hashell.deploy.host_setup.clocks import CLOCK_REMEDY, describe_skew
from hashell.deploy.host_setup.ports import check_port
from hashell.deploy.host_setup.system import has_firewalld, needs_unit
from hashell.deploy.node_control import is_cluster_running
from hashell.deploy.progress_events import ProgressCallback
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_COROSYNC_PORT = 5405  # of link 0; each further link uses the next port


def refuse(problems: Sequence[Diagnostic]) -> None:
    """Raise one HashellError with all problems, if there are any."""
    unique = list({str(problem): problem for problem in problems}.values())
    if unique:
        count = f"{len(unique)} prerequisites are missing; " if len(unique) > 1 else ""
        raise HashellError(*unique, Note(message=f"{count}nothing was changed"))


@contextmanager
def collect(problems: list[Diagnostic]) -> Iterator[None]:
    """Add the error that ends a block to `problems`."""
    try:
        yield
    except HashellError as error:
        problems.extend(error.diagnostics)


def survey_new_cluster(progress: ProgressCallback, options: Options) -> Survey:
    """Inspect the hosts that `cluster init` names.

    Nothing is changed, except that ssh records new host keys, and that a password login authorizes root's key.
    """
    problems: list[Diagnostic] = []
    is_created = may_grow = False
    old: CorosyncText | None = None
    own: list[str] = []
    unfinished = cluster_init.read_unfinished(options)
    with collect(problems):
        own = cluster_init.own_addresses(options)
    with collect(problems):
        old = cluster_init.read_existing_cluster()
        is_created = old is not None and cluster_init.is_already_created(old, options)
        may_grow = old is not None and cluster_init.may_grow(old, options)
        if not (is_created or may_grow):
            cluster_init.check_stopped(old)
    named = _list_other_hosts(options, problems)
    reached = log_in(progress, named, problems, options)
    hosts = _name_hosts(reached, problems)
    links = _choose_links(own, hosts, problems, ipv6=options.ipv6)
    confs = _read_confs(hosts, problems)
    if unfinished is not None and not _can_continue(unfinished, hosts, confs):
        unfinished = None
    existing = None
    if unfinished is None:
        others = [conf for name, conf in confs.items() if not hosts[name].local and name in conf.names()]
        listing = [conf for conf in others if conf.cluster == options.cluster and local_hostname() in conf.names()]
        if is_created or (may_grow and (listing or is_cluster_running(this_host().settings))):
            existing = old
        elif old is None and listing and not options.stage:  # this host was reinstalled
            existing = listing[0]
    warnings: list[Diagnostic] = []
    if existing is None:
        problems += _check_membership(hosts, confs, unfinished, options.cluster)
        for found in map_hosts(hosts.values(), lambda host: check_daemons(host, install=options.install)):
            problems += found
        with collect(problems):
            if options.admin and unfinished is None:
                check_address_free(options.admin, links[0])
        with suppress(HashellError):  # a host was lost just now, which the next step reports
            warnings = [*map(as_warning, check_network(hosts, links, hosts))]
    voter_names = {parse_ssh_host(word).name for word in options.voters}
    voters = {name: host for name, host in hosts.items() if host.name in voter_names and not host.local}
    return Survey(
        nodes={name: host for name, host in hosts.items() if name not in voters},
        voters=voters,
        addresses=links[0],
        problems=problems,
        warnings=warnings,
        is_complete=len(hosts) == len(named) + 1,
        further_links=links[1:],
        existing=existing,
        unfinished=unfinished,
    )


def as_warning(problem: Diagnostic) -> Diagnostic:
    return Warned(message=problem.text(), hint=problem.remedy())


def _list_other_hosts(options: Options, problems: list[Diagnostic]) -> list[Host]:
    """Return the requested nodes and then the voters, without duplicates or the local host."""
    found: dict[str, Host] = {}
    for words, is_voter in ((options.hosts, False), (options.voters, True)):
        nodes = set(found)
        for host in map(parse_ssh_host, words):
            address = host.name
            with suppress(OSError):
                address = socket.gethostbyname(host.name)
            is_local = host.name == local_hostname() or is_local_address(host.name)
            if is_voter and (is_local or address in nodes):
                message = f"{host.name} cannot be both a full node and a voter"
                hint = "name a further host with --voter; this host and those given with -N are full nodes"
                problems.extend(failed(message, hint, reason="conflicting-arguments").diagnostics)
            elif not is_local:
                found.setdefault(address, host)
    return list(found.values())


def log_in(
    progress: ProgressCallback, hosts: Sequence[Host], problems: list[Diagnostic], options: Options
) -> list[Host]:
    """Return the hosts that accept a login, and check that this host will accept theirs."""
    reached = []
    for host in hosts:
        with collect(problems):
            reached.append(ssh_keys.reach(progress, host, terminal=options.terminal, trusts=options.trusts_key))
    with collect(problems):
        ssh_keys.check_own_sudo(reached)
    return reached


def _name_hosts(others: Sequence[Host], problems: list[Diagnostic]) -> dict[str, Host]:
    """Return this host and those of `others` that run commands as root, by their unique node names."""
    hosts = {local_hostname(): this_host()}
    for host in others:
        with collect(problems):
            name = host.run("hostname -s").stdout.decode().strip() or host.name
            if name in hosts:
                first = "this host" if hosts[name].local else hosts[name].name
                raise failed(
                    f"{host.name} has the same host name ({name}) as {first}; node names must be unique",
                    f"on {host.name}: hostnamectl set-hostname NAME",
                    reason="node-exists",
                )
            hosts[name] = host
    return hosts


def _choose_links(
    own: Sequence[str], hosts: Mapping[str, Host], problems: list[Diagnostic], *, ipv6: bool
) -> list[dict[str, str]]:
    """Return the nodes' addresses on each Corosync link, given those of this host.

    Each host uses its address in the same subnet. On link 0, a host outside it uses the address of its name.
    """
    links: list[dict[str, str]] = [{} for _ in own]
    for name, host in hosts.items():
        with collect(problems):
            for number, address in enumerate(own):
                beside = address if host.local else address_in_same_subnet(address, host)
                if not beside and number:
                    raise failed(
                        f"{name} has no address in the network of {address}, this host's address on Corosync link "
                        f"{number}",
                        f"omit that link, or give {name} an address in that network",
                        reason="wrong-network",
                    )
                links[number][name] = beside or _resolve(host.name, ipv6=ipv6)
    return links or [{}]


def _resolve(name: str, *, ipv6: bool) -> str:
    try:
        family = socket.AF_INET6 if ipv6 else socket.AF_INET
        return str(socket.getaddrinfo(name, None, family, socket.SOCK_DGRAM)[0][4][0])
    except OSError as error:
        raise failed(f"cannot resolve {name}: {error.strerror}", "add it to /etc/hosts", reason="no-address") from None


def _read_confs(hosts: Mapping[str, Host], problems: list[Diagnostic]) -> dict[str, CorosyncText]:
    """Return the corosync.conf of each host that is in a cluster."""
    confs = {}
    for name, host in hosts.items():
        with collect(problems):
            if (conf := conf_updates.read_cluster_conf(host)) is not None:
                confs[name] = conf
    return confs


def _can_continue(unfinished: CorosyncText, hosts: Mapping[str, Host], confs: Mapping[str, CorosyncText]) -> bool:
    """Return whether the hosts are in a state that an interrupted `cluster init` leaves.

    This host starts last. If it has run, a host without the file was reinstalled since, and needs `cluster replace`.
    """
    written = [host for name, host in hosts.items() if str(confs.get(name)) == str(unfinished)]
    has_run = any(host.local and (host.settings.cib_dir / "cib.xml").exists() for host in written)
    return len(written) == len(hosts) if has_run else bool(written)


def _check_membership(
    hosts: Mapping[str, Host], confs: Mapping[str, CorosyncText], unfinished: CorosyncText | None, cluster: str
) -> Iterator[Diagnostic]:
    for name, conf in confs.items():
        if not hosts[name].local and str(conf) != str(unfinished):
            adding = f"to add this host, run the command on {name}, with -N {local_hostname()}; otherwise "
            yield from failed(
                f"{hosts[name].name} is in cluster {conf.cluster} already",
                f"{adding * (conf.cluster == cluster)}remove it from that cluster first: cluster remove {name}",
                reason="already-in-cluster",
            ).diagnostics


def check_daemons(host: Host, *, install: bool) -> list[Diagnostic]:
    """Return the problem if a host lacks hashelld and will not get it."""
    problems: list[Diagnostic] = []
    with collect(problems):
        if packages.has_program(host, "hashelld"):
            return []
        if install:
            packages.check_installable(host, "hashelld")
        elif not host.local or needs_unit(host):
            raise failed(
                f"{host.name}: hashelld not found in {'PATH' if host.local else 'the PATH of ssh sessions'}",
                "install hashell there, or use --install",
                reason="not-installed",
            )
    return problems


def check_network(
    hosts: Mapping[str, Host], links: Sequence[Mapping[str, str]], new: Collection[str]
) -> list[Diagnostic]:
    """Return the problems of the hosts' names, and of the clocks and Corosync ports of the `new` ones."""
    clocks = _check_clocks({name: hosts[name] for name in new})
    return [*_check_names(hosts), *clocks, *_check_links(hosts, links, new)]


def _check_names(hosts: Mapping[str, Host]) -> Iterator[Diagnostic]:
    """Report each host that cannot resolve the names by which it will log in to the other nodes."""
    is_usable = "getent ahosts $name | grep -qvE '^(127\\.|::1 )'"
    command = f"for name in {shlex.join(hosts)}; do {is_usable} || echo $name; done"
    for name, result in zip(hosts, map_hosts(hosts.values(), lambda host: host.run(command))):
        if unknown := [other for other in result.stdout.decode(errors="replace").split() if other != name]:
            yield from failed(
                f"{name} resolves {', '.join(unknown)} to no address or to a loopback address, so commands "
                "there cannot log in to all nodes",
                f"add each node's address and name to /etc/hosts on {name}",
                reason="no-address",
            ).diagnostics


def _check_clocks(hosts: Mapping[str, Host]) -> Iterator[Diagnostic]:
    for name, host in hosts.items():
        if not host.local and (skew := describe_skew(host, name)):
            yield from failed(skew, CLOCK_REMEDY, reason="cluster-unhealthy").diagnostics


def _check_links(
    hosts: Mapping[str, Host], links: Sequence[Mapping[str, str]], new: Collection[str]
) -> Iterator[Diagnostic]:
    """Report blocked Corosync ports, except on hosts with firewalld, in which `cluster init` opens them."""
    tested = {name: host for name, host in hosts.items() if not has_firewalld(host)}
    for number, link in enumerate(links):
        yield from check_port(tested, link, "udp", _COROSYNC_PORT + number, new)
