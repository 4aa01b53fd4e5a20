"""The causes and remedies that `status` shows for an unclean node."""

from __future__ import annotations

import pytest

from hashell.client.fencing.gaps import FencingGap
from hashell.client.fencing.history import FencingEvent
from hashell.model.wait_reasons import Expiry, Wait, WaitReason
from hashell.status.dashboard.board import Board, NodeView
from hashell.status.dashboard.fencing_problems import report_pending_fencing
from hashell.status.dashboard.notices import notices_of
from hashell.status.membership.absent_nodes import Absence, Membership

NODES = (NodeView("a", "1", "online"), NodeView("b", "2", "UNCLEAN"))
FAILED = (FencingEvent("b", "reboot", "failed", "a", "a", "hashell.1", 100),)
HOLD = Wait(WaitReason.FENCING_HOLD, Expiry.FENCE, 2, 4, ("b",))
ALONE = Membership((Absence("b"),), waits_for_all=True)


def describe(**state: object) -> str:
    (problem,) = report_pending_fencing(Board(dc="a", nodes=NODES, **state))
    return problem.text


def test_the_remedy_for_postponed_fencing_is_to_fence_unless_that_has_failed() -> None:
    waits = (Wait(WaitReason.REBOOT, Expiry.FENCE, 2, 10, ("b",)),)
    text = describe(have_quorum=True, waits=waits)
    assert "10 s" in text and "`node fence b`" in text and "clearstate" not in text
    assert "clearstate" in describe(have_quorum=True, waits=waits, fencing=FAILED)


@pytest.mark.parametrize("fencing", [(), FAILED], ids=["first loss", "failed fencing in an earlier loss"])
def test_held_fencing_is_one_problem_with_its_deadline(fencing: tuple[FencingEvent, ...]) -> None:
    board = Board(dc="a", nodes=NODES, have_quorum=True, waits=(HOLD,), fencing=fencing)
    (problem,) = report_pending_fencing(board)
    assert problem.remedy == "node fence b" and "4 s" in problem.text and "clearstate" not in problem.text
    assert not [notice for notice in notices_of(board) if notice.node == "b"]


def test_hold_promises_no_fencing_of_a_node_without_a_device() -> None:
    board = Board(dc="a", nodes=NODES, have_quorum=True, waits=(HOLD,), unfenced=(("b", FencingGap("power")),))
    assert [problem.remedy for problem in report_pending_fencing(board)] == ["resource start power"]
    assert [notice for notice in notices_of(board) if notice.node == "b"]


def test_missing_quorum_and_a_disabled_device_are_separate_causes() -> None:
    text = describe(have_quorum=False, membership=ALONE, unfenced=(("b", FencingGap("power")),))
    assert "without quorum; in addition, its fence device power is stopped; `resource start power` re-enables" in text


@pytest.mark.parametrize(
    ("membership", "fencing", "is_suggested"),
    [
        (ALONE, FAILED, True),
        (ALONE, (), False),
        (Membership((Absence("b"),)), FAILED, False),
        (Membership((Absence("b", "blocked"),), waits_for_all=True), FAILED, False),
    ],
    ids=["fencing failed", "fencing untried", "too few votes", "peer is running"],
)
def test_confirm_down_is_the_last_resort(
    membership: Membership, fencing: tuple[FencingEvent, ...], is_suggested: bool
) -> None:
    assert ("--confirm-down" in describe(have_quorum=False, membership=membership, fencing=fencing)) == is_suggested


def test_a_retry_is_promised_only_if_the_dc_publishes_one() -> None:
    state = {"have_quorum": True, "fencing": FAILED}
    waits = (Wait(WaitReason.FENCING_RETRY, Expiry.RETRY, 1, 59, ("b",), "fencing"),)
    assert "retry" in describe(**state, waits=waits) and "retry" not in describe(**state)
    (notice,) = [each for each in notices_of(Board(dc="a", nodes=NODES, waits=waits, **state)) if each.node == "b"]
    assert "59 s" in notice.text
