"""A repeated `cluster init`: adds the named hosts that are new, and replaces the nodes whose hosts were reinstalled.

Each such host runs `cluster join` or `cluster replace` itself, with all their checks and their rollback.
"""

from __future__ import annotations

import shlex
import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import Warned, failed
from hashell.client.host import Host, last_line, map_hosts, parse_ssh_host
from hashell.deploy import prerequisites
from hashell.deploy.cluster_init import Survey, find_node
from hashell.deploy.cluster_join import UNFINISHED_JOIN
from hashell.deploy.corosync.conf_updates import read_cluster_conf
from hashell.deploy.host_setup import packages, ssh_keys
from hashell.deploy.join_records import require_current_records
from hashell.deploy.node_control import has_daemons
from hashell.deploy.node_replacement import check_node_down
from hashell.deploy.peer_cib import PeerCib, fetch_peer_cib
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note, warn
from hashell.deploy.setup_options import Options
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic
from hashell.model.exit_codes import ExitCode
from hashell.model.release import VERSION
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_LOCK = "/run/hashell-join.lock"
_JOIN_SECONDS = 1800.0
_IS_UNFINISHED = f"test -e {UNFINISHED_JOIN} && flock {_LOCK} test -e {UNFINISHED_JOIN}"
_FIND_ADDRESS = """
PATH=$PATH:/usr/sbin:/sbin
ip -o addr show to {listed} 2>/dev/null | grep -q . && echo {listed} ||
    ip -o route get {peer} | sed -n 's/.* src \\([^ ]*\\).*/\\1/p'
"""


@dataclass(frozen=True)
class Newcomer:
    """A new or reinstalled host that has yet to join."""

    name: str
    host: Host
    addresses: Sequence[str]  #: on each link
    is_voter: bool
    is_listed: bool  #: the cluster has a node of this name
    is_running: bool  #: an interrupted join has started its node

    def describe(self) -> str:
        place = f"{self.name} ({' '.join(self.addresses)})"
        if self.is_listed:
            return f"let the reinstalled host {place} take the place of its node"
        return f"add {place} to the cluster{', as a voter' * self.is_voter}"


