"""When an action has reached its goal, and what is reported when it has not."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.operations.actions import Action, prepare_move
from hashell.operations.goals import Goal, find_unmet_goals
from hashell.operations.wait import _diagnose_unmet, build_arrival_check
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.notices import notices_of
from tests.stack.pengine.cibs import cib, primitive, ran, state, under_way
from tests.why.situations import failcount, failed

RUNS = cib(primitive("web"), states=state(1, ran("web")) + state(2))
STOPPED = cib(primitive("web", target_role="Stopped"), states=state(1, ran("web", "stop")) + state(2))
STUCK = cib(
    primitive("web", target_role="Stopped"),
    states=state(1, ran("web", more=failed("web", "stop", reason="will not die"))) + state(2),
)
BROKEN = cib(
    primitive("web"),
    nodes=1,
    states=state(
        1,
        ran("web", "stop", more=failed("web", "start", call=0, reason="port 80 is in use")),
        attrs=failcount("web", "start", "INFINITY"),
    ),
)


def goals_of(action: Action) -> list[Goal]:
    assert action.declaration.goal is not None
    return [Goal(action.subject, action.declaration.goal, action.argument)]


def explain(goals: list[Goal], xml: str | bytes) -> str:
    """Return the errors for the goals that a CIB does not meet."""
    root = etree.fromstring(xml)
    unmet = find_unmet_goals(Cib(root), build_board(root), goals)
    return "\n".join(each.text() for each in _diagnose_unmet(Cib(root), unmet))


@pytest.mark.parametrize(
    ("action", "xml", "cause"),
    [
        (Action("stop", "web"), STOPPED, ""),
        (Action("stop", "web"), STUCK, "will not die"),
        (Action("start", "web"), RUNS, ""),
        (Action("start", "web"), BROKEN, "port 80 is in use"),
        (Action("cleanup", "web"), BROKEN, "the failure recurred: start of web failed on n1"),
        (Action("cleanup", "web"), RUNS, ""),
        (Action("ban", "web", "n2"), RUNS, ""),
        (Action("ban", "web", "n1"), RUNS, "still running on n1"),
        (Action("standby", "n1"), RUNS, "still running on n1"),
        (Action("standby", "n1"), STOPPED, ""),
    ],
    ids=lambda value: str(value)[:20],
)
def test_a_missed_goal_is_reported_with_its_cause(action: Action, xml: str, cause: str) -> None:
    found = explain(goals_of(action), xml)
    assert cause in found and bool(found) == bool(cause)


@pytest.mark.parametrize(("verb", "mode"), [("online", "standby"), ("node-ready", "maintenance")])
def test_a_node_that_keeps_its_mode_misses_the_goal(verb: str, mode: str) -> None:
    xml = cib(primitive("web"), states=state(1, attrs={"standby": "on", "maintenance": "true"}) + state(2))
    action = Action(verb, "n1")
    assert explain(goals_of(action), xml) == f"n1 is still in {mode}"
    assert not explain(goals_of(action), etree.tostring(action.predict(etree.fromstring(xml))))


def test_standby_after_a_failure_names_the_resource_to_clean_up() -> None:
    monitor = '<op id="m" name="monitor" interval="10s" on-fail="standby"/>'
    failure = failed("web", "monitor").replace('interval="0"', 'interval="10000"').replace("monitor_0", "monitor_10000")
    xml = cib(primitive("web", monitor), states=state(1, ran("web", more=failure)) + state(2))
    assert "until the failure of web is cleaned up" in explain(goals_of(Action("online", "n1")), xml)
    assert any(notice.remedy == "resource cleanup web" for notice in notices_of(build_board(etree.fromstring(xml))))


@pytest.mark.parametrize(("meta", "is_missed"), [({}, True), ({"target_role": "Stopped"}, False)])
def test_a_moved_group_needs_every_member_that_should_run(meta: dict[str, str], is_missed: bool) -> None:
    group = f'<group id="cache">{primitive("ip")}{primitive("server", **meta)}</group>'
    nowhere = "".join(f'<rsc_location id="no-{n}" rsc="server" node="{n}" score="-INFINITY"/>' for n in ("n1", "n2"))
    before, after = (
        cib(group, constraints=nowhere, states=state(old, ran("ip")) + state(new)) for old, new in ((1, 2), (2, 1))
    )
    goals = prepare_move(Cib(etree.fromstring(before)), Action("move", "cache", "n2")).goals
    assert ("server is not running" in explain(goals, after)) is is_missed


def test_a_stop_is_over_only_when_its_dependents_have_stopped() -> None:
    resources = primitive("web", target_role="Stopped") + primitive("db")
    together = '<rsc_colocation id="together" rsc="db" with-rsc="web" score="INFINITY"/>'
    cibs = [
        etree.fromstring(
            cib(resources, constraints=together, states=state(1, ran("web", web) + ran("db", db)) + state(2))
        )
        for web, db in (("start", "start"), ("stop", "start"), ("stop", "stop"))
    ]
    assert list(map(build_arrival_check(cibs[0], goals_of(Action("stop", "web"))), cibs)) == [False, False, True]


def test_standby_is_over_only_when_the_resources_have_started_elsewhere() -> None:
    cibs = [
        etree.fromstring(
            cib(primitive("web"), states=state(1, ran("web", old), attrs={"standby": "on"}) + state(2, new))
        )
        for old, new in (("start", ""), ("stop", under_way("web", "start")), ("stop", ran("web")))
    ]
    assert list(map(build_arrival_check(cibs[0], goals_of(Action("standby", "n1"))), cibs)) == [False, False, True]


@pytest.mark.parametrize(
    ("action", "task"),
    [
        (Action("stop", "web"), "stop"),
        (Action("ban", "web", "n1"), "stop"),
        (Action("standby", "n1"), "stop"),
        (Action("standby", "n1"), "migrate_to"),
        (Action("demote", "web"), "demote"),
    ],
    ids=str,
)
@pytest.mark.parametrize("whole", [primitive("web"), f'<clone id="webs">{primitive("web")}</clone>', ""], ids=len)
def test_a_pending_operation_has_not_reached_the_goal(action: Action, task: str, whole: str) -> None:
    """Its history entry has replaced that of the start, which was the only record of the resource."""
    xml = cib(whole, states=state(1, under_way("web", task)) + state(2))
    assert explain(goals_of(action), xml)
    board = build_board(etree.fromstring(xml))
    assert board.places("web") == {"n1": False} and [node.running for node in board.nodes] == [1, 0]
