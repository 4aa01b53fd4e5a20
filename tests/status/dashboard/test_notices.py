"""Deliberate states are shown as notices, not as problems."""

from __future__ import annotations

import time
from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.events import EventId
from hashell.model.hints import Advice
from hashell.operations.actions import Action
from hashell.overview.live.event_detection import add_start_times, events_between
from hashell.status.dashboard.board import Board
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.notices import (
    attribute_to_author,
    format_problem_count,
    list_findings,
    merge_by_urgency,
    notices_of,
)
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.tui.cluster_view import ClusterView
from hashell.tui.panes.header import header_text
from hashell.tui.table_rows.board import Folds, board_columns, board_rows
from hashell.why.detail_report import build_resource_details
from hashell.why.nodes import explain_node
from hashell.why.resources import explain_resource
from tests.status.clusters import _op, cluster
from tests.status.dashboard.cibs import dead, with_meta, without
from tests.tui.stage import Stage

NOW = 1_700_000_100.0


def seen(cib: etree._Element) -> Board:
    return build_board(cib, now=NOW)


def notices(cib: etree._Element) -> list[str]:
    return [notice.what for notice in notices_of(seen(cib))]


def down(cib: etree._Element) -> list[str]:
    return [problem.what for problem in problems_of(seen(cib)) if problem.down]


def ruled(cib: etree._Element, resource: str, *nodes: int) -> etree._Element:
    """Return the CIB with location constraints that ban a resource from these nodes."""
    constraints = cib.find("configuration/constraints")
    for node in nodes:
        attributes = {"rsc": resource, "node": f"node{node}", "score": "-INFINITY"}
        etree.SubElement(constraints, "rsc_location", id=f"{resource}-not-{node}", **attributes)
    return cib


def with_option(cib: etree._Element, name: str, value: str) -> etree._Element:
    etree.SubElement(
        cib.find("configuration/crm_config/cluster_property_set"), "nvpair", id=name, name=name, value=value
    )
    return cib


def stopped(cib: etree._Element, name: str, when: int) -> etree._Element:
    """Return the CIB with a completed stop of the resource."""
    history = cib.find(f"status//lrm_resource[@id='{name}']")
    history.remove(history.find(f"lrm_rsc_op[@id='{name}_last_0']"))
    history.append(etree.fromstring(_op(name, "stop", when - 1_700_000_000)))
    return cib


def test_healthy_cluster_has_no_notices() -> None:
    assert notices(cluster()) == []
    assert [format_problem_count(*counts) for counts in ((0, 0), (1, 0), (0, 2), (2, 1))] == [
        "no problems",
        "1 problem",
        "2 notices",
        "2 problems, 1 notice",
    ]


def test_deliberate_stop_is_a_notice_with_its_time_and_author() -> None:
    cib = stopped(with_meta(cluster(), "www", "target-role", "Stopped"), "www", 1_700_000_050)
    board = replace(seen(cib), last_change="", changed_by="anna")
    (notice,) = notices_of(board)
    assert notice.what == "www is stopped on purpose" and notice.remedy == "resource start www"
    assert (notice.since, notice.by, notice.severe, notice.notice) == (1_700_000_050, "", False, True)

    changed = time.strftime("%a %b %d %H:%M:%S %Y", time.localtime(1_700_000_049))
    (notice,) = notices_of(replace(board, last_change=changed))
    assert notice.time(NOW).endswith(", by anna")
    late = replace(notice, by="", since=1_700_000_060)
    assert attribute_to_author([late], replace(board, last_change=changed)) == [late]