@dataclass(frozen=True)
class Growth:
    """How an existing cluster differs from the hosts that `cluster init` names."""

    conf: CorosyncText
    hosts: Mapping[str, Host]  #: the members that were reached, and the newcomers
    newcomers: Sequence[Newcomer]
    contact: PeerCib | None  #: a running full node, which is looked for only if there are newcomers
    problems: Sequence[Diagnostic]
    warnings: Sequence[Diagnostic]

    @property
    def voters(self) -> set[str]:
        return {*self.conf.voters(), *(each.name for each in self.newcomers if each.is_voter)}

    @property
    def addresses(self) -> dict[str, str]:
        """Each host's address on link 0."""
        return self.conf.links()[0] | {each.name: each.addresses[0] for each in self.newcomers}

    def count_votes(self) -> int:
        return self.conf.count_votes().total + sum(not each.is_listed for each in self.newcomers)

    def describe(self, *, install: bool) -> Iterator[str]:
        """Yield what `prepare_hosts` and `join` do."""
        for each in self.newcomers:
            yield f"{each.describe()}:"
            yield f"  exchange root's ssh keys with {', '.join(name for name in self.hosts if name != each.name)}"
            if install and not packages.has_program(each.host, "hashelld"):
                yield f"  install the packages hashell and hashelld {VERSION}"
            yield f"  hashell {shlex.join(self._list_words(each))}"

    def _list_words(self, newcomer: Newcomer) -> list[str]:
        assert self.contact is not None
        verb = ["replace"] if newcomer.is_listed else ["join", *(["--voter"] if newcomer.is_voter else [])]
        links = [word for address in newcomer.addresses for word in ("-i", address)]
        return ["cluster", *verb, "-y", "-c", self.contact.host.name, *links]

    def prepare_hosts(self, progress: ProgressCallback, *, install: bool) -> None:
        """Let the newcomers and the members log in to each other, and install hashell. Raises HashellError."""
        assert self.contact is not None
        arriving = [each.host for each in self.newcomers]
        others = [host for host in self.hosts.values() if not host.local]
        through = others[0] if self.contact.host.local else self.contact.host
        # A join writes corosync.conf on all listed hosts, after which a second newcomer would pass for a member.
        map_hosts(arriving, lambda host: host.write(UNFINISHED_JOIN, b""))
        logins = [replace(host, name=name) for name, host in self.hosts.items() if not host.local]
        users = ssh_keys.fetch_users(self.contact.host) or ssh_keys.choose_users(logins)
        ssh_keys.exchange(progress, list(self.hosts), through, logins, users=users)
        if install:
            packages.install_missing(progress, arriving, "hashelld")

    def join(self, progress: ProgressCallback, accepted: Sequence[str]) -> None:
        """Let each newcomer join, with the risks that the user has accepted. Raises HashellError."""
        for each in self.newcomers:
            note(progress, f"{each.name}: joining cluster {self.conf.cluster}")
            mark_changed(progress)
            words = [*self._list_words(each), *([f"--accept-risk={','.join(accepted)}"] if accepted else [])]
            beside = f"PATH=$PATH:{shlex.quote(str(Path(sys.executable).parent))}; " if each.host.local else ""
            script = f"{beside}hashell {shlex.join(words)}"
            result = replace(each.host, seconds=_JOIN_SECONDS).run(packages.format_detached(_LOCK, script))
            lines = [line.partition(": ") for line in result.stdout.decode(errors="replace").splitlines()]
            for text in (text for kind, _, text in lines if kind == "warning"):
                warn(progress, f"{each.name}: {text}")
            if result.returncode not in (ExitCode.OK, ExitCode.TIMEOUT):  # the latter only finds the cluster busy
                cause = next((text for kind, _, text in lines if kind == "error"), last_line(result.stdout))
                hint = "correct that, then repeat the command, which continues here"
                raise failed(f"{each.name} cannot join: {cause}", hint, reason="program-failed")
            note(progress, f"{each.name} is a {'voter' if each.is_voter else 'node'} of cluster {self.conf.cluster}")


def survey_growth(
    progress: ProgressCallback, options: Options, survey: Survey, read_state: Callable[[etree._Element, str], str]
) -> Growth:
    """Compare the existing cluster of a survey with the named hosts. Nothing is changed. Raises HashellError.

    `read_state` returns the state of a node in a CIB, as `status` displays it.
    """
    assert survey.existing is not None
    problems: list[Diagnostic] = []
    hosts = survey.hosts
    # This waits for a join that has outlived an interrupted command, so the files are read afterwards.
    marks = map_hosts(hosts.values(), lambda host: replace(host, seconds=_JOIN_SECONDS).run(_IS_UNFINISHED))
    unfinished = {name for name, result in zip(hosts, marks) if not result.returncode}
    confs = dict(zip(hosts, map_hosts(hosts.values(), read_cluster_conf)))
    settled = [own for name, own in confs.items() if own and name not in unfinished and _is_same(own, survey.existing)]
    conf = next(iter(settled), survey.existing)
    newcomers, listed = [], {}
    for name, host in hosts.items():
        listed[name] = name if name in conf.names() else find_node(conf, host.name)
        with prerequisites.collect(problems):
            _check_identity(conf, name, listed[name], confs[name], is_voter=name in survey.voters, local=host.local)
            if not listed[name] or confs[name] is None or name in unfinished:
                addresses = _choose_addresses(conf, name, host)
                is_voter = name in survey.voters or name in conf.voters()
                newcomers.append(Newcomer(name, host, addresses, is_voter, bool(listed[name]), has_daemons(host)))
    named = {find_node(conf, word) for word in (*options.hosts, *options.voters)}
    extra = [name for name in conf.names() if name not in (*named, *listed.values())]
    warnings: list[Diagnostic] = [
        Warned(
            message=f"{name} belongs to cluster {conf.cluster}, but `cluster init` does not name it",
            hint=f"name it with {'--voter' if name in conf.voters() else '-N'}, or remove it: cluster remove {name}",
        )
        for name in (extra if named else ())
    ]
    if newcomers or "" in named:
        problems += survey.problems
    else:  # a member that is down is no reason to fail, unlike a host that should be added
        warnings += map(prerequisites.as_warning, survey.problems)
    if not newcomers:
        return Growth(conf, hosts, [], None, problems, warnings)
    members = [parse_ssh_host(name) for name in extra]
    hosts |= {host.name: host for host in prerequisites.log_in(progress, members, problems, options)}
    newcomers.sort(key=lambda each: not each.is_listed)  # a further node raises the expected votes
    arriving = {each.name: each.host for each in newcomers}
    contact = None
    with prerequisites.collect(problems):
        contact = _find_contact(conf, [host for name, host in hosts.items() if name not in (*arriving, *conf.voters())])
        for each in (each for each in newcomers if not each.is_running):
            if each.is_listed and not each.is_voter:
                check_node_down(each.name, read_state(contact.cib, each.name))
            if not each.is_voter:
                require_current_records(contact.host, contact.cib)
    for host in arriving.values():
        problems += prerequisites.check_daemons(host, install=options.install)
    links = [
        link | {each.name: each.addresses[number] for each in newcomers}
        for number, link in enumerate(conf.links().values())
    ]
    problems += prerequisites.check_network(hosts, links, arriving)
    return Growth(conf, hosts, newcomers, contact, problems, warnings)


