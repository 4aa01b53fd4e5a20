"""Unattended starts of one node of two. HASHELL_SEEDS sets the number of seeds, and HASHELL_SEED the first."""

from __future__ import annotations

import os
from functools import partial

import pytest

from hashell.model.quorum.survivor_record import Mode
from tests.simulation.forks import failures
from tests.simulation.start_alone import OutageScenario, choose_mode

FIRST = int(os.environ.get("HASHELL_SEED", "0"))
SEEDS = range(FIRST, FIRST + int(os.environ.get("HASHELL_SEEDS", "3")))


@pytest.mark.parametrize("mode", Mode)
def test_outages_start_only_a_current_node(mode: Mode) -> None:
    scenario = OutageScenario(mode)
    scenario.begin()
    seeds = [seed for seed in SEEDS if choose_mode(seed) is mode]

    results = dict(failures(lambda seed: partial(scenario.run_faults, seed), seeds))

    assert results == dict.fromkeys(seeds, "")
