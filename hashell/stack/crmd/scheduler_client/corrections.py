"""Corrects outdated node states and resource history in the CIB copy that the DC passes to the scheduler.

For example, the history of a deleted remote connection could make the scheduler fence a cluster node of the same name.
"""

from __future__ import annotations

import re
from collections.abc import Iterator

from lxml import etree

from hashell.model.cib.document import CallOption, shallow_copy
from hashell.model.cib.node_kinds import compile_bundle_pattern
from hashell.model.fencing_lease_policy.early_failover import starting_histories
from hashell.model.fencing_lease_policy.unclean_nodes import has_lost_controller, is_member, is_safely_down
from hashell.model.operation.history import drop_resolved_failure, has_failed, needs_cleanup, was_active
from hashell.model.query import CibQuery
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.effects import AttrdClearFailures, AttrdUpdate
from hashell.stack.crmd.executor.history import CONNECTION, agent_of
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.transition.engine import LOST_ACTION
from hashell.stack.wire.access.permission_rules import SHUTDOWN

_FAILURE = re.compile(r"(?:fail-count|last-failure)-([^#]+)#")


def drop_false_remotes(ctx: Context, cib: etree._Element) -> None:
    """Delete the leftover history of any deleted `ocf:pacemaker:remote` resource named like a cluster node.

    The scheduler would otherwise mistake the cluster node for a removed remote node, and stop or fence it. The history
    is deleted from both the scheduler's input and the live CIB.
    """
    configured = {element.get("id") for element in cib.iterfind("configuration/resources//primitive")}
    for resource in list(cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource[@type='remote']")):
        name, parent = resource.get("id", ""), resource.getparent()
        if agent_of(resource) == CONNECTION and name not in configured and ctx.peers.get(name) is not None:
            if parent is not None:
                parent.remove(resource)
            path = f"//lrm_resource[@id={xpath_literal(name)} and @type='remote']"
            ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)


def hide_removed_remotes(ctx: Context, cib: etree._Element) -> None:
    """Remove the history of deleted remote connections from offline nodes in the scheduler's copy of the CIB.

    That history would make the scheduler fence the former remote nodes, which may be cluster nodes by now. It is kept
    for a remote node that still has a `<node_state>`.
    """
    known = {element.get("id") for element in cib.iterfind("configuration/resources//primitive")}
    known |= {state.get("uname") for state in cib.iterfind("status/node_state")}
    for state in cib.iterfind("status/node_state"):
        member = ctx.peers.get(state.get("uname", ""))
        if member is None or member.active:
            continue
        for history in state.iterfind("lrm/lrm_resources"):
            for resource in history.findall("lrm_resource[@type='remote']"):
                if agent_of(resource) == CONNECTION and resource.get("id") not in known:
                    history.remove(resource)


def hide_unanswered_probes(ctx: Context, cib: etree._Element) -> None:
    """Hide the probes that a remote node never answered, for resources that are healthy on another node.

    The scheduler counts a resource with a failed probe as active, and would restart the healthy instance because it
    seems to run twice. For other resources the failure stays, so that none is started while it may run on that node.
    """
    histories = cib.iterfind("status/node_state[@remote_node='true']/lrm/lrm_resources/lrm_resource")
    unanswered = [history for history in histories if len(history) and all(map(_is_unanswered_probe, history))]
    healthy = _find_healthy_primitives(ctx, cib) if unanswered else set()
    for history in unanswered:
        if history.get("id") in healthy:
            del history[:]


def _is_unanswered_probe(entry: etree._Element) -> bool:
    """Return whether a history entry is a probe that ended with its connection, or that the DC gave up on."""
    is_lost = entry.get("crm-debug-origin") == LOST_ACTION or integer_of(entry, "op-status") == ExecStatus.NOT_CONNECTED
    return is_lost and entry.get("operation") == "monitor" and not integer_of(entry, "interval")


def _find_healthy_primitives(ctx: Context, cib: etree._Element) -> set[str]:
    """Return the ids of the resources outside clones and bundles that run without failure on an online node."""
    paths = ("configuration/resources/primitive", "configuration/resources/group/primitive")
    single = {primitive.get("id", "") for path in paths for primitive in cib.iterfind(path)}
    running = set()
    for state in cib.iterfind("status/node_state"):
        peer, remote = ctx.peers.get(state.get("uname", "")), ctx.remote(state.get("uname", ""))
        if (peer is not None and peer.active) or (remote is not None and remote.here):
            histories = state.iterfind("lrm/lrm_resources/lrm_resource")
            running |= {each.get("id", "") for each in histories if _is_healthy(each)}
    return single & running


