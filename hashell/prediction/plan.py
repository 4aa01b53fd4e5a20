"""Plans: previews of the transition that the scheduler would compute for a CIB."""

from __future__ import annotations

import copy
from collections import Counter
from collections.abc import Collection, Iterable
from typing import TYPE_CHECKING, NamedTuple

from lxml import etree

from hashell.client.fencing.gaps import find_fencing_gaps_at
from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.model.operation.history import was_promoted
from hashell.model.scheduler_passes import prepare_preview
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import is_true
from hashell.prediction.summary import CANNOT_FENCE, NodeAction, node_actions
from hashell.stack.pengine import ResourceChange, Schedule, build_dot, resource_changes, schedule, upgrade
from hashell.status.start_records import restore_start_records
from hashell.status.time_formats import host_now

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource, WorkingSet

# The summary category of each kind of resource change.
_COUNTED = {
    "Stop": "stops", "Move": "moves", "Migrate": "moves",
    "Restart": "restarts", "Recover": "restarts", "Start": "starts",
}  # fmt: skip
BLOCKED = "blocked"
_ORDER = ("stops", "moves", "restarts", "other changes", "starts", BLOCKED)
_RARE = ("other changes", BLOCKED, "FENCES")  # shown only if nonzero
# Changes that do not disrupt the resource's clients.
_QUIET = ("Start", "Promote", "Reload")


class Step(NamedTuple):
    """One action that the cluster is predicted to take. `about` names the affected node or resource."""

    text: str
    counted: str  # its summary category; "" if it is not counted
    about: str


class Plan(NamedTuple):
    """The node actions and resource changes of a predicted transition."""

    nodes: tuple[NodeAction, ...]
    changes: tuple[ResourceChange, ...]

    @property
    def fencing(self) -> dict[str, str]:
        """A mapping from each node that will be fenced to the reason."""
        return {action.node: action.reason for action in self.nodes if action.fences}

    @property
    def nodes_needing_fencing(self) -> dict[str, str]:
        """A mapping from each node that needs fencing to the reason, including nodes that no device can fence."""
        return {action.node: action.reason for action in self.nodes if action.fences or action.task == CANNOT_FENCE}

    @property
    def possible(self) -> list[ResourceChange]:
        """The predicted resource actions that the cluster can execute, excluding blocked ones."""
        return [change for change in self.changes if not change.blocked]

    @property
    def disturbed(self) -> tuple[str, ...]:
        """The resources that the predicted transition stops, moves, restarts or demotes."""
        return tuple(dict.fromkeys(base_name(change.id) for change in self.possible if change.kind not in _QUIET))

    @property
    def stopped(self) -> tuple[str, ...]:
        """The resources that the predicted transition stops and does not start again."""
        return tuple(dict.fromkeys(base_name(change.id) for change in self.possible if change.kind == "Stop"))

    def told(self) -> list[ResourceChange]:
        """Return the resource actions of the predicted transition, most disruptive first."""
        return sorted(self.changes, key=lambda change: _ORDER.index(_summary_category(change)))

    def summary(self) -> str:
        """Summarize the predicted actions as counts, such as `stops 1, moves 2, restarts 0, starts 3`."""
        return summary_of(step.counted for step in self.steps())

    def steps(self) -> list[Step]:
        """Return all predicted actions: those on nodes, then those on resources with the most disruptive first."""
        nodes = [Step(str(one), "FENCES" if one.fences else "", one.node) for one in self.nodes]
        return [*nodes, *(Step(str(one), _summary_category(one), base_name(one.id)) for one in self.told())]

    def lines(self) -> list[str]:
        return [self.summary(), *(f"  {step.text}" for step in self.steps())]


def summary_of(counted: Iterable[str]) -> str:
    """Count predicted actions by type, and format the counts as in `stops 1, moves 2, restarts 0, starts 3`."""
    counts = Counter(counted)
    words = [*(word for word in _ORDER if word not in _RARE), *(word for word in _RARE if counts[word])]
    return ", ".join(f"{word} {counts[word]}" for word in words)


def reclassify_failovers(changes: Iterable[ResourceChange], cib: etree._Element) -> list[ResourceChange]:
    """Reclassify moves and recoveries from lost nodes as starts, because those resources are already down."""
    members = (state for state in cib.iterfind("status/node_state") if not is_true(state.get("remote_node")))
    lost = {state.get("uname") for state in members if not is_member(state)}
    moved = ("Move", "Recover")
    return [each._replace(kind="Start") if each.kind in moved and each.origin in lost else each for each in changes]


