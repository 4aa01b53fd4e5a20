"""Two servers and a voter with systemd and ssh: a server is removed, and joins again under another node id."""

from __future__ import annotations

import pytest

from tests.lab.deploy.test_cluster_join import online, shell
from tests.lab.harness import admin
from tests.lab.harness.peerlab import wait_for

pytestmark = pytest.mark.timeout(900)


def test_a_server_that_was_removed_joins_again(lab: None) -> None:
    one, two, voter = admin.boot(3)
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
