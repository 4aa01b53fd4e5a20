"""Finds stopped resources that are about to start, so that the status does not report them as problems.

This is normal just after a configuration change, failover or move. Three conditions must hold. The scheduler would now
start the resource or a resource that it depends on. The resource has not failed. The CIB's timestamps show recent
activity. If the resource does not start within a grace period, it is reported as a problem.

A resource that awaits its probe, for example after a cleanup, may already be running. It is not reported as down.
"""

from __future__ import annotations

import copy
import time
from collections.abc import Iterator
from functools import partial
from itertools import takewhile
from typing import TYPE_CHECKING

from lxml import etree

from hashell.lightclass import replace
from hashell.model.values.dates import from_epoch
from hashell.model.values.ids import base_name
from hashell.stack.pengine import is_disabled, is_outdated, schedule, upgrade
from hashell.status.dashboard.disabled_resources import list_dependencies
from hashell.status.dashboard.failures import latest_operations
from hashell.status.dashboard.inactive_resources import list_lineage

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource, WorkingSet
    from hashell.status.dashboard.board import Board, ResourceView

# Seconds after the last cluster activity during which a start is still expected.
GRACE = 15.0
# With more resources, running the scheduler costs more than a premature problem report does.
_MAX_RESOURCES = 300
# Pending non-recurring operations.
_UNDER_WAY = "lrm_rsc_op[@interval='0'][@op-status='-1']"
_PROBE = f"status//{_UNDER_WAY}[@operation='monitor']"


def with_pending_starts(board: Board, cib: etree._Element, now: float, forgotten: float = 0.0) -> Board:
    """Return the cluster status, marking the inactive resources that are about to be started or probed.

    `forgotten` is when the caller last saw operation history erased, as by a cleanup, in epoch seconds. Probes are
    expected soon after that time, which the CIB does not record.
    """
    judged = list(_pending_actions(board.resources, _plan(board, cib, now, forgotten), _find_failing(board)))
    if all(view.next_action == coming for view, coming in judged):
        return board
    resources = tuple(
        view if view.next_action == coming else replace(view, next_action=coming) for view, coming in judged
    )
    return replace(board, resources=resources)


def _plan(board: Board, cib: etree._Element, now: float, forgotten: float) -> dict[str, set[str]]:
    """Return the ids of the resources that the cluster is about to start, promote or probe, keyed by action."""
    plan: dict[str, set[str]] = {"start": set(), "promote": set(), "monitor": set()}
    waits = (
        any(view.inactive or view.lacks_promoted for view in board.resources) and len(board.resources) <= _MAX_RESOURCES
    )
    if not waits or not board.dc:
        return plan
    busy = _find_busy(cib, now) - _find_failing(board)  # a resource that keeps failing is always busy
    happened = (forgotten, board.changed_at, *(event.when for event in board.fencing))
    recent = bool(busy) or any(abs(now - when) <= GRACE for when in happened)
    if recent or cib.find(_PROBE) is not None:
        planned = _predict_actions(cib, now, busy)
        plan |= planned if recent and board.is_whole else {"monitor": planned["monitor"]}
    return plan


def _find_failing(board: Board) -> set[str]:
    """Return the names of resources with an unresolved operation failure, without clone instance numbers."""
    return {
        base_name(failure.resource)
        for failure in board.failures
        if not failure.agent_unavailable and not failure.superseded
    }


def _find_busy(cib: etree._Element, now: float) -> set[str]:
    """Return the names of resources with a pending or recently completed operation."""
    histories = cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
    begun = {base_name(each.get("id", "")) for each in histories if each.find(_UNDER_WAY) is not None}
    return begun | {name for name, when in latest_operations(cib, looks=True).items() if abs(now - when) <= GRACE}


def is_probing(board: Board, cib: etree._Element) -> bool:
    """Return whether probes are running or about to run."""
    return any(view.next_action == "probe" for view in board.resources) or cib.find(_PROBE) is not None


def group_pending_starts(board: Board) -> dict[str, list[str]]:
    """Return the ids of the resources to display as "starting" or "being probed", keyed by that label.

    A resource is omitted if its parent is listed.
    """
    found: dict[str, list[str]] = {}
    for view in board.find_outermost(lambda each: bool(each.next_action) or each.role == "Starting"):
        found.setdefault("being probed" if view.next_action == "probe" else "starting", []).append(view.id)
    return found


