"""Each database recipe keeps its writes and a single primary through every fault, HASHELL_ROUNDS times."""

from __future__ import annotations

import os

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario

ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "1"))
SEQUENCE = (
    Scenario.switch_over,
    Scenario.cut_power,
    Scenario.recover_node,
    Scenario.partition,
    Scenario.recover_node,
    Scenario.restart,
)

pytestmark = pytest.mark.usefixtures("lab")


@pytest.mark.timeout(900 + 600 * ROUNDS)
@pytest.mark.parametrize("name", RECIPES)
def test_database_survives_every_fault(name: str) -> None:
    with Scenario.start(RECIPES[name]) as scenario:
        for number in range(1, ROUNDS + 1):
            for step in SEQUENCE:
                step(scenario)
                print(f"{name}, round {number}: {step.__name__} passed", flush=True)


@pytest.mark.parametrize("name", RECIPES)
@pytest.mark.timeout(900)  # This may be the case that builds the image.
def test_healthy_database_raises_no_alarm(name: str) -> None:
    with Scenario.start(RECIPES[name]) as scenario:
        scenario.check_no_alarm()


@pytest.mark.timeout(900)
def test_paf_returns_after_the_loss_of_a_standby_and_of_all_nodes() -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        scenario.crash_replica()
        scenario.restart_after_power_loss("After a power loss of all nodes")


@pytest.mark.smoke
def test_replicated_writes_survive_power_loss() -> None:
    """Use Redis, which is the quickest to install and to promote."""
    with Scenario.start(RECIPES["redis"]) as scenario:
        scenario.cut_power()
