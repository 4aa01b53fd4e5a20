"""A simulated ring over UDP that serves a virtual IP."""

from __future__ import annotations

from hashell.stack.membership.state_machine import RingConfig
from hashell.stack.membership.votequorum.calculation import VoteConfig
from tests.simulation.lease_scenario import LeaseNetwork
from tests.simulation.network import converged
from tests.support.ring_config import derive_totem

TOKEN_MS = 300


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
