"""A simulated cluster whose fencing results can be delayed."""

from __future__ import annotations

from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.node import Node

PLACE = '<rsc_location id="h" rsc="a" node="{}" score="{}"/>'


class Stage:
    """A calm cluster: its DC, a `victim` that runs `a`, and the `others`."""

    def __init__(self, scenario: ClusterScenario) -> None:
        scenario.run()
        self.scenario, self.cluster, self.net = scenario, scenario.cluster, scenario.net
        nodes = sorted(self.cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
        self.dc, self.victim, *self.others = nodes
        self.cluster.judge.touch(*self.net.members)
        self.place("INFINITY")
        self.net.run(12.0)

    def place(self, score: str) -> None:
        self.cluster.configure(self.dc.id, "constraints", PLACE.format(self.victim.name, score))

    def put_device_on(self, node: Node) -> None:
        rule = f'<rsc_location id="p" rsc="power" node="{node.name}" score="INFINITY"/>'
        self.cluster.configure(self.dc.id, "constraints", rule)
        self.net.run(8.0)

    def fail_stop(self) -> None:
        self.victim.machine.broken["a", "stop"] = 1
        self.place("-INFINITY")

    def serves_again(self, boot: float | None = None) -> None:
        """Wait until the victim has rebooted and runs `a` again. `boot` overrides the boot time in seconds."""
        assert self.net.run_until(lambda: not self.victim.up, 20)
        if boot is not None:
            self.victim.boot_later(boot)
        self.place("INFINITY")
        assert self.net.run_until(lambda: "a" in self.victim.machine.active, 40)
        self.net.run(6.0)

    def resets(self) -> int:
        return sum(line.endswith(f"power off {self.victim.name}") for line in self.cluster.log)
