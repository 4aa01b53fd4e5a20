"""Detection of problems, with their order, consequences and remedies."""

from __future__ import annotations

from copy import deepcopy
from dataclasses import replace
from pathlib import Path

import pytest
from lxml.etree import SubElement, _Element, fromstring, tostring

from hashell.client.fencing.gaps import FencingGap
from hashell.client.fencing.history import FencingEvent
from hashell.model.rolling_markers import RollingMarker
from hashell.model.unresponsive_daemons import ATTRIBUTE, format_unresponsive
from hashell.overview.crm_mon.facts import facts_of
from hashell.overview.crm_mon.report import full_report, status_report
from hashell.overview.live.event_detection import add_start_times
from hashell.status.dashboard.board import Board, NodeView
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.listing.display import Display
from hashell.tui.cluster_view import ClusterView
from hashell.tui.panes.header import cluster_summary_text, header_text
from hashell.tui.screen_reader.formatting import summary
from hashell.tui.screens.cluster_list import cluster_row
from hashell.tui.table_rows.board import Folds, board_rows
from hashell.why.detail_report import build_resource_details
from hashell.why.nodes import explain_node
from tests.stack.pengine.cibs import cib, options, primitive, ran, state
from tests.status.clusters import cluster
from tests.support.hashellcommand import Hashell
from tests.tui.stage import Stage

NOW = 1_700_000_100.0


def test_problems_are_sorted_worst_first() -> None:
    fencing = (FencingEvent("node2", "reboot", "pending", "", "node1", "crmd.1", 1_700_000_090),)
    board = snapshot_of(cluster(db_failed=True), fencing, when=NOW).board
    found = problems_of(board)
    assert found[0].what == "fencing of node2 is pending, requested by crmd.1@node1; it still runs disk db"
    assert found[0].since == 1_700_000_090
    assert found[0].remedy == "history node node2", "it is not unclean, so there is no state to clear"
    assert [p.subject for p in found[1:3]] == ["db", "cli-prefer-db"]
    assert "the database is gone" in found[1].text


def test_resource_taken_over_from_a_lost_node_is_shown_on_its_new_node() -> None:
    cib = cluster()
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    SubElement(cib.find("configuration/resources"), "primitive", {"id": "power", "class": "stonith", "type": "x"})
    lost, heir = (cib.find(f"status/node_state[@uname='{name}']") for name in ("node2", "node1"))
    lost.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"})
    history = lost.find(".//lrm_resource[@id='db']")
    heir.find("lrm/lrm_resources").append(deepcopy(history))
    board = snapshot_of(cib, when=NOW).board
    (problem,) = [p for p in problems_of(board) if p.node == "node2" and p.kind == "node"]
    assert (
        problem.what
        == "node2 is UNCLEAN and may still be running resources: it is waiting to be fenced; waiting: disk; "
        "already recovered on node1: db"
    )
    assert list(board.places("db")) == ["node1"] and board.lost() == {"node2"}
    listed = [status_report(facts_of(cib, Display(), int(NOW), silent=silent), "text") for silent in ((), (2,))]
    assert ["db\t(ocf:pacemaker:Dummy):\t Started node1" in text for text in listed] == [False, True]


def test_recovered_failure_says_that_the_resource_is_running_again() -> None:
    cib = cluster(db_failed=True)
    (history,) = cib.xpath("//lrm_resource[@id='db']")
    history.append(history.find("lrm_rsc_op[@operation='start']"))
    history.find("lrm_rsc_op[@operation='start']").set("call-id", "30")
    history.find("lrm_rsc_op[@operation='start']").set("transition-magic", "0:0;30:1:0:u")
    (told,) = [p for p in problems_of(snapshot_of(cib, when=NOW).board) if p.subject == "db"]
    assert told.what == "monitor of db failed on node2 (Error occurred): the database is gone; it is running again"


def test_remedy_commands_are_formatted_for_the_front_end() -> None:
    board = snapshot_of(cluster(db_failed=True, lost=3), when=NOW).board
    for called in (lambda command: f"`{command}`", lambda command: f"hashell {command}"):
        told = [p.render_message(called) for p in problems_of(board)]
        assert any(text.endswith(f"; fix the cause, then run {called('resource cleanup db')}") for text in told)
        assert f"node3 is offline: {called('cluster start node3')} brings it back" in told
        assert f"db prefers node2 (cli-prefer-db): {called('resource clear db')} removes the constraint" in told


