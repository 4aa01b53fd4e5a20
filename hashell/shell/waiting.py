"""Waiting for the cluster, and telling the user for what and how long."""

from __future__ import annotations

import time
from contextlib import suppress

from hashell.client.diagnostics import Warned, failed
from hashell.lightclass import replace
from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError
from hashell.model.ids import base_name
from hashell.shell.session import Session
from hashell.status.board.problems import problems_of
from hashell.status.board.views import Board
from hashell.status.fencingreasons import FencingReasons, lost

DEFAULT_SECONDS = 300.0
_POLL_SECONDS = 0.2
#: States of the DC in words.
_STATES = {
    "S_POLICY_ENGINE": "the DC is deciding what to do",
    "S_TRANSITION_ENGINE": "actions are being carried out",
    "S_ELECTION": "a DC is being elected",
    "S_INTEGRATION": "nodes are joining",
    "S_FINALIZE_JOIN": "nodes are joining",
    "S_RELEASE_DC": "the DC is handing over",
    "S_STARTING": "the cluster is starting",
    "S_PENDING": "nodes are joining",
    "no DC": "the nodes choose the DC, the one that decides for all",
}


def wait_for_transition(session: Session, since: float, seconds: float = DEFAULT_SECONDS) -> ExitCode:
    """Wait until the DC has nothing left to do. With a CIB file there is nothing to wait for.

    since: when the change was begun, in epoch seconds: a cluster may answer it before the waiting begins.
    Raises HashellError when something has failed meanwhile and is down: whoever waits wants to know that it runs.
    """
    if session.is_file:
        return ExitCode.OK
    before = _board(session)
    session.note(f"waiting for the cluster to settle, at most {seconds:.0f} s")
    seen: list[str] = []

    def on_wait(state: str) -> None:
        words = _STATES.get(state, state)
        if seen[-1:] != [words]:
            seen.append(words)
            session.note(f"  {words}")

    if session.run(session.cluster().wait_idle(seconds, on_wait)):
        session.note("the cluster has settled")
        after = _board(session)
        if before is not None and after is not None:
            before = _as_it_was(session, before, since)
            _refuse_losses(session, before, after)
            _refuse_new_failures(before, after)
        return ExitCode.OK
    session.tell(Warned(message=f"the cluster was still busy after {seconds:.0f} s", hint="`status` shows with what"))
    return ExitCode.TIMEOUT


def _board(session: Session) -> Board | None:
    """None while nobody can tell."""
    with suppress(HashellError):
        return session.board()
    return None


def _as_it_was(session: Session, board: Board, since: float) -> Board:
    """Without what has failed since then, and without the fencing that has followed."""
    struck = {
        (node, base_name(name)) for (node, name), (when, _) in session.cluster().failures.items() if when >= since
    }
    nodes = {node for node, _ in struck}
    fencing = [
        one for one in board.fencing if one.target not in nodes or (one.state != "pending" and one.moment < since)
    ]
    failures = [one for one in board.failures if (one.node, base_name(one.resource)) not in struck]
    return replace(board, fencing=tuple(fencing), failures=tuple(failures))


def _refuse_losses(session: Session, before: Board, after: Board) -> None:
    """What was stopped is down when its node was fenced for it, too.

    Where nothing had failed before, the fencing has other causes, such as a node that does not come.
    """
    known = {(event.target, event.state, event.when) for event in before.fencing}
    new = [event for event in after.fencing if (event.target, event.state, event.when) not in known]
    told = session.run(FencingReasons(session.cluster()).told(new)) if new else ()
    blamed = [event for event in told if event.reason]
    if found := lost("the cluster has settled", blamed):
        raise HashellError(*found)


def _refuse_new_failures(before: Board, after: Board) -> None:
    if not {*after.failures} - {*before.failures}:
        return  # what is down for want of a node, or on purpose, is as it was asked for
    known = {problem.what for problem in problems_of(before)}
    new = [problem for problem in problems_of(after) if problem.down and problem.what not in known]
    if new:
        raise HashellError(*(one for each in new for one in failed(each.what, f"`{each.remedy}`").diagnostics))


def wait_for_startup(session: Session, seconds: float) -> ExitCode:
    """Wait until the cluster answers, then until it has nothing left to do. Raises HashellError."""
    began, deadline = time.time(), time.monotonic() + seconds
    while True:
        try:
            session.cluster()
        except HashellError as error:
            if error.exit_code != ExitCode.DISCONNECT or time.monotonic() > deadline:
                raise
            time.sleep(_POLL_SECONDS)
        else:
            return wait_for_transition(session, began, max(1.0, deadline - time.monotonic()))
