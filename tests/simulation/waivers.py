"""The exemptions from a simulated run's checks, and how much the checks covered despite them."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass
from enum import StrEnum
from itertools import product
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from tests.simulation.cluster import Cluster


class Check(StrEnum):
    KEEPS_RUNNING = "a healthy node's resources keep running"
    NOT_FENCED = "a healthy node is not fenced"
    SERVED = "the services run"
    CLEAN_STOP = "a clean shutdown leaves nothing active"


#: What each measured check applies to, and the share of the rounds with faults in which it should apply.
GOALS = {Check.SERVED: ("services", 0.9), Check.NOT_FENCED: ("nodes", 0.8), Check.KEEPS_RUNNING: ("instances", 0.8)}


@dataclass
class Waiver:
    """Exempts a node, a resource, or a resource on one node from a check. The other name may be ''."""

    check: Check
    node: str
    resource: str
    reason: str
    since: float
    until: float = math.inf  #: at the latest, it ends when the cluster has recovered

    def matches(self, check: Check, node: str, resource: str) -> bool:
        return self.check is check and self.node in ("", node) and self.resource in ("", resource)

    def __str__(self) -> str:
        subject = " on ".join(filter(None, (self.resource, self.node)))
        end = "the recovery" if math.isinf(self.until) else f"{self.until:.3f}"
        period = f"at {end}" if self.until == self.since else f"from {self.since:.3f} to {end}"
        return f'"{self.check}" for {subject}, {period}: {self.reason}'


class Waivers:
    """The waivers since the cluster last recovered."""

    def __init__(self, world: Cluster) -> None:
        self._world = world
        self.granted: list[Waiver] = []

    def grant(
        self,
        check: Check,
        reason: str,
        *,
        nodes: Iterable[str] = ("",),
        resources: Iterable[str] = ("",),
        seconds: float = math.inf,
    ) -> None:
        """Waive a check from now on, for each of the resources on each of the nodes."""
        now = self._world.now
        for node, resource in product(nodes, resources):
            assert reason and (node or resource), "a waiver needs a reason, and a node or a resource"
            if not any(each.matches(check, node, resource) and each.until >= now + seconds for each in self.granted):
                self.granted.append(Waiver(check, node, resource, reason, now, now + seconds))
                self._world.note(f"WAIVER of {self.granted[-1]}")

    def end(self, check: Check, nodes: Collection[str]) -> None:
        """End the waivers of a check that name one of these nodes."""
        for each in self.granted:
            if each.check is check and each.node in nodes and each.until > self._world.now:
                each.until = self._world.now
                self._world.note(f"WAIVER of {each}")

    def covers(self, check: Check, node: str = "", resource: str = "") -> bool:
        """Return whether a waiver is in force."""
        return any(each.matches(check, node, resource) and self._world.now <= each.until for each in self.granted)

    def count_checked(self, check: Check, subjects: Collection[tuple[str, str]]) -> int:
        """Return how many pairs of a node and a resource have had no waiver, not even one that has ended."""
        return sum(not any(each.matches(check, *subject) for each in self.granted) for subject in subjects)


class Coverage(Counter[str]):
    """How often each check applied throughout a round with faults. `update` adds the counts of another run."""

    def add_round(self, waivers: Waivers, subjects: dict[Check, Collection[tuple[str, str]]]) -> None:
        self["rounds"] += 1
        for check, pairs in subjects.items():
            checked = waivers.count_checked(check, pairs)
            self[f"{check.name} rounds"] += checked > 0
            self[f"{check.name} checked"] += checked
            self[f"{check.name} subjects"] += len(pairs)

    def compute_share(self, check: Check) -> float:
        """Return the share of the rounds in which a check applied to at least one node or service."""
        return self[f"{check.name} rounds"] / self["rounds"]

    def describe(self) -> str:
        if not self["rounds"]:
            return "No round with faults was completed."
        lines = [f"Rounds with faults: {self['rounds']}. Each check applied, without any waiver, in"]
        for check, (unit, goal) in GOALS.items():
            share = self[f"{check.name} checked"] / self[f"{check.name} subjects"]
            figures = f"{self.compute_share(check):6.1%} of the rounds (goal {goal:.0%}), to {share:.0%} of the {unit}"
            lines.append(f"  {figures}: {check}")
        if self["promotions"]:
            lines.append(f"Checked for the databases: {self['promotions']} promotions, {self['writes']} writes.")
        return "\n".join(lines)
