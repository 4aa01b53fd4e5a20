"""Waiting clients get an error when their virtual IP moves, and keep their connections when it stays."""

from __future__ import annotations

import os
import re
import signal
import time
from collections.abc import Iterator, Sequence

import pytest

from hashell.health.results import Check
from tests.lab.harness import pausing, stalls
from tests.lab.harness.health import read_checks
from tests.lab.harness.peerlab import NET, Host, wait_for
from tests.lab.harness.waiting_clients import (
    CLIENT_HOST,
    NET6,
    PORT,
    QUEUE_PORT,
    SHARED_SECONDS,
    Wait,
    WaitingClients,
    add_ipv6,
    run_in_network,
    start_server,
)
from tests.lab.harness.web_service import ADDRESS, NOW_AND_THEN, Ring, WebServiceLab, drop_out

pytestmark = pytest.mark.programs({"nft": "nftables"})

IPV6, BY_AGENT = f"{NET6}100", f"{NET}.101"
RELEASED = (ADDRESS, IPV6, BY_AGENT)
# The fast path leaves `flush_routes` to the agent.
SERVICE = f"""primitive ip6 ocf:heartbeat:IPaddr2 params ip={IPV6} cidr_netmask=64 nic=eth0
primitive by-agent ocf:heartbeat:IPaddr2 params ip={BY_AGENT} cidr_netmask=24 nic=eth0 flush_routes=true
group g ip by-agent ip6
clone webs web
"""
FIREWALL = """table inet lab { chain input { type filter hook input priority 0
    meta l4proto tcp ct state invalid drop
}
}
"""
LOOSE = "net.netfilter.nf_conntrack_tcp_loose"
RELEASE_SECONDS = 2.0
#: The age from which the manual promises a connection's reset after a node loss.
PROMISED_SECONDS = 2.0
#: Covers the first tickles of both kinds.
QUIET_SECONDS = 2.0


class Site:
    """A cluster with the silent server on every host."""

    def __init__(self, lab: WebServiceLab, clients: WaitingClients) -> None:
        self.lab, self.clients = lab, clients

    def prepare(self) -> None:
        self.lab.restore()
        for host in self.lab.hosts:
            add_ipv6(host)
            start_server(host)
        stalls.forget_stalls(self.lab.alive())
        self.lab.wait_idle()

    def connect(self) -> dict[str, list[Wait]]:
        return {address: [self.clients.connect(address, port) for port in (PORT, QUEUE_PORT)] for address in RELEASED}

    def connect_from(self, hosts: Sequence[Host]) -> dict[str, list[Wait]]:
        return {address: [self.clients.connect(address, source=host) for host in hosts] for address in RELEASED}

    def find_standby(self) -> Host:
        return next(host for host in self.lab.nodes if host is not self.lab.active())

    def move(self, host: Host) -> None:
        host.run("crm_resource", "--move", "-r", "g", "-N", host.name, check=True)
        wait_for(f"the last address on {host.name}", lambda: IPV6 in run_in_network(host, "ip", "address"), 60)
        self.lab.wait_idle()
        host.run("crm_resource", "--clear", "-r", "g", check=True)

    def assert_released(self, waits: dict[str, list[Wait]]) -> None:
        everyone = [(address, wait) for address, each in waits.items() for wait in each]
        wait_for("an error for every client", lambda: all(wait.ended for _, wait in everyone), 30)
        # The kernel reports an IPv6 address late, so count from the group's previous member.
        starts = self.clients.starts | {IPV6: self.clients.starts.get(BY_AGENT)}
        delays = [(address, round(wait.ended - starts[address], 2)) for address, wait in everyone]
        print(delays)
        assert all(delay <= RELEASE_SECONDS for _, delay in delays), delays

    def assert_kept(self, waits: dict[str, list[Wait]]) -> None:
        time.sleep(QUIET_SECONDS)
        assert not any(wait.ended for each in waits.values() for wait in each), waits
        for address, each in waits.items():
            assert count_sockets(self.lab.active(), address) == len(each)


def count_sockets(host: Host, address: str) -> int:
    """Return how many connections to the silent server a host has on an address."""
    lines = run_in_network(host, "ss", "-Htn", "state", "established").splitlines()
    return sum(bool(re.search(rf"{address}\]?:({PORT}|{QUEUE_PORT}) ", line)) for line in lines)


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[WebServiceLab]:
    with WebServiceLab.up(Ring("knet", 300), SERVICE, visits=NOW_AND_THEN) as started:
        add_ipv6(CLIENT_HOST)
        yield started


@pytest.fixture
def site(cluster: WebServiceLab) -> Iterator[Site]:
    with WaitingClients(cluster.hosts) as clients:
        site = Site(cluster, clients)
        site.prepare()
        yield site


def test_restart_in_place_and_dropout_keep_the_connections(site: Site) -> None:
    waits, holder = site.connect(), site.lab.active()
    time.sleep(SHARED_SECONDS)
    holder.run("hashell", "configure", "location", "stay", "g", "inf:", holder.name, check=True)
    holder.run("hashell", "-y", "resource", "restart", "g", check=True)
    site.lab.wait_idle()
    holder.run("hashell", "configure", "delete", "stay", check=True)
    assert site.clients.starts.keys() >= set(RELEASED)
    site.assert_kept(waits)
    drop_out(site.lab.hosts, 2)
    site.lab.restore()
    site.assert_kept(waits)


