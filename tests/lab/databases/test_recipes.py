"""Each database recipe keeps its writes and a single primary through every fault, HASHELL_ROUNDS times."""

from __future__ import annotations

import json
import os
from dataclasses import replace

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.peerlab import wait_for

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


@pytest.mark.timeout(1200)
def test_voter_with_wait_for_all_fails_over_but_promotes_no_outdated_standby() -> None:
    with Scenario.start(replace(RECIPES["pgsql"], has_voter=True)) as scenario:
        assert has_stale_start_note(scenario.primary)
        scenario.run_section("Replicated databases")
        assert not has_stale_start_note(scenario.primary)
        scenario.cut_power()
        scenario.recover_node()

        standby = scenario.start_stale_replica()
        wait_for("the wait for the primary", lambda: "wait_for_all" in standby.run("hashell", "status").stdout, step=1)
        scenario.restart_primary("Recovering without a standby")


def has_stale_start_note(host) -> bool:
    report = json.loads(host.run("hashell", "--output-as=json", "cluster", "health", "--local", timeout=180).stdout)
    return any(check["id"] == "stale-start" for check in report["checks"])


@pytest.mark.smoke
def test_replicated_writes_survive_power_loss() -> None:
    """Use Redis, which is the quickest to install and to promote."""
    with Scenario.start(RECIPES["redis"]) as scenario:
        scenario.cut_power()