@pytest.mark.parametrize(
    ("gone", "told"),
    [
        (("ip", "www"), ["ip is stopped on purpose, and www waits for it"]),
        (("disk", "ip", "www"), ["disk-clone is stopped on purpose, and web waits for it"]),
    ],
)
def test_dependent_of_a_deliberately_stopped_resource_waits_and_is_no_outage(
    gone: tuple[str, ...], told: list[str]
) -> None:
    """The dependency comes from the order of a group or from constraints."""
    first = "disk-clone" if "disk" in gone else gone[0]
    cib = with_meta(without(cluster(), *gone), first, "target-role", "Stopped")
    board = seen(cib)
    assert down(cib) == [] and notices(cib) == told
    marks = {view.id: view.flags() for view in board.resources}
    assert marks["www"] == [f"waits for {first}"] and not any("SHOULD RUN" in each for each in marks.values())


def test_member_of_an_unordered_uncollocated_group_does_not_wait() -> None:
    cib = with_meta(without(cluster(), "ip", "www"), "ip", "target-role", "Stopped")
    for name in ("ordered", "collocated"):
        with_meta(cib, "web", name, "false")
    assert down(cib) == ["web is not running"]


def test_missing_ticket_is_a_notice_that_names_the_waiting_resource() -> None:
    cib = without(cluster(), "db")
    cib.find("status/tickets/ticket_state").set("granted", "false")
    (notice,) = notices_of(seen(cib))
    assert notice.text.startswith(
        "ticket paris is not granted to this site: db waits for it; `site ticket grant paris`"
    )
    assert next(view for view in seen(cib).resources if view.id == "db").flags() == ["no ticket paris"]


def test_rules_are_not_blamed_for_unhealthy_nodes() -> None:
    cib = with_option(ruled(cluster(), "web", 2, 3), "node-health-strategy", "migrate-on-red")
    assert [view.resource for view in seen(cib).confined] == ["web"]
    for node in cib.xpath("configuration/nodes/node[@uname != 'node1']"):
        block = etree.SubElement(node, "instance_attributes", id=f"health-{node.get('id')}")
        etree.SubElement(block, "nvpair", id=f"disk-{node.get('id')}", name="#health_disk", value="red")
    assert not seen(cib).confined


def test_resource_confined_to_one_node_gives_a_notice_with_the_constraints() -> None:
    cib = ruled(cluster(), "web", 2, 3)
    (notice,) = notices_of(seen(cib))
    assert notice.what == "web can run only on node1 and cannot fail over: web-not-2 web-not-3 keep it off node2 node3"
    assert notice.remedy == "why web node2"
    assert notices(ruled(cluster(), "web", 3)) == []


def test_bans_on_every_node_are_the_reason_rather_than_an_old_failure() -> None:
    cib = ruled(stopped(cluster(db_failed=True), "db", 1_700_000_030), "db", 1, 2, 3)
    assert down(cib) == ["db is not running: db-not-1 db-not-2 db-not-3 keep it off node1 node2 node3"]


def test_resources_in_maintenance_mode_are_shown_as_unmonitored() -> None:
    cib = with_option(cluster(), "maintenance-mode", "true")
    assert notices(cib) == ["the cluster is in maintenance: nothing is monitored, so the status may be out of date"]
    board = seen(cib)
    rows = {
        row.key: dict(zip(board_columns(board), (text for text, _ in row.cells)))
        for row in board_rows(board, Folds(False))
    }
    assert (rows["www"]["node1"], rows["www"]["State"], rows["web"]["node1"]) == ("run?", "was Started", "run 2?")
    view = ClusterView(Stage(cib).watched)
    view.came(replace(view.live, board=board, cib=cib, when=NOW))
    view.trouble = ""
    assert "resources 0/6 + 6 unwatched" in header_text(view, 0.0, NOW, {}, False).plain


def test_group_with_an_unmonitored_member_is_shown_as_uncertain() -> None:
    """A collapsed group is all that the user sees of its members."""
    board = seen(with_meta(cluster(), "www", "maintenance", "true"))
    state = board_columns(board).index("State")
    rows = {row.key: row.cells[state] for row in board_rows(board, Folds(True))}
    assert rows["web"] == ("was Started", "mark")


