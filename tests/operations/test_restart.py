"""What a restart waits for, also with a lost node that cannot be fenced, and its report of resources that moved."""

from __future__ import annotations

from typing import cast

import pytest
from lxml import etree

from hashell.grammar.editable_cib import Cib
from hashell.lightclass import replace
from hashell.model.text.xml_format import parse
from hashell.operations.context import Context
from hashell.operations.restart import Restart, build_start_check, build_stop_check, find_still_active, predict_stops
from hashell.status.dashboard.board import Board, NodeView, ResourceView
from hashell.status.dashboard.board_builder import build_board
from tests.stack.pengine.cibs import cib, primitive, ran, state, under_way


class Standing:
    """A fake context whose resource runs on the given nodes."""

    def __init__(self, *places: str) -> None:
        self.notes: list[str] = []
        nodes = NodeView("node1", "1", "online"), NodeView("node2", "2", "UNCLEAN", lost=True)
        self._board = Board(nodes=nodes, resources=(ResourceView("web", "web", "primitive", 0, nodes=places),))

    def board(self) -> Board:
        return self._board

    def cib(self) -> Cib:
        return Cib(parse(cib(primitive("web"))))

    def note(self, message: str) -> None:
        self.notes.append(message)


@pytest.mark.parametrize(
    ("before", "after", "left"),
    [
        (["node1"], ["node2"], []),
        (["node1", "node2"], ["node2"], []),
        (["node1"], ["node1"], ["node1"]),
        (["node2"], ["node2"], ["node2"]),
    ],
)
def test_restart_does_not_wait_for_a_lost_node_if_the_resource_runs_elsewhere(
    before: list[str], after: list[str], left: list[str]
) -> None:
    assert find_still_active(Standing(*after).board(), "web", before) == left


def test_resource_that_moved_during_a_restart_is_reported() -> None:
    cluster = Standing("node2")
    restart = Restart(cast("Context", cluster), ["web"])
    restart.report()
    cluster.board = Standing("node1").board
    restart.report()
    stayed, moved = cluster.notes
    assert "node2" in stayed and "node1" not in stayed and "node1" in moved and "node2" in moved


@pytest.mark.parametrize(
    ("histories", "has_stopped"),
    [
        ({"db": "start", "ip": "stop", "other": "stop"}, False),
        ({"db": "stop", "ip": "start", "other": "stop"}, False),
        ({"ip": "stop", "other": "stop"}, False),
        ({"db": "stop", "ip": "stop", "other": "start"}, True),
        ({"db": "stop", "ip": "stop"}, True),
    ],
)
def test_restart_waits_only_for_the_resource_and_what_stops_with_it(
    histories: dict[str, str], has_stopped: bool
) -> None:
    """`ip` is colocated with `db` but not ordered, so it can stop later. A resource without history may be running."""
    beside = '<rsc_colocation id="beside" rsc="ip" with-rsc="db" score="INFINITY"/>'

    def build(last: dict[str, str], **meta: str) -> etree._Element:
        resources = primitive("db", **meta) + primitive("ip") + primitive("other")
        return parse(cib(resources, beside, nodes=1, states=state(1, *(ran(*each) for each in last.items()))))

    running = dict.fromkeys(("db", "ip", "other"), "start")
    check = build_stop_check(["db"], predict_stops(build(running), build(running, target_role="Stopped")))
    assert check(build(histories, target_role="Stopped")) is has_stopped


@pytest.mark.parametrize(
    ("histories", "earlier", "has_started"),
    [
        ((ran("db"), ran("ip")), "another failure", True),
        ((ran("db"), ran("ip", "stop")), "another failure", False),
        ((ran("db"), under_way("ip", "start")), "another failure", False),
        ((ran("db", "stop"), ran("ip")), "another failure", False),
        ((ran("db"), ran("ip")), "the same failure", False),
        ((ran("db"), ran("ip")), "no failure", False),
    ],
)
def test_start_ends_the_wait_early_only_beside_a_resource_that_keeps_failing(
    histories: tuple[str, ...], earlier: str, has_started: bool
) -> None:
    resources = primitive("db") + primitive("ip") + primitive("loop")
    now = parse(cib(resources, nodes=1, states=state(1, *histories, ran("loop", "start", 1))))
    board = build_board(now)
    older = tuple(replace(each, when=each.when - 10) for each in board.failures)
    failures = {"another failure": older, "the same failure": board.failures, "no failure": ()}[earlier]
    assert build_start_check(replace(board, failures=failures), ["db"], {"db", "ip"})(now) is has_started
