"""After all nodes lose contact for a moment, they merge in one step and the virtual IP resumes where it was."""

from __future__ import annotations

import pytest

from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.knetring import KnetLinks
from tests.simulation.lease_scenario import LeaseNetwork
from tests.simulation.network import converged
from tests.support.ring_config import derive_totem

TOKEN_MS = 300
#: Seconds from the end of a dropout until the address must answer. This leaves real hosts 0.1 s of the promised 0.3 s.
RESUMES_WITHIN = 0.2


class UdpuCluster(LeaseNetwork):
    """A cluster with leases on a LAN, whose last node holds the address."""

    def _configure(self, node):
        count = len(self.members)
        votes = VoteConfig(node, expected=count, node_count=count)
        return RingConfig(derive_totem(node, self.members, TOKEN_MS, 0), votes)

    def _start_address(self, node_id):
        super()._start_address(max(self.node(node_id).members) if self.transmit_seconds else self.members[-1])

    def boot(self, voters=()):
        self.delay = (0.00005, 0.0003)
        for node in self.members:
            self.start(node)
        for node in voters:
            self.machines[node].lease.refusal = "this node only votes"
        assert self.run_until(lambda: converged(self) and self.holder.has_lease() and self.holder.speaks(), 10)
        self.by_device = 0
        return self

    @property
    def holder(self):
        return self.machines[self.members[-1]]

    def drop_out(self, seconds):
        self.run(2 + self.random.random())  # until knet applies its configured timeout
        self.partition()
        self.run(seconds)
        assert not self.holder.speaks()

    def count_rings(self):
        return [self.node(node).totem.counts["operational_entered"] for node in self.members]

    def assert_undisturbed(self):
        self.run(0.5)
        assert converged(self) and self.holder.speaks()
        assert not (self.both or self.takeovers or self.by_device or self.holder.epoch)


class KnetCluster(KnetLinks, UdpuCluster):
    def boot(self, voters=()):
        self.connect(TOKEN_MS)
        return super().boot(voters)


pytestmark = pytest.mark.parametrize("cluster", [UdpuCluster, KnetCluster])


@pytest.mark.parametrize("size, voters", [(3, ()), (3, (1,)), (5, ())])
def test_the_address_resumes_after_one_membership_change(cluster, size, voters):
    net = cluster(1, size).boot(voters)
    for seconds in (0.5, 1, 2, 4):
        net.drop_out(seconds)
        rings = net.count_rings()
        net.heal()
        assert net.run_until(net.holder.speaks, RESUMES_WITHIN), seconds
        net.assert_undisturbed()
        assert net.count_rings() == [count + 1 for count in rings], seconds


@pytest.mark.parametrize("seconds", [0.4, 0.5, 1])
def test_a_holder_that_returns_slightly_after_the_others_keeps_its_address(cluster, seconds):
    net = cluster(1, 3).boot()
    net.drop_out(seconds)
    net.partition((1, 2))
    net.run(0.18)
    net.heal()
    assert net.run_until(net.holder.speaks, RESUMES_WITHIN)
    net.assert_undisturbed()


def test_the_others_continue_without_a_holder_that_does_not_return(cluster):
    net = cluster(1, 3).boot()
    net.drop_out(1)
    net.partition((1, 2))
    assert net.run_until(net.machines[2].speaks, 0.8)
    assert not net.both and net.by_device == 1
