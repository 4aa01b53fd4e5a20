"""`cluster init`: write corosync.conf and the authkey on all hosts of a new cluster, and start their nodes.

All checks run before anything is written, and existing files are backed up.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_hostname, map_hosts, parse_ssh_host, read_local_conf, this_host
from hashell.deploy import node_control
from hashell.deploy.backups import archive_cib_directory, back_up_file
from hashell.deploy.cluster_join import wait_for_vote
from hashell.deploy.corosync import conf_updates
from hashell.deploy.corosync.authkey import generate_key
from hashell.deploy.corosync.conf_validation import validate_conf
from hashell.deploy.corosync.quorum_device import server_setup_step, strip_login
from hashell.deploy.corosync.second_link import CAVEAT, find_unused_network
from hashell.deploy.corosync.token_timeout import can_have_lease, choose_initial_token
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.addresses import find_local_address, resolve_address
from hashell.deploy.host_setup.latency import choose_token_timeout, measure_latency
from hashell.deploy.host_setup.system import NODE_SECONDS, START, enable_running, is_disabled, prepare
from hashell.deploy.local_cluster import LocalCluster, cluster_property
from hashell.deploy.node_control import is_cluster_running
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.sbd import rollout
from hashell.deploy.sbd.host_operations import disable_if_unconfigured
from hashell.deploy.sbd.setup import Setup
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan, Step, note_step
from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import Diagnostic, HashellError
from hashell.model.exit_codes import ExitCode
from hashell.model.text.decoding import encode_text
from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.stack.corosyncconf.template import generate_corosync_conf
from hashell.stack.corosyncconf.timing import SAFE_TOKEN_MS, totem_timing_lines
from hashell.stack.membership.transport.knet.config_loader import MIN_KEY
from hashell.stack.supervisor.startup_checks import running_pid
from hashell.system.limited_reads import read_text

#: The cluster options of a new cluster. A node's controller follows it into the membership within seconds, but
#: SBD_DELAY_START can hold Pacemaker back for several minutes.
_NEW_OPTIONS = {"stonith-enabled": "false", "node-pending-timeout": "30min"}


@dataclass(frozen=True)
class Survey:
    """The hosts of a new cluster that were reached, by node name, and what they lack."""

    nodes: Mapping[str, Host]  #: the full nodes, this host first
    voters: Mapping[str, Host]
    addresses: Mapping[str, str]  #: on link 0
    problems: Sequence[Diagnostic]  #: what makes `cluster init` fail
    warnings: Sequence[Diagnostic]
    is_complete: bool  #: every named host was reached
    further_links: Sequence[Mapping[str, str]] = ()
    existing: CorosyncText | None = None  #: the cluster exists, so at most some hosts have to join it
    unfinished: CorosyncText | None = None  #: the corosync.conf of an interrupted `cluster init`, which is continued

    @property
    def hosts(self) -> dict[str, Host]:
        """The full nodes and the voters, in the order of the node list."""
        return {**self.nodes, **self.voters}


# -- checks ------------------------------------------------------------------------------------------------------


def read_existing_cluster() -> CorosyncText | None:
    """Return the corosync.conf of this host's current cluster, if any.

    Raises HashellError if the user may not replace it.
    """
    settings = NodeSettings()
    conf_updates.check_writable(settings)
    return read_local_conf(settings)


def check_stopped(old: CorosyncText | None) -> None:
    """Raise HashellError if a cluster is running on this host.

    `old` is the host's existing corosync.conf, if any. It supplies the cluster name for the error message.
    """
    settings = NodeSettings()
    if is_cluster_running(settings):
        raise failed(
            f"a cluster is already running on this host{f': {old.cluster}' if old is not None else ''}",
            "`cluster stop` first, then `cluster init -y`; to add a host, run `cluster join -c HOST` on it"
            if running_pid(settings)
            else "to switch it to hashell without stopping resources: `cluster migrate --to hashell`",
            reason="already-in-cluster",
        )


def own_addresses(options: Options) -> list[str]:
    """Return this host's IP address for each Corosync link of the new cluster. Raises HashellError."""
    return [find_local_address(word, ipv6=options.ipv6) for word in options.addresses or [""]]


