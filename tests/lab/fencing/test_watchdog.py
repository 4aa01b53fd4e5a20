"""Self-fencing by Debian's diskless sbd and by hashelld's own watchdog, also with Pacemaker nodes.

The simulated watchdogs power their host off after five seconds without a keepalive. The tests of a class depend on each
other.
"""

from __future__ import annotations

import time
from collections.abc import Iterator, Sequence

import pytest

from hashell.stack.stonithd.self_fencing import parse_timeouts
from tests.lab.deploy.commands import shell
from tests.lab.fencing.sbd_hosts import active, end_maintenance_without, list_holders
from tests.lab.fencing.watchdog_cluster import (
    CONFIG,
    RESET_SECONDS,
    cluster,
    configure,
    holder,
    mixed,
    online,
    process,
    start,
)
from tests.lab.harness import admin, extras, peerlab, shareddisk
from tests.lab.harness.peerlab import HOME, Host, wait_for

pytestmark = pytest.mark.timeout(600)

OPTION = ("--name", "stonith-watchdog-timeout", "--update", "10s")
#: Its stop never ends, and appends one byte per second.
SLOW_SERVICE = """#!/bin/sh
case $1 in
    start) : >/run/slow ;;
    status) test -e /run/slow || exit 3 ;;
    stop) while test -e /run/slow; do printf x >>/run/slow; sleep 1; done ;;
esac
"""
#: The delay puts all shutdowns into one transition, so that the idle nodes finish first.
SLOW_CONFIG = """property stonith-enabled=true stonith-watchdog-timeout=10s transition-delay=3s
primitive app lsb:slow op stop timeout=600s
location home app 100: node3
"""


def status(host: Host) -> str:
    return host.run("hashell", "status").stdout


def moved_away(host: Host, lost: Host, since: float) -> float:
    """Wait until a lost host's resource runs elsewhere, assert that the host is off, and return the seconds."""
    first = lost.root.parent if (HOME / "nodes" / str(lost.number) / "init.pid").exists() else None
    wait_for("the service elsewhere", lambda: holder(host) not in ("", lost.name), 60, 0.05)
    took = time.monotonic() - since
    assert first is None or not first.exists(), "it would run twice"
    return took


def stop_and_start(host: Host, other: Host, *, sbd: bool) -> None:
    """Assert that a clean stop leaves the host up beyond the watchdog timeout, then start it again."""
    first = host.root.parent
    host.run("kill", process(host, "hashelld"), check=True)
    wait_for("the node has ended", lambda: not process(host, "hashelld"), 60)
    assert not process(host, "sbd")
    silent_since = time.monotonic()
    wait_for("the watchdog's time is over", lambda: time.monotonic() > silent_since + RESET_SECONDS + 1, 10)
    assert first.exists()
    start(host, sbd=sbd)
    online(other, "node1 node2 node3")


class TestSbd:
    @pytest.fixture(scope="class")
    def hosts(self, lab: None) -> Iterator[Sequence[Host]]:
        with cluster(f"{extras.sbd_layer()}:{peerlab._image()}", sbd=True) as found:
            yield found

    def test_sbd_sets_have_watchdog_and_the_watchdog_device(self, hosts: list[Host]) -> None:
        configure(hosts[0])
        said = hosts[0].run("crm_attribute", "--name", "have-watchdog", "--query", "--quiet").stdout
        assert said.strip() == "true"
        assert "watchdog" in hosts[1].run("stonith_admin", "-L").stdout

    def test_clean_stop_with_sbd_causes_no_reset(self, hosts: list[Host]) -> None:
        stop_and_start(hosts[1], hosts[0], sbd=True)

    def test_isolated_node_is_reset_before_its_resource_moves(self, hosts: list[Host]) -> None:
        began = time.monotonic()
        peerlab.peerlab("cut", "3")
        print(f"cut, and its service elsewhere after {moved_away(hosts[0], hosts[2], began):.1f} s")


class TestOurOwn:
    """No sbd is installed."""

    @pytest.fixture(scope="class")
    def hosts(self, lab: None) -> Iterator[Sequence[Host]]:
        with cluster("", sbd=False) as found:
            yield found

    def test_watchdog_is_armed_only_once_watchdog_fencing_is_configured(self, hosts: list[Host]) -> None:
        assert not any(host.read("/run/hashell/watchdog") for host in hosts)
        configure(hosts[0])
        wait_for("all armed", lambda: all(host.read("/run/hashell/watchdog") for host in hosts), 30)
        query = ("crm_attribute", "--name", "have-watchdog", "--query", "--quiet")
        wait_for("the cluster knows", lambda: hosts[0].run(*query).stdout.strip() == "true", 30)

    def test_clean_stop_causes_no_reset_and_the_next_start_rearms(self, hosts: list[Host]) -> None:
        stop_and_start(hosts[1], hosts[0], sbd=False)
        wait_for("armed again", lambda: hosts[1].read("/run/hashell/watchdog"), 30)

    def test_daemon_crash_causes_no_reset(self, hosts: list[Host]) -> None:
        """This includes the daemon that feeds the watchdog."""
        first, keeper = hosts[1].root.parent, hosts[1].read("/run/hashell/watchdog")
        for name in ("pacemakerd", "crmd"):
            hosts[1].run("pkill", "-9", "-x", f"hashelld-{name}"[:15], check=True)
        wait_for("another keeps it", lambda: hosts[1].read("/run/hashell/watchdog") not in ("", keeper), 30)
        online(hosts[0], "node1 node2 node3")
        assert first.exists()

    def test_hung_node_is_reset_before_its_resource_moves(self, hosts: list[Host]) -> None:
        began = time.monotonic()
        hosts[2].run("pkill", "-STOP", "hashelld", check=True)
        print(f"frozen, and its service elsewhere after {moved_away(hosts[0], hosts[2], began):.1f} s")


