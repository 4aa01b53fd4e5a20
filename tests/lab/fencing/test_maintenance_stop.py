"""Stops in maintenance mode, with hashelld's own watchdog, diskless sbd and an sbd disk."""

from __future__ import annotations

import time

import pytest

from hashell.stack.stonithd.self_fencing import parse_timeouts
from tests.lab.fencing.guarded import OURS, Guarded
from tests.lab.fencing.sbd_hosts import end_maintenance_without, list_holders
from tests.lab.fencing.watchdog_cluster import RESET_SECONDS, cluster, configure, holder, mixed, online, process, start
from tests.lab.harness import extras, peerlab
from tests.lab.harness.fencing import is_on
from tests.lab.harness.peerlab import Host, wait_for

pytestmark = pytest.mark.timeout(600)

LOG = "/var/log/hashell/hashell.log"


def set_maintenance(host: Host, value: str) -> None:
    host.run("crm_resource", "--wait", "--timeout=60", timeout=120)
    host.run("crm_attribute", "--name", "maintenance-mode", "--update", value, check=True)


def wait_for_announcements(hosts: list[Host]) -> None:
    def count(host: Host) -> int:
        return sum(map(bool, parse_timeouts(host.read("/var/lib/pacemaker/watchdogs") or "{}").values()))

    wait_for("the announcements", lambda: all(count(host) == len(hosts) for host in hosts), 30)


def request_stop(host: Host) -> None:
    host.run("kill", process(host, "hashelld"), check=True)


def wait_for_stop(host: Host) -> None:
    wait_for("the node has ended", lambda: not process(host, "hashelld"), 60)


def outlast_watchdog() -> None:
    since = time.monotonic()
    wait_for("the watchdog's time is over", lambda: time.monotonic() > since + RESET_SECONDS + 2, 15)


def test_cluster_stops_node_by_node_without_a_reset_and_waits_for_the_last(lab: None) -> None:
    with cluster("", sbd=False) as hosts:
        configure(hosts[0])
        wait_for_announcements(hosts)
        set_maintenance(hosts[0], "true")
        for host in hosts:
            host.run("hashell", "-y", "cluster", "stop", check=True, timeout=90)
            outlast_watchdog()
            assert all(is_on(each.number) for each in hosts)
        for host in hosts[:2]:
            start(host, sbd=False)
        online(hosts[0], "node1 node2")
        end_maintenance_without(hosts[2], hosts[0])
        assert list_holders(hosts, "app") == ["node3"]


@pytest.mark.parametrize("sbd", [False, True], ids=["own", "sbd"])
def test_node_is_reset_only_if_it_stops_while_it_is_cut_off(lab: None, sbd: bool) -> None:
    with cluster(f"{extras.sbd_layer()}:{peerlab._image()}" if sbd else "", sbd=sbd) as hosts:
        first, home = hosts[0], hosts[2]
        configure(first)
        wait_for_announcements(hosts)
        set_maintenance(first, "true")
        request_stop(home)
        wait_for_stop(home)
        outlast_watchdog()
        start(home, sbd=sbd)
        online(first, "node1 node2 node3")
        wait_for("the announcement", lambda: parse_timeouts(first.read("/var/lib/pacemaker/watchdogs"))["node3"] > 0)
        peerlab.peerlab("cut", "3")
        request_stop(home)
        wait_for("the reset", lambda: not is_on(3), 30)
        first.run("crm_attribute", "--name", "maintenance-mode", "--update", "false", check=True)
        wait_for("the service elsewhere", lambda: holder(first) not in ("", "node3"), 90)


def test_sbd_disk_stays_in_use_while_the_stop_of_a_cut_off_node_waits(lab: None) -> None:
    with Guarded.up(OURS, disk=True) as site:
        first, home = site.hosts[0], site.victim
        set_maintenance(first, "true")
        peerlab.peerlab("cut", "3")
        request_stop(home)
        wait_for("the reason", lambda: "the stop of this node waits" in home.read(LOG), 60)
        assert home.run("hashell", "-y", "cluster", "stop").returncode
        assert process(home, "hashelld")
        peerlab.peerlab("heal", "3")
        wait_for_stop(home)
        assert is_on(3)
        end_maintenance_without(home, first)
        assert site.oracle.where("app") == [3]


def test_stop_beside_pacemaker_waits_for_the_end_of_the_maintenance(lab: None) -> None:
    with mixed(leading=True) as hosts:
        home = hosts[2]
        configure(home)
        wait_for("ours armed", lambda: home.read("/run/hashell/watchdog"), 30)
        set_maintenance(home, "true")
        refusal = home.run("hashell", "-y", "cluster", "stop")
        assert refusal.returncode and "Pacemaker" in refusal.stderr
        request_stop(home)
        wait_for("the reason", lambda: "the stop of this node waits" in home.read(LOG), 30)
        set_maintenance(home, "false")
        wait_for_stop(home)
        outlast_watchdog()
        assert is_on(3)
        assert holder(hosts[0]) not in ("", "node3")
