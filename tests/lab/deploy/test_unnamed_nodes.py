"""A corosync.conf without node names: each node uses its host name and announces it.

Pass criterion: with Pacemaker and with hashell, three such nodes form one cluster under their own names, and one that
starts some seconds after the others is not fenced.
"""

from __future__ import annotations

import re

import pytest

from tests.lab.fencing.absent_nodes import FENCE, RESOURCES, Cluster
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HOME, Host, wait_for

NAMES = ("alpha", "beta", "gamma")


@pytest.mark.timeout(900)
@pytest.mark.parametrize("ours", [False, True])
def test_a_node_that_starts_later_is_waited_for(lab: None, ours: bool) -> None:
    peerlab.down()
    conf = re.sub(r"\n\s*name:.*", "", peerlab.peerlab("conf", "3", "udpu", "1000"))
    path = HOME / "corosync-unnamed.conf"
    path.write_text(conf)
    cluster = Cluster(ours, [Host(1), Host(2), Host(3)])
    for host, name in zip(cluster.hosts, NAMES, strict=True):
        if ours:
            peerlab.make_ours(host, 3)
            host.write("/etc/corosync/corosync.conf", conf)
        else:
            peerlab.peerlab("host", str(host.number), peerlab._image())
        host.write("/usr/sbin/fence_note", FENCE)
        host.run("chmod", "755", "/usr/sbin/fence_note", check=True)
        host.run("hostname", name, check=True)

    def start(host: Host) -> None:
        if ours:
            peerlab.start_ours(host)
        else:
            peerlab.peerlab("start", str(host.number), str(path))

    def all_online() -> bool:
        return "Online: [ alpha beta gamma ]" in cluster.mon()

    for host in cluster.hosts:
        start(host)
    wait_for("one cluster", all_online, 240)
    resources = RESOURCES.replace("node1 node2 node3", " ".join(NAMES))
    cluster.hosts[0].run("cibadmin", "-M", "--allow-create", "-o", "resources", "-X", resources, check=True)
    # Nobody leads before that is over or all nodes are there, however slowly they start.
    cluster.hosts[0].run("crm_attribute", "-n", "dc-deadtime", "-v", "60s", check=True)
    wait_for("d started", lambda: re.search(r"\* d\s.*Started", cluster.mon()))
    cluster.stop()

    for host in cluster.hosts[:2]:
        start(host)
    wait_for("the controllers", lambda: all(_joined(host) for host in cluster.hosts[:2]), 120)
    start(cluster.hosts[2])
    wait_for("one cluster again", all_online, 240)
    cluster.settle()
    assert not cluster.fenced()


def _joined(host: Host) -> bool:
    """Return whether the controller has joined its process group, after which it waits for the others."""
    return "crmd" in host.run("corosync-cpgtool").stdout