def test_repeated_failure_is_counted_and_dated_from_the_first() -> None:
    looks = []
    for count, minute in ((1, 0), (4, 3)):
        cib = cluster(db_failed=True)
        cib.find(".//nvpair[@name='fail-count-db#monitor_10000']").set("value", str(count))
        cib.find(".//lrm_rsc_op[@id='db_last_failure_0']").set("last-rc-change", str(int(NOW) + 60 * minute))
        looks.append([p for p in problems_of(snapshot_of(cib, when=NOW).board) if p.subject == "db"])
    (first,), (later,) = looks
    assert "(monitor 4 times: " in later.what and "times" not in first.what
    assert (first.since, first.last, later.since, later.last) == (NOW, 0, 0, NOW + 180)
    assert add_start_times([later], [])[0].since == 0
    assert add_start_times([later], [], add_start_times([first], []))[0].since == NOW


def test_hung_daemon_is_a_problem_in_status_and_health(hashell: Hashell, cib_file: Path) -> None:
    cib = cluster()
    told = format_unresponsive({"lrmd": 1_700_000_040, "attrd": 1_700_000_050})
    attributes = cib.find("status/node_state[@uname='node2']/transient_attributes/instance_attributes")
    SubElement(attributes, "nvpair", id="silent", name=ATTRIBUTE, value=told)
    found = [problem for problem in problems_of(snapshot_of(cib, when=NOW).board) if "not responding" in problem.what]
    assert [(problem.what, problem.node, problem.since) for problem in found] == [
        ("lrmd is not responding on node2: nothing is started, stopped or monitored there", "node2", 1_700_000_040),
        ("attrd is not responding on node2", "node2", 1_700_000_050),
    ]
    cib_file.write_bytes(tostring(cib))
    health = hashell("cluster", "health")
    assert "lrmd is not responding on node2" in health.out and "resources are running" not in health.out


def test_a_voter_that_is_gone_is_a_problem() -> None:
    (problem,) = problems_of(Board(dc="node1", have_quorum=True, voters=(("node3", False), ("node4", True))))
    assert problem.text.endswith(
        "its vote will be missing if another node is lost: `cluster start node3` brings it back"
    )


def test_voter_start_is_not_advised_if_it_would_get_a_stopped_node_fenced() -> None:
    board = Board(dc="node1", nodes=(NodeView("node2", "2", "UNCLEAN"),), voters=(("node3", False),))
    said = problems_of(board)[-1].text
    assert "to be fenced: `cluster start --all` starts the others first" in said


def _device(*targets: int) -> str:
    hosts = f'<nvpair id="p1-h" name="pcmk_host_list" value="{" ".join(f"node{n}" for n in targets)}"/>'
    params = f'<instance_attributes id="p1-i">{hosts}</instance_attributes>'
    return f'<primitive id="p1" class="stonith" type="fence_ipmilan">{params}</primitive>'


_ONLY_3 = {1: "-INFINITY", 2: "-INFINITY"}
_SERVICE = '<primitive id="p1" class="ocf" provider="pacemaker" type="Dummy"/>'


@pytest.mark.parametrize(
    ("away", "resource", "scores", "symmetric", "told"),
    [
        pytest.param({"standby": 3}, _device(1), _ONLY_3, True, False, id="a node in standby fences with it"),
        pytest.param({"standby": 3}, f'<group id="gp1">{_device(1)}</group>', _ONLY_3, True, False, id="in a group"),
        pytest.param({"standby": 3}, f'<clone id="cp1">{_device(1)}</clone>', _ONLY_3, True, False, id="in a clone"),
        pytest.param({"standby": 3}, _device(1), {1: "-INFINITY"}, True, True, id="it may run elsewhere"),
        pytest.param({"standby": 3}, _device(1), _ONLY_3 | {3: "-INFINITY"}, True, True, id="it may run nowhere"),
        pytest.param({"standby": 3}, _device(1), {3: "0"}, False, False, id="wished only there"),
        pytest.param({"standby": 3}, _device(1), {}, False, True, id="wished nowhere"),
        pytest.param({"standby": 3}, _device(3), _ONLY_3, True, True, id="only its target may use it"),
        pytest.param({"standby": 3}, _SERVICE, _ONLY_3, True, True, id="no device"),
        pytest.param({"lost": 3}, _device(1), _ONLY_3, True, True, id="node1 cannot be fenced"),
        pytest.param({"lost": 3}, _device(3), _ONLY_3, True, False, id="it is for the node that is off"),
    ],
)
def test_stopped_fence_device_is_a_problem_only_if_it_is_needed(
    away: dict[str, int], resource: str, scores: dict[int, str], symmetric: bool, told: bool
) -> None:
    assert _is_told(cluster(**away), resource, scores, symmetric=symmetric) is told


def test_fence_device_that_is_stopped_in_maintenance_mode_is_no_problem() -> None:
    """A restart in maintenance mode leaves every device stopped, and a stopped device still fences."""
    cib = cluster()
    SubElement(cib.find(".//cluster_property_set"), "nvpair", id="m", name="maintenance-mode", value="true")
    assert not _is_told(cib, _device(1), {1: "-INFINITY"})


