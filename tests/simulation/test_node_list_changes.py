"""After any change of the node list, a stable and quorate membership sends from its address, and only one node does."""

from __future__ import annotations

import os
import random
from collections.abc import Iterable
from dataclasses import dataclass, replace

import pytest

from hashell.stack.effects import Effect
from hashell.stack.membership.lease_announcements.state_machine import EXCLUSION_CHECK_TIMEOUT, RingLease
from hashell.stack.membership.lease_service import find_quorum_obstacle
from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import DeviceConfig, VoteConfig
from tests.simulation.lease_scenario import LeaseNetwork
from tests.simulation.network import converged

SEEDS = int(os.environ.get("HASHELL_SEEDS", "100")) // 10
HOSTS = 7


@dataclass(frozen=True)
class Conf:
    """The node list and quorum settings of a corosync.conf."""

    nodes: tuple[int, ...]
    has_device: bool = False
    first_votes: int = 1  #: the votes of the first node; the others have one

    def votes(self, node: int) -> VoteConfig:
        count = len(self.nodes)
        return VoteConfig(
            node,
            votes=self.first_votes if node == self.nodes[0] else 1,
            expected=count - 1 + self.first_votes + self.has_device,
            node_count=count,
            two_node=count == 2 and not self.has_device,
            device=DeviceConfig() if self.has_device else None,
        )


def first(count: int) -> tuple[int, ...]:
    return tuple(range(1, count + 1))


class Cluster(LeaseNetwork):
    """A running cluster whose hosts each have their own corosync.conf. The address starts on node 1."""

    def __init__(self, size: int, seed: int = 1, voter: int = 0) -> None:
        super().__init__(seed, HOSTS)
        self.voter = voter
        self.confs = dict.fromkeys(self.members, Conf(first(size)))
        self.machines[1].started = 0
        for node in first(size):
            self.start(node)
        self.run(1.5)

    def _configure(self, node: int) -> RingConfig:
        conf = self.confs[node]
        return RingConfig(replace(super()._configure(node).totem, members=conf.nodes), conf.votes(node))

    def _lost(self, source: int, target: int) -> bool:
        is_listed = source in self.confs[target].nodes and target in self.confs[source].nodes
        return not is_listed or super()._lost(source, target)

    def _tick(self, node_id: int, generation: int) -> None:
        if ring := self.machines[node_id].lease:
            ring.lease.nodes = self.confs[node_id].nodes
            ring.refusal = self._find_refusal(node_id)
        super()._tick(node_id, generation)

    def _find_refusal(self, node: int) -> str:
        conf = self.confs[node]
        return "it only votes" if node == self.voter else find_quorum_obstacle(conf.votes(node), len(conf.nodes))

    def _pass_on(self, node_id: int, effect: Effect) -> None:
        """Skip the check of reported losses, which assumes one node list."""
        machine = self.machines[node_id]
        if machine.lease is not None and isinstance(effect, RingLease.effects):
            machine.lease.effect(effect, machine.steady_time())

    def _cut_power(self, node_id: int) -> None:
        """Fence a node with a slow device, and leave it off."""
        self.at(0.3, lambda: self.power_off([node_id]))

    def power_off(self, nodes: Iterable[int]) -> None:
        for node in nodes:
            self.crash(node)
            self.machines[node] = self._new_machine()

    def reload(self, conf: Conf, nodes: Iterable[int], pause: float = 0.0) -> None:
        for node in nodes:
            self.confs[node] = conf
            if self.hosts[node].node is not None:
                self.do(node, lambda ring: ring.call(lambda: ring.reconfigure(self._configure(ring.node_id))))
                self.run(pause)

    def correct_expected_votes(self) -> None:
        """Do as `corosync-quorumtool -e`, if a reload came while removed nodes still counted as members."""
        assert self.run_until(lambda: converged(self), 5)
        self.run(0.1)
        node = self.node(self.up()[0])
        votes = node.votes
        if votes and not node.quorate and votes.highest_expected() > votes.config.expected:
            self.do(node.node_id, lambda ring: ring.call(lambda: votes.set_expected(votes.config.expected)))

    def list_senders(self) -> list[int]:
        return [node for node, machine in self.machines.items() if machine.speaks()]

    def check_serves(self) -> None:
        """Check that the address gets one sender, and that the running nodes have leases exactly if they may."""

        def is_settled(node: int) -> bool:
            machine = self.machines[node]
            is_minority = 2 * len(self.up()) <= len(self.confs[node].nodes)
            return machine.deadline is None if is_minority or self._find_refusal(node) else machine.has_lease()

        def is_serving() -> bool:
            return converged(self) and all(map(is_settled, self.up())) and len(self.list_senders()) == 1

        self.run(0.5)
        assert self.run_until(is_serving, EXCLUSION_CHECK_TIMEOUT + 2)
        self.run(0.5)
        assert is_serving() and not self.both