def test_standby_unmanaged_and_maintenance_each_give_one_notice() -> None:
    assert notices(without(cluster(standby=3), "disk")) == [
        "node3 is in standby: it runs nothing, and is unavailable for failover"
    ]
    assert notices(with_meta(cluster(), "web", "is-managed", "false")) == [
        "web is unmanaged: it is not restarted if it fails"
    ]
    assert notices(with_meta(cluster(), "web", "maintenance", "true")) == ["web is in maintenance and not monitored"]


@pytest.mark.parametrize("standby", [0, 3])
def test_pending_node_is_reported_in_standby_only_if_configured(standby: int) -> None:
    cib = cluster(standby=standby)
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")  # without, nothing joins for long
    cib.find("status/node_state[@id='3']").set("join", "pending")
    assert seen(cib).nodes[2].state == "pending"
    assert len([text for text in notices(cib) if "in standby" in text]) == (standby == 3)


def test_standby_notice_lists_resources_still_on_the_node() -> None:
    """Otherwise the user might switch the node off."""
    assert notices(cluster(standby=2)) == [
        "node2 is in standby, but still has disk db, and is unavailable for failover"
    ]
    assert (
        explain_node(cluster(standby=2), "node2").answers[0].text
        == "node2 does not accept resources, and still has disk, db"
    )
    assert notices(dead(cluster(standby=3), "node3")) == ["node3 is in standby, and is unavailable for failover"]


def test_lost_quorum_is_the_first_problem_and_gives_its_consequence() -> None:
    cib = without(cluster(lost=2), "db")
    cib.set("have-quorum", "0")
    first, second, *_ = problems_of(seen(cib))
    said = "this partition has no quorum: all resources must stop"
    assert (
        first.text
        == f"{said}; `cluster start node2` restores a vote, and `help Quorum` explains how to continue without it"
    )
    assert second.what == "db is not running (no quorum)"


def test_outage_for_lack_of_quorum_is_one_problem() -> None:
    cib = without(cluster(lost=2))
    cib.set("have-quorum", "0")
    assert [(each.state, each.remedy) for each in problems_of(seen(cib)) if each.down] == [
        ("no quorum", "cluster start node2")
    ]


def test_minority_partition_does_not_report_the_others_resources_as_down() -> None:
    cib = dead(cluster(web_on=3), "node2")
    cib.set("have-quorum", "0")
    first, *others = problems_of(seen(dead(cib, "node3")))
    assert first.text == (
        "this partition has no quorum: all resources must stop here; "
        "node2 node3 may be running resources: check there first; "
        "`corosync status` shows whether the nodes reach each other, "
        "and `cluster start node2` starts that node if it is stopped"
    )
    assert not [
        each.what for each in others if "not promoted on any node" in each.what or "cluster start" in each.remedy
    ]


@pytest.mark.parametrize("expected", ["member", "down"])
def test_without_fencing_resources_of_unreachable_nodes_are_unknown(expected: str) -> None:
    cib = dead(dead(cluster(web_on=3), "node2"), "node3")
    cib.find("status/node_state[@uname='node3']").set("expected", expected)
    cib.set("have-quorum", "0")
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "false")
    board = seen(cib)
    first, *others = problems_of(board)
    assert "node2 node3 may be running resources" in first.what and first.remedy == "corosync status"
    assert next(view for view in board.resources if view.id == "web").state == "Unknown"
    assert not [each.what for each in others if "not run" in each.what or "nothing is running" in each.what]


def test_resource_details_first_say_that_other_nodes_may_be_running_it() -> None:
    cib = dead(dead(cluster(web_on=3), "node2"), "node3")
    cib.set("have-quorum", "0")
    (_, why), *_ = build_resource_details(snapshot_of(cib), "web").sections
    assert why[0].startswith("node2 node3 may be running resources")
    assert explain_resource(cib, "web").lines()[0] == why[0]


