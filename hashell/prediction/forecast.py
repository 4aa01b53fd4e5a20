"""Predicts the cluster actions that an uncommitted configuration would cause, even if no node is up yet.

The module can also run as a program that answers requests on standard input. A user interface can use that to compute
predictions in the background.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Collection, Iterable, Sequence
from dataclasses import dataclass, replace
from functools import cached_property
from typing import TYPE_CHECKING

from lxml import etree

from hashell.model.diagnostics import HashellError
from hashell.model.quorum.survivor_record import SurvivorState
from hashell.model.text.typed_json import from_json, to_json
from hashell.model.text.xml_format import parse
from hashell.prediction.cleanup import schedule_after_cleanup
from hashell.prediction.fault_tolerance import FaultSimulator, rank
from hashell.prediction.plan import BLOCKED, Plan, Step, plan_from, reclassify_failovers, summary_of
from hashell.prediction.recorder import as_if_up
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.prediction.tolerance_report import table_lines
from hashell.stack.pengine import ResourceChange
from hashell.status.membership.ring_status import RingView
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from hashell.stack.pengine import Action, WorkingSet

# The summary categories of steps that involve a start.
_BEGINNING = ("starts", "moves", "restarts")
# The usable width, in cells, on an 80-column terminal.
_WIDTH = 74
_NO_ACTIONS = Plan((), ())


@dataclass(frozen=True)
class Forecast:
    """The cluster actions predicted for a configuration change.

    Actions that the change causes are kept apart from those that would happen anyway or cannot succeed.
    """

    plan: Plan = _NO_ACTIONS
    baseline: Plan = _NO_ACTIONS  # the plan without the change
    unstartable: frozenset[str] = frozenset()  # resources that cannot start, regardless of the plan
    imagined: tuple[str, ...] = ()  # nodes assumed to be online because they have no state
    problem: str = ""  # why the prediction failed, if it did

    def relative_to(self, before: Forecast) -> Forecast:
        """Return a copy of these predicted cluster actions, with `before` as the baseline for comparison.

        `before` is the prediction for the unchanged configuration. Its actions would happen anyway, so they are not
        attributed to the change.
        """
        return replace(self, baseline=before.plan)

    def without(self, absent: Collection[str]) -> Forecast:
        """Return a copy of this forecast that assumes the given resources cannot start.

        Their moves and restarts become stops.
        """
        return replace(self, unstartable=self.unstartable.union(absent)) if absent else self

    @cached_property
    def _unrelated(self) -> list[Step]:
        known = {step.text for step in self.baseline.steps()}
        return [step for step in self.plan.steps() if step.text in known]

    @cached_property
    def _caused(self) -> list[Step]:
        unrelated = set(self._unrelated)
        return [step for step in self.plan.steps() if step not in unrelated]

    @cached_property
    def _effective(self) -> list[Step]:
        return [
            Step(f"stop     {step.about}", "stops", step.about) if self._fails(step) else step
            for step in self._caused
            if not (self._fails(step) and step.counted == "starts")
        ]

    def _fails(self, step: Step) -> bool:
        return step.counted in _BEGINNING and step.about in self.unstartable

    def _select_affected(self, names: Iterable[str]) -> tuple[str, ...]:
        affected = {step.about for step in self._caused}
        return tuple(name for name in dict.fromkeys(names) if name in affected)

    @property
    def summary(self) -> str:
        return summary_of(step.counted for step in self._effective)

    @property
    def steps(self) -> tuple[str, ...]:
        """Descriptions of the actions that the configuration change causes: fencing, disruptions, then starts."""
        return tuple(step.text for step in self._effective)

    @property
    def disturbed(self) -> tuple[str, ...]:
        """The resources that the configuration change would stop, move, restart or demote."""
        return self._select_affected(self.plan.disturbed)

    @property
    def stopped(self) -> tuple[str, ...]:
        """The resources that the configuration change would leave stopped."""
        stops = [step.about for step in self._effective if step.counted == "stops"]
        return self._select_affected((*self.plan.stopped, *stops))

    @property
    def failed_starts(self) -> tuple[str, ...]:
        """The resources that the configuration change would try to start, but that are expected to fail."""
        return tuple(dict.fromkeys(step.about for step in self._caused if self._fails(step)))

    @property
    def unrelated_actions(self) -> tuple[str, ...]:
        """The predicted actions that the cluster would take even without the configuration change."""
        return tuple(step.text for step in self._unrelated if step.counted != BLOCKED)

    @property
    def waiting(self) -> tuple[str, ...]:
        """The resources with blocked actions that the previewed configuration change did not cause."""
        return tuple(dict.fromkeys(step.about for step in self._unrelated if step.counted == BLOCKED))

    def line(self) -> str:
        """Format the action counts and the list of predicted actions on one line."""
        if self.problem:
            return f"no plan: {self.problem}"
        first = _in_a_line(self.steps)
        first += f"   cannot start: {', '.join(self.failed_starts)}" if self.failed_starts else ""
        first += f"   happens anyway: {_in_a_line(self.unrelated_actions)}" if self.unrelated_actions else ""
        nodes = f"   (as if {' and '.join(self.imagined)} were up)" if self.imagined else ""
        return f"{self.summary}{nodes}   {first}".rstrip()


def _in_a_line(steps: Sequence[str]) -> str:
    return "; ".join(" ".join(step.split()) for step in steps)


def forecast_of(cib: etree._Element, silent: Collection[int] = ()) -> Forecast:
    """Predict the actions that the cluster would take for a CIB, without modifying the CIB."""
    imagined: tuple[str, ...] = ()
    if cib.find("status/node_state") is None:
        cib, imagined = as_if_up(cib)
    try:
        working_set = schedule_after_cleanup(cib, silent)
    except HashellError as error:
        return Forecast(problem=error.diagnostics[0].text())
    plan = plan_from(working_set)
    plan = plan._replace(changes=tuple(reclassify_failovers(sort_by_start_order(working_set, plan.changes), cib)))
    return Forecast(plan, imagined=imagined)


def node_loss_table(cib: etree._Element, ring: RingView | None = None) -> list[str]:
    """Simulate the loss of each node, and return the effects on resources as a text table.

    The simulation assumes that the actions currently due for the CIB have completed.
    """
    if cib.find("status/node_state") is None:
        cib, _ = as_if_up(cib)
    survival = FaultSimulator(cib_after_transition(cib), 1, host_now(), ring)
    survival.losses = [loss for loss in survival.losses if loss.nodes]
    return table_lines(survival, rank(list(survival.outcomes())), _WIDTH)


def serve() -> None:
    """Answer simulation requests from stdin until it is closed, writing each result to stdout as JSON.

    A request is a JSON header line followed by a CIB. Its question is "plan" for a forecast, or "losses" for the
    effects of losing each node.
    """
    source, target = sys.stdin.buffer, sys.stdout.buffer
    while line := source.readline():
        asked = json.loads(line)
        cib = parse(source.read(asked["length"]))
        ring = from_json(RingView, asked["ring"], (SurvivorState,)) if asked["ring"] else None
        found = forecast_of(cib, asked["silent"]) if asked["question"] == "plan" else node_loss_table(cib, ring)
        target.write(json.dumps(to_json(found)).encode() + b"\n")
        target.flush()


# Sorting of predicted resource actions into an order in which the cluster could execute them.


def sort_by_start_order(working_set: WorkingSet, changes: Sequence[ResourceChange]) -> tuple[ResourceChange, ...]:
    """Sort predicted resource actions so that each start follows the starts it depends on.

    All other actions come first, in their original order.
    """
    starts = {a.rsc.id: a for a in working_set.actions if a.task == "start" and a.rsc is not None and not a.optional}
    places: dict[int, int] = {}
    for change in changes:
        if change.id in starts:
            _number_topologically(starts[change.id], places)
    return tuple(sorted(changes, key=lambda change: places[starts[change.id].id] if change.id in starts else -1))


def _number_topologically(last: Action, places: dict[int, int]) -> None:
    """Assign topological sort positions to a scheduled action and its prerequisites.

    The positions are stored by action id in `places`.
    """
    seen = {last.id}
    path = [(last, iter(last.before))]
    while path:
        action, inputs = path[-1]
        earlier = next(
            (one.action for one in inputs if one.action.id not in seen and one.action.id not in places), None
        )
        if earlier is not None:
            seen.add(earlier.id)
            path.append((earlier, iter(earlier.before)))
        else:
            places.setdefault(action.id, len(places))
            path.pop()


if __name__ == "__main__":
    serve()
