"""`cluster join`: add this host to an existing cluster.

Before anything is written, it checks the target cluster and its releases, ssh access to every node, that this host is
not in another cluster, and that its name and address are unused.
"""

from __future__ import annotations

import json
import re
import shlex
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Any

from hashell.client.diagnostics import failed
from hashell.client.host import (
    Host,
    is_local_address,
    last_line,
    local_hostname,
    map_hosts,
    parse_ssh_host,
    read_local_conf,
    this_host,
)
from hashell.client.ssh import SshUsers
from hashell.deploy import node_control
from hashell.deploy.backups import archive_cib_directory, back_up_file
from hashell.deploy.corosync import certificates, conf_updates
from hashell.deploy.corosync.conf_validation import validate_conf
from hashell.deploy.corosync.stale_start import (
    WAIT_FOR_ALL,
    add_option,
    list_trusting_replicas,
    report_setting,
    require_reloadable,
)
from hashell.deploy.corosync.token_timeout import can_have_lease, find_cloud
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.addresses import find_local_address, is_reachable
from hashell.deploy.host_setup.latency import choose_token_timeout, measure_latency
from hashell.deploy.host_setup.system import enable_running, prepare, run_accepting
from hashell.deploy.join_records import plan_first_term, plan_unlisting, require_current_records
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.node_control import is_cluster_running
from hashell.deploy.node_files import NodeFile, plan_files, read_files
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.rolling_upgrade.version_skew import require_supported
from hashell.deploy.sbd import host_operations as sbdmachine
from hashell.deploy.sbd import rollout
from hashell.deploy.sbd.setup import Setup, setup_for_joining_host
from hashell.deploy.secrets.provisioning import fetch_cib, plan_provisioning
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.deploy.tokens import locate_ledger
from hashell.lightclass import dataclass, field, replace
from hashell.model.cib.secret_references import required_secrets
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.hazards import Hazard
from hashell.model.query import CibQuery
from hashell.model.query.dlm import uses_dlm
from hashell.model.quorum.votes import count_needed
from hashell.model.text.decoding import encode_text
from hashell.settings import TOKEN_FILE, NodeSettings
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.system.limited_reads import read_text

#: A repeated `cluster init` writes this on a host that it adds, and continues there until the join has deleted it.
UNFINISHED_JOIN = Path("/var/lib/hashell/unfinished/join")
_RUNS = "if command -v hashell >/dev/null; then hashell cluster status; else corosync-cfgtool -s; fi >/dev/null"
_PACEMAKER = "pgrep -x pacemakerd >/dev/null"  # hashell's daemons are named hashelld
_ONLINE_SECONDS = 120.0
_POLL_SECONDS = 0.5
_STATUS = "hashell corosync status --output-as=json"
_VOTES = f"if command -v hashell >/dev/null; then {_STATUS}; else corosync-quorumtool -s; fi"
# Matches the output of corosync-quorumtool.
_VOTE = re.compile(r"^(expected|total) votes: *(\d+)", re.MULTILINE | re.IGNORECASE)


