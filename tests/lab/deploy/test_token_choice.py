"""A new pair survives a network dropout, gets fast failover with a voter, and is warned when the voter leaves."""

from __future__ import annotations

import time

import pytest

from hashell.stack.corosyncconf.timing import DROPOUT_SECONDS
from tests.lab.deploy.commands import online, shell
from tests.lab.harness import admin, peerlab
from tests.lab.harness.peerlab import HARNESS, Host, wait_for

pytestmark = pytest.mark.timeout(900)
TOKEN = "runtime.config.totem.token"


def read_key(host: Host, key: str) -> str:
    return host.run("corosync-cmapctl", "-g", key).stdout.rpartition("=")[2].strip()


def test_the_token_timeout_follows_the_size_of_the_cluster(lab: None) -> None:
    one, two, voter = admin.boot(3)
    assert "token timeout 3650 ms" in shell(one, "cluster", "init", "-y", "-n", "office")
    shell(two, "cluster", "join", "-y", "-c", "node1")
    for host in (one, two):
        host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
        host.run("chmod", "755", "/usr/sbin/fence_fake", check=True)
    shell(one, "configure", "primitive", "dev", "stonith:fence_fake", "params", "dev=x", "pcmk_host_list=node1,node2")
    shell(one, "-w", "configure", "property", "stonith-enabled=true")
    assert "token: keep 3650 ms" in shell(one, "corosync", "tune")

    peerlab.peerlab("cut", "2")
    time.sleep(DROPOUT_SECONDS)
    peerlab.peerlab("heal", "2")
    shell(one, "-w", "configure", "primitive", "web", "ocf:pacemaker:Dummy")
    online(two, "node1", "node2")

    assert "switching to token timeout" in shell(voter, "cluster", "join", "-y", "-c", "node1", "--voter")
    wait_for("leases", lambda: all(read_key(host, "runtime.lease.state") == "held" for host in (one, two)), 60)
    assert {read_key(host, TOKEN) for host in (one, two, voter)} in ({"300"}, {"1000"})
    assert read_key(one, "runtime.members.2.join_count") == "1", "node2 was never excluded"

    assert "fast failover is no longer possible" in shell(one, "cluster", "remove", "-y", "node3")
    assert "token: 3650 ms instead of" in shell(one, "corosync", "tune")
