"""Quorum is predicted from the votes, and every prediction announces self-fencing."""

import pytest

from hashell.lightclass import replace
from hashell.model.quorum.votes import Votes
from hashell.model.text.xml_format import parse
from hashell.operations.node_loss import keeps_quorum
from hashell.prediction.fault_tolerance import SELF_FENCING, FaultSimulator, rank
from hashell.prediction.tolerance_report import table_lines
from hashell.prediction.what_if import lose_node
from hashell.status.time_formats import host_now
from tests.stack.pengine import cibs
from tests.status.clusters import ring_with_voter


@pytest.mark.parametrize("names", [{1: "n1", 2: "n2"}, {1: "1", 2: "2"}])
@pytest.mark.parametrize(
    "votes, dispensable",
    [
        (Votes(2, 2, 2, {1: 1, 2: 1}), []),
        (Votes(3, 3, 2, {1: 2, 2: 1}), ["n2"]),
        (Votes(2, 2, 2, {1: 1, 2: 1}, "lowest"), ["n2"]),
        (Votes(2, 2, 2, {1: 1, 2: 1}, "highest"), ["n1"]),
        (Votes(2, 2, 2, {1: 1, 2: 1}, "7 2 1"), ["n1"]),
    ],
)
def test_weights_and_the_tie_breaker_decide_which_node_may_leave(names, votes, dispensable):
    ring = replace(ring_with_voter(1, 2), names=names, votes=votes, voters={})
    assert [node for node in ("n1", "n2") if keeps_quorum(parse(cibs.cib("")), [node], ring)] == dispensable


@pytest.mark.parametrize("policy", ["stop", "fence"])
def test_simulated_losses_announce_self_fencing(policy):
    device = '<primitive id="fence" class="stonith" type="fence_dummy"/>'
    cib = parse(cibs.cib(device, config=cibs.options(no_quorum_policy=policy, stonith_enabled="true")))
    ring = ring_with_voter(1, 2)
    simulator = FaultSimulator(cib, 1, host_now(), ring)
    for lines in (lose_node(cib, "n2", ring=ring).lines, table_lines(simulator, rank(list(simulator.outcomes())))):
        assert (SELF_FENCING in " ".join(lines)) is (policy == "fence"), lines