@dataclass(frozen=True)
class JoinTarget:
    """The cluster to join, and this host's role in it."""

    contact: Host
    text: CorosyncText  # the cluster's corosync.conf
    addresses: Sequence[str]  # this host's address on each link
    disks: Setup | None  # SBD setup for this host
    voter: bool = False  # join as a voter, without a resource manager
    apart: bool = False  # root's ssh keys still have to be exchanged
    token_ms: int = 0  # the cluster's new token timeout; 0 keeps the current one
    files: Sequence[NodeFile] = ()  # further files of the contact that this host needs
    users: SshUsers = field(default_factory=SshUsers)  # not stored on this host until the keys are exchanged
    replicas: Sequence[str] = ()  # the resources that could start with outdated data

    @property
    def was_in(self) -> bool:
        return local_hostname() in self.text.names()

    @property
    def others(self) -> list[Host]:
        names = [name for name in self.text.names() if name != local_hostname()]
        return [Host(name, self.contact.settings, user=self.users.find(name)) for name in names]

    def new_conf(self) -> str:
        """Return the cluster's corosync.conf with this host added. Raises HashellError."""
        text = CorosyncEditor(str(self.text))
        if not self.was_in:
            text.add_node(local_hostname(), self.addresses[0], self.addresses[1:], only_ring=self.voter)
        for (number, of_link), address in zip(text.links().items(), self.addresses):
            if of_link.get(local_hostname(), address) != address:  # a replacement host has another address
                text.update_link(number, {local_hostname(): address}, {})
        if self.token_ms:
            text.set_token(self.token_ms)
        add_option(str(self.text), text, self.replicas)
        return validate_conf(str(text), bundled=True)

    def sets_wait_for_all(self) -> bool:
        """Return whether this host's vote makes the replicas need wait_for_all, so that the join sets it."""
        return CorosyncText(self.new_conf()).get(WAIT_FOR_ALL) != self.text.get(WAIT_FOR_ALL)

    def should_shorten_token(self) -> bool:
        """Return whether this join enables fast failover, and nothing requires the current token timeout.

        The user may have chosen it, and DLM and cloud instances need a long one.
        """
        text = CorosyncEditor(self.new_conf())
        is_due = not self.was_in and text.has_provisional_token() and can_have_lease(text)
        if not is_due or self.contact.run(_PACEMAKER).returncode == 0:
            return False
        with suppress(HashellError):
            if uses_dlm(CibQuery(fetch_cib(self.contact))):
                return False
        # A pause of a voter harms no resource.
        return not find_cloud([host for host in (this_host(), *self.others) if host.name not in text.voters()])

    def is_done(self, running: LocalCluster) -> bool:
        """Return whether this host has already joined: it is online and has the cluster's corosync.conf."""
        settings, new = NodeSettings(), self.new_conf()
        try:
            same = read_text(settings.corosync_conf) == new and settings.authkey.exists()
        except OSError:
            return False
        return same and self.was_in and is_cluster_running(settings) and (self.voter or running.is_online())


# -- checks ------------------------------------------------------------------------------------------------------


def inspect_target(progress: ProgressCallback, options: Options) -> JoinTarget:
    """Inspect the target cluster and this host. Raises HashellError if the host cannot join."""
    conf_updates.check_writable(NodeSettings())
    contact = parse_ssh_host(options.contact)
    if contact.name in (local_hostname(), "localhost"):
        raise failed(
            f"{contact.name} is the local host",
            "specify a node of the cluster to join: -c HOST",
            reason="local-node-named",
        )
    contact = ssh_keys.reach(progress, contact, terminal=options.terminal)
    text = _cluster_of(contact, options.name)
    _check_peers([contact], contact, options)
    _check_own_state(text, contact)
    if options.replaces and local_hostname() not in text.names():
        raise failed(
            f"cluster {text.cluster} has no node {local_hostname()} to replace (nodes: {' '.join(text.names())})",
            f"rename this host (hostnamectl set-hostname NAME), or add it: cluster join -c {contact.name}",
            reason="no-such-node",
        )
    addresses = _own_addresses(text, options)
    disks = None if options.voter else setup_for_joining_host(contact, this_host())
    found = JoinTarget(contact, text, addresses, disks, options.voter or local_hostname() in text.voters())
    found = inspect_records(found)
    tokens = read_files(contact, [] if found.voter else [TOKEN_FILE, locate_ledger(TOKEN_FILE)])
    users = ssh_keys.fetch_users(contact) or ssh_keys.choose_users([contact])
    apart = ssh_keys.need_exchange(contact, found.others, users)
    found = replace(found, apart=apart, files=list(tokens.values()), users=users)
    if not apart:  # Otherwise the other nodes can be asked only after the keys are exchanged.
        _check_peers(found.others, contact, options)
    return found


def _check_peers(hosts: Sequence[Host], contact: Host, options: Options) -> None:
    """Raise HashellError if a reachable host's stack cannot share a cluster with this host."""
    require_supported(hosts, partial(fetch_cib, contact))
    for host in hosts if options.voter else ():
        try:
            runs_pacemaker = host.run(_PACEMAKER).returncode == 0
        except HashellError:  # `_check_reachable` reports that
            continue
        if runs_pacemaker:
            raise failed(
                f"cannot join as a voter: {host.name} runs Pacemaker, which does not support voters: "
                "it would wait for this host to join as a full node and start no resources",
                "use a quorum device instead: cluster init qdevice --qnetd-hostname HOST",
                reason="unsupported-on-pacemaker",
            )


