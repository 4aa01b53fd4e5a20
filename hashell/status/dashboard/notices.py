"""Notices: conditions worth knowing that, unlike problems, need no immediate action.

A notice explains why a resource is deliberately stopped, unmonitored or without a failover target, or points out
configuration that may cause a failure later.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from hashell.lightclass import replace
from hashell.model.hints import Advice, Remedy
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.dc_waits import report_missing_controllers, wait_notices
from hashell.status.dashboard.faults import describe_faults
from hashell.status.dashboard.fencing_problems import find_postponements
from hashell.status.dashboard.problem import Problem, abbreviate_names
from hashell.status.dashboard.problem_detection import MAINTENANCE, STANDBY, report_no_fence_device
from hashell.status.dashboard.start_alone import list_start_alone_notices

# Above this number, stopped resources are combined into one notice.
_MAX_STOPPED_NOTICES = 4
# Above this number, configuration warnings are combined into one notice.
_WARNINGS = 2
# A stop within this many seconds of a configuration change is attributed to that change.
_ATTRIBUTION_SECONDS = 3
_DEMOTED = ("demoted", "promote", "allows promotion again")


def notices_of(board: Board) -> list[Problem]:
    """Return informational notices about the cluster status, those about stopped resources first."""
    if board.partial:
        return []
    in_problems = find_postponements(board).values()
    found = [
        *wait_notices(wait for wait in board.waits if wait not in in_problems),
        *report_missing_controllers(board, overdue=False),
        *list_start_alone_notices(board),
        *_tickets(board),
        *_stopped_notices(board),
        *_maintenance(board),
        *_move_notices(board),
        *_unmonitored_notices(board),
        *_restart_notices(board),
        *_confinement_notices(board),
        *describe_faults(board, notices=True),
    ]
    found += [*_standby(board), *_rejoin_notices(board), *_fencing_notices(board)]
    if board.config_only:
        found = list(report_no_fence_device(board, "nothing would be started"))
    found += _configuration_notices(board)
    return attribute_to_author([replace(notice, severe=False, notice=True) for notice in found], board)


def _restart_notices(board: Board) -> Iterator[Problem]:
    """Yield a notice for each clone whose servers have settings that wait for a restart."""
    pending = [each for each in board.replicas if each.pending]
    for clone in (view for view in board.resources if pending and view.kind == "promotable"):
        if own := [each for each in pending if each.resource in board.parts(clone)]:
            names = abbreviate_names(sorted({name for each in own for name in each.pending}), separator=", ")
            what = f"{clone.id} needs a restart on {' '.join(each.node for each in own)} to apply {names}"
            advice = Advice("`resource restart {} --rolling` restarts one server at a time", clone.id)
            yield Problem(what, advice, "resource", clone.id)


def attribute_to_author(notices: Sequence[Problem], board: Board) -> list[Problem]:
    """Return the status notices, naming the user whose configuration change probably caused each one.

    Only notices that began just after the last change get an author.
    """
    changed = board.changed_at
    return [
        replace(one, by=board.changed_by)
        if not one.by and changed and 0 <= one.since - changed <= _ATTRIBUTION_SECONDS
        else one
        for one in notices
    ]


def list_findings(problems: Iterable[Problem], notices: Iterable[Problem]) -> list[Problem]:
    """Return all problems and then all notices, each by urgency, so that a shortened list loses notices first."""
    return sorted(merge_by_urgency(problems, notices), key=lambda each: each.notice)


def merge_by_urgency(problems: Iterable[Problem], notices: Iterable[Problem]) -> list[Problem]:
    """Combine the problems and informational notices of the cluster status into one list, most urgent first.

    A notice that a resource is down on purpose comes before minor problems, such as an already recovered failure.
    """
    return sorted(
        [*problems, *notices], key=lambda each: (not each.severe and not (each.notice and each.down), each.notice)
    )


def format_problem_count(problems: int, notices: int) -> str:
    """Format the counts as `2 problems, 1 notice`, or `no problems` if both are zero."""
    parts = [
        f"{count} {word}{'s' * (count != 1)}" for count, word in ((problems, "problem"), (notices, "notice")) if count
    ]
    return ", ".join(parts) or "no problems"


def _tickets(board: Board) -> Iterator[Problem]:
    waiting: dict[str, list[str]] = {}
    for view in board.find_outermost(lambda each: bool(each.ticket) and not each.nodes and not each.disabled_by):
        waiting.setdefault(view.ticket, []).append(view.id)
    for ticket, names in waiting.items():
        rests = ticket in board.standby_tickets
        what = (
            f"ticket {ticket} {'is in standby' if rests else 'is not granted to this site'}: "
            f"{_describe_waiting(names)} for it"
        )
        remedy = Remedy(f"site ticket {'activate' if rests else 'grant'}", ticket)
        yield Problem(what, Advice("{} lets this site use the ticket", remedy), "resource", names[0], down=True)


def _stopped_notices(board: Board) -> Iterator[Problem]:
    """Yield a notice for each resource that is stopped or demoted on purpose, with the resources that wait for it."""
    # A connection resource is reported with the node that it is named after.
    told = {gap.device for _, gap in board.unfenced if not gap.barred} | {node.name for node in board.nodes}
    demoted = [view.id for view in board.resources if view.demoted and view.nodes]
    waiting: dict[str, list[str]] = {name: [] for name in demoted}
    for view in board.find_outermost(lambda each: bool(each.disabled_by) and not each.nodes):
        waiting.setdefault(view.disabled_by, []).extend([view.id] if view.id != view.disabled_by else [])
    plain = [name for name, others in waiting.items() if not others and name not in told and name not in demoted]
    ends = {view.id: view.disabled_at for view in board.resources}
    for name, others in waiting.items():
        if others or name in demoted or (name in plain and len(plain) <= _MAX_STOPPED_NOTICES):
            state, verb, effect = _DEMOTED if name in demoted else ("stopped", "start", "starts it")
            what = f"{name} is {state} on purpose" + (f", and {_describe_waiting(others)} for it" if others else "")
            advice = Advice("`resource {} {}` {}", verb, name, effect)
            notice = Problem(what, advice, "resource", name, since=ends.get(name, 0))
            yield replace(notice, down=True, strands=bool(others))
    if len(plain) > _MAX_STOPPED_NOTICES:
        advice = Advice("`resource start {}` starts the first resource listed", plain[0])
        yield Problem(f"stopped on purpose: {abbreviate_names(plain)}", advice, "resource", plain[0], down=True)


def _maintenance(board: Board) -> Iterator[Problem]:
    if board.maintenance:
        if not board.rolling_steps:  # otherwise the migration or upgrade is reported instead
            what = "the cluster is in maintenance: nothing is monitored, so the status may be out of date"
            yield Problem(what, Advice("`maintenance off` ends maintenance"), state=MAINTENANCE)
        return
    resting = {node.name: node for node in board.nodes if node.state == "maintenance" or node.maintenance}
    for name, node in resting.items():
        cause = f" with {node.maintenance_host}, which runs its connection" if node.maintenance_host else ""
        what = f"{name} is in maintenance{cause}: its resources are not monitored"
        advice = Advice("`node ready {}` ends maintenance", node.maintenance_owner)
        yield Problem(what, advice, "node", name, name, state=MAINTENANCE)
    for view in board.find_outermost(lambda each: not each.managed and not each.blocked and not each.orphan):
        if view.maintenance and view.nodes and not set(view.nodes) <= set(resting):
            what = f"{view.id} is in maintenance and not monitored"
            yield Problem(what, Advice("`resource maintenance {} off` ends maintenance", view.id), "resource", view.id)
        elif not view.maintenance and not board.no_device:  # without a fence device, all resources are unmanaged
            what = f"{view.id} is unmanaged: it is not restarted if it fails"
            yield Problem(what, Advice("`resource manage {}` makes it managed again", view.id), "resource", view.id)


def _move_notices(board: Board) -> Iterator[Problem]:
    """Yield a status notice for each user-requested resource move that is still in progress.

    The constraint that it names may be temporary, because the requesting client can remove it afterwards.
    """
    for held in filter(board.is_moving, board.move_constraints):
        what = f"{held.resource} is moving to {held.node} ({held.id})"
        advice = Advice("after `resource clear {}`, the current step finishes and it may move back", held.resource)
        yield Problem(what, advice, "constraint", held.id)


def _unmonitored_notices(board: Board) -> Iterator[Problem]:
    """Yield status notices for running resources that have no recurring monitor.

    Promoted instances get a separate notice, because that role needs its own monitor.
    """
    views = [each for each in board.resources if each.kind == "primitive" and each.unmonitored and not each.maintenance]
    lacking = {view.id: view.unmonitored for view in views if view.role != "Promoted"}
    promoted = {view.id: view.unmonitored for view in views if view.id not in lacking}
    for found, where, role in ((lacking, "", ""), (promoted, " where promoted", ":Promoted")):
        if found:
            first = next(iter(found))
            what = f"not monitored{where}, so failures go undetected: {abbreviate_names(list(found))}"
            advice = Advice("`configure monitor {} {}s` adds a monitor", first + role, found[first])
            yield Problem(what, advice, "resource", first)


def _confinement_notices(board: Board) -> Iterator[Problem]:
    up = {view.id for view in board.resources if view.nodes}
    for one in board.confined:
        if one.places and one.resource in up and not one.is_disconnected:
            what = f"{one.resource} can run only on {one.places[0]} and cannot fail over: {one.text()}"
            advice = Advice("`why {} {}` shows details", one.resource, one.nodes[0])
            yield Problem(what, advice, "resource", one.resource)


def _standby(board: Board) -> Iterator[Problem]:
    having = {turn.node for turn in board.rolling_steps}
    for node in board.nodes:
        if node.standby and node.name not in having:
            here = [] if node.lost else board.on(node.name)  # unknown for a lost node
            state = f", but still has {abbreviate_names(here)}" if here else "" if node.lost else ": it runs nothing"
            failed = board.find_standby_cause(node.name)
            after = f" after a failure of {failed}" if failed else ""
            what = f"{node.name} is in standby{after}{state}, and is unavailable for failover"
            remedy = Remedy("resource cleanup", failed) if failed else Remedy("node online", node.name)
            yield Problem(what, Advice("{} ends that", remedy), "node", node.name, node.name, state=STANDBY)


def describe_pending_node(node: str, puts_down: Sequence[str]) -> str:
    """Return a message that explains why a node has not finished joining the cluster."""
    if not puts_down:
        return f"{node} is still joining the cluster"
    return (
        f"{node} was isolated and will rejoin after stopping the resources that its expired lease blocks: "
        f"{abbreviate_names(puts_down)}"
    )


def explain_pending_nodes(board: Board) -> dict[str, str]:
    """Return, by name, why each pending node has not joined, with the fencing deadline if it runs no controller."""
    return {
        node.name: f"{missing.text} ({missing.deadline})"
        if (missing := node.missing_controller) and not node.stops_before_join
        else describe_pending_node(node.name, node.stops_before_join)
        for node in board.nodes
        if node.state == "pending"
    }


def _rejoin_notices(board: Board) -> Iterator[Problem]:
    for node in (each for each in board.nodes if each.stops_before_join):
        name, advice = node.name, Advice("`history failover {}` shows details", node.name)
        yield Problem(describe_pending_node(name, node.stops_before_join), advice, "node", name, name)


def _fencing_notices(board: Board) -> Iterator[Problem]:
    """Yield a notice for each recently fenced node that has rejoined, because the cause may recur."""
    back = {node.name for node in board.nodes if node.state != "offline"}
    for event in board.fenced:
        if event.target in back:
            node = event.target
            what = f"{event.reason}; " * bool(event.reason) + f"{node} {event.done} and has rejoined"
            by = "the cluster" if event.by_cluster or event.by_start_alone else f"a user on {event.origin}"
            yield Problem(what, Advice("`why {}` shows details", node), "node", node, node, event.when, by=by)


def _configuration_notices(board: Board) -> Iterator[Problem]:
    """Yield a status notice for each warning about the cluster configuration."""
    names = list(dict.fromkeys(name for name, _, _ in board.warnings))
    if len(board.warnings) > _WARNINGS:
        what = f"the configuration of {abbreviate_names(names)} may cause failures"
        yield Problem(what, Advice("`configure verify` shows details"))
        return
    resources = {view.id for view in board.resources}
    for name, message, hint in board.warnings:
        advice = Advice(hint)
        if not advice.remedy:
            advice += Advice("; `configure edit {}` opens it", name)
        yield Problem(f"{name}: {message}", advice, "resource" if name in resources else "constraint", name)


def _describe_waiting(names: Sequence[str]) -> str:
    return f"{abbreviate_names(names)} wait{'s' * (len(names) == 1)}"