@pytest.mark.parametrize("pause", [0.0, 0.4])
@pytest.mark.parametrize("size, left", [(3, 1), (3, 2), (4, 2), (5, 2), (6, 3), (7, 3)])
def test_address_works_after_dead_nodes_are_removed(size: int, left: int, pause: float) -> None:
    net = Cluster(size)
    net.power_off(first(size)[left:])
    net.run(1)
    net.reload(Conf(first(left)), first(left), pause)
    net.check_serves()


@pytest.mark.parametrize("size", [4, 6])
def test_half_of_the_nodes_resume_the_address_without_a_restart(size: int) -> None:
    net, left = Cluster(size), first(size // 2)
    net.partition(left, first(size)[len(left) :])
    net.run(1)
    net.reload(Conf(left), left)
    net.run(0.5)
    assert net.list_senders() == [1] and net.machines[1].epoch == 0 and not net.both


@pytest.mark.parametrize("size, left", [(3, 1), (5, 2), (7, 3)])
def test_minority_that_removes_a_running_majority_does_not_resume_the_address(size: int, left: int) -> None:
    net = Cluster(size)
    net.partition(first(left), first(size)[left:])
    net.run(1.5)
    (heir,) = net.list_senders()
    net.reload(Conf(first(left)), first(left))
    for _ in range(25):  # until just before the heir is fenced
        net.run(0.01)
        assert net.list_senders() == [heir]
    assert net.machines[1].epoch == 1


def test_node_that_is_cut_off_while_the_list_grows_stays_blocked() -> None:
    """It still has quorum, because its new expected votes are never delivered."""
    net = Cluster(3)
    net.partition((2, 3))
    net.run(0.02)
    net.reload(Conf(first(7)), [1])
    net.run(2)
    assert net.list_senders() in ([2], [3]) and not net.both


def test_address_works_after_a_growth_is_rolled_back() -> None:
    net = Cluster(3)
    for size in (7, 3):
        net.reload(Conf(first(size)), first(3))
        net.run(1)
    net.check_serves()
    assert net.machines[1].epoch == 0


def test_shrunk_cluster_fails_over_by_lease() -> None:
    net = Cluster(7)
    net.power_off(first(7)[3:])
    net.run(1)
    net.reload(Conf(first(3)), first(3))
    net.check_serves()
    net.partition((2, 3))
    net.run(1.5)
    assert net.list_senders() in ([2], [3]) and 1 in net.up() and not net.both


@pytest.mark.parametrize("seed", range(SEEDS))
def test_address_works_after_each_random_change(seed: int) -> None:
    chance = random.Random(seed)
    net = Cluster(chance.randint(2, HOSTS), seed, voter=chance.choice((0, 3)))
    for _ in range(3):
        running = net.up()
        kept = chance.sample(running, chance.randint(1, len(running)))
        spare = [node for node in net.members if node not in running]
        added = chance.sample(spare, chance.choice((0, chance.randint(0, len(spare)))))
        nodes = tuple(sorted(kept + added))
        conf = Conf(nodes, has_device=len(nodes) > 1 and chance.random() < 0.2, first_votes=chance.choice((1, 1, 3)))
        for node in sorted({*running} - {*kept}):
            if chance.random() < 0.5:
                net.leave(node)
            net.power_off([node])
            net.run(chance.choice((0.0, 0.0, 0.6)))
        net.reload(conf, kept + added, chance.choice((0.0, 0.02, 0.4)))
        if chance.random() < 0.2:  # the membership daemon restarts, and finds its filter closed
            net.crash(kept[0])
            net.start(kept[0])
        for node in added:
            net.start(node)
        net.correct_expected_votes()
        net.check_serves()


def change_nodes(net, conf, order, delay, added=()):
    """Reload the nodes in `order`, start the added ones, and require a working address."""
    net.reload(conf, order, delay)
    for node in added:
        net.start(node)
    net.correct_expected_votes()
    net.check_serves()


def test_address_works_when_seven_nodes_shrink_to_one_with_a_temporary_quorum_device():
    net = Cluster(7, 20)
    for lost, stopped in ((2, 3), (4, 5)):
        net.power_off([lost])
        net.leave(stopped)
        net.power_off([stopped])
    change_nodes(net, Conf((1, 6, 7), has_device=True), [6, 7, 1], 0.02)
    change_nodes(net, Conf((1, 6, 7)), [6, 7, 1], 0.4)
    net.power_off([6])
    net.leave(7)
    net.power_off([7])
    change_nodes(net, Conf((1,)), [1], 0.0)


def test_address_works_when_a_survivor_with_three_votes_becomes_a_minority():
    net = Cluster(5, 50, voter=3)
    for node in (1, 3):
        net.leave(node)
        net.power_off([node])
    change_nodes(net, Conf((2, 4, 5), first_votes=3), [2, 4, 5], 0.02)
    net.power_off([4])
    net.run(0.6)
    net.power_off([5])
    change_nodes(net, Conf((1, 2, 7)), [2, 1, 7], 0.0, added=[1, 7])
    change_nodes(net, Conf((1, 2, 5, 6, 7)), [1, 7, 6, 5, 2], 0.4, added=[6, 5, 2])
