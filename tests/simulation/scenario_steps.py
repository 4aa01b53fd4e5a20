"""Building blocks of fault scenarios: selecting nodes, injecting faults and checking expectations."""

from __future__ import annotations

from collections.abc import Callable

from tests.simulation.choices import Choices, shorten
from tests.simulation.cluster import Cluster
from tests.simulation.node import Node

_MOMENT = (0.0, 0.01, 0.1, 0.5, 2.0)


class ScenarioSteps:
    """`address` is the virtual IP resource."""

    def __init__(self, cluster: Cluster, resources: tuple[str, ...], address: str, choices: Choices) -> None:
        self._cluster, self._net, self._pick = cluster, cluster.net, choices
        self._resources, self._address = resources, address

    def _note(self, text: str) -> None:
        self._cluster.note(f"STORY {text}")

    def _holder(self, resource: str) -> Node | None:
        return next((node for node in self._cluster.nodes.values() if resource in node.machine.active), None)

    def _other(self, *than: Node | None, argument: str = "") -> Node:
        """Choose any node but these. If a script names one of these, return the first of the rest."""
        usable = [node for node in self._cluster.nodes.values() if node not in than]
        return self._pick.node(argument or ("other" if than else "node"), usable) or usable[0]

    def _wait_a_moment(self) -> None:
        self._net.run(self._pick.draw("moment", lambda random: shorten(random.choice(_MOMENT) * random.random())))

    def _choose_hit(self, *hits: Callable[[Node], None]) -> Callable[[Node], None]:
        """Choose a method that fails a node. Scripts name it without the underscore."""
        name = self._pick.choice("hit", [hit.__name__[1:] for hit in hits])
        return getattr(self, f"_{name}")

    def _spare(self, node: Node) -> None:
        """Leave the node unharmed."""

    def _kill_controller(self, node: Node) -> None:
        self._cluster.judge.touch(node.id)
        node.kill("crmd")

    def _cut_off(self, node: Node) -> None:
        self._note(f"{node.name} alone is cut off")
        self._cluster.judge.touch(node.id)
        self._net.partition(tuple(n for n in self._net.members if n != node.id))

    def _maybe_freeze_controller(self, node: Node) -> None:
        """Usually freeze the node's controller, so that it cannot stop its resources after losing quorum."""
        controller = node.processes.get("crmd")
        if controller is not None and self._pick.chance("freeze_crmd", 0.7):
            controller.freeze(10.0)

    def _power_off(self, node: Node) -> None:
        self._cluster.judge.touch(node.id)
        if node.up:
            node.power_off()

    def _begins_elsewhere(self, resource: str, former: Node, limit: float) -> Node | None:
        """Wait until another node has begun to start it."""

        def begun() -> Node | None:
            return next((n for n in self._cluster.nodes.values() if n != former and resource in n.machine.active), None)

        self._net.run_until(lambda: begun() is not None, limit)
        return begun()

    def _kill_one(self, node: Node) -> None:
        self._cluster.judge.touch(node.id)
        node.kill(self._pick.choice("daemon", ("crmd", "lrmd", "cib", "attrd", "stonithd", "membership")))

    def _freeze(self, node: Node) -> None:
        self._cluster.judge.touch(node.id)
        node.freeze(self._pick.choice("freeze", (0.4, 1.2, 3.0)))

    def _expect(self, seconds: float, condition: Callable[[], object], failing: str) -> None:
        """Expect a condition within so many seconds, counted from when no fence agent hangs any more."""
        seconds += self._cluster.power.remaining_hang_seconds
        if not self._net.run_until(lambda: bool(condition()), seconds):
            self._cluster.violated(f"{failing} within {seconds:.0f} s")

    def _is_fenced_once(self, node: Node) -> None:
        """Assert that the node was fenced at most once since the last stable state."""
        self._net.run(3.0)
        self._net.run_until(lambda: node.up, 20.0)
        self._net.run(6.0)
        if self._cluster.judge.fencings[node.name] > 1:
            self._cluster.violated(f"{node.name} is fenced again and again")

    def _uncovered(self) -> str:
        """Return a resource that no lease covers, which must wait for fencing."""
        return self._pick.choice("resource", self._all_uncovered())

    def _all_uncovered(self) -> list[str]:
        return [name for name in self._resources if name not in self._cluster.judge.covered]

    def _dc(self) -> Node:
        """Return the DC."""
        cores = self._cluster.controllers(self._cluster.up())
        return next((self._cluster.nodes[core.ctx.node_id] for core in cores if core.ctx.is_dc), None) or self._other()