def test_move_releases_new_connections_and_clears_the_old_node(site: Site) -> None:
    old, waits = site.lab.active(), site.connect()
    site.move(site.find_standby())
    site.assert_released(waits)
    assert [count_sockets(old, address) for address in RELEASED] == [0, 0, 0]


def test_move_releases_the_clients_on_the_old_the_new_and_a_third_node(site: Site) -> None:
    """A database's standbys connect to the virtual IP, and one of them takes it over."""
    waits = site.connect_from(site.lab.hosts)
    site.move(site.find_standby())
    site.assert_released(waits)


def test_shutdown_of_the_holder_releases_new_connections(site: Site) -> None:
    old, waits = site.lab.active(), site.connect()
    os.kill(pausing.daemon(old, pausing.SUPERVISOR), signal.SIGTERM)
    try:
        site.assert_released(waits)
    finally:
        old.kill()


def test_power_loss_releases_the_clients_outside_and_on_the_other_nodes(site: Site) -> None:
    waits = site.connect_from([CLIENT_HOST, *(host for host in site.lab.hosts if host is not site.lab.active())])
    time.sleep(SHARED_SECONDS)
    site.lab.lose(site.lab.active())
    site.assert_released(waits)


def test_client_in_retransmission_backoff_is_released_when_the_address_starts(site: Site) -> None:
    wait, old, new = site.clients.connect(ADDRESS), site.lab.active(), site.find_standby()
    old.run("hashell", "-y", "--wait", "resource", "stop", "g", check=True)
    wait.connection.send(b"request")

    def has_backed_off() -> bool:
        timers = run_in_network(CLIENT_HOST, "ss", "-Htni", f"dport = {PORT}")
        return any(int(timeout) > 5000 for timeout in re.findall(r"\brto:(\d+)", timers))

    wait_for("a retransmission timeout above 5 s", has_backed_off, 30)
    new.run("crm_resource", "--move", "-r", "g", "-N", new.name, check=True)
    new.run("hashell", "-y", "--wait", "resource", "start", "g", check=True)
    new.run("crm_resource", "--clear", "-r", "g", check=True)
    site.assert_released({ADDRESS: [wait]})


def test_address_of_a_stalled_node_moves_and_returns_to_a_client_that_keeps_its_port(site: Site) -> None:
    first, stalled = site.clients.connect(ADDRESS, source_port=700), site.lab.active()
    time.sleep(SHARED_SECONDS)
    with stalls.freeze(stalled):
        site.assert_released({ADDRESS: [first]})
    site.lab.restore()
    second = site.clients.connect(ADDRESS, source_port=700)
    assert second.host != stalled.name and not count_sockets(stalled, ADDRESS)
    site.move(stalled)
    site.assert_released({ADDRESS: [second]})
    third = site.clients.connect(ADDRESS, source_port=700)
    site.assert_kept({ADDRESS: [third]})


def test_stateful_firewalls_on_the_client_and_the_nodes_let_the_release_pass(site: Site) -> None:
    hosts = [CLIENT_HOST, *site.lab.hosts]
    for host in hosts:
        run_in_network(host, "nft", "-f", "-", text=FIREWALL)
    try:
        waits = site.connect()
        site.move(site.find_standby())
        site.assert_released(waits)
    finally:
        for host in hosts:
            run_in_network(host, "nft", "delete", "table", "inet", "lab")


def test_health_names_strict_connection_tracking_and_its_remedy_restores_the_release(site: Site) -> None:
    strict = site.find_standby()

    def read_notes() -> list[Check]:
        return read_checks(strict, "client-release", options=("--local", "--no-devices", "--no-agents"))

    run_in_network(strict, "nft", "-f", "-", text=FIREWALL)
    try:
        assert not read_notes()
        run_in_network(strict, "sysctl", f"{LOOSE}=0")
        old, waits = site.lab.active(), site.connect()
        site.move(strict)
        time.sleep(QUIET_SECONDS)
        assert not any(wait.ended for each in waits.values() for wait in each)
        (note,) = read_notes()
        assert (note.state, note.node) == ("note", strict.name)
        run_in_network(strict, *re.findall(r"sysctl \S+=\d", note.advice)[0].split())
        assert not read_notes()
        site.move(old)
        waits = site.connect()
        site.move(strict)
        site.assert_released(waits)
    finally:
        run_in_network(strict, "sysctl", f"{LOOSE}=1")
        run_in_network(strict, "nft", "delete", "table", "inet", "lab")


def test_power_loss_releases_thousands_of_clients_that_have_just_connected(site: Site) -> None:
    waits = [site.clients.connect(ADDRESS) for _ in range(10_000)]
    time.sleep(PROMISED_SECONDS)
    site.lab.lose(site.lab.active())
    wait_for("an error for every client", lambda: all(wait.ended for wait in waits), 30)
    assert max(wait.ended for wait in waits) - site.clients.starts[ADDRESS] <= RELEASE_SECONDS


def test_restarted_daemons_get_the_lists_again(site: Site) -> None:
    waits = site.connect()
    for host in site.lab.hosts:
        os.kill(pausing.daemon(host, "hashelld-tickle"), signal.SIGKILL)
    time.sleep(SHARED_SECONDS)
    site.assert_kept(waits)
    site.lab.lose(site.lab.active())
    site.assert_released(waits)
