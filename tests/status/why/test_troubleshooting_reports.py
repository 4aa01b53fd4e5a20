"""The stories of resources, nodes and constraints."""

from __future__ import annotations

from dataclasses import replace

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.status.dashboard.cluster_snapshot import snapshot_of
from hashell.status.why.troubleshooting_reports import build_element_details, build_node_details, build_resource_details
from tests.stack.pengine.cibs import cib, primitive, ran, state
from tests.status.clusters import cluster

NOW = 1_700_000_100.0


def test_the_story_of_a_failed_resource_quotes_the_log_and_names_what_helps() -> None:
    asked = []

    def logs(words: tuple[str, ...], when: float) -> list[str]:
        asked.append((words, when))
        return ["a line of the log"]

    shot = snapshot_of(cluster(db_failed=True), when=NOW)
    story = build_resource_details(shot, "db", logs=logs)
    assert "reason: the database is gone" in story.text() and "a line of the log" in story.text()
    assert asked == [(("db",), 1_700_000_020.0)]
    assert any(command.startswith("resource cleanup db") for command in story.commands)


def test_stories_of_nodes_and_constraints() -> None:
    shot = snapshot_of(cluster(standby=3), when=NOW)
    assert "node online node3" in build_node_details(shot, "node3").commands
    assert "ip: Started" in build_node_details(shot, "node1").text()
    story = build_element_details(shot, "cli-prefer-db")
    assert story.commands == ["resource clear db", "configure delete cli-prefer-db"]


def test_the_story_of_a_node_cleans_up_what_failed_there() -> None:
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


def test_who_has_come_from_a_lost_node_says_so() -> None:
    fenced = FencingEvent("node3", "reboot", "success", "node1", "node1", "crmd.7", 1_700_000_000, "")
    told = build_resource_details(snapshot_of(cluster(), (fenced,), when=NOW), "ip").text()
    assert "ip started on node1 on " in told and "after node3 was fenced" in told
    earlier = replace(fenced, when=fenced.when - 3600)
    assert "was fenced" not in build_resource_details(snapshot_of(cluster(), (earlier,), when=NOW), "ip").text()


def test_what_has_to_be_installed_first_is_named_before_the_commands() -> None:
    story = build_resource_details(snapshot_of(probed(status=7, rc=5)), "web")
    assert story.by_hand[0] == "install its agent on n1: apt-get install pacemaker-resource-agents"


def test_an_agent_that_calls_a_stopped_service_an_error_is_told_what_to_answer() -> None:
    shot = snapshot_of(probed(status=0, rc=1))
    assert shot.board.failures[0].reason.endswith("it must return 7 if the resource is stopped")
    assert "must return 7" in build_resource_details(shot, "web").sections[0][1][1]


def probed(status: int, rc: int) -> etree._Element:
    """Two nodes on which the probe of web has ended so."""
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
