"""The commands of docs/recipes/virtual-machine.md with Debian's libvirt. Only a failure may reboot the guest.

All tests share one cluster. Those that must not reboot the guest come first, so its boot counter stays at one.
"""

from __future__ import annotations

import statistics
import time
from collections.abc import Iterator

import pytest

from hashell.health.results import Check, State
from tests.lab.guests.guest import PID_FILE, PROGRAMS
from tests.lab.guests.hypervisors import BRIDGE, DISK, MOUNT_POINT, add_bridge, mount_storage
from tests.lab.guests.scenario import Scenario
from tests.lab.harness.health import read_checks, read_states
from tests.lab.harness.packaged import NEXT, apt, offer
from tests.lab.harness.peerlab import wait_for
from tests.lab.harness.website import run

MOVES, MAX_PAUSE_SECONDS = 5, 0.5
LIBVIRTD = ("libvirtd.service", "libvirtd.socket", "libvirtd-ro.socket", "libvirtd-admin.socket")

pytestmark = [pytest.mark.timeout(900), pytest.mark.programs(PROGRAMS)]


@pytest.fixture(scope="module")
def scenario(lab: None) -> Iterator[Scenario]:
    with Scenario.start() as started:
        yield started


def move(scenario: Scenario) -> float:
    """Migrate the guest to the other host, and return for how many seconds it paused."""
    began = time.monotonic()
    with scenario.expect(scenario.spare):
        scenario.run_section("Planned move")
    scenario.check_no_failure()
    return scenario.measure_handover(began)


def test_planned_move_pauses_the_guest_briefly(scenario: Scenario) -> None:
    pauses = sorted(move(scenario) for _ in range(MOVES))
    print(f"pause: median {statistics.median(pauses):.2f} s, from {pauses[0]:.2f} to {pauses[-1]:.2f} s")
    assert pauses[-1] <= MAX_PAUSE_SECONDS


def test_healthy_guest_raises_no_alarm(scenario: Scenario) -> None:
    with scenario.expect(scenario.owner):
        scenario.run_section("Checking the nodes")
        scenario.cluster.check_no_alarm()


@pytest.mark.parametrize(
    "command", ["cleanup guest", "refresh guest", "refresh guest {target}", "refresh guest {source}"]
)
def test_erasing_the_history_of_a_migration_restarts_nothing(scenario: Scenario, command: str) -> None:
    move(scenario)
    words = command.format(target=scenario.owner.name, source=scenario.spare.name).split()
    with scenario.expect(scenario.owner):
        run(scenario.owner, "-w", "resource", *words)


def test_standby_migrates_the_guest_and_its_end_does_not(scenario: Scenario) -> None:
    source, target = scenario.owner, scenario.spare
    with scenario.expect(target):
        run(source, "-w", "node", "standby", source.name)
    with scenario.expect(target):
        run(source, "-w", "node", "online", source.name)
    scenario.check_no_failure()


def test_clearing_a_move_during_its_migration_restarts_nothing(scenario: Scenario) -> None:
    with scenario.expect(None):
        scenario.begin_slow_move()
        run(scenario.owner, "resource", "clear", "guest")
        assert "Memory processed" in scenario.owner.run("virsh", "domjobinfo", "guest").stdout
    scenario.end_slow_move()
    scenario.check_no_failure()


def test_cluster_stop_migrates_the_guest(scenario: Scenario) -> None:
    source = scenario.owner
    with scenario.expect(scenario.spare):
        run(source, "cluster", "stop")
        scenario.rejoin(source)
    scenario.check_no_failure()


def test_host_reboot_migrates_the_guest(scenario: Scenario) -> None:
    source = scenario.owner
    with scenario.expect(scenario.spare):
        scenario.cluster.reboot(source)
        run(source, "cluster", "wait_for_startup", "180")
    scenario.check_no_failure()


def test_rolling_upgrade_restarts_nothing(scenario: Scenario) -> None:
    move(scenario)
    for host in scenario.cluster.hosts:
        offer(host, NEXT)
    with scenario.expect(scenario.owner):  # the package restarts the daemons under the guest
        apt(scenario.owner, "install", "hashelld")
    move(scenario)
    with scenario.expect(None):  # this procedure evacuates each node
        run(scenario.spare, "cluster", "upgrade", "-y", "--run", "apt-get install --yes hashelld", timeout=800)
    assert all(NEXT in run(host, "--version") for host in scenario.cluster.hosts)
    scenario.check_no_failure()


def find_obstacle(scenario: Scenario) -> Check:
    """Return the one problem that `cluster health` finds with libvirt on the spare host."""
    checks = read_checks(scenario.owner)
    (found,) = (check for check in checks if check.id == "libvirt")
    assert (found.state, found.node, found.resource) == (State.PROBLEM, scenario.spare.name, "guest")
    assert any(check.id == "failover" and check.state is State.PROBLEM for check in checks)
    print(found)
    return found


