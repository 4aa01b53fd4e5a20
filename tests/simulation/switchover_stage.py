"""A simulated cluster whose database is about to switch over."""

from __future__ import annotations

import pytest

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.node import Node
from tests.simulation.sites import DATABASE


class Stage:
    """n1 has the primary and the address that the lease covers, and n3 is the DC. Fencing always fails."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        monkeypatch.setattr(Node, "cpu_time", lambda node, _process: (node.id, 0))
        self.scenario = ClusterScenario(6, rounds=0, site=DATABASE)
        self.cluster, self.net = self.scenario.cluster, self.scenario.net
        self.cluster.slow = 0.0
        self.scenario.run()
        self.cluster.slow, self.cluster.power.failing = 0.0, 1.0
        self.cluster.judge.touch(*self.net.members)
        self.n1, self.n2, self.n3 = self.cluster.nodes.values()
        self.cluster.configure(1, "constraints", '<rsc_location id="home" rsc="vip" node="n1" score="9000"/>')
        self.prefer(self.n1)
        self.net.run(3.0)
        assert self.primaries() == [self.n1] and self.n3.processes["crmd"].core.ctx.is_dc

    def prefer(self, node: Node) -> None:
        best = f'<rsc_location id="best" rsc="database" role="Promoted" node="{node.name}" score="9000"/>'
        self.cluster.configure(2, "constraints", best)

    def primaries(self) -> list[Node]:
        return [node for node in self.cluster.nodes.values() if node.machine.replica.primary]

    def serves(self, node: Node, within: float) -> bool:
        return self.net.run_until(lambda: self.primaries() == [node] and "b" in node.machine.active, within)
