"""Tracks the resource operations and fencing requests that may still be running, across transitions.

There are three kinds of entry: actions that this DC sent, fencing that it requested, and operations that were already
running when their node joined. Each kind has its own conditions for removal (rule R4 in docs/internals/controller.md).
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Hashable
from dataclasses import dataclass
from typing import Any, TypeVar

from hashell.stack.crmd.context import Period
from hashell.stack.crmd.graph.transition import Action


@dataclass(slots=True)
class InFlight:
    """A resource operation or fencing request that may still be running, because no result has arrived yet."""

    node: str
    resource: str  #: its id in the operation history; '' for fencing
    task: str
    period: Period  #: from the request or report until the result is overdue

    def is_expected(self, now: float) -> bool:
        """Return whether the DC still expects this operation's result, because its deadline has not passed."""
        return now < self.period.deadline


@dataclass(slots=True)
class SentAction(InFlight):
    """A resource action that this DC has sent to a node for execution, and whose result is still outstanding."""

    action: Action
    transition_key: str
    awaited: bool = True  #: the transition cannot end without the result
    was_online: bool = False  #: connection starts: the remote node appeared online before, so that proves no success
    recorded: bool = False  #: connection starts: a scheduler input has shown it as pending
    timer: str = ""  #: the name of the timer for its deadline
    is_overdue: bool = False  #: its deadline has passed, and the membership has delivered messages since


@dataclass(slots=True)
class FencingRequest(InFlight):
    """A pending request from this DC to the fencer to fence or unfence a node.

    `token` is the request's id. `task` is "reboot", "off" or "on".
    """

    token: int
    action: Action  #: from the latest transition that needs this fencing


@dataclass(slots=True)
class InheritedOperation(InFlight):
    """A resource stop, migration or role change that was already running when its node joined this DC.

    The DC tracks these operations by (node, resource, task), so that conflicting actions can wait for them.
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
        """Return the unfinished operations of one type, as in `table[SentAction]` or `table[FencingRequest]`.

        The dictionary is not a copy, so the caller can add and remove operations through it.
        """
        return self._rows[origin]

    def remove(self, origin: type[Row], has_ended: Callable[[Row], bool]) -> None:
        """Stop tracking the in-flight operations for which `has_ended` returns True.

        Only operations of the type `origin`, such as `InheritedOperation`, are examined.
        """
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

        For example, if `nodes` are a, b and c, and web may still be starting on a, the result has (b, web) and (c,
        web).
        """
        present = {node.lower() for node in nodes}
        rows = (row for rows in self._rows.values() for row in rows.values() if row.node.lower() in present)
        starts = (row for row in rows if row.task == "start" and row.is_expected(now))
        return {(node, start.resource) for start in starts for node in nodes if node != start.node}
