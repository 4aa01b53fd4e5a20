"""The rebuild of a cluster that has a quorum device, a stand-in for sbd, and a node list without names."""

from __future__ import annotations

import re

import pytest

from tests.lab.deploy.commands import CONF, online, secured, shell, votes
from tests.lab.deploy.units import run
from tests.lab.harness import admin
from tests.lab.harness.peerlab import NET, wait_for

pytestmark = pytest.mark.timeout(900)
ARCHIVE = "/root/cluster.tar.gz"
SBD_UNIT = """[Service]
Type=forking
PIDFile=/run/sbd.pid
ExecStart=/bin/sh -c '/usr/local/bin/sbd infinity & echo $$! >/run/sbd.pid'
"""


def test_a_rebuild_brings_back_the_names_the_device_vote_and_sbd(lab: None) -> None:
    one, two, server = admin.boot(3)
    run(server, "mkdir -p /run/corosync-qnetd; setsid -f corosync-qnetd -f -s req >/root/qnetd.out 2>&1 </dev/null")
    wait_for("the quorum server", lambda: server.run("corosync-qnetd-tool", "-s").returncode == 0, 30)
    shell(one, "cluster", "init", "-y", "-n", "bonn", "-i", f"{NET}.1", "-N", "node2", "--qnetd-hostname", server.name)
    shell(one, "cluster", "stop", "-y", "--all")
    unnamed = re.sub(r"\n\s*name:.*", "", one.read(CONF))
    for host in (one, two):
        host.write(CONF, unnamed)
        host.write("/etc/default/hashell-serve", f"# {host.name}\n")
        host.write("/etc/systemd/system/sbd.service", SBD_UNIT)
        run(host, "cp /bin/sleep /usr/local/bin/sbd && systemctl daemon-reload && systemctl enable --quiet sbd")
    shell(one, "cluster", "start", "--all")
    online(one, "node1", "node2")
    shell(one, "cluster", "backup", ARCHIVE)

    shell(one, "cluster", "stop", "-y", "--all")
    for host in (one, two):
        run(host, "systemctl disable --now --quiet sbd; rm -r /etc/corosync /var/lib/pacemaker /etc/default/hashell-*")
    run(one, ": >/root/.ssh/authorized_keys")  # only the login from node1 to node2 is required
    run(two, "hostname localhost")
    assert "host name localhost" in shell(one, "cluster", "restore", "-y", ARCHIVE, code=1)
    run(two, "hostname node2")
    shell(one, "cluster", "restore", "-y", ARCHIVE)

    online(two, "node1", "node2")
    wait_for("the vote of the device", lambda: votes(two).get("Total votes") == "3", 90)
    assert secured(server) == 2
    for host in (one, two):
        assert host.read(CONF) == unnamed and host.read("/etc/default/hashell-serve") == f"# {host.name}\n"
        run(host, "systemctl is-active sbd && systemctl show -p Requires hashelld | grep sbd.service")
    assert "node1" in shell(two, "cluster", "run", "hostname", "node1")