def _is_healthy(history: etree._Element) -> bool:
    return was_active(history) and not has_failed(history) and not any(map(_is_unanswered_probe, history))


def end_abandoned_migrations(ctx: Context, cib: etree._Element) -> None:
    """Show a remote connection's migration as dangling if either host is lost, or its target has forgotten it.

    The scheduler would take the connection for failed and fence the remote node, or keep using a source that the target
    has displaced. Instead, it stops the connection on the source and starts it again, and fences only if it cannot.
    Guest nodes are left out, because their connections are recovered with the guest.
    """
    for history in cib.findall("status/node_state/lrm/lrm_resources/lrm_resource[@type='remote']"):
        if agent_of(history) != CONNECTION or history.get("container"):
            continue
        departure = _find_departure(history)
        if departure is None or not _is_abandoned(ctx, cib, history.get("id", ""), departure):
            continue
        # A dangling migration needs a successful `migrate_from`. On the target, that entry would replace the probe and
        # count as an active connection. The source stands in for it, with an entry that precedes all its others.
        departure.set("migrate_target", departure.get("migrate_source", ""))
        key = f"{history.get('id')}_migrate_from_0"
        arrival = shallow_copy(departure)
        arrival.attrib.update({"id": f"{key}_abandoned", "operation_key": key, "operation": "migrate_from"})
        arrival.set("call-id", "0")
        history.append(arrival)


def _find_departure(history: etree._Element) -> etree._Element | None:
    """Return the last non-recurring entry of an `<lrm_resource>` if it is a successful `migrate_to`."""
    entries = [entry for entry in history if not integer_of(entry, "interval")]
    if not entries or any(map(_is_pending, entries)):
        return None
    last = max(entries, key=lambda entry: integer_of(entry, "call-id"))
    return last if last.get("operation") == "migrate_to" and not needs_cleanup(last) else None


def _is_abandoned(ctx: Context, cib: etree._Element, resource: str, departure: etree._Element) -> bool:
    """Return whether a migration has no result on its target, and the scheduler cannot continue it there.

    The scheduler continues a migration only on an online target whose state is known and has not changed since. If
    the source is lost, it omits `migrate_from` and takes the target for connected.
    """
    source, target = departure.get("migrate_source"), departure.get("migrate_target", "")
    state = f"status/node_state[@uname={xpath_literal(target)}]"
    entries = cib.findall(f"{state}/lrm/lrm_resources/lrm_resource[@id={xpath_literal(resource)}]/lrm_rsc_op")
    peer = ctx.peers.get(target)
    is_lost = peer is None or not peer.active
    for entry in entries:
        if entry.get("operation") == "migrate_from" and entry.get("migrate_source") == source:
            return is_lost and _is_pending(entry)
    departed_at = integer_of(departure, "last-rc-change")
    has_changed = any(_is_pending(entry) or integer_of(entry, "last-rc-change") > departed_at for entry in entries)
    origin = ctx.peers.get(source or "")
    return is_lost or origin is None or not origin.active or not entries or has_changed


def _is_pending(entry: etree._Element) -> bool:
    return integer_of(entry, "op-status") == ExecStatus.PENDING


def postpone_disconnections(ctx: Context, cib: etree._Element) -> None:
    """Hide `target-role=Stopped` of a remote connection that ended with its host while its node had active resources.

    The scheduler would fence the remote node for lack of a connection. Instead, the cluster reconnects, and then stops
    the resources and the connection in order.
    """
    for state in cib.iterfind("status/node_state[@remote_node='true']") if ctx.options.stonith_enabled else ():
        name = xpath_literal(state.get("uname", ""))
        if not is_member(state) or not any(map(was_active, state.iterfind("lrm/lrm_resources/lrm_resource"))):
            continue
        path = f"configuration/resources//primitive[@id={name}]/meta_attributes/nvpair[@name='target-role']"
        if (roles := cib.findall(path)) and _has_lost_host(ctx, cib, name):
            for pair in roles:
                pair.set("value", "Started")


