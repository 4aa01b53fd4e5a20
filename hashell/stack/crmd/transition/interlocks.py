"""What the DC does not order of a transition, as a node is busy by itself, or has not joined.

The transition stays open meanwhile, so that nobody takes the cluster for settled, but gives way to a newer one at once.
"""

from __future__ import annotations

from lxml import etree

from hashell.stack.crmd.context import Context
from hashell.stack.crmd.transition.graph import Action, Transition
from hashell.stack.crmd.transition.inherited import EarlierStops
from hashell.stack.crmd.transition.premature_stops import failures, premature
from hashell.stack.crmd.transition.promotions import Outsider, contested, outsiders


class Holds:
    """Reads each question to the policy engine, and tells what of the answer has to wait."""

    def __init__(self, context: Context) -> None:
        self.earlier_stops = EarlierStops(context)
        self._outsiders: list[Outsider] = []
        self._failed: set[tuple[str, str]] = set()

    def read(self, question: etree._Element) -> None:
        """This is what the next transition is made from."""
        self.earlier_stops.read(question)
        self._outsiders = outsiders(question)
        self._failed = failures(question) if self._outsiders or self.earlier_stops.found else set()

    def of(self, graph: Transition, second: Transition | None) -> list[tuple[Action, str]]:
        """Each action with what it waits for. second: the answer to `EarlierStops.second_question`."""
        held = [(action, "an action from before a join") for action in self.earlier_stops.hold(graph, second)]
        names = " and ".join(outsider.name for outsider in self._outsiders)
        joining = f"{names} to join or to leave the ring, as the role may be there"
        held += [(action, joining) for action in contested(graph, self._outsiders)]
        ends = premature(graph, [action for action, _ in held], self._failed) if held else ()
        return held + [(action, "what it makes way for") for action in ends]