class TestBesidePacemaker:
    @pytest.fixture(scope="class")
    def hosts(self, lab: None) -> Iterator[Sequence[Host]]:
        with mixed(leading=False) as found:
            yield found

    def test_hashell_node_without_a_watchdog_rejects_the_option(self, hosts: list[Host]) -> None:
        assert hosts[2].run("crm_attribute", *OPTION).returncode
        wait_for("why", lambda: "needs sbd or a watchdog" in hosts[2].read("/var/log/hashell/hashell.log"), 10)

    def test_option_set_through_pacemaker_makes_the_hashell_node_leave_cleanly(self, hosts: list[Host]) -> None:
        """Otherwise the Pacemaker nodes would start its resources elsewhere whenever they lose contact."""
        without = CONFIG.replace("stonith-enabled=true stonith-watchdog-timeout=10s", "stonith-enabled=false")
        hosts[0].write("/root/config.crm", without)
        hosts[0].run("crm", "-F", "configure", "load", "update", "/root/config.crm", check=True)
        wait_for("the service at home", lambda: holder(hosts[0]) == "node3", 60)
        hosts[0].run("crm_attribute", *OPTION, check=True)
        wait_for("the service elsewhere", lambda: holder(hosts[0]) not in ("", "node3"), 60)
        wait_for("our node has ended", lambda: not process(hosts[2], "hashelld"), 60)
        assert "this node must leave" in hosts[2].read("/var/log/hashell/hashell.log")
        online(hosts[0], "node1 node2")


class TestLeadingPacemaker:
    @pytest.fixture(scope="class")
    def hosts(self, lab: None) -> Iterator[Sequence[Host]]:
        with mixed(leading=True) as found:
            yield found

    def test_hashell_dc_relies_on_the_watchdogs_of_pacemaker_nodes(self, hosts: list[Host]) -> None:
        """This holds regardless of what the DC recorded before watchdog fencing was enabled."""
        assert "node3" in hosts[0].run("crmadmin", "-D").stdout
        hosts[2].write("/root/config.crm", CONFIG.replace("node3", "node2"))
        hosts[2].run("hashell", "configure", "load", "update", "/root/config.crm", check=True)
        wait_for("the service at home", lambda: holder(hosts[0]) == "node2", 60)
        wait_for("ours armed", lambda: hosts[2].read("/run/hashell/watchdog"), 30)
        online(hosts[0], "node1 node2 node3")
        began = time.monotonic()
        peerlab.peerlab("cut", "2")
        print(f"cut, and its service elsewhere after {moved_away(hosts[0], hosts[1], began):.1f} s")


class TestSystemd:
    """`systemctl enable sbd`, as an administrator does it for Pacemaker."""

    @pytest.fixture(scope="class")
    def host(self, lab: None) -> Iterator[Host]:
        (booted,) = admin.boot(1, extras.sbd_layer())
        with shareddisk.watchdogs([booted], RESET_SECONDS):
            shell(booted, "cluster", "init", "-y", "-i", "192.0.2.11")
            yield booted
        peerlab.down()

    def test_sbd_unit_starts_and_stops_with_hashelld(self, host: Host) -> None:
        first = host.root.parent
        host.run("systemctl", "enable", "sbd", check=True)
        host.run("systemctl", "restart", "hashelld", check=True, timeout=120)
        wait_for("sbd", lambda: active(host), 60)
        host.run("systemctl", "restart", "hashelld", check=True, timeout=120)
        wait_for("sbd again", lambda: active(host), 60)
        host.run("systemctl", "stop", "hashelld", check=True, timeout=120)
        assert not active(host)
        silent_since = time.monotonic()
        wait_for("the watchdog's time is over", lambda: time.monotonic() > silent_since + RESET_SECONDS + 1, 10)
        assert first.exists()


