"""Two servers and a voter with systemd and ssh: a server is removed, and joins again under another node id."""

from __future__ import annotations

import pytest

from tests.lab.deploy.commands import online, shell
from tests.lab.harness import admin, peerlab
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def hosts(lab: None) -> list[Host]:
    """Boot three hosts without a cluster, in place of the previous test's."""
    peerlab.down()
    return admin.boot(3)


def test_a_server_that_was_removed_joins_again(hosts: list[Host]) -> None:
    one, two, voter = hosts
    shell(two, "cluster", "init", "-y", "-n", "office")
    shell(one, "cluster", "join", "-y", "-c", "node2")
    shell(voter, "cluster", "join", "-y", "-c", "node2", "--voter")
    shell(two, "-F", "configure", "property", "stonith-enabled=false")
    shell(two, "-w", "configure", "primitive", "web", "ocf:pacemaker:Dummy")
    assert "no node is left" in shell(voter, "cluster", "remove", "node1", "node2", code=1)
    shell(voter, "cluster", "stop")
    assert "cluster start node3" in shell(two, "cluster", "remove", "-y", "node1", code=1)
    shell(voter, "cluster", "start")
    wait_for("the voter", lambda: "Voter node3: online" in shell(two, "status"), 60)
    shell(voter, "cluster", "remove", "-y", "node1")
    shell(one, "cluster", "join", "-y", "-c", "node2")
    online(two, "node1", "node2")
    one.run("attrd_updater", "-n", "colour", "-U", "blue", check=True)
    wait_for("its attribute", lambda: 'value="blue"' in two.run("cibadmin", "-Q").stdout, 60)
    cib = two.run("cibadmin", "-Q").stdout
    assert cib.count(' uname="node1"') == 2, cib
    shell(two, "-w", "resource", "move", "web", "node1")
    assert "Started node1" in shell(two, "status")


def test_a_voter_joins_while_a_node_is_down_and_a_replaced_node_is_no_current_replica(hosts: list[Host]) -> None:
    one, two, voter = hosts
    shell(one, "cluster", "init", "-y", "-n", "office")
    shell(two, "cluster", "join", "-y", "-c", "node1")
    shell(one, "-F", "configure", "property", "stonith-enabled=false")
    shell(one, "-F", "configure", "primitive", "db", "ocf:pacemaker:Stateful")
    shell(one, "-F", "-w", "configure", "clone", "dbs", "db", "meta", "promotable=true")
    shell(one, "-y", "-w", "node", "standby", "node1")
    shell(one, "-y", "cluster", "stop", "node2")
    shell(one, "-w", "node", "online", "node1")
    shell(voter, "cluster", "join", "-y", "-c", "node1", "--voter")
    wait_for("quorum", lambda: "partition with quorum" in shell(one, "status"), 60)
    assert "node2 has the current data" in shell(one, "why", "db")

    shell(two, "cluster", "replace", "-y", "-c", "node1")
    online(one, "node1", "node2")
    wait_for("the missing data", lambda: "no node has the current data" in shell(one, "status"), 60)
    shell(one, "-y", "-w", "resource", "force-promote", "db", "node1")
    wait_for("both replicas", lambda: 'current-replicas-db="node1 node2"' in shell(one, "configure", "show"), 60)
