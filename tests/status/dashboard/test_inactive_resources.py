"""A resource that should run and does not is the first problem, and those of an unclean node are shown as lost."""

from __future__ import annotations

import json
from pathlib import Path

import pytest
from lxml import etree

from hashell.model.text.xml_format import pretty
from hashell.status.dashboard.board_builder import build_board, read_status
from hashell.status.dashboard.problem import Problem
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.metrics import list_instances
from tests.stack.pengine.cibs import cib, clone, group, primitive, ran, state
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import dead, with_meta, without
from tests.support.hashellcommand import Hashell
from tests.why.situations import failcount, failed

NOW = 1_700_000_100.0


def problems(cib: etree._Element) -> list[Problem]:
    return problems_of(build_board(cib, now=NOW))


def test_everything_down_is_the_first_problem() -> None:
    first = problems(without(cluster()))[0]
    assert first.what == "nothing is running, but 3 resources should be: web disk-clone db" and first.severe


@pytest.mark.parametrize(
    ("gone", "told"),
    [
        (("db",), ["db is not running"]),
        (("www",), ["www is not running"]),
        (("ip", "www"), ["web is not running"]),
        (("www", "db"), ["2 resources are not running: www db"]),
        ((), []),
    ],
)
def test_stopped_resource_is_reported_once_under_its_top_level_name(gone: tuple[str, ...], told: list[str]) -> None:
    cib = without(cluster(), *gone) if gone else cluster()
    assert [problem.what for problem in problems(cib) if problem.down] == told


def test_long_list_of_stopped_resources_is_truncated_with_a_count() -> None:
    cib = cluster()
    for number in range(20):
        etree.SubElement(
            cib.find("configuration/resources"),
            "primitive",
            {"id": f"r{number}", "class": "ocf", "provider": "pacemaker", "type": "Dummy"},
        )
    what = problems(cib)[0].what
    assert what.startswith("20 resources are not running: r0 ") and what.endswith(" and 8 more")


def test_resource_stopped_by_target_role_or_ticket_is_no_outage() -> None:
    assert not [p for p in problems(with_meta(without(cluster(), "db"), "db", "target-role", "Stopped")) if p.down]
    cib = without(cluster(), "db")
    cib.find("status/tickets/ticket_state").set("granted", "false")
    cib.find(".//rsc_ticket").set("loss-policy", "stop")
    assert not [p for p in problems(cib) if p.down]


def test_stop_all_resources_is_reported_instead_of_each_resource() -> None:
    cib = without(cluster())
    options = cib.find(".//cluster_property_set")
    etree.SubElement(options, "nvpair", id="sa", name="stop-all-resources", value="true")
    assert [p.what for p in problems(cib) if p.down] == ["stop-all-resources=true keeps all resources stopped"]


def test_failed_start_is_reported_once_with_its_failure() -> None:
    cib = cluster(db_failed=True)
    history = cib.find(".//lrm_resource[@id='db']")
    start = history.find("lrm_rsc_op[@operation='start']")
    history.remove(start)
    failed = history.find("lrm_rsc_op")
    failed.attrib.update({"operation": "start", "operation_key": "db_start_0", "interval": "0"})
    stop = dict(start.attrib, id="db_stop_0", operation="stop", operation_key="db_stop_0", **{"call-id": "30"})
    stop["transition-magic"] = "0:0;30:1:0:u"
    etree.SubElement(history, "lrm_rsc_op", stop)
    about = [p for p in problems(cib) if p.subject == "db"]
    assert [p.what.partition(" (")[0] for p in about] == ["db is not running: start of db failed on node2"]
    assert about[0].severe and about[0].remedy == "resource cleanup db"


def test_promotable_clone_without_a_promoted_instance_is_a_problem() -> None:
    cib = cluster()
    for operation in cib.iter("lrm_rsc_op"):
        if operation.get("operation") == "promote":
            operation.attrib.update({"operation": "start", "operation_key": "disk_start_0"})
    assert "disk-clone is not promoted on any node" in [p.what for p in problems(cib) if p.down]
    assert not [p for p in problems(with_meta(cib, "disk-clone", "target-role", "Unpromoted")) if p.down]


