"""Detection of resources that should be running or promoted but are not. The `why` package finds the reasons."""

from __future__ import annotations

from collections.abc import Collection, Iterator

from hashell.lightclass import replace
from hashell.model.hints import Advice, Remedy
from hashell.model.query.agent import read_agent
from hashell.model.values.ids import base_name
from hashell.model.values.scores import score
from hashell.model.workloads import profile_of
from hashell.stack.pengine import (
    Resource,
    Role,
    TicketLoss,
    Variant,
    WorkingSet,
    has_holds,
    is_disabled,
    parse_role,
    threshold_reached,
)
from hashell.status.dashboard.board import Board, ResourceView
from hashell.status.dashboard.disabled_resources import add_dependents
from hashell.status.dashboard.problem import Problem, abbreviate_names

#: The location constraints that can stand in for a promotion score.
_ROLE_LOCATIONS = "configuration/constraints/rsc_location[@rsc=$id]//@role[.='Promoted' or .='Master']"


def find_inactive_parts(ws: WorkingSet, rests: Collection[str] = ()) -> set[str]:
    """Return the ids of resources, including members and instances, that should run but are active nowhere.

    `rests` lists the deliberately stopped resources, which are omitted. A clone or bundle counts only if none of its
    instances is active.
    """
    if ws.stop_all:
        return set()
    idle = (part.id for top in ws.resources for highest in _highest_idle(top, rests) for part in highest.walk())
    return {key for key in idle if key not in rests}


def _highest_idle(rsc: Resource, rests: Collection[str]) -> Iterator[Resource]:
    leaves = list(rsc.leaves())
    if not any(_should_run(leaf) and leaf.id not in rests for leaf in leaves):
        return
    if not any(map(_is_active, leaves)):
        yield rsc
        return
    for child in rsc.children:
        instance = rsc.variant == Variant.CLONE or (rsc.variant == Variant.BUNDLE and child is not rsc.bundle.child)
        if not instance or any(map(_is_active, child.leaves())):
            yield from _highest_idle(child, rests)


def _is_active(leaf: Resource) -> bool:
    return bool(leaf.active_nodes)


def _should_run(leaf: Resource) -> bool:
    """Return whether a primitive is expected to be running, so that it is a problem if it is stopped.

    This is false if it is orphaned, disabled or lacks a required ticket. It is also false for the connection resource
    of a guest node, because the guest's container resource is reported instead.
    """
    if leaf.removed or (leaf.is_remote_connection and leaf.launcher is not None):
        return False
    return parse_role(leaf.meta.get("target-role")) != Role.STOPPED and not missing_ticket(leaf)


def lacks_promoted_instance(rsc: Resource) -> bool:
    """Return whether a running promotable clone should have a promoted instance but has none."""
    if not rsc.promotable or rsc.variant != Variant.CLONE or rsc.clone.promoted_max < 1 or is_disabled(rsc):
        return False
    active = [leaf for leaf in rsc.leaves() if leaf.active_nodes]
    leaves = [leaf for leaf in active if any(node.online for node in leaf.active_nodes)]
    # one on a lost node may still be promoted
    if not leaves or any(leaf.orig_role == Role.PROMOTED for leaf in active):
        return False
    return not any(missing_ticket(leaf, promoted=True) or is_disabled(leaf) for leaf in leaves)


