"""The passes over a scheduler input that need only the CIB, which the DC and the previews both run.

Each pass edits a copy of the CIB. For example, the history of a deleted remote connection could make the scheduler
fence a cluster node of the same name. `hashell/stack/crmd/scheduler_client/passes.py` adds the DC's own passes.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import NamedTuple

from lxml import etree

from hashell.model.cib.document import shallow_copy
from hashell.model.cib.node_kinds import compile_bundle_pattern
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.fencing_lease_policy.early_failover import starting_histories
from hashell.model.fencing_lease_policy.unclean_nodes import (
    has_controller,
    has_lost_controller,
    is_member,
    is_safely_down,
)
from hashell.model.operation.history import LOST_ACTION, drop_resolved_failure, has_failed, needs_cleanup, was_active
from hashell.model.query import CibQuery
from hashell.model.query.agent import Agent, read_agent
from hashell.model.query.fencing import is_fencing_enabled
from hashell.model.result_codes import ExecStatus
from hashell.model.text.xml_format import xpath_literal
from hashell.model.values.scalars import integer_of, is_true

_CONNECTION = Agent("ocf", "pacemaker", "remote")
_FAILURE = re.compile(r"(?:fail-count|last-failure)-([^#]+)#")


class Membership(NamedTuple):
    """The nodes as the passes see them. The DC knows them first-hand, and a preview reads its record in the CIB.

    Names are in lower case. A cluster node is active if it is a member with a running controller.
    """

    cluster_nodes: Collection[str] = ()
    active: Collection[str] = ()
    inactive_ids: Collection[str] = ()  #: of the other cluster nodes
    connected: Collection[str] = ()  #: the remote nodes that are online

    @classmethod
    def of(cls, cib: etree._Element) -> Membership:
        """Return the membership that a CIB records."""
        cluster_nodes, active, inactive_ids, connected = set(), set(), set(), set()
        for state in cib.iterfind("status/node_state"):
            name = state.get("uname", "").lower()
            # A simulated remote node has no flag, but its id is its name, and it has no controller.
            if is_true(state.get("remote_node")) or (state.get("id", "").lower() == name and not state.get("crmd")):
                if is_member(state):
                    connected.add(name)
                continue
            cluster_nodes.add(name)
            if is_member(state) and has_controller(state):
                active.add(name)
            else:
                inactive_ids.add(state.get("id", ""))
        return cls(cluster_nodes, active, inactive_ids, connected - cluster_nodes)

    def is_active(self, name: str) -> bool:
        return name.lower() in self.active


class Draft:
    """A copy of the CIB on its way to the scheduler, and what the passes have found in it."""

    def __init__(self, cib: etree._Element, preparer: SchedulerInputPreparer, *, has_fencing: bool) -> None:
        self.cib = cib
        self.preparer = preparer
        self.has_fencing = has_fencing
        self.membership = Membership()
        self.silent: Collection[int] = ()  #: ids of the lost nodes whose fencing leases have expired
        self.returning: Collection[int] = ()  #: ids of lost nodes that are back, but have not reported their resources
        # What the passes have removed from the copy, and the DC also removes from the live CIB.
        self.false_remotes: list[str] = []
        self.orphan_failures: list[tuple[str, str]] = []  #: (node name, resource)
        self.taken_over: list[tuple[str, str]] = []  #: (node id, resource)


def prepare_preview(cib: etree._Element, silent: Collection[int] = ()) -> Draft:
    """Edit a copy of a live CIB in place, as the DC would before it runs the scheduler.

    `silent` holds the ids of the lost nodes whose fencing leases have expired. Do not pass a saved scheduler input,
    which already has these edits.
    """
    draft = Draft(cib, SchedulerInputPreparer(), has_fencing=is_fencing_enabled(CibQuery(cib)))
    draft.membership, draft.silent = Membership.of(cib), silent
    for correct in (*STALE_STATUS_PASSES, *RECOVERY_PASSES):
        correct(draft)
    return draft


def drop_false_remotes(draft: Draft) -> None:
    """Remove the leftover history of any deleted `ocf:pacemaker:remote` resource named like a cluster node.

    The scheduler would otherwise mistake the cluster node for a removed remote node, and stop or fence it.
    """
    configured = {element.get("id") for element in draft.cib.iterfind("configuration/resources//primitive")}
    for resource in draft.cib.findall("status/node_state/lrm/lrm_resources/lrm_resource[@type='remote']"):
        name, parent = resource.get("id", ""), resource.getparent()
        is_deleted = read_agent(resource) == _CONNECTION and name not in configured
        if is_deleted and name.lower() in draft.membership.cluster_nodes:
            if parent is not None:
                parent.remove(resource)
            draft.false_remotes.append(name)


def hide_removed_remotes(draft: Draft) -> None:
    """Remove the history of deleted remote connections from offline nodes in the scheduler's copy of the CIB.

    That history would make the scheduler fence the former remote nodes, which may be cluster nodes by now. It is kept
    for a remote node that still has a `<node_state>`.
    """
    known = {element.get("id") for element in draft.cib.iterfind("configuration/resources//primitive")}
    known |= {state.get("uname") for state in draft.cib.iterfind("status/node_state")}
    for state in draft.cib.iterfind("status/node_state"):
        name = state.get("uname", "").lower()
        if name not in draft.membership.cluster_nodes or draft.membership.is_active(name):
            continue
        for history in state.iterfind("lrm/lrm_resources"):
            for resource in history.findall("lrm_resource[@type='remote']"):
                if read_agent(resource) == _CONNECTION and resource.get("id") not in known:
                    history.remove(resource)


def hide_unanswered_probes(draft: Draft) -> None:
    """Hide the probes that a remote node never answered, for resources that are healthy on another node.

    The scheduler counts a resource with a failed probe as active, and would restart the healthy instance because it
    seems to run twice. For other resources the failure stays, so that none is started while it may run on that node.
    """
    histories = draft.cib.iterfind("status/node_state[@remote_node='true']/lrm/lrm_resources/lrm_resource")
    unanswered = [history for history in histories if len(history) and all(map(_is_unanswered_probe, history))]
    healthy = _find_healthy_primitives(draft) if unanswered else set()
    for history in unanswered:
        if history.get("id") in healthy:
            del history[:]


def _is_unanswered_probe(entry: etree._Element) -> bool:
    """Return whether a history entry is a probe that ended with its connection, or that the DC gave up on."""
    is_lost = entry.get("crm-debug-origin") == LOST_ACTION or integer_of(entry, "op-status") == ExecStatus.NOT_CONNECTED
    return is_lost and entry.get("operation") == "monitor" and not integer_of(entry, "interval")


def _find_healthy_primitives(draft: Draft) -> set[str]:
    """Return the ids of the resources outside clones and bundles that run without failure on an online node."""
    paths = ("configuration/resources/primitive", "configuration/resources/group/primitive")
    single = {primitive.get("id", "") for path in paths for primitive in draft.cib.iterfind(path)}
    running = set()
    for state in draft.cib.iterfind("status/node_state"):
        name = state.get("uname", "").lower()
        if draft.membership.is_active(name) or name in draft.membership.connected:
            histories = state.iterfind("lrm/lrm_resources/lrm_resource")
            running |= {each.get("id", "") for each in histories if _is_healthy(each)}
    return single & running


def _is_healthy(history: etree._Element) -> bool:
    return was_active(history) and not has_failed(history) and not any(map(_is_unanswered_probe, history))


def end_abandoned_migrations(draft: Draft) -> None:
    """Show a remote connection's migration as dangling if either host is lost, or its target has forgotten it.

    The scheduler would take the connection for failed and fence the remote node, or keep using a source that the target
    has displaced. Instead, it stops the connection on the source and starts it again, and fences only if it cannot.
    Guest nodes are left out, because their connections are recovered with the guest.
    """
    for history in draft.cib.findall("status/node_state/lrm/lrm_resources/lrm_resource[@type='remote']"):
        if read_agent(history) != _CONNECTION or history.get("container"):
            continue
        departure = _find_departure(history)
        if departure is None or not _is_abandoned(draft, history.get("id", ""), departure):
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


def _is_abandoned(draft: Draft, resource: str, departure: etree._Element) -> bool:
    """Return whether a migration has no result on its target, and the scheduler cannot continue it there.

    The scheduler continues a migration only on an online target whose state is known and has not changed since. If
    the source is lost, it omits `migrate_from` and takes the target for connected.
    """
    source, target = departure.get("migrate_source"), departure.get("migrate_target", "")
    state = f"status/node_state[@uname={xpath_literal(target)}]"
    entries = draft.cib.findall(f"{state}/lrm/lrm_resources/lrm_resource[@id={xpath_literal(resource)}]/lrm_rsc_op")
    is_lost = not draft.membership.is_active(target)
    for entry in entries:
        if entry.get("operation") == "migrate_from" and entry.get("migrate_source") == source:
            return is_lost and _is_pending(entry)
    departed_at = integer_of(departure, "last-rc-change")
    has_changed = any(_is_pending(entry) or integer_of(entry, "last-rc-change") > departed_at for entry in entries)
    return is_lost or not draft.membership.is_active(source or "") or not entries or has_changed


def _is_pending(entry: etree._Element) -> bool:
    return integer_of(entry, "op-status") == ExecStatus.PENDING


def postpone_disconnections(draft: Draft) -> None:
    """Hide `target-role=Stopped` of a remote connection that ended with its host while its node had active resources.

    The scheduler would fence the remote node for lack of a connection. Instead, the cluster reconnects, and then stops
    the resources and the connection in order.
    """
    for state in draft.cib.iterfind("status/node_state[@remote_node='true']") if draft.has_fencing else ():
        name = xpath_literal(state.get("uname", ""))
        if not is_member(state) or not any(map(was_active, state.iterfind("lrm/lrm_resources/lrm_resource"))):
            continue
        path = f"configuration/resources//primitive[@id={name}]/meta_attributes/nvpair[@name='target-role']"
        if (roles := draft.cib.findall(path)) and _has_lost_host(draft, name):
            for pair in roles:
                pair.set("value", "Started")


def _has_lost_host(draft: Draft, quoted_id: str) -> bool:
    """Return whether a connection has not failed, and is active nowhere or on a node that awaits fencing."""
    hosts = []
    for state in draft.cib.iterfind("status/node_state"):
        history = state.find(f"lrm/lrm_resources/lrm_resource[@id={quoted_id}]")
        if history is None or is_safely_down(state):
            continue
        if has_failed(history):
            return False
        if was_active(history):
            hosts.append(state.get("id", ""))
    return not hosts or any(host in draft.membership.inactive_ids for host in hosts)


def drop_orphan_failures(draft: Draft) -> None:
    """Remove the fail counts of deleted resources, which could otherwise ban a new resource of the same name.

    The scheduler clears them only while the deleted resource has history. They remain if the history was removed first,
    or a failure was counted afterwards.
    """
    draft.orphan_failures = list(find_orphan_failures(draft.cib))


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


def mark_lost_controllers(draft: Draft) -> None:
    """Without fencing, show a member that has lost its controller as offline instead of pending.

    The scheduler then places nothing on that node, and routes nothing through it.
    """
    if not draft.has_fencing:
        for state in filter(has_lost_controller, draft.cib.iterfind("status/node_state")):
            state.set("in_ccm", "true")


def hide_recovered_failures(draft: Draft) -> None:
    """Hide the failures of resources that an earlier DC is already restarting, so they are not stopped again.

    Failures of remote connections stay, because they determine the state of the remote node.
    """
    for state in draft.cib.iterfind("status/node_state"):
        for history in starting_histories(state):
            if read_agent(history) != _CONNECTION:
                drop_resolved_failure(history)


def apply_lease_policy(draft: Draft) -> None:
    """Allow the failovers that need no fencing, and keep resources away from instances that are stopping."""
    draft.taken_over = draft.preparer.prepare(draft.cib, draft.silent, draft.returning)


#: The passes that correct what the status section reports.
STALE_STATUS_PASSES = (
    drop_false_remotes,
    hide_removed_remotes,
    hide_unanswered_probes,
    end_abandoned_migrations,
    postpone_disconnections,
    drop_orphan_failures,
    mark_lost_controllers,
)
#: The passes that allow for recoveries in progress. They run last, because they hide real failures and histories.
RECOVERY_PASSES = (hide_recovered_failures, apply_lease_policy)
