"""Tries the remedies of an explanation on a copy of the CIB, and keeps those that work, least harmful first."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from copy import deepcopy
from itertools import islice
from typing import TYPE_CHECKING

from hashell.grammar.edit.nodes import set_transient
from hashell.lightclass import replace
from hashell.model.data_records import find_overridden
from hashell.model.diagnostics import HashellError
from hashell.stack.pengine import promotion_score
from hashell.why.action_dependencies import blocked_stop_causes, will_be_promoted, will_run
from hashell.why.explanation import LAST_RESORT, LIMITS, Answer, Cause, Goal, describe_chain, is_soft_cause, walk
from hashell.why.placement import absence_causes
from hashell.why.remedies import Harm, apply_remedy, find_effect
from hashell.why.unavailable_nodes import node_causes

if TYPE_CHECKING:
    from hashell.why.decisions import SchedulerDecisions

#: The most scheduler runs for one request. Large clusters get fewer, down to the minimum.
MAX_RUNS, _MIN_RUNS = 20, 2
#: The product of scheduler runs and resource instances that one request may cost.
_WORK = 800
_MAX_STEPS, _MAX_LAST_RESORTS = 4, 2


class Adviser:
    """Decides which remedies to suggest for one CIB, within a fixed number of scheduler runs.

    A remedy that could not be tried within that number is not suggested.
    """

    def __init__(self, case: SchedulerDecisions) -> None:
        self._case = case
        self._budget = max(_MIN_RUNS, min(MAX_RUNS, _WORK // max(len(case.leaves), 1)))
        self._trials: dict[tuple[str, ...], SchedulerDecisions | None] = {}

    def advise(self, answer: Answer) -> Answer:
        """Return the answer with only the remedies that reach its goal, ordered by harm.

        Further steps that a remedy needs, and then the last resorts, are appended as causes of their own. A deletion is
        suggested only if nothing else works.
        """
        offers = sorted({each.remedy: each for each in walk(answer.causes) if each.remedy}.values(), key=_rank)
        plans, left = self._find_plans(answer.goal, list(filter(_is_triable, offers))) if answer.goal else ([], [])
        shown = {cause.text for cause in walk(answer.causes)}
        hidden = [cause for cause in left if any(each.text not in shown for each in walk([cause]))]
        later = [Cause(kind="next", text=f"besides, {describe_chain(hidden)}")] if hidden else []
        kept, last = set(), []
        for first, *steps in [*plans, *([cause] for cause in offers if not _is_triable(cause))]:
            if cost := self._describe_cost([first, *steps]):
                last += [Cause(kind=LAST_RESORT, text=f"the last resort {cost}", remedy=first.remedy), *steps]
            else:
                kept.add(first.remedy)
                later += steps
        return replace(answer, causes=(*_keep_remedies(answer.causes, kept), *later, *last))

    def assess(self, command: str, resource: str = "") -> str | None:
        """Return what a command gives up, or "". Return None unless it applies and leaves `resource` running."""
        plan = [Cause(kind="next", text="", remedy=command)]
        goal = Goal("running", (resource,) if resource else ())
        return self._describe_cost(plan) if self._try(goal, plan) is None else None

    def _find_plans(self, goal: Goal, offers: Sequence[Cause]) -> tuple[list[list[Cause]], list[Cause]]:
        """Return the sequences of remedies that reach a goal, and the obstacles that the harmless ones leave."""
        mild = [cause for cause in offers if _rank(cause)[0] < Harm.LAST_RESORT]
        if plans := [[cause] for cause in mild if self._try(goal, [cause]) is None]:
            return plans, []
        obstacles: list[Cause] = []
        # A move only shifts the question to another node, where the next remedy would have worked anyway.
        for plan in ([cause] for cause in mild if not _is_move(cause)):
            while (left := self._try(goal, plan)) and len(plan) < _MAX_STEPS and (step := _choose_step(left, plan)):
                plan.append(step)
            if left is None:
                shorter = (plan[:index] + plan[index + 1 :] for index in range(1, len(plan) - 1))
                return [next((each for each in shorter if self._try(goal, each) is None), plan)], []
            obstacles = obstacles or left
        working = ([cause] for cause in offers[len(mild) :] if self._try(goal, [cause]) is None)
        return list(islice(working, _MAX_LAST_RESORTS)), obstacles

    def _try(self, goal: Goal, plan: Sequence[Cause]) -> list[Cause] | None:
        """Return None if the remedies reach the goal, or else the known obstacles that remain."""
        trial = self._run(plan)
        left = [] if trial is None else _find_obstacles(trial, goal)
        # It is enough that only scores keep a resource from the node, because the user can then move it there.
        if trial and left and goal.node and not _is_move(plan[-1]) and all(map(_is_preference, left)):
            return None if _find_obstacles(trial, goal._replace(node="")) is None else left
        return left

    def _run(self, plan: Sequence[Cause]) -> SchedulerDecisions | None:
        """Return the scheduler's decisions after the remedies, or None if they fail or no run is left."""
        commands = tuple(cause.remedy for cause in plan)
        if commands not in self._trials and len(self._trials) < self._budget:
            self._trials[commands] = None
            with suppress(HashellError):
                cib = deepcopy(self._case.original)
                for command in commands:
                    cib = apply_remedy(cib, command)
                # Overriding a data record can lose data, so only the user may decide on it.
                if find_overridden(self._case.original, cib):
                    return None
                # An agent sets its promotion score only after the start, which a remedy may make possible.
                for leaf in {each.xml_id(): each for each in self._case.leaves if each.top().promotable}.values():
                    active = [node for each in leaf.top().leaves() for node in each.active_nodes]
                    for node in self._case.ws.nodes:
                        if node not in active and not promotion_score(leaf, node)[1]:
                            set_transient(cib, node.name, f"master-{leaf.xml_id()}", "1")
                self._trials[commands] = self._case.decide_again(cib)
        return self._trials.get(commands)

    def _describe_cost(self, plan: Sequence[Cause]) -> str:
        """Return what a sequence of remedies gives up, including the resources that it stops, or ""."""
        costs = [effect.cost.format(*words) for effect, words in (find_effect(each.remedy) for each in plan)]
        if (trial := self._trials.get(tuple(cause.remedy for cause in plan))) is not None:
            after = {leaf.xml_id() for leaf in trial.leaves if will_run(leaf)}
            lost = sorted({leaf.xml_id() for leaf in self._case.leaves if leaf.active_nodes and will_run(leaf)} - after)
            costs += [f"stops {' '.join(lost)}"] if lost else []
        return ", and ".join(filter(None, costs))