def test_instance_promoted_on_an_unclean_node_is_not_reported_as_unpromoted() -> None:
    """Otherwise the user might promote another instance by hand and get two primaries."""
    first, *others = problems(dead(cluster(), "node1"))
    assert first.what.startswith("node1 is UNCLEAN and may still be running resources")
    assert first.what.endswith("disk may still be promoted there")
    assert not [each for each in others if "promoted" in each.what]


def test_resource_on_an_unclean_node_is_lost_on_the_dashboard() -> None:
    board = build_board(dead(cluster(), "node2"), now=NOW)
    (db,) = [view for view in board.resources if view.id == "db"]
    assert (db.state, db.nodes, db.serves, db.problem) == ("Lost", ("node2",), False, True)
    assert board.count_running() == (4, 6)


def test_resource_on_an_unclean_node_is_lost_in_status_output(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(pretty(dead(cluster(), "node2")))
    assert "db\t(ocf:pacemaker:Dummy):\t Lost node2 (UNCLEAN)" in hashell("status").out
    assert "db\t(ocf:pacemaker:Dummy):\t Lost node2 (UNCLEAN)" in hashell("resource", "status").out
    assert "it may still be running" in hashell("resource", "status", "db").out
    (db,) = [one for one in json.loads(hashell("status", "json").out)["resources"] if one["id"] == "db"]
    assert (db["role"], db["active"]) == ("Lost", False)


def test_crm_mon_output_shows_a_lost_resource_as_started(hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_text(pretty(dead(cluster(), "node2")))
    assert "db\t(ocf:pacemaker:Dummy):\t Started node2 (UNCLEAN)" in hashell("monitor", "--once", "-r").out
    assert 'role="Started"' in hashell("status", "xml").out


def test_metrics_do_not_count_a_lost_resource_as_active() -> None:
    found = list_instances(read_status(dead(cluster(), "node2"), NOW))
    (db,) = [one for one in found if one.resource == "db"]
    assert (db.role, db.flags["active"]) == ("lost", False)


def test_permanently_failed_clone_instances_count_as_missing() -> None:
    stopped = ran("web", "stop", more=failed("web", "start", call=0))
    given_up = failcount("web", "start", "INFINITY")
    states = state(1, ran("web")) + state(2, stopped, attrs=given_up) + state(3, stopped, attrs=given_up)
    board = build_board(etree.fromstring(cib(clone("all", primitive("web")), nodes=3, states=states)))
    assert board.resources[0].state == "Started 1/3" and board.resources[0].problem
    assert board.count_running()[1] == 3


@pytest.mark.parametrize("is_frozen", [False, True])
def test_a_dependent_resource_waits_for_the_ticket_unless_its_dependency_runs(is_frozen: bool) -> None:
    constraints = (
        '<rsc_ticket id="t" rsc="ip" ticket="paris" loss-policy="freeze"/>'
        '<rsc_colocation id="c" rsc="web" with-rsc="ip" score="INFINITY"/>'
    )
    states = state(1, ran("ip", "start" if is_frozen else "stop"), ran("web", "stop"))
    root = etree.fromstring(cib(primitive("ip") + primitive("web"), constraints, nodes=1, states=states))
    web = next(view for view in build_board(root, now=NOW).resources if view.id == "web")
    assert (web.inactive, web.ticket) == ((True, "") if is_frozen else (False, "paris"))


def test_a_group_member_that_no_node_can_run_is_one_problem() -> None:
    refused = ran("web", "monitor", 5).replace("1:1:5:", "1:1:7:").replace("_last_0", "_last_failure_0")
    states = state(1, ran("ip"), refused) + state(2, ran("ip", "stop"), refused)
    root = etree.fromstring(cib(group("site", primitive("ip"), primitive("web")), states=states))
    problems = problems_of(build_board(root, now=NOW))
    assert [(each.subject, each.down) for each in problems if each.kind == "resource"] == [("web", True)]
