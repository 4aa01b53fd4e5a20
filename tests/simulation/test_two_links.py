"""With two links, the loss of either network neither blocks the virtual IP nor changes the membership."""

from __future__ import annotations

import pytest

from hashell.stack.membership.transport.knet.link import Link
from tests.simulation.knetring import KnetLinks
from tests.simulation.network import converged
from tests.simulation.udpu_cluster import TOKEN_MS, UdpuCluster

#: Seconds of the lease that must remain at all times, for the scheduling delays of real hosts.
RESERVE = 0.1


class TwoLinkCluster(KnetLinks, UdpuCluster):
    """Three nodes with leases. `unplugged` holds the cables that are out, each as (node, link number)."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed, 3)
        self.unplugged: set[tuple[int, int]] = set()
        self.connect(TOKEN_MS, links=2)
        self.delay = (0.00005, 0.0003)
        for node in self.members:
            self.start(node)
        assert self.run_until(lambda: converged(self) and all(each.has_lease() for each in self.machines.values()), 10)

    def _transmit(self, source: int, link: Link, packet: bytes) -> bool:
        is_cut = not self.unplugged.isdisjoint({(source, link.number), (link.node, link.number)})
        return is_cut or super()._transmit(source, link, packet)

    def has_short_lease(self) -> bool:
        return any(each.deadline - each.kernel_time() < RESERVE for each in self.machines.values())


@pytest.mark.parametrize("link", [0, 1])
@pytest.mark.parametrize("nodes", [(1, 2, 3), (1,), (2,), (3,)])
def test_leases_outlast_the_loss_and_the_return_of_a_link(link: int, nodes: tuple[int, ...]) -> None:
    net = TwoLinkCluster(seed=sum(nodes))
    net.run(0.5 + net.random.random())
    rings = net.count_rings()
    net.unplugged = {(node, link) for node in nodes}
    assert not net.run_until(net.has_short_lease, 2)
    assert net.downs == (6 if len(nodes) == 3 else 4)
    net.unplugged = set()
    assert not net.run_until(net.has_short_lease, 1)
    net.cut.add(1 - link)  # the link that has just returned must take over
    assert not net.run_until(net.has_short_lease, 1)
    assert net.count_rings() == rings
