"""A resource that is about to start is no problem, but one whose start is overdue is."""

from __future__ import annotations

import time

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.text.xml_format import parse
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import full_report
from hashell.overview.live.snapshot_reader import Reader
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.pending_starts import GRACE, group_pending_starts, with_pending_starts
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import Snapshot
from hashell.status.listing.display import Display
from hashell.tui.cluster_view import ClusterView
from hashell.tui.panes.header import header_text
from tests.stack.pengine.cibs import cib, clone, entry, group, primitive, ran, state
from tests.status.dashboard.cibs import NOW, committed
from tests.tui.stage import Stage


def seen(root: etree._Element, *fencing: FencingEvent) -> Board:
    return with_pending_starts(build_board(root, DaemonState(fencing), NOW), root, NOW)


def header_of(board: Board) -> str:
    view = ClusterView(Stage(parse(cib(""))).watched)
    view.live, view.trouble = Snapshot(board, parse(cib("")), NOW), ""
    return header_text(view, 0.0, NOW, {}, False).plain


def starting(board: Board) -> list[str]:
    return group_pending_starts(board).get("starting", [])


def down(board: Board) -> list[str]:
    return [problem.what for problem in problems_of(board) if problem.down]


def test_newly_committed_resources_are_starting() -> None:
    board = seen(committed(cib(primitive("vip") + group("shop", primitive("db"), primitive("web")))))
    assert down(board) == [] and starting(board) == ["vip", "shop"]
    assert not any(view.problem for view in board.resources)


def test_overdue_start_is_a_problem() -> None:
    root = committed(cib(primitive("vip")), ago=GRACE + 2)
    assert down(seen(root)) == ["vip is not running"] and starting(seen(root)) == []


def test_rereading_the_same_cib_after_the_grace_period_reports_the_problem() -> None:
    reader, root = Reader(), committed(cib(primitive("vip")))
    assert down(reader.read(root, when=NOW).board) == []
    assert down(reader.read(root, when=NOW + GRACE + 2).board) == ["vip is not running"]


@pytest.mark.parametrize(
    "text",
    [
        cib(primitive("vip"), '<rsc_location id="l" rsc="vip" node="n1" score="-INFINITY"/>', nodes=1),
        cib(primitive("vip"), quorum=False),
        cib(primitive("vip")).replace('dc-uuid="1"', ""),
    ],
    ids=["no node may run it", "no quorum", "no DC"],
)
def test_resource_that_will_not_be_started_is_a_problem_at_once(text: str) -> None:
    assert down(seen(committed(text))) != []


def test_resource_is_not_down_just_after_a_fencing_or_a_stop() -> None:
    root = parse(cib(primitive("vip")))
    assert down(seen(root)) == ["vip is not running"], "nothing has happened for long"
    assert down(seen(root, FencingEvent("n2", "reboot", "success", "", "n1", "crmd", int(NOW - 2)))) == []
    stopped = ran("vip", "stop").replace("op-digest", f'last-rc-change="{NOW - 2:.0f}" op-digest')
    assert down(seen(parse(cib(primitive("vip"), states=state(1, stopped) + state(2))))) == []


def test_unstartable_resource_is_down_while_another_is_starting() -> None:
    banned = "".join(f'<rsc_location id="l{n}" rsc="web" node="n{n}" score="-INFINITY"/>' for n in (1, 2))
    board = seen(committed(cib(primitive("vip") + primitive("web"), banned)))
    assert down(board) == ["web is not running: l1 l2 keep it off n1 n2"] and starting(board) == ["vip"]


def test_a_clone_of_which_nothing_runs_yet_is_starting() -> None:
    board = seen(committed(cib(clone("all", primitive("disk")))))
    assert down(board) == [] and starting(board) == ["all"]


def at(text: str, ago: float) -> str:
    """Return the history with its operations dated `ago` seconds ago."""
    return text.replace(" call-id", f' last-rc-change="{NOW - ago:.0f}" call-id')


def failed(name: str, ago: float) -> str:
    """Return the history of a resource that started and later failed."""
    return at(ran(name, more=entry(name, "monitor", rc=1, interval=10000)), ago)


def test_recent_failure_of_another_resource_does_not_extend_the_grace_period() -> None:
    states = state(1, failed("web", 2)) + state(2)
    root = committed(cib(primitive("vip") + primitive("web"), states=states), ago=GRACE + 2)
    assert down(seen(root)) == ["vip is not running"]


def test_orderly_move_is_no_problem_despite_an_old_failure() -> None:
    """The old failure is also not given as the reason if the resource stays down."""
    old = ran("web", "stop", more=at(entry("web", "monitor", rc=1, interval=10000), 1200))
    for ago, told in ((2, []), (GRACE + 2, ["web is not running"])):
        stopped = old.replace(' call-id="1" rc-code="0"', f' last-rc-change="{NOW - ago:.0f}" call-id="2" rc-code="0"')
        root = cib(primitive("web") + primitive("vip"), states=state(1, ran("vip")) + state(2, stopped))
        assert down(seen(committed(root, ago=1000))) == told
    died = failed("web", 2).replace('operation="start"', 'operation="stop"').replace("web_start", "web_stop")
    root = cib(primitive("web") + primitive("vip"), states=state(1, ran("vip")) + state(2, died))
    assert down(seen(committed(root, ago=1000))) == ["web is not running: monitor of web failed on n2 (Error occurred)"]


