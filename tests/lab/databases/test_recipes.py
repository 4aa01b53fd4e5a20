"""Each database recipe keeps its writes and a single primary through every fault, HASHELL_ROUNDS times."""

from __future__ import annotations

import os
from dataclasses import replace

import pytest

from tests.lab.databases.fault_sequence import SEQUENCE
from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.scenario import Scenario
from tests.lab.harness.website import run

ROUNDS = int(os.environ.get("HASHELL_ROUNDS", "1"))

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


@pytest.mark.parametrize("name", RECIPES)
@pytest.mark.timeout(900)
def test_reboot_of_the_primary_is_a_clean_handover(name: str) -> None:
    """As on most servers, pam_systemd puts a daemon that an agent starts with `su -` into a login session."""
    recipe = RECIPES[name]
    with Scenario.start(replace(recipe, packages=(*recipe.packages, "libpam-systemd"))) as scenario:
        scenario.reboot_primary(*(("rm", "/var/lib/postgresql/cluster/PGSQL.lock") if name == "pgsql" else ()))


@pytest.mark.timeout(900)
def test_paf_fails_over_after_its_manual_setup() -> None:
    with Scenario.start(replace(RECIPES["paf"], wizard="")) as scenario:
        scenario.cut_power()
        scenario.recover_node()


@pytest.mark.timeout(900)
def test_paf_returns_after_the_loss_of_a_standby_and_of_all_nodes() -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        scenario.crash_replica()
        scenario.restart_after_power_loss("After a power loss of all nodes")


@pytest.mark.timeout(900)
def test_paf_restarts_a_killed_primary_once_and_fails_over_if_it_cannot() -> None:
    with Scenario.start(RECIPES["paf"]) as scenario:
        for _ in range(3):
            scenario.kill_postgresql()
        scenario.switch_over()
        scenario.break_postgresql()


@pytest.mark.timeout(900)
@pytest.mark.parametrize("name", ["pgsql", "paf"])
def test_postgresql_drops_a_fenced_standby_at_once(name: str) -> None:
    with Scenario.start(RECIPES[name]) as scenario:
        scenario.lose_postgresql_standby()


@pytest.mark.timeout(1500)
@pytest.mark.parametrize(
    ("name", "section"), [("pgsql", "Recovering without a standby"), ("mariadb", ""), ("redis", "")]
)
def test_two_nodes_with_a_voter_fail_over_but_promote_no_outdated_replica(name: str, section: str) -> None:
    with Scenario.start(replace(RECIPES[name], has_voter=True)) as scenario:
        scenario.cut_power()
        scenario.recover_node()

        outdated = scenario.start_stale_replica()
        scenario.expect_no_promotion(outdated, f"waits for {scenario.primary.name}")
        scenario.restart_primary(section)

        scenario.restart_primary_alone(section)


@pytest.mark.timeout(900)
def test_a_replica_that_was_in_standby_is_not_promoted() -> None:
    with Scenario.start(RECIPES["redis"]) as scenario:
        outdated = scenario.strand_stale_replica()
        scenario.expect_no_promotion(outdated, f"{scenario.primary.name} has the current data")
        run(scenario.primary, "cluster", "start")
        scenario.resume_primary()


@pytest.mark.smoke
def test_replicated_writes_survive_power_loss() -> None:
    """Use Redis, which is the quickest to install and to promote."""
    with Scenario.start(RECIPES["redis"]) as scenario:
        scenario.cut_power()
