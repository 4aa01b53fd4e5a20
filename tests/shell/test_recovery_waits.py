"""What `cluster wait_for_startup` and `cluster crash_test` wait for and report."""

from __future__ import annotations

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.exit_codes import ExitCode
from hashell.operations.wait import wait_for_transition
from hashell.shell.commands.cluster import lifecycle
from hashell.shell.commands.cluster.crash_testing import _check_recovery
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from tests.stack.pengine.cibs import NOW
from tests.status.pending_node import build_cib

REASON = "n3 is pending: it is a member, but its controller has not joined"


def board_with(state: str) -> Board:
    """Return the status of a cluster whose third node is in `state`."""
    board = build_board(build_cib(), now=NOW)
    return replace(board, dc="n1", nodes=(*board.nodes[:2], replace(board.nodes[2], state=state)))


def build_session(*polls: tuple[bool, Board]) -> Mock:
    """Return a session in which each poll of the DC yields whether it is idle, and the status from then on."""
    session, remaining = (
        Mock(is_file=False, on_operations=None, run=asyncio.run, cib=lambda: Cib(build_cib())),
        iter(polls),
    )
    session.board.return_value = polls[0][1]

    def poll(*_arguments: object) -> bool:
        is_idle, session.board.return_value = next(remaining)
        return is_idle

    session.cluster().wait_idle = AsyncMock(side_effect=poll)
    return session


def test_startup_lasts_until_a_pending_node_has_joined() -> None:
    session = build_session(*((True, board_with(state)) for state in ("pending", "pending", "online")))
    assert lifecycle.wait(session, []) == ExitCode.OK
    _, reason, erased = (call.args[0] for call in session.show_progress.call_args_list)
    assert REASON in reason and not erased
    session.note.assert_called_once_with("the cluster has settled")


@pytest.mark.parametrize(("state", "message"), [("pending", "n3 did not join"), ("online", "still busy")])
def test_a_startup_timeout_names_the_current_cause(state: str, message: str) -> None:
    session = build_session((True, board_with("pending")), (False, board_with(state)))
    assert lifecycle.wait(session, []) == ExitCode.TIMEOUT
    assert message in session.tell.call_args.args[0].text()


@pytest.mark.parametrize(
    ("state", "is_quorate", "reason"), [("pending", True, REASON), ("offline", False, "this partition has no quorum")]
)
def test_a_blocked_cluster_is_not_called_settled(state: str, is_quorate: bool, reason: str) -> None:
    session = build_session((True, replace(board_with(state), have_quorum=is_quorate)))
    assert wait_for_transition(session, None) == ExitCode.OK
    assert session.note.call_args.args[0].startswith(f"the cluster is idle, but {reason}")


@pytest.mark.parametrize(
    ("before", "after", "is_idle", "message", "has_recovered"),
    [
        ("online", "online", True, "all nodes online", True),
        ("online", "online", False, "waiting for a DC", False),
        ("online", "pending", True, REASON, False),
        ("pending", "pending", True, REASON, True),
        ("standby", "standby", True, "n3 standby", True),
        ("standby", "offline", True, "n3 offline", False),
        ("UNCLEAN", "UNCLEAN", True, "n3 UNCLEAN", False),
    ],
)
def test_recovery_needs_the_earlier_state_and_an_idle_dc(
    before: str, after: str, is_idle: bool, message: str, has_recovered: bool
) -> None:
    text, result = _check_recovery(build_session((is_idle, board_with(after))), board_with(before))
    assert message in text and result == has_recovered
