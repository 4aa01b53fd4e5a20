"""`cluster drill` on three hosts with Redfish fencing: a passing drill, and faults that `cluster health` cannot see."""

from __future__ import annotations

import re
from collections.abc import Iterator

import pytest

from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.website import CONTROLLER, Website, run

pytestmark = pytest.mark.timeout(900)

NODE1, NODE2, NODE3 = Host(1), Host(2), Host(3)
ADDRESS = "192.0.2.100"
TYPO = "/etc/nginx/conf.d/typo.conf"
DEVICES = "".join(
    f"primitive power-node{n} stonith:fence_redfish params ip={CONTROLLER.format(n)} username=lab password=secret "
    f"ssl_insecure=1 power_timeout=8 pcmk_reboot_retries=1 pcmk_host_list=node{n}\n"
    for n in (1, 2, 3)
)
SERVICE = f"""
primitive web-ip IPaddr2 params ip={ADDRESS} cidr_netmask=24 op monitor interval=30s
primitive web-server systemd:nginx op monitor interval=30s timeout=100s
group web web-ip web-server
location web-first web 200: node2
location web-second web 100: node3
property stonith-enabled=true
"""


@pytest.fixture(scope="module")
def cluster(lab: None) -> Iterator[Website]:
    with Website.up(3, fenced=True) as site:
        run(NODE1, "corosync", "set", "totem.token", "3000")
        run(NODE1, "corosync", "push")
        run(NODE1, "corosync", "reload")
        NODE1.write("/root/site.crm", DEVICES + SERVICE)
        run(NODE1, "-F", "configure", "load", "update", "/root/site.crm")
        yield site


@pytest.fixture
def site(cluster: Website) -> Website:
    cluster.settle()
    cluster.wait_served(ADDRESS, NODE2)
    return cluster


def drill(*words: str) -> tuple[int, str]:
    """Run the drill on node1, and assert that it passed its health checks and left no node in standby."""
    result = NODE1.run("sh", "-c", 'hashell cluster drill -y "$@" 2>&1', "sh", *words, timeout=600)
    print(result.stdout, flush=True)
    assert "Predicted moves" in result.stdout
    assert "standby" not in run(NODE1, "configure", "show")
    return result.returncode, result.stdout


def list_proved() -> list[str]:
    return re.findall(r"fencing of (\S+) was proved", run(NODE1, "cluster", "health", "--local", "--no-devices"))


def read_proofs() -> list[str]:
    return re.findall(r"hashell-fencing-proved=\S+", run(NODE1, "configure", "show"))


def test_drill_reboots_the_other_nodes_and_records_the_proof(site: Website) -> None:
    run(NODE1, "cluster", "disable", "node3")
    try:
        code, output = drill()
    finally:
        run(NODE1, "cluster", "enable", "node3")
    assert code == 0
    assert "web-ip, web-server to node3" in output and "the outage lasted" in output
    assert "web-ip, web-server on node1" in output and "cluster drill node1" in output
    orders = [[each.order for each in controller.orders()] for controller in site.controllers]
    assert orders == [[], ["ForceOff", "On"], ["ForceOff", "On"]]
    assert list_proved() == ["node2", "node3"]


def test_broken_service_on_the_idle_node_stops_the_drill(site: Website) -> None:
    NODE3.write(TYPO, "servre_tokens off;\n")
    try:
        code, output = drill("node2")
    finally:
        NODE3.run("rm", TYPO, check=True)
    assert code == 1 and re.search("start of web-server failed on node3", output)
    site.wait_served(ADDRESS, NODE2)


def test_read_only_fence_account_stops_the_drill(site: Website) -> None:
    proofs = read_proofs()
    site.controllers[2].moods[3].is_read_only = True
    try:
        code, output = drill("node3")
    finally:
        site.controllers[2].calm()
        NODE1.run("stonith_admin", "--history", "*", "--cleanup", "--broadcast")
    assert code == 1 and "node3 kept running" in output and "account" in output
    assert read_proofs() == proofs


def test_swapped_plugs_stop_the_drill(site: Website) -> None:
    proofs = read_proofs()
    for device, plug in ((2, 3), (3, 2)):
        words = ("resource", "param", f"power-node{device}", "set", "ip", CONTROLLER.format(plug))
        run(NODE1, "--accept-risk=same-fence-target", "-F", "-w", *words)  # halfway, both have one address
    wait_for("health to pass", lambda: NODE1.run("hashell", "cluster", "health", timeout=120).returncode == 0, 120)
    code, output = drill("node3")
    assert code == 1 and re.search("node3 kept running and node2 (rebooted|stopped answering)", output)
    assert read_proofs() == proofs
