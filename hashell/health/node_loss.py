"""The health check that simulates the loss of each cluster node."""

from __future__ import annotations

import time
from collections.abc import Iterator
from copy import deepcopy
from itertools import chain

from hashell.grammar.edit.nodes import set_node_attribute
from hashell.grammar.editable_cib import Cib
from hashell.health.context import Context
from hashell.health.results import Check, State, conclude
from hashell.model.hints import Advice
from hashell.model.query import CibQuery
from hashell.model.replica_list import find_current_nodes
from hashell.model.values.ids import base_name
from hashell.model.workloads import profile_of
from hashell.prediction.fault_tolerance import PROMOTED, SELF_FENCING, FaultSimulator, Outcome, with_bans
from hashell.stack.pengine import Resource, Variant
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import abbreviate_names

_ID = "failover"
#: Seconds after which no further node is simulated.
_BUDGET = 60.0


def check_failover(context: Context) -> list[Check]:
    """Report the resources that the scheduler would leave stopped after the loss of any one node."""
    board = context.board
    if not board.resources:
        return []
    if not board.have_quorum:
        return [Check(_ID, State.UNKNOWN, "failover cannot be simulated without quorum")]
    if sum(node.kind == "member" for node in board.nodes) == 1:
        return [Check(_ID, State.NOTE, "the cluster has a single node, so nothing can fail over")]
    members = context.list_online("member")
    return conclude(_ID, _simulate_losses(context), "the simulated failover of each node succeeds", members)


def _simulate_losses(context: Context) -> Iterator[Check]:
    deadline = time.monotonic() + _BUDGET
    cib = Cib(deepcopy(context.cib))
    for replica, node in find_late_scored_replicas(context.query, context.board):
        # A permanent attribute is only a default: a score that the agent has set takes precedence.
        set_node_attribute(cib, node, f"master-{replica}", "1")
        message = f"assuming that {replica} can be promoted on {node}: its agent decides that only during a failover"
        yield Check(_ID, State.NOTE, message, node=node)
    unfit = [c for c in context.results if c.excludes_node and c.node not in context.board.places(c.resource)]
    root = with_bans(cib.root, ((each.resource, each.node) for each in unfit))
    survival = FaultSimulator(root, 1, context.working_set.now, context.ring)
    for view in (view for view in context.board.resources if view.lacks_promoted):
        message = f"{view.id} has no primary, so its failover cannot be simulated"
        yield Check(_ID, State.UNKNOWN, message, Advice("see `why {}`", view.id), resource=view.id)
    for loss in (loss for loss in survival.losses if loss.nodes):
        if time.monotonic() < deadline:
            yield from _assess(context, survival, survival.outcome(loss), unfit)
        else:
            message = f"there was no time left to simulate the {loss.text()}"
            yield Check(_ID, State.UNKNOWN, message, "run `simulate --survive 1`", loss.nodes[0])


def find_late_scored_replicas(query: CibQuery, board: Board) -> Iterator[tuple[str, str]]:
    """Yield (resource, node) for healthy unpromoted instances whose agent sets promotion scores late."""
    late = {each.get("id") for each in query.primitives() if profile_of(query.agent(each)).elects_primary}
    for view in board.resources:
        if base_name(view.id) in late and view.role == "Unpromoted" and not view.failed:
            yield from ((base_name(view.id), node) for node in view.nodes)


def _assess(context: Context, survival: FaultSimulator, outcome: Outcome, unfit: list[Check]) -> Iterator[Check]:
    (node,) = outcome.loss.nodes
    if not outcome.quorum:
        message = f"the loss of {node} would leave the cluster without quorum"
        if outcome.is_fatal:
            message += f": {SELF_FENCING}"
        yield Check(_ID, State.PROBLEM, message, "`corosync status quorum` shows the votes", node)
        return
    tops = {base_name(part.id): top for top in context.working_set.resources for part in top.walk()}
    stranded, pinned = {}, []
    for unit in outcome.down:
        name = base_name(unit.removesuffix(PROMOTED))
        if unit.endswith(PROMOTED) and unit.removesuffix(PROMOTED) in outcome.down:
            continue  # the loss of the resource implies that of its promoted role
        top = tops[name]
        if context.eligible.get(top.id) == {node}:
            pinned.append(unit)
        elif top.variant != Variant.BUNDLE or _is_bundle_down(top, outcome, survival):
            stranded[unit] = name
    if pinned:
        yield Check(
            _ID,
            State.NOTE,
            f"constraints pin {abbreviate_names(pinned)} to {node}, so no failover is possible",
            node=node,
        )
    if stranded:
        first = next(iter(stranded.values()))
        message = f"if {node} failed now, no node would take over {abbreviate_names(list(stranded))}"
        causes = (each.message for each in unfit if tops.get(each.resource) is tops[first])
        unscored = (each.what for each in context.board.unpromotable if each.subject == tops[first].id)
        _, listed = find_current_nodes(context.cib, first) or ("", [])
        is_only_copy = listed == [node] and len(context.board.places(first)) > 1
        listing = Advice("only {} is listed as having the current data; see `why {}`", node, first)
        outdated = [listing] if is_only_copy else []
        advice = next(chain(causes, unscored, outdated), Advice("`why {}` shows what excludes the other nodes", first))
        advice = f"{node} cannot be fenced" if outcome.unfenced else advice
        yield Check(_ID, State.PROBLEM, message, advice, node, first)


def _is_bundle_down(bundle: Resource, outcome: Outcome, survival: FaultSimulator) -> bool:
    """Return whether a simulated node loss leaves no replica of a bundle running.

    Each replica is looked up separately, because replicas, unlike clone instances, have distinct resource ids.
    """
    return all(leaf.display_id() in outcome.down for leaf in bundle.leaves() if survival.places.get(leaf.display_id()))
