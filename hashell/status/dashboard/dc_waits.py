"""Status messages about conditions that the DC is waiting for before it can proceed."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from hashell.model.hints import Advice
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem, abbreviate_names
from hashell.status.dc_waits import describe_delay, describe_wait, is_noticeable, is_overdue

PENDING = "pending"


def wait_problems(waits: Iterable[Wait]) -> list[Problem]:
    """Return a problem for each condition that the DC has been waiting for longer than expected."""
    return [_to_problem(wait) for wait in waits if is_overdue(wait)]


def wait_notices(waits: Iterable[Wait]) -> list[Problem]:
    """Return a notice for each condition that is noticeably delaying the DC's work but is not yet overdue."""
    delaying = (wait for wait in waits if wait.blocks_all or wait.reason not in (WaitReason.ACTION, WaitReason.FENCING))
    return [_to_problem(wait) for wait in delaying if is_noticeable(wait) and not is_overdue(wait)]


def report_missing_controllers(board: Board, *, overdue: bool) -> Iterator[Problem]:
    """Yield a message for each pending node whose controller is overdue, or else may still be starting.

    A node is omitted if the DC's wait for it, or its rejoining after isolation, is already reported.
    """
    waits = [wait for wait in board.waits if wait.reason == WaitReason.PENDING_NODE]
    reported = {each.node for each in (*wait_problems(waits), *wait_notices(waits))}
    for node in board.nodes if board.dc else ():
        name, missing = node.name, node.missing_controller
        if missing is None or missing.is_overdue != overdue or node.stops_before_join or name in reported:
            continue
        what = f"{missing.text}, which can block starts and promotions ({missing.deadline})"
        repair = missing.repair or f"restart the cluster services on {name}"
        advice = Advice("if this lasts, {} (`why {}` shows details)", repair, name)
        if missing.remedy:
            advice = Advice("if this lasts, {} or fence it with {}", repair, missing.remedy)
        yield Problem(what, advice, "node", name, name, state=PENDING)


def _to_problem(wait: Wait) -> Problem:
    text = describe_wait(wait)
    if wait.resources:
        text = f"{describe_delay(abbreviate_names(wait.resources), [wait])}: {text}"
    elif wait.blocks_all:
        text = f"no new transition can start: {text}"
    if not wait.nodes:
        return Problem(text, Advice("`history log` shows the logs"))
    node = wait.nodes[0]
    if wait.reason == WaitReason.PENDING_NODE and wait.expiry == Expiry.ALERT:
        automatic = "with fencing enabled, node-pending-timeout does that automatically"
        advice = Advice("repair its controller or fence it with `node fence {}` ({})", node, automatic)
        return Problem(text, advice, "node", node, node)
    if wait.reason == WaitReason.REFUSAL and is_overdue(wait):
        advice = Advice("restart its controller or fence it with `node fence {}`", node)
        return Problem(text, advice, "node", node, node)
    return Problem(text, Advice("`why {}` shows details", node), "node", node, node)
