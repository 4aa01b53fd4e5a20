"""A cluster with a quorum device served by corosync-qnetd, and a second node that joins it."""

from __future__ import annotations

import pytest

from tests.lab.deploy.commands import CONF, online, secured, shell, votes
from tests.lab.harness import admin
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.harness.ring import NET

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    """Return node1 and node2 without a cluster, and node3 with the quorum server."""
    made = admin.boot(3)
    command = "mkdir -p /run/corosync-qnetd; setsid corosync-qnetd -f -s req >/root/qnetd.out 2>&1 </dev/null &"
    made[2].run("sh", "-c", command, check=True)
    wait_for("the quorum server", lambda: made[2].run("corosync-qnetd-tool", "-s").returncode == 0, 30)
    return made


def heuristics(server: Host) -> str:
    """Return node1's heuristics result as the server knows it."""
    shown = server.run("corosync-qnetd-tool", "-l", "-v").stdout
    return shown.partition("Node ID 1:")[2].partition("Heuristics:")[2].strip().partition(" ")[0]


def test_the_first_node_gets_a_quorum_device(hosts: list[Host]) -> None:
    """The server learns the heuristics result at once, and whenever it changes."""
    one, _, server = hosts
    one.write("/root/well", "")
    shell(
        one,
        "cluster",
        "init",
        "-y",
        "-n",
        "berlin",
        "-i",
        f"{NET}.1",
        "--qnetd-hostname",
        server.name,
        "--qdevice-heuristics",
        "/usr/bin/test -f /root/well;/bin/true",
        "--qdevice-heuristics-mode",
        "on",
    )
    wait_for("the vote of the device", lambda: votes(one).get("Total votes") == "2", 90)
    assert votes(one)["Expected votes"] == "2" and votes(one)["Quorate"] == "Yes"
    assert "votes here: yes" in shell(one, "corosync", "status", "qdevice")
    assert 'Cluster "berlin"' in shell(one, "corosync", "status", "qnetd")
    wait_for("passed heuristics", lambda: heuristics(server) == "Pass", 60)
    one.run("rm", "/root/well", check=True)
    wait_for("failed heuristics", lambda: heuristics(server) == "Fail", 90)


def test_a_cluster_gets_a_quorum_device(hosts: list[Host]) -> None:
    one, two, server = hosts
    device = ("--qnetd-hostname", server.name)
    shell(one, "cluster", "remove", "--qdevice", "-y")
    shell(two, "cluster", "join", "-y", "-c", "node1")
    assert "restarting the cluster" in shell(two, "cluster", "init", "qdevice", *device)
    assert one.read(CONF) == two.read(CONF) and "two_node" not in two.read(CONF)
    assert "already" in shell(two, "cluster", "init", "qdevice", *device, code=1)
    online(two, "node1", "node2")
    wait_for("the vote of the device", lambda: votes(two).get("Total votes") == "3", 90)
    assert votes(two)["Expected votes"] == "3"
    assert 'Cluster "berlin"' in server.run("corosync-qnetd-tool", "-l").stdout
    assert secured(server) == 2


def test_device_vote_keeps_quorum_when_a_node_stops(hosts: list[Host]) -> None:
    one, two, _ = hosts
    shell(one, "cluster", "stop")
    wait_for("quorum by the device", lambda: votes(two).get("Total votes") == "2", 90)
    assert votes(two)["Quorate"] == "Yes"
    shell(one, "cluster", "start")
    online(two, "node1", "node2")


def test_removing_the_device_restores_two_node(hosts: list[Host]) -> None:
    one, two, server = hosts
    shell(one, "cluster", "remove", "--qdevice")
    online(two, "node1", "node2")
    assert "two_node: 1" in two.read(CONF)
    wait_for("no client", lambda: "berlin" not in server.run("corosync-qnetd-tool", "-l").stdout, 60)
    shell(one, "cluster", "remove", "-y", "node2")
    online(one, "node1")


def test_a_cluster_of_two_is_made_from_one_machine(hosts: list[Host]) -> None:
    """The command uses -N and configures the device from the start."""
    one, two, server = hosts
    shell(one, "-F", "cluster", "remove", "node1")
    shell(one, "cluster", "init", "-y", "-n", "bonn", "-i", f"{NET}.1", "-N", "node2", "--qnetd-hostname", server.name)
    online(two, "node1", "node2")
    wait_for("the vote of the device", lambda: votes(two).get("Total votes") == "3", 90)
    assert secured(server) == 2
    shell(two, "cluster", "remove", "--qdevice")
    one.run("mv", "/etc/corosync/qnetd", "/root/", check=True)
    refused = shell(two, "cluster", "init", "qdevice", "--qnetd-hostname", "node1", code=1)
    assert "corosync-qnetd is not running on node1" in refused
