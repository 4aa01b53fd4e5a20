"""Asks the fence devices about the members that the membership daemon reports as silent. No I/O.

The answer "off" lets that daemon exclude the node at once. The DC then fences it as usual.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from functools import partial

from hashell.model.events import EventId
from hashell.model.quorum.silent_nodes import Silence
from hashell.stack.effects import Effect, LogLine
from hashell.stack.stonithd.node_ids import NodeIds
from hashell.stack.stonithd.power_state import PowerStates


@dataclass(frozen=True, slots=True)
class WatchNodes(Effect):
    """A request to give the membership daemon the ids of the nodes whose power state this fencer can ask for."""

    node_ids: tuple[int, ...]


@dataclass(frozen=True, slots=True)
class ReportPowerOff(Effect):
    """A request to give the membership daemon the numbers of all present silences whose node is off."""

    numbers: tuple[int, ...]


class PowerWatch:
    """Runs one inquiry for each silence."""

    def __init__(self, local: str, power: PowerStates, nodes: NodeIds) -> None:
        self.is_allowed = False  #: by the cluster's configuration
        self._local, self._power, self._nodes = local, power, nodes
        self._watched: dict[int, str] = {}
        self._inquiries: dict[int, Callable[[], None]] = {}  # by silence, the function that ends its inquiry
        self._off: list[int] = []

    def update(self, names: Sequence[str]) -> list[Effect]:
        """Determine the watched nodes among the configured ones, after a change of the devices or the options."""
        peers = [name for name in names if name.lower() != self._local.lower()] if self.is_allowed else []
        ids = {name: self._nodes.cluster_id(name) for name in peers if self._power.can_ask(name)}
        before, self._watched = self._watched, {int(node_id): name for name, node_id in ids.items() if node_id}
        if before.keys() == self._watched.keys():
            return []
        if self._watched:
            text = f"if {' or '.join(self._watched.values())} falls silent, its fence devices are asked at once"
        else:
            cause = "no device here reports the power state" if self.is_allowed else "the configuration relies on them"
            text = f"a node that is off is now excluded only after the token and consensus timeouts, because {cause}"
        return [WatchNodes(tuple(self._watched)), LogLine("info", text)]

    def handle_silences(self, silences: Sequence[Silence], now: float) -> list[Effect]:
        """Start the inquiries for new silences, and end those whose node has answered or left."""
        numbers = [silence.number for silence in silences]
        for number in [number for number in self._inquiries if number not in numbers]:
            self._inquiries.pop(number)()
        self._off = [number for number in self._off if number in numbers]
        effects: list[Effect] = []
        for number, node_id, seconds_left in silences:
            if number not in self._inquiries and (name := self._watched.get(node_id)):
                report = partial(self._report_off, number, name)
                self._inquiries[number], started = self._power.watch(name, seconds_left, now, report)
                effects += started
        return effects

    def _report_off(self, number: int, name: str, devices: list[str]) -> list[Effect]:
        self._off.append(number)
        text = f"{name} has stopped answering, and is off according to {' and '.join(devices)}"
        event = EventId.FOUND_OFF.create(node=name, devices=" ".join(devices))
        return [ReportPowerOff(tuple(self._off)), LogLine("notice", text, event)]