def inspect_records(joining: JoinTarget) -> JoinTarget:
    """Return the target with its replicas. Raises HashellError if this host's vote could get an outdated one promoted.

    A cluster's only voter cannot do that, because it abstains until it has met all nodes.
    """
    cib = fetch_cib(joining.contact)
    is_witness = joining.voter and set(joining.text.voters()) <= {local_hostname()}
    if not is_witness and not is_cluster_running(NodeSettings()):
        require_current_records(joining.contact, cib)
    return replace(joining, replicas=list_trusting_replicas(cib))


def _cluster_of(contact: Host, name: str) -> CorosyncText:
    """Fetch corosync.conf from a node of the cluster to join. Raises HashellError if it cannot be joined."""
    text = conf_updates.read_cluster_conf(contact)
    if text is None:
        raise failed(
            f"{contact.name} is not in a cluster",
            "create one there (cluster init), or specify another host: -c HOST",
            reason="not-in-cluster",
        )
    if name and text.cluster != name:
        raise failed(
            f"{contact.name} is in cluster {text.cluster}, not in {name}",
            f"join without -n, or name a node of {name}: -c HOST",
            reason="different-cluster",
        )
    voters = text.voters()
    if contact.name in {*voters, *(of_link.get(name) for of_link in text.links().values() for name in voters)}:
        others = [name for name in text.names() if name not in voters]
        raise failed(
            f"{contact.name} is only a voter in cluster {text.cluster} and has no CIB",
            f"specify a full node: cluster join -c {others[0] if others else 'HOST'}",
            reason="wrong-node-type",
        )
    if contact.run(_RUNS).returncode:
        raise failed(
            f"cluster {text.cluster} is not running on {contact.name}",
            "start it there first (cluster start), or name a node where it runs: -c HOST",
            reason="cluster-not-running",
        )
    return text


def _check_own_state(text: CorosyncText, contact: Host) -> None:
    """Raise HashellError if this host belongs to another cluster."""
    settings = NodeSettings()
    own = read_local_conf(settings)
    if own is None:
        if is_cluster_running(settings):
            raise failed("a cluster is already running on this host", "`cluster stop` first", reason="cluster-running")
        return
    me = local_hostname()
    if own.cluster != text.cluster:
        raise failed(
            f"this host is in cluster {own.cluster}, but {contact.name} is in {text.cluster}",
            f"first remove this host from its current cluster: cluster remove -F {me}",
            reason="different-cluster",
        )
    if me not in text.names() and is_cluster_running(settings):
        raise failed(
            f"this host runs a separate cluster named {own.cluster} and is not in the node list of {contact.name}",
            f"first remove this host from its current cluster: cluster remove -F {me}",
            reason="different-cluster",
        )


def _own_addresses(text: CorosyncText, options: Options) -> list[str]:
    """Choose this host's IP address for each Corosync link of the cluster to join. Raises HashellError."""
    links = text.links()
    me = local_hostname()
    wanted = [find_local_address(word) for word in options.addresses]
    if me in text.names() and not (options.replaces and wanted):
        listed = [of_link[me] for of_link in links.values() if me in of_link]
        if not all(map(is_local_address, listed)) or (wanted and wanted != listed):
            raise failed(
                f"the cluster has a node {me} already, with address {' '.join(listed)}",
                "to take its place: cluster replace -c HOST -i ADDRESS; or change this host's name",
                reason="node-exists",
            )
        return listed
    # Default to the source address of the route to any one node on each link.
    addresses = wanted or [find_local_address(towards=next(iter(of_link.values()))) for of_link in links.values()]
    if len(addresses) != len(links):
        raise failed(
            f"the cluster has {len(links)} link{'s' * (len(links) != 1)}, but -i gives addresses for {len(addresses)}",
            f"specify one address for each link: cluster join -c HOST{' -i ADDRESS' * len(links)}",
            reason="conflicting-arguments",
        )
    return addresses


