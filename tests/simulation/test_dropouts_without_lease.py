"""Clusters without a fencing lease survive the dropouts that `cluster init` and `corosync tune` promise."""

from __future__ import annotations

import pytest

from hashell.stack.corosyncconf.timing import DROPOUT_SECONDS, TOLERANT_TOKEN_MS, estimate_survivable_dropout
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.cluster_scenario import PAIR, ClusterScenario
from tests.simulation.knetring import KnetLinks
from tests.simulation.network import converged
from tests.support.ring_config import derive_totem


def test_a_new_pair_neither_stops_nor_fences() -> None:
    """The judge raises on any stop or fencing, because no node is marked as troubled."""
    scenario = ClusterScenario(0, rounds=0, layout=PAIR)
    scenario.cluster.token_ms = TOLERANT_TOKEN_MS
    scenario.begin()
    for seconds in (1, DROPOUT_SECONDS, DROPOUT_SECONDS + 1, DROPOUT_SECONDS + 2):
        scenario.net.partition((1,), (2,))
        scenario.net.run(seconds)
        scenario.recover()


@pytest.mark.parametrize("nodes", [2, 3])
@pytest.mark.parametrize("token_ms", [300, 1000, TOLERANT_TOKEN_MS])
def test_no_node_is_excluded_within_the_estimated_dropout(nodes: int, token_ms: int) -> None:
    members = tuple(range(1, nodes + 1))

    def configure(node: int) -> RingConfig:
        votes = VoteConfig(node, expected=nodes, node_count=nodes, two_node=nodes == 2)
        return RingConfig(derive_totem(node, members, token_ms, 0), votes)

    def is_split() -> bool:
        return any(len(net.node(node).totem.memb_list) < nodes for node in members)

    net, totem = KnetLinks(1, members, configure), configure(1).totem
    net.delay = (0.00005, 0.0003)
    net.connect(token_ms)
    for node in members:
        net.start(node)
    assert net.run_until(lambda: converged(net), 30)
    for _ in range(10):
        assert not net.run_until(is_split, totem.token * (6 + net.random.random()))
        net.partition(members[1:])
        assert not net.run_until(is_split, estimate_survivable_dropout(totem.token, totem.consensus, nodes))
        net.heal()
    assert not net.run_until(is_split, 3 * totem.token)
