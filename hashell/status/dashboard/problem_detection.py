"""The cluster's problems, most severe first. Each cause is listed once, with its remedy and affected resources."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.lightclass import replace
from hashell.model.hints import Advice, Remedy
from hashell.model.query.agent import is_fence_agent
from hashell.model.rolling_markers import RollingMarker
from hashell.model.unresponsive_daemons import CONTROLLER, EXECUTOR
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import WaitReason
from hashell.status.dashboard.board import Board, NodeView, ResourceView
from hashell.status.dashboard.dc_waits import report_missing_controllers, wait_problems
from hashell.status.dashboard.failure_messages import (
    CHECK_DATA,
    CLEANUP,
    advise_on_failure,
    describe_duplicate,
    describe_frequency,
    failure_times,
    group_failure_problems,
)
from hashell.status.dashboard.faults import describe_faults
from hashell.status.dashboard.fencing_problems import (
    RING,
    devices_reported_with_nodes,
    report_fencing_disabled,
    report_pending_fencing,
    report_unfenceable_nodes,
)
from hashell.status.dashboard.missing_nodes import explain_absences
from hashell.status.dashboard.problem import Problem, abbreviate_names
from hashell.status.dashboard.start_alone import list_start_alone_problems
from hashell.status.dashboard.storage_problems import list_storage_problems
from hashell.status.membership.advice import CANNOT_JOIN

# Maximum number of names listed; the rest are counted.
_NAMES = 12
_WHY = "`why {}` shows the reason"
_WHY_THERE = "`why {} {}` shows the reason"
_HANGS = "it will be restarted automatically, and if that does not help, {} resets the node"
# Constant membership changes make even a healthy DC unresponsive, so fencing it is the last resort.
_UNRESPONSIVE_DC_ADVICE = (
    "it will be restarted automatically. If that does not help, use `corosync diff` to find a node whose differing "
    "corosync.conf disrupts the membership, and stop the cluster there. Only if there is none, fence {}"
)
_STALLED_RING_ADVICE = Advice(
    "the cluster continues by itself within the token and consensus timeouts, and `corosync status` shows the links to "
    "each node. If this lasts longer, `corosync diff` finds a differing corosync.conf"
)
_RECONNECT_ADVICE = "it is reconnected automatically once its host is up, and {} retries now"
# States shared by problems, notices and events, in addition to node states.
NO_DC, NO_QUORUM, MAINTENANCE, STANDBY = "no DC", "no quorum", "maintenance", "standby"


def problems_of(board: Board) -> list[Problem]:
    """Return the cluster's problems for display and export, with cluster-wide causes first.

    If ACLs hide part of the CIB, only that is reported, because other conclusions could be wrong.
    """
    if board.partial:
        what = "ACLs hide part of the cluster from you, so its health cannot be determined"
        return [Problem(what, Advice("`help Security` explains access control"), severe=False)]
    if board.config_only:
        return []
    broken = list(_failed_resource_problems(board))
    found = [
        *_multiple_active_problems(board),
        *list_start_alone_problems(board),
        *_root_causes(board),
        *report_missing_controllers(board, overdue=True),
        *(each for each in board.diagnoses if not each.down),
        *_not_running_problems(board),
        *_unresponsive_daemon_problems(board),
    ]
    found += [problem for problem in broken if not problem.node]
    found += wait_problems(board.waits)
    found += report_unfenceable_nodes(board)
    found += [problem for problem in broken if problem.node]
    # Guest nodes are reported through their resource, and a rolling operation restarts its own node.
    half = list(_incomplete_membership_problems(board))
    having = {*(turn.node for turn in board.rolling_steps), *(problem.node for problem in half)}
    found += [
        _offline_problem(board, node)
        for node in board.nodes
        if node.state == "offline" and node.kind != "guest" and node.name not in having
    ]
    found += [
        *half,
        *map(_unhealthy_problem, (node for node in board.nodes if node.health_issues and node.state == "online")),
    ]
    for one in (each for each in board.confined if each.is_disconnected and each.places):
        what, name, node = f"{one.resource} lacks a failover target: {one.text()}", one.resource, one.nodes[0]
        found.append(Problem(what, Advice(_WHY_THERE, name, node), "resource", name, node, severe=False))
    found += (each for each in board.replica_problems if not each.notice)
    found += _past_failure_problems(board)
    found += list_storage_problems(board)
    for held in (each for each in board.move_constraints if not board.is_moving(each)):
        advice = Advice("`resource clear {}` removes the constraint", held.resource, lead=": ")
        if held.is_record:
            advice = Advice(_WHY_THERE, held.resource, held.node)
        found.append(Problem(held.text(), advice, "constraint", held.id, severe=False))
    if not board.stonith_enabled:
        found.append(report_fencing_disabled(board))
    elif board.without_watchdog and not any(is_fence_agent(resource.agent) for resource in board.resources):
        what = (
            f"no watchdog is active on {abbreviate_names(list(board.without_watchdog))}: "
            "if the node is lost, its resources cannot fail over"
        )
        found.append(Problem(what, Advice("`help Fencing` explains how to set it up"), severe=False))
    found += [*_missing_voters(board), *(describe_rolling_step(board, turn) for turn in board.rolling_steps)]
    found = explain_absences(board.membership, [*found, *board.risks], NO_QUORUM)
    found += [*describe_faults(board, notices=False), *_lease(board), *find_mixed_cluster_problems(board)]
    return sorted(found, key=lambda problem: (not problem.severe, problem.resolved))


def _is_multiply_active(view: ResourceView) -> bool:
    return view.kind == "primitive" and view.blocked and len(view.nodes) > 1


def _multiple_active_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem for each blocked resource that is active on several nodes, and for each that was."""
    blocked = {r.key: r for r in board.resources if _is_multiply_active(r)}
    for r in blocked.values():
        what = f"{r.id} is active on {abbreviate_names(list(r.nodes))} at the same time, which may corrupt its data"
        steps = "stop it manually on all but one node, {}, then run `resource cleanup {}`"
        yield Problem(what, Advice(steps, CHECK_DATA, base_name(r.id), lead=": "), "resource", r.id, r.nodes[0])
    yield from (describe_duplicate(each) for each in board.duplicates if each.resource not in blocked)


