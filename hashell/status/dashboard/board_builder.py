"""Construction of the status board from a CIB, using the scheduler to interpret the operation history."""

from __future__ import annotations

import copy
import itertools
import time
from collections.abc import Collection, Iterator, Mapping
from typing import TYPE_CHECKING

from lxml import etree

from hashell.client.fencing.devices import fencers_of
from hashell.client.fencing.gaps import device_users, find_fencing_gaps
from hashell.client.sources import find_present
from hashell.lightclass import replace
from hashell.model.cib.feature_set import pinned_feature_set
from hashell.model.cib.hidden_parts import Hidden, read_hidden
from hashell.model.cib.version import CibVersion
from hashell.model.data_records import is_recorded_ban
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.hints import Remedy
from hashell.model.operation.duplicates import read_duplicates
from hashell.model.operation.unfinished import add_pending_entries, find_stops_delaying_join
from hashell.model.options.cluster import NEWER_NAMES, ignores_newer_names
from hashell.model.options.self_fencing import ATTRIBUTE, MISSING
from hashell.model.query import CibQuery
from hashell.model.query.agent import read_agent
from hashell.model.query.fencing import has_watchdog_fencing
from hashell.model.release import HASHELL_MARKER
from hashell.model.result_codes import ExecStatus
from hashell.model.rolling_markers import find_rolling_markers
from hashell.model.unresponsive_daemons import ATTRIBUTE as SILENT
from hashell.model.unresponsive_daemons import parse_unresponsive as read_silent
from hashell.model.values.dates import DateTime, from_epoch, parse_date
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import integer_of, is_true
from hashell.stack.pengine import (
    Node,
    Resource,
    Role,
    Variant,
    WorkingSet,
    configured_ops,
    new_working_set,
    parse_role,
    recurring_ops,
    unpack_cluster,
    unpack_ticket,
    upgrade,
)
from hashell.status.dashboard.acl_filter import is_partial, mark_absences_unknown, mark_hidden
from hashell.status.dashboard.board import Board, FailureView, MoveConstraintView, NodeView, ResourceView
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.disabled_resources import find_demoted_clones, find_disabled_resources
from hashell.status.dashboard.failures import failures_of
from hashell.status.dashboard.inactive_resources import (
    find_awaited_tickets,
    find_inactive_parts,
    find_unscored_replicas,
    lacks_promoted_instance,
    list_lineage,
    missing_ticket,
    with_failed_instances,
)
from hashell.status.dashboard.missing_nodes import find_excluded_nodes
from hashell.status.dashboard.pinned_resources import find_confined_resources, find_unplaced_devices
from hashell.status.dashboard.recent_fencing import add_reasons, find_relevant_fencing
from hashell.status.listing.resource_line import is_lost, pending_word, shown_role
from hashell.status.node_health import describe_health, is_banned_by_health
from hashell.status.pending_nodes import find_missing_controller
from hashell.status.start_records import LEAVING, restore_start_records

if TYPE_CHECKING:
    from hashell.client.cluster import Cluster
    from hashell.status.membership.lease_view import LeaseView
    from hashell.status.membership.start_alone import StartAloneView

# The suggested monitor interval, in seconds.
_SUGGESTED_INTERVAL = 10


def _drop_ignored_options(cib: etree._Element) -> None:
    """Remove the cluster options whose names the DC does not know, so that the status shows the values in effect."""
    pairs = [pair for pair in cib.iterfind("configuration/crm_config/*/nvpair") if pair.get("name") in NEWER_NAMES]
    if pairs and ignores_newer_names(CibQuery(cib).option("dc-version")):
        for pair in pairs:
            next(pair.iterancestors()).remove(pair)


