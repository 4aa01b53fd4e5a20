"""The start-alone decision is a problem only if it leaves work for an operator."""

from __future__ import annotations

import time

import pytest
from lxml import etree

from hashell.lightclass import replace
from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.operations.unblock import may_peer_start_alone
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import full_report
from hashell.overview.live.event_detection import problem_identity
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.start_alone import list_start_alone_notices, list_start_alone_problems
from hashell.status.listing.display import Display
from hashell.status.membership.absent_nodes import Absence, Membership
from hashell.status.membership.start_alone import StartAloneView, assess_start_alone
from tests.model.two_nodes import HOLDER, build_cib


def assess(mode: str, record: SurvivorRecord, *, is_waiting: bool = True, cause: str = "", **state) -> StartAloneView:
    survivor = "a", SurvivorState(1, 2, record, 0.0, **state)
    return assess_start_alone(build_cib(mode), Membership((Absence("b", cause),), is_waiting, survivor))


@pytest.mark.parametrize(
    ("view", "problems", "notices"),
    [
        (assess("last-survivor", HOLDER), 0, 1),
        (assess("last-survivor", SurvivorRecord()), 1, 0),
        (assess("last-survivor", HOLDER, cause="blocked"), 1, 0),
        (assess("last-survivor", HOLDER, is_waiting=False, blocks_peer=True), 1, 1),
        (assess("never", HOLDER._replace(is_binding=False)), 0, 1),
        (assess("never", HOLDER._replace(is_binding=False), is_waiting=False, error="disk full"), 0, 0),
    ],
)
def test_decision_is_a_problem_or_a_notice(view: StartAloneView, problems: int, notices: int) -> None:
    board = Board(start_alone=view)
    assert len(list(list_start_alone_problems(board))) == problems
    assert len(list(list_start_alone_notices(board))) == notices


@pytest.mark.parametrize(("agent", "may_start"), [("fence_ipmilan", True), ("fence_sbd", False)])
def test_any_node_is_announced_only_if_a_device_can_report_the_power(agent: str, may_start: bool) -> None:
    cib = build_cib("any-node")
    cib.find(".//primitive[@class='stonith']").set("type", agent)
    survivor = "a", SurvivorState(1, 2, SurvivorRecord(), 0.0)
    view = assess_start_alone(cib, Membership((Absence("b"),), True, survivor))
    assert view.may_start is may_start
    assert bool(list(list_start_alone_problems(Board(start_alone=view)))) is not may_start


def test_decision_to_wait_precedes_the_consequences_of_the_wait() -> None:
    view = assess("last-survivor", SurvivorRecord())
    board = Board(start_alone=view, membership=Membership((Absence("b"),), True), have_quorum=True, dc="")
    assert [each.what for each in problems_of(board)].index(view.describe()) == 1


def test_countdown_stays_the_same_notice_while_its_text_changes() -> None:
    view = assess("last-survivor", HOLDER)
    views = (replace(view, state=view.state._replace(began=time.monotonic() + later)) for later in (600, 900))
    first, second = (next(list_start_alone_notices(Board(start_alone=each))) for each in views)
    assert first.what != second.what and problem_identity(first) == problem_identity(second)


def test_countdown_precedes_the_cluster_summary() -> None:
    cib = build_cib("last-survivor")
    cib.set("have-quorum", "0")
    etree.SubElement(cib.find("status"), "node_state", id="1", uname="a", in_ccm="true", crmd="online", join="member")
    facts = facts_of(cib, Display(), 0)
    facts.beside = DaemonState(membership=Membership((Absence("b"),), True, ("a", SurvivorState(1, 2, HOLDER, 0.0))))
    assert "a ran last" in full_report(facts, "text").partition("Cluster Summary")[0]


def test_overdue_start_suggests_a_manual_confirmation() -> None:
    view = assess("last-survivor", HOLDER)
    overdue = replace(view, state=view.state._replace(began=time.monotonic() - view.policy.delay - 1))
    assert next(list_start_alone_notices(Board(start_alone=overdue))).remedy == "cluster unblock --confirm-down"


def test_record_that_cannot_be_stored_promises_no_start() -> None:
    view = assess("last-survivor", HOLDER, is_waiting=False, error="disk full")
    assert not view.may_start and "disk full" in view.describe()


def test_advisory_record_is_not_presented_as_proof() -> None:
    assert "probably" in assess("never", HOLDER._replace(is_binding=False)).describe()
    assert "probably" not in assess("last-survivor", HOLDER).describe()


def test_unblocking_without_the_record_must_keep_the_peer_off() -> None:
    assert may_peer_start_alone(assess("last-survivor", SurvivorRecord()))
    assert not may_peer_start_alone(assess("last-survivor", HOLDER))
    assert not may_peer_start_alone(assess("never", SurvivorRecord()))
