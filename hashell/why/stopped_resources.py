"""Explanations of why a resource is stopped, about to stop, or unmanaged."""

from __future__ import annotations

from typing import TYPE_CHECKING

from hashell.lightclass import replace
from hashell.model.hints import Remedy
from hashell.model.values.scalars import boolean, is_true
from hashell.stack.pengine import MultiplyActive, QuorumPolicy, Role, Variant, effective_quorum_policy, parse_role
from hashell.stack.pengine.decision_log import Kind
from hashell.why.action_dependencies import (
    blocked_start_causes,
    blocked_stop_causes,
    multiple_active_cause,
    quorum_cause,
)
from hashell.why.bans import MAX_CAUSE_DEPTH, ticket_cause
from hashell.why.colocations import assigned_node_names
from hashell.why.explanation import Cause, shorten, shortest_first, walk
from hashell.why.failures import failure_causes
from hashell.why.placement import not_there_causes
from hashell.why.unavailable_nodes import maintenance

if TYPE_CHECKING:
    from hashell.stack.pengine import Resource
    from hashell.why.decisions import SchedulerDecisions


def target_cause(case: SchedulerDecisions, rsc: Resource) -> Cause | None:
    """Return a cause if the resource's effective target-role is Stopped, otherwise None."""
    if parse_role(rsc.meta.get("target-role")) != Role.STOPPED:
        return None
    id, owner = case.pair(rsc, "target-role")
    whose = "its target-role" if owner is None or owner is rsc else f"the target-role of {owner.id}"
    default = " by rsc_defaults" if owner is None else ""
    remedy = Remedy("resource start", (owner or rsc).display_id())
    return Cause(kind="target-role", id=id, text=f"{whose} is Stopped{default}", remedy=remedy)


def unmanaged_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons why the resource is unmanaged or blocked; empty if it is managed."""
    if rsc.managed:
        return []
    found: list[Cause] = []
    for entry in case.facts(rsc, Kind.ON_FAIL_BLOCK):
        for cause in failure_causes(case, rsc, entry, entry.node):
            hands = "so the cluster takes no further action on it until you clean it up (on-fail=block)"
            if cause.failure and cause.failure.action == "stop" and not case.ws.fencing_enabled:
                hands = "and without fencing the cluster cannot be sure that it has stopped"
            found.append(replace(cause, text=f"{cause.text}, {hands}", first=""))
    for entry in case.facts(rsc, Kind.TICKET_FREEZE):
        found.append(ticket_cause(case, rsc, entry.id))
    for entry in case.facts(rsc, Kind.NODE_MAINTENANCE):
        if entry.node is not None:
            found.append(maintenance(case, entry.node))
    for each in (rsc.parent.children if rsc.parent is not None else [rsc]) if rsc.blocked else ():
        if case.facts(each, Kind.MULTIPLE):
            cause = multiple_active_cause(each)
            text = f"{cause.text}: stop the service manually on all but one node, then refresh the resource"
            found.append(replace(cause, text=text, remedy=Remedy("resource refresh", each.display_id())))
    if case.ws.in_maintenance:
        text = "the whole cluster is in maintenance (maintenance-mode=true)"
        found.append(_by_option(case, "maintenance-mode", "maintenance-mode", text, "maintenance off"))
    if is_true(rsc.meta.get("maintenance")):
        found.append(_by_meta(case, rsc, "maintenance", "maintenance", "is in maintenance", "maintenance {} off"))
    if (managed := rsc.meta.get("is-managed", "default")).lower() != "default" and not is_true(managed):
        text = f"is unmanaged (is-managed={managed if boolean(managed) is None else 'false'})"
        found.append(_by_meta(case, rsc, "unmanaged", "is-managed", text, "manage {}"))
    if case.facts(rsc, Kind.NO_FENCING):
        text = "fencing is enabled, but there is no fence device: nothing is started until one is configured"
        remedy = "configure primitive fencing stonith:AGENT params …"
        found.append(_by_option(case, Kind.NO_FENCING, "stonith-enabled", text, remedy))
    if not found and rsc.removed:
        text = "it was removed from the configuration, but stop-orphan-resources=false keeps it running"
        found.append(_by_option(case, Kind.ORPHAN, "stop-orphan-resources", text))
    return shortest_first(found)


def _by_option(case: SchedulerDecisions, kind: str, option: str, text: str, remedy: str = "") -> Cause:
    return Cause(kind=kind, id=case.option(option), text=text, remedy=remedy)


def _by_meta(case: SchedulerDecisions, rsc: Resource, kind: str, attribute: str, state: str, command: str) -> Cause:
    id, owner = case.pair(rsc, attribute)
    name = (owner or rsc).display_id()
    return Cause(kind=kind, id=id, text=f"{name} {state}", remedy=f"resource {command.format(name)}")


def stopped_causes(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return the reasons why the resource runs on no node, most direct first.

    Each resource is traced once. One that is reached again through its own dependencies has no reasons there.
    """
    # The first call follows the scheduler's order, so that a long chain of colocations needs no deep recursion.
    primaries = [each.other for each in case.ledger.entries if each.kind == Kind.COLOCATION] if not case.traced else []
    for each in [*(other for other in primaries if other and not assigned_node_names(other)), rsc]:
        if each.id not in case.traced:
            case.traced[each.id] = []
            case.traced[each.id] = [shorten(cause, MAX_CAUSE_DEPTH) for cause in _trace_stop(case, each)]
    return case.traced[rsc.id]