def test_only_node_does_not_need_its_own_fence_device() -> None:
    cib = cluster(lost=3)
    for each in cib.xpath("//node[@id='2'] | //node_state[@id='2'] | //rsc_location"):
        each.getparent().remove(each)
    assert not _is_told(cib, _device(1), {1: "-INFINITY"})


def _is_told(cib: _Element, resource: str, scores: dict[int, str], *, symmetric: bool = True) -> bool:
    SubElement(cib.find(".//cluster_property_set"), "nvpair", id="o3", name="symmetric-cluster", value=str(symmetric))
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    cib.find(".//resources").append(top := fromstring(resource))
    for n, score in scores.items():
        rule = {"id": f"l{n}", "rsc": top.get("id"), "node": f"node{n}", "score": score}
        SubElement(cib.find(".//constraints"), "rsc_location", rule)
    return any("p1" in problem.text for problem in problems_of(build_board(cib, now=NOW)))


_TO_HASHELL, _UPGRADE = "`cluster migrate --to hashell`", "`cluster upgrade` on node3"
_HAS = "{1} of {0} is in progress, started on {2}; {3} resumes the procedure if it was interrupted"
_LEFT = "node2 is left in standby: node3 was lost while running {}; {} resumes the procedure"


@pytest.mark.parametrize(
    ("turn", "lost", "told"),
    [
        (RollingMarker("node2", "hashell", "node1"), 0, _HAS.format("node2", "a migration", "node1", _TO_HASHELL)),
        (RollingMarker("node2", "hashell", "node3"), 3, _LEFT.format("a migration", _TO_HASHELL)),
        (RollingMarker("node2", "run", "node3"), 3, _LEFT.format("an upgrade", _UPGRADE)),
        (RollingMarker("node3", "install", "node3"), 3, _HAS.format("node3", "an upgrade", "node3", _UPGRADE)),
    ],
)
def test_rolling_upgrade_step_and_a_node_lost_during_it_are_reported(turn: RollingMarker, lost: int, told: str) -> None:
    board = snapshot_of(cluster(lost=lost), when=NOW).board
    texts = {problem.text: problem.severe for problem in problems_of(replace(board, rolling_steps=(turn,)))}
    assert texts[told] == ("left in standby" in told)
    assert any(text.startswith("node3 is offline") for text in texts) == bool(lost and turn.node != "node3")


def test_partial_view_is_reported_instead_of_a_dead_cluster() -> None:
    cib = cluster(db_failed=True)
    cib.attrib.clear()  # as access rules leave it
    (only,) = problems_of(snapshot_of(cib, when=NOW).board)
    assert only.what.startswith("ACLs hide part of the cluster")
    assert not only.severe


def test_resources_hidden_by_acls_are_unknown_rather_than_orphaned() -> None:
    """The ACLs show the user only db, the nodes and the status."""
    cib = cluster()
    cib.attrib.clear()
    resources = cib.find("configuration/resources")
    for hidden in resources.xpath("group | clone"):
        resources.remove(hidden)
    shot = snapshot_of(cib, when=NOW)
    disk, db = (next(view for view in shot.board.resources if view.id == name) for name in ("disk", "db"))
    assert (disk.state, disk.flags(), db.state) == ("Unknown", ["hidden by ACLs"], "Started")
    rows = {row.subject: [text for text, _ in row.cells] for row in board_rows(shot.board, Folds(False))}
    assert set(rows["disk"][1:4]) <= {"run?", "·"} and "run?" in rows["disk"]
    assert (
        build_resource_details(shot, "disk").commands == []
        and "ACLs hide" in build_resource_details(shot, "disk").text()
    )
    listed = full_report(facts_of(cib, Display(), int(NOW)), "text")
    assert "Unknown (hidden by ACLs)" in listed and "ORPHANED" not in listed


def test_monitor_marks_a_partial_view_and_claims_no_outage() -> None:
    cib = cluster()
    cib.attrib.clear()
    view = ClusterView(Stage(cib).watched)
    view.came(snapshot_of(cib, when=NOW))
    view.trouble = ""
    cells = [text for text, _ in cluster_row(0, "web", view, 0.0).cells]
    assert cells[2:4] == ["?", "?"]
    for text in (header_text(view, 0.0, NOW, {}, False).plain, cluster_summary_text(view, 0.0, True, {}, 100).plain):
        assert "PARTIAL VIEW" in text and "NO" not in text.replace("DC ?", "")
    assert not any("NO " in line for line in summary(view, 0.0))