def is_already_created(old: CorosyncText, options: Options) -> bool:
    """Return whether the existing corosync.conf has the requested cluster name, local addresses, hosts and voters."""
    return (
        old.cluster == options.cluster
        and _has_own_addresses(old, options)
        and all(find_node(old, word) for word in options.hosts)
        and all(find_node(old, word) in old.voters() for word in options.voters)
    )


def may_grow(old: CorosyncText, options: Options) -> bool:
    """Return whether the options describe the cluster of the existing corosync.conf, perhaps with other hosts."""
    is_same = old.cluster == options.cluster and not options.stage
    return is_same and (not options.addresses or _has_own_addresses(old, options))


def _has_own_addresses(old: CorosyncText, options: Options) -> bool:
    own = [of_link.get(local_hostname(), "") for of_link in old.links().values()]
    if (options.hosts or options.voters) and len(options.addresses) < 2:
        own = own[:1]  # the user may have accepted a second link
    return own == own_addresses(options)


def find_node(text: CorosyncText, word: str) -> str:
    """Return the name of the node that HOST or USER@HOST identifies in a corosync.conf, or ""."""
    host = parse_ssh_host(word).name
    if host in text.names():
        return host
    owners = {address: name for of_link in text.links().values() for name, address in of_link.items()}
    return owners.get(host) or owners.get(resolve_address(host), "")


def read_unfinished(options: Options) -> CorosyncText | None:
    """Return the corosync.conf with which an interrupted `cluster init` began to create this very cluster, if any."""
    try:
        text = CorosyncText(read_text(_locate_unfinished()))
        named = {local_hostname(), *(find_node(text, word) for word in (*options.hosts, *options.voters))}
        return text if not options.stage and is_already_created(text, options) and named == {*text.names()} else None
    except (OSError, HashellError):
        return None


def _locate_unfinished() -> Path:
    """Return the path of the copy of corosync.conf that exists from the first write until the cluster is complete."""
    return NodeSettings().corosync_conf.with_name("unfinished-init")


def new_conf(progress: ProgressCallback, options: Options, survey: Survey) -> CorosyncText:
    """Generate the corosync.conf for a new cluster. Raises HashellError.

    The token timeout depends on the cloud, on whether fast failover is possible, and on the hosts' CPU scheduling
    latency. Voters are added as `cluster join` would add them.
    """
    links = [survey.addresses, *survey.further_links]
    token, reason = choose_initial_token([*survey.nodes.values()], has_device=bool(options.device))
    text = CorosyncEditor(conf_text([{name: link[name] for name in survey.nodes} for link in links], options, token))
    for name in survey.voters:
        text.add_node(name, survey.addresses[name], [link[name] for link in survey.further_links], only_ring=True)
    if survey.voters and text.has_provisional_token() and can_have_lease(text):
        token, reason = choose_token_timeout(measure_latency(survey.hosts.values()))
        text.set_token(token)
    if not options.quiet:
        note(progress, reason)
    return CorosyncText(validate_conf(str(text), bundled=True))


def offer_second_link(
    progress: ProgressCallback, text: CorosyncText, hosts: Sequence[Host], ask: Callable[[str], bool] | None
) -> CorosyncText:
    """Return the new corosync.conf, with a second link if the hosts share another network and the user accepts it.

    `hosts` are the other nodes, in the order of the node list. Without `ask`, the network is only noted.
    """
    shared = find_unused_network(text, dict(zip(text.names(), [this_host(), *hosts])))
    if shared is None:
        return text
    if ask is None:
        note(progress, f"{shared.finding}; {shared.advice}")
        return text
    note(progress, f"{shared.finding}; {CAVEAT}")
    if not ask(f"Add a second link ({shared.assignments}), so that the cluster survives the loss of either network"):
        return text
    edited = CorosyncEditor(str(text))
    edited.add_link(shared.addresses, {})
    return CorosyncText(validate_conf(str(edited), bundled=True))


def conf_text(links: Sequence[Mapping[str, str]], options: Options, token_ms: int = SAFE_TOKEN_MS) -> str:
    """Render a corosync.conf from each node's address on each link. Raises HashellError."""
    transport = options.transport or "knet"
    text = CorosyncEditor(
        generate_corosync_conf(options.cluster, links[0], transport, totem=totem_timing_lines(token_ms, len(links[0])))
    )
    if options.ipv6:
        text.set("totem.ip_version", "ipv6")
    for link in links[1:]:
        text.add_link(link, {})
    text.ensure_ping_times()
    if options.device:
        text.add_device(strip_login(options.device), options.heuristics)
    return str(text)