def read_status(
    cib: etree._Element, now: float, silent: Collection[int] = (), recalled: Collection[str] = ()
) -> WorkingSet:
    """Parse a CIB into the scheduler's model of the cluster for status display, without modifying the CIB.

    Rules and failure timeouts are evaluated at `now`, in epoch seconds.

    `silent` holds the ids of lost nodes whose fencing leases have expired. Resources that have failed over are not
    shown as active on those nodes.

    A pending operation can overwrite the record of a resource's start, which makes the resource look stopped. The start
    record is restored for the operations named in `recalled`, such as "stop".
    """
    upgraded = copy.deepcopy(cib)
    for history in SchedulerInputPreparer().taken_over(upgraded) if silent else ():
        if integer_of(next(history.iterancestors("node_state")), "id") in silent:
            next(history.iterancestors()).remove(history)
    restore_start_records(upgraded, recalled)
    add_pending_entries(upgraded)
    upgrade(upgraded)
    _drop_ignored_options(upgraded)
    working_set = new_working_set(upgraded, now=from_epoch(int(now), time.localtime(now).tm_gmtoff))
    unpack_cluster(working_set)
    for node in working_set.nodes:
        if is_being_connected(node):  # the scheduler assumes that the connection has already succeeded
            node.online = False
    return working_set


def is_being_connected(node: Node) -> bool:
    """Return whether the connection to a remote or guest node is still starting. The node may be down."""
    return node.remote is not None and node.remote.start_pending and node.remote.pending_node is not None


def find_connection_attempt(working_set: WorkingSet, node: Node) -> tuple[str, int]:
    """Return the cluster node that is connecting to a remote node and the start time in epoch seconds, or ("", 0)."""
    if not is_being_connected(node):
        return "", 0
    assert node.remote is not None and node.remote.pending_node is not None
    host = node.remote.pending_node
    for state in working_set.cib.iterfind("status/node_state"):
        for entry in state.iterfind("lrm/lrm_resources/lrm_resource") if state.get("uname") == host.name else ():
            for operation in entry.iterfind("lrm_rsc_op") if entry.get("id") == node.remote.id else ():
                if integer_of(operation, "op-status") == ExecStatus.PENDING:
                    return host.name, integer_of(operation, "last-rc-change")
    return host.name, 0


def read_full_status(cib: etree._Element, now: float) -> WorkingSet:
    """Parse the cluster state in a CIB, including ticket constraints and the nodes of stopping resources."""
    working_set = read_status(cib, now, recalled=LEAVING)
    for constraint in working_set.cib.iterfind("configuration/constraints/rsc_ticket") if working_set.accepted else ():
        unpack_ticket(working_set, constraint)
    return working_set


async def read_board(cluster: Cluster) -> Board:
    """Return the current cluster status, based only on the CIB and fencing history. Raises HashellError."""
    fencing = await cluster.fencing_history() if cluster.live else ()
    return build_board(await cluster.cib(), DaemonState(fencing), find_present(cluster.source))


# Display order. Cluster nodes come first because they are few and control the others.
_KINDS = ("member", "remote", "guest")


async def read_node_state(cluster: Cluster, name: str) -> str:
    """Return the displayed state of a node, or "" if the node is unknown. Raises HashellError."""
    return next((node.state for node in (await read_board(cluster)).nodes if node.name.lower() == name.lower()), "")


def build_board(cib: etree._Element, beside: DaemonState | None = None, now: float | None = None) -> Board:
    """Build the cluster status summary from a CIB, as of a given Unix time (by default, now)."""
    moment = time.time() if now is None else now
    return with_daemon_state(board_of(read_full_status(cib, moment), cib), cib, beside or DaemonState(), moment)