def _pending_actions(
    views: tuple[ResourceView, ...], planned: dict[str, set[str]], failing: set[str]
) -> Iterator[tuple[ResourceView, str]]:
    """Yield each resource with the scheduled action that will bring it up ("probe" or "start"), or ""."""
    probed = planned["monitor"]
    begun = probed | {view.key for view in views if view.key in planned["start"] and base_name(view.id) not in failing}
    comes = [
        (not v.inactive or v.key in begun) and (not v.lacks_promoted or v.key in planned["promote"]) for v in views
    ]
    for index, view in enumerate(views):
        if not any(planned.values()) or not (view.inactive or view.lacks_promoted):
            yield view, ""
            continue
        inside = [view, *takewhile(partial(_is_within, view), views[index + 1 :])]
        word = "probe" if any(part.inactive and part.key in probed for part in inside) else "start"
        yield view, word if all(comes[index : index + len(inside)]) else ""


def _is_within(whole: ResourceView, part: ResourceView) -> bool:
    return part.depth > whole.depth


def _predict_actions(cib: etree._Element, now: float, busy: set[str]) -> dict[str, set[str]]:
    """Simulate the scheduler to predict which resources will be started, promoted or probed.

    Return their ids by action, including their parents and the dependent resources that will start after them.
    """
    from hashell.model.scheduler_passes import prepare_preview  # not needed while everything runs

    question = copy.deepcopy(cib)
    prepare_preview(question)
    upgrade(question)
    unbound = copy.deepcopy(question)
    ws, planned = _run_scheduler(question, now)
    for top in ws.resources:  # instances set their promotion scores only after starting
        begins = top.id in planned["start"] or any(leaf.xml_id() in busy for leaf in top.leaves())
        if top.promotable and begins and not _is_fully_disabled(top) and not _has_only_outdated_replicas(ws, top):
            planned["promote"].add(top.id)
    needs = list(list_dependencies(ws))
    held = {needing.id for needing, needed in needs if _is_fully_disabled(needed)}
    needs = [(needing, needed) for needing, needed in needs if needing.id not in held]
    comes = planned["start"] | planned["promote"]
    if any(needed.id in comes and needing.id not in comes for needing, needed in needs):
        etree.strip_elements(unbound, "rsc_colocation", "rsc_order")
        planned["start"] |= _find_dependent_starts(needs, comes, _run_scheduler(unbound, now)[1]["start"])
    return planned


def _has_only_outdated_replicas(ws: WorkingSet, clone: Resource) -> bool:
    """Return whether the list of current replicas bans the promotion of every instance that is to run."""
    placed = [(leaf, leaf.assigned_node.node) for leaf in clone.leaves() if leaf.assigned_node is not None]
    return bool(placed) and all(is_outdated(ws, leaf, node) for leaf, node in placed)


def _run_scheduler(question: etree._Element, now: float) -> tuple[WorkingSet, dict[str, set[str]]]:
    """Run the scheduler on a CIB to find the resources that it would start, promote or probe.

    Return the working set and a mapping from "start", "promote" and "monitor" (probe) to resource ids. The ids include
    the enclosing groups, clones and bundles.
    """
    planned: dict[str, set[str]] = {"start": set(), "promote": set(), "monitor": set()}
    ws = schedule(question, now=from_epoch(int(now), time.localtime(now).tm_gmtoff)).working_set
    for action in ws.actions:
        wanted = action.task in planned and not action.interval_ms and action.runnable and not action.optional
        if wanted and action.rsc is not None:
            planned[action.task] |= {each.id for each in list_lineage(action.rsc)}
    return ws, planned


def _is_fully_disabled(rsc: Resource) -> bool:
    """Return whether `target-role` stops or demotes every primitive in a resource."""
    return all(map(is_disabled, rsc.leaves()))


def _find_dependent_starts(needs: list[tuple[Resource, Resource]], comes: set[str], able: set[str]) -> set[str]:
    """Return the ids of the resources that are only waiting for a dependency that is about to start.

    `needs` lists (dependent, dependency) pairs. `comes` holds the ids of the resources that are about to start. `able`
    holds the ids of the resources that could start if their dependencies were ignored.
    """
    found: set[str] = set()
    before = -1
    while before != len(found):
        before = len(found)
        for needing, needed in needs:
            if needed.id in comes | found:
                found |= able & {each.id for each in (*list_lineage(needing), *needing.walk())}
    return found
