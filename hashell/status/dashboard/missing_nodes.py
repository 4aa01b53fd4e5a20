"""Status messages that explain why a node has not joined the cluster or cannot run a resource."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.hints import Advice, Remedy
from hashell.model.values.ids import base_name
from hashell.model.workloads.holds import is_hold
from hashell.status.dashboard.failures import describe_hold, find_rebuild_cause
from hashell.status.dashboard.fencing_problems import STARTING
from hashell.status.dashboard.problem import Problem
from hashell.status.membership.absent_nodes import Membership

if TYPE_CHECKING:
    from hashell.stack.pengine import WorkingSet
    from hashell.status.dashboard.board import Board


def explain_absences(membership: Membership, problems: Sequence[Problem], no_quorum: str) -> list[Problem]:
    """Return the list of cluster problems, headed by the reasons why absent nodes cannot join.

    Problems that only advise starting those nodes are removed, because that would not help. `no_quorum` is the `state`
    value that identifies the lost-quorum problem, which is reworded to take the absent nodes into account.
    """
    known = [each for each in membership.absent if each.cause]
    futile = {Remedy("cluster start", each.node) for each in known}
    result = [Problem(*each.describe(), "node", each.node, each.node) for each in known]
    if membership.is_blocked and not any(problem.state == no_quorum for problem in problems):
        # Until a DC is elected, the CIB still claims the quorum that it had before the outage.
        problems = [Problem("", Advice(), state=no_quorum), *(each for each in problems if each.what != STARTING)]
    if membership.voter_error is not None:
        voter, error = membership.voter_error
        what = f"voter {voter} cannot store the CIB's term, so no node can commit or promote without its peer: {error}"
        result.append(Problem(what, Advice("repair its disk, then check with `status`"), "node", voter, voter))
    for problem in problems:
        if problem.state == no_quorum:
            result.append(_explain_quorum(membership, problem))
        elif problem.remedy not in futile:
            result.append(problem)
    return result


def _explain_quorum(membership: Membership, problem: Problem) -> Problem:
    if not membership.is_blocked and not any(each.is_running for each in membership.absent):
        return problem
    what = membership.describe_wait() if membership.is_blocked else problem.what
    return replace(problem, what=what, advice=membership.advise_on_wait())


def find_excluded_nodes(ws: WorkingSet, board: Board) -> Iterator[Problem]:
    """Yield a problem for each running resource that a failed probe bans from a node that its constraints allow."""
    failures = (each for each in board.failures if each.agent_unavailable or is_hold(each.reason))
    refusals = {(base_name(each.resource), each.node): each for each in failures}
    if not refusals:
        return
    from hashell.status.allowed_nodes import find_eligible_nodes, find_missing_replicas

    eligible, missing = find_eligible_nodes(ws), dict(find_missing_replicas(ws))
    tops = {base_name(leaf.id): top for top in ws.resources if not top.removed for leaf in top.leaves()}
    members = [each.name for each in board.nodes if each.kind == "member" and each.state != "offline"]
    active = {base_name(view.id) for view in board.resources if view.nodes}
    for (name, node), failure in refusals.items():
        top = tops.get(name)
        if top is not None and is_hold(failure.reason):
            what = f"{name} has crashed on {node}, and {describe_hold(ws, top)}"
            yield Problem(what, Advice("`why {}` shows details", top.id), "resource", top.id, node, severe=False)
            continue
        if name not in active and all((name, member) in refusals for member in members):
            continue  # reported as not running, with the same failures
        if top is not None and node in eligible[top.id] and any(leaf.active_nodes for leaf in top.leaves()):
            effect = f"{top.id} lacks an instance" if node in missing.get(top, ()) else "it cannot fail over there"
            reason = f": {failure.reason}" if failure.reason else ""
            what = f"{name} cannot run on {node}, so {effect} ({failure.result}){reason}"
            advice = Advice("fix the cause, then run `resource refresh {} {}`", name, node)
            if cause := find_rebuild_cause(failure.reason):
                what = f"{name} needs a rebuild on {node}, so {effect}: {cause}"
                advice = Advice("`resource rebuild {} {}` copies the primary and keeps the old data", name, node)
            yield Problem(what, advice, "resource", top.id, node, severe=False)