# -- creation ----------------------------------------------------------------------------------------------------


def plan(
    running: LocalCluster, options: Options, text: CorosyncText, hosts: Sequence[Host], disks: Setup | None
) -> Plan:
    """Return the setup plan that creates a new cluster from a corosync.conf.

    hosts: the hosts other than this one, in the order of the node list. disks: the SBD setup, if any.
    """
    here = this_host()
    everybody = [here, *hosts]
    nodes = {name: host for name, host in zip(text.names(), everybody) if name not in text.voters()}
    started = "" if options.stage else ", and start its node"
    start_others = "; then cluster start --all" if hosts else ""
    return Plan(
        everybody,
        title=f"cluster {text.cluster} of {', '.join(text.names())}:",
        new=everybody,
        preparations=[
            *(_plan_key_exchange(hosts) if hosts else []),
            *map(_host_preparation_step, everybody),
            *(Step("", partial(disable_if_unconfigured, host=host)) for host in everybody),
        ],
        steps=[
            Step("", partial(_mark_unfinished, text), partial(_unmark_if_rolled_back, everybody, text)),
            *([server_setup_step(everybody, options.device, text.cluster)] if options.device else []),
            Step(
                f"write {here.settings.authkey} and {here.settings.corosync_conf} here",
                partial(_write, here, text, hosts),
            ),
            *(
                Step(f"write them on {host.name}{started}", partial(_set_up_peer, host, text, options))
                for host in hosts
            ),
            Step("", partial(_announce, text, options)),
            *([] if options.stage else [Step("start the cluster here", partial(first_start, running, options))]),
            *([] if options.stage else [Step("", partial(_wait_for_voters, text))]),
            *([] if disks is None or options.stage else [rollout.plan_first_step(running, nodes, disks)]),
            *([note_step(f"next: cluster init cluster, which starts it here{start_others}")] if options.stage else []),
            Step("", partial(_finish, [] if options.stage else everybody)),
        ],
    )


def drop_rollback(whole: Plan) -> Plan:
    """Return the plan for continuing an interrupted setup. A failure must not stop the nodes that already run."""
    return replace(whole, machines=[], steps=[replace(step, undo=None) for step in whole.steps])


def _mark_unfinished(text: CorosyncText, _progress: ProgressCallback) -> None:
    this_host().write(_locate_unfinished(), encode_text(str(text)))


def _unmark_if_rolled_back(hosts: Sequence[Host], text: CorosyncText) -> None:
    with suppress(HashellError):  # a lost host may still have the file
        if not any(_has_conf(host, text) for host in hosts):
            _locate_unfinished().unlink(missing_ok=True)


def _finish(hosts: Sequence[Host], progress: ProgressCallback) -> None:
    """Record that the cluster is complete, unless a host was lost or could not be enabled after its node started."""

    def is_complete(host: Host) -> bool:
        with suppress(HashellError):
            return not is_disabled(host)
        return False

    if missing := [host.name for host, is_done in zip(hosts, map_hosts(hosts, is_complete)) if not is_done]:
        warn(progress, f"the setup of {', '.join(missing)} is incomplete", "fix the cause, then repeat this command")
    else:
        _locate_unfinished().unlink(missing_ok=True)


def _has_conf(host: Host, text: CorosyncText) -> bool:
    return host.read_optional(host.settings.corosync_conf) == encode_text(str(text))


def _wait_for_voters(text: CorosyncText, progress: ProgressCallback) -> None:
    for name in text.voters():
        wait_for_vote(progress, this_host(), name)


def _plan_key_exchange(hosts: Sequence[Host]) -> list[Step]:
    users = ssh_keys.choose_users(hosts)
    if not ssh_keys.need_exchange(hosts[0], hosts, users):
        return []
    names = [local_hostname(), *(host.name for host in hosts)]
    exchange = partial(ssh_keys.exchange, names=names, through=hosts[0], logins=hosts, users=users)
    return [Step(ssh_keys.describe_exchange(", ".join(names), users), exchange)]