def _check_reachable(joining: JoinTarget) -> None:
    """Raise HashellError if a local address cannot reach any node on its link."""
    for own, (number, of_link) in zip(joining.addresses, joining.text.links().items()):
        there = [address for name, address in of_link.items() if name != local_hostname()]
        if there and not any(is_reachable(address, own) for address in there):
            raise failed(
                f"cannot reach any node on link {number} ({', '.join(there)}) from {own}",
                "specify another address with -i ADDRESS, or use -F to try anyway",
                reason="wrong-network",
            )


# -- joining -----------------------------------------------------------------------------------------------------


def plan(running: LocalCluster, options: Options, joining: JoinTarget) -> Plan:
    """Return the plan that adds this host to the cluster. Raises HashellError."""
    here, others, new = this_host(), joining.others, joining.new_conf()
    settings, ran = here.settings, is_cluster_running(here.settings)
    names = ", ".join(host.name for host in others)
    ways = ssh_keys.describe_exchange(f"{here.name} and {names}", joining.users)
    old = not ran and settings.cib_dir.exists() and any(settings.cib_dir.iterdir())
    kept = ", keeping a backup" if settings.corosync_conf.exists() else ""
    is_same = new == str(joining.text)
    told = "" if is_same else f"write {settings.corosync_conf} on {names}, and reload it"
    if joining.token_ms or joining.should_shorten_token():
        told += " with a shorter token timeout, for fast failover"
    role = ", as a voter" if joining.voter else ""
    before_sbd = sbdmachine.read_config(here) if joining.disks is not None else None
    steps = [
        Step(
            f"set aside {settings.cib_dir}, the configuration of a former cluster" if old else "",
            lambda _: None if ran else archive_cib_directory(here),
        ),
        Step(
            f"write {settings.authkey} and {settings.corosync_conf} here{kept}",
            lambda _: _install_cluster_files(joining, new),
        ),
        # Needed even if this node is already listed: an interrupted join may have updated only some nodes.
        Step(told, lambda _: _update_peers(joining, new, options), partial(_undo_peer_update, joining)),
        Step("start the cluster here", partial(_start, running, joining)),
    ]
    if joining.disks is not None and before_sbd is not None:
        equip = partial(rollout.install_joining, here, joining.disks)
        steps.insert(2, Step("", lambda _: equip(), partial(sbdmachine.restore_config, here, before_sbd)))
        steps.append(Step("", lambda _: rollout.adjust_to_node_count(running, [*others, here])))
    steps[1:1] = [*_plan_from_cib(joining, new, is_new=not ran), *([] if ran else plan_files(here, joining.files))]
    if joining.sets_wait_for_all():
        report = partial(report_setting, joining.replicas)
        steps.append(Step(f"turn on wait_for_all, to protect {', '.join(joining.replicas)}", report))
    if joining.was_in:
        role += ", keeping its node id and configuration"
    return Plan(
        [here, *others],
        steps,
        f"add {here.name} ({' '.join(joining.addresses)}) to cluster {joining.text.cluster} of {names}{role}:",
        [
            *([Step(ways, lambda progress: _exchange_ssh_keys(progress, joining))] if joining.apart else []),
            Step("", lambda progress: prepare(progress, here)),
            Step("", lambda progress: sbdmachine.disable_if_unconfigured(progress, here)),
        ],
        new=[] if ran else [here],
    )


def _plan_from_cib(joining: JoinTarget, conf: str, *, is_new: bool) -> list[Step]:
    """Return the plan steps that depend on the cluster's CIB: those for its secrets and its records about data.

    A voter needs no secrets, because it runs no resource agents. `is_new` is false if this host is already running.
    """
    here = this_host()
    members = [host for host in joining.others if host.name not in joining.text.voters()]
    for member in (joining.contact, *members):
        try:
            cib = fetch_cib(member)
        except HashellError:
            continue  # a voter, or a node that has never run
        if joining.voter:
            return plan_first_term(here, member, cib, CorosyncText(conf)) if is_new else []
        unlisting = plan_unlisting(member, cib, here.name) if is_new else []
        return [*plan_provisioning(cib, required_secrets(cib), members, here), *unlisting]
    return []