def test_health_finds_what_the_spare_host_lacks(scenario: Scenario) -> None:
    spare = scenario.spare
    spare.run("systemctl", "mask", "--now", *LIBVIRTD, check=True)
    assert "unmask" in find_obstacle(scenario).advice
    spare.run("systemctl", "unmask", *LIBVIRTD, check=True)
    spare.start_unit("libvirtd")

    spare.run("umount", MOUNT_POINT, check=True)
    assert f"{MOUNT_POINT}/{DISK}" in find_obstacle(scenario).message
    mount_storage(spare)

    spare.run("ip", "link", "delete", BRIDGE, check=True)
    assert BRIDGE in find_obstacle(scenario).message
    add_bridge(spare)

    assert read_states(scenario.owner, "libvirt") == {State.OK}
    move(scenario)


def test_health_finds_a_network_or_pool_that_is_not_started(scenario: Scenario) -> None:
    spare, config = scenario.spare, "/etc/libvirt/cluster/guest.xml"
    original = spare.read(config)
    network = f"<network><name>lan</name><forward mode='bridge'/><bridge name='{BRIDGE}'/></network>"
    spare.write("/root/lan.xml", network)
    spare.run("virsh", "net-define", "/root/lan.xml", check=True)
    spare.run("virsh", "pool-define-as", "images", "dir", "--target", MOUNT_POINT, check=True)
    for old, new, start in (
        (f"bridge='{BRIDGE}'", "network='lan'", ("net-start", "lan")),
        (f"file='{MOUNT_POINT}/{DISK}'", f"pool='images' volume='{DISK}'", ("pool-start", "images")),
    ):
        spare.write(config, original.replace(old, new))
        assert start[1] in find_obstacle(scenario).message
        spare.run("virsh", *start, check=True)
        assert read_states(scenario.owner, "libvirt") == {State.OK}
    spare.write(config, original)
    spare.run("virsh", "pool-destroy", "images", check=True)


def test_loss_of_the_target_leaves_the_guest_running_on_the_source(scenario: Scenario) -> None:
    with scenario.expect(scenario.owner):
        scenario.begin_slow_move()
        with scenario.lose(scenario.spare):
            scenario.end_slow_move()
        assert "resource cleanup guest" in run(scenario.owner, "status")
        run(scenario.owner, "-w", "resource", "cleanup", "guest")
    move(scenario)


def test_loss_of_the_source_boots_the_guest_once_on_the_target(scenario: Scenario) -> None:
    with scenario.expect(scenario.spare, boots=1):
        scenario.begin_slow_move()
        with scenario.lose(scenario.owner):
            scenario.end_slow_move()
    scenario.check_no_failure()


@pytest.mark.smoke
@pytest.mark.full
def test_guest_migrates_and_survives_a_power_loss(scenario: Scenario) -> None:
    move(scenario)
    with scenario.expect(scenario.spare, boots=1), scenario.lose(scenario.owner):
        scenario.check_no_failure()


def test_guest_survives_a_partition(scenario: Scenario) -> None:
    with scenario.expect(scenario.spare, boots=1), scenario.lose(scenario.owner, is_power_loss=False):
        scenario.check_no_failure()


def test_cleanup_after_a_crash_causes_no_second_boot(scenario: Scenario) -> None:
    move(scenario)
    with scenario.expect(scenario.owner, boots=1):
        scenario.owner.run("kill", "-9", scenario.owner.read(PID_FILE).strip(), check=True)
        wait_for("the failure", lambda: "Failed Resource Actions" in scenario.owner.run("hashell", "status").stdout)
    with scenario.expect(scenario.owner):
        run(scenario.owner, "-w", "resource", "cleanup", "guest")
    scenario.check_no_failure()


def test_script_must_accept_a_move_that_reboots_the_guest(scenario: Scenario) -> None:
    source, spare = scenario.owner, scenario.spare
    spare.run("umount", MOUNT_POINT, check=True)
    words = ("resource", "move", "guest", spare.name)
    assert "--accept-risk unfit-target" in source.run("hashell", *words, timeout=400).stderr
    with scenario.expect(source, boots=1):
        result = source.run("hashell", "--accept-risk=unfit-target", *words, timeout=400)
        assert f"{MOUNT_POINT}/{DISK}" in result.stderr
    mount_storage(spare)
    with scenario.expect(source):
        run(source, "-w", "resource", "cleanup", "guest")
    move(scenario)


def test_restart_of_the_cluster_boots_the_guest_once(scenario: Scenario) -> None:
    with scenario.expect(None, boots=1):
        scenario.run_section("Restarting the cluster")
    scenario.check_no_failure()
