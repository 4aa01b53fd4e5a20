"""Which services the fencing lease covers in a cluster with remote or guest nodes."""

from __future__ import annotations

import pytest

from hashell.model.fencing_lease_policy import Obstacle, ObstacleReason, coverage_of, find_covered
from tests.model.fencing_lease_policy.cibs import BAN, NODES, SITE, cib


@pytest.mark.parametrize(
    "constraints",
    [
        BAN,
        "location l site -inf: far\nlocation m { ip web } -inf: guest",
        "location l /^si/ rule -inf: #kind eq remote or #kind eq container or rack eq 1",
        "location l site rule -inf: #uname ne n1 and #uname ne n2",
        "property symmetric-cluster=false\nlocation l site 1: n1\nlocation m site rule 1: #kind eq cluster",
    ],
)
def test_an_address_confined_to_cluster_nodes_is_covered(constraints: str) -> None:
    assert set(find_covered(cib(SITE + NODES + constraints))) == {"ip", "web"}


@pytest.mark.parametrize(
    "constraints",
    [
        "",
        "location l site -inf: far",
        "location l site rule -inf: #kind eq remote",
        "location l site rule -1000: #kind ne cluster",
        "location l web rule -inf: #kind ne cluster",
        "location l /^ip/ rule -inf: #kind ne cluster",
        "location l site rule $role=Promoted -inf: #kind ne cluster",
        "location l site rule -inf: #kind ne cluster and rack eq 1",
        "location l site rule -inf: #kind ne cluster and date lt 2099-01-01",
        "property symmetric-cluster=false\nlocation l site 1: far",
        "property symmetric-cluster=false\nlocation l site rule 1: rack eq 1",
    ],
)
def test_an_address_that_may_run_on_a_remote_node_waits(constraints: str) -> None:
    assert coverage_of(cib(SITE + NODES + constraints)).waiting["web"] == Obstacle(ObstacleReason.REMOTE_ADDRESS, "ip")


@pytest.mark.parametrize("id", ["far", "vm"])
def test_a_resource_that_provides_a_node_is_never_covered(id: str) -> None:
    found = coverage_of(cib(f"{SITE}{NODES}{BAN}order o site {id}\nrsc_defaults fencing-lease=yes"))
    assert not found.covered and found.waiting["ip"] == Obstacle(ObstacleReason.REMOTE, id)
