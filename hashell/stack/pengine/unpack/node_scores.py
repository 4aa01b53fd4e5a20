"""Node scores from shutdown locks, location constraints, stickiness, fail counts and exclusive discovery.

See docs/protocols/scheduler-model.md 15.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.model.values.durations import ms_to_s
from hashell.model.values.scalars import integer
from hashell.model.values.scores import add_scores
from hashell.stack.pengine.constructors.resource_actions import rsc_op
from hashell.stack.pengine.data_model import Location, Node, Resource, ScoredNode
from hashell.stack.pengine.decision_log import Kind
from hashell.stack.pengine.diagnostics import config_warning
from hashell.stack.pengine.enums import INF, ProbeMode, Role, Variant
from hashell.stack.pengine.unpack.history.failcounts import failcount
from hashell.stack.pengine.unpack.location_scores import resource_location

if TYPE_CHECKING:
    from hashell.stack.pengine.working_set import WorkingSet


def apply_criteria(ws: WorkingSet) -> None:
    """Compute each resource's initial node scores, before assignment begins."""
    if ws.shutdown_lock:
        for rsc in ws.resources:
            _apply_shutdown_lock(ws, rsc)
    for location in reversed(ws.location_constraints):
        apply_location(ws, location.rsc, location)
    for top in ws.resources:
        for leaf in top.leaves():
            _apply_stickiness(ws, leaf)
    leaves = [leaf for rsc in ws.resources for leaf in rsc.leaves()]
    exclusive = [rsc for rsc in ws.resources if rsc.exclusive_probes]
    for node in ws.nodes:
        if any(name.startswith("fail-count-") for name in node.attrs):
            for leaf in leaves:
                _apply_migration_threshold(ws, leaf, node)
        for rsc in exclusive:
            _apply_exclusive_discovery(ws, rsc, node)


def _apply_shutdown_lock(ws: WorkingSet, rsc: Resource) -> None:
    if rsc.variant == Variant.GROUP:
        for child in rsc.children:
            _apply_shutdown_lock(ws, child)
        return
    if rsc.variant != Variant.PRIMITIVE or rsc.fence_device or rsc.is_remote_connection:
        return
    if rsc.lock_node is not None:
        if rsc.active_nodes:
            rsc_op(ws, rsc, "lrm_delete", rsc.lock_node, False)
            rsc.lock_node, rsc.lock_time = None, 0
    elif len(rsc.active_nodes) == 1 and rsc.active_nodes[0].shutdown:
        node = rsc.active_nodes[0]
        if not node.unclean:
            rsc.lock_node = node
            rsc.lock_time = integer(node.attrs.get("shutdown")) or ws.now_s()
    if rsc.lock_node is None:
        return
    if ws.shutdown_lock_ms > 0:
        ws.note_change(rsc.lock_time + ms_to_s(ws.shutdown_lock_ms) + 1)
    for node in ws.nodes:
        if node is not rsc.lock_node:
            resource_location(ws, rsc, node, -INF, cause=Kind.LOCK)


def apply_location(ws: WorkingSet, rsc: Resource, location: Location) -> None:
    """Apply a location constraint to a resource and its descendants."""
    if ws.ledger is not None and (location.role_filter in (Role.UNKNOWN, rsc.next_role)):
        ws.ledger.location(rsc, location, ws.health_strategy)
    add_location_scores(rsc, location)
    if rsc.variant == Variant.GROUP:
        rest = location
        for index, child in enumerate(rsc.children):
            apply_location(ws, child, rest)
            if index == 0 and rsc.group.colocated:
                nodes = [ScoredNode(copy.node, 0, copy.probe_mode) for copy in reversed(location.nodes)]
                rest = Location(location.id, location.rsc, location.role_filter, location.probe_mode, nodes)
    elif rsc.variant == Variant.CLONE:
        for child in rsc.children:
            apply_location(ws, child, location)
    elif rsc.variant == Variant.BUNDLE:
        for replica in rsc.bundle.replicas:
            apply_location(ws, replica.container, location)
            if replica.ip is not None:
                apply_location(ws, replica.ip, location)
        clone = rsc.bundle.child
        if clone is not None and location.role_filter in (Role.PROMOTED, Role.UNPROMOTED):
            apply_location(ws, clone, location)
            clone.location_constraints.append(location)


def add_location_scores(rsc: Resource, location: Location) -> None:
    """Apply a location constraint to the resource itself, but not to its descendants."""
    if location.role_filter > Role.UNKNOWN and location.role_filter != rsc.next_role:
        return
    for entry in location.nodes:
        allowed = rsc.allowed_nodes.get(entry.node.id)
        if allowed is None:
            allowed = rsc.allowed_nodes[entry.node.id] = entry.copy()
        else:
            allowed.score = add_scores(allowed.score, entry.score)
        if allowed.probe_mode < location.probe_mode:
            if location.probe_mode == ProbeMode.EXCLUSIVE:
                rsc.exclusive_probes = True
            allowed.probe_mode = location.probe_mode


def _apply_stickiness(ws: WorkingSet, leaf: Resource) -> None:
    if not leaf.managed or leaf.stickiness < 1 or len(leaf.active_nodes) != 1:
        return
    node = leaf.active_nodes[0]
    if ws.symmetric_cluster or node.id in leaf.allowed_nodes:
        resource_location(ws, leaf, node, leaf.stickiness, cause=Kind.STICKINESS)


def threshold_reached(ws: WorkingSet, rsc: Resource, node: Node) -> Resource | None:
    """Check a resource's fail count on a node against `migration-threshold`, and return the resource to ban.

    That is the resource itself, or the whole clone for an anonymous instance. Return None if the threshold is not
    reached.
    """
    if rsc.ban_after_failures == 0 or rsc.ignore_failure:
        return None
    count, _ = failcount(ws, node, rsc, effective=True, launched=True)
    if count <= 0 or count < rsc.ban_after_failures:
        return None
    return rsc if rsc.unique else rsc.top()


def _apply_migration_threshold(ws: WorkingSet, leaf: Resource, node: Node) -> None:
    cleared = leaf.actions_by_key.get(f"{leaf.id}_clear_failcount_0".lower(), ())
    if any(action.node is node for action in cleared):
        return
    failed = threshold_reached(ws, leaf, node)
    if failed is not None:
        config_warning(ws, "threshold", failed.xml, id=failed.id, value=node.name)
        resource_location(ws, failed, node, -INF, cause=Kind.THRESHOLD)


def _apply_exclusive_discovery(ws: WorkingSet, rsc: Resource, node: Node) -> None:
    if not rsc.exclusive_probes and not rsc.top().exclusive_probes:
        return
    for child in rsc.children:
        _apply_exclusive_discovery(ws, child, node)
    entry = rsc.allowed_nodes.get(node.id)
    if entry is not None and entry.probe_mode != ProbeMode.EXCLUSIVE:
        if ws.ledger is not None:
            ws.ledger.add(Kind.EXCLUSIVE, rsc, node, -INF)
        entry.score = -INF
