"""Whole rings with leases in virtual time: never two speakers, and each rule is needed for it."""

from __future__ import annotations

import os
from collections.abc import Sequence

import pytest

from hashell.stack.fencing_lease.state_machine import Lease, Ring
from tests.simulation.lease_scenario import LeaseNetwork, Machine, run

SEEDS = int(os.environ.get("HASHELL_SEEDS", "100")) // 25


@pytest.mark.parametrize("seed", range(SEEDS))
def test_never_two_speakers(seed: int) -> None:
    net = run(seed, 20)
    assert not net.both, f"seed {seed}: {net.both[0]}"
    assert net.spoken > 5, "a lease that nobody gets is safe, too"


class FromTheNewToken(Lease):
    """Counts from the token that came last, which no other node has had yet."""

    def token(self, arrival: float, *, ready: bool) -> None:
        super().token(arrival, ready=ready)
        if self._since is not None and self._before is not None:
            self._since = arrival


class NeverInDoubt(Lease):
    """Speaks for its old addresses when it comes back."""

    def installed(self, ring: Ring, members: Sequence[int], together: Sequence[int], parted: float) -> None:
        super().installed(ring, members, together, parted)
        self.doubt = False


class Impatient(Lease):
    """Has a lease that is longer than the ring keeps a loss to itself, and does not wait for its end."""

    def length(self) -> float:
        return 2 * super().length()

    def silent(self, now: float) -> tuple[int, ...]:
        return super().silent(now + 3600)


@pytest.mark.parametrize("fault, seed", [(FromTheNewToken, 2), (NeverInDoubt, 0), (Impatient, 0)])
def test_a_broken_rule_is_found(fault: type[Lease], seed: int) -> None:
    assert any(run(other, 20, fault).both for other in range(seed, seed + 5))


def test_who_is_left_speaks_when_the_user_says_that_the_others_are_dead() -> None:
    """A node alone has no lease; but `corosync-quorumtool -e 1` is how a cluster goes on after a disaster."""
    net = LeaseNetwork(1, 3)
    for node, machine in net.machines.items():
        machine.slew(1.0)
        net.start(node)
    net.run(8)
    (left,) = [node for node, machine in net.machines.items() if machine.speaks()]
    for node in set(net.members) - {left}:
        net.crash(node)
    net.run(3)
    assert not net.machines[left].speaks()
    votes = net.node(left).votes
    assert votes is not None
    net.do(left, lambda node: node.call(lambda: votes.set_expected(1)))
    net.run(0.5)
    assert net.node(left).quorate and net.machines[left].speaks()


@pytest.mark.parametrize("foreign", [True, False])
def test_who_comes_back_without_its_memory_does_not_make_a_lease_void(foreign: bool) -> None:
    """The first node was away for long, and the third one is back at once, but knows nothing of the ring that it was in
    with the second. Together they have quorum while the second may still speak."""
    net = LeaseNetwork(1, 3)
    for node in net.machines:
        net.start(node)
    net.run(3)
    net.partition((2, 3))
    net.run(3)
    assert net.machines[2].has_lease()
    net.crash(3)
    net.machines[3] = Machine(net, foreign=foreign)
    net.partition((1, 3))
    net.start(3)
    net.run_until(lambda: net.node(3).quorate, 5)
    assert net.node(3).members == (1, 3) and not net.both


@pytest.mark.parametrize("foreign", [True, False])
def test_a_majority_that_knows_of_no_lease_hears_of_a_loss_at_once_and_relies_on_the_device(foreign: bool) -> None:
    """One node runs Corosync, and the other one has just started when the speaker is lost."""
    net = LeaseNetwork(1, 3)
    for node in net.machines:
        net.start(node)
    net.run(8)
    (speaker,) = [node for node, machine in net.machines.items() if machine.speaks()]
    corosync, other = left = tuple(node for node in net.members if node != speaker)
    net.crash(corosync)
    net.machines[corosync] = Machine(net, foreign=True)
    net.start(corosync)
    net.run(2)
    net.crash(other)
    net.machines[other] = Machine(net, foreign=foreign)
    net.run(2)
    net.crash(speaker)
    net.do(corosync, lambda ring: ring.refused(speaker))
    net.start(other)
    assert net.run_until(lambda: net.node(corosync).members == left and net.node(corosync).quorate, 0.15)
    assert net.machines[speaker].speaks()
    net.run(0.5)
    assert not net.both and net.by_device == (not foreign)


@pytest.mark.parametrize("pair", [(1, 2), (1, 3), (2, 3)])
def test_a_node_that_only_one_member_hears_does_not_cost_the_others_their_lease(pair: tuple[int, int]) -> None:
    """It knocks without end, and a ring that is always being formed prolongs no lease."""
    net = LeaseNetwork(1, 3)
    for node in net.machines:
        net.start(node)
    net.run(8)
    net.deaf.update({pair: None, pair[::-1]: None})
    net.run(2)
    (between,) = {*net.members} - {*pair}
    members, rings = net.node(between).members, net.node(between).totem.counts["operational_entered"]
    for _ in range(500):
        net.run(0.02)
        assert len(members) == 2 and all(net.machines[node].has_lease() for node in members)
    assert 2 <= net.node(between).totem.counts["operational_entered"] - rings <= 8
    net.heal()
    assert net.run_until(lambda: net.node(between).members == (1, 2, 3), 5) and not net.both
