"""Status messages about nodes that are awaiting fencing or cannot be fenced."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.client.fencing.gaps import FENCING_GAP_EFFECT, FencingGap, group_by_gap
from hashell.lightclass import replace
from hashell.model.hints import Advice, Remedy
from hashell.model.options.self_fencing import LEFT_RUNNING
from hashell.model.query.agent import is_fence_agent
from hashell.model.values.ids import base_name
from hashell.model.wait_reasons import Wait, WaitReason
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.failure_messages import group_failure_problems
from hashell.status.dashboard.problem import Problem, abbreviate_names
from hashell.status.dc_waits import describe_fencing_retries, describe_postponement, find_postponed_fencing

_WHERE = "`resource constraints {}` shows the constraints that ban the device from the other nodes"
RING = Advice("`corosync status` shows whether the nodes reach each other")
STARTING = "no node has joined yet: the cluster is starting; with quorum, it fences nodes that do not join in time"


def report_fencing_disabled(board: Board) -> Problem:
    """Return the status warning that fencing is disabled.

    It suggests `stonith-enabled=true` only if a fence device is configured. Without a device, that setting would keep
    all resources from starting.
    """
    what = "fencing is disabled: a lost node's resources may run twice and corrupt data, or not be recovered"
    if any(is_fence_agent(resource.agent) for resource in board.resources):
        return Problem(what, Advice("`configure property stonith-enabled=true` enables fencing"), severe=False)
    return Problem(what, Advice("`help Fencing` explains how to set it up"), severe=False)


def report_unfenceable_nodes(board: Board) -> Iterator[Problem]:
    """Yield problems for healthy nodes that could not be fenced if they were lost."""
    lost = {node.name for node in board.nodes if node.state == "UNCLEAN"}
    well = {
        name: gap for name, gap in board.unfenced if name not in lost
    }  # `report_pending_fencing` reports lost nodes
    for gap, names in group_by_gap(well).items():
        device = gap.device
        if gap.cause:
            yield _describe_cause(gap, names)
        elif not device:
            what = (
                f"no fencing device covers {abbreviate_names(names)}: if the node is lost, its resources may never "
                "fail over"
            )
            yield Problem(what, Advice("`help Fencing` explains how to set up fencing"))
        elif gap.barred:
            what = f"{abbreviate_names(names)} cannot be fenced, as {gap}: {FENCING_GAP_EFFECT}"
            yield Problem(what, Advice(_WHERE, device), "resource", device)
        else:
            what = f"{gap}, and no other device can fence {abbreviate_names(names)}: {FENCING_GAP_EFFECT}"
            since = next((r.disabled_at for r in board.resources if r.id == device), 0)
            advice = Advice("`resource start {}` re-enables the device", device)
            yield Problem(what, advice, "resource", device, since=since)
    yield from report_failed_devices(board)


def _describe_cause(gap: FencingGap, nodes: list[str]) -> Problem:
    what = f"{abbreviate_names(nodes)} cannot be fenced, as {gap}: {FENCING_GAP_EFFECT}"
    return Problem(what, Advice("`help Fencing` explains how to set up fencing"))


def report_failed_devices(board: Board) -> Iterator[Problem]:
    """Yield problems for healthy nodes whose fence devices have all failed. The fencer would still try them."""
    lost = {node.name for node in board.nodes if node.state == "UNCLEAN"}
    nodes: dict[tuple[str, str], list[str]] = {}
    failures = _find_failed_devices(board)
    told = {failed for name, failed in failures.items() if name in lost}  # report each cause once
    for name, failed in failures.items():
        if failed not in told:
            nodes.setdefault(failed, []).append(name)
    for (device, why), names in nodes.items():
        what = (
            f"fencing of {abbreviate_names(names)} may fail, as {device} is not running ({why}); in that case, "
            f"{FENCING_GAP_EFFECT}"
        )
        steps = "check its address and credentials with `configure edit {}`, then retry with `resource cleanup {}`"
        yield Problem(what, Advice(steps, device, device), "resource", device)


def find_postponements(board: Board) -> dict[str, Wait]:
    """Map the unclean nodes whose fencing is merely postponed, and is expected to work, to the DC's wait."""
    unclean = {node.name for node in board.nodes if node.state == "UNCLEAN"}.difference(dict(board.unfenced))
    unclean -= {event.target for event in board.fencing if event.state == "pending"}
    last = {event.target: event.state for event in sorted(board.fencing, key=lambda event: event.moment)}
    return {
        name: wait
        for name, wait in find_postponed_fencing(board.waits).items()
        # A hold precedes the first attempt, so a failure belongs to an earlier loss.
        if name in unclean and (wait.reason == WaitReason.FENCING_HOLD or last.get(name) != "failed")
    }


