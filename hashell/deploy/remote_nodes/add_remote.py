"""`cluster add-remote`: set up a host as a remote node.

All checks run before anything is written. Completed steps are skipped, so repeating the command resumes it.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.client.host import Host, parse_ssh_host
from hashell.deploy.corosync.conf_updates import read_cluster_conf
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.addresses import is_port_open, resolve_address
from hashell.deploy.host_setup.system import open_firewall
from hashell.deploy.local_cluster import MEMBER_STATES, LocalCluster, configuration
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note, warn
from hashell.deploy.remote_nodes import connection_resource, credentials, fencing, remote_host
from hashell.deploy.remote_nodes.credentials import Credentials
from hashell.deploy.remote_nodes.remote_host import RemoteHost
from hashell.deploy.remote_nodes.sysconfig import PORT, Settings
from hashell.deploy.secrets.provisioning import plan_provisioning
from hashell.deploy.setup_plan import Plan, Step
from hashell.grammar.editable_cib import Cib
from hashell.lightclass import dataclass, field
from hashell.model.cib.node_kinds import DEFAULT_PORT, NodeKind, RemoteNode, remote_nodes
from hashell.model.cib.secret_references import can_run_remotely, required_secrets
from hashell.model.text.decoding import encode_text
from hashell.model.text.suspicious_characters import check_lines

_PORT_SECONDS = 20.0
_POLL_SECONDS = 0.2


@dataclass
class RemoteOptions:
    """The options of `cluster add-remote`."""

    host: str = ""
    name: str = ""
    address: str = ""
    port: str = ""
    terminal: bool = False  # ssh may prompt for a password


@dataclass(frozen=True)
class RemoteCandidate:
    """A host that is to be added as a remote node: its current state and its intended settings."""

    host: Host
    found: RemoteHost
    name: str
    address: str
    port: str
    members: Sequence[Host]
    credentials: Credentials
    known: bool  # the connection resource already exists
    state: str  # current node state
    fenced: fencing.FencingCoverage
    files: Mapping[Path, bytes | None] = field(repr=False)  # current contents of the key or certificate files

    @property
    def settings(self) -> Settings:
        """The PCMK_* settings, including credentials and port, to write to the new remote node."""
        wanted = self.credentials.settings(self.found)
        told = wanted.get(PORT) or DEFAULT_PORT
        return wanted if told == self.port else wanted.with_values({PORT: self.port})

    @property
    def is_provisioned(self) -> bool:
        """Whether the host is already set up as a remote node: credentials, settings and a running, enabled daemon."""
        same = dict(self.credentials.files_of(self.found)) == dict(self.files)
        at_boot = self.found.at_boot or not self.found.systemd
        return same and self.settings == self.found.settings and self.found.running and at_boot

    @property
    def is_done(self) -> bool:
        return self.known and self.is_provisioned and self.state in MEMBER_STATES and not self.credentials.lacking


# -- checks ------------------------------------------------------------------------------------------------------


def inspect_candidate(
    progress: ProgressCallback, running: LocalCluster, members: Sequence[Host], options: RemoteOptions
) -> RemoteCandidate:
    """Inspect the host and the cluster. Raises HashellError if the host cannot become a remote node."""
    host = parse_ssh_host(options.host)
    config = configuration(running)
    ssh_keys.ensure_login(progress, host, terminal=options.terminal)
    found = remote_host.inspect_host(host)
    for warning in check_lines(found.settings.text, f"{host.name}: pacemaker settings", refuse=False):
        progress(warning)
    name = options.name or found.name
    _check_no_member(config, host, name)
    address = options.address or _address(host.name)
    known = config.remote_node(name)
    port = options.port or (known.port if known is not None else found.settings.get(PORT)) or DEFAULT_PORT
    _check_name(config, known, name, address, port)
    remote_host.check(found, host, port, connected_to_us=known is not None)
    is_in_use = any(remote_nodes(config.configuration)) or config.configuration.find("resources/bundle") is not None
    given = credentials.read_credentials(members, is_in_use=is_in_use)
    files = {path: host.read_optional(path) for path in given.files_of(found)}
    state = running.node_state(name) if known is not None else ""
    fenced = fencing.check_coverage(config, name)
    return RemoteCandidate(host, found, name, address, port, members, given, known is not None, state, fenced, files)


def _check_no_member(config: Cib, host: Host, name: str) -> None:
    if name in config.member_names():
        raise failed(
            f"{name} is already the name of a cluster node",
            f"choose another name: -n NAME; if {name} has left the cluster permanently, free the name: "
            f"cluster remove {name}",
            reason="node-exists",
        )
    text = read_cluster_conf(host)
    if text is not None:
        raise failed(
            f"{host.name} is configured as a member of cluster {text.cluster}",
            f"remove it from that cluster first: cluster remove {host.name}; or delete {host.settings.corosync_conf} "
            "on it",
            reason="already-in-cluster",
        )


def _check_name(config: Cib, known: RemoteNode | None, name: str, address: str, port: str) -> None:
    """Raise HashellError if a new remote node's name, or its address and port, are already used in the cluster."""
    if known is not None and known.kind is not NodeKind.REMOTE:
        raise failed(f"{name} is a {known.words} already", "choose another name: -n NAME", reason="node-exists")
    if known is None and config.find(name) is not None:
        raise failed(
            f"the ID {name} is already used in the configuration", "choose another name: -n NAME", reason="id-in-use"
        )
    if known is not None and (resolve_address(known.address), known.port) != (resolve_address(address), port):
        raise failed(
            f"{name} is a remote node already, at {known.address}, port {known.port}",
            f"choose another name: -n NAME; or remove that node first: cluster remove-remote {name}",
            reason="node-exists",
        )
    for other in remote_nodes(config.configuration):
        if (
            other.name != name
            and other.address
            and (resolve_address(other.address), other.port) == (resolve_address(address), port)
        ):
            raise failed(
                f"{address}, port {port}, is already used by remote node {other.name}",
                f"remove that node first: cluster remove-remote {other.name}; or use another host",
                reason="node-exists",
            )