def _root_causes(board: Board) -> Iterator[Problem]:
    """Yield the root causes of most other problems: no quorum, no working DC, and pending or impossible fencing."""
    if board.stalled_since is not None:
        what = "the membership is re-forming or a node is paused: the states shown may be out of date"
        yield Problem(what, _STALLED_RING_ADVICE, since=board.stalled_since)
    if not board.have_quorum:
        yield replace(_without_quorum(board), down=_is_stopped_for_quorum(board) and bool(find_inactive(board)))
    if not board.dc:
        yield Problem("no DC elected: no actions are being scheduled", RING, state=NO_DC)
    for since in (
        since for node, daemon, since in board.unresponsive_daemons if (node, daemon) == (board.dc, CONTROLLER)
    ):
        what = f"the DC {board.dc} is not responding: no resources are started or recovered"
        yield Problem(what, Advice(_UNRESPONSIVE_DC_ADVICE, board.dc), "node", board.dc, board.dc, since)
    yield from report_pending_fencing(board)
    yield from report_no_fence_device(board, "nothing is started or moved")


def report_no_fence_device(board: Board, meaning: str) -> Iterator[Problem]:
    """Yield a problem if fencing is enabled and resources exist, but no fence device is configured.

    `meaning` is text that is appended to the message to explain the consequence for the user.
    """
    if board.no_device and board.resources:
        what = f"fencing is enabled but no fence device is configured: {meaning}"
        yield Problem(what, Advice("`help Fencing` explains how to set it up"))


def _is_stopped_for_quorum(board: Board) -> bool:
    """Return whether the quorum problem says that everything is stopped, so that no other problem needs to."""
    is_lost = not board.have_quorum and not board.membership.is_blocked
    return is_lost and board.no_quorum == "stop" and not any(r.nodes for r in board.resources)


def _without_quorum(board: Board) -> Problem:
    meaning = {"stop": ": everything is stopped", "freeze": ": nothing is started or moved"}.get(board.no_quorum, "")
    serving = [r for r in board.resources if r.serves and r.kind == "primitive"]
    if board.no_quorum == "stop" and serving:
        meaning = ": all resources must stop"  # ordering with a lost node's resource can block a stop
        if not all(r.managed for r in serving):
            meaning = ": only unmanaged resources keep running"
    if any(wait.reason == WaitReason.DROPOUT for wait in board.waits):
        blocked = "virtual IPs are blocked, but " if board.lease is not None and board.lease.is_expired else ""
        meaning = f": {blocked}dropout-tolerance still keeps resources running"
    what = f"this partition has no quorum{meaning}{' here' * any(r.lost for r in board.resources if meaning)}"
    if board.unseen:
        here = f"{meaning} here" if meaning else ""
        what = (
            f"this partition has no quorum{here}; {abbreviate_names(board.unseen)} may be running resources: check "
            "there first"
        )
    members = (node for node in board.nodes if node.kind == "member" and node.name not in board.unseen)
    if away := next((node for node in members if node.state == "offline"), None):
        alone = "" if board.unseen else ", and `help Quorum` explains how to continue without it"
        return Problem(what, Advice("{} restores a vote", away.start_command()) + alone, state=NO_QUORUM)
    if board.unseen:
        start = Advice(", and `cluster start {}` starts that node if it is stopped", board.unseen[0])
        return Problem(what, RING + start, state=NO_QUORUM)
    return Problem(what, Advice("`corosync status quorum` shows the votes"), state=NO_QUORUM)