def join(progress: ProgressCallback, running: LocalCluster, options: Options, joining: JoinTarget) -> ExitCode:
    """Join the cluster while holding the node list lock. Raises HashellError.

    corosync.conf is fetched again, because other nodes may have joined since the checks.
    """
    if joining.apart:
        _exchange_ssh_keys(progress, joining)
        _check_peers(joining.others, joining.contact, options)
    if not options.force:
        _check_reachable(joining)
    here = this_host()
    nodes = [here if name == here.name else Host(name, here.settings) for name in joining.text.names()]
    with lock_node_list(progress, nodes):
        now = replace(joining, text=_cluster_of(joining.contact, options.name), apart=False)
        # The contact may have been named by an address.
        called = now.contact.run("hostname -s; hostname").stdout.decode(errors="replace").split()
        origin = next((name for name in now.text.names() if name in called), now.contact.name)
        conf_updates.check_current(now.new_conf(), origin, now.others)
        now = inspect_records(now)
        if now.sets_wait_for_all():
            require_reloadable(now.others)
        conf_updates.compare_files(progress, now.others, ring=())  # the join replaces corosync.conf, but not the keys
        if now.should_shorten_token():
            token_ms, reason = choose_token_timeout(measure_latency([here, *now.others]))
            note(progress, f"a third vote makes fast failover possible; switching to {reason}")
            now = replace(now, token_ms=token_ms)
        code = execute_plan(plan(running, options, now), progress)
    here.remove(UNFINISHED_JOIN)
    return code


def _exchange_ssh_keys(progress: ProgressCallback, joining: JoinTarget) -> None:
    names = [local_hostname(), *(host.name for host in joining.others)]
    ssh_keys.exchange(progress, names, joining.contact, users=joining.users)


def _install_cluster_files(joining: JoinTarget, conf: str) -> None:
    """Install the cluster's authkey, certificates and corosync.conf locally, backing up the old key and file."""
    contact, here = joining.contact, this_host()
    path = Path(joining.text.value("totem.keyfile", str(here.settings.authkey)))
    key = contact.run(f"cat -- {shlex.quote(str(path))}")
    if key.returncode and not joining.text.is_open() and not joining.text.get("totem.key"):
        raise failed(
            f"{contact.name}: {path}: {last_line(key.stderr).rpartition(': ')[2]}",
            "cluster traffic is encrypted, so the key is required",
            reason="cannot-read",
        )
    back_up_file(here.settings.corosync_conf)
    certificates.copy_bundle(contact, here)
    if key.returncode == 0 and not (path.exists() and path.read_bytes() == key.stdout):
        back_up_file(path)
        here.write(path, key.stdout, 0o400)
    here.write(here.settings.corosync_conf, encode_text(conf))


def _update_peers(joining: JoinTarget, conf: str, options: Options) -> None:
    """Write the corosync.conf that includes the joining host to the existing nodes, and have them reload it.

    The reload raises the cluster's expected votes, so the caller must start the joining node immediately afterwards.
    """
    map_hosts(joining.others, lambda host: host.write(host.settings.corosync_conf, encode_text(conf)))
    may_force = not joining.sets_wait_for_all()  # quorum would not return before the nodes that are down
    if not (options.force and may_force):
        _check_votes(joining.contact, CorosyncText(conf), may_force=may_force)
    # A further node lengthens the token timeout, and only a node of the cluster can read the other timeouts.
    conf_updates.reload(joining.contact, checks_timing=not options.accepts_timing)


