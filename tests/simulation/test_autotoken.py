"""Automatic token timeout in virtual time: all members of a ring use the same value."""

from __future__ import annotations

import pytest

from hashell.stack.effects import Effect
from hashell.stack.membership.auto_token_timeout.common_token import CommonToken
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import derive_totem

TICK = 0.25


class Choosing(RingNetwork):
    """`needs` has the required milliseconds of each node that enables the automatic timeout."""

    def __init__(self, needs: dict[int, int], size: int = 3, file: int = 300, seed: int = 1) -> None:
        members = tuple(range(1, size + 1))
        self.file, self.needs, self.common = file, needs, dict[int, CommonToken]()
        self.alarms: list[int] = []
        super().__init__(seed, members, self._configure, self._pass_on)

    def _configure(self, node: int) -> RingConfig:
        count = len(self.members)
        totem = derive_totem(node, self.members, self.file, 0)
        return RingConfig(totem, VoteConfig(node, expected=count, node_count=count))

    def start(self, node_id: int) -> None:
        super().start(node_id)
        self.common[node_id] = CommonToken(
            self.node(node_id), lambda effects: self.apply(node_id, effects), lambda token: self.alarms.append(node_id)
        )
        self._tick(node_id, self.hosts[node_id].generation)

    def _tick(self, node_id: int, generation: int) -> None:
        if self.hosts[node_id].generation == generation:
            if node_id in self.needs and self.now >= self.hosts[node_id].frozen_until:
                self.common[node_id].tick(self.needs[node_id], 0, self.now)
            self.at(TICK, lambda: self._tick(node_id, generation))

    def _pass_on(self, node_id: int, effect: Effect) -> None:
        common = self.common.get(node_id)
        if common and node_id in self.needs and isinstance(effect, CommonToken.effects):
            common.effect(effect, self.now)

    def tokens(self) -> set[int]:
        return {round(self.node(n).timing.token * 1000) for n in self.up()}


def formed(needs: dict[int, int], **options: int) -> Choosing:
    network = Choosing(needs, **options)
    for node in network.members:
        network.start(node)
    assert network.run_until(lambda: converged(network), 10)
    network.run(2)
    return network


def rings(network: RingNetwork) -> int:
    return sum("new membership" in text for _, _, text in network.log)


def test_all_members_use_the_highest_required_token_timeout() -> None:
    network = formed({1: 150, 2: 400, 3: 150})
    assert network.tokens() == {400}
    before = rings(network)
    for need in (1000, 150, 650, 150, 1000):
        network.needs[2] = need
        network.run(3)
        assert network.tokens() == {need}
    assert rings(network) == before


@pytest.mark.parametrize("file", [300, 1000])
def test_configured_timeout_applies_if_a_member_announces_none(file: int) -> None:
    network = formed({1: 150, 2: 150, 3: 150}, file=file)
    assert network.tokens() == {150}
    network.crash(3)
    assert network.run_until(lambda: converged(network), 10)
    network.run(1)
    del network.needs[3]
    before = rings(network)
    network.start(3)
    assert network.run_until(lambda: converged(network), 10)
    assert network.tokens() == {file}
    network.run(20)
    assert network.tokens() == {file}
    assert rings(network) == before + 4, "the third went alone first, then all three came together"


def test_disabling_auto_token_on_one_node_restores_the_configured_timeout() -> None:
    network = formed({1: 150, 2: 600, 3: 150})
    del network.needs[2]
    network.common[2].stop()
    network.run(1)
    assert network.tokens() == {600, 300}, "nobody lowers it in a hurry"
    network.run(15)
    assert network.tokens() == {300}


@pytest.mark.parametrize("seed", range(4))
def test_excluded_node_that_returns_soon_counts_as_a_false_alarm(seed: int) -> None:
    network = formed({1: 150, 2: 150, 3: 150}, seed=seed)
    network.freeze(seed % 3 + 1, 0.6)
    network.run(3)
    assert network.alarms.count(seed % 3 + 1) == 1
    before = len(network.alarms)
    network.partition((1, 2))
    network.run(5)
    network.heal()
    network.run(3)
    assert len(network.alarms) == before, "a cable that was out for long is none"
