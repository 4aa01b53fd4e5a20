"""How soon a loss is detected, and that it is not reported while the lost node may act, in virtual time."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.stack.effects import Effect
from hashell.stack.membership.effects import CpgConfchg, KeyChanged, NodelistChanged, QuorumChanged, VotesNodelist
from hashell.stack.membership.lease_announcements.state_machine import KEYS
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.lease_scenario import LeaseNetwork
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import derive_totem

TOLD = (CpgConfchg, KeyChanged, NodelistChanged, QuorumChanged, VotesNodelist)


def flat(members: tuple[int, ...], token_ms: int, seed: int = 1) -> RingNetwork:
    """Return a network with this token timeout for any node count, and the settings that a low one needs."""

    def config(n: int) -> RingConfig:
        totem = derive_totem(n, members, token_ms, 0)
        if token_ms < 210:
            retransmit = token_ms / 2200
            totem = replace(totem, join=0.03, token_retransmit=retransmit, hold=retransmit * 0.8 - 0.01)
        return RingConfig(totem, VoteConfig(n, expected=len(members), node_count=len(members)))

    network = RingNetwork(seed, members, config)
    network.check = False
    network.delay = (0.00005, 0.0003)
    return network


def formed(network: RingNetwork, nodes: tuple[int, ...] = ()) -> RingNetwork:
    for n in nodes or network.members:
        network.start(n)
    assert network.run_until(lambda: converged(network), 10)
    network.run(1)
    return network


def with_leases(network: RingNetwork, nodes: tuple[int, ...] = ()) -> RingNetwork:
    """Form the ring and enable the timing that leases use."""
    formed(network, nodes)
    for n in nodes or network.members:
        network.node(n).set_fast_timing(True)
    return network


def until_new_ring(network: RingNetwork) -> float:
    """Return the seconds until the running nodes have formed a new ring."""
    began = network.now
    assert network.run_until(lambda: converged(network), 10)
    return network.now - began


@pytest.mark.parametrize(
    "nodes, token_ms, limit",
    [(3, 150, 0.2), (3, 300, 0.37), (8, 150, 0.21), (8, 300, 0.4), (16, 150, 0.23), (16, 300, 0.41), (32, 300, 0.45)],
)
def test_lost_node_is_detected_shortly_after_the_token_timeout(nodes: int, token_ms: int, limit: float) -> None:
    network = formed(flat(tuple(range(1, nodes + 1)), token_ms))
    losses = []
    for lost in (nodes // 2 + 1, 1) if nodes > 3 else (2,):
        network.crash(lost)
        losses.append(until_new_ring(network))
        network.run(0.7)
    assert max(losses) < limit


def test_a_minority_waits_for_the_whole_consensus_timeout() -> None:
    network = formed(flat((1, 2, 3, 4, 5), 300))
    network.partition((1, 2), (3, 4, 5))
    began = network.now
    assert network.run_until(lambda: converged(network, [3, 4, 5]), 10)
    most = network.now - began
    assert network.run_until(lambda: converged(network, [1, 2]), 10)
    totem = network.node(1).config.totem
    assert most < totem.token + 2 * totem.grace_period
    assert network.now - began > totem.token - totem.hold + totem.consensus


@pytest.mark.parametrize("seed", range(5))
def test_loss_is_not_reported_before_the_lease_has_expired(seed: int) -> None:
    """A fourth node joins just as the third is lost, so the ring re-forms at once."""
    network = with_leases(flat((1, 2, 3, 4), 300, seed), (1, 2, 3))
    told: dict[int, float] = {}

    def note(node: int, effect: Effect) -> None:
        if isinstance(effect, TOLD):
            told.setdefault(node, network.now)

    network.on_effect = note
    network.do(3, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.1 + 0.013 * seed)
    told.clear()
    last = {n: network.node(n).totem.ring_seen for n in (1, 2)}
    network.crash(3)
    network.start(4)
    assert network.run_until(lambda: network.node(1).totem.memb_list == [1, 2, 4], 0.2)
    assert not {1, 2} & set(told)
    assert network.node(4).members in ((), (4,)), "node 4 need not have heard of the others yet"
    told.clear()
    assert network.run_until(lambda: converged(network), 1)
    assert set(told) == {1, 2, 4}
    assert min(told.values()) >= max(last.values()) + network.node(1).silence


def test_longer_lease_announced_by_a_member_extends_the_wait() -> None:
    network = with_leases(flat((1, 2, 3), 300))
    network.node(1).told_silence = 0.6
    assert network.node(1).silence == 0.6
    last = network.node(1).totem.ring_seen
    network.crash(3)
    until_new_ring(network)
    assert network.now >= last + 0.6


def test_join_forms_a_new_ring_without_delay() -> None:
    network = with_leases(flat((1, 2, 3), 1000), (1, 2))
    network.start(3)
    assert until_new_ring(network) < 0.1


def test_clean_leave_forms_a_new_ring_without_delay() -> None:
    network = with_leases(flat((1, 2, 3), 1000))
    network.leave(3)
    assert until_new_ring(network) < 0.1


def test_loss_produces_all_effects_that_report_it() -> None:
    """Otherwise the test that no loss is reported early could not fail."""
    network = formed(flat((1, 2, 3), 300))
    seen: set[type[Effect]] = set()
    network.on_effect = lambda n, e: seen.add(type(e))
    for n in (1, 3):
        network.do(n, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.2)
    seen.clear()
    network.crash(3)
    until_new_ring(network)
    assert {CpgConfchg, NodelistChanged, QuorumChanged, VotesNodelist} <= seen


@pytest.mark.parametrize(
    "token_ms, stall_ms, anew, thrown_out",
    [
        (150, 100, False, False),
        (150, 130, True, False),
        (300, 250, False, False),
        (300, 300, True, False),
        (1000, 800, False, False),
        (1000, 950, True, False),
    ],
)
def test_stall_causes_no_more_than_the_expected_membership_change(
    token_ms: int, stall_ms: int, anew: bool, thrown_out: bool
) -> None:
    """The parameters give the worst permitted outcome: a new membership, and exclusion of the node."""
    network = formed(flat((1, 2, 3), token_ms, seed=5))
    for turn in range(12):
        network.run(1 + 0.025 * turn)
        before = len(network.log)
        network.freeze(1 + turn % 3, stall_ms / 1000)
        network.run(stall_ms / 1000 + 1.5)
        assert converged(network)
        said = [text for _, _, text in network.log[before:]]
        assert anew or not any("new membership" in text for text in said)
        assert thrown_out or not any("left:" in text for text in said)


def test_membership_daemon_restart_without_leases_causes_no_delay() -> None:
    network = formed(flat((1, 2, 3), 1000))
    network.crash(3)
    for n in (1, 2):
        network.do(n, lambda node: node.refused(3))
    assert until_new_ring(network) < 0.5
    network.start(3)
    assert until_new_ring(network) < 0.1


def test_flapping_node_does_not_delay_notifications_indefinitely() -> None:
    """Its membership daemon exits repeatedly, at intervals shorter than the wait after a loss."""
    network = with_leases(flat((1, 2, 3), 1000))
    told: list[float] = []
    network.on_effect = lambda n, e: told.append(network.now) if n == 1 and isinstance(e, NodelistChanged) else None
    for _ in range(4):
        network.crash(3)
        for n in (1, 2):
            network.do(n, lambda node: node.refused(3))
        network.run(0.33)
        network.start(3)
        network.run(0.33)
    assert told


def test_node_that_returns_before_its_loss_is_reported_leaves_and_rejoins() -> None:
    network = with_leases(flat((1, 2, 3, 4), 3000), (1, 2, 3))
    network.do(1, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.do(3, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.1)
    changes: list[CpgConfchg] = []
    network.on_effect = lambda n, e: changes.append(e) if n == 1 and isinstance(e, CpgConfchg) else None
    network.crash(3)
    for n in (1, 2):
        network.do(n, lambda node: node.refused(3))
    network.run(0.2)
    network.partition((1, 2), (3,))
    network.start(3)
    network.do(3, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.5)
    network.heal()
    assert network.run_until(lambda: network.node(1).totem.memb_list == [1, 2, 3], 2)
    assert not changes
    network.start(4)
    assert network.run_until(lambda: converged(network), 10)
    assert [member.nodeid for change in changes for member in change.left] == [3]
    assert [member.nodeid for member in network.node(1).cpg.membership(b"group")] == [1, 3]


def _usual(seed: int) -> LeaseNetwork:
    """Return a formed ring of three nodes with leases and unslewed clocks."""
    network = LeaseNetwork(seed, 3)
    network.idle_after = 30
    for node, machine in network.machines.items():
        machine.slew(1.0)
        network.start(node)
    network.run(8)
    return network


@pytest.mark.parametrize("seed", range(4))
def test_healthy_nodes_keep_transmitting_while_another_is_lost(seed: int) -> None:
    network = _usual(seed)
    (speaker,) = [n for n, machine in network.machines.items() if machine.speaks()]
    network.run(0.01 * seed)
    network.crash(speaker % 3 + 1)
    for _ in range(600):
        network.run(0.001)
        assert network.machines[speaker].speaks(), f"silent at {network.now:.3f}"


def test_token_stops_circulating_soon_after_a_message() -> None:
    """Token handling has the highest priority, just when the nodes are busiest."""
    network = _usual(0)
    totem = network.node(2).totem
    network.do(2, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.1)
    assert network.run_until(lambda: totem.token_held, 1)
    before = totem.rotations
    network.do(2, lambda node: node.cpg_mcast(1, b"news", network.now))
    network.run(0.05)
    assert totem.rotations - before < 25


def test_token_is_not_held_while_a_node_misses_a_message() -> None:
    """A node needs the token to request a retransmission."""
    network = _usual(0)
    totem = network.node(1).totem
    network.do(2, lambda node: node.cpg_join(1, b"group", 4000, network.now))
    network.run(0.1)
    network.missed = {(1, 3): 1.0, (2, 3): 1.0}
    network.do(2, lambda node: node.cpg_mcast(1, b"news", network.now))
    before = totem.rotations
    network.run(5 * totem.config.hold)
    assert totem.rotations - before > 20


@pytest.mark.parametrize("token, limit", [(0.15, 0.21), (0.3, 0.37), (1.0, 1.15)])
def test_with_leases_a_loss_is_acted_upon_soon_after_the_token_timeout(token: float, limit: float) -> None:
    network = LeaseNetwork(3, 3)
    for node in network.members:
        network.start(node)
        network.node(node).choose_token(token)
    network.run(8)
    began = network.now
    network.crash(2)
    silent = f"{KEYS}silent.2"
    assert network.run_until(lambda: all(silent in network.node(n).cmap.values for n in (1, 3)), 2)
    assert network.now - began < limit


@pytest.mark.parametrize("token_ms", [150, 300, 1000, 3000])
@pytest.mark.parametrize("nodes", [3, 16, 32])
def test_fast_timing_excludes_a_node_no_sooner_than_normal_timing(token_ms: int, nodes: int) -> None:
    usual = derive_totem(1, tuple(range(1, nodes + 1)), token_ms, 0)
    """But for the few milliseconds for which an idle ring rests between two rounds."""
    brisk, rest = usual.with_lease_timing(), 0.01 if 150 < token_ms < 600 else 0.0
    assert brisk.token + brisk.grace_period - brisk.hold >= usual.token + usual.grace_period - usual.hold - rest - 1e-9
    assert brisk.token - brisk.hold >= usual.token - usual.hold - rest - 1e-9
    assert brisk.max_renewal_gap <= usual.max_renewal_gap


@pytest.mark.parametrize("stall", [0.3, 0.46])
def test_healthy_nodes_keep_transmitting_while_another_rejoins(stall: float) -> None:
    for seed in range(2):
        network = _usual(seed)
        (speaker,) = [n for n, machine in network.machines.items() if machine.speaks()]
        network.run(0.01 * seed)
        network.freeze(speaker % 3 + 1, stall)
        for _ in range(1000):
            network.run(0.001)
            assert network.machines[speaker].speaks(), f"silent at {network.now:.3f}"


@pytest.mark.parametrize("leases", [True, False])
def test_membership_change_keeps_a_node_with_packet_loss(leases: bool) -> None:
    network = (with_leases if leases else formed)(flat((1, 2, 3), 300))
    for turn in range(90):
        network.lossy = {1 + turn % 3: 0.2}
        for n in network.members:
            node = network.node(n)
            network.apply(n, node.call(node.totem.force_gather))
        network.run(0.4)
    assert not [text for _, _, text in network.log if "left:" in text]
