"""Fencers whose device reboots a node with separate `off` and `on` actions."""

from __future__ import annotations

from hashell.model.agent_metadata import parse_metadata
from hashell.ra.agent_types import FenceResult
from hashell.stack.effects import Effect, SendPeer
from hashell.stack.stonithd.reboot_detection import Process
from hashell.stack.stonithd.state_machine import Fencer
from hashell.stack.stonithd.topology import LevelKey
from hashell.stack.wire.stonithd.messages import POWER_ON
from tests.stack.stonithd.bus import GOOD, META, Bus, metadata, status

OK = ("0", "0")
NODES = ("n1", "n2", "n3", "n4", "n5")


class Site(Bus):
    """A cluster that has lost its last node. `agents` has the duration and result of an action, if it is unusual."""

    def __init__(self, count: int = 3, *, supplies: bool = False, agent: str = "fence_x", **params: str) -> None:
        self.is_older: set[str] = set()  #: nodes whose offers lack the extension
        super().__init__(*NODES[:count])
        self.target, self.agents = NODES[count - 1], dict[str, tuple[float, FenceResult] | None]()
        self.devices, self.params, self.agent = ("A", "B") if supplies else ("A",), params, agent
        self.calls: list[tuple[float, str, str]] = []  #: the time, the node, and the device with its action
        self.behaviour = self._answer
        self.metadata["fence_no_on"] = metadata("off", "reboot")
        method = '<parameter name="method"><content type="select" default="cycle"/></parameter></parameters>'
        actions = '<action name="on"/><action name="off"/><action name="reboot"/>'
        self.metadata["fence_cycle"] = parse_metadata(META.format(actions).replace("</parameters>", method), "x")
        self.metadata["fence_fabric"] = parse_metadata(META.format(actions.replace('"on"', '"on" automatic="1"')), "x")
        for core in self.cores.values() if supplies else ():
            core.topology.add(LevelKey("target", self.target), 1, ["A", "B"])
        self.kill(self.target)
        for node in self.alive:
            self._equip(node)
            self.apply(node, self.cores[node].set_membership(self.alive, now=self.now))
        self.tool = self.client("n1")

    def _equip(self, node: str) -> None:
        for device in self.devices:
            self.device(node, device, self.agent, tag=device, **self.params)

    def _answer(self, node: str, given: dict[str, str]) -> tuple[float, FenceResult] | None:
        self.calls.append((self.now, node, f"{given['tag']} {given['action']}"))
        return self.agents.get(f"{node} {given['action']}", self.agents.get(given["action"], (0.5, GOOD)))

    def _do(self, node: str, effect: Effect) -> None:
        if node in self.is_older and isinstance(effect, SendPeer):
            for device in effect.element.iter("st_device_id"):
                device.attrib.pop(POWER_ON, None)
        super()._do(node, effect)

    def wait(self, seconds: float) -> None:
        self.later(seconds, lambda: None)
        self.run(seconds)

    def request(self, action: str = "reboot", seconds: float = 3.0, options: int = 2) -> tuple[str | None, str | None]:
        """Request an action, and return the result that must arrive within the given time."""
        self.fence(self.tool, self.target, action, options=options)
        self.wait(seconds)
        return status(self.result(self.tool))

    def list_calls(self, since: float = 0.0) -> list[str]:
        return [call for when, _, call in self.calls if when >= since]

    def join(self, node: str, process: Process | None = None) -> None:
        """Add a node's fencer to the group: a new process, or else the one that was cut off."""
        if process is not None:
            for name in [name for owner, name in self.timers if owner == node]:
                self._forget(node, name)
            self.cores[node] = Fencer(node, process=process)
            self.cores[node].nodes.update_from_membership(dict(enumerate(self.cores, 1)))
        self.alive.append(node)
        if process is not None and node in self.saved:
            self.apply(node, self.cores[node].restore_power_ons(self.saved[node]))
        for name in self.alive:
            self.apply(
                name, self.cores[name].members(self.alive, self.alive if name == node else [node], [], self.at())
            )
            self.apply(name, self.cores[name].set_membership(self.alive, now=self.now))
        if process is not None and node != self.target:
            self._equip(node)

    def lose_quorum(self, *nodes: str) -> None:
        for node in nodes:
            self.apply(node, self.cores[node].set_membership(nodes, quorate=False, now=self.now))
