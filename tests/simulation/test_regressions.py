"""Replays of the scenarios in `regressions/`. Add a failing seed's scenario there, together with the fix."""

from __future__ import annotations

import pytest

from tests.simulation import noise
from tests.simulation.cluster_scenario import REGRESSIONS
from tests.simulation.scenario_files import build_scenario, read_script


@pytest.mark.parametrize("path", sorted(REGRESSIONS.glob("*.scenario")), ids=lambda path: path.name)
def test_stored_scenario_violates_no_invariant(path):
    script = read_script(path)
    assert script.steps, f"{path} has no steps"
    scenario = build_scenario(script.settings)
    try:
        scenario.replay(script.steps)
    finally:
        print("\n".join(scenario.cluster.log))


def test_an_hour_of_noise_causes_no_failover():
    """This seed once failed. Its thousands of harmless disturbances would not make a readable script."""
    noise.hour(2)
