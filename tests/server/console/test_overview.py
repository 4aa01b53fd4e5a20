"""The console's overview document."""

import pytest

from hashell.lightclass import replace
from hashell.model.cib.hidden_parts import Hidden, mark_hidden_parts
from hashell.overview.assembly import assemble_status
from hashell.server.console.overview import build_overview
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.snapshot import snapshot_of
from tests.server.console.overviews import describe, find
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import dead, with_meta, without


def test_a_failure_comes_first_with_its_reason():
    overview = describe(cluster(db_failed=True))
    first = overview["problems"][0]
    assert (overview["tone"], first["subject"]) == ("bad", "db")
    assert "the database is gone" in first["text"]


@pytest.mark.parametrize(
    ("cib", "state", "tone"),
    [
        (cluster(), "Started", "ok"),
        (cluster(db_failed=True), "Failed", "bad"),
        (dead(cluster(), "node2"), "Lost", "bad"),
        (without(cluster(), "db"), "Stopped", "bad"),
        (with_meta(without(cluster(), "db"), "db", "target-role", "Stopped"), "Stopped", "off"),
        (with_meta(cluster(), "db", "maintenance", "true"), "was Started", "warn"),
    ],
)
def test_only_a_running_monitored_resource_is_green(cib, state, tone):
    entry = find(cib, "db")
    assert (entry["state"], entry["tone"]) == (state, tone)


def test_resources_with_problems_come_first():
    def list_top_level(cib):
        return [entry["id"] for entry in describe(cib)["resources"] if not entry["ancestors"]]

    assert list_top_level(cluster())[0] != "db"
    assert list_top_level(cluster(db_failed=True))[0] == "db"


def test_an_instance_stands_for_its_clone_whose_promoted_role_can_move():
    assert find(cluster(), "disk")["target"] == "disk-clone"
    assert find(cluster(), "disk-clone")["occupied"] == ["node1"]


def test_a_filtered_cib_has_no_verdict_but_still_a_version():
    cib = cluster()
    cib.attrib.clear()
    overview = describe(cib)
    assert (overview["tone"], overview["facts"]) == ("unknown", {})
    assert describe(with_meta(cib, "db", "priority", "1"))["version"] != overview["version"]


def test_a_hidden_status_is_not_reported_as_an_outage():
    cib = cluster()
    cib.remove(cib.find("status"))
    mark_hidden_parts(cib, Hidden.STATE)
    overview = build_overview(snapshot_of(cib), (), restricted=True)
    assert {entry["tone"] for entry in [overview, *overview["nodes"], *overview["resources"]]} == {"unknown"}


def test_a_file_without_status_is_not_called_healthy():
    cib = cluster()
    del cib.find("status")[:]
    snapshot = snapshot_of(cib)
    board = assemble_status(snapshot.board, cib, DaemonState(), 0.0, "file")
    overview = build_overview(replace(snapshot, board=board), [])
    assert (overview["tone"], overview["facts"]) == ("unknown", {})
    assert {node["tone"] for node in overview["nodes"]} == {"off"}