def _address(name: str) -> str:
    """Resolve a host name. Raises HashellError."""
    found = resolve_address(name)
    if not found:
        raise failed(f"cannot resolve {name}", "specify its address: -i ADDRESS", reason="no-address")
    return found


# -- setup -------------------------------------------------------------------------------------------------------


def plan(running: LocalCluster, adding: RemoteCandidate) -> Plan:
    """Return the steps of `cluster add-remote`, without executing them.

    They copy credentials to the host, start its Pacemaker Remote daemon, and create the connection resource.
    """
    host, name, given = adding.host, adding.name, adding.credentials
    cib = configuration(running).root
    secrets = [secret for secret in required_secrets(cib) if can_run_remotely(cib, secret)]
    steps = plan_provisioning(cib, secrets, adding.members, host)
    if given.lacking:
        (path,) = given.files
        what = f"{'make a key for remote nodes and ' if given.new else ''}write {path}"
        if any(member.name in given.former for member in given.lacking):
            what = f"replace the differing, unused key {path}"
        steps.append(
            Step(f"{what} on {', '.join(one.name for one in given.lacking)}", partial(_install_member_keys, given),
                 partial(_remove_member_keys, given))
        )  # fmt: skip
    if not adding.is_provisioned:
        what = "certificate" if given.certificates else "key"
        steps.append(
            Step(
                f"give {host.name} the {what}, and start {adding.found.service} there, now and at each boot",
                partial(_provision_host, adding),
                partial(_restore_host, adding),
            )
        )
    if not adding.known:
        statement = connection_resource.statement(name, adding.address, adding.port)
        running.review(statement)
        steps.append(
            Step(
                f"define the resource {name} (ocf:pacemaker:remote), which connects the cluster to it",
                lambda _: running.configure(statement),
                lambda: connection_resource.roll_back(running, name),
            )
        )
    else:
        steps.append(Step(f"retry the connection to {name}", partial(_retry_connection, running, name)))
    steps.append(Step("", partial(_wait_and_report, running, adding)))
    title = f"{host.name} ({adding.address}) becomes remote node {name}:"
    return Plan([], [*steps, Step(adding.fenced.text, lambda _: None)], title)


def _install_member_keys(given: Credentials, _tell: ProgressCallback) -> None:
    for member in given.lacking:
        credentials.install_files(member, given.files)


def _remove_member_keys(given: Credentials) -> None:
    for member in given.lacking:
        credentials.restore_files(member, dict.fromkeys(given.files, given.former.get(member.name)))


def _provision_host(adding: RemoteCandidate, progress: ProgressCallback) -> None:
    host, found = adding.host, adding.found
    credentials.install_files(host, adding.credentials.files_of(found))
    if adding.settings != found.settings:
        host.write(remote_host.locate_settings(host), encode_text(adding.settings.text))
    if open_firewall(host):
        note(progress, f"{host.name}: the cluster's ports are open in firewalld")
    remote_host.start(host, found)
    if not any(is_port_open(adding.address, int(adding.port)) for _ in attempts(_PORT_SECONDS, _POLL_SECONDS)):
        raise failed(
            f"cannot connect to {adding.address}, port {adding.port}",
            f"on {host.name}: journalctl -u {found.service}; a firewall may be blocking the port",
            reason="host-unreachable",
        )


def _restore_host(adding: RemoteCandidate) -> None:
    """Roll back `cluster add-remote` on a host by restoring its credentials, settings and service state."""
    credentials.restore_files(adding.host, adding.files)
    if adding.settings != adding.found.settings:
        adding.host.write(remote_host.locate_settings(adding.host), encode_text(adding.found.settings.text))
    remote_host.restore_service(adding.host, adding.found)


def _retry_connection(running: LocalCluster, name: str, _tell: ProgressCallback) -> None:
    running.ask(lambda cluster: cluster.cleanup(name))


def _wait_and_report(running: LocalCluster, adding: RemoteCandidate, progress: ProgressCallback) -> None:
    connection_resource.wait_online(running, adding.name)
    note(progress, f"remote node {adding.name} is online")
    if not adding.fenced.sure:
        warn(progress, adding.fenced.text, adding.fenced.remedy)
