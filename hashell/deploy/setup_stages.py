"""Plans for individual `cluster init` and `cluster join` stages: ssh, first start, admin IP and firewall."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from hashell.client.diagnostics import failed
from hashell.client.host import Host, local_hostname, parse_ssh_host, read_local_conf, this_host
from hashell.deploy import cluster_init
from hashell.deploy.corosync.conf_updates import read_cluster_conf
from hashell.deploy.host_setup import ssh_keys
from hashell.deploy.host_setup.addresses import check_address_free
from hashell.deploy.host_setup.system import is_firewall_open, open_firewall
from hashell.deploy.local_cluster import LocalCluster, configuration
from hashell.deploy.node_control import is_cluster_running
from hashell.deploy.progress_events import ProgressCallback, mark_changed, note
from hashell.deploy.setup_options import Options
from hashell.deploy.setup_plan import Plan, Step, note_step
from hashell.settings import NodeSettings


def plan_init_ssh(options: Options) -> Plan:
    """Return the plan that sets up passwordless ssh between the hosts of a new cluster."""
    hosts = list(map(parse_ssh_host, [*options.hosts, *options.voters]))
    return _plan_ssh(options, hosts, lambda _: [host.name for host in hosts], own_keys=True)


def plan_join_ssh(options: Options, *, own_keys: bool) -> Plan:
    """Return the plan that sets up passwordless ssh between this host and the cluster it will join."""

    def nodes(contact: Host) -> list[str]:
        text = read_cluster_conf(contact)
        # If the contact has no cluster yet, use only the contact.
        return [name for name in text.names() if name != local_hostname()] if text is not None else [contact.name]

    return _plan_ssh(options, [parse_ssh_host(options.contact)], nodes, own_keys=own_keys)


def _plan_ssh(
    options: Options, hosts: Sequence[Host], names: Callable[[Host], Sequence[str]], *, own_keys: bool
) -> Plan:
    """Return the plan that sets up passwordless ssh to the given hosts and exchanges root's keys.

    The `names` callback lists all other cluster hosts, and is called with the first host once the logins work.
    """
    reached: list[Host] = []

    def reach(host: Host, progress: ProgressCallback) -> None:
        reached.append(ssh_keys.reach(progress, host, terminal=options.terminal))

    def exchange(progress: ProgressCallback) -> None:
        adopted = ssh_keys.fetch_users(reached[0]) if options.contact else None
        users = adopted or ssh_keys.choose_users(reached)
        ssh_keys.exchange(progress, [local_hostname(), *names(reached[0])], reached[0], reached, users=users)

    keys = Step(
        "create a local ssh key for root",
        lambda progress: ssh_keys.ensure_local_key(progress, agent=options.agent),
        idempotent=True,
    )
    ways = [Step(f"set up passwordless ssh to {host.name}", partial(reach, host), idempotent=True) for host in hosts]
    between = Step("exchange root's ssh keys between all hosts", exchange, idempotent=True)
    return Plan([], [*([keys] if own_keys else []), *ways, *([between] if hosts else [])])


def plan_first_start(running: LocalCluster, options: Options) -> Plan:
    """Return the plan that starts the local node for the first time. Raises HashellError if it is not configured."""
    settings = NodeSettings()
    own = read_local_conf(settings)
    if own is None:
        raise failed(
            f"{settings.corosync_conf} does not define a cluster yet",
            "cluster init corosync writes it; `cluster init` does everything that is needed",
            reason="not-in-cluster",
        )
    if is_cluster_running(settings):
        return Plan([], [note_step(f"cluster {own.cluster} is already running on this host")])
    return Plan([], [Step("start the cluster here", partial(cluster_init.first_start, running, options))])


def plan_admin_ip(running: LocalCluster, options: Options) -> Plan:
    """Return the plan that adds the administration virtual IP, `admin-ip`. Raises HashellError."""
    if configuration(running).find("admin-ip") is not None:
        raise failed(
            "the cluster already has an administration IP (resource admin-ip)",
            f"to change it: resource param admin-ip set ip {options.admin}",
            reason="already-configured",
        )
    own = read_local_conf(NodeSettings())
    links = own.links().values() if own is not None else []
    check_address_free(options.admin, {name: address for of_link in links for name, address in of_link.items()})
    statement = cluster_init.admin_ip_statement(options.admin)
    running.review(statement)
    return Plan(
        [],
        [
            Step("define the resource admin-ip", lambda _: running.configure(statement)),
            note_step(f"the cluster has the address {options.admin}: resource admin-ip"),
        ],
    )


def plan_firewall() -> Plan:
    """Return the plan that opens the cluster's ports in firewalld, if it is running."""

    def do(progress: ProgressCallback) -> None:
        was_open = is_firewall_open(this_host())
        opened = open_firewall(this_host())
        if opened and not was_open:
            mark_changed(progress)
        note(
            progress,
            "the cluster's ports are open in firewalld" if opened else "firewalld is not running: nothing to do",
        )

    return Plan([], [Step("open the cluster's ports in firewalld", do, idempotent=True)])