class TestOneHasNone:
    """Nothing resets node3: its watchdog cannot be opened, as one that another program has."""

    @pytest.fixture(scope="class")
    def hosts(self, lab: None) -> Iterator[Sequence[Host]]:
        with cluster("", sbd=False, guarded=2, started=2) as found:
            found[2].run("mkfifo", "/dev/watchdog", check=True)
            start(found[2], sbd=False)  # last, because a DC without a watchdog starts no resources
            online(found[0], "node1 node2 node3")
            yield found

    def test_missing_watchdog_is_reported_in_status_and_log(self, hosts: list[Host]) -> None:
        configure(hosts[0])
        wait_for("both armed", lambda: all(host.read("/run/hashell/watchdog") for host in hosts[:2]), 30)
        said = "no watchdog is active on node3"
        wait_for("status", lambda: said in status(hosts[0]), 60)
        assert "cannot feed /dev/watchdog" in hosts[2].read("/var/log/hashell/hashell.log")

    def test_node_without_a_watchdog_is_never_assumed_to_be_reset(self, hosts: list[Host]) -> None:
        """This also holds for fencers that were all started after the node was lost."""
        peerlab.peerlab("cut", "3")
        before = [process(host, "hashelld-stonit") for host in hosts[:2]]
        for host, fencer in zip(hosts, before):
            host.run("kill", "-9", fencer, check=True)
        for host, fencer in zip(hosts, before):
            wait_for("another fencer", lambda: process(host, "hashelld-stonit") not in ("", fencer), 30)  # noqa: B023
        why = "no watchdog resets node3"
        wait_for("the refusal", lambda: any(why in host.read("/var/log/hashell/hashell.log") for host in hosts[:2]), 60)
        assert holder(hosts[0]) in ("", "node3")
        peerlab.peerlab("heal", "3")
        online(hosts[0], "node1 node2 node3")
        assert holder(hosts[0]) == "node3"


def test_node_that_never_started_is_not_assumed_to_have_a_watchdog(lab: None) -> None:
    """Resources wait for the node, or for the command that `status` names."""
    with cluster("", sbd=False, started=2) as hosts:
        hosts[0].write("/root/config.crm", CONFIG)
        hosts[0].run("hashell", "configure", "load", "update", "/root/config.crm", check=True)
        why = "it is unknown whether a watchdog resets node3"
        wait_for("the refusal", lambda: why in status(hosts[0]), 60)
        command = "node clearstate node3"
        assert f"`hashell {command}`" in status(hosts[0]) and not holder(hosts[0])
        hosts[0].run("hashell", "-F", *command.split(), check=True)
        wait_for("the service", lambda: holder(hosts[0]), 30)


def test_resource_left_running_by_a_stop_waits_for_its_node(lab: None) -> None:
    """The stop disarms the watchdog, so waiting would reset nothing."""
    with cluster("", sbd=False) as hosts:
        first, stopped = hosts[0], hosts[2]
        configure(first)
        saved = "/var/lib/pacemaker/watchdogs"
        wait_for("the announcement", lambda: parse_timeouts(first.read(saved) or "{}").get("node3"), 30)
        first.run("crm_resource", "--wait", "--timeout=60", timeout=120)
        first.run("crm_attribute", "--name", "maintenance-mode", "--update", "true", check=True)
        stopped.run("kill", process(stopped, "hashelld"), check=True)
        wait_for("the node has ended", lambda: not process(stopped, "hashelld"), 60)
        end_maintenance_without(stopped, first)
        assert list_holders(hosts, "app") == ["node3"]
        start(stopped, sbd=False)  # these hosts have no ssh for `cluster start node3`
        online(first, "node1 node2 node3")
        first.run("crm_resource", "--wait", "--timeout=60", timeout=120)
        assert holder(first) == "node3"
        assert list_holders(hosts, "app") == ["node3"]


@pytest.mark.parametrize("sbd", [False, True], ids=["own", "sbd"])
def test_the_slowest_node_of_a_cluster_shutdown_is_reset_only_when_it_is_cut_off(lab, sbd):
    with cluster(f"{extras.sbd_layer()}:{peerlab._image()}" if sbd else "", sbd=sbd) as hosts:
        slow = hosts[2]
        for host in hosts:
            host.write("/etc/init.d/slow", SLOW_SERVICE)
            host.run("chmod", "+x", "/etc/init.d/slow", check=True)
        hosts[0].write("/root/slow.crm", SLOW_CONFIG)
        hosts[0].run("hashell", "-w", "configure", "load", "update", "/root/slow.crm", check=True)
        wait_for("all armed", lambda: sbd or all(host.read("/run/hashell/watchdog") for host in hosts), 30)
        powered = slow.root.parent
        for host in hosts:
            host.run("kill", process(host, "hashelld"), check=True)
        wait_for("a long stop", lambda: len(slow.read("/run/slow")) > 5 * RESET_SECONDS or not powered.exists(), 90)
        assert powered.exists()
        peerlab.peerlab("cut", "3")
        wait_for("the reset", lambda: not powered.exists(), 30)
