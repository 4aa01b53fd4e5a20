"""Late or misleading fencing results, in whole clusters in virtual time."""

from __future__ import annotations

import pytest

from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.wait_reasons import list_waits
from hashell.stack.wire.peers.peer_cache import RejoinTracker
from tests.simulation.cluster_scenario import PAIR, ClusterScenario
from tests.simulation.fencing_stage import Stage
from tests.simulation.node import Node
from tests.simulation.watchdogs import WatchdogScenario


def same_pids(monkeypatch: pytest.MonkeyPatch) -> None:
    """Make the daemons get the same process IDs at every boot."""
    left, goes_on = RejoinTracker.left, RejoinTracker.goes_on
    monkeypatch.setattr(RejoinTracker, "left", lambda self, node, _pid, now: left(self, node, 7, now))
    monkeypatch.setattr(RejoinTracker, "goes_on", lambda self, node, _pid, now: goes_on(self, node, 7, now))


@pytest.mark.parametrize("hangs", [False, True])
@pytest.mark.parametrize("pids", ["others", "the same"])
def test_reboot_that_the_ring_missed_does_not_confirm_a_later_fencing(monkeypatch, pids: str, hangs: bool) -> None:
    if pids == "the same":
        same_pids(monkeypatch)
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.cluster.power.untold = []
    stage.fail_stop()
    stage.serves_again(boot=0.1)
    if hangs:
        stage.cluster.power.delay = 8.0
        stage.victim.freeze(40.0)
        stage.net.run(4.0)
    stage.cluster.power.release_results()
    stage.net.run(50.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 1 + hangs} and not stage.scenario.find_instability()


def test_manual_fencing_is_not_confirmed_by_an_earlier_reboot() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.cluster.power.untold = []
    stage.victim.power_off()
    stage.serves_again()
    stage.cluster.fence(stage.victim, stage.others[0])
    stage.net.run(1.0)
    stage.cluster.power.release_results()
    stage.net.run(20.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 2}


def test_dc_with_a_stalled_fencer_does_not_accept_an_earlier_reboot() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.put_device_on(stage.others[0])
    stage.cluster.power.untold = []
    stage.dc.processes["stonithd"].freeze(9.0)
    stage.cluster.fence(stage.victim, stage.others[0])
    stage.serves_again(boot=2.0)
    stage.cluster.power.delay = 8.0
    stage.victim.freeze(40.0)
    stage.net.run(4.0)
    stage.cluster.power.wrecks.append(stage.victim)
    stage.cluster.power.release_results()
    assert stage.net.run_until(lambda: bool({*stage.cluster.holders("a")} - {stage.victim.name}), 40)
    assert not stage.victim.up


def test_brief_absence_of_an_uninvolved_node_does_not_fail_a_fencing() -> None:
    stage = Stage(ClusterScenario(4, rounds=0))
    stage.put_device_on(stage.dc)
    stage.cluster.power.delay = 10.0
    stage.victim.power_off()
    stage.net.run(3.0)
    stage.others[0].freeze(2.0)
    stage.net.run(60.0)
    assert stage.cluster.judge.fencings[stage.victim.name] == 1
    histories = (node.processes["stonithd"].core.history for node in stage.cluster.nodes.values() if node.up)
    assert all(op.outcome.ok for history in histories for op in history.newest_first(stage.victim.name))


def test_node_absent_during_its_manual_reboot_is_fenced_at_most_twice() -> None:
    """The DC requests the second fencing, because it sees the node as a new incarnation."""
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.put_device_on(stage.dc)
    stage.cluster.power.delay = 12.0
    stage.cluster.power.wrecks.append(stage.victim)
    stage.cluster.fence(stage.victim, stage.others[0])
    stage.net.run(1.0)
    stage.victim.freeze(8.0)
    stage.net.run(90.0)
    assert stage.cluster.judge.fencings[stage.victim.name] <= 2


def crash_and_outrun_the_device(stage: Stage, boot: float = 3.0) -> None:
    """Crash the victim, which rejoins and runs `a` again before the slow fence device acts."""
    stage.put_device_on(stage.dc)
    stage.cluster.power.delay, stage.cluster.power.boot_time = boot + 15.0, (boot, boot)
    stage.victim.power_off()
    stage.serves_again(boot)
    assert not stage.cluster.judge.fencings[stage.victim.name]


@pytest.mark.parametrize("result", ["before the loss", "after the loss"])
@pytest.mark.parametrize(("layout", "boot"), [(None, 3.0), (None, 20.0), (PAIR, 6.0)])
def test_a_node_that_boots_faster_than_its_device_acts_is_fenced_once(layout, boot, result) -> None:
    stage = Stage(ClusterScenario(1, rounds=0, layout=layout))
    crash_and_outrun_the_device(stage, boot)
    stage.cluster.power.untold = [] if result == "after the loss" else None
    assert stage.net.run_until(lambda: not stage.victim.up, 20)
    stage.net.run(2.8)
    stage.cluster.power.release_results()
    stage.net.run(boot + 30.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 1} and not stage.scenario.find_instability()


