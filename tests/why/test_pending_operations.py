"""Explanations of pending operations and of blocked starts."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.values.dates import from_epoch
from hashell.prediction.plan import plan_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.time_formats import format_clock
from hashell.why.detail_report import build_resource_details
from hashell.why.nodes import explain_node
from hashell.why.resources import explain_resource
from tests.stack.pengine.cibs import cib, primitive, ran, state, under_way
from tests.status.clusters import _op, cluster
from tests.status.dashboard.cibs import without

NOW = 1_700_000_100


def first(root: etree._Element, name: str) -> str:
    return explain_resource(root, name, now=from_epoch(NOW)).in_short()


def test_pending_start_is_reported_with_its_start_time_and_timeout() -> None:
    started = {"op-status": "-1", "rc-code": "193", "call-id": "-1", "last-rc-change": str(NOW - 9)}
    root = etree.fromstring(
        cib(
            primitive("www", '<op id="s" name="start" interval="0" timeout="40s"/>'),
            states=state(1, ran("www")) + state(2),
        )
    )
    operation = root.find("status//lrm_rsc_op")
    operation.attrib.update(started | {"transition-magic": f"-1:193;{operation.get('transition-key')}"})
    said = f"www is being started on n1 (since {format_clock(NOW - 9, NOW)}, timeout 40 s)"
    assert first(root, "www").startswith(said)


def test_pending_stop_is_reported_as_being_stopped() -> None:
    states = state(1, under_way("www", "stop")) + state(2)
    root = etree.fromstring(cib(primitive("www", target_role="Stopped"), states=states))
    assert first(root, "www").startswith("www is being stopped on n1")
    assert explain_node(root, "n1").answers[0].text == "n1 is online and runs www"
    said = first(etree.fromstring(cib(primitive("www"), states=states)), "www")
    assert said.startswith("www is being stopped on n1") and "; then it is started again" in said


def test_pending_demote_is_reported_as_being_demoted() -> None:
    meta = '<meta_attributes id="m"><nvpair id="p" name="promotable" value="true"/></meta_attributes>'
    clone = f'<clone id="dbs">{meta}{primitive("db")}</clone>'
    root = etree.fromstring(cib(clone, states=state(1, under_way("db", "demote")) + state(2, ran("db"))))
    assert first(root, "dbs").startswith("db is being demoted on n1")
    assert not plan_of(root).changes


@pytest.mark.parametrize(
    "states",
    [
        state(1, under_way("vm", "migrate_to")) + state(2),
        state(1, ran("vm", "migrate_to")) + state(2, under_way("vm", "migrate_from")),
    ],
    ids=["to", "from"],
)
def test_pending_migration_is_reported_as_being_migrated(states: str) -> None:
    root = etree.fromstring(cib(primitive("vm", allow_migrate="true"), states=states))
    for operation in root.iter("lrm_rsc_op"):
        operation.attrib.update({"migrate_source": "n1", "migrate_target": "n2"})
    assert first(root, "vm").startswith("vm is being migrated from n1 to n2")


def test_pending_probe_is_reported_as_an_unknown_state() -> None:
    root = etree.fromstring(cib(primitive("www"), states=state(1, ran("www", "monitor", rc=193)) + state(2)))
    operation = root.find("status//lrm_rsc_op")
    operation.attrib.update({"op-status": "-1", "transition-magic": f"-1:193;{operation.get('transition-key')}"})
    said = "the state of www is not known yet: it is being probed on n1; if it is stopped, it will be started on n"
    assert first(root, "www").startswith(said)


def test_start_without_quorum_is_reported_as_blocked() -> None:
    root = without(cluster(lost=2), "db")
    root.set("have-quorum", "0")
    assert first(root, "db").startswith(
        "db is stopped: it is assigned to node3, but cannot be started: there is no quorum"
    )


def test_lost_quorum_comes_before_the_bans_of_a_stopped_resource() -> None:
    root = without(cluster(lost=2), "db")
    for node in ("node1", "node2", "node3"):
        ban = {"id": f"not-{node}", "rsc": "db", "node": node, "score": "-INFINITY"}
        etree.SubElement(root.find("configuration/constraints"), "rsc_location", ban)

    def find_first_kind(quorum: str) -> str:
        root.set("have-quorum", quorum)
        answers = explain_resource(root, "db", now=from_epoch(NOW)).answers
        return next(each for each in answers if each.question == "stopped").causes[0].kind

    assert find_first_kind("0") == "quorum" != find_first_kind("1")


def test_first_suggestion_edits_the_parameter_that_the_reason_names() -> None:
    root = cluster(db_failed=True)
    params = etree.SubElement(root.find(".//primitive[@id='db']"), "instance_attributes", id="p")
    etree.SubElement(params, "nvpair", id="p1", name="state", value="database")
    story = build_resource_details(snapshot_of(root, when=NOW), "db")
    assert story.commands[:2] == ["configure edit db", "resource cleanup db"]
    root.find("status//lrm_resource[@id='db']").append(etree.fromstring(_op("db", "monitor", 22, 1, name="second")))
    assert "resource stop db" in build_resource_details(snapshot_of(root, when=NOW), "db").commands
