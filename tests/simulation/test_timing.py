"""The bounds of `hashell.model.timing.formulas` hold for the real ring, at token timeouts from 150 ms to 60 s."""

from __future__ import annotations

import random
from dataclasses import replace

import pytest

from hashell.model.timing.formulas import SHORTCUT_LIMIT, RingTiming
from hashell.stack.membership.effects import QuorumChanged
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.lease_scenario import LeaseNetwork
from tests.simulation.network import RingNetwork, converged
from tests.support.ring_config import derive_totem

#: Sixteen steps of a constant factor, and the tokens on both sides of the limit for shortcuts.
TOKENS = sorted({*(round(150 * 400 ** (step / 15)) for step in range(16)), 1000, 1136, 1137, 30_000})
#: Seconds for the packets that form and synchronise a ring.
FORMING = 0.05


def make_config(node, members, token_ms, consensus_factor=1.2):
    """Return a ring configuration that sends few packets, so that a long token costs no more than a short one."""
    totem = derive_totem(node, members, token_ms, 0)
    totem = replace(
        totem,
        consensus=totem.token * consensus_factor,
        join=max(0.03, totem.token / 20),
        merge=max(0.2, totem.token / 5),
        seqno_unchanged_const=2,
    )
    return RingConfig(totem, VoteConfig(node, expected=len(members), node_count=len(members)))


class Split:
    """A stable ring with a random minority, which records when each side learns that it has lost the other."""

    def __init__(self, token_ms, seed):
        self.random = chance = random.Random(f"{token_ms} {seed}")
        members = tuple(range(1, chance.choice((3, 3, 4, 5)) + 1))
        self.minority = tuple(chance.sample(members, (len(members) - 1) // 2))
        self.majority = tuple(node for node in members if node not in self.minority)
        factor = chance.choice((1.2, 1.2, 2, 4))
        self.net = RingNetwork(seed, members, lambda node: make_config(node, members, token_ms, factor))
        self.net.check = False
        totem = self.net.config(1).totem
        self.timing = RingTiming(totem.token, totem.consensus, totem.hold)
        for node in members:
            self.net.start(node)
        assert self.net.run_until(lambda: converged(self.net), 10 * self.timing.detection)
        for node in members:
            self.net.node(node).set_fast_timing(bool(seed % 2))
        self.net.run(totem.token * (1 + chance.random()))
        self.learned = {}
        self.net.on_effect = self._record

    def _record(self, node, effect):
        if isinstance(effect, QuorumChanged):
            excluded = effect.quorate and not set(self.minority) <= set(effect.members)
            if not effect.quorate if node in self.minority else excluded:
                self.learned.setdefault(node, self.net.now)

    def cut(self):
        self.net.partition(self.minority, self.majority)

    def reject(self):
        """Cut with a firewall that answers "port unreachable" to the majority."""
        self.cut()
        for node in self.majority:
            for lost in self.minority:
                self.net.apply(node, self.net.node(node).refused(lost))

    def drop_inbound(self):
        self.net.deaf = {(node, lost): None for node in self.majority for lost in self.minority}

    def drop_outbound(self):
        self.net.deaf = {(lost, node): None for node in self.majority for lost in self.minority}

    def cut_in_two_steps(self):
        self.drop_outbound()
        self.net.run(self.random.random() * (self.timing.token + self.timing.consensus))
        self.cut()

    def cut_during_membership_change(self):
        self.net.do(self.majority[0], lambda node: node.call(node.totem.force_gather))
        self.net.run(self.random.choice((0, 0.0005, 0.001, 0.002, 0.004, 0.008)))
        self.cut()

    def measure_head_start(self):
        """Return how long after the first survivor the last node of the minority has learned of the split."""
        assert self.net.run_until(lambda: len(self.learned) == len(self.net.members), 10 * self.timing.detection)
        return max(self.learned[node] for node in self.minority) - min(self.learned[node] for node in self.majority)


@pytest.mark.parametrize("token_ms", TOKENS)
@pytest.mark.parametrize("fault", [Split.cut, Split.reject])
def test_the_head_start_of_the_majority_is_bounded(token_ms, fault):
    for seed in range(2):
        split = Split(token_ms, seed)
        fault(split)
        assert split.measure_head_start() <= split.timing.head_start + FORMING, seed
        assert split.timing.head_start <= max(SHORTCUT_LIMIT, split.timing.hold)


@pytest.mark.parametrize("token_ms", TOKENS)
@pytest.mark.parametrize(
    "fault", [Split.drop_inbound, Split.drop_outbound, Split.cut_in_two_steps, Split.cut_during_membership_change]
)
def test_an_excluded_node_loses_quorum_within_the_detection_time(token_ms, fault):
    for seed in range(2):
        split = Split(token_ms, seed)
        fault(split)
        assert split.measure_head_start() <= split.timing.detection + FORMING, seed


@pytest.mark.parametrize("token_ms", (150, 300, 741, 1136, 1137, 3650, 30_000))
def test_a_lost_lease_expires_before_the_takeover_and_the_others_never_do(token_ms):
    net = LeaseNetwork(token_ms, 3)
    net.config = lambda node: make_config(node, net.members, token_ms)
    net.check = False
    net.delay = (0.00005, 0.0003)  # the lease allows 15 ms for forming a ring, which assumes a LAN
    for node, machine in net.machines.items():
        machine.slew(1.0)
        net.start(node)
    limit = 10 + token_ms / 200
    assert net.run_until(lambda: all(machine.has_lease() for machine in net.machines.values()), limit)
    net.run(1 + token_ms / 2000)
    (holder,) = [node for node, machine in net.machines.items() if machine.speaks()]
    survivors = {node: machine for node, machine in net.machines.items() if node != holder}
    net.partition((holder,), tuple(survivors))

    def is_taken_over():
        assert all(machine.lease.lease.until() > machine.steady_time() for machine in survivors.values())
        return any(machine.speaks() for machine in survivors.values())

    assert net.run_until(is_taken_over, limit)
    assert not net.both and not net.by_device
