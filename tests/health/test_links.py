"""Health and `corosync status` judge the links from the same views of all nodes."""

from __future__ import annotations

from typing import Any
from unittest.mock import Mock

import pytest

from hashell.client.host import this_host
from hashell.health.network import assess_links
from hashell.health.prober import Prober
from hashell.health.results import State
from hashell.lightclass import replace
from hashell.status.membership.advice import advice, list_link_faults
from hashell.status.membership.output_formats import status_json
from hashell.status.membership.peer_views import NOT_INSTALLED, parse_view
from hashell.status.membership.ring_status import LinkView, RingView, Stalls
from tests.status.membership.samples import seen

LINK = LinkView(3, 0, "10.0.0.2", "10.0.0.3", True)


def build_ring(**link: Any) -> RingView:
    """Return node1's view, together with node2's report on its link to node3."""
    peer = replace(seen(), here=2, stalls=Stalls(0, 0, 0, 0, ""), links=(replace(LINK, **link),))
    return replace(seen(), peers=(parse_view(seen(), status_json(peer).encode()),))


@pytest.mark.parametrize(
    ("link", "loss_now", "state"),
    [
        ({}, 0, State.OK),
        ({"downs": 1, "failed_ago": 9}, 0, State.OK),
        ({"connected": False}, 0, State.PROBLEM),
        ({"loss": 0.2}, 0.2, State.PROBLEM),
        ({"loss": 0.2}, 0, State.NOTE),
        ({"loss": 0.2}, 1, State.NOTE),
    ],
)
def test_link_between_other_nodes_is_a_problem_while_its_fault_lasts(
    monkeypatch: pytest.MonkeyPatch, link: dict[str, Any], loss_now: float, state: State
) -> None:
    monkeypatch.setattr(Prober, "ask", lambda *_: {"node2": {"loss": loss_now}})
    ring = build_ring(**link)
    assert [check.state for check in assess_links(Mock(hosts={"node2": this_host()}), ring)] == [state]
    assert ("healthy" if state is State.OK else "from node2 to node3") in advice(ring)


@pytest.mark.parametrize(("reason", "state"), [("timed out", State.UNKNOWN), (NOT_INSTALLED, State.NOTE)])
def test_member_without_a_view_is_not_called_healthy(reason: str, state: State) -> None:
    ring = replace(build_ring(), unseen={"node3": reason})
    found = assess_links(Mock(), ring)
    assert found[-1].state is state and "node3" not in found[0].examined and "healthy" not in advice(ring)


def test_cumulative_loss_of_a_corosync_peer_is_ignored() -> None:
    peer = replace(seen(), here=2, links=(replace(LINK, loss=0.2),))
    assert not list(list_link_faults(parse_view(seen(), status_json(peer).encode())))


def test_ring_that_is_forming_is_not_called_healthy() -> None:
    assert "healthy" not in advice(replace(seen(), gathers_in_a_row=1))


@pytest.mark.parametrize(("age", "expected"), [(61, []), (90, ["node2"])])
def test_link_that_failed_before_the_loss_of_its_node_is_named(age: int, expected: list[str]) -> None:
    own = replace(LINK, connected=False, failed_ago=60)
    ring = replace(build_ring(connected=False, failed_ago=age), members=(1, 2), links=(own,))
    assert [each.source for each in list_link_faults(ring) if "failed first" in each.text] == expected
