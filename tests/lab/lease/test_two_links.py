"""With two links, the loss of either network costs the clients of the other one nothing."""

from __future__ import annotations

import statistics
from collections.abc import Iterator

import pytest

from hashell.stack.corosyncconf.timing import FAST_TOKEN_MS
from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.ring import SECOND_NET, connect_second_network
from tests.lab.harness.two_networks import Fault, TwoNetworkLab, stop_forwarding, switch_off, unplug_holder
from tests.lab.harness.waiting_clients import run_in_network
from tests.lab.harness.web_service import VISITOR_ADDRESS, WebServiceLab

pytestmark = pytest.mark.timeout(600)
LONGEST_GAP = 0.1
#: The rule in docs/operate/agents.md, with the client in place of the gateway.
_CONNECTIVITY = f"""primitive net ocf:pacemaker:ping params host_list={VISITOR_ADDRESS} \\
    op start timeout=60s op monitor interval=10s timeout=60s
clone everywhere net
location connected ip rule -inf: not_defined pingd or pingd lt 1
"""


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[TwoNetworkLab]:
    with TwoNetworkLab.start(FAST_TOKEN_MS) as started:
        yield started


@pytest.mark.parametrize("fault", [stop_forwarding, switch_off, unplug_holder])
def test_client_of_the_other_network_is_not_interrupted(cluster: TwoNetworkLab, fault: Fault) -> None:
    rings, holder = cluster.read_ring_ids(), cluster.active()
    outages = [cluster.interrupt(link, fault) for link in (0, 1) * 3]
    assert cluster.read_ring_ids() == rings and cluster.active() is holder and not cluster.power.asked
    for link in (0, 1):  # a busy host can delay the client in any one round
        assert statistics.median(max(each.down, each.back) for each in outages[link::2]) <= LONGEST_GAP, outages


def test_node_that_boots_without_the_address_of_one_link_joins(cluster: TwoNetworkLab) -> None:
    host = next(each for each in cluster.hosts if each is not cluster.active())
    host.kill()
    wait_for("the fencing", lambda: host.name in cluster.power.asked, 60)
    cluster.wait_idle()
    connect_second_network(host.number)
    run_in_network(host, "ip", "address", "flush", "dev", "eth1")
    WebServiceLab.boot(cluster, host)
    cluster.wait_online()
    assert not cluster.are_links_up()
    run_in_network(host, "ip", "address", "add", f"{SECOND_NET}.{host.number}/24", "dev", "eth1")
    wait_for("both links", cluster.are_links_up, 30)


def test_ping_resource_moves_the_address_from_a_node_without_its_cable(cluster: TwoNetworkLab) -> None:
    def have_connectivity() -> bool:
        return cluster.alive().run("attrd_updater", "-Q", "-A", "-n", "pingd").stdout.count('value="1"') == 3

    cluster.alive().write("/root/ping.crm", _CONNECTIVITY)
    cluster.alive().run("hashell", "-F", "configure", "load", "update", "/root/ping.crm", check=True)
    wait_for("the ping attribute on every node", have_connectivity, 90)
    cluster.wait_idle()
    cluster.wait_served()
    holder, rings = cluster.active(), cluster.read_ring_ids()
    unplug_holder(cluster, 0, True)
    try:
        wait_for("an answer from another node", lambda: cluster.active() is not holder, 90)
    finally:
        unplug_holder(cluster, 0, False)
    assert cluster.read_ring_ids() == rings