def _not_running_problems(board: Board) -> Iterator[Problem]:
    """Yield status problems for resources that should be running but are not.

    A resource that has a diagnosis, or is down because of a failure or a location constraint, gets its own problem. All
    the others are combined into one problem.
    """
    if board.stop_all:
        advice = Advice("`configure property stop-all-resources=false` lets resources start")
        yield Problem("stop-all-resources=true keeps all resources stopped", advice, down=True)
    waiting: list[str] = []
    confined = {one.resource: one for one in board.confined}
    diagnoses = {each.subject: each for each in board.diagnoses if each.down}
    members = {node.name for node in board.nodes if node.kind == "member" and node.state != "offline"}
    for name in find_inactive(board):
        kept, diagnosis = confined.get(name), diagnoses.get(name)
        own = [
            each
            for each in board.failures
            if base_name(each.resource) == name and (each.agent_unavailable or not each.superseded)
        ]
        if members <= {each.node for each in own}:  # only then do failed probes explain it
            own = [replace(each, agent_unavailable=False) for each in own]
        is_stopped_anyway = not board.have_quorum and board.no_quorum == "stop"
        failures = [] if is_stopped_anyway else list(group_failure_problems(replace(board, failures=(*own,)), {name}))
        if kept is not None and not kept.places and board.have_quorum:
            banned = Problem(f"{name} is not running: {kept.text()}", Advice(_WHY, name), "resource", name, down=True)
            yield _with_remedy(banned, diagnosis, is_same_cause=diagnosis is None or diagnosis.cause in kept.rules)
        elif failures:
            is_futile = diagnosis is not None and not diagnosis.remedy.is_any("resource cleanup")
            for failed in failures:
                down = replace(failed, what=f"{name} is not running: {failed.what}", severe=True, down=True)
                yield _with_remedy(down, diagnosis if is_futile else None, is_same_cause=False)
        elif diagnosis is not None:
            yield diagnosis
        else:
            waiting.append(name)
    if waiting and not _is_stopped_for_quorum(board):
        names = abbreviate_names(waiting, _NAMES)
        what = f"{names} is not running" if len(waiting) == 1 else f"{len(waiting)} resources are not running: {names}"
        if len(waiting) > 1 and not any(r.nodes for r in board.resources):
            here = "" if board.have_quorum else " here"  # another partition may be running them
            what = f"nothing is running{here}, but {len(waiting)} resources should be: {names}"
        is_explained = not board.have_quorum and board.no_quorum in ("stop", "freeze")
        what, why = (f"{what} (no quorum)", "`why {}` shows details") if is_explained else (what, _WHY)
        yield Problem(what, Advice(why, waiting[0]), "resource", waiting[0], down=True)
    for r in board.resources:
        if r.lacks_promoted and not r.next_action:
            where = "on any node" if board.have_quorum else "on any reachable node"
            what = f"{r.id} is not promoted {where}"
            yield diagnoses.get(r.id) or Problem(what, Advice(_WHY, r.id), "resource", r.id, down=True)


def _with_remedy(problem: Problem, diagnosis: Problem | None, *, is_same_cause: bool) -> Problem:
    """Return a problem with the tried remedy of a diagnosis, and with the cause that this remedy removes."""
    if diagnosis is None:
        return problem
    is_stated = is_same_cause or diagnosis.remedy.is_any("why", "history")
    cause = "" if is_stated else f"; also, {diagnosis.what.partition(': ')[2]}"
    return replace(problem, what=problem.what + cause, advice=diagnosis.advice)


def _unresponsive_daemon_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem for each unresponsive daemon. If it is the executor, the node's resource states may be stale."""
    for node, daemon, since in board.unresponsive_daemons:
        if (node, daemon) == (board.dc, CONTROLLER):
            continue  # already reported as a root cause
        unseen = ": nothing is started, stopped or monitored there" if daemon == EXECUTOR else ""
        what = f"{daemon} is not responding on {node}{unseen}"
        yield Problem(what, Advice(_HANGS, Remedy("node fence", node)), "node", node, node, since)