def _host_preparation_step(host: Host) -> Step:
    return Step(f"create the cluster user and systemd unit on {host.name}, if missing", partial(prepare, host=host))


def _write(here: Host, text: CorosyncText, hosts: Sequence[Host], _tell: ProgressCallback) -> None:
    """Write the local authkey and corosync.conf. A host that an interrupted setup has left running supplies the key."""
    if _has_conf(here, text):
        return
    back_up_file(here.settings.corosync_conf)
    archive_cib_directory(here)
    if ahead := next((host for host in hosts if _has_conf(host, text)), None):
        back_up_file(here.settings.authkey)
        here.write(here.settings.authkey, ahead.read(ahead.settings.authkey), 0o400)
    ensure_authkey(here.settings)
    here.write(here.settings.corosync_conf, encode_text(str(text)))


def ensure_authkey(settings: NodeSettings) -> bytes:
    """Return the Corosync authkey, generating one if the existing key is missing, too short or not private."""
    path = settings.authkey
    try:
        key, mode = path.read_bytes(), path.stat().st_mode
    except OSError:
        key, mode = b"", 0
    if len(key) < MIN_KEY or mode & 0o077:
        back_up_file(path)
        key = generate_key()
        this_host(settings).write(path, key, 0o400)
    return key


def _set_up_peer(host: Host, text: CorosyncText, options: Options, progress: ProgressCallback) -> None:
    """Copy the authkey and corosync.conf to another host, and start its node.

    The node is not started if the user requested only a single stage of `cluster init`.
    """
    if not _has_conf(host, text):
        archive_cib_directory(host)
        host.write(host.settings.authkey, ensure_authkey(host.settings), 0o400)
        host.write(host.settings.corosync_conf, encode_text(str(text)))
    if options.stage:
        return
    result = replace(host, seconds=NODE_SECONDS).run(START)
    if result.returncode:
        raise failed(
            f"{host.name}: hashelld did not start: {last_line(result.stderr)}",
            f"check on that host: journalctl, {host.settings.log_dir}",
            reason="service-start-failed",
        )
    if not options.quiet:
        note(progress, f"node {host.name} is started")
    enable_running(progress, host)


def _announce(text: CorosyncText, options: Options, progress: ProgressCallback) -> None:
    if not options.quiet:
        nodes = ", ".join(f"{name} ({address})" for name, address in text.links()[0].items())
        note(progress, f"cluster {text.cluster} consists of {nodes}")
        if len(text.names()) == 2 and not text.get("quorum.device.model"):
            note(
                progress,
                "if only one node returns after an outage, it waits for the other; to let the one that ran last "
                "start by itself: configure property start-alone=last-survivor",
            )
    if text.is_open():
        warn(
            progress,
            f"transport {options.transport} has no encryption: any host on the cluster network can disrupt the cluster",
            "omit -t to encrypt cluster traffic",
        )


def first_start(running: LocalCluster, options: Options, progress: ProgressCallback) -> ExitCode:
    """Start and enable the local node, and set the initial properties of a new cluster."""
    node_control.start(progress)
    code = running.settle()
    enable_running(progress, this_host())
    # A user who has completed an interrupted setup by hand may rely on fencing being enabled by default.
    if cluster_property(running, "stonith-enabled") is None and not _has_resources(running):
        unset = {name: value for name, value in _NEW_OPTIONS.items() if cluster_property(running, name) is None}
        pairs = " ".join(f"{name}={value}" for name, value in unset.items())
        running.configure(f"property {pairs}\nrsc_defaults resource-stickiness=1 migration-threshold=3\n")
        if not (options.disks or options.expects_fencing):
            note(
                progress,
                "fencing is off until a device is defined: configure primitive … stonith:…, "
                "then configure property stonith-enabled=true",
            )
    if options.admin:
        running.configure(admin_ip_statement(options.admin))
    return code


def _has_resources(running: LocalCluster) -> bool:
    return running.ask(lambda cluster: cluster.cib()).find("configuration/resources/*") is not None


def admin_ip_statement(address: str) -> str:
    """Return the crm statement that defines the administration virtual IP."""
    return f"primitive admin-ip IPaddr2 params ip={address} op monitor interval=10s\n"
