"""The table of resource operations and fencing requests that may be running in the cluster.

The table is kept from one transition to the next. The class of an entry, called its origin, shows how the operation was
started and determines when the entry is removed. See rule R4 in docs/internals/controller.md.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass
from typing import Any, TypeVar

from hashell.stack.crmd.shared_controller_state import Period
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
    """A resource action that this DC has sent to a node for execution.

    Its key in the table of running operations (`InFlightTable`) is the `action` field.
    """

    action: Action
    transition_key: str
    awaited: bool = True  #: the transition cannot end without the result
    was_online: bool = False  #: connection starts: the remote node appeared online before, so that proves no success
    recorded: bool = False  #: connection starts: a scheduler input has shown it as pending


@dataclass(slots=True)
class FencingRequest(InFlight):
    """A request that this DC has sent to the fencer. Its `task` is "reboot", "off" or "on".

    `token` is the number that identifies the request. It is also the key in the table of running operations
    (`InFlightTable`).
    """

    token: int
    action: Action  #: from the latest transition that needs this fencing


@dataclass(slots=True)
class InheritedOperation(InFlight):
    """A stop, migration or role change that was already running when its node joined this DC.

    Its key in the table of running operations (`InFlightTable`) is the tuple (node, resource, task).
    """


Row = TypeVar("Row", bound=InFlight)


class InFlightTable:
    """A table of the resource operations and fencing requests that may still be running in the cluster.

    Entries are grouped by their class, such as `SentAction`. Each group is a dictionary that keeps its entries in the
    order in which they were added.
    """

    def __init__(self) -> None:
        self._rows: defaultdict[type[InFlight], dict[Hashable, Any]] = defaultdict(dict)

    def __getitem__(self, origin: type[Row]) -> dict[Hashable, Row]:
        """Return the dictionary of running operations whose class is `origin`, such as `SentAction`.

        The caller may modify the dictionary to update the table.
        """
        return self._rows[origin]

    def remove(self, origin: type[Row], has_ended: Callable[[Row], bool]) -> None:
        """Remove the tracked operations of the class `origin` for which `has_ended` returns True."""
        for key in [key for key, row in self[origin].items() if has_ended(row)]:
            del self[origin][key]

    def resign(self) -> None:
        """Forget the running operations that only a DC tracks, because this node is no longer the DC.

        The next DC learns of running operations when the nodes join it.
        """
        for origin in (SentAction, FencingRequest, InheritedOperation):
            self._rows[origin].clear()

    def is_awaited(self, action: Action) -> bool:
        """Return whether the transition must wait for this pending action's result before it can complete."""
        sent = self[SentAction].get(action)
        return sent is None or sent.awaited

    def find_conflicting_starts(self, nodes: Collection[str], now: float) -> set[tuple[str, str]]:
        """Return the (node, resource) pairs for which a start could make the resource run twice.

        If a resource may currently be starting on one of `nodes`, it is paired with each of the other `nodes`.
        """
        present = {node.lower() for node in nodes}
        rows = (row for rows in self._rows.values() for row in rows.values() if row.node.lower() in present)
        starts = (row for row in rows if row.task == "start" and row.is_expected(now))
        return {(node, start.resource) for start in starts for node in nodes if node != start.node}
