"""Adding and removing a cluster's quorum device."""

from __future__ import annotations

import shlex
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress

from hashell.client.diagnostics import failed
from hashell.client.host import Host, last_line, local_or_first, parse_ssh_host
from hashell.deploy.corosync import certificates, conf_updates
from hashell.deploy.corosync.conf_validation import hosts_in_conf, validate_conf
from hashell.deploy.corosync.stale_start import add_option, list_trusting_replicas, report_setting
from hashell.deploy.corosync.token_timeout import plan_short_token_warning
from hashell.deploy.host_setup.addresses import is_port_open
from hashell.deploy.host_setup.packages import format_install_on
from hashell.deploy.interrupts import uninterrupted
from hashell.deploy.local_cluster import LocalCluster
from hashell.deploy.node_control import control_nodes
from hashell.deploy.nodelist_lock import lock_node_list
from hashell.deploy.polling import attempts
from hashell.deploy.progress_events import ProgressCallback, note
from hashell.deploy.secrets.provisioning import fetch_cib
from hashell.deploy.setup_plan import Plan, Step, execute_plan
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.stack.corosyncconf.editor import CorosyncEditor
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_SERVICE = "corosync-qnetd"
_PORT = "5403"
_SERVER_SECONDS = 10.0
_POLL_SECONDS = 0.25


def add(
    progress: ProgressCallback,
    running: LocalCluster,
    hosts: Sequence[Host],
    net: Mapping[str, str],
    heuristics: Mapping[str, str],
) -> ExitCode:
    """Add a quorum device to the cluster, with certificates signed by its server unless TLS is off.

    The same restart applies wait_for_all, if a replicated resource needs that.
    """
    protected: list[str] = []

    def work(text: CorosyncEditor) -> None:
        before, replicas = str(text), _list_replicas(running, hosts)
        text.add_device(strip_login(net), heuristics)
        if add_option(before, text, replicas):
            protected.extend(replicas)

    with lock_node_list(progress, _require_real_hosts(hosts)):
        hosts = hosts_in_conf(local_or_first(hosts).conf(), hosts)  # others may have joined meanwhile
        execute_plan(plan(running, hosts, work, net), progress)
    if protected:
        report_setting(protected, progress)
    return _restart_if_idle(progress, running, hosts, f"the quorum device at {strip_login(net)['host']} is configured")


def _list_replicas(running: LocalCluster, hosts: Sequence[Host]) -> list[str]:
    """Return the replicas that could start outdated. If this node is stopped or a voter, ask every host."""
    with suppress(HashellError):
        return list_trusting_replicas(running.ask(lambda cluster: cluster.cib()))
    found = set()
    for host in hosts:
        with suppress(HashellError):  # it has no CIB; `plan` refuses an unreachable one
            found.update(list_trusting_replicas(fetch_cib(host)))
    return sorted(found)


def strip_login(net: Mapping[str, str]) -> dict[str, str]:
    """Return the quorum device settings with any `USER@` removed from the host, as corosync.conf requires."""
    return {**net, "host": parse_ssh_host(net["host"]).name}


def remove(progress: ProgressCallback, running: LocalCluster, hosts: Sequence[Host]) -> ExitCode:
    with lock_node_list(progress, _require_real_hosts(hosts)):
        hosts = hosts_in_conf(local_or_first(hosts).conf(), hosts)
        execute_plan(plan(running, hosts, CorosyncEditor.remove_device), progress)
    return _restart_if_idle(progress, running, hosts, "the quorum device is removed")


def _require_real_hosts(hosts: Sequence[Host]) -> Sequence[Host]:
    if hosts[0].settings.embedded:
        raise failed(
            "an embedded cluster cannot have a quorum device",
            "create a cluster of real hosts: cluster init",
            reason="unsupported-on-embedded",
        )
    return hosts


