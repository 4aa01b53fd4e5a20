"""A member that learns that it is blocked stops its resources, and restarts none of them too early."""

from __future__ import annotations

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.pausing import daemon, paused
from tests.lab.harness.peerlab import HARNESS, NET, Host, wait_for
from tests.lab.lease.hosts import AGENTS, mon

LOG = "/var/log/hashell/hashell.log"
CONFIG = f"""property stonith-enabled=true
primitive dev stonith:fence_fake params dev=x pcmk_host_list="node1 node2 node3"
primitive ip IPaddr params ip={NET}.200 cidr_netmask=24 op monitor interval=10s op start timeout=5s op stop timeout=120s
primitive web ocf:heartbeat:Dummy op monitor interval=10s
group site ip web
location here site 50: %s
"""
#: The executor does the work of IPaddr2 itself, but not that of IPaddr.
AGENT = """#!/bin/sh
case $1 in start|stop) echo "$OCF_RESOURCE_INSTANCE $1" >>/tmp/begun ;; esac
while [ "$OCF_RESOURCE_INSTANCE $1" = "ip stop" ] && [ -e /tmp/hold ]; do sleep 0.1; done
exec %s "$@"
"""


@pytest.fixture(scope="module")
def holder(lab: None) -> Host:
    """Return the host that runs the site, which is not the DC."""
    hosts = peerlab.up_ours(3, token=300)
    for host in hosts:
        host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
        host.run("sh", "-c", f"cd {AGENTS} && cp Dummy Plain && rm -f IPaddr", check=True)
        host.write(f"{AGENTS}/IPaddr", AGENT % f"{AGENTS}/IPaddr2")
        host.write(f"{AGENTS}/Dummy", AGENT % f"{AGENTS}/Plain")
        host.run("chmod", "755", "/usr/sbin/fence_fake", f"{AGENTS}/IPaddr", check=True)
    wait_for("three nodes online", lambda: "Online: [ node1 node2 node3 ]" in mon(hosts[0]), 180)
    found = next(host for host in hosts if f"Current DC: {host.name}" not in mon(hosts[0]))
    found.write("/root/config.crm", CONFIG % found.name)
    found.run("hashell", "configure", "load", "update", "/root/config.crm", check=True, timeout=120)
    return found


def settle(host: Host) -> None:
    wait_for("the site", lambda: mon(host).count("Started") == 3, 60)
    wait_for("a lease", lambda: "held" in host.run("corosync-cmapctl", "-g", "runtime.lease.state").stdout, 60)
    host.run("crm_resource", "--wait", check=True)


def wait_for_refusals(host: Host, count: int) -> None:
    """Wait for so many more refused starts. There is one per second."""
    known = len(host.read(LOG))
    wait_for("refusals", lambda: host.read(LOG)[known:].count("refused web_start_0 as what") >= count, 60)


def put_down(host: Host) -> None:
    """Block the host, so that its server stops and the stop of its address hangs."""
    settle(host)
    host.write("/tmp/begun", "")
    host.write("/tmp/hold", "")
    host.run("corosync-cmapctl", "-s", "lease.fenced", "u8", "1", check=True)
    wait_for_refusals(host, 1)


def assert_started_in_order(host: Host) -> None:
    settle(host)
    assert host.read("/tmp/begun").splitlines() == ["web stop", "ip stop", "ip start", "web start"]
    assert "fail-count" not in mon(host)


def test_the_server_waits_for_a_stop_that_takes_longer_than_a_start_may(holder: Host) -> None:
    put_down(holder)
    wait_for_refusals(holder, 7)
    holder.place("/tmp/hold").unlink()
    assert_started_in_order(holder)


def test_server_waits_until_the_dc_has_learned_of_the_stop(holder: Host) -> None:
    put_down(holder)
    with paused([daemon(holder, "hashelld-cib")]):
        holder.place("/tmp/hold").unlink()
        wait_for_refusals(holder, 3)
    assert_started_in_order(holder)
