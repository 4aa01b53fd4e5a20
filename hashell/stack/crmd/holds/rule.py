"""The interface between the transition engine and each rule that holds back actions.

A transition stays open while actions are held, so the cluster does not appear idle. A newer transition can replace the
open one without waiting.
"""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Iterable, Iterator
from typing import NamedTuple

from lxml import etree

from hashell.model.wait_reasons import Expiry, WaitReason
from hashell.stack.crmd.context import Context, Period
from hashell.stack.crmd.graph.transition import Action, Transition


class Hold(NamedTuple):
    """A group of transition actions that the DC is delaying, with the reason and the node it is waiting for."""

    reason: WaitReason
    expiry: Expiry
    period: Period
    node: str
    actions: list[Action]
    operation: str = ""


class HoldRule(ABC):
    """One reason to hold back actions. `TransitionEngine.holds` lists the rules in the order in which they apply."""

    def __init__(self, context: Context) -> None:
        self._ctx = context
        self._current: list[Hold] = []

    @abstractmethod
    def read(self, cib: etree._Element) -> None:
        """Take the facts that `apply` needs from the finished scheduler input, without changing it."""

    @abstractmethod
    def apply(self, graph: Transition, second: Transition | None) -> None:
        """Add the actions that must wait to `graph.held`, and replace the holds of the previous transition.

        `second` is the transition for the input from `Interlocks.dependency_input`, if the DC has computed one.
        """

    def list_holds(self) -> Iterator[Hold]:
        """Yield the holds in progress, for the DC's list of waits."""
        yield from self._current

    def list_deadlines(self) -> list[float]:
        """Return the times at which the scheduler must run again, because a hold ends without a further event."""
        return []

    def stop(self) -> None:
        """End all holds without releasing their actions, because this node is no longer the DC."""
        self._current = []

    def _hold(self, graph: Transition, actions: Iterable[Action], cause: str) -> None:
        for action in actions:
            self._ctx.log("info", f"{action.key} on {action.node} waits for {cause}")
            graph.held.add(action.id)
