"""Whole rings in virtual time: order, virtual synchrony and convergence under random faults, from seeds."""

from __future__ import annotations

import os

import pytest

from tests.simulation.network import RingNetwork, converged
from tests.simulation.ring_scenario import Scenario, run_seed
from tests.support.ring_config import build_ring_config

SEEDS = int(os.environ.get("HASHELL_SEEDS", "60"))
CHUNK = 20


@pytest.mark.parametrize("first", range(0, SEEDS, CHUNK))
def test_random_faults_preserve_virtual_synchrony(first: int) -> None:
    delivered = 0
    for seed in range(first, min(first + CHUNK, SEEDS)):
        delivered += sum(len(life.all_delivered()) for life in run_seed(seed).lives)
    assert delivered > 0


def test_same_seed_gives_an_identical_run() -> None:
    runs = [run_seed(7) for _ in range(2)]
    logs = [[(life.node_id, life.all_delivered()) for life in run.lives] for run in runs]
    assert logs[0] == logs[1]
    assert runs[0].net.packets == runs[1].net.packets


def test_wrong_delivery_order_is_detected() -> None:
    scenario = Scenario(3)
    scenario.run()
    phase = max((p for life in scenario.lives for p in life.phases), key=lambda p: len(p.delivered))
    phase.delivered.reverse()
    with pytest.raises(AssertionError, match="seed 3"):
        scenario.check()


def test_crash_is_noticed_after_token_and_consensus_timeouts() -> None:
    net = RingNetwork(1, (1, 2, 3))
    for n in net.members:
        net.start(n)
    assert net.run_until(lambda: converged(net), 5)
    net.run(3)
    net.crash(2)
    began = net.now
    assert net.run_until(lambda: converged(net), 5)
    config = net.node(1).config.totem
    assert config.token * 0.5 < net.now - began < config.token + config.consensus + 0.2


def test_orderly_leave_needs_no_timeout() -> None:
    net = RingNetwork(2, (1, 2, 3))
    for n in net.members:
        net.start(n)
    assert net.run_until(lambda: converged(net), 5)
    net.leave(3)
    began = net.now
    assert net.run_until(lambda: converged(net), 5)
    assert net.now - began < 0.1


def test_idle_ring_is_quiet() -> None:
    net = RingNetwork(3, (1, 2, 3))
    for n in net.members:
        net.start(n)
    assert net.run_until(lambda: converged(net), 5)
    net.run(5)
    before = net.packets
    net.run(10)
    rotations = 10 / net.node(1).config.totem.hold
    assert net.packets - before < rotations * 20


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("delay, loss", [((0.0002, 0.001), 0.1), ((0.05, 0.1), 0.03)], ids=["lossy", "far and lossy"])
def test_packet_loss_causes_no_new_membership(delay: tuple[float, float], loss: float, seed: int) -> None:
    """A message can arrive later than a token timeout: each lost token costs a retransmission interval, and the message
    is requested only after several rotations.
    """
    net = RingNetwork(seed, (1, 2, 3), lambda n: build_ring_config(n, (1, 2, 3), token_ms=1000))
    net.delay = delay
    for n in net.members:
        net.start(n)
    assert net.run_until(lambda: converged(net), 30)
    ring = net.node(1).ring
    for n in net.members:
        net.do(n, lambda node: node.cpg_join(1, b"group", 4000 + node.node_id, net.now))
    net.run(1)
    net.loss = loss
    for turn in range(600):
        net.do(turn % 3 + 1, lambda node: node.cpg_mcast(1, b"x" * 500, net.now))
        net.run(0.05)
    assert converged(net)
    assert net.node(1).ring == ring, [text for _, _, text in net.log if "waited" in text]


def test_temporary_one_way_link_failure_causes_no_new_membership() -> None:
    """Node 3 cannot receive from node 1, the next token holder, which retransmits what node 3 misses."""
    net = RingNetwork(4, (1, 2, 3), lambda n: build_ring_config(n, (1, 2, 3), token_ms=1000))
    for n in net.members:
        net.start(n)
    assert net.run_until(lambda: converged(net), 30)
    ring = net.node(1).ring
    net.do(1, lambda node: node.cpg_join(1, b"group", 4000, net.now))
    net.run(1)
    net.deaf[1, 3] = None
    net.do(1, lambda node: node.cpg_mcast(1, b"x", net.now))
    net.run(1.5 * net.node(1).config.totem.token)
    net.heal()
    net.run(3)
    assert converged(net) and net.node(1).ring == ring


def test_node_with_an_incomplete_nodelist_stays_in_the_ring() -> None:
    """The node was off when another was added. The other members retransmit the messages between the two."""
    members = (1, 2, 3, 4)
    net = RingNetwork(0, members, lambda n: build_ring_config(n, members[:3] if n == 2 else members, token_ms=300))
    net.deaf.update({(2, 4): None, (4, 2): None})
    for node_id in (1, 3, 4):
        net.start(node_id)
    assert net.run_until(lambda: converged(net, [1, 3, 4]), 10)
    net.start(2)
    assert net.run_until(lambda: converged(net), 10)
    rings = len([words for _, _, words in net.log if "was formed" in words])
    net.run(10)
    assert converged(net) and len([words for _, _, words in net.log if "was formed" in words]) == rings


def test_partly_connected_node_is_identified_while_it_tries_to_join() -> None:
    members = (1, 2, 3)
    net = RingNetwork(0, members, lambda n: build_ring_config(n, members, token_ms=300))
    net.deaf.update({(1, 2): None, (2, 1): None})
    for node_id in (2, 3):
        net.start(node_id)
    assert net.run_until(lambda: converged(net, [2, 3]), 10)
    net.start(1)
    net.run(10)
    assert net.node(3).totem.find_partly_connected(net.now) in ([1], [2])
    net.heal()
    assert net.run_until(lambda: converged(net), 10)
    assert [net.node(n).totem.find_partly_connected(net.now) for n in members] == [[], [], []]
