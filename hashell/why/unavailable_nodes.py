"""Node states that prevent running any resource, such as offline, unclean, standby and maintenance."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.client.fencing.gaps import find_fencing_gaps_at
from hashell.model.hints import Remedy
from hashell.model.operation.unfinished import find_stops_delaying_join
from hashell.status.dashboard.board_builder import find_maintenance_owner
from hashell.status.dashboard.notices import describe_pending_node
from hashell.status.dc_waits import describe_postponement
from hashell.status.node_health import describe_health, is_banned_by_health
from hashell.status.pending_nodes import find_missing_controller
from hashell.why.explanation import Cause

if TYPE_CHECKING:
    from hashell.stack.pengine import Node
    from hashell.why.decisions import SchedulerDecisions


def node_causes(case: SchedulerDecisions, node: Node, *, with_health: bool = False) -> list[Cause]:
    """Return the reasons why the node cannot run resources, most severe first.

    Its health counts only `with_health`, because some resources may ignore it.
    """
    if node.is_guest():
        return _guest(node)
    if node.unclean:
        return [_unclean(case, node)]
    if not node.online and node.is_pacemaker_remote():
        return [Cause(kind="offline", node=node.name, text=f"{node.name} is a remote node with no open connection")]
    if not node.online and node.name in case.excluded:
        return [_describe(node, "offline", "is running but outside the membership", "corosync status")]
    if not node.online:
        return [_describe(node, "offline", "is offline", Remedy("cluster start", node.name))]
    found = [_describe(node, "shutdown", "is shutting down")] if node.shutdown else []
    if node.pending:
        found.append(_explain_pending(case, node))
    elif node.fail_standby:
        found.append(
            _describe(node, "standby", "was put in standby by a failure (on-fail=standby)", "resource cleanup")
        )
    elif node.standby:
        id = case.node_pair(node, "standby")
        found.append(_describe(node, "standby", "is in standby", Remedy("node online", node.name), id))
    if node.maintenance:
        found.append(maintenance(case, node))
    if with_health and not found and is_banned_by_health(case.ws, node):
        shown, remedy = describe_health(case.ws, node)
        found.append(Cause(kind="health", node=node.name, text=f"{node.name} is not healthy: {shown}", remedy=remedy))
    return found


def maintenance(case: SchedulerDecisions, node: Node) -> Cause:
    owner = find_maintenance_owner(node)
    state = "is in maintenance" if owner is node else f"is in maintenance with {owner.name}, which runs its connection"
    id = case.node_pair(owner, "maintenance")
    return _describe(node, "node-maintenance", state, Remedy("node ready", owner.name), id)


def _describe(node: Node, kind: str, state: str, remedy: str = "", id: str = "") -> Cause:
    return Cause(kind=kind, node=node.name, id=id, text=f"{node.name} {state}", remedy=remedy)


def _unclean(case: SchedulerDecisions, node: Node) -> Cause:
    fencing = next((a for a in case.ws.actions if a.task == "stonith" and a.node is node), None)
    reason = f" ({fencing.reason})" if fencing is not None and fencing.reason else ""
    said = f"{node.name} is unclean{reason} and may still be running resources"
    confirm = Remedy("node clearstate", node.name)
    devices = [leaf for leaf in case.leaves if leaf.fence_device]
    failed = {operation.get("rsc_id") for operation in case.ws.failed}
    broken = [leaf.id for leaf in devices if leaf.id in failed]
    wait, is_any_up = case.postponed.get(node.name), any(leaf.active_nodes and not leaf.failed for leaf in devices)
    if case.ws.fencing_enabled and broken and not is_any_up and wait is None:
        name = broken[0]
        text = f"{said}; its fence device {name} is not running"
        return Cause(kind="unclean", node=node.name, text=text, remedy=Remedy("why", name))
    gap = find_fencing_gaps_at(case.original, case.ws.now.epoch()).get(node.name) if case.ws.fencing_enabled else None
    if gap is not None and gap.device and case.ws.quorate:
        remedy = Remedy(f"resource {'constraints' if gap.barred else 'start'}", gap.device)
        return Cause(kind="unclean", node=node.name, text=f"{said}; it cannot be fenced: {gap}", remedy=remedy)
    bare = gap is not None and not gap.device
    if wait is not None and not bare:
        text = f"{said}; {describe_postponement(wait)}"
        return Cause(kind="unclean", node=node.name, text=text, remedy=Remedy("node fence", node.name))
    if fencing is not None and not fencing.optional and fencing.runnable and not bare:
        text = f"{said}; it is being fenced (`status` shows any fencing failure)"
        if retry := case.fencing_retries.get(node.name):
            text = f"{said}; its fencing failed, and {retry} (`status` shows the failure)"
        return Cause(kind="unclean", node=node.name, text=text)
    if not case.ws.fencing_enabled:
        why, id = "; it cannot be fenced: fencing is disabled", case.option("stonith-enabled")
    elif not case.ws.have_fencing:
        why, id = "; it cannot be fenced: there is no fence device", ""
    elif not case.ws.quorate:
        why, id = "; the cluster does not fence it without quorum", ""
    elif gap is not None and gap.cause:
        why, id = f"; it cannot be fenced: {gap}", ""
    else:
        why, id = "; it cannot be fenced: no fencing device covers it" if bare else "", ""
    if not case.ws.quorate:  # the other partition may be healthy and running the resources
        return Cause(kind="unclean", node=node.name, id=id, remedy="corosync status", text=f"{said}{why}")
    return Cause(
        kind="unclean",
        node=node.name,
        id=id,
        remedy=confirm,
        text=f"{said}{why} (make sure the node is powered off before clearing its state)",
    )


def _guest(node: Node) -> list[Cause]:
    launcher = node.remote.launcher if node.remote is not None else None
    if launcher is not None and launcher.assigned_node is None:
        return [_describe(node, "guest", f"is down because {launcher.id} is stopped", Remedy("why", launcher.id))]
    if not node.online and (node.remote is None or node.remote.assigned_node is None):
        return [Cause(kind="offline", node=node.name, text=f"{node.name} is a guest node that is not connected")]
    return []


def _explain_pending(case: SchedulerDecisions, node: Node) -> Cause:
    """Explain why a node has not joined, with the deadline and remedy if it runs no controller."""
    stops = find_stops_delaying_join(case.original, node.name)
    missing = find_missing_controller(case.ws, node)
    if stops or missing is None:
        return Cause(kind="joining", node=node.name, text=describe_pending_node(node.name, stops))
    first = missing.repair or f"restart the cluster services on {node.name}, unless they are still starting"
    if missing.remedy:
        first += "; fence it only if it stays pending"
    text = f"{missing.text} ({missing.deadline})"
    return Cause(kind="joining", node=node.name, text=text, first=first, remedy=missing.remedy)
