"""Forked processes report their exceptions, and seeds that share an initial cluster are independent."""

from __future__ import annotations

import os

from tests.simulation.cluster_scenario import KINDS, ClusterScenario, origin
from tests.simulation.forks import ClusterPool, Fork, failures


def test_fork_that_dies_or_loops_forever_is_reported() -> None:
    def circles() -> None:
        while True:
            pass

    assert Fork(lambda: None).result()[1] == ""
    assert Fork(lambda: os._exit(3)).result()[1] == "the process has died"
    assert "goes round in circles" in Fork(circles, 0.05).result()[1]


def test_seed_fails_the_same_way_alone_and_after_other_seeds(monkeypatch, tmp_path) -> None:  # type: ignore[no-untyped-def]
    def record_seed(scenario: ClusterScenario, seed: int) -> None:
        scenario.cluster.seed = seed
        scenario.random.seed(seed)
        scenario.net.run(scenario.random.random())
        raise ValueError(f"{seed} {scenario.net.now} {scenario.random.random()}")

    monkeypatch.setattr(ClusterScenario, "run_faults", record_seed)
    monkeypatch.setattr("tests.simulation.cluster_scenario.FAILED", tmp_path)
    seeds = (3, 3 + KINDS)
    assert origin(seeds[0]) == origin(seeds[1])
    alone = [found for seed in seeds for found in failures(ClusterPool().trouble, [seed])]
    assert sorted(failures(ClusterPool().trouble, seeds, jobs=2)) == alone
    assert alone[0][1] != alone[1][1]
