"""Stalls of a single node: it is frozen, or cut off from the other nodes."""

from __future__ import annotations

from hashell.model.events import Event, EventId
from hashell.stack.effects import LogLine
from hashell.stack.supervisor.fault_tracker import FaultTracker
from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.dropouts import Dropouts
from tests.simulation.node import Node

FAULTS = ("freeze", "cut")


class Stalls(Dropouts):
    """Brings a cluster up, stalls its nodes, and records the resource actions and the controllers' events."""

    def __init__(self, scenario: ClusterScenario, token_ms: int) -> None:
        super().__init__(scenario, token_ms)
        self.cluster.slow = 0.0
        self.events: list[Event] = []
        self._trackers: list[FaultTracker] = []
        for node in self.cluster.nodes.values():
            self._record_events(node.processes["crmd"])

    def _record_events(self, controller) -> None:
        tracker = FaultTracker()
        self._trackers.append(tracker)
        perform = controller.perform

        def record(effects) -> None:
            effects = list(effects)
            self.events += [each.event for each in effects if isinstance(each, LogLine) and each.event]
            for line in (each for each in effects if isinstance(each, LogLine) and each.fault):
                tracker.record("crmd", line.fault, line.text, self.net.now, 0)
            perform(effects)

        controller.perform = record

    def list_faults(self, id: str) -> set[str]:
        """Return the subjects of the controllers' active faults of one type."""
        faults = (fault for tracker in self._trackers for fault in tracker.list_active(self.net.now))
        return {fault.subject for fault in faults if fault.id == id}

    def list_hold_ends(self) -> list[str]:
        return [event["reason"] for event in self.events if event.id is EventId.FENCING_HOLD_ENDED]

    def count(self, kind: EventId) -> int:
        return sum(event.id is kind for event in self.events)

    def find_holder(self, resource: str) -> Node:
        return next(node for node in self.cluster.nodes.values() if resource in node.machine.active)

    def find_dc(self) -> Node:
        return next(n for n in self.cluster.nodes.values() if n.up and n.processes["crmd"].core.ctx.is_dc)

    def isolate(self, *nodes: Node) -> None:
        """Cut these nodes off until `net.heal()`."""
        self.cluster.judge.touch(*(node.id for node in nodes))
        self.net.partition(tuple(n for n in self.net.members if n not in {node.id for node in nodes}))

    def stall(self, node: Node, fault: str, seconds: float) -> None:
        """Freeze or isolate a node, and return when the stall ends."""
        self.cluster.note(f"{fault} of {node.name} for {seconds} s")
        if fault == "freeze":
            self.cluster.judge.touch(node.id)
            node.freeze(seconds)
        else:
            self.isolate(node)
        self.net.run(seconds)
        self.net.heal()

    def power_off(self, node: Node) -> None:
        self.cluster.judge.touch(node.id)
        node.power_off()

    def measure(self, is_reached, limit: float = 60.0) -> float:
        """Run until a condition holds, and return the seconds that this took."""
        began = self.net.now
        while not is_reached():
            assert self.net.now < began + limit, self.cluster.report()
            self.net.run(0.02)
        return self.net.now - began

    def settle(self) -> None:
        """Wait until the next stall counts as a separate one, and the cluster is idle."""
        self.net.run(7.0)
        self.scenario.recover()
