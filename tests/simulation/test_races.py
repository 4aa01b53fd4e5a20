"""Scripted races violate no invariant."""

from __future__ import annotations

import pytest

from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import WITH_VOTER, ClusterScenario
from tests.simulation.races import RACES
from tests.simulation.starts import shared_start


@shared_start
def start(layout: Layout) -> ClusterScenario:
    scenario = ClusterScenario(0, layout=layout)
    scenario.begin()
    return scenario


@pytest.mark.parametrize(
    ("layout", "name"), [*((Layout(3), name) for name in RACES), (WITH_VOTER, "return_with_late_lease_report")]
)
def test_race_violates_no_invariant(layout: Layout, name: str) -> None:
    scenario = start(layout)
    scenario.net.run(3.0)  # the DC precomputes its failover plans
    RACES[name](scenario.cluster)
    scenario.recover()
