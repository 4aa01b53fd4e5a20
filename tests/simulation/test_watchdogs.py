"""Watchdog-only fencing: no resource is active twice, and all nodes recover.

`HASHELL_WATCHDOG_SEEDS=n` runs the first n seeds.
"""

from __future__ import annotations

import os

import pytest

from hashell.model.timing.formulas import SBD_LAG
from tests.simulation.watchdogs import WatchdogScenario

SEEDS = int(os.environ.get("HASHELL_WATCHDOG_SEEDS", "2"))


@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_faults_violate_no_invariant(seed: int) -> None:
    WatchdogScenario(seed).run()


@pytest.mark.parametrize("seed", range(SEEDS))
def test_random_faults_with_a_long_token_violate_no_invariant(seed):
    WatchdogScenario(seed, token_ms=(10_000, 30_000, 3650)[seed % 3], lag=SBD_LAG * (seed % 2)).run()


def test_a_machine_that_is_up_soon_after_its_reset_is_not_reset_again() -> None:
    scenario = WatchdogScenario(0)
    scenario.begin()
    cluster = scenario.cluster
    cluster.judge.touch(1)
    cluster.net.partition((1,), (2, 3))
    assert cluster.net.run_until(lambda: not cluster.nodes[1].up, 25.0)
    cluster.net.heal()
    cluster.net.run(0.5)
    cluster.nodes[1].boot()
    cluster.net.run(10)
    assert [line.split(" ", 1)[1] for line in cluster.log].count("the watchdog resets n1") == 1


@pytest.mark.parametrize(("token_ms", "lag"), [(300, 0), (1000, SBD_LAG), (10_000, 0), (30_000, 0), (60_000, SBD_LAG)])
def test_a_node_that_is_cut_off_is_reset_before_its_services_start_elsewhere(token_ms, lag):
    scenario = WatchdogScenario(0, token_ms=token_ms, lag=lag)
    scenario.begin()
    cluster = scenario.cluster
    (home,) = cluster.holders("a")
    lost = next(node for node in cluster.nodes.values() if node.name == home)
    cluster.judge.touch(lost.id)
    cluster.net.partition((lost.id,), tuple(n for n in cluster.nodes if n != lost.id))
    cluster.net.run(25 + 5 * token_ms / 1000)
    assert any(f"the watchdog resets {home}" in line for line in cluster.log)
    assert cluster.holders("a") not in ([], [home])
