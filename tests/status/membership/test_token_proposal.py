"""Token timeout proposals for clusters that cannot have a fencing lease, run on a cloud or use DLM."""

from __future__ import annotations

import pytest

from hashell.lightclass import replace
from hashell.status.membership.token_proposal import propose
from hashell.system.cloud import AZURE, GOOGLE, Cloud
from tests.status.membership.samples import FLAT, VAGUE, late, seen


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


@pytest.mark.parametrize(
    ("cloud", "has_dlm", "current", "proposed"),
    [
        (AZURE, False, 30000, 30000),
        (AZURE, True, 300, 30000),
        (GOOGLE, False, 30000, 30000),
        (None, True, 300, 3000),
        (None, True, 10000, 10000),
    ],
)
def test_quiet_hosts_get_no_short_timeout_on_a_cloud_or_with_dlm(
    cloud: Cloud | None, has_dlm: bool, current: int, proposed: int
) -> None:
    view = seen({**FLAT, "totem.token": current, "runtime.config.totem.token": current}, **late(5, 5))
    proposal = propose(replace(view, facts={"runtime.lease.state": "held"}), cloud, has_dlm=has_dlm)
    assert (proposal.token, proposal.changes) == (proposed, proposed != current)