def plan(
    running: LocalCluster,
    hosts: Sequence[Host],
    work: Callable[[CorosyncEditor], None],
    net: Mapping[str, str] | None = None,
) -> Plan:
    """Return the steps that add or remove the quorum device in every node's corosync.conf.

    The callback `work` edits the file's text. When a device is added, `net` holds its settings, and a step to set up
    the quorum server comes first. Raises HashellError.
    """
    before = local_or_first(hosts).conf()
    text = CorosyncEditor(before)
    work(text)
    new = validate_conf(str(text), bundled=True)
    running.confirm_conf(new, before)
    for host in hosts:
        host.run("true")
    certified = [] if net is None else [server_setup_step(hosts, net, text.cluster)]
    steps = [*certified, conf_updates.write_step(new, local_or_first(hosts), hosts)]
    return Plan(hosts, steps, endings=plan_short_token_warning(before, new))


def _restart_if_idle(progress: ProgressCallback, running: LocalCluster, hosts: Sequence[Host], done: str) -> ExitCode:
    """Apply a quorum device change by restarting the cluster, provided that no resources are running.

    Otherwise advise the user to restart it. `done` describes the change for the progress message.
    """
    names = ", ".join(h.name for h in hosts)
    if not running.is_idle():
        note(progress, f"{done} on {names}; `cluster restart --all` applies the change")
        return ExitCode.OK
    note(progress, f"{done} on {names}; no resources are running, so restarting the cluster now to apply the change")
    with uninterrupted():
        conf_updates.check_files(progress, hosts)
        control_nodes(progress, "restart", hosts)
    return running.settle()


def require_device(hosts: Sequence[Host]) -> CorosyncText:
    """Return the local corosync.conf. Raises HashellError if it has no quorum device."""
    text = CorosyncText(local_or_first(hosts).conf())
    if not text.get("quorum.device.model"):
        raise failed(
            "there is no quorum device",
            "cluster init qdevice --qnetd-hostname HOST adds one",
            reason="no-quorum-device",
        )
    return text


def server_status(hosts: Sequence[Host]) -> str:
    """Return the quorum server's status report for this cluster. Raises HashellError."""
    text = require_device(hosts)
    server = parse_ssh_host(text.value("quorum.device.net.host"))
    result = server.run(f"corosync-qnetd-tool -lv -c {shlex.quote(text.cluster)}")
    if result.returncode:
        raise failed(
            f"{server.name}: {last_line(result.stderr)}",
            f"check on that host: systemctl status {_SERVICE}",
            reason="service-start-failed",
        )
    return result.stdout.decode("utf-8", "replace").rstrip("\n")


def server_setup_step(hosts: Sequence[Host], net: Mapping[str, str], cluster: str) -> Step:
    """Build the setup plan step that starts corosync-qnetd on the quorum server.

    Unless TLS is off, the step also has the server sign a certificate, and copies that certificate to `hosts`.
    """
    server = parse_ssh_host(net["host"], hosts[0].settings)

    def do(progress: ProgressCallback) -> None:
        _ensure_server_running(progress, server, int(net.get("port", _PORT)))
        if net["tls"] != "off":
            certificates.distribute(hosts, certificates.issue(server, cluster))

    return Step(f"start {_SERVICE} on {server.name} if it does not run, and have it sign a certificate", do)


def _ensure_server_running(progress: ProgressCallback, server: Host, port: int) -> None:
    """Start corosync-qnetd on the quorum server, unless it is already running. Raises HashellError.

    Without that daemon, adding a quorum device would raise the cluster's expected votes without providing a vote.
    """
    if is_port_open(server.name, port):
        return
    result = server.run(f"systemctl enable --now {_SERVICE}")
    seconds = 0 if result.returncode else _SERVER_SECONDS
    if not any(is_port_open(server.name, port) for _ in attempts(seconds, _POLL_SECONDS)):
        reason = f": {last_line(result.stderr)}" if result.returncode else f": cannot connect to port {port}"
        raise failed(
            f"{_SERVICE} is not running on {server.name}{reason}",
            f"on that host: {format_install_on(server, _SERVICE)}; systemctl enable --now {_SERVICE}",
            reason="service-not-running",
        )
    note(progress, f"{server.name}: {_SERVICE} is started and enabled at boot")
