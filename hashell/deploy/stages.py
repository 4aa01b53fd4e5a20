"""Plans for individual `cluster init` and `cluster join` stages: ssh, first start, admin IP and firewall."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from functools import partial

from hashell.client.diagnostics import failed
from hashell.client.hosts import Host, other_host, own_cluster, this_host, this_machine
from hashell.deploy import creating
from hashell.deploy.events import Tell, mark_changed, note
from hashell.deploy.machines import sshkeys
from hashell.deploy.machines.addresses import check_free
from hashell.deploy.machines.unit import is_firewall_open, open_firewall
from hashell.deploy.node import runs
from hashell.deploy.options import Options
from hashell.deploy.plan import Plan, Step, remark
from hashell.deploy.ring.conffile import cluster_of
from hashell.deploy.running import Running, configuration
from hashell.settings import NodeSettings


def ssh_of_new(options: Options) -> Plan:
    """Return the plan that sets up passwordless ssh between the hosts of a new cluster."""
    hosts = list(map(other_host, options.hosts))
    return _ssh(options, hosts, lambda: [host.name for host in hosts], own_keys=True)


def ssh_of_joining(options: Options, *, own_keys: bool) -> Plan:
    """Return the plan that sets up passwordless ssh between this host and the cluster it will join."""
    contact = other_host(options.contact)

    def nodes() -> list[str]:
        text = cluster_of(contact)
        # If the contact has no cluster yet, use only the contact.
        return [name for name in text.names() if name != this_machine()] if text is not None else [contact.name]

    return _ssh(options, [contact], nodes, own_keys=own_keys)


def _ssh(options: Options, hosts: Sequence[Host], names: Callable[[], Sequence[str]], *, own_keys: bool) -> Plan:
    """Return an ssh setup plan. `names` lists all other hosts and is called once `hosts` are reachable."""

    def exchange(tell: Tell) -> None:
        sshkeys.exchange(tell, [this_machine(), *names()], hosts[0], hosts)

    keys = Step(
        "create a local ssh key for root", lambda tell: sshkeys.own_keys(tell, agent=options.agent), idempotent=True
    )
    ways = [
        Step(
            f"set up passwordless ssh to {host.name}",
            partial(_open_way, host, terminal=options.terminal),
            idempotent=True,
        )
        for host in hosts
    ]
    between = Step("exchange root's ssh keys between all hosts", exchange, idempotent=True)
    return Plan([], [*([keys] if own_keys else []), *ways, *([between] if hosts else [])])


def _open_way(host: Host, tell: Tell, *, terminal: bool) -> None:
    sshkeys.ensure_login(tell, host, terminal=terminal)


def first_start(running: Running, options: Options) -> Plan:
    """Return the plan that starts the local node for the first time. Raises HashellError if it is not configured."""
    settings = NodeSettings()
    own = own_cluster(settings)
    if own is None:
        raise failed(
            f"{settings.corosync_conf} does not define a cluster yet",
            "cluster init corosync writes it; `cluster init` does everything that is needed",
            reason="not-in-cluster",
        )
    if runs(settings):
        return Plan([], [remark(f"cluster {own.cluster} is already running on this host")])
    return Plan([], [Step("start the cluster here", partial(creating.first_start, running, options))])


def address(running: Running, options: Options) -> Plan:
    """Return the plan that adds the administration virtual IP, `admin-ip`. Raises HashellError."""
    if configuration(running).find("admin-ip") is not None:
        raise failed(
            "the cluster already has an administration IP (resource admin-ip)",
            f"to change it: resource param admin-ip set ip {options.admin}",
            reason="already-configured",
        )
    own = own_cluster(NodeSettings())
    links = own.links().values() if own is not None else []
    check_free(options.admin, {name: address for of_link in links for name, address in of_link.items()})
    statement = creating.admin_address(options.admin)
    return Plan(
        [],
        [
            Step("define the resource admin-ip", lambda _: running.configure(statement)),
            remark(f"the cluster has the address {options.admin}: resource admin-ip"),
        ],
    )


def firewall() -> Plan:
    """Return the plan that opens the cluster's ports in firewalld, if it is running."""

    def do(tell: Tell) -> None:
        was_open = is_firewall_open(this_host())
        opened = open_firewall(this_host())
        if opened and not was_open:
            mark_changed(tell)
        note(tell, "the cluster's ports are open in firewalld" if opened else "firewalld is not running: nothing to do")

    return Plan([], [Step("open the cluster's ports in firewalld", do, idempotent=True)])
