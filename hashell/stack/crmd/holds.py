"""What the DC does not order of a transition, as a node is busy by itself, has not joined, or is in maintenance.

The transition stays open meanwhile, so that nobody takes the cluster for settled, but gives way to a newer one at once.
Not so for a maintenance: it may last for days, and only a cluster at rest looks at its rules and failure timeouts.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import NamedTuple

from lxml import etree

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.earlierstops import EarlierStops
from hashell.stack.crmd.graph import Action, Transition
from hashell.stack.crmd.premature import failures, premature
from hashell.stack.crmd.promotions import Outsider, contested, outsiders, primaries, too_many


class Hold(NamedTuple):
    """`cause` is what the action waits for. `brief`: that comes by itself."""

    action: Action
    cause: str
    brief: bool = False


class Holds:
    """Reads each question to the policy engine, and tells what of the answer has to wait."""

    def __init__(self, context: Context) -> None:
        self.earlier_stops = EarlierStops(context)
        self._outsiders: list[Outsider] = []
        self._resting: Collection[str] = ()
        self._promoted: set[tuple[str, str]] = set()
        self._failed: set[tuple[str, str]] = set()

    def read(self, question: etree._Element, resting: Collection[str] = ()) -> None:
        """This is what the next transition is made from. resting: the nodes that may be in maintenance."""
        self.earlier_stops.read(question)
        self._outsiders = outsiders(question)
        self._resting, self._promoted = resting, primaries(question) if resting else set()
        self._failed = failures(question) if self._outsiders or self._promoted or self.earlier_stops.found else set()

    def of(self, graph: Transition, second: Transition | None) -> list[Hold]:
        """second: the answer to `EarlierStops.second_question`."""
        causes = (
            (self.earlier_stops.hold(graph, second), "an action from before a join", True),
            (contested(graph, self._outsiders), "a node that may have that role to join", True),
            (too_many(graph, self._promoted, self._resting), "the end of a maintenance", False),
        )
        held = [Hold(action, cause, brief) for actions, cause, brief in causes for action in actions]
        ends = premature(graph, [hold.action for hold in held], self._failed) if held else ()
        return held + [Hold(action, "what it makes way for") for action in ends]
