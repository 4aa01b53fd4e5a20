"""No second instance is promoted while the DC is unsure which node is promoted."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import HARNESS, Host, wait_for
from tests.lab.lease.hosts import AGENTS, mon
from tests.lab.recovery.configuration import load

CONFIG = """property stonith-enabled=true load-threshold=1000%
primitive dev stonith:fence_fake params dev=x pcmk_host_list=nobody
primitive db ocf:heartbeat:Slow op monitor interval=10s role=Promoted op monitor interval=11s \\
    op promote timeout=300s op monitor interval=0 timeout=300s
clone database db meta promotable=true
primitive other ocf:heartbeat:Dummy
"""
#: It may take writes from the begin of its promotion. An action hangs while there is a file of its name.
AGENT = f"""#!/bin/sh
[ "$1" = promote ] && touch /tmp/primary
while [ -e "/tmp/hold-$1" ]; do sleep 0.1; done
{AGENTS}/../pacemaker/Stateful "$@" || exit
case $1 in demote|stop) rm -f /tmp/primary ;; esac
"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    hosts = peerlab.up_ours(3)
    for host in hosts:
        host.write("/usr/sbin/fence_fake", (HARNESS / "fence_fake.sh").read_text())
        host.write(f"{AGENTS}/Slow", AGENT)
        host.run("chmod", "755", "/usr/sbin/fence_fake", f"{AGENTS}/Slow", check=True)
    wait_for("three nodes online", lambda: "Online: [ node1 node2 node3 ]" in mon(hosts[0]), 180)
    load(hosts[0], CONFIG)
    return hosts


@pytest.fixture
def roles(hosts: list[Host]) -> Iterator[tuple[Host, Host, Host]]:
    """Yield the DC, the primary, which also runs the other resource, and the third node."""
    dc = next(host for host in hosts if f"Current DC: {host.name}" in mon(hosts[0]))
    primary, third = (host for host in hosts if host is not dc)
    prefer(dc, primary)
    load(dc, f"location witness other 100: {primary.name}\n")
    dc.run("crm_resource", "--wait", check=True, timeout=120)
    assert primaries(hosts) == [primary]
    yield dc, primary, third
    for host in hosts:
        host.run("sh", "-c", "rm -f /tmp/hold-*")


def prefer(through: Host, host: Host) -> None:
    load(through, f"location best database role=Promoted 9000: {host.name}\n")


def primaries(hosts: list[Host]) -> list[Host]:
    return [host for host in hosts if host.place("/tmp/primary").exists()]


def other_runs_on(host: Host) -> None:
    """Wait for the other resource, which moves in the promotion's transition but starts later."""
    wait_for("the other service", lambda: f"Dummy):\t Started {host.name}" in mon(host), 120)


def test_a_new_dc_knows_of_the_promotion_that_is_under_way(hosts: list[Host], roles: tuple[Host, Host, Host]) -> None:
    dc, primary, third = roles
    third.write("/tmp/hold-promote", "")
    prefer(dc, third)
    wait_for("the promotion", lambda: primaries(hosts) == [third], 60)
    prefer(dc, primary)
    load(dc, f"location witness other 100: {dc.name}\n")
    dc.run("pkill", "-9", "-x", "hashelld-crmd", check=True)
    other_runs_on(dc)
    assert primaries(hosts) == [third]
    third.place("/tmp/hold-promote").unlink()
    wait_for("the switchover", lambda: primaries(hosts) == [primary], 60)


def test_a_primary_that_was_forgotten_is_found_first(hosts: list[Host], roles: tuple[Host, Host, Host]) -> None:
    dc, primary, third = roles
    primary.write("/tmp/hold-monitor", "")
    dc.run("pkill", "-STOP", "^hashelld-sched", check=True)  # so that all of it is one decision
    primary.run("crm_resource", "--refresh", "-r", "db", "--node", primary.name, check=True)
    load(primary, f"location away database -inf: {primary.name}\nlocation witness other 100: {third.name}\n")
    dc.run("pkill", "-CONT", "^hashelld-sched", check=True)
    other_runs_on(third)
    assert primaries(hosts) == [primary]
    primary.place("/tmp/hold-monitor").unlink()
    wait_for("the switchover", lambda: primaries(hosts) in ([dc], [third]), 60)
    dc.run("hashell", "configure", "delete", "away", check=True)
