"""The commands of docs/recipes/haproxy.md with Debian's HAProxy, and the faults that move its address."""

from __future__ import annotations

import threading
from collections.abc import Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

import pytest

from hashell.model.events import EventId
from tests.docs.walkthroughs import Walkthrough
from tests.lab.databases.cluster import Cluster
from tests.lab.harness import admin
from tests.lab.harness.packaged import build_image
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.stalls import EventLog
from tests.lab.harness.website import run

VIRTUAL_IP, GATEWAY, BACKENDS = "192.0.2.101", "192.0.2.253", ("192.0.2.21", "192.0.2.22")
#: The host outside the cluster that is the gateway, both backend servers and the client.
OUTSIDE = Host(9)
PAGE = "from a backend\n"
#: In milliseconds. Only the power loss may change the membership, also on a busy machine.
TOKEN = 10_000

pytestmark = pytest.mark.timeout(1200)


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[Cluster]:
    with Cluster.start(3, build_image("haproxy", ("hashell", "hashelld")), TOKEN) as started:
        admin.switch_on(OUTSIDE)
        for address in (GATEWAY, *BACKENDS):
            OUTSIDE.run("ip", "address", "add", f"{address}/24", "dev", "eth0", check=True)
        OUTSIDE.write("/var/www/html/index.html", PAGE)
        OUTSIDE.start_unit("nginx")
        started.run_steps(Walkthrough.HAPROXY.read_section("Setup"))
        yield started


def is_served() -> bool:
    return OUTSIDE.run("curl", "-sf", "-m", "10", f"http://{VIRTUAL_IP}/").stdout == PAGE


def wait_for_holder(cluster: Cluster, *excluded: Host) -> Host:
    """Wait until exactly one node, which is not excluded, has the virtual IP and serves the page. Return that node."""

    def find_holder() -> Host | None:
        holders = cluster.list_holders(VIRTUAL_IP)
        return holders[0] if len(holders) == 1 and holders[0] not in excluded and is_served() else None

    return wait_for("the page at the virtual IP", find_holder, 240, 1)


def wait_until_ready(cluster: Cluster) -> Host:
    """Wait until the cluster is idle and every node reaches the gateway, and return the node with the virtual IP."""
    holder = wait_for_holder(cluster)

    def count_connected() -> int:
        return " ".join(run(holder, "status", "-A").split()).count("pingd : 1000")

    wait_for("pingd on every node", lambda: count_connected() == len(cluster.hosts), 240, 2)
    run(holder, "cluster", "wait_for_startup", "120")
    return wait_for_holder(cluster)


@contextmanager
def block_gateway(*hosts: Host) -> Iterator[None]:
    """Send the hosts' packets for the gateway to a hardware address that no host has."""
    entry = (GATEWAY, "lladdr", "02:00:00:00:00:01", "dev", "eth0")
    for host in hosts:
        host.run("ip", "neighbour", "replace", *entry, "nud", "permanent", check=True)
    try:
        yield
    finally:
        for host in hosts:
            host.run("ip", "neighbour", "delete", *entry, check=True)


@contextmanager
def expect_no_outage() -> Iterator[None]:
    """Request the page twice a second during the block, and check that every request succeeds."""
    ended = threading.Event()

    def poll() -> list[bool]:
        results = [is_served()]
        while not ended.wait(0.5):
            results.append(is_served())
        return results

    with ThreadPoolExecutor(1) as pool:
        polling = pool.submit(poll)
        try:
            yield
        finally:
            ended.set()
    results = polling.result()
    assert all(results), f"{results.count(False)} of {len(results)} requests failed"


def test_healthy_cluster_raises_no_alarm(cluster: Cluster) -> None:
    wait_until_ready(cluster)
    cluster.check_no_alarm()


def test_switchover_moves_the_address(cluster: Cluster) -> None:
    holder = wait_until_ready(cluster)
    target = cluster.list_others(holder)[0]
    cluster.run_steps(Walkthrough.HAPROXY.read_section("Planned switchover"), holder, target)
    assert wait_for_holder(cluster) == target


def test_address_leaves_a_node_that_lost_the_gateway(cluster: Cluster) -> None:
    holder = wait_until_ready(cluster)
    with block_gateway(holder):
        successor = wait_for_holder(cluster, holder)
    with expect_no_outage():
        assert wait_until_ready(cluster) == successor


def test_address_stops_while_no_node_reaches_the_gateway(cluster: Cluster) -> None:
    wait_until_ready(cluster)
    with block_gateway(*cluster.hosts):
        wait_for("no virtual IP", lambda: not cluster.list_holders(VIRTUAL_IP), step=1)
        first = cluster.hosts[0]
        wait_for("an alarm", lambda: first.run("hashell", "cluster", "health", timeout=180).returncode == 1, step=2)
    wait_until_ready(cluster)


def test_maintenance_restart_keeps_the_address(cluster: Cluster) -> None:
    holder, events = wait_until_ready(cluster), EventLog(cluster.hosts)
    with expect_no_outage():
        cluster.run_steps(Walkthrough.HAPROXY.read_section("Restarting in maintenance mode"))
        assert wait_until_ready(cluster) == holder
    results = events.find(EventId.OPERATION_RESULT, holder)
    assert {event["action"] for event in results if event["resource"] == "lb-ip"} == {"monitor"}
    cluster.check_no_alarm()


def test_reboot_hands_the_address_over(cluster: Cluster) -> None:
    holder = wait_until_ready(cluster)
    cluster.reboot(holder)
    successor = wait_until_ready(cluster)
    assert successor != holder and not cluster.list_fenced()
    assert "Failed Resource Actions" not in run(successor, "status")


def test_address_fails_over_after_a_power_loss_and_stays(cluster: Cluster) -> None:
    victim = wait_until_ready(cluster)
    victim.kill()
    successor = wait_for_holder(cluster, victim)
    with expect_no_outage():
        wait_for("fencing", cluster.list_fenced)
        assert wait_until_ready(cluster) == successor
    assert cluster.list_fenced() == [victim.name]
    cluster.check_no_alarm()
