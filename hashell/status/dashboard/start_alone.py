"""Status messages on whether this node of a two-node cluster starts without its peer."""

from __future__ import annotations

from collections.abc import Iterator

from hashell.model.hints import Advice
from hashell.model.quorum.survivor_record import Mode
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.problem import Problem

# Identifies the notice while its text counts down, so that it is announced only once.
_STARTING_ALONE = "starting-alone"


def list_start_alone_problems(board: Board) -> Iterator[Problem]:
    """Yield a problem if the survivor record keeps the peer out, or if a waiting node needs an operator."""
    if (view := board.start_alone) is None:
        return
    if view.state.blocks_peer:
        cause = view.state.error or "the disk does not respond"
        what = f"{view.peer} cannot join until {view.node} has removed its survivor record: {cause}"
        advice = Advice("repair the disk of {}, then check with `status`", view.node)
        yield Problem(what, advice, "node", view.node, view.node)
    if view.is_waiting and not view.may_start and view.policy.mode is not Mode.NEVER:
        advice = Advice("start {}, or if it is lost for good, check the data and run `cluster unblock`", view.peer)
        yield Problem(view.describe(), advice)


def list_start_alone_notices(board: Board) -> Iterator[Problem]:
    """Yield the start-alone decision, unless it is a problem. Under `never`, only a waiting node reports it."""
    if (view := board.start_alone) is None:
        return
    is_enabled = view.policy.mode is not Mode.NEVER
    if view.is_waiting and view.may_start:
        advice = Advice("see `help Quorum`")
        if view.remaining <= 0:
            steps = "if the fence device is dead too, make sure that {} is off and run `cluster unblock --confirm-down`"
            advice = Advice(steps + ", and for a long repair also `cluster remove -F {}`", view.peer, view.peer)
        yield Problem(view.describe(), advice, state=_STARTING_ALONE, has_countdown=True)
    elif view.is_waiting != is_enabled:
        yield Problem(view.describe(), Advice("see `help Quorum`"))