def test_minority_partition_is_first_advised_how_to_regain_a_vote() -> None:
    cib = dead(cluster(lost=3), "node2")
    cib.set("have-quorum", "0")
    assert problems_of(seen(cib))[0].text == (
        "this partition has no quorum: all resources must stop here; "
        "node2 may be running resources: check there first; "
        "`cluster start node3` restores a vote"
    )


def test_unclean_node_without_a_fence_device_points_to_the_fencing_help() -> None:
    cib = dead(cluster(), "node3")
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    told = next(problem for problem in problems_of(seen(cib)) if problem.subject == "node3")
    assert told.remedy == "help Fencing" and "there is no fencing device" in told.what


def test_unclean_node_and_its_failed_fence_device_are_one_problem() -> None:
    cib = cluster()
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    device = {"id": "power", "class": "stonith", "type": "fence_ipmilan"}
    etree.SubElement(cib.find("configuration/resources"), "primitive", device)
    failed = etree.SubElement(cib.find("status/node_state[@uname='node1']/lrm/lrm_resources"), "lrm_resource", device)
    failed.append(etree.fromstring(_op("power", "start", 30, 1)))
    lost = {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"}
    cib.find("status/node_state[@uname='node3']").attrib.update(lost)
    told = [problem for problem in problems_of(seen(cib)) if "power" in problem.what]
    (problem,) = told
    assert problem.what.startswith(
        "node3 is UNCLEAN and may still be running resources: it is waiting to be fenced, "
        "and its fence device power is not running"
    )
    assert "the database is gone" in problem.what and problem.remedy == "configure edit power"


def test_failure_that_names_a_parameter_suggests_configure_edit() -> None:
    cib = cluster(www_failed=True)
    params = etree.SubElement(cib.find(".//primitive[@id='www']"), "instance_attributes", id="p")
    etree.SubElement(params, "nvpair", id="p1", name="docroot", value="/srv/htdocs")
    cib.find("status//lrm_rsc_op[@exit-reason]").set("exit-reason", "docroot '/srv/htdocs' is not a folder")
    text = next(problem.text for problem in problems_of(seen(cib)) if problem.subject == "www")
    assert text.endswith(
        "; fix the cause, then run `resource cleanup www`; use `configure edit www` if its parameter docroot is wrong"
    )


def test_recovered_resource_gets_no_advice_to_edit_a_parameter() -> None:
    cib = cluster(db_failed=True)
    params = etree.SubElement(cib.find(".//primitive[@id='db']"), "instance_attributes", id="p")
    etree.SubElement(params, "nvpair", id="p1", name="port", value="81")
    cib.find("status//lrm_rsc_op[@exit-reason]").set("exit-reason", "another program listens on port 81")
    (history,) = cib.xpath("//lrm_resource[@id='db']")
    started = history.find("lrm_rsc_op[@operation='start']")
    history.append(started)
    started.set("call-id", "30")
    started.set("transition-magic", "0:0;30:1:0:u")
    (told,) = [problem for problem in problems_of(seen(cib)) if problem.subject == "db" and problem.kind == "resource"]
    assert told.text.endswith("port 81; it is running again; fix the cause, then run `resource cleanup db`")


def renamed(cib: etree._Element) -> etree._Element:
    """Return the CIB with node3 renamed so that its name contains the word "maintenance"."""
    return etree.fromstring(etree.tostring(cib).replace(b"node3", b"maintenance-3"))


def test_start_time_comes_only_from_events_about_the_same_state() -> None:
    before, board = seen(renamed(cluster())), seen(renamed(cluster(standby=3)))
    (notice,) = notices_of(board)
    events = [
        *events_between(before, board, NOW - 40),
        EventId.FENCING_SUCCEEDED.create(
            "fencing (on) of maintenance-3 succeeded, requested by somebody", when=NOW - 10, node="maintenance-3"
        ),
    ]
    (first,) = add_start_times([notice], events)
    assert first.since == NOW - 40
    assert add_start_times([notice], [], [first])[0].since == NOW - 40
    lost = Problem("power failed", Advice("`resource cleanup power`"), "resource", "power", since=5)
    off = Problem("power is stopped", Advice("`resource start power`"), "resource", "power", since=90)
    assert add_start_times([off], [], [lost])[0].since == 90
    gone = Problem(
        "node3 was fenced and is offline", Advice("`cluster start node3`"), "node", "node3", "node3", since=5
    )
    assert add_start_times([replace(gone, since=90)], [], [gone])[0].since == 90  # it was back in between


def test_stop_time_is_unknown_after_the_history_is_replaced_by_a_probe() -> None:
    cib = with_meta(stopped(cluster(), "db", 1_700_000_030), "db", "target-role", "Stopped")
    assert [notice.since for notice in notices_of(seen(cib))] == [1_700_000_030]
    history = etree.SubElement(cib.find("status/node_state[@id='3']/lrm/lrm_resources"), "lrm_resource", id="db")
    history.append(etree.fromstring(_op("db", "monitor", 40, 7)))
    (forgotten,) = notices_of(seen(cib))
    assert forgotten.since == 0
    known = replace(forgotten, since=50)
    assert [add_start_times([replace(forgotten, since=since)], [], [known])[0].since for since in (0, 40, 60)] == [
        50,
        50,
        60,
    ]


def test_maintenance_notice_is_not_dated_from_an_earlier_failure() -> None:
    (notice,) = notices_of(seen(with_meta(cluster(), "www", "maintenance", "true")))
    events = [
        EventId.RESOURCE_CHANGED.create(
            "www: Started on node1 → FAILED on node1", when=NOW - 80, bad=True, resource="www"
        )
    ]
    assert [add_start_times([notice], events, now=now)[0].since for now in (0, int(NOW))] == [0, NOW]


def test_reason_for_a_stopped_service_ranks_above_a_recovered_failure() -> None:
    resting, standby = (
        with_meta(stopped(cluster(), "db", 1_700_000_030), "db", "target-role", "Stopped"),
        cluster(standby=3),
    )
    lost, over = (Problem(what, Advice(), severe=what == "lost") for what in ("lost", "over"))
    notices = [*notices_of(seen(standby)), *notices_of(seen(resting))]
    told = [each.what.partition(" is ")[0] for each in merge_by_urgency([lost, over], notices)]
    assert told == ["lost", "db", "over", "node3"]


def test_stale_monitor_is_not_pending_on_a_stopped_resource() -> None:
    cib = cluster()
    history = cib.find("status//lrm_resource[@id='db']")
    pending = etree.fromstring(_op("db", "monitor", 19, interval=10_000, name="monitor"))
    pending.attrib.update({"op-status": "-1", "rc-code": "193", "transition-magic": "-1:193;19:1:0:u"})
    history.append(pending)
    marks = [view.pending for view in seen(cib).resources if view.id == "db"]
    stopped(cib, "db", 1_700_000_030)
    assert (marks, [view.pending for view in seen(cib).resources if view.id == "db"]) == (["monitor pending"], [""])


@pytest.mark.parametrize(
    ("resource", "change", "told", "remedy"),
    [
        ("www", {"enabled": "false"}, "not monitored, so failures go undetected: www", "www 11s"),
        ("www", {"interval": "0"}, "not monitored, so failures go undetected: www", "www 10s"),
        ("disk", {"role": ""}, "not monitored where promoted, so failures go undetected: disk", "disk:Promoted 11s"),
    ],
)
def test_unmonitored_resource_is_shown_as_uncertain(
    resource: str, change: dict[str, str], told: str, remedy: str
) -> None:
    cib = cluster()
    operation = cib.find(f".//primitive[@id='{resource}']/operations/op[@name='monitor'][last()]")
    for name, value in change.items():
        operation.set(name, value) if value else operation.attrib.pop(name)
    board = seen(cib)
    (notice,) = notices_of(board)
    assert (notice.what, notice.remedy) == (told, f"configure monitor {remedy}")
    assert (board.count_running(), board.unwatched()) == ((5, 6), 1)
    places = [row.cells[1][0] for row in board_rows(board, Folds(False)) if row.subject == resource]
    assert {"www": "run?", "disk": "PROMOTED?"}[resource] in places


def fenced(when: float, reason: str = "") -> FencingEvent:
    return FencingEvent("node3", "reboot", "success", "node1", "node1", "pacemaker-controld.7", int(when), reason)


def test_fencing_is_reported_until_some_minutes_after_the_node_returns() -> None:
    why = "stop of web failed on node3 (Error occurred)"
    (notice,) = notices_of(snapshot_of(cluster(), (fenced(NOW - 60, why),), when=NOW).board)
    assert notice.what == f"{why}; node3 was fenced and has rejoined" and notice.since == NOW - 60
    assert notice.by == "the cluster"  # whoever changed the configuration at that time
    assert not notices_of(snapshot_of(cluster(), (fenced(NOW - 3600, why),), when=NOW).board)
    away = cluster(lost=3)
    history = away.find("status/node_state[@id='3']/lrm")
    assert not [p for p in problems_of(snapshot_of(away, (fenced(NOW - 3600),), when=NOW).board) if "fenced" in p.what]
    history.getparent().remove(history)
    (told,) = [p for p in problems_of(snapshot_of(away, (fenced(NOW - 3600, why),), when=NOW).board) if p.node]
    assert told.what == f"{why}; node3 was fenced and is offline" and "`cluster start node3` brings it" in told.text


def test_a_constraint_of_a_move_is_a_problem_only_once_the_move_is_over() -> None:
    cib = cluster()
    cib.find(".//rsc_location[@id='cli-prefer-db']").set("node", "node3")
    assert "cli-prefer-db" in [p.subject for p in problems_of(seen(cib))]
    stop = etree.fromstring(_op("db", "stop", 19))
    stop.attrib.update({"op-status": "-1", "rc-code": "193", "transition-magic": "-1:193;19:1:0:u"})
    cib.find("status/node_state[@id='2']//lrm_resource[@id='db']").append(stop)
    board = seen(cib)
    assert "cli-prefer-db" not in [p.subject for p in problems_of(board)]
    notices = [(notice.what, notice.remedy) for notice in notices_of(board)]
    assert ("db is moving to node3 (cli-prefer-db)", "resource clear db") in notices


def test_a_list_of_findings_has_every_problem_before_any_notice() -> None:
    resting = with_meta(stopped(cluster(), "db", 1_700_000_030), "db", "target-role", "Stopped")
    findings = list_findings([Problem("a ban", Advice(), severe=False)], notices_of(seen(resting)))
    assert [each.notice for each in findings] == [False, True]


def test_stop_time_is_unknown_after_fencing_has_erased_the_history_of_a_node() -> None:
    cib = with_meta(stopped(cluster(), "db", 1_700_000_030), "db", "target-role", "Stopped")
    state = cib.find("status/node_state[@id='3']")
    state.attrib.update({"in_ccm": "0", "crmd": "0", "join": "down", "expected": "down"})
    state.remove(state.find("lrm"))
    assert [notice.since for notice in notices_of(seen(cib)) if notice.subject == "db"] == [0]


def test_maintenance_is_one_event_and_no_change_of_state() -> None:
    whole = Action("maintenance-on", "").predict(cluster())
    node = Action("node-maintenance", "node1").predict(cluster())
    resource = Action("maintenance-on", "db").predict(cluster())
    for cib, kind in ((whole, "cluster"), (node, "node"), (resource, "resource")):
        for old, new in ((cluster(), cib), (cib, cluster())):
            (event,) = events_between(seen(old), seen(new), NOW)
            assert event.kind == kind and "maintenance" in event.text