def board_of(working_set: WorkingSet, cib: etree._Element) -> Board:
    """Build the part of the status that needs only the CIB, which the scheduler has already parsed."""
    dc = working_set.dc_node
    rests = find_disabled_resources(working_set)
    users = device_users(cib, working_set.now.epoch())
    awaited = find_awaited_tickets(working_set)
    idle = find_inactive_parts(working_set, rests | awaited).difference(
        find_unplaced_devices(working_set, users) if working_set.quorate else ()
    )
    unled = {top.id for top in find_demoted_clones(working_set)}
    ends = _find_stop_times(working_set, rests, unled)
    partial = is_partial(cib)
    any_failed = _has_failed_device(working_set) and not has_watchdog_fencing(CibQuery(cib))
    doubted = [node.name for node in working_set.nodes if node.unclean or (any_failed and node.online)]
    board = Board(
        cluster_name=working_set.options.get("cluster-name", ""),
        dc=dc.name if dc else "",
        have_quorum=working_set.quorate,
        partial=partial,
        maintenance=working_set.in_maintenance,
        stonith_enabled=working_set.fencing_enabled,
        without_watchdog=tuple(
            node.name for node in working_set.nodes if node.online and node.attrs.get(ATTRIBUTE) == MISSING
        ),
        unresponsive_daemons=tuple(
            (node.name, daemon, since)
            for node in working_set.nodes
            for daemon, since in (read_silent(node.attrs.get(SILENT, "")) if node.online else {}).items()
        ),
        unfenced=tuple(find_fencing_gaps(cib, users).items()) if working_set.fencing_enabled else (),
        no_device=working_set.fencing_enabled and not working_set.have_fencing,
        version=CibVersion.of(cib),
        last_change=cib.get("cib-last-written") or "",
        changed_by=cib.get("update-user") or "",
        nodes=tuple(
            sorted(
                (_node(working_set, node, dc) for node in working_set.nodes), key=lambda node: _KINDS.index(node.kind)
            )
        ),
        resources=tuple(
            replace(
                view, disabled_by=rests.get(view.key, ""), demoted=view.key in unled, disabled_at=ends.get(view.id, 0)
            )
            if view.key in rests or view.key in unled
            else _with_ticket(view, awaited.get(view.key, ""))
            for rsc in working_set.resources
            for view in (map(mark_hidden, _resource(rsc, 0, idle)) if partial else _resource(rsc, 0, idle))
        ),
        failures=tuple(failures_of(working_set)),
        duplicates=tuple(read_duplicates(cib)),
        move_constraints=tuple(_list_move_constraints(cib, working_set.now)),
        stop_all=working_set.stop_all,
        no_quorum=working_set.no_quorum_policy,
        confined=tuple(find_confined_resources(working_set, rests)),
        unpromotable=tuple(find_unscored_replicas(working_set)),
        granted_tickets=tuple(one.id for one in working_set.tickets.values() if one.granted),
        standby_tickets=tuple(one.id for one in working_set.tickets.values() if one.granted and one.standby),
        fencers=tuple(fencers_of(cib, doubted).items()) if doubted and working_set.fencing_enabled else (),
        rolling_steps=tuple(find_rolling_markers(cib)),
    )
    board = replace(board, risks=tuple(find_excluded_nodes(working_set, board)))
    if board.unseen:
        resources = tuple(replace(r, unseen=True) if r.inactive and not r.nodes else r for r in board.resources)
        board = replace(board, resources=resources)
    board = with_failed_instances(_with_unmonitored(board, working_set), working_set)
    return mark_absences_unknown(board) if read_hidden(cib) is Hidden.STATE else board


def _has_failed_device(working_set: WorkingSet) -> bool:
    failed = {base_name(operation.get("rsc_id", "")) for operation in working_set.failed}
    leaves = (leaf for top in working_set.resources for leaf in top.leaves())
    return bool(failed) and any(leaf.fence_device and base_name(leaf.id) in failed for leaf in leaves)


