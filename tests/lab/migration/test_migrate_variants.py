"""A Pacemaker cluster as cloud guides and SUSE's tools set it up. The tests share two hosts and run in order.

Its node list has no names, its fence agent has no `status` action, and sbd has a long start delay.
"""

from __future__ import annotations

import re

import pytest

from tests.lab.deploy.units import run
from tests.lab.harness import admin, peerlab
from tests.lab.harness.health import read_checks
from tests.lab.harness.migrated import stack
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(900)
FENCE_AGENT = """#!/bin/sh
grep -qx action=metadata || [ "$2" = metadata ] || exit 0
echo '<resource-agent name="fence_plain"><parameters/><actions><action name="off"/><action name="reboot"/>'
echo '<action name="monitor"/><action name="metadata"/></actions></resource-agent>'
"""
DEVICE = """<primitive id="power" class="stonith" type="fence_plain"><instance_attributes id="power-params">
<nvpair id="power-hosts" name="pcmk_host_list" value="node1 node2"/></instance_attributes></primitive>"""
# Like sbd, this stand-in writes its PID file after the delay, which exceeds the start timeout of hashelld.service.
SBD_UNIT = """[Unit]
Before=pacemaker.service
[Service]
Type=forking
PIDFile=/run/sbd.pid
TimeoutStartSec=200
ExecStart=/bin/sh -c 'sleep 100; /usr/local/bin/sbd infinity & echo $$! >/run/sbd.pid'
[Install]
RequiredBy=pacemaker.service
"""


@pytest.fixture(scope="module")
def hosts(lab: None) -> list[Host]:
    made = admin.boot(2)
    for host in made:
        host.write(
            "/etc/corosync/corosync.conf", re.sub(r"\n\s*name:.*", "", peerlab.peerlab("conf", "2", "udpu", "10000"))
        )
        host.write("/usr/sbin/fence_plain", FENCE_AGENT)
        run(host, "chmod 755 /usr/sbin/fence_plain && systemctl enable --quiet --now corosync pacemaker")
    wait_for("both nodes", lambda: "Online: [ node1 node2 ]" in made[0].run("crm_mon", "-1").stdout, 180)
    made[0].run("cibadmin", "--create", "-o", "resources", "-X", DEVICE, check=True)
    wait_for("the fence device", lambda: "Started" in made[0].run("crm_mon", "-1").stdout, 60)
    return made


def test_node_commands_take_the_names_in_the_cib(hosts: list[Host]) -> None:
    assert "node2" in run(hosts[0], "hashell cluster run hostname node2")


def test_health_does_not_blame_a_device_that_is_started_elsewhere(hosts: list[Host]) -> None:
    assert {check.state for check in read_checks(hosts[0], "fence-devices") if check.resource == "power"} == {"unknown"}


def test_a_migration_waits_for_sbds_start_delay(hosts: list[Host]) -> None:
    hosts[1].write("/etc/systemd/system/sbd.service", SBD_UNIT)
    run(hosts[1], "cp /bin/sleep /usr/local/bin/sbd && systemctl enable --quiet sbd")
    done = hosts[0].run("hashell", "cluster", "migrate", "-y", "--to", "hashell", "node2", timeout=600)
    assert done.returncode == 0, done.stdout + done.stderr
    assert [stack(host) for host in hosts] == ["pacemaker", "hashell"]
    assert "Failed" not in run(hosts[1], "journalctl -u hashelld")


def test_a_node_is_removed_by_name(hosts: list[Host]) -> None:
    done = hosts[0].run("hashell", "cluster", "remove", "-y", "node2", timeout=300)
    assert done.returncode == 0, done.stdout + done.stderr
    assert hosts[0].read("/etc/corosync/corosync.conf").count("ring0_addr") == 1
    assert "node2" not in run(hosts[0], "cibadmin -Q -o nodes")