def find_inactive(board: Board) -> list[str]:
    """Return the ids of the resources to report as "not running".

    If a whole group or clone is inactive, only its id is returned and not those of its members. Resources are skipped
    if they are about to start or another problem already covers them.
    """
    told = _find_unreachable_remotes(board) | devices_reported_with_nodes(board)
    down = board.find_outermost(lambda each: each.inactive and not (each.nodes or each.next_action or each.unseen))
    return list(dict.fromkeys(r.id for r in down if r.id not in told and not (r.failed or r.blocked)))


def _find_unreachable_remotes(board: Board) -> set[str]:
    """Return the names of offline or unclean remote nodes, which are also the ids of their connection resources."""
    return {node.name for node in board.nodes if node.kind == "remote" and node.state in ("offline", "UNCLEAN")}


def _offline_problem(board: Board, node: NodeView) -> Problem:
    name = node.name
    if name in board.unable_to_join:
        return _cannot_join_problem(name)
    if node.connecting:
        what = f"{name} is offline: {node.connecting} is trying to connect to it"
        return Problem(what, Advice("(`why {}` shows details)", name, lead=" "), "node", name, name, node.since)
    left = [r.id for r in board.resources if r.kind == "primitive" and r.lost and name in r.nodes]
    what = f"{name} is offline" + (f", and the state of {abbreviate_names(left)} is unknown" if left else "")
    advice, since = Advice("{} brings it back", node.start_command(), lead=": "), 0
    for event in (each for each in board.fenced if each.target == name):
        what, since = f"{event.reason}; " * bool(event.reason) + f"{name} {event.done} and is offline", event.when
        advice = Advice("`why {}` shows details, and {}", name, advice)
    if not node.can_start:
        advice = Advice(_RECONNECT_ADVICE, node.start_command())
    return Problem(what, advice, "node", name, name, since)


def _missing_voters(board: Board) -> Iterator[Problem]:
    """Yield a problem for each quorum-only node (voter) that is offline.

    If other nodes have not joined either, the advice is to start those first. The voter could otherwise give this
    partition quorum, and the missing nodes would be fenced.
    """
    what, effect = "its vote will be missing if another node is lost", "brings it back"
    if board.unseen:
        what, effect = "starting it would cause the nodes that have not joined to be fenced", "starts the others first"
    for name in (name for name, here in board.voters if not here):
        advice = Advice("`cluster start {}` {}", "--all" if board.unseen else name, effect, lead=": ")
        off = Problem(f"voter {name} is offline, and {what}", advice, "node", name, name)
        yield _cannot_join_problem(name) if name in board.unable_to_join else off


def _cannot_join_problem(name: str) -> Problem:
    return Problem(CANNOT_JOIN.format(name), Advice("`corosync status` shows which link is down"), "node", name, name)


def _unhealthy_problem(node: NodeView) -> Problem:
    what = f"{node.name} is unhealthy and unavailable for failover ({node.health_issues})"
    advice = Advice(CLEANUP, node.health_remedy or Remedy("why", node.name))
    return Problem(what, advice, "node", node.name, node.name, severe=False)


def _incomplete_membership_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem for each node whose join or removal was interrupted."""
    members = [node for node in board.nodes if node.kind == "member"]
    if board.node_lists is None or not board.dc:
        return
    for name in board.node_lists.find_incomplete_joins(node.name for node in members):
        what = (
            f"{name} has not joined, but corosync.conf counts its vote: the next node failure may cause loss of quorum"
        )
        remove = Remedy("cluster remove", name)
        advice = Advice("`cluster join -c {}` on {} completes the join, or {} removes it", board.dc, name, remove)
        yield Problem(what, advice, "node", name, name, severe=False)
    for name in board.node_lists.find_incomplete_removals(node.name for node in members if node.state == "offline"):
        what = f"{name} was removed from corosync.conf but is still in the CIB"
        yield Problem(what, Advice("`cluster remove {}` finishes its removal", name), "node", name, name, severe=False)


def _failed_resource_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem for each blocked or currently failed resource."""
    broken: dict[tuple[bool, str], list[str]] = {}
    away = _find_unreachable_remotes(board) | devices_reported_with_nodes(board)
    for r in board.resources:
        if r.id in away and not r.blocked:
            continue  # reported with the node
        if r.kind == "primitive" and (r.failed or r.blocked) and not _is_multiply_active(r):
            broken.setdefault((r.blocked, r.id), []).extend(r.nodes)
    for (blocked, name), nodes in sorted(broken.items(), key=lambda item: not item[0][0]):
        failures = [f for f in board.failures if base_name(f.resource) == base_name(name)]
        failure = next((f for f in failures if f.node in nodes), failures[0] if failures else None)
        why, since, last = "", 0, 0
        if failure is not None:
            said = f", {failure.reason}" if failure.reason else ""
            why = f" ({failure.operation}{describe_frequency([failure])}: {failure.result}{said})"
            since, last = failure_times([failure])
        where = f" on {' '.join(sorted(nodes))}" if nodes else ""
        what = f"resource {name} {'is blocked' if blocked else 'failed'}{where}{why}"
        advice = advise_on_failure(base_name(name), failure)
        yield Problem(what, advice, "resource", name, nodes[0] if nodes else "", since, last=last)