def with_daemon_state(board: Board, cib: etree._Element, beside: DaemonState, now: float) -> Board:
    """Return the cluster status extended with `beside`, the data that comes from the daemons, not the CIB.

    Examples are the fencing history and the membership. The fields that warn of a mixed hashell and Pacemaker cluster
    are set only if the queried node runs hashell.
    """
    version = CibQuery(cib).options().get("dc-version")
    foreign = version is not None and HASHELL_MARKER not in version
    fencing = add_reasons(cib, beside.fencing)
    if not board.partial and (beside.replicas is not None or any(r.kind == "promotable" for r in board.resources)):
        from hashell.status.dashboard.replicas import with_replicas  # most clusters have none

        board = with_replicas(board, cib, beside.replicas, now)
    return replace(
        board,
        failures=tuple(_add_rate(failure, beside.failure_rates) for failure in board.failures),
        risks=(*board.risks, *beside.failed_checks),
        fencing=fencing,
        fenced=find_relevant_fencing(fencing, board.nodes, cib, now),
        waits=beside.waits,
        voters=tuple(beside.voters.items()),
        unable_to_join=beside.unable_to_join,
        membership=beside.membership,
        start_alone=_assess_start_alone(cib, beside) if beside.membership.survivor and not board.partial else None,
        node_lists=beside.node_lists,
        storage=tuple(beside.storage),
        faults=beside.faults,
        lease=_find_missing_lease(cib, beside.lease),
        pinned_feature_set=pinned_feature_set(cib) if beside.lease is not None else "",
        foreign_dc=foreign and bool(board.dc) and beside.lease is not None,
    )


def _add_rate(failure: FailureView, rates: Mapping[str, tuple[int, int]]) -> FailureView:
    count, since = rates.get(failure.key, (0, 0))
    return replace(failure, recent_count=count, recent_since=since) if count else failure


def _assess_start_alone(cib: etree._Element, beside: DaemonState) -> StartAloneView | None:
    from hashell.status.membership.start_alone import assess_start_alone  # only live two-node clusters need it

    return assess_start_alone(cib, beside.membership)


def _find_missing_lease(cib: etree._Element, lease: LeaseView | None) -> LeaseView | None:
    """Return the node's fencing lease state if the lack of a lease is a problem, otherwise None.

    A missing lease is a problem if the node's virtual IPs are blocked as a result. It is also a problem if the user has
    explicitly set `fencing-lease=auto`.
    """
    wanted = CibQuery(cib).options().get("fencing-lease", "").lower() == "auto"
    if lease is None or lease.held or not (wanted or lease.is_expired or lease.state == "muted"):
        return None
    configured = lease.under(cib)
    return None if configured.held else configured


def node_state(node: Node) -> str:
    """Return the node's state as one word, choosing the most urgent that applies."""
    if node.unclean:
        return "UNCLEAN"
    if node.pending:
        return "pending"
    if not node.online:
        return "offline"
    if node.maintenance:
        return "maintenance"
    return "standby" if node.standby or node.fail_standby else "online"


def find_maintenance_owner(node: Node) -> Node:
    """Return the node that `node ready` must name to end a node's maintenance.

    A remote or guest node is also in maintenance while the member that runs its connection is.
    """
    if node.remote is None or is_true(node.attrs.get("maintenance")):
        return node
    return next((host for host in node.remote.active_nodes if host.maintenance), node)


def _node(working_set: WorkingSet, node: Node, dc: Node | None) -> NodeView:
    kind = "guest" if node.is_guest() else "remote" if node.is_pacemaker_remote() else "member"
    connection = node.remote
    launcher = connection.launcher if connection is not None else None
    host, since = find_connection_attempt(working_set, node)
    ill, cure = describe_health(working_set, node) if is_banned_by_health(working_set, node) else ("", Remedy())
    owner = find_maintenance_owner(node)
    return NodeView(
        node.name,
        node.id,
        node_state(node),
        dc=node is dc,
        kind=kind,
        running=len(node.running_rsc),
        launcher=launcher.id if launcher is not None else "",
        left=connection is not None and parse_role(connection.meta.get("target-role")) == Role.STOPPED,
        lost=node.unclean and not node.online,
        vanished=node.expected_up and node_state(node) == "offline" and not working_set.fencing_enabled,
        connecting=host,
        since=since,
        # The scheduler treats every pending node as in standby.
        standby=is_true(node.attrs.get("standby")) if node.pending else node.standby or node.fail_standby,
        fail_standby=node.fail_standby,
        maintenance=node.maintenance,
        maintenance_host="" if owner is node else owner.name,
        shutdown=node.shutdown,
        health_issues=ill,
        health_remedy=cure,
        stops_before_join=find_stops_delaying_join(working_set.cib, node.name) if node.pending else (),
        missing_controller=find_missing_controller(working_set, node),
    )