def _has_lost_host(ctx: Context, cib: etree._Element, quoted_id: str) -> bool:
    """Return whether a connection has not failed, and is active nowhere or on a node that awaits fencing."""
    hosts = []
    for state in cib.iterfind("status/node_state"):
        history = state.find(f"lrm/lrm_resources/lrm_resource[@id={quoted_id}]")
        if history is None or is_safely_down(state):
            continue
        if has_failed(history):
            return False
        if was_active(history):
            hosts.append(ctx.peers.by_id(state.get("id", "")))
    return not hosts or any(host is not None and not host.active for host in hosts)


def drop_unrequested_shutdowns(ctx: Context, cib: etree._Element) -> None:
    """Clear the `shutdown` attribute of each active node whose controller has not requested a shutdown.

    Such a value is stale or was set manually. It would make the DC stop the node's controller, and the node's
    supervisor would then just restart that controller.
    """
    for pair in cib.iterfind(f"status/node_state/transient_attributes/*/nvpair[@name='{SHUTDOWN}']"):
        state = next(pair.iterancestors("node_state"))
        peer = ctx.peers.get(state.get("uname", ""))
        if peer is None or not peer.active or peer.leaving or pair.get("value") == "0":
            continue
        ctx.log("warning", f"clearing the shutdown attribute of {peer.name}: the node did not request shutdown")
        pair.set("value", "0")
        ctx.emit(AttrdUpdate(peer.name, ((SHUTDOWN, None),)))


def correct_unproven_departures(ctx: Context, cib: etree._Element) -> None:
    """Keep the scheduler from taking an absent node for cleanly stopped unless it is recorded as down.

    The scheduler does so if the node has the `shutdown` attribute, which is only a request. It also does so if the
    `<node_state>` lacks `expected`, because the node has never completed a join. Both the input and the live CIB are
    corrected.
    """
    for state in cib.findall("status/node_state"):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is None or peer.online or state.get("expected") == "down":
            continue
        path = f"/cib/status/node_state[@id='{peer.node_id}']"
        request = f"transient_attributes/*/nvpair[@name='{SHUTDOWN}']"
        for pair in state.iterfind(request):
            if pair.get("value") != "0":
                pair.set("value", "0")
                ctx.cib("cib_delete", f"{path}/{request}", None, CallOption.XPATH | CallOption.MULTIPLE)
        # The scheduler fences a node without `in_ccm`, whose entry only an attribute manager has written.
        if peer.member or state.get("expected") is not None or state.get("in_ccm") is None:
            continue
        if state.find("lrm") is not None:
            state.set("expected", "member")
            update = etree.Element("node_state", id=str(peer.node_id), expected="member")
            ctx.cib("cib_modify", f"{path}[not(@expected)]", update, CallOption.XPATH)
        elif (status := state.getparent()) is not None:
            status.remove(state)  # the node is unseen again, so `startup-fencing` decides
            ctx.cib("cib_delete", f"{path}[not(@expected)][not(lrm)]", None, CallOption.XPATH)


def apply_membership(ctx: Context, cib: etree._Element) -> None:
    """Mark nodes outside the DC's current membership as offline in the scheduler input.

    The CIB manager may merge with another partition before the controller learns of it. The scheduler would then plan
    actions for nodes that have not joined, such as stopping the majority's resources for lack of quorum.
    """
    for state in filter(is_member, cib.iterfind("status/node_state")):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is not None and not peer.member:
            state.attrib.update({"in_ccm": "0", "crmd": "0"})
        elif has_lost_controller(state) and not ctx.options.stonith_enabled:
            state.set("in_ccm", "true")  # offline instead of pending, so that nothing is placed on or routed through it


def add_membership_times(ctx: Context, cib: etree._Element) -> None:
    """Tell the scheduler since when a node without a controller is a member, which `node-pending-timeout` needs.

    Under an older feature set, the CIB has only a flag. A node whose controller has left has the time 1, and no limit.
    """
    if not (ctx.options.node_pending_timeout and ctx.options.stonith_enabled):
        return
    for state in cib.iterfind("status/node_state[@in_ccm='true']"):
        peer = ctx.peers.by_id(state.get("id", ""))
        if peer is not None and not peer.online and peer.when_member > 1:
            state.set("in_ccm", str(peer.when_member))


def find_unrecorded_members(ctx: Context, cib: etree._Element) -> list[Peer]:
    """Return the joined nodes that the CIB does not show as members, for example after a former DC's late write."""
    recorded = {state.get("id") for state in filter(is_member, cib.iterfind("status/node_state"))}
    joined = (peer for peer in ctx.peers.active() if peer.phase is JoinPhase.CONFIRMED)
    return [peer for peer in joined if str(peer.node_id) not in recorded]