def _summary_category(change: ResourceChange) -> str:
    return BLOCKED if change.blocked else _COUNTED.get(change.kind, "other changes")


def schedule_cib(
    cib: etree._Element, silent: Collection[int] | None = (), *, scores: bool = False, utilization: bool = False
) -> Schedule:
    """Run the scheduler on a copy of `cib` at the current time, and return its result.

    `silent` holds the ids of lost nodes whose fencing leases have expired. The copy is first edited as on the DC. Pass
    `silent=None` for a saved scheduler input, which already contains the DC's edits.
    """
    newest = copy.deepcopy(cib)
    if silent is not None:
        prepare_preview(newest, silent)
        restore_start_records(newest, ("demote",))  # the DC waits for the result; after a stop, nothing is left to plan
    upgrade(newest)
    return schedule(newest, now=host_now(), output_scores=scores, show_utilization=utilization)


def plan_of(cib: etree._Element, silent: Collection[int] | None = ()) -> Plan:
    """Run the scheduler on a CIB that includes status, and return the predicted actions.

    Like the DC, this first adjusts the input for lost nodes whose fencing leases have expired. `silent` holds their
    ids. Pass None for a saved scheduler input, which the DC has already adjusted.
    """
    return plan_from(schedule_cib(cib, silent).working_set)


def plan_from(working_set: WorkingSet) -> Plan:
    """Return the node and resource actions that a completed scheduler run has decided on."""
    leaves = {leaf.id: leaf for top in working_set.resources for leaf in top.leaves()}
    changes = [_explain_stop(each, leaves.get(each.id), working_set.cib) for each in resource_changes(working_set)]
    return _block_unfenceable(Plan(tuple(node_actions(working_set)), tuple(changes)), working_set)


def _explain_stop(change: ResourceChange, leaf: Resource | None, cib: etree._Element) -> ResourceChange:
    """Give a stop its real reason. The scheduler blames node availability for every resource that stays down."""
    if change.kind != "Stop" or leaf is None:
        return change
    if leaf.removed:  # the instances of a deleted clone become one resource with a single role
        states = (state for state in cib.iterfind("status/node_state") if state.get("uname") == change.origin)
        histories = (each for state in states for each in state.iter("lrm_resource") if each.get("id") == change.id)
        role = "Promoted " * any(map(was_promoted, histories))
        return change._replace(details=role + change.origin, reason="as it is deleted")
    is_requested = (leaf.meta.get("target-role") or "").lower() == "stopped"
    reason = "as its target-role is Stopped" if is_requested else "as no node can run it"
    return change._replace(reason=change.reason.replace("due to node availability", reason))


def _block_unfenceable(plan: Plan, working_set: WorkingSet) -> Plan:
    """Return a predicted transition, corrected for nodes that need fencing but that no device can fence.

    The recovery of their resources is marked as blocked. The scheduler itself does not check which nodes a device can
    fence.
    """
    cib = working_set.cib
    lacking = find_fencing_gaps_at(cib, working_set.now.epoch()) if plan.fencing else {}
    why = {node: gap for node, gap in lacking.items() if node in plan.fencing}
    nodes = [
        one._replace(task=CANNOT_FENCE, reason=f"{one.reason}; {why[one.node]}") if one.node in why else one
        for one in plan.nodes
    ]
    changes = [
        each._replace(blocked=True, reason=f"as {each.origin} cannot be fenced (blocked)")
        if each.origin in why
        else each
        for each in plan.changes
    ]
    return Plan(tuple(nodes), tuple(changes))


def transition_dot(question: etree._Element) -> str:
    """Return the transition graph for a scheduler input in Graphviz format."""
    return build_dot(schedule_cib(question, None).working_set)


def score_lines(
    cib: etree._Element, silent: Collection[int] | None = (), *, scores: bool = True, utilization: bool = False
) -> list[str]:
    """Run the scheduler on a CIB, and return its placement scores or remaining node capacities as text.

    `silent` holds the ids of lost nodes whose fencing leases have expired, so that their resources may fail over before
    fencing. Pass None if `cib` is a scheduler input saved by the DC, which already accounts for leases.
    """
    return list(schedule_cib(cib, silent, scores=scores, utilization=utilization).scores)
