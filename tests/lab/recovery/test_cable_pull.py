"""A node is back from a pulled cable while a stop hangs: what needs that service waits, and nothing else."""

from __future__ import annotations

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HARNESS, Host, wait_for
from tests.lab.lease.hosts import AGENTS, mon
from tests.lab.recovery.configuration import load

CONFIG = """property stonith-enabled=true
primitive dev stonith:fence_fake params dev=x pcmk_host_list=nobody
primitive db ocf:heartbeat:Dummy op stop timeout=300s
primitive mate ocf:heartbeat:Dummy
primitive other ocf:heartbeat:Dummy
colocation beside inf: mate db
"""
AGENT = f"""#!/bin/sh
while [ "$OCF_RESOURCE_INSTANCE $1" = "db stop" ] && [ -e /tmp/hold ]; do sleep 0.1; done
{AGENTS}/Plain "$@" || exit
case $1 in start|stop) echo "$OCF_RESOURCE_INSTANCE $1" >>/tmp/done ;; esac
"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    """Return hosts where fencing fails, so that an isolated node can return."""
    hosts = peerlab.up_ours(3, token=300)
    for host in hosts:
        host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
        host.run("sh", "-c", f"chmod 755 /usr/sbin/fence_fake && cd {AGENTS} && cp Dummy Plain", check=True)
        host.write(f"{AGENTS}/Dummy", AGENT)
    wait_for("three nodes online", lambda: "Online: [ node1 node2 node3 ]" in mon(hosts[0]), 180)
    load(hosts[0], CONFIG)
    return hosts


@pytest.mark.parametrize("is_dc", [False, True])
def test_colocated_resource_waits_for_the_stop(hosts: list[Host], is_dc: bool) -> None:
    home = next(host for host in hosts if (f"Current DC: {host.name}" in mon(hosts[0])) is is_dc)
    load(home, f"location home {{ db mate other }} inf: {home.name}\n")
    wait_for("all at home", lambda: mon(home).count(f"Started {home.name}") >= 3, 60)
    home.run("crm_resource", "--wait", check=True)
    home.write("/tmp/done", "")
    home.write("/tmp/hold", "")

    def done() -> list[str]:
        return home.read("/tmp/done").splitlines()

    peerlab.peerlab("cut", str(home.number))
    wait_for("the quick stops", lambda: {"mate stop", "other stop"} <= set(done()), 60)
    peerlab.peerlab("heal", str(home.number))
    wait_for("what has nothing to do with it", lambda: "other start" in done(), 60)
    home.place("/tmp/hold").unlink()
    wait_for("the rest", lambda: {"db start", "mate start"} <= set(done()), 60)
    assert done().index("db stop") < done().index("mate start")
