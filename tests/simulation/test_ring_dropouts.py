"""After all nodes lose contact for a moment, they merge in one step and the virtual IP resumes where it was."""

from __future__ import annotations

import pytest

from tests.simulation.knetring import KnetLinks
from tests.simulation.udpu_cluster import TOKEN_MS, UdpuCluster

#: Seconds from the end of a dropout until the address must answer. This leaves real hosts 0.1 s of the promised 0.3 s.
RESUMES_WITHIN = 0.2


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
