"""An action in progress when the DC is lost is not repeated, also on a Pacemaker node."""

from __future__ import annotations

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host, wait_for
from tests.lab.lease.hosts import AGENTS, mon
from tests.lab.recovery.configuration import load

CONFIG = """property stonith-enabled=false load-threshold=1000% dc-preference=hashell
primitive db ocf:heartbeat:Slow op monitor interval=10s role=Promoted op monitor interval=11s \\
    op start timeout=300s op promote timeout=300s
primitive other ocf:heartbeat:Dummy
"""
#: It has what only one may have from the begin of the action named in /tmp/only, which hangs while there is /tmp/hold.
AGENT = f"""#!/bin/sh
if [ "$1" = "$(cat /tmp/only)" ]; then
    touch /tmp/has
    while [ -e /tmp/hold ]; do sleep 0.1; done
fi
{AGENTS}/../pacemaker/Stateful "$@" || exit
case $1 in demote|stop) rm -f /tmp/has ;; esac
"""
#: By the action: how the service is defined, and what a location for that action says of it.
SERVICES = {"promote": ("clone database db meta promotable=true\n", "database role=Promoted"), "start": ("", "db")}


def dc_of(hosts: list[Host]) -> Host | None:
    seen = mon(hosts[0])
    return next((host for host in hosts if f"Current DC: {host.name}" in seen), None)


def holders(hosts: list[Host]) -> list[Host]:
    return [host for host in hosts if host.place("/tmp/has").exists()]


def cluster(action: str) -> tuple[list[Host], Host]:
    """Return three hosts, the first with Pacemaker, and their hashell DC, which runs the resource."""
    peerlab.down()
    hosts = peerlab.up_mixed(1, 2, token=3000)
    for host in hosts:
        host.write(f"{AGENTS}/Slow", AGENT)
        host.write("/tmp/only", action)
        host.run("chmod", "755", f"{AGENTS}/Slow", check=True)
    wait_for("three nodes online", lambda: "Online: [ node1 node2 node3 ]" in mon(hosts[0]), 180)
    load(hosts[-1], CONFIG + SERVICES[action][0], "--accept-risk=unfenced-data")
    wait_for("a DC of ours", lambda: dc_of(hosts) in hosts[1:], 120)
    dc = dc_of(hosts)
    assert dc is not None
    prefer(dc, action, dc)
    wait_for("the service", lambda: holders(hosts) == [dc], 120)
    return hosts, dc


def prefer(through: Host, action: str, host: Host) -> None:
    load(through, f"location best {SERVICES[action][1]} 9000: {host.name}\nlocation witness other 100: {host.name}\n")


@pytest.mark.parametrize("action", SERVICES)
def test_pending_action_ends_before_another_node_takes_over(lab: None, action: str) -> None:
    hosts, dc = cluster(action)
    theirs, ours = left = [host for host in hosts if host is not dc]
    theirs.write("/tmp/hold", "")
    prefer(dc, action, theirs)
    wait_for("the slow action", lambda: holders(hosts) == [theirs], 60)
    prefer(ours, action, ours)
    peerlab.peerlab("kill", str(dc.number))
    wait_for("the next DC", lambda: dc_of(left) is ours, 120)
    wait_for("its first transition", lambda: f"Dummy):\t Started {ours.name}" in mon(theirs), 120)
    assert holders(left) == [theirs]
    theirs.place("/tmp/hold").unlink()
    wait_for("the switchover", lambda: holders(left) == [ours], 120)