def _check_votes(contact: Host, text: CorosyncText, *, may_force: bool = True) -> None:
    """Raise HashellError if the cluster would lose quorum between adding the joining node and starting it.

    Once the new corosync.conf is reloaded, the cluster expects a vote from every node listed in it. That includes any
    node left in the file by an earlier, interrupted join.
    """
    said = contact.run(_VOTES).stdout.decode(errors="replace")
    ring = _parse_ring_status(said)
    if set(ring.get("names", {}).values()) == set(text.names()):
        return  # The node list stays the same, and so do expected votes that `cluster unblock` has lowered.
    votes = ring.get("votes") or {key.lower(): int(value) for key, value in _VOTE.findall(said)}
    expected, total = votes.get("expected", 0), votes.get("total", 0)
    if not expected or text.get("quorum.device.model"):  # the device's votes may change too
        return
    after = text.count_votes()
    if count_needed(expected) <= total < after.quorum:
        raise failed(
            f"only {total} of {after.expected - 1} votes are present, and joining raises the expected votes: "
            "the cluster would lose quorum until this node has started",
            "first start the nodes that are down, or remove them (cluster remove NODE)"
            + "; -F joins anyway" * may_force,
            reason="quorum-at-risk",
        )


def _parse_ring_status(said: str) -> dict[str, Any]:
    """Parse the JSON output of `corosync status`; return {} if it is not a JSON object."""
    try:
        found = json.loads(said)
    except ValueError:
        return {}
    return found if isinstance(found, dict) else {}


def _list_members(contact: Host) -> list[str]:
    """Return the names of the members that a node sees, or none if it cannot report them."""
    ring = _parse_ring_status(contact.run(_STATUS).stdout.decode(errors="replace"))
    return [ring["names"].get(str(node)) for node in ring.get("members", ())]


def wait_for_vote(progress: ProgressCallback, contact: Host, name: str = "") -> bool:
    """Wait until a node sees a voter, by default this host, as a member. Warn and return False if it does not."""
    name = name or local_hostname()
    if any(name in _list_members(contact) for _ in attempts(_ONLINE_SECONDS, _POLL_SECONDS)):
        return True
    warn(
        progress,
        f"{contact.name} does not see {name} as a member, so the cluster may lose quorum with the next node",
        f"`corosync status` shows whether the other nodes are reachable; to give up: cluster remove {name}",
    )
    return False


def _remove_from_peer_configs(joining: JoinTarget) -> None:
    """Remove this host from the other nodes' corosync.conf after a failed join, unless it became a member.

    This lowers the cluster's expected votes again right away. The full rollback would do so only after stopping the
    local node, which can take minutes.
    """
    members = _list_members(joining.contact)
    if members and local_hostname() not in members and not joining.was_in:
        map_hosts(joining.others, lambda host: host.write(host.settings.corosync_conf, encode_text(str(joining.text))))
        conf_updates.reload(joining.contact)


def _undo_peer_update(joining: JoinTarget) -> None:
    """Reload the restored corosync.conf on the other nodes, and delete this node from the CIB if it was new."""
    try:
        conf_updates.reload(joining.contact)
    finally:
        if not joining.was_in:
            run_accepting(joining.contact, f"hashell -F node delete {shlex.quote(local_hostname())}", Hazard.NO_QUORUM)


def _start(running: LocalCluster, joining: JoinTarget, progress: ProgressCallback) -> ExitCode:
    try:
        if not is_cluster_running(NodeSettings()):
            node_control.start(progress)
        code = ExitCode.OK if joining.voter else settle(progress, running)
        has_joined = not joining.voter or wait_for_vote(progress, joining.contact)
    except BaseException:
        with suppress(HashellError):  # the rollback follows and reports its own failures
            _remove_from_peer_configs(joining)
        raise
    enable_running(progress, this_host())
    only = " as a voter, which runs no resources" if joining.voter else ""
    if has_joined:
        note(progress, f"{local_hostname()} ({joining.addresses[0]}) joined cluster {joining.text.cluster}{only}")
    return code


def settle(progress: ProgressCallback, running: LocalCluster) -> ExitCode:
    """Wait until this node is online and the cluster is idle. Raises HashellError."""
    deadline = time.monotonic() + _ONLINE_SECONDS
    code = running.settle()
    if running.is_online():
        return code
    note(progress, "waiting for this node to come online in the cluster")
    while not running.is_online():
        if time.monotonic() > deadline:
            raise failed(
                f"{local_hostname()} is not online after {_ONLINE_SECONDS:.0f} s",
                "`corosync status` shows whether the other nodes are reachable",
                reason="node-not-online",
            )
        time.sleep(_POLL_SECONDS)
    return running.settle()