def _past_failure_problems(board: Board) -> Iterator[Problem]:
    """Yield problems for failures that the cluster has recovered from but that have not been cleaned up."""
    told = {base_name(r.id) for r in board.resources if r.failed or r.blocked}
    told |= {base_name(name) for name in find_inactive(board)} | devices_reported_with_nodes(board)
    names = {base_name(f.resource) for f in board.failures} - told
    again = {name: _describe_recovery(board, name) for name in names}
    # If the resource is running again, its parameters need no correction.
    failures = (replace(f, parameter="") if again.get(base_name(f.resource)) else f for f in board.failures)
    for problem in group_failure_problems(replace(board, failures=tuple(failures)), names):
        is_over = all(f.superseded for f in board.failures if base_name(f.resource) == problem.subject)
        yield replace(problem, what=problem.what + again[problem.subject], resolved=is_over)


def _describe_recovery(board: Board, name: str) -> str:
    """Return a clause stating that a failed resource is running again, or where it now runs; otherwise ""."""
    failed = {f.node for f in board.failures if base_name(f.resource) == name and not f.agent_unavailable}
    up = [
        r for r in board.resources if r.kind == "primitive" and r.serves and not r.unwatched and base_name(r.id) == name
    ]
    places = list(dict.fromkeys(node for r in up for node in r.nodes))
    if failed <= {*places}:
        return "; it is running again"
    return f"; it runs on {places[0]}" if len(places) == 1 else ""


def _lease(board: Board) -> Iterator[Problem]:
    """Yield a problem if the queried node's virtual IPs are blocked or it lacks its configured fencing lease."""
    lease = board.lease
    if lease is None:
        return
    if lease.is_expired:
        yield Problem(lease.text(), RING)
    elif advice := lease.advise():
        yield Problem(lease.text(), advice, severe=lease.state == "muted")
    else:
        yield Problem(lease.text(), Advice("`configure property fencing-lease=no` disables leases"), severe=False)


# Problems reported during and after a rolling migration or upgrade.


def describe_rolling_step(board: Board, turn: RollingMarker) -> Problem:
    """Return a status problem that reports an unfinished rolling migration or upgrade.

    It explains why a node is in standby or why resources are unmanaged. The problem is marked as severe only if the
    node that coordinates the procedure has been lost. That node does not count as lost while it is itself being
    migrated or upgraded.
    """
    work = "an upgrade" if turn.is_upgrade else "a migration"
    there = f" on {turn.by}" if turn.is_upgrade and turn.by else ""  # only that host knows what to install or run
    advice = Advice("{}{} resumes the procedure", Remedy(turn.command), there)
    lost = any(node.name == turn.by and node.state in ("offline", "UNCLEAN") for node in board.nodes)
    if turn.node and turn.node != turn.by and lost:
        what = f"{turn.node} is left in standby: {turn.by} was lost while running {work}"
        return Problem(what, advice, "node", turn.node, turn.node)
    what = f"{work} of {turn.node} is in progress" if turn.node else f"resources are unmanaged during {work}"
    begun = f", started on {turn.by}" if turn.by else ""
    return Problem(what + begun, advice + " if it was interrupted", severe=False)


def find_mixed_cluster_problems(board: Board) -> Iterator[Problem]:
    """Yield minor status problems about a cluster whose migration or upgrade is not complete.

    One reports that the CRM feature set is pinned so that nodes with an older release can rejoin. The other reports
    that the DC runs Pacemaker rather than hashell.
    """
    if board.pinned_feature_set:
        what = f"the feature set is held at {board.pinned_feature_set} so that nodes with an older release can rejoin"
        advice = Advice("`cluster migrate --finish` raises the feature set, which locks such nodes out")
        yield Problem(what, advice, severe=False)
    if board.foreign_dc:
        advice = Advice("`configure property dc-preference=hashell` makes the next election choose a hashell node")
        what = f"the DC {board.dc} runs Pacemaker, so hashell does not schedule the resources"
        yield Problem(what, advice, severe=False)