def _is_same(own: CorosyncText, conf: CorosyncText) -> bool:
    """Return whether two files belong to one cluster. Unrelated clusters often have the default name."""
    return own.cluster == conf.cluster and not {*own.names()}.isdisjoint(conf.names())


def _check_identity(
    conf: CorosyncText, name: str, listed: str, own: CorosyncText | None, *, is_voter: bool, local: bool
) -> None:
    """Raise HashellError if a host, whose corosync.conf is `own`, cannot be the node that the user has named."""
    if own is not None and not _is_same(own, conf):
        hint = f"remove it from that cluster first: cluster remove {name}"
        raise failed(f"{name} is in cluster {own.cluster} already", hint, reason="already-in-cluster")
    if own is None and listed not in ("", name):
        hint = f"to replace that node, run on {name}: hostnamectl set-hostname {listed}"
        raise failed(f"{name} has the address of node {listed}", hint, reason="node-exists")
    if listed and not local and is_voter != (listed in conf.voters()):
        role, option = ("a full node", "-N") if is_voter else ("a voter", "--voter")
        hint = f"name it with {option}, or first remove it: cluster remove {name}"
        raise failed(f"{name} is {role} of cluster {conf.cluster}", hint, reason="wrong-node-type")


def _choose_addresses(conf: CorosyncText, name: str, host: Host) -> list[str]:
    """Return a host's listed address on each link or, if it lacks that, the one that faces another node."""
    addresses = []
    for number, link in conf.links().items():
        peer = next((address for other, address in link.items() if other != name), link.get(name, ""))
        script = _FIND_ADDRESS.format(listed=shlex.quote(link.get(name, peer)), peer=shlex.quote(peer))
        if not (address := host.run(script).stdout.decode(errors="replace").strip()):
            message = f"{name} has no route to {peer}, on Corosync link {number}"
            raise failed(message, f"give {name} an address in that network", reason="wrong-network")
        addresses.append(address)
    return addresses


def _find_contact(conf: CorosyncText, members: Sequence[Host]) -> PeerCib:
    """Return a running full node, which is this host if it is a member. Raises HashellError."""
    contact = fetch_peer_cib([host for host in members if host.local] or members)
    if contact is None:
        place = "this host" if any(host.local for host in members) else "another node"
        message = f"no host can join, because cluster {conf.cluster} does not run on {place}"
        hint = "start it with `cluster start`; if no node is left, restore a backup: docs/operate/backup.md"
        raise failed(message, hint, reason="cluster-not-running")
    return contact
