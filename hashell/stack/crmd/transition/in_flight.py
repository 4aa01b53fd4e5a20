"""The table of resource operations and fencing requests that may be running in the cluster.

The table outlives transitions. A row's class is its origin, which determines when the row ends. See rule R4 in
docs/internals/controller.md.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass
from typing import Any, TypeVar

from hashell.stack.crmd.context import Period
from hashell.stack.crmd.transition.graph import Action


@dataclass(slots=True)
class InFlight:
    """An operation whose result this controller has not seen."""

    node: str
    resource: str  #: its id in the operation history; '' for fencing
    task: str
    period: Period  #: from the request or report until the result is overdue

    def is_expected(self, now: float) -> bool:
        """Return whether the operation's result is still expected."""
        return now < self.period.deadline


@dataclass(slots=True)
class SentAction(InFlight):
    """A resource action that this DC sent. Keyed by the action."""

    action: Action
    transition_key: str
    awaited: bool = True  #: the transition cannot end without the result
    was_online: bool = False  #: connection starts: the remote node appeared online before, so that proves no success
    recorded: bool = False  #: connection starts: a scheduler input has shown it as pending


@dataclass(slots=True)
class FencingRequest(InFlight):
    """A request of this DC to the fencer; `task` is reboot, off or on. Keyed by the token."""

    token: int
    action: Action  #: from the latest transition that needs this fencing


@dataclass(slots=True)
class InheritedOperation(InFlight):
    """A stop, migration or role change that was running when its node joined. Keyed by node, resource and task."""


Row = TypeVar("Row", bound=InFlight)


class InFlightTable:
    """The operations in flight, by origin and key, in the order in which they were added."""

    def __init__(self) -> None:
        self._rows: defaultdict[type[InFlight], dict[Hashable, Any]] = defaultdict(dict)

    def __getitem__(self, origin: type[Row]) -> dict[Hashable, Row]:
        """Return the rows of one origin by key, for reading and updating."""
        return self._rows[origin]

    def remove(self, origin: type[Row], has_ended: Callable[[Row], bool]) -> None:
        """Remove the rows of one origin for which `has_ended` is true."""
        for key in [key for key, row in self[origin].items() if has_ended(row)]:
            del self[origin][key]

    def resign(self) -> None:
        """Remove the rows that only a DC keeps up to date. The next DC learns of running operations in the join."""
        for origin in (SentAction, FencingRequest, InheritedOperation):
            self._rows[origin].clear()

    def is_awaited(self, action: Action) -> bool:
        """Return whether a pending action keeps its transition open."""
        sent = self[SentAction].get(action)
        return sent is None or sent.awaited

    def find_conflicting_starts(self, nodes: Collection[str], now: float) -> set[tuple[str, str]]:
        """Return the (node, resource) pairs for which the resource may be starting on another of these nodes."""
        present = {node.lower() for node in nodes}
        rows = (row for rows in self._rows.values() for row in rows.values() if row.node.lower() in present)
        starts = (row for row in rows if row.task == "start" and row.is_expected(now))
        return {(node, start.resource) for start in starts for node in nodes if node != start.node}
