"""Random faults against the instances of ocf:hashell:postgresql, without the daemons."""

from __future__ import annotations

from tests.simulation.election_scenario import ElectionScenario, find_failures


def test_the_first_seeds_lose_no_write_and_regain_their_redundancy():
    assert not find_failures(range(10))


def test_same_seed_gives_an_identical_run():
    first, second = ElectionScenario(2, rounds=1), ElectionScenario(2, rounds=1)
    first.run()
    second.run()
    assert first.cluster.log == second.cluster.log