def test_promotion_and_its_dependents_count_as_starting_during_the_grace_period() -> None:
    """The instance to promote is not known until the instances run."""
    together = (
        '<rsc_colocation id="c" rsc="shop" with-rsc="st-clone" with-rsc-role="Promoted" score="INFINITY"/>'
        '<rsc_order id="o" first="st-clone" first-action="promote" then="shop" then-action="start"/>'
    )
    resources = clone("st-clone", primitive("st"), promotable="true") + group("shop", primitive("db"), primitive("web"))
    assert down(seen(committed(cib(resources, together)))) == []
    for ago, told in ((2, []), (GRACE + 2, ["shop is not running", "st-clone is not promoted on any node"])):
        states = "".join(state(node, at(ran("st"), ago)) for node in (1, 2))
        assert down(seen(committed(cib(resources, together, states=states), ago=ago))) == told


WITH_PRIMARY = '<rsc_colocation id="c" rsc="shop" with-rsc="st-clone" with-rsc-role="Promoted" score="INFINITY"/>'


@pytest.mark.parametrize("on", ["clone", "primitive"])
def test_dependent_of_a_deliberately_demoted_clone_is_not_starting(on: str) -> None:
    role = {"target_role": "Unpromoted"}
    disk = clone("st-clone", primitive("st", **role if on == "primitive" else {}), promotable="true")
    if on == "clone":
        disk = clone("st-clone", primitive("st"), promotable="true", **role)
    states = "".join(state(node, at(ran("st", "demote"), 2)) for node in (1, 2))
    text = cib(disk + group("shop", primitive("db"), primitive("web")), WITH_PRIMARY, states=states)
    board = seen(committed(text))
    assert starting(board) == [] and down(board) == []
    notice, *_ = notices_of(board)
    assert notice.what == "st-clone is demoted on purpose, and shop waits for it"
    assert notice.remedy == "resource promote st-clone" and notice.since


def test_resource_banned_everywhere_does_not_wait_for_a_promotion() -> None:
    """The same applies to the later members of its group."""
    disk = clone("st-clone", primitive("st"), promotable="true")
    banned = "".join(f'<rsc_location id="l{n}" rsc="db" node="n{n}" score="-INFINITY"/>' for n in (1, 2))
    board = seen(committed(cib(disk + group("shop", primitive("db"), primitive("web")), WITH_PRIMARY + banned)))
    assert starting(board) == ["st-clone"] and len(down(board)) == 1


def test_resource_that_waits_for_fencing_is_not_starting() -> None:
    root = committed(cib(primitive("vip"), states=state(1) + state(2, online=False)))
    root.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    assert down(seen(root)) == ["vip is not running"]


def test_resource_state_is_unknown_after_a_cleanup_until_it_is_probed() -> None:
    """This also holds long after the last change, and while another resource has failed."""
    probed, reader = ran("web", "monitor", rc=7), Reader()
    broken = ran("db", more=entry("db", "monitor", rc=1, interval=10000))
    pending = ran("web", "monitor", rc=193).replace('op-status="0"', 'op-status="-1"').replace('"0:193;', '"-1:193;')

    def look(web: str, when: float) -> Board:
        states = state(1, broken, probed) + state(2, ran("db", "monitor", rc=7), web)
        return reader.read(parse(cib(primitive("db") + primitive("web"), states=states)), when=when).board

    assert down(look(ran("web"), NOW)) == []
    for board in (look("", NOW + 1), look(pending, NOW + 2), look(pending, NOW + 2 * GRACE)):
        assert down(board) == [] and group_pending_starts(board) == {"being probed": ["web"]}
        (web,) = (view for view in board.resources if view.id == "web")
        assert (web.state, web.flags(), web.problem) == ("Unknown", ["being probed"], False)
        assert "resources 0/2 + 1 unwatched + 1 being probed" in header_of(board)
    assert down(look(probed, NOW + 2 * GRACE + 1)) == ["web is not running"]
    look(ran("web"), NOW + 100)
    assert [down(look("", NOW + 101 + late)) for late in (0, GRACE + 1)] == [[], ["web is not running"]]


def test_status_shows_an_unprobed_resource_as_unknown() -> None:
    root = parse(cib(primitive("web") + clone("all", primitive("disk"))))
    root.set("cib-last-written", time.strftime("%a %b %d %H:%M:%S %Y", time.localtime(NOW)))
    facts = facts_of(root, Display(), int(NOW))
    facts.daemons = "running"
    told = [line.rpartition("\t")[2].strip(" *") for line in full_report(facts, "text").splitlines()]
    assert {"Unknown (being probed)", "Unknown (being probed): [ n1 n2 ]"} <= {*told}
    assert '"role": "Unknown"' in full_report(facts, "json")


def test_status_shows_a_clone_as_unknown_only_on_the_node_that_has_yet_to_probe_it() -> None:
    states = state(1, ran("disk")) + state(2)
    root = parse(cib(primitive("web") + clone("all", primitive("disk")), states=states))
    root.set("cib-last-written", time.strftime("%a %b %d %H:%M:%S %Y", time.localtime(NOW)))
    facts = facts_of(root, Display(), int(NOW))
    facts.daemons = "running"
    lines = {line.strip(" *") for line in full_report(facts, "text").splitlines()}
    assert {"Started: [ n1 ]", "Unknown (being probed): [ n2 ]"} <= lines


@pytest.mark.parametrize(
    ("strength", "outages"),
    [("", 0), ('score="INFINITY"', 0), ('score="100"', 0), ('score="0"', 1), ('kind="Optional"', 1)],
)
def test_a_resource_ordered_after_a_disabled_one_is_no_outage(strength, outages):
    order = f'<rsc_order id="o" first="db" then="web" {strength}/>'
    root = committed(cib(primitive("db") + primitive("web"), order), ago=GRACE + 2)
    meta = etree.SubElement(root.find(".//primitive[@id='db']"), "meta_attributes", id="meta")
    etree.SubElement(meta, "nvpair", id="role", name="target-role", value="Stopped")
    assert len(down(seen(root))) == outages