def find_unscored_replicas(ws: WorkingSet) -> Iterator[Problem]:
    """Yield a notice for each promoted clone with running replicas whose scores allow no promotion.

    A missing score counts only if no replica has a valid one. A negative score always counts for a standby of PAF,
    which keeps running even if its WAL has diverged.
    """
    for top in (each for each in ws.resources if each.promotable and each.variant == Variant.CLONE and each.managed):
        active = [(leaf, node) for leaf in top.leaves() for node in leaf.active_nodes]
        replicas = {node for _, node in active} - {node for leaf, node in active if leaf.orig_role == Role.PROMOTED}
        names = {f"master-{leaf.xml_id()}" for leaf, _ in active}
        scores = [(node.name, score(v)) for node in replicas for k, v in node.attrs.items() if base_name(k) in names]
        is_late = any(profile_of(read_agent(leaf.xml)).elects_primary for leaf, _ in active)
        if not replicas or is_late or all(node in replicas for _, node in active):
            continue
        if all(value < 0 for _, value in scores) and not ws.cib.xpath(_ROLE_LOCATIONS, id=top.id):
            nodes = abbreviate_names(sorted(node.name for node in replicas))
            what = f"no replica of {top.id} can be promoted: its promotion score is missing or negative on {nodes}"
            yield Problem(what, Advice("check their replication, and see `why {}`", top.id), "resource", top.id)
        for name in sorted(name for name, value in scores if value < 0) if has_holds(top) else ():
            what = f"{top.id} on {name} does not follow the primary, so it cannot be promoted"
            standby = "if it does not catch up, run `node standby {}` (which moves all resources off that node)"
            advice = Advice(standby + ", {} and `node online {}`", name, Remedy("resource rebuild", top.id, name), name)
            yield Problem(what, advice, "resource", top.id, name)


def with_failed_instances(board: Board, ws: WorkingSet) -> Board:
    """Return the cluster status with a count, per clone, of the instances that failed too often to restart.

    The limit is the resource's `migration-threshold`.
    """
    clones = (top for top in ws.resources if ws.failed and top.variant == Variant.CLONE)
    missing = {top.id: _count_failed_instances(ws, top) for top in clones}
    if not any(missing.values()):
        return board
    return replace(
        board, resources=tuple(_with_missing_count(view, missing.get(view.key, 0)) for view in board.resources)
    )


def _with_missing_count(view: ResourceView, count: int) -> ResourceView:
    word, _, runs = view.role.rpartition(" ")
    return (
        replace(view, failed_instances=count, role=f"{word} {runs}/{int(runs) + count}")
        if count and runs.isdigit()
        else view
    )


def _count_failed_instances(ws: WorkingSet, rsc: Resource) -> int:
    """Count the instances of a partly running clone that cannot start because of `migration-threshold`.

    For a cloned group, each member of such an instance is counted.
    """
    if is_disabled(rsc):
        return 0
    spares = [child for child in rsc.children if not any(map(_is_active, child.leaves()))]
    here = {node.name for leaf in rsc.leaves() for node in leaf.active_nodes}
    free = [node for node in ws.nodes if node.online and not node.standby and node.name not in here]
    parts = list(spares[0].leaves()) if spares and here else []
    failed = [node for node in free if any(threshold_reached(ws, part, node) is not None for part in parts)]
    return min(len(spares), len(failed)) * len(parts)


def find_awaited_tickets(ws: WorkingSet) -> dict[str, str]:
    """Map resource ids to the missing ticket that keeps the resource, or one of its dependencies, stopped."""
    if not ws.tickets:
        return {}
    stopped = (leaf for top in ws.resources for leaf in top.leaves() if not _is_active(leaf))
    return add_dependents(ws, {leaf.id: ticket for leaf in stopped if (ticket := missing_ticket(leaf))})


def missing_ticket(leaf: Resource, promoted: bool = False) -> str:
    """Return a ticket that the resource needs to run, or to be promoted, but that this site lacks; else ""."""
    for one in (constraint for above in list_lineage(leaf) for constraint in above.ticket_constraints):
        stops = one.role != Role.PROMOTED or one.loss_policy == TicketLoss.STOP
        if (promoted or stops) and (not one.ticket.granted or one.ticket.standby):
            return one.ticket.id
    return ""


def list_lineage(rsc: Resource) -> list[Resource]:
    """Return a resource and the groups, clones and bundles that contain it, innermost first."""
    return [rsc] if rsc.parent is None else [rsc, *list_lineage(rsc.parent)]