def _resource(rsc: Resource, depth: int, idle: Collection[str]) -> Iterator[ResourceView]:
    if rsc.removed and not rsc.active_nodes and not rsc.children:
        return
    yield _view(rsc, depth, any(part.id in idle for part in rsc.walk()))
    for child in rsc.children:
        anonymous_spare = rsc.variant == Variant.CLONE and not rsc.unique and not _active_anywhere(child)
        if not anonymous_spare:
            yield from _resource(child, depth + 1, idle)


def _with_ticket(view: ResourceView, ticket: str) -> ResourceView:
    return replace(view, ticket=ticket) if ticket and not view.nodes else view


def _find_stop_times(ws: WorkingSet, rests: Collection[str], unled: Collection[str]) -> dict[str, int]:
    """Map each resource that the user stopped or demoted, and its parents, to the time when that happened.

    `rests` holds the ids of the stopped resources, and `unled` those of the demoted clones. A parent gets the earliest
    known time of its members.

    The time is 0 (unknown) if the resource was probed later, because a node may have lost its operation history. The
    same holds while a fenced node has no history, since the last stop may have been there.
    """
    if any(_has_erased_history(state) for state in ws.cib.iterfind("status/node_state")):
        return {}
    found: dict[str, int] = {}
    leaves = [leaf for top in ws.resources for leaf in top.leaves() if leaf.id in rests or top.id in unled]
    names = {leaf.xml_id(): "stop" if leaf.id in rests else "demote" for leaf in leaves}
    stopped: dict[str, int] = {}
    looked: dict[str, int] = {}
    for history in ws.cib.iterfind("status/node_state/lrm/lrm_resources/lrm_resource") if names else ():
        name = base_name(history.get("id", ""))
        for operation in history.iterfind("lrm_rsc_op") if name in names else ():
            if operation.get("operation") == names[name] and operation.get("rc-code") == "0":
                stopped[name] = max(stopped.get(name, 0), integer_of(operation, "last-rc-change"))
            elif operation.get("operation") == "monitor" and operation.get("interval") == "0":
                looked[name] = max(looked.get(name, 0), integer_of(operation, "last-rc-change"))
    stopped = {name: when for name, when in stopped.items() if when >= looked.get(name, 0)}
    for leaf in leaves:
        for above in list_lineage(leaf):  # a parent has been incomplete since its first member stopped
            when = stopped.get(leaf.xml_id(), 0)
            found[above.display_id()] = min(filter(None, (found.get(above.display_id(), 0), when)), default=0)
    return found


def _has_erased_history(state: etree._Element) -> bool:
    return state.get("expected") == "down" and state.find("lrm/lrm_resources/lrm_resource") is None


def _active_anywhere(rsc: Resource) -> bool:
    return any(leaf.active_nodes for leaf in rsc.leaves())


def _view(rsc: Resource, depth: int, idle: bool) -> ResourceView:
    leaves = list(rsc.leaves())
    nodes: dict[str, None] = {}
    left: dict[str, None] = {}
    for leaf in leaves:
        here = [node.name for node in leaf.active_nodes if node.online]
        before = [node.name for node in leaf.active_nodes if not node.online]
        nodes |= dict.fromkeys(here or before)
        left |= dict.fromkeys(before if here else ())
    kind = Variant.TEXT[rsc.variant]
    return ResourceView(
        key=rsc.id,
        id=rsc.display_id(),
        kind="promotable" if rsc.variant == Variant.CLONE and rsc.promotable else kind,
        depth=depth,
        agent=read_agent(rsc.xml).spec,
        role=_role(rsc, leaves),
        nodes=tuple(nodes),
        left=tuple(left),
        target_role=rsc.meta.get("target-role", ""),
        managed=rsc.managed,
        maintenance=rsc.maintenance,
        part_in_maintenance=any(leaf.maintenance for leaf in leaves if leaf.active_nodes),
        failed=any(leaf.failed for leaf in leaves),
        blocked=any(leaf.blocked for leaf in leaves),
        orphan=rsc.removed,
        pending=_describe_pending(rsc),
        lost=bool(nodes) and all(is_lost(leaf) for leaf in leaves if leaf.active_nodes),
        inactive=idle,
        lacks_promoted=lacks_promoted_instance(rsc),
        ticket=next(filter(None, map(missing_ticket, leaves)), ""),
    )


