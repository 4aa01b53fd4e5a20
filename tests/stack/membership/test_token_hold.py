"""Holding an idle token early saves rotations without delaying or losing messages. Runs in virtual time."""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.stack.effects import Effect
from hashell.stack.membership.effects import DeliverCpg
from hashell.stack.membership.state_machine import RingConfig
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import build_ring_config

NODES = (1, 2, 3)


class Ring(RingNetwork):
    """Three nodes in one process group. Those in `legacy` count idle rotations as Corosync does."""

    def __init__(self, legacy: tuple[int, ...] = (), seed: int = 1) -> None:
        super().__init__(seed, NODES, self._configure, self._record)
        self.check = False
        self.legacy = legacy
        self.delivered: dict[int, list[bytes]] = {node: [] for node in NODES}
        self.boot(*NODES)

    def _configure(self, node: int) -> RingConfig:
        config = build_ring_config(node, NODES, token_ms=3000)
        return replace(config, totem=replace(config.totem, may_hold_early=node not in self.legacy))

    def _record(self, node: int, effect: Effect) -> None:
        if isinstance(effect, DeliverCpg):
            self.delivered[node].append(effect.data)

    def boot(self, *nodes: int) -> None:
        for node in nodes:
            self.start(node)
        assert self.run_until(lambda: converged(self), 20)
        for node in nodes:
            self.do(node, lambda core: core.cpg_join(1, b"group", 4000, self.now))
        self.run(1)

    def send(self, node: int, data: bytes) -> None:
        self.do(node, lambda core: core.cpg_mcast(1, data, self.now))

    def count_rotations_per_message(self) -> int:
        before = self.node(2).totem.rotations
        self.send(2, b"message")
        self.run(0.3)
        return self.node(2).totem.rotations - before


def test_the_ring_holds_early_only_while_all_members_support_it() -> None:
    ring = Ring()
    assert ring.count_rotations_per_message() <= 7
    ring.crash(3)
    ring.legacy = (3,)
    ring.boot(3)
    assert ring.count_rotations_per_message() > 30
    ring.leave(3)
    ring.run(2)
    assert ring.count_rotations_per_message() <= 7


def test_a_reload_with_an_explicit_count_takes_effect() -> None:
    ring = Ring()
    ring.legacy = NODES
    for node in NODES:
        ring.node(node).reconfigure(ring.config(node))
    assert ring.count_rotations_per_message() > 30


@pytest.mark.parametrize("legacy", [(), (1,), (3,)])
@pytest.mark.parametrize("sender", NODES)
def test_a_long_message_does_not_wait_for_the_hold_timer(legacy: tuple[int, ...], sender: int) -> None:
    ring = Ring(legacy)
    for pause_ms in range(16):
        ring.send(2, b"first")
        ring.run(pause_ms / 1000)
        ring.send(sender, bytes(30_000))
        ring.run(0.03)
        assert [len(messages) for messages in ring.delivered.values()] == [2 * (pause_ms + 1)] * 3


def test_a_lost_message_is_retransmitted_before_the_token_is_held() -> None:
    ring = Ring()
    ring.missed = {(1, 3): 1.0, (2, 3): 1.0}
    ring.send(2, b"message")
    ring.run(0.025)
    ring.heal()
    ring.run(0.05)
    assert ring.delivered[3] == [b"message"]


@pytest.mark.parametrize("seed", range(3))
def test_packet_loss_changes_neither_order_nor_membership(seed: int) -> None:
    ring = Ring(seed=seed)
    before = ring.node(1).ring
    ring.loss = 0.05
    for number in range(60):
        ring.send(ring.random.choice(NODES), bytes([number]))
        ring.run(ring.random.choice((0.002, 0.01, 0.5)))
    ring.run(10)
    assert len(ring.delivered[1]) == 60
    assert ring.delivered[1] == ring.delivered[2] == ring.delivered[3]
    assert ring.node(1).ring == before
