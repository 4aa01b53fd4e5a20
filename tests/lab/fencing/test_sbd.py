"""The life cycle of shared-disk fencing with Debian's sbd: init, join, fence, reconfigure and purge.

Three hosts with systemd, ssh, shared disks, and watchdogs that power them off. The tests depend on each other.
"""

from __future__ import annotations

import shlex
from collections.abc import Iterator

import pytest

from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import iter_unique_levels
from tests.lab.deploy.commands import online, runs, shell
from tests.lab.fencing.sbd_hosts import active, end_maintenance_without, list_holders
from tests.lab.harness import admin, extras, shareddisk
from tests.lab.harness.peerlab import Host, peerlab, wait_for

SETTINGS = "/etc/default/sbd"
pytestmark = pytest.mark.timeout(1200)


@pytest.fixture(scope="module")
def hosts(lab: None) -> Iterator[list[Host]]:
    """Yield hosts 1 to 3, indexed by their numbers."""
    booted = admin.boot(3, extras.sbd_layer())
    with shareddisk.disks(booted, 3), shareddisk.watchdogs(booted, 40):
        yield [Host(0), *booted]


def dumped(host: Host, disk: str) -> str:
    return host.run("sbd", "-d", disk, "dump").stdout


def examples() -> dict[str, str]:
    return {
        command.name: command.example
        for path, level in iter_unique_levels(root_level())
        for command in level.commands
        if command.needs == "disk" and path == ("sbd",)
    }


def typed(host: Host, name: str) -> str:
    """Pipe the manual's example to the shell at its level."""
    result = host.run("sh", "-c", f"printf '%s\\n' {shlex.quote(examples()[name])} | hashell sbd", timeout=400)
    assert result.returncode == 0, result.stdout + result.stderr
    return result.stdout + result.stderr


# -- what is not touched -----------------------------------------------------------------------------------------


def test_a_disk_with_data_is_left_alone(hosts: list[Host]) -> None:
    hosts[1].run("mkswap", "/dev/disk3", check=True)
    before = hosts[1].run("sha256sum", "/dev/disk3").stdout
    told = shell(hosts[1], "cluster", "init", "-y", "-i", "192.0.2.11", "-s", "/dev/disk3", code=11)
    assert "/dev/disk3 has data on it: swap" in told and told.count("error:") == 1
    assert hosts[1].run("sha256sum", "/dev/disk3").stdout == before and not runs(hosts[1])
    hosts[1].run("wipefs", "-a", "/dev/disk3", check=True)


@pytest.mark.parametrize(
    ("disk", "message"),
    [
        ("/dev/own", "/dev/own is not the same disk on node1 and node2"),
        ("/dev/null", "is not a block device"),
        ("/dev/disk1;/dev/disk2;/dev/disk3;/dev/own", "at most 3 devices"),
    ],
)
def test_unsuitable_disks_are_rejected_and_left_unchanged(hosts: list[Host], disk: str, message: str) -> None:
    """Two empty disks of equal size can be told apart only by writing to one, which must be undone."""
    before = hosts[1].run("sha256sum", "/dev/own").stdout
    told = shell(hosts[1], "cluster", "init", "-y", "-i", "192.0.2.11", "-N", "node2", "-s", disk, code=1)
    assert message in told
    assert hosts[1].run("sha256sum", "/dev/own").stdout == before
    assert not runs(hosts[1]) and not runs(hosts[2]) and not active(hosts[1])


# -- making it ---------------------------------------------------------------------------------------------------


def test_init_and_join_configure_sbd_on_all_nodes(hosts: list[Host]) -> None:
    shell(hosts[1], "cluster", "init", "-y", "-i", "192.0.2.11", "-N", "node2", "-s", "/dev/disk1")
    shown = shell(hosts[1], "configure", "show")
    assert 'fence_sbd \\\n\tparams devices="/dev/disk1" pcmk_delay_max=30s' in shown and "stonith-enabled=true" in shown
    assert "Timeout (watchdog) : 15" in dumped(hosts[2], "/dev/disk1")
    shell(hosts[3], "cluster", "join", "-y", "-c", "node1")
    online(hosts[1], "node1", "node2", "node3")
    assert all(map(active, hosts[1:]))
    assert "pcmk_delay_max" not in shell(hosts[1], "configure", "show"), "the third node decides who goes on"
    told = typed(hosts[2], "status")
    assert "nodes node1 node2 node3" in told and "warning" not in told
    # Longer than a fencing takes, on every node: ring below 1 s, msgwait 30 s.
    assert {host.read(SETTINGS).partition("SBD_DELAY_START=")[2].split()[0] for host in hosts[1:]} == {"31"}


def test_timeouts_change_while_services_run(hosts: list[Host]) -> None:
    shell(hosts[1], "configure", "primitive", "app", "Dummy", "op", "monitor", "interval=10s")
    wait_for("the service", lambda: "app\t(ocf:heartbeat:Dummy):\t Started" in hosts[1].run("crm_mon", "-1").stdout, 60)
    began = hosts[1].run("crm_resource", "-r", "app", "-W").stdout
    typed(hosts[1], "configure")
    assert "Timeout (msgwait)  : 60" in dumped(hosts[3], "/dev/disk1")
    told = shell(hosts[1], "sbd", "configure", "watchdog-timeout=20", "msgwait-timeout=20", code=1)
    assert "while it still runs" in told
    shell(hosts[1], "sbd", "configure", "watchdog-timeout=6")
    assert "Timeout (msgwait)  : 12" in dumped(hosts[3], "/dev/disk1")
    assert all(map(active, hosts[1:]))
    assert hosts[1].run("crm_resource", "-r", "app", "-W").stdout == began
    assert "target-role" not in shell(hosts[1], "configure", "show")


