"""Detail reports for resources, nodes and constraints."""

from __future__ import annotations

from dataclasses import replace

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.why.detail_report import build_element_details, build_node_details, build_resource_details
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster

NOW = 1_700_000_100.0


def test_failed_resource_details_quote_the_log_and_suggest_a_cleanup() -> None:
    asked = []

    def logs(words: tuple[str, ...], when: float) -> list[str]:
        asked.append((words, when))
        return ["a line of the log"]

    shot = snapshot_of(cluster(db_failed=True), when=NOW)
    story = build_resource_details(shot, "db", logs=logs)
    assert "reason: the database is gone" in story.text() and "a line of the log" in story.text()
    assert asked == [(("db",), 1_700_000_020.0)]
    assert any(command.startswith("resource cleanup db") for command in story.commands)


def test_node_and_constraint_details_suggest_commands() -> None:
    shot = snapshot_of(cluster(standby=3), when=NOW)
    assert "node online node3" in build_node_details(shot, "node3").commands
    assert "ip: Started" in build_node_details(shot, "node1").text()
    story = build_element_details(shot, "cli-prefer-db")
    assert story.commands == ["resource clear db", "configure delete cli-prefer-db"]


def test_node_details_suggest_a_cleanup_of_its_failures() -> None:
    shot = snapshot_of(cluster(db_failed=True), when=NOW)
    assert "resource cleanup db node2" in build_node_details(shot, "node2").commands


def test_the_configuration_is_shown_in_the_crm_language() -> None:
    cib = cluster()
    cib.find(".//group").insert(0, etree.Comment("# what made it"))
    shot = snapshot_of(cib, when=NOW)
    text = build_resource_details(shot, "web").text()
    assert "group web ip www" in text and "primitive ip IPaddr2" in text and "<" not in text
    assert "location cli-prefer-db db role=Started inf: node2" in build_element_details(shot, "cli-prefer-db").text()
    assert "it does not exist" in build_element_details(shot, "gone").text()


def test_details_mention_a_start_that_followed_a_fencing() -> None:
    fenced = FencingEvent("node3", "reboot", "success", "node1", "node1", "crmd.7", 1_700_000_000, "")
    told = build_resource_details(snapshot_of(cluster(), (fenced,), when=NOW), "ip").text()
    assert "ip started on node1 on " in told and "after node3 was fenced" in told
    earlier = replace(fenced, when=fenced.when - 3600)
    assert "was fenced" not in build_resource_details(snapshot_of(cluster(), (earlier,), when=NOW), "ip").text()


def test_missing_agent_is_listed_as_a_manual_step() -> None:
    story = build_resource_details(snapshot_of(probed(status=7, rc=5)), "web")
    assert story.by_hand[0] == "install its agent on n1: apt-get install pacemaker-resource-agents"


def test_probe_error_explains_that_the_agent_must_return_7() -> None:
    shot = snapshot_of(probed(status=0, rc=1))
    assert shot.board.failures[0].reason.endswith("it must return 7 if the resource is stopped")
    assert "must return 7" in build_resource_details(shot, "web").sections[0][1][1]


def probed(status: int, rc: int) -> etree._Element:
    """Return a two-node CIB in which the probe of web ended with this status and exit code."""
    key = "3:3:7:xxxxxxxx-xxxx-xxxx-xxxx-xxxxxxxxxxxx"
    failure = (
        f'<lrm_rsc_op id="web_last_failure_0" operation="monitor" operation_key="web_monitor_0" interval="0" '
        f'transition-key="{key}" transition-magic="{status}:{rc};{key}" call-id="5" rc-code="{rc}" '
        f'op-status="{status}" crm_feature_set="3.20.0"/>'
    )
    states = "".join(state(node, ran("web", "monitor", rc=rc, more=failure)) for node in (1, 2))
    root = etree.fromstring(cib(primitive("web"), states=states))
    for operation in root.iter("lrm_rsc_op"):
        operation.set("op-status", str(status))
    return root
