"""Pacemaker's units, pcs and crmsh start and stop a hashell node. The tests share one host and run in order."""

import pytest

from hashell.deploy.host_setup.system import RELEASE_UNITS
from tests.lab.deploy.commands import shell
from tests.lab.deploy.units import STATE_FILE, UNITS, read_pid, run, stop_and_start, wait_running
from tests.lab.harness import admin
from tests.lab.harness.peerlab import wait_for
from tests.lab.membership.site_hosts import apt

pytestmark = pytest.mark.timeout(600)


@pytest.fixture(scope="module")
def node(lab):
    (host,) = admin.boot(1)
    run(host, "rm -f /usr/sbin/policy-rc.d")
    shell(host, "cluster", "init", "-y", "-q", "-n", "alone", "-i", "192.0.2.11")
    shell(host, "configure", "property", "stonith-enabled=false")
    shell(host, "configure", "primitive", "database", "ocf:heartbeat:Dummy", f"state={STATE_FILE}")
    wait_running(host)
    return host


@pytest.mark.parametrize(
    ("stop", "start"),
    [
        ("systemctl stop pacemaker", "systemctl start pacemaker"),
        ("systemctl stop corosync", "systemctl start corosync"),
        ("pcs cluster stop --force", "pcs cluster start"),
        ("crm cluster stop", "crm cluster start"),
        ("hashell -y cluster stop && hashell cluster disable", "pcs cluster start && hashell cluster enable"),
    ],
)
def test_stop_and_start_act_on_hashelld(node, stop, start):
    stop_and_start(node, stop, start)


@pytest.mark.parametrize("command", ["restart pacemaker", "restart hashelld", "kill --kill-whom=main -s KILL hashelld"])
def test_the_proxies_follow_a_restart(node, command):
    before = read_pid(node)
    run(node, f"systemctl {command}")
    wait_for("a new hashelld", lambda: read_pid(node) not in ("0", before), 60)
    wait_running(node)


@pytest.mark.parametrize("unit", ["hashelld", "pacemaker"])
def test_a_restart_spares_the_services_that_pacemaker_started(node, unit):
    """A migration in maintenance mode leaves them in the control group of pacemaker.service."""
    group = "/sys/fs/cgroup" + run(node, "systemctl show -p ControlGroup --value pacemaker")
    service = run(node, f"setsid sleep 900 >/dev/null 2>&1 & echo $! | tee {group}/cgroup.procs")
    run(node, f"systemctl restart {unit}")
    wait_running(node)
    assert service in run(node, f"cat {group}/cgroup.procs").split()
    run(node, f"kill {service}")
    wait_for("one child of the proxy", lambda: run(node, f"cat {group}/cgroup.procs | wc -l") == "2", 10)


def test_a_failed_start_is_reported(node):
    run(node, "systemctl stop pacemaker && cd /etc/corosync && cp corosync.conf good && echo '}' >>corosync.conf")
    assert node.run("systemctl", "start", "pacemaker", timeout=60).returncode
    run(node, "cd /etc/corosync && mv good corosync.conf && systemctl reset-failed && systemctl start pacemaker")
    wait_running(node)


def test_starting_booth_leaves_the_node_running(node):
    before = read_pid(node)
    node.run("systemctl", "start", "booth@site", timeout=60)
    wait_running(node)
    assert read_pid(node) == before


def set_at_boot(host, verb):
    """Run `cluster enable` or `disable`, and return the units that then start at boot."""
    shell(host, "cluster", verb)
    return read_enabled(host)


def read_enabled(host):
    return {unit for unit in UNITS if host.run("systemctl", "is-enabled", unit).stdout.strip() == "enabled"}


@pytest.mark.parametrize("command", ["pcs cluster {}", "systemctl {} pacemaker", "crm cluster {}"])
def test_disable_and_enable_act_on_hashelld(node, command):
    run(node, command.format("disable"))
    assert read_enabled(node) == set()
    run(node, command.format("enable"))
    assert "hashelld" in read_enabled(node)
    run(node, "systemctl disable hashelld")
    assert read_enabled(node) == set()
    assert set_at_boot(node, "enable") == {"hashelld"}


def test_disable_leaves_no_pacemaker_to_start_in_place_of_hashelld(node):
    run(node, "systemctl enable corosync pacemaker")
    assert set_at_boot(node, "disable") == set()
    assert set_at_boot(node, "enable") == {"hashelld"}
    wait_running(node)


def test_disable_keeps_the_choice_of_corosync_as_the_ring(node):
    run(node, "systemctl enable corosync")
    assert set_at_boot(node, "disable") == {"corosync"}
    assert set_at_boot(node, "enable") == {"hashelld"}


def test_the_node_can_be_returned_to_pacemaker(node):
    run(node, f"systemctl disable --now hashelld && {RELEASE_UNITS} && systemctl daemon-reload")
    run(node, "systemctl enable --now corosync pacemaker")
    wait_for("pacemakerd", lambda: node.run("pgrep", "-x", "pacemakerd").stdout, 30)
    assert read_pid(node) == "0"
    assert set_at_boot(node, "disable") == set()
    assert set_at_boot(node, "enable") == {"corosync", "pacemaker"}
    run(node, "systemctl stop pacemaker corosync")
    assert set_at_boot(node, "enable") == {"corosync", "pacemaker"}
    assert set_at_boot(node, "disable") == set()
    assert node.run("hashell", "cluster", "enable").returncode and read_enabled(node) == set()
    shell(node, "cluster", "start")
    assert set_at_boot(node, "enable") == {"hashelld"}
    wait_running(node)


def test_the_disable_of_a_package_script_leaves_hashelld_enabled(node):
    """An RPM's script runs this command at its removal. The variable makes the proxy recognize a package script."""
    run(node, "DPKG_MAINTSCRIPT_PACKAGE=pacemaker systemctl --no-reload disable --now pacemaker.service")
    assert read_enabled(node) == {"hashelld"}
    wait_running(node)


def test_removing_and_installing_the_packages_leaves_the_node_running(node):
    before = read_pid(node)
    run(
        node,
        "cp -a /etc/corosync /root && dpkg --purge --force-depends pacemaker corosync && cp -a /root/corosync /etc",
    )
    wait_running(node)
    assert read_pid(node) == before
    stop_and_start(node, "systemctl stop pacemaker", "systemctl disable pacemaker && systemctl start pacemaker")
    assert read_enabled(node) == set() and set_at_boot(node, "enable") == {"hashelld"}

    before = read_pid(node)
    apt(node, "update")
    apt(node, "install", "--no-install-recommends", "pacemaker", "corosync")
    wait_running(node)
    assert read_pid(node) == before
    assert node.run("systemctl", "is-enabled", *UNITS).stdout.split() == ["enabled", "disabled", "disabled"]