def _trace_stop(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    if rsc.variant != Variant.PRIMITIVE:
        return _collective(case, rsc)
    ws = case.ws
    if ws.stop_all:
        remedy = "configure property stop-all-resources=false"
        return [_by_option(case, "stop-all", "stop-all-resources", "stop-all-resources is set", remedy)]
    unmanaged = unmanaged_causes(case, rsc)
    if unmanaged and not rsc.active_nodes:
        return unmanaged
    wanted = target_cause(case, rsc)
    if wanted is not None:
        return [wanted]
    if case.facts(rsc, Kind.MULTIPLE) and rsc.multiply_active_policy == MultiplyActive.STOP:
        return [multiple_active_cause(rsc)]
    found = [cause for entry in case.facts(rsc, Kind.ON_FAIL_STOP) for cause in failure_causes(case, rsc, entry, None)]
    if found:
        return shortest_first(found)
    if rsc.assigned_node is not None:
        return blocked_stop_causes(case, rsc) or blocked_start_causes(case, rsc)
    nodes = [node for node in ws.nodes if not node.is_pacemaker_remote()] or ws.nodes
    found = _combine_node_causes([(node.name, not_there_causes(case, rsc, node)) for node in nodes])
    # A ban may be only a consequence, because the loss of quorum also stops the resources that set node attributes.
    lacks_quorum = not ws.quorate and rsc.needs_quorum and effective_quorum_policy(ws, rsc) == QuorumPolicy.STOP
    if lacks_quorum and not any(cause.kind == "quorum" for cause in walk(found)):
        return [quorum_cause(case, ws.no_quorum_policy)]
    return found


def _combine_node_causes(by_node: list[tuple[str, list[Cause]]]) -> list[Cause]:
    """Merge the per-node reasons why a resource cannot run into one list.

    It holds the reasons common to all nodes or, if there are none, the main reason for each node.
    """
    if not by_node:
        return [Cause(kind="no-nodes", text="the cluster has no nodes")]
    keys = [{(cause.kind, cause.id) for cause in causes if not cause.node} for _, causes in by_node]
    shared = set.intersection(*keys)
    common = [cause for cause in by_node[0][1] if not cause.node and (cause.kind, cause.id) in shared]
    if common:
        return shortest_first(common)
    main = shortest_first([causes[0] for _, causes in by_node if causes])
    if any(cause.failed for cause in main):  # starting a node leaves the failure's cause, and it may have failed there
        main = [replace(each, remedy="") if each.remedy.startswith("cluster start ") else each for each in main]
    return sorted(main, key=_rank_cause)


def _rank_cause(cause: Cause) -> tuple[bool, bool]:
    """Return a sort key for the reasons why a resource is stopped: failures first, colocations last.

    The order matters because the explanations of dependent resources quote only the first reason. Colocations come last
    because they only determine which node the resource must use. The more useful reason is why it cannot run on that
    node.
    """
    return not any(each.failed for each in walk([cause])), cause.kind == Kind.COLOCATION and not cause.because


def _collective(case: SchedulerDecisions, rsc: Resource) -> list[Cause]:
    """Return why a group, clone or bundle is stopped, based on its first stopped member."""
    for leaf in rsc.leaves():
        if leaf.assigned_node is None or not leaf.managed:
            return stopped_causes(case, leaf)
    for leaf in rsc.leaves():
        causes = stopped_causes(case, leaf)
        if causes:
            return causes
    return []
