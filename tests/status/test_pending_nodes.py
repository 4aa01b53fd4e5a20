"""What `status` and `why` report about a member without a controller."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.values.dates import from_epoch
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.time_formats import format_clock
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import NOW, cib, clone, group, options, primitive, state
from tests.status.pending_node import build_cib
from tests.why.situations import colocation

DB = clone("db", primitive("pg"), promotable="true", clone_max="2")
UNPROBED = '<rsc_location id="l" rsc="web" node="n3" score="-INFINITY" resource-discovery="never"/>'


def explain(root: etree._Element, name: str) -> str:
    return "\n".join(explain_resource(root, name, now=from_epoch(NOW, 0)).lines())


@pytest.mark.parametrize(
    ("name", "resources", "constraints"),
    [
        ("web", primitive("web"), ""),
        ("b", group("g", primitive("a"), primitive("b")), ""),
        ("db", DB, ""),
        ("c", clone("c", group("g", primitive("a"), primitive("b"))), ""),
        ("web", DB + primitive("web"), UNPROBED + '<rsc_order id="o" first="db" then="web"/>'),
        ("web", primitive("a") + primitive("web"), UNPROBED + colocation("c", "web", "a")),
    ],
    ids=["primitive", "group", "promotable", "cloned-group", "ordered", "colocated"],
)
def test_why_traces_a_blocked_start_to_the_node(name: str, resources: str, constraints: str) -> None:
    text = explain(build_cib(resources, constraints), name)
    assert "probed on n3" in text and "no deadline" in text and "node fence n3" in text, text
    assert text.count("the last resort") == 1, text
    assert not any(wrong in text for wrong in ("going to be", "be monitor", "resource refresh", "an action")), text


def test_status_and_why_give_the_deadline() -> None:
    root = build_cib(DB, timeout="10min")
    problem = problems_of(build_board(root, now=NOW))[0]
    deadline = format_clock(NOW + 500, NOW)
    assert problem.remedy == "node fence n3" and deadline in problem.what and deadline in explain(root, "db")


@pytest.mark.parametrize(("since", "counts"), [(NOW - 100, [1, 0]), (NOW - 2, [0, 1]), ("true", [0, 1])])
def test_a_pending_node_is_a_notice_until_it_is_overdue(since: object, counts: list[int]) -> None:
    board = build_board(build_cib(since=since), now=NOW)
    assert [sum(each.state == "pending" for each in find(board)) for find in (problems_of, notices_of)] == counts


def test_fencing_is_not_advised_for_a_controller_that_is_joining() -> None:
    text = explain(build_cib(DB, crmd="online"), "db")
    assert "probed on n3" in text and "node fence" not in text


@pytest.mark.parametrize(("dc", "is_kept"), [("3.0.0-hashell", True), ("3.0.0", False)])
@pytest.mark.parametrize("is_erased", [False, True])
def test_without_fencing_a_member_keeps_its_resources_only_under_a_hashell_dc(dc, is_kept, is_erased):
    crashed = """<node_state id="2" uname="n2" in_ccm="1" crmd="0" join="down" expected="member"><lrm><lrm_resources>
        <lrm_resource id="web" class="ocf" provider="pacemaker" type="Dummy"><lrm_rsc_op id="web_last_0" call-id="1"
          operation="start" rc-code="0" op-status="0" transition-key="1:1:0:x"/></lrm_resource>
        </lrm_resources></lrm></node_state>"""
    config = options(stonith_enabled="false", dc_version=dc)
    root = etree.XML(cib(primitive("web"), nodes=2, states=state(1) + crashed, config=config))
    if is_erased:
        history = root.find(".//lrm_resource")
        history.set("possibly-active", "true")
        del history[:]
    board = build_board(root)
    assert bool(board.resources[0].nodes) == bool(board.nodes[1].missing_controller) == is_kept
    assert any(problem.node == "n2" for problem in problems_of(board))