def test_a_boot_that_outlasts_the_wait_lengthens_the_next_wait() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    crash_and_outrun_the_device(stage)
    stage.cluster.power.boot_time = (25.0, 25.0)
    stage.net.run(110.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 2} and not stage.scenario.find_instability()


def test_a_loss_well_after_a_late_result_is_fenced_at_once() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.cluster.power.untold = []
    stage.fail_stop()
    stage.serves_again(boot=5.0)
    stage.cluster.power.release_results()
    stage.net.run(10.0)
    stage.victim.power_off()
    assert stage.net.run_until(lambda: stage.cluster.judge.fencings[stage.victim.name] == 2, 6.0)


def test_manual_fencing_ends_the_wait_for_a_reboot() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    crash_and_outrun_the_device(stage, boot=20.0)
    stage.cluster.power.wrecks.append(stage.victim)
    assert stage.net.run_until(lambda: not stage.victim.up, 20)
    stage.cluster.power.delay = 0.0
    stage.net.run(4.0)
    stage.cluster.fence(stage.victim, stage.others[0])
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("a")), 5.0)


def test_a_node_that_does_not_return_from_a_late_reboot_is_fenced_before_its_resources_move() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    crash_and_outrun_the_device(stage)
    stage.cluster.power.wrecks.append(stage.victim)
    assert stage.net.run_until(lambda: not stage.victim.up, 20)
    stage.cluster.power.delay = 0.0
    stage.net.run(4.0)
    dc = stage.dc.processes["crmd"].core
    (wait,) = list_waits(dc.ctx, dc.te, dc.scheduling)
    assert (wait.reason, wait.expiry, wait.nodes) == (WaitReason.REBOOT, Expiry.FENCE, (stage.victim.name,))
    assert "a" in wait.resources
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("a")), wait.remaining + 4.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 2}


@pytest.mark.parametrize("policy", ["stop", "fence"])
def test_a_revoked_ticket_ends_the_wait_for_a_reboot(policy: str) -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    cluster, fencings = stage.cluster, stage.cluster.judge.fencings
    cluster.ledger.set_ticket(stage.dc, "T", granted="true")
    stage.net.run(1.0)
    cluster.configure(stage.dc.id, "constraints", f'<rsc_ticket id="t" rsc="a" ticket="T" loss-policy="{policy}"/>')
    crash_and_outrun_the_device(stage, boot=20.0)
    cluster.power.wrecks.append(stage.victim)
    assert stage.net.run_until(lambda: not stage.victim.up, 20)
    cluster.power.delay = 0.0
    stage.net.run(6.0)
    assert fencings[stage.victim.name] == 1, "a granted ticket does not end the wait"
    cluster.ledger.set_ticket(stage.dc, "T", granted="false")
    assert stage.net.run_until(lambda: fencings[stage.victim.name] == 2, 4.0)


def test_a_loss_after_the_return_from_a_late_reboot_is_fenced_at_once() -> None:
    stage = Stage(ClusterScenario(1, rounds=0))
    crash_and_outrun_the_device(stage)
    stage.serves_again()
    stage.cluster.power.delay = 0.0
    stage.victim.power_off()
    assert stage.net.run_until(lambda: stage.cluster.judge.fencings[stage.victim.name] == 2, 6.0)


def _dies_at_the_order(node: Node, daemon: str) -> None:
    def die(*_: object) -> list[object]:
        node.kill(daemon)
        return []

    node.processes["stonithd"].core._peer_handlers["st_fence"] = die


@pytest.mark.parametrize("boot", [0.1, 4.0])
@pytest.mark.parametrize("trouble", ["none", "its fencer dies", "the same pids"])
def test_self_fencing_node_resets_only_once(monkeypatch, trouble: str, boot: float) -> None:
    if trouble == "the same pids":
        same_pids(monkeypatch)
    stage = Stage(WatchdogScenario(1, rounds=0, verbose=True))
    if trouble == "its fencer dies":
        _dies_at_the_order(stage.victim, "stonithd")
    stage.fail_stop()
    stage.serves_again(boot)
    stage.net.run(30.0)
    assert stage.resets() == 1 and not stage.scenario.find_instability()


@pytest.mark.parametrize("boot", [2.0, 4.0, 6.0, 9.0])
def test_node_reset_by_its_watchdog_for_action_off_keeps_running_after_boot(boot: float) -> None:
    stage = Stage(WatchdogScenario(1, rounds=0, verbose=True))
    stage.cluster.set_option(stage.dc.id, "stonith-action", "off")
    stage.net.run(2.0)
    stage.fail_stop()
    stage.serves_again(boot)
    stage.net.run(30.0)
    assert stage.resets() == 1 and not stage.scenario.find_instability()


def test_membership_daemon_restart_does_not_count_as_a_reset() -> None:
    stage = Stage(WatchdogScenario(1, rounds=0, verbose=True))
    _dies_at_the_order(stage.victim, "membership")
    stage.cluster.fence(stage.victim, stage.others[0])
    stage.net.run(40.0)
    assert stage.resets() == 1
