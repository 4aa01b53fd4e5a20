"""Checks all hosts of a new cluster before any of them is changed, so that one report lists everything missing."""

from __future__ import annotations

import shlex
import socket
from collections.abc import Iterator, Mapping, Sequence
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
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.setup_options import Options
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

__all__ = ["Survey", "refuse", "survey_new_cluster"]

_COROSYNC_PORT = 5405  # of link 0; each further link uses the next port


def refuse(problems: Sequence[Diagnostic]) -> None:
    """Raise one HashellError with all problems, if there are any."""
    unique = list({str(problem): problem for problem in problems}.values())
    if unique:
        count = f"{len(unique)} prerequisites are missing; " if len(unique) > 1 else ""
        raise HashellError(*unique, Note(message=f"{count}nothing was changed"))


@contextmanager
def _collect(problems: list[Diagnostic]) -> Iterator[None]:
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
    is_created = False
    own: list[str] = []
    unfinished = cluster_init.read_unfinished(options)
    with _collect(problems):
        own = cluster_init.own_addresses(options)
    with _collect(problems):
        old = cluster_init.read_existing_cluster()
        is_created = old is not None and cluster_init.is_already_created(old, options)
        if not is_created:
            cluster_init.check_stopped(old)
    named = _list_other_hosts(progress, options, problems)
    reached = _log_in(progress, named, problems, terminal=options.terminal)
    hosts = _name_hosts(reached, problems)
    links = _choose_links(own, hosts, problems, ipv6=options.ipv6)
    confs = _read_confs(hosts, problems)
    if unfinished is not None and not _can_continue(unfinished, hosts, confs):
        unfinished = None
    is_created = is_created and unfinished is None
    warnings: list[Diagnostic] = []
    if not is_created:
        problems += _check_membership(hosts, confs, unfinished)
        for found in map_hosts(hosts.values(), lambda host: _check_daemons(host, install=options.install)):
            problems += found
        with _collect(problems):
            if options.admin and unfinished is None:
                check_address_free(options.admin, links[0])
        with suppress(HashellError):  # a host was lost just now, which the next step reports
            warnings = [*_check_names(hosts), *_check_clocks(hosts), *_check_links(hosts, links)]
    voter_names = {parse_ssh_host(word).name for word in options.voters}
    voters = {name: host for name, host in hosts.items() if host.name in voter_names and not host.local}
    return Survey(
        nodes={name: host for name, host in hosts.items() if name not in voters},
        voters=voters,
        addresses=links[0],
        problems=[] if is_created else problems,
        warnings=[*map(_as_warning, problems)] if is_created else warnings,
        is_complete=len(hosts) == len(named) + 1,
        further_links=links[1:],
        is_created=is_created,
        unfinished=unfinished,
    )


def _as_warning(problem: Diagnostic) -> Diagnostic:
    return Warned(message=problem.text(), hint=problem.remedy())


def _list_other_hosts(progress: ProgressCallback, options: Options, problems: list[Diagnostic]) -> list[Host]:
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
            elif is_local:
                included = "which is always included in the new cluster and need not be listed"
                note(progress, f"{host.name} is the local host, {included}")
            else:
                found.setdefault(address, host)
    return list(found.values())


def _log_in(
    progress: ProgressCallback, hosts: Sequence[Host], problems: list[Diagnostic], *, terminal: bool
) -> list[Host]:
    """Return the hosts that accept a login, and check that this host will accept theirs."""
    reached = []
    for host in hosts:
        with _collect(problems):
            reached.append(ssh_keys.reach(progress, host, terminal=terminal))
    with _collect(problems):
        ssh_keys.check_own_sudo(reached)
    return reached


def _name_hosts(others: Sequence[Host], problems: list[Diagnostic]) -> dict[str, Host]:
    """Return this host and those of `others` that run commands as root, by their unique node names."""
    hosts = {local_hostname(): this_host()}
    for host in others:
        with _collect(problems):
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
        with _collect(problems):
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
        with _collect(problems):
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
    hosts: Mapping[str, Host], confs: Mapping[str, CorosyncText], unfinished: CorosyncText | None
) -> Iterator[Diagnostic]:
    for name, conf in confs.items():
        if not hosts[name].local and str(conf) != str(unfinished):
            yield from failed(
                f"{hosts[name].name} is in cluster {conf.cluster} already",
                f"remove it from that cluster first: cluster remove {name}",
                reason="already-in-cluster",
            ).diagnostics


def _check_daemons(host: Host, *, install: bool) -> list[Diagnostic]:
    """Return the problem if a host lacks hashelld and will not get it."""
    problems: list[Diagnostic] = []
    with _collect(problems):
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


def _check_names(hosts: Mapping[str, Host]) -> Iterator[Diagnostic]:
    """Warn about each host that cannot resolve the names by which it will log in to the other nodes."""
    is_usable = "getent ahosts $name | grep -qvE '^(127\\.|::1 )'"
    command = f"for name in {shlex.join(hosts)}; do {is_usable} || echo $name; done"
    for name, result in zip(hosts, map_hosts(hosts.values(), lambda host: host.run(command))):
        if unknown := [other for other in result.stdout.decode(errors="replace").split() if other != name]:
            yield Warned(
                message=f"{name} resolves {', '.join(unknown)} to no address or to a loopback address, so commands "
                "there cannot log in to all nodes",
                hint=f"add each node's address and name to /etc/hosts on {name}",
            )


def _check_clocks(hosts: Mapping[str, Host]) -> Iterator[Diagnostic]:
    for name, host in hosts.items():
        if not host.local and (skew := describe_skew(host, name)):
            yield Warned(message=skew, hint=CLOCK_REMEDY)


def _check_links(hosts: Mapping[str, Host], links: Sequence[Mapping[str, str]]) -> Iterator[Diagnostic]:
    """Warn about blocked Corosync ports, except on hosts with firewalld, in which `cluster init` opens them."""
    tested = {name: host for name, host in hosts.items() if not has_firewalld(host)}
    for number, link in enumerate(links):
        yield from map(_as_warning, check_port(tested, link, "udp", _COROSYNC_PORT + number))