def _role(rsc: Resource, leaves: list[Resource]) -> str:
    if rsc.variant == Variant.PRIMITIVE:
        return pending_word(rsc) or Role.TEXT[shown_role(rsc)]
    active = [leaf for leaf in leaves if _is_up(leaf)]
    if not active:
        return "Stopped"
    if rsc.variant == Variant.GROUP and len(active) < len(leaves):
        return f"Partial {len(active)}/{len(leaves)}"
    return f"Started {len(active)}" if rsc.variant == Variant.CLONE else "Started"


def _is_up(leaf: Resource) -> bool:
    return not is_lost(leaf) and leaf.orig_role > Role.STOPPED and leaf.pending_action != "start"


def _describe_pending(rsc: Resource) -> str:
    """Return a label such as "monitor pending" for a resource's operation in progress, or "".

    There is no label if the displayed role already shows the operation, or the resource is not active on that node.
    """
    here = rsc.pending_node in rsc.active_nodes
    return f"{rsc.pending_action} pending" if rsc.pending_action and here and not pending_word(rsc) else ""


def _list_move_constraints(cib: etree._Element, now: DateTime) -> Iterator[MoveConstraintView]:
    """Yield the move and ban constraints that have not expired."""
    for constraint in cib.iterfind("configuration/constraints/rsc_location"):
        ident = constraint.get("id") or ""
        if not ident.startswith(("cli-prefer-", "cli-ban-")):
            continue
        date = next(constraint.iter("date_expression"), None)
        until = (date.get("end") or "") if date is not None else ""
        end = parse_date(until, now) if until else None
        if end is None or end.epoch() > now.epoch():
            node = constraint.get("node") or next((e.get("value", "") for e in constraint.iter("expression")), "")
            promoted = any(
                parse_role(each.get("role")) == Role.PROMOTED for each in constraint.iter("rsc_location", "rule")
            )
            banned, is_record = ident.startswith("cli-ban-"), is_recorded_ban(cib, constraint)
            yield MoveConstraintView(ident, constraint.get("rsc") or "", node, banned, until, promoted, is_record)


def _with_unmonitored(board: Board, ws: WorkingSet) -> Board:
    """Return the cluster status with a mark on each running resource that has no recurring monitor."""
    found = {part.id: _suggest_monitor_interval(ws, part) for top in ws.resources for part in top.walk()}
    views = (replace(v, unmonitored=found.get(v.key, 0)) if v.serves else v for v in board.resources)
    return replace(board, resources=tuple(views)) if any(found.values()) else board


def _suggest_monitor_interval(ws: WorkingSet, rsc: Resource) -> int:
    """Suggest a monitor interval, in seconds, for a running resource that is unmonitored; otherwise return 0.

    The suggestion avoids the intervals of the resource's existing monitors, such as those for other roles. Fence
    devices get no suggestion, because they have no running service to monitor.
    """
    active = [leaf for leaf in rsc.leaves() if leaf.active_nodes and not leaf.removed and not leaf.fence_device]
    if not active or any(_is_monitored(ws, leaf) for leaf in active):
        return 0
    taken = {interval for name, interval, _ in configured_ops(active[0]) if name == "monitor"}
    return next(seconds for seconds in itertools.count(_SUGGESTED_INTERVAL) if seconds * 1000 not in taken)


def _is_monitored(ws: WorkingSet, leaf: Resource) -> bool:
    role = shown_role(leaf)
    return any(op.name == "monitor" and op.is_for(role) for op in recurring_ops(ws, leaf))
