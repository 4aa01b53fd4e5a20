"""Token timeout proposals for clusters that cannot have a fencing lease."""

from __future__ import annotations

import pytest

from hashell.lightclass import replace
from hashell.status.membership.token_timeout_recommendation import propose
from tests.status.membership.test_fencing_lease_status import VAGUE
from tests.status.membership.test_ring import FLAT, late, seen


@pytest.mark.parametrize(
    ("current", "proposed", "survived"),
    [(300, 3650, "0."), (1000, 3650, "1.5"), (3000, 3000, "4.5"), (9000, 3650, "13.5")],
)
def test_two_nodes_get_a_timeout_that_survives_dropouts(current: int, proposed: int, survived: str) -> None:
    view = seen({**FLAT, "totem.token": current, "runtime.config.totem.token": current}, **late(5, 5))
    proposal = propose(replace(view, names={1: "node1", 2: "node2"}))
    assert proposal.token == proposed and f"survive about {survived}" in proposal.reasons[0]


@pytest.mark.parametrize(
    ("reason", "proposed"),
    [(None, 3650), ("with a quorum device, half of the nodes", 3650), (VAGUE, 300), ("this node only votes", 300)],
)
def test_three_nodes_get_a_short_timeout_only_if_a_lease_is_possible(reason: str | None, proposed: int) -> None:
    facts = {} if reason is None else {"runtime.lease.state": "none", "runtime.lease.reason": reason}
    assert propose(replace(seen(FLAT, **late(5, 5)), facts=facts)).token == proposed