def record_takeovers(ctx: Context, taken_over: list[tuple[str, str]]) -> None:
    """In a cluster with Pacemaker nodes, delete a lost node's history of resources that already failed over.

    `taken_over` lists the (node id, resource) pairs. hashell may recover a resource before fencing, once the lost
    node's fencing lease has expired. A later Pacemaker DC would not know that, and would move the resource because of
    the stale history.
    """
    for node, resource in taken_over if not ctx.peers.all_support_plans() else ():
        path = f"//node_state[@id={xpath_literal(node)}]/lrm/lrm_resources/lrm_resource[@id={xpath_literal(resource)}]"
        ctx.cib("cib_delete", path, None, CallOption.XPATH)


def hide_recovered_failures(cib: etree._Element) -> None:
    """Hide the failures of resources that an earlier DC is already restarting, so they are not stopped again.

    Failures of remote connections stay, because they determine the state of the remote node.
    """
    for state in cib.iterfind("status/node_state"):
        for history in starting_histories(state):
            if agent_of(history) != CONNECTION:
                drop_resolved_failure(history)


def nodes_with_maintenance(cib: etree._Element) -> set[str]:
    """Return the nodes that have a maintenance attribute of any value."""
    places = ("configuration/nodes/node", "status/node_state/transient_attributes")
    query = CibQuery(cib)
    owners = (owner for place in places for owner in cib.iterfind(place))
    marked = (owner for owner in owners if "maintenance" in query.attributes(owner, "instance_attributes"))
    return {next(owner.iterancestors("node_state"), owner).get("uname", "") for owner in marked}


def clear_orphan_failures(ctx: Context, cib: etree._Element) -> None:
    """Clear the fail counts of deleted resources, which could otherwise ban a new resource of the same name."""
    for node, resource in find_orphan_failures(cib):
        ctx.log("notice", f"clearing the failures of deleted resource {resource} on {node}")
        ctx.emit(AttrdClearFailures(node, resource, remote=ctx.remote(node) is not None))


#: The passes that remove stale status, in the order in which they run.
STATUS_PASSES = (
    drop_false_remotes,
    hide_removed_remotes,
    hide_unanswered_probes,
    end_abandoned_migrations,
    postpone_disconnections,
    clear_orphan_failures,
    drop_unrequested_shutdowns,
    correct_unproven_departures,
    apply_membership,
    add_membership_times,
)


# Fail counts left by deleted resources, which would ban a new resource of the same name from a node.
#
# The scheduler clears them only while the deleted resource has history. They remain if the history was removed first,
# or a failure was counted afterwards.


def find_orphan_failures(cib: etree._Element) -> Iterator[tuple[str, str]]:
    """Remove deleted resources' failure attributes from this CIB copy, and yield each (node, resource) pair.

    The resource name includes any clone instance number.
    """
    found: dict[tuple[str, str], list[etree._Element]] = {}
    for pair in cib.iterfind("status/node_state/transient_attributes/*/nvpair"):
        if failure := _FAILURE.match(pair.get("name") or ""):
            state = next(pair.iterancestors("node_state"))
            found.setdefault((state.get("uname") or "", failure[1]), []).append(pair)
    if not found:
        return
    known = _collect_known_names(cib)
    bundles = [compile_bundle_pattern(one.get("id", "")) for one in cib.iterfind("configuration/resources//bundle")]
    for (node, resource), pairs in found.items():
        name = resource.partition(":")[0]
        if name in known or any(parts.fullmatch(name) for parts in bundles):
            continue
        for pair in pairs:
            if (parent := pair.getparent()) is not None:
                parent.remove(pair)
        yield node, resource


def _collect_known_names(cib: etree._Element) -> set[str]:
    """Return the resource names that the CIB still knows, to recognize fail counts of deleted resources.

    These are the configured primitives, the guest nodes and all resources with operation history.
    """
    resources = cib.iterfind("configuration/resources//primitive")
    guests = cib.iterfind("configuration/resources//nvpair[@name='remote-node']")
    history = cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource")
    names = {element.get("id", "").partition(":")[0] for found in (resources, history) for element in found}
    return names | {pair.get("value", "") for pair in guests}
