"""The records of a checked run. All times are seconds on the client's monotonic clock."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass


@dataclass(frozen=True)
class Attempt:
    """A write that a node acknowledged or refused at some time between `sent` and `answered`."""

    node: str
    key: str
    value: str
    sent: float
    answered: float
    acknowledged: bool


@dataclass(frozen=True)
class Failover:
    """A fault injected into the writing node, and the time at which the cluster reported that node fenced."""

    victim: str
    injected: float
    fenced: float
    #: When the victim was allowed to become the writer again.
    readmitted: float = float("inf")
    #: With asynchronous replication, the time up to which the victim's writes were seen on the replicas.
    replicated: float = float("inf")

    def select_unreplicated_writes(self, history: Iterable[Attempt]) -> list[Attempt]:
        """Return the victim's writes that asynchronous replication is allowed to lose."""
        return [a for a in self.select_victim_writes(history) if a.answered > self.replicated]

    def select_victim_writes(self, history: Iterable[Attempt]) -> list[Attempt]:
        """Return the writes that the victim acknowledged before it was readmitted."""
        return [a for a in history if a.acknowledged and a.node == self.victim and a.sent < self.readmitted]

    def select_successor_writes(self, history: Iterable[Attempt]) -> list[Attempt]:
        """Return the writes that other nodes acknowledged between the fault and the victim's readmission."""
        others = (a for a in history if a.acknowledged and a.node != self.victim)
        return [a for a in others if self.injected < a.sent < self.readmitted]