def test_disks_can_be_added_and_removed_except_the_last(hosts: list[Host]) -> None:
    assert "uses /dev/disk1 already" in shell(hosts[1], "sbd", "device", "add", "/dev/disk1", code=1)
    typed(hosts[1], "device")
    assert "/dev/disk2: watchdog 6 s, msgwait 12 s, nodes" in shell(hosts[1], "sbd", "status")
    assert 'devices="/dev/disk1,/dev/disk2"' in shell(hosts[1], "configure", "show")
    shell(hosts[1], "sbd", "device", "remove", "/dev/disk2")
    assert "last sbd disk" in shell(hosts[1], "sbd", "device", "remove", "/dev/disk1", code=1)


# -- using it ----------------------------------------------------------------------------------------------------


def test_sbd_stops_and_starts_with_the_node(hosts: list[Host]) -> None:
    shell(hosts[1], "cluster", "stop", "node2")
    assert not active(hosts[2])
    refused = hosts[2].run("hashelld")
    assert refused.returncode and "sbd is not running" in refused.stderr and not runs(hosts[2])
    assert "node2: sbd is not running" in shell(hosts[1], "sbd", "status")
    shell(hosts[1], "cluster", "start", "node2")
    online(hosts[1], "node1", "node2", "node3")
    assert active(hosts[2])


def test_resource_left_running_by_a_stop_waits_for_its_node(hosts: list[Host]) -> None:
    """sbd stops with the node, so a message on the disk would reset nothing."""
    shell(hosts[1], "configure", "primitive", "kept", "Dummy", "op", "monitor", "interval=10s")
    shell(hosts[1], "configure", "location", "kept-home", "kept", "inf:", "node2")
    wait_for("the service at home", lambda: list_holders(hosts[1:], "kept") == ["node2"], 60)
    hosts[1].run("crm_resource", "--wait", "--timeout=60", timeout=120)
    hosts[1].run("crm_attribute", "--name", "maintenance-mode", "--update", "true", check=True)
    shell(hosts[1], "-y", "cluster", "stop", "node2")
    assert not active(hosts[2])
    end_maintenance_without(hosts[2], hosts[1])
    assert list_holders(hosts[1:], "kept") == ["node2"]
    assert "\tnode2\tclear" in hosts[1].run("sbd", "-d", "/dev/disk1", "list").stdout
    shell(hosts[1], "cluster", "start", "node2")
    online(hosts[1], "node1", "node2", "node3")
    hosts[1].run("crm_resource", "--wait", "--timeout=60", timeout=120)
    assert "running on: node2" in hosts[1].run("crm_resource", "-r", "kept", "-W").stdout
    assert list_holders(hosts[1:], "kept") == ["node2"]
    shell(hosts[1], "-F", "-w", "configure", "delete", "kept-home", "kept")
    hosts[1].run("stonith_admin", "--history", "*", "--cleanup", "--broadcast")


def test_a_node_without_network_is_reset_through_the_disk(hosts: list[Host]) -> None:
    shell(hosts[1], "configure", "location", "there", "app", "100:", "node3")
    wait_for(
        "the service",
        lambda: (
            "Started node3" in hosts[1].run("crm_resource", "-r", "app", "-W").stdout
            or "running on: node3" in hosts[1].run("crm_resource", "-r", "app", "-W").stdout
        ),
        60,
    )
    first = hosts[3].root.parent
    peerlab("cut", "3")
    wait_for("node3 is off", lambda: not first.exists(), 90)
    wait_for(
        "the fencing", lambda: "reboot of node3 successful" in hosts[1].run("stonith_admin", "-H", "node3").stdout, 120
    )
    wait_for(
        "the service elsewhere",
        lambda: (
            "running on: node" in (found := hosts[1].run("crm_resource", "-r", "app", "-W").stdout)
            and "node3" not in found
        ),
        60,
    )


# -- the end of it -----------------------------------------------------------------------------------------------


def test_removed_node_loses_its_sbd_settings_and_slot(hosts: list[Host]) -> None:
    shell(hosts[1], "-F", "cluster", "remove", "node3")
    shell(hosts[1], "cluster", "remove", "-y", "node2")
    assert not active(hosts[2]) and not hosts[2].read(SETTINGS) and hosts[2].read(f"{SETTINGS}.bak")
    assert "\tnode2\t" not in hosts[1].run("sbd", "-d", "/dev/disk1", "list").stdout
    assert active(hosts[1])


def test_purge_disables_sbd_and_init_restores_it(hosts: list[Host]) -> None:
    assert "fencing is off" in typed(hosts[1], "purge")
    shown = shell(hosts[1], "configure", "show")
    assert "fence_sbd" not in shown and "stonith-enabled=false" in shown and "stonith-timeout" not in shown
    assert not active(hosts[1]) and runs(hosts[1])
    assert "does not use sbd" in shell(hosts[1], "sbd", "status", code=1)
    shell(hosts[1], "cluster", "init", "sbd", "-s", "/dev/disk2")
    assert active(hosts[1]) and "stonith-enabled=true" in shell(hosts[1], "configure", "show")