def _find_obstacles(case: SchedulerDecisions, goal: Goal) -> list[Cause] | None:
    """Return None if the scheduler's decisions meet a goal, or else the known reasons why they do not."""
    node = case.ws.find_node(goal.node) if goal.node else None
    if node is not None and goal.state == "available":
        return node_causes(case, node, with_health=True) or None
    for name in goal.resources:
        leaves = [leaf for leaf in case.leaves if name in (leaf.xml_id(), leaf.id)]
        placed = [leaf for leaf in leaves if leaf.next_node is not None and node in (None, leaf.next_node)]
        if goal.state == "stoppable":
            if causes := [cause for leaf in leaves for cause in blocked_stop_causes(case, leaf)]:
                return causes
        elif goal.state == "managed":
            if stuck := [leaf for leaf in leaves if not leaf.managed]:
                return case.unmanaged_causes(stuck[0])
        elif not any(map(will_run, placed)):
            leaf = min(placed or leaves, key=lambda each: each.next_node is not None, default=None)
            return (
                (absence_causes(case, leaf, node) if node and not placed else case.stopped_causes(leaf)) if leaf else []
            )
        elif goal.state == "promoted" and not any(map(will_be_promoted, placed)):
            return [cause for answer in map(case.role_answer, placed) if answer is not None for cause in answer.causes]
    return None


def _is_triable(cause: Cause) -> bool:
    """Return whether the CIB can show a remedy's effect. It lacks the votes, and the outcome of fencing."""
    return find_effect(cause.remedy)[0].edit is not None and cause.kind not in ("quorum", "unclean")


def _is_move(cause: Cause) -> bool:
    return cause.remedy.startswith("resource move ")


def _is_preference(cause: Cause) -> bool:
    return is_soft_cause(cause) and not any(each.kind in LIMITS for each in walk([cause]))


def _rank(cause: Cause) -> tuple[Harm, float, int]:
    """Return a sort key for remedies: the least harmful first, then the most likely, then the nearest to a root."""
    return find_effect(cause.remedy)[0].harm, cause.doubt, cause.depth()


def _choose_step(obstacles: Sequence[Cause], plan: Sequence[Cause]) -> Cause | None:
    """Return the least harmful remedy for an obstacle that remains after a plan, preferring the plan's node."""
    steps = [
        replace(each, kind="next", text=f"after that, {describe_chain([top])}", because=())
        for top in obstacles
        for each in walk([top])
        if _is_triable(each) and _rank(each)[0] < Harm.LAST_RESORT and all(each.remedy != old.remedy for old in plan)
    ]
    return min(steps, key=lambda step: (step.node not in ("", plan[0].node), _rank(step)), default=None)


def _keep_remedies(causes: Sequence[Cause], kept: set[str]) -> tuple[Cause, ...]:
    """Remove all remedies but those in `kept`, and sort the causes that still have one by harm."""
    result = [
        replace(cause, remedy=cause.remedy if cause.remedy in kept else "", because=_keep_remedies(cause.because, kept))
        for cause in causes
    ]
    ranks = [min((_rank(each)[:2] for each in walk([cause]) if each.remedy), default=None) for cause in result]
    best = iter(sorted((rank, index) for index, rank in enumerate(ranks) if rank is not None))
    return tuple(cause if rank is None else result[next(best)[1]] for cause, rank in zip(result, ranks))