def test_starting_the_only_fence_device_is_the_first_remedy() -> None:
    stopped = FencingGap("power")
    board = replace(snapshot_of(cluster(lost=3), when=NOW).board, unfenced=(("node1", stopped), ("node3", stopped)))
    told = {p.subject: p for p in problems_of(board) if p.remedy == "resource start power"}
    assert told["power"].what.startswith("power is stopped, and no other device can fence node1")
    unclean = replace(board, nodes=tuple(replace(n, state="UNCLEAN") if n.name == "node3" else n for n in board.nodes))
    told = {p.subject: p for p in problems_of(unclean) if p.remedy == "resource start power"}
    assert "as power is stopped" in told["node3"].what and "node3" not in told["power"].what


def test_node_without_a_fence_device_is_reported_as_the_cause_of_pending_fencing() -> None:
    board = replace(
        snapshot_of(cluster(lost=3), when=NOW).board, unfenced=(("node1", FencingGap()), ("node3", FencingGap()))
    )
    told = [p.text for p in problems_of(board) if "no fencing device covers" in p.what]
    assert len(told) == 1 and told[0].startswith("no fencing device covers node1 node3: ")
    unclean = replace(board, nodes=tuple(replace(n, state="UNCLEAN") if n.name == "node3" else n for n in board.nodes))
    told = [p.text for p in problems_of(unclean) if "no fencing device covers" in p.what]
    assert any(
        text.startswith(
            "node3 is UNCLEAN and may still be running resources: it is waiting to be fenced, "
            "as no fencing device covers it"
        )
        for text in told
    )
    assert any(text.startswith("no fencing device covers node1: ") for text in told)


def test_lost_node_in_maintenance_mode_is_reported_as_not_being_fenced() -> None:
    cib = cluster()
    properties = cib.find("configuration/crm_config/cluster_property_set")
    properties.find("nvpair[@name='stonith-enabled']").set("value", "true")
    lost = cib.find("status/node_state[@uname='node2']")
    lost.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"})
    SubElement(properties, "nvpair", id="m", name="maintenance-mode", value="true")
    (told,) = [p for p in problems_of(snapshot_of(cib, when=NOW).board) if p.node == "node2" and p.kind == "node"]
    assert (
        "not fenced and its resources are not recovered, as the cluster is in maintenance" in told.what
        and told.remedy == "maintenance off"
    )


def test_clearstate_is_not_advised_without_quorum() -> None:
    """The local host may have been removed from a cluster that is still running."""
    cib = cluster(lost=3)
    board = snapshot_of(cib, when=NOW).board
    unclean = replace(board, nodes=tuple(replace(n, state="UNCLEAN") if n.name == "node3" else n for n in board.nodes))
    for quorum, remedy in ((True, "node clearstate node3"), (False, "corosync status")):
        found = problems_of(replace(unclean, have_quorum=quorum))
        assert [p.remedy for p in found if p.what.startswith("node3 is UNCLEAN")] == [remedy]


def test_blocked_multiple_active_resource_is_the_first_problem() -> None:
    board = snapshot_of(cluster(db_failed=True), when=NOW).board
    twice = replace(next(r for r in board.resources if r.id == "db"), blocked=True, nodes=("node2", "node3"))
    board = replace(board, resources=tuple(twice if r.id == "db" else r for r in board.resources))
    first, *others = problems_of(board)
    assert first.what == "db is active on node2 node3 at the same time, which may corrupt its data"
    assert (first.remedy, first.severe) == ("resource cleanup db", True)
    assert not [each for each in others if "resource db" in each.what]


def test_node_excluded_by_its_health_is_a_problem_with_a_remedy() -> None:
    states = state(1, attrs={"#health-disk": "red"}) + state(2, ran("web"))
    text = cib(primitive("web"), config=options(node_health_strategy="migrate-on-red"), states=states)
    board = build_board(fromstring(text))
    (told,) = [problem for problem in problems_of(board) if problem.kind == "node"]
    assert told.what == "n1 is unhealthy and unavailable for failover (#health-disk=red)"
    assert told.remedy == "node status-attr n1 delete '#health-disk'"
    (said,) = explain_node(fromstring(text), "n1").answers
    assert said.text == "n1 does not accept resources" and said.causes[0].remedy == told.remedy
    ignored = build_board(fromstring(text.replace("migrate-on-red", "none")))
    assert not [problem for problem in problems_of(ignored) if problem.kind == "node"]


def test_nodes_are_not_reported_as_unclean_while_the_cluster_starts() -> None:
    cib = cluster()
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    cib.find("status").clear()
    del cib.attrib["dc-uuid"]
    said = [problem.what for problem in problems_of(snapshot_of(cib, when=NOW).board)]
    assert any("the cluster is starting" in each for each in said) and not any("UNCLEAN" in each for each in said)