def _report_postponement(board: Board, name: str, wait: Wait) -> Problem:
    what = f"{name} is UNCLEAN and may still be running resources: {describe_postponement(wait)}"
    if failed := _find_failed_devices(board).get(name):
        what += "; its fence device {} is not running ({})".format(*failed)
    what += _describe_waiting(board, name, lost=True) + _describe_recovered(board, name)
    advice = Advice("`node fence {}` ends the wait and fences it now", name)
    return Problem(what, advice, "node", name, name, has_countdown=True)


def report_pending_fencing(board: Board) -> Iterator[Problem]:
    """Yield a problem for each node that is unclean or being fenced."""
    newest_first = sorted(board.fencing, key=lambda event: event.moment, reverse=True)
    last = {event.target: event for event in reversed(newest_first)}
    pending = {event.target: event for event in reversed(board.fencing) if event.state == "pending"}
    unclean = [node.name for node in board.nodes if node.state == "UNCLEAN"]
    nobody = unclean and all(node.name in unclean for node in board.nodes if node.kind == "member")
    if nobody and board.have_quorum and not (board.dc or pending):
        yield Problem(STARTING, RING)
        faulty = {name: gap for name, gap in board.unfenced if gap.cause and name in unclean}
        yield from (_describe_cause(gap, names) for gap, names in group_by_gap(faulty).items())
        return
    lacks_quorum = not board.have_quorum and board.no_quorum != "ignore"
    postponed = find_postponements(board) if board.have_quorum else {}
    for name in dict.fromkeys((*unclean, *pending)):
        if name in postponed:
            yield _report_postponement(board, name, postponed[name])
            continue
        event, condition = pending.get(name), "if this persists, "
        gap = dict(board.unfenced).get(name)
        has_failed = name in last and last[name].state == "failed"
        if lacks_quorum:
            what = "the cluster does not fence it without quorum"
        elif event is not None:
            what = f"fencing of {name} is pending, requested by {event.client or 'unknown'}@{event.origin}"
        elif has_failed:
            what, condition = "its fencing failed", ""
        else:
            what = "it is waiting to be fenced"
        ended = next((each for each in newest_first if each.target == name and each.state != "pending"), None)
        if ended is not None and ended.state == "failed" and ended.reason:
            what += f" (last attempt: {ended.reason})"
        state = f"{name} is UNCLEAN and may still be running resources: " if name in unclean else ""
        bare = gap is not None and not gap.device
        if gap is not None and bare:
            cause = gap.cause or "no fencing device covers it"
            what, condition = f"{what}, {'as' if board.have_quorum else 'and'} {cause}", ""
        confirm = Advice("make sure that it is powered off, then run `node clearstate {}`", name)
        advice = Advice("{}{}", condition, confirm)
        if name in describe_fencing_retries(board.waits):
            advice = Advice("repair fencing and wait for the retry, or {}", confirm)
        if ended is not None and ended.reason == LEFT_RUNNING:
            advice = Advice("{} lets it rejoin, or {}", Remedy("cluster start", name), confirm)
        if name not in unclean:  # there is no unclean state to clear
            advice = Advice("its fence device may still power-cycle it: `history node {}` shows why", name)
        if not (board.have_quorum and board.dc):  # the other partition may be healthy
            advice = RING
        if board.no_device and board.have_quorum:  # even manual confirmation would not allow recovery
            what, advice = "there is no fencing device", Advice("`help Fencing` explains how to set one up")
        if gap is not None and gap.device and not gap.barred:
            what += f"; in addition, its fence device {gap}" if lacks_quorum else f", as {gap}"
            effect = "re-enables the device" if lacks_quorum else "lets fencing proceed"
            advice = Advice("`resource start {}` {}", gap.device, effect)
        elif gap is not None and gap.barred and board.have_quorum:
            what, advice = f"it cannot be fenced, as {gap}", Advice(_WHERE, gap.device)
            if name in unclean:
                advice += Advice("; or make sure that {} is powered off, then run `node clearstate {}`", name, name)
        elif failed := _find_failed_devices(board).get(name):
            device, why = failed
            what += f", and its fence device {device} is not running ({why})"
            advice = Advice("check the device's parameters with `configure edit {}`", device)
            if name in unclean:  # a power failure also takes down the node's management controller
                dead = "; if you have verified that {} itself has no power, run `node clearstate {}`"
                advice += Advice(dead, name, name)
        if board.maintenance and board.have_quorum and event is None and not bare:
            what = "it is not fenced and its resources are not recovered, as the cluster is in maintenance"
            advice = Advice("`maintenance off` ends maintenance")
        if (has_failed or gap is not None) and event is None and board.membership.can_unblock:
            advice += f"; if you have verified that {name} is powered off, run `cluster unblock --confirm-down`"
        what += _describe_waiting(board, name, lost=name in unclean) + _describe_recovered(board, name)
        yield Problem(state + what, advice, "node", name, name, event.when if event else 0)


