"""What the cluster would do with a CIB: the policy engine's transition, before a commit makes it real."""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, NamedTuple

from lxml import etree

from hashell.client.fencereach import lacks_at
from hashell.model.coverage import Questions
from hashell.model.coverage.nodes import is_member
from hashell.model.ids import base_name
from hashell.model.values import is_true
from hashell.stack.pengine import Schedule, schedule
from hashell.stack.pengine.changes import ResourceChange, resource_changes
from hashell.stack.pengine.graph.dot import build_dot
from hashell.stack.pengine.unpack.upgrade import upgrade
from hashell.status.overwritten import recall_starts
from hashell.status.simulation.summary import CANNOT, NodeAction, node_actions
from hashell.status.times import host_now

if TYPE_CHECKING:
    from hashell.stack.pengine.workingset import WorkingSet

#: As what changes of resources are counted, and the order in which they are told.
_COUNTED = {
    "Stop": "stops", "Move": "moves", "Migrate": "moves",
    "Restart": "restarts", "Recover": "restarts", "Start": "starts",
}  # fmt: skip
BLOCKED = "blocked"
_ORDER = ("stops", "moves", "restarts", "other changes", "starts", BLOCKED)
_RARE = ("other changes", BLOCKED, "FENCES")  #: counted only where there are any
#: Changes that nobody who uses the resource notices.
_QUIET = ("Start", "Promote", "Reload")


class Step(NamedTuple):
    """One thing that the cluster does. about: the node or resource."""

    text: str
    counted: str  #: as what the summary counts it; '' for nothing
    about: str


class Plan(NamedTuple):
    """What the cluster would do to nodes and to resources."""

    nodes: tuple[NodeAction, ...]
    changes: tuple[ResourceChange, ...]

    @property
    def fencing(self) -> dict[str, str]:
        """The nodes that are switched off, and why."""
        return {action.node: action.reason for action in self.nodes if action.fences}

    @property
    def condemned(self) -> dict[str, str]:
        """The nodes that are to be switched off, even if nobody can, and why."""
        return {action.node: action.reason for action in self.nodes if action.fences or action.task == CANNOT}

    @property
    def possible(self) -> list[ResourceChange]:
        """The changes that nothing keeps the cluster from."""
        return [change for change in self.changes if not change.blocked]

    @property
    def disturbed(self) -> tuple[str, ...]:
        """The resources that stop, move, or are not what they were for a moment."""
        return tuple(dict.fromkeys(base_name(change.id) for change in self.possible if change.kind not in _QUIET))

    @property
    def stopped(self) -> tuple[str, ...]:
        """Those of them that do not run afterwards."""
        return tuple(dict.fromkeys(base_name(change.id) for change in self.possible if change.kind == "Stop"))

    def told(self) -> list[ResourceChange]:
        """The changes in the order in which one wants to hear of them."""
        return sorted(self.changes, key=lambda change: _ORDER.index(_word(change)))

    def summary(self) -> str:
        """`stops 1, moves 2, restarts 0, starts 3`."""
        return summary_of(step.counted for step in self.steps())

    def steps(self) -> list[Step]:
        """Everything that is done, fencing first, what only starts last."""
        nodes = [Step(str(one), "FENCES" if one.fences else "", one.node) for one in self.nodes]
        return [*nodes, *(Step(str(one), _word(one), base_name(one.id)) for one in self.told())]

    def lines(self) -> list[str]:
        return [self.summary(), *(f"  {step.text}" for step in self.steps())]


def summary_of(counted: Iterable[str]) -> str:
    """How many steps there are of each kind."""
    counts = Counter(counted)
    words = [*(word for word in _ORDER if word not in _RARE), *(word for word in _RARE if counts[word])]
    return ", ".join(f"{word} {counts[word]}" for word in words)


def taken_over(changes: Iterable[ResourceChange], cib: etree._Element) -> list[ResourceChange]:
    """What a node had that is lost in that CIB is down already: it starts elsewhere, and nobody is interrupted."""
    members = (state for state in cib.iterfind("status/node_state") if not is_true(state.get("remote_node")))
    lost = {state.get("uname") for state in members if not is_member(state)}
    moved = ("Move", "Recover")
    return [each._replace(kind="Start") if each.kind in moved and each.origin in lost else each for each in changes]


def _word(change: ResourceChange) -> str:
    return BLOCKED if change.blocked else _COUNTED.get(change.kind, "other changes")


def decision_of(
    cib: etree._Element, silent: Collection[int] | None = (), *, scores: bool = False, utilization: bool = False
) -> Schedule:
    """One run of the policy engine over a copy of a CIB, at the present time.

    It is asked as a DC asks that knows the lost nodes `silent` (ids) to be silent; None: the CIB is such a question.
    """
    newest = copy.deepcopy(cib)
    if silent is not None:
        Questions().prepare(newest, silent)
        recall_starts(newest, ("demote",))  # a DC decides when it has ended: a stop leaves nothing to plan for
    upgrade(newest)
    return schedule(newest, now=host_now(), output_scores=scores, show_utilization=utilization)


def plan_of(cib: etree._Element, silent: Collection[int] | None = ()) -> Plan:
    """The plan of a CIB with its status section; `silent` as in `decision_of`."""
    return plan_from(decision_of(cib, silent).working_set)


def plan_from(working_set: WorkingSet) -> Plan:
    """The plan that the policy engine has made."""
    deleted = {leaf.id for top in working_set.resources for leaf in top.leaves() if leaf.removed}
    changes = [
        change._replace(reason="as it is deleted") if change.kind == "Stop" and change.id in deleted else change
        for change in resource_changes(working_set)
    ]
    return _possible(Plan(tuple(node_actions(working_set)), tuple(changes)), working_set)


def _possible(plan: Plan, working_set: WorkingSet) -> Plan:
    """The plan as the fencers can carry it out: the policy engine does not ask which nodes the devices are for."""
    cib = working_set.cib
    lacking = lacks_at(cib, working_set.now.epoch()) if plan.fencing else {}
    why = {node: lack for node, lack in lacking.items() if node in plan.fencing}
    nodes = [
        one._replace(task=CANNOT, reason=f"{one.reason}; {why[one.node]}") if one.node in why else one
        for one in plan.nodes
    ]
    changes = [
        each._replace(blocked=True, reason=f"as nothing fences {each.origin} (blocked)") if each.origin in why else each
        for each in plan.changes
    ]
    return Plan(tuple(nodes), tuple(changes))


def drawing_of(question: etree._Element) -> str:
    """The transition graph for Graphviz."""
    return build_dot(decision_of(question, None).working_set)


def score_lines(
    cib: etree._Element, silent: Collection[int] | None = (), *, scores: bool = True, utilization: bool = False
) -> list[str]:
    """The score listing of a CIB, and what nodes have left of their capacity; `silent` as in `decision_of`."""
    return list(decision_of(cib, silent, scores=scores, utilization=utilization).scores)
