"""A recorded script replays to the same run, whatever the generator would choose."""

from __future__ import annotations

import pytest

from tests.simulation import cluster, cluster_scenario
from tests.simulation.choices import Choices
from tests.simulation.cluster import Violation
from tests.simulation.cluster_scenario import FIRST_GUEST_SEED, KINDS, ClusterScenario, run_seed
from tests.simulation.fault_scenarios import FaultScenarios
from tests.simulation.forks import ClusterPool, failures
from tests.simulation.random_faults import RandomFaults

SEED = FIRST_GUEST_SEED + KINDS + 1


@pytest.fixture(scope="module")
def recorded():
    scenario = run_seed(SEED)
    assert {step.kind for step in scenario.script.steps} == {"story", "fault", "recover"}
    return scenario


def trace(scenario):
    return scenario.cluster.log, scenario.cluster.heard, scenario.net.packets, scenario.net.now


def test_recorded_seed_replays_to_the_same_run(recorded, replay):
    assert trace(replay(str(recorded.script))) == trace(recorded)


def test_changed_generator_does_not_change_a_replay(recorded, replay, monkeypatch):
    choice = Choices.choice
    monkeypatch.setattr(Choices, "choice", lambda self, name, options: choice(self, name, options[-1:]))
    monkeypatch.setattr(FaultScenarios, "choose", lambda *_: "blackout")
    monkeypatch.setattr(RandomFaults, "choose", lambda *_: "clock_jump")
    monkeypatch.setattr(cluster_scenario, "PAUSES", (7.0,))
    monkeypatch.setattr(cluster_scenario, "choose_layout", lambda _: cluster.Layout(7))
    monkeypatch.setattr(cluster, "FIRST_SLOW_START_SEED", SEED + 1)
    assert ClusterScenario(SEED).script.settings != recorded.script.settings
    assert trace(replay(str(recorded.script))) == trace(recorded)


def test_steps_stay_valid_without_the_lines_before_them(replay):
    scenario = replay("fault power_loss node=n2\nfault boot node=n3\nstory refused_change node=n2\nfault clock_jump")
    assert [step.kind for step in scenario.script.steps] == ["fault", "fault", "recover", "story", "fault", "recover"]
    assert any("SCRIPT node=n3" in line for line in scenario.cluster.log)


@pytest.mark.parametrize("pooled", [False, True])
def test_failing_seed_saves_a_scenario_that_fails_in_the_same_way(replay, monkeypatch, tmp_path, pooled):
    monkeypatch.setattr(cluster_scenario, "FAILED", tmp_path)
    monkeypatch.setattr(RandomFaults, "_note", lambda self, text: self._cluster.violated(text))
    if pooled:
        assert dict(failures(ClusterPool().trouble, [SEED]))[SEED]
    else:
        with pytest.raises(Violation):
            run_seed(SEED)
    text = (tmp_path / f"seed-{SEED}.scenario").read_text()
    with pytest.raises(Violation) as failure:
        replay(text)
    assert str(failure.value) in text