def _find_failed_devices(board: Board) -> dict[str, tuple[str, str]]:
    """Map each node without a running fence device to a device that failed and a description of the failure."""
    found: dict[str, tuple[str, str]] = {}
    current = replace(board, failures=tuple(f for f in board.failures if not f.superseded))
    up = {r.id for r in board.resources if r.serves}
    for node, devices in board.fencers if board.have_quorum else ():
        told = {
            device: "; ".join(problem.what for problem in group_failure_problems(current, {device}))
            for device in devices
        }
        failures = [(device, how) for device, how in told.items() if how]
        if failures and not up & {*devices}:
            found[node] = failures[0]
    return found


def nodes_with_failed_devices(board: Board) -> set[str]:
    """Return the nodes whose fence devices have all failed."""
    return set(_find_failed_devices(board))


def devices_reported_with_nodes(board: Board) -> set[str]:
    """Return the ids of failed fence devices that node warnings already cover, to avoid duplicate reports."""
    return {device for device, _ in _find_failed_devices(board).values()}


def _describe_waiting(board: Board, node: str, *, lost: bool) -> str:
    """Return a message suffix that lists the resources affected by a node's pending fencing, or "".

    They are described as waiting if the node is lost, and as still running otherwise.
    """
    alone = (r.id for r in board.resources if r.kind == "primitive" and r.nodes == (node,))
    held = [name for name in alone if name == base_name(name)]  # skip clone instances: the others are already running
    if not lost:
        return f"; it still runs {abbreviate_names(held)}" if held else ""
    said = f"; waiting: {abbreviate_names(held)}" if held else ""
    promoted = [r for r in board.resources if r.role == "Promoted"]
    led = {r.id for r in promoted if node not in r.nodes}
    doubt = [r.id for r in promoted if r.id not in led]
    return said + (f"; {abbreviate_names(doubt)} may still be promoted there" if doubt else "")


def _describe_recovered(board: Board, node: str) -> str:
    """Return a message suffix that lists the node's resources that have already been recovered elsewhere."""
    places: dict[str, list[str]] = {}
    for r in board.resources:
        if r.kind == "primitive" and node in r.left:
            places.setdefault(" ".join(r.nodes), []).append(r.id)
    return "".join(f"; already recovered on {place}: {abbreviate_names(names)}" for place, names in places.items())
