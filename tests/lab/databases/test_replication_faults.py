"""A replica that is cut off or paused fails the health check and is not promoted, whatever its agent reports."""

from __future__ import annotations

import pytest

from tests.lab.databases.recipes import RECIPES
from tests.lab.databases.replication import ReplicationScenario
from tests.lab.harness.website import run

pytestmark = pytest.mark.usefixtures("lab")


@pytest.mark.timeout(900)  # This may be the case that builds the image.
@pytest.mark.parametrize(
    "name", [pytest.param("redis", marks=(pytest.mark.smoke, pytest.mark.full)), "mariadb", "pgsql", "paf"]
)
def test_replica_that_does_not_follow_is_reported_and_not_promoted(name: str) -> None:
    with ReplicationScenario.start(RECIPES[name]) as scenario:
        run(scenario.primary, "cluster", "health")
        scenario.switch_over_without_alarm()
        scenario.survive(scenario.cut_link)
        scenario.survive(scenario.pause_replica)
        if name in ("mariadb", "pgsql"):  # pairs whose commits wait for the standby
            scenario.lose_acknowledgements()
        if name in ("redis", "mariadb"):  # PostgreSQL's agents demote by stopping the server.
            scenario.demote_unchecked()
        scenario.cut_power()
