"""A fencing ends one boot, whichever of the target's daemons restart meanwhile."""

from __future__ import annotations

import pytest

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.fencing_stage import Stage
from tests.simulation.reduction import find_failure
from tests.simulation.scenario_files import read_script


def stage_with_slow_device() -> Stage:
    stage = Stage(ClusterScenario(1, rounds=0))
    stage.put_device_on(stage.others[0])
    stage.cluster.power.delay, stage.cluster.power.untold = 12.0, []
    stage.cluster.power.wrecks.append(stage.victim)
    return stage


def expect_recovery_after_one_fencing(stage: Stage, report_delay: float) -> None:
    assert stage.net.run_until(lambda: not stage.victim.up, 20)
    stage.cluster.power.delay = 0.0
    stage.net.run(report_delay)
    stage.cluster.power.release_results()
    assert stage.net.run_until(lambda: bool(stage.cluster.holders("a")), 6.0)
    stage.net.run(10.0)
    assert stage.cluster.judge.fencings == {stage.victim.name: 1}


@pytest.mark.parametrize("report_delay", [0.0, 4.0], ids=["before the loss", "after the loss"])
@pytest.mark.parametrize("client", ["DC", "user"])
@pytest.mark.parametrize("daemon", ["crmd", "stonithd", "membership"])
def test_daemon_restart_during_fencing_costs_no_second_fencing(daemon: str, client: str, report_delay: float) -> None:
    stage = stage_with_slow_device()
    if client == "DC":
        stage.fail_stop()
    else:
        stage.cluster.fence(stage.victim, stage.others[0])
    stage.net.run(2.0)
    stage.victim.kill(daemon)
    expect_recovery_after_one_fencing(stage, report_delay)


@pytest.mark.parametrize("report_delay", [0.0, 4.0], ids=["before the loss", "after the loss"])
def test_new_dc_accepts_the_fencing_of_a_node_whose_controller_restarted(report_delay: float) -> None:
    stage = stage_with_slow_device()
    stage.fail_stop()
    stage.net.run(2.0)
    stage.victim.kill("crmd")
    stage.net.run(2.0)
    stage.dc.kill("crmd")
    expect_recovery_after_one_fencing(stage, report_delay)


@pytest.mark.parametrize("layout", ["nodes=3", "nodes=2", "nodes=2 voters=1"])
def test_guest_that_is_resumed_after_its_fencing_is_fenced_again(layout: str, tmp_path) -> None:
    path = tmp_path / "resumed.scenario"
    path.write_text(f"set {layout} site=cold\nstory resumed_after_fencing node=n1\nrecover\n")
    assert find_failure(read_script(path)) == ""
