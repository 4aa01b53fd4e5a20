"""The predicted actions for a draft configuration, even if no node is up yet.

When run as a program, it answers queries on standard input, so that a front end can compute them in the background.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Sequence
from dataclasses import asdict

from lxml import etree

from hashell.lightclass import dataclass, replace
from hashell.model.diagnostics import HashellError
from hashell.model.text.xml_format import parse
from hashell.status.live.frames import decode_ring
from hashell.status.ring.view import RingView
from hashell.status.simulation.cleared_failures import schedule_after_cleanup
from hashell.status.simulation.plans import BLOCKED, plan_from, reclassify_failovers, summary_of
from hashell.status.simulation.record import as_if_up
from hashell.status.simulation.resulting_cib import cib_after_transition
from hashell.status.simulation.sequence import sort_by_start_order
from hashell.status.simulation.survive import Survival, rank
from hashell.status.simulation.survivetext import table_lines
from hashell.status.times import host_now

# The summary categories of steps that involve a start.
_BEGINNING = ("starts", "moves", "restarts")
# The usable width, in cells, on an 80-column terminal.
_WIDTH = 74


@dataclass(frozen=True)
class Forecast:
    """The predicted actions for a configuration. If the prediction failed, `problem` gives the reason."""

    summary: str = ""
    steps: tuple[str, ...] = ()  # fencing first, then disruptive actions, then starts
    counted: tuple[str, ...] = ()  # the summary category of each step
    about: tuple[str, ...] = ()  #: for each step, the node or resource
    disturbed: tuple[str, ...] = ()  # the resources that stop, move, restart or are demoted
    stopped: tuple[str, ...] = ()  # the resources that stay stopped
    fenced: tuple[str, ...] = ()
    imagined: tuple[str, ...] = ()  # nodes assumed to be online because they have no state
    problem: str = ""
    anyway: tuple[str, ...] = ()  #: steps that the cluster takes without the change as well
    vain: tuple[str, ...] = ()  # resources that cannot start, regardless of the plan
    waiting: tuple[str, ...] = ()  # resources whose actions are blocked with or without the change

    def beside(self, before: Forecast) -> Forecast:
        """Return a copy that separates out the steps also present in `before`, the forecast without the change."""
        own = [number for number, step in enumerate(self.steps) if step not in before.steps]
        if len(own) == len(self.steps):
            return self
        touched = {self.about[number] for number in own}
        others = [number for number in range(len(self.steps)) if number not in own]
        blocked = [number for number in others if self.counted[number] == BLOCKED]
        return replace(
            self._with(own),
            disturbed=tuple(name for name in self.disturbed if name in touched),
            stopped=tuple(name for name in self.stopped if name in touched),
            anyway=tuple(self.steps[number] for number in others if number not in blocked),
            waiting=tuple(dict.fromkeys(self.about[number] for number in blocked)),
        )

    def without(self, absent: Collection[str]) -> Forecast:
        """Return a copy in which the resources `absent` cannot start, so that their moves and restarts become stops."""
        vain = [n for n, word in enumerate(self.counted) if word in _BEGINNING and self.about[n] in absent]
        if not vain:
            return self
        ending = [n for n in vain if self.counted[n] != "starts"]
        steps, counted = list(self.steps), list(self.counted)
        for n in ending:
            steps[n], counted[n] = f"stop     {self.about[n]}", "stops"
        changed = replace(self, steps=tuple(steps), counted=tuple(counted))
        return replace(
            changed._with([n for n in range(len(steps)) if n not in vain or n in ending]),
            vain=tuple(dict.fromkeys(self.about[n] for n in vain)),
            stopped=tuple(dict.fromkeys((*self.stopped, *(self.about[n] for n in ending)))),
        )

    def _with(self, kept: Sequence[int]) -> Forecast:
        """Return a copy with only the steps at the indexes `kept`."""
        steps, counted, about = (tuple(each[n] for n in kept) for each in (self.steps, self.counted, self.about))
        return replace(self, summary=summary_of(counted), steps=steps, counted=counted, about=about)

    def line(self) -> str:
        """Format the summary and the steps on one line."""
        if self.problem:
            return f"no plan: {self.problem}"
        first = _in_a_line(self.steps)
        first += f"   cannot start: {', '.join(self.vain)}" if self.vain else ""
        first += f"   happens anyway: {_in_a_line(self.anyway)}" if self.anyway else ""
        nodes = f"   (as if {' and '.join(self.imagined)} were up)" if self.imagined else ""
        return f"{self.summary}{nodes}   {first}".rstrip()


def _in_a_line(steps: Sequence[str]) -> str:
    return "; ".join(" ".join(step.split()) for step in steps)


def forecast_of(cib: etree._Element, silent: Collection[int] = ()) -> Forecast:
    """Predict the actions for a CIB without modifying it."""
    imagined: tuple[str, ...] = ()
    if cib.find("status/node_state") is None:
        cib, imagined = as_if_up(cib)
    try:
        working_set = schedule_after_cleanup(cib, silent)
    except HashellError as error:
        return Forecast(problem=error.diagnostics[0].text())
    plan = plan_from(working_set)
    plan = plan._replace(changes=tuple(reclassify_failovers(sort_by_start_order(working_set, plan.changes), cib)))
    steps = plan.steps()
    return Forecast(
        plan.summary(),
        tuple(step.text for step in steps),
        tuple(step.counted for step in steps),
        tuple(step.about for step in steps),
        plan.disturbed,
        plan.stopped,
        tuple(plan.fencing),
        imagined,
    )


def node_loss_table(cib: etree._Element, ring: RingView | None = None) -> list[str]:
    """Return a table of the effects of losing each node, starting from the state after the CIB's own transition."""
    if cib.find("status/node_state") is None:
        cib, _ = as_if_up(cib)
    survival = Survival(cib_after_transition(cib), 1, host_now(), ring)
    survival.losses = [loss for loss in survival.losses if loss.nodes]
    return table_lines(survival, rank(list(survival.outcomes())), _WIDTH)


def answer(question: str, cib: etree._Element, silent: Collection[int], ring: RingView | None) -> object:
    """Return the JSON-serializable result of a front end's query."""
    return asdict(forecast_of(cib, silent)) if question == "plan" else node_loss_table(cib, ring)


def serve() -> None:
    """Answer queries until the end of input. Each is a JSON header line followed by a CIB."""
    source, target = sys.stdin.buffer, sys.stdout.buffer
    while line := source.readline():
        asked = json.loads(line)
        cib, ring = parse(source.read(asked["length"])), decode_ring(parse(asked["votes"]))
        found = answer(asked["question"], cib, asked["silent"], ring)
        target.write(json.dumps(found).encode() + b"\n")
        target.flush()


if __name__ == "__main__":
    serve()
