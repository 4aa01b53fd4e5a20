"""A replica that would not take over is a problem, and a normal start, switchover or failover is none."""

from __future__ import annotations

import time

import pytest
from lxml import etree

from hashell.model.replica_state import Finding, Replica, State
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.replicas import SETTLING_SECONDS
from hashell.why import build_explanation
from hashell.why.promotion import add_replicas
from tests.stack.pengine.cibs import NOW
from tests.status.replicated import (
    BLOCKED,
    CONNECTING,
    COPYING,
    DISCONNECTED,
    DIVERGED,
    PAUSED,
    UNKNOWN,
    WELL,
    database,
    reports,
)


def assess(cib: etree._Element, replicas: tuple[Replica, ...] | None, now: float = NOW) -> Board:
    return build_board(cib, DaemonState(replicas=replicas), now)


def list_problems(board: Board) -> list[Problem]:
    assert not notices_of(board)
    return [each for each in problems_of(board) if each.subject == "db" and each.node]


def test_healthy_standbys_show_their_state_and_lag() -> None:
    board = assess(database(), reports())
    assert not board.replica_problems
    assert [view.flags() for view in board.resources if view.depth] == [[], *[["current (lag 0 s)"]] * 2]


@pytest.mark.parametrize("finding", [PAUSED, DISCONNECTED, UNKNOWN, Finding(State.BEHIND, "it lacks writes", 40)])
def test_unfit_standby_is_one_problem_with_its_cause(finding: Finding) -> None:
    board = assess(database(scores="1001 -1 990", listed="n1 n3", agent="pgsqlms"), reports(n2=finding))
    (problem,) = list_problems(board)
    assert problem.node == "n2" and finding.cause in problem.what and not problem.severe
    assert problem.remedy == ("resource rebuild db n2" if finding is DISCONNECTED else "why db n2")
    assert [view.nodes for view in board.resources if view.problem] == [("n2",)]


@pytest.mark.parametrize("finding", [WELL, DISCONNECTED])
def test_misnamed_standbys_need_no_rebuild_and_block_the_primary(finding: Finding) -> None:
    misnamed = finding._replace(defects=("application_name in primary_conninfo is 'n1'",))
    cib = database(scores="1001 -1000 -1000", listed="n1", agent="pgsqlms")
    problems = list_problems(assess(cib, reports(n1=BLOCKED, n2=misnamed, n3=misnamed)))
    assert {each.remedy for each in problems} == {"why db n1", "why db n2", "why db n3"}
    assert [each.node for each in problems if each.severe] == ["n1"]
    assert [each.node for each in problems if "application_name" in each.what] == ["n2", "n3"]


def test_blocked_primary_is_severe() -> None:
    (problem,) = list_problems(assess(database(), reports(n1=BLOCKED)))
    assert problem.node == "n1" and problem.severe


def test_each_defect_is_a_problem() -> None:
    problems = list_problems(assess(database(), reports(n3=WELL._replace(defects=("fsync is off", "it is small")))))
    assert [(each.node, each.what.partition(": ")[2]) for each in problems] == [
        ("n3", "fsync is off"),
        ("n3", "it is small"),
    ]


@pytest.mark.parametrize(
    ("setup", "replicas"),
    [
        ({"listed": "n1 n3"}, reports()),
        ({"listed": "n1 n3", "asking": ""}, None),
        ({"scores": "1001 -1000 990", "agent": "pgsqlms"}, reports()),
        ({"scores": "1001 -1000 990", "agent": "pgsqlms", "asking": ""}, None),
        ({}, reports(n2=None)),
    ],
    ids=["unlisted", "unlisted-without-query", "negative", "negative-without-query", "no-report"],
)
def test_standby_that_cannot_take_over_is_a_problem_once_the_clone_has_settled(setup, replicas) -> None:
    cib = database(acted_at=NOW, **setup)
    assert not list_problems(assess(cib, replicas, NOW + SETTLING_SECONDS - 1))
    assert [each.node for each in list_problems(assess(cib, replicas, NOW + SETTLING_SECONDS))] == ["n2"]


def test_current_standby_that_has_just_left_the_list_is_no_problem() -> None:
    cib = database(listed="n1 n3")
    cib.set("cib-last-written", time.ctime(NOW))
    assert not list_problems(assess(cib, reports()))


def test_connecting_standby_is_no_problem_whatever_its_score() -> None:
    cib = database(scores="1001 -1 -1", listed="n1", agent="pgsqlms")
    assert not list_problems(assess(cib, reports(n2=CONNECTING, n3=CONNECTING)))


def test_negative_score_of_a_listed_standby_is_left_to_its_agent() -> None:
    assert not list_problems(assess(database(scores="1000 100 -INFINITY", agent="pgsql"), reports()))


@pytest.mark.parametrize(("tasks", "expected"), [("stop start start", []), ("promote start start", ["n1"])])
def test_loss_of_the_primary_is_not_blamed_on_the_standbys(tasks: str, expected: list[str]) -> None:
    board = assess(database(tasks), reports(n1=UNKNOWN, n2=DISCONNECTED, n3=DISCONNECTED))
    assert [each.node for each in list_problems(board)] == expected


def test_reports_from_before_a_promotion_are_ignored() -> None:
    board = assess(database("start promote start", acted_at=NOW), reports(n1=UNKNOWN, n2=DISCONNECTED, n3=DISCONNECTED))
    assert not list_problems(board) and {each.finding.state for each in board.replicas} == {State.CONNECTING}


@pytest.mark.parametrize(("words", "count"), [("db", 2), ("sql", 2), ("db n2", 1)])
def test_why_begins_with_the_cause(words: str, count: int) -> None:
    cib = database(listed="n1 n3")
    answers = add_replicas(build_explanation(cib, *words.split()), assess(cib, reports(n2=PAUSED))).answers
    assert PAUSED.cause in answers[0].text
    assert sum(each.question == "replica" for each in answers) == count


def test_standbys_need_not_follow_a_primary_that_is_still_being_promoted() -> None:
    cib = database(acted_at=NOW)
    (promotion,) = cib.iterfind(".//lrm_rsc_op[@operation='promote']")
    promotion.attrib.update({"op-status": "-1", "rc-code": "193", "call-id": "-1"})
    board = assess(cib, reports(n1=CONNECTING, n2=DISCONNECTED, n3=DISCONNECTED))
    assert not [each for each in board.replica_problems if not each.notice]


def test_a_copy_shows_its_progress_and_only_diverged_data_needs_a_command() -> None:
    copying, diverged = list_problems(assess(database(), reports(n2=COPYING, n3=DIVERGED)))
    assert "45%" in copying.what and not copying.remedy
    assert diverged.remedy == "resource rebuild db n3"
