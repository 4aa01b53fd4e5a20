"""Explanations of a node's state."""

from __future__ import annotations

from dataclasses import replace

from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.values.dates import format_local_time, from_epoch
from hashell.operations.actions import Action
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.why.detail_report import build_node_details
from hashell.why.nodes import explain_node, is_node
from hashell.why.remedies import apply_remedy
from tests.status.clusters import cluster

WHEN = 1_700_000_000
STARTED = (
    '<lrm_rsc_op id="web1_last_0" operation="start" operation_key="web1_start_0" call-id="1" rc-code="0" '
    'op-status="0" interval="0" transition-key="1:1:0:x" transition-magic="0:0;1:1:0:x"/>'
)


def fenced(state: str, action: str = "reboot") -> FencingEvent:
    return FencingEvent("node1", action, state, "node3", "node2", "crmd", WHEN, "peer is gone")


def test_fenced_node_reports_its_fencing_first() -> None:
    first, asked, second, *_ = explain_node(cluster(), "node1", [fenced("success"), fenced("success", "on")]).lines()
    assert first.startswith(
        f"node1 was fenced on {format_local_time(WHEN)} by node3 (peer is gone); `history failover node1`"
    )
    assert asked == "  - requested by the cluster, whose DC was node2"
    assert second.startswith("node1 is online and runs ")
    pending = replace(fenced("pending"), when=0, delegate="")
    assert explain_node(cluster(), "node1", [pending]).lines()[0].startswith("node1 is being fenced (peer is gone);")
    assert "could not be fenced" in explain_node(cluster(), "node1", [fenced("failed")]).lines()[0]


def test_node_that_accepts_no_resources_gives_the_reason() -> None:
    cib = cluster()
    for state in cib.iterfind("status/node_state[@uname='node1']"):
        state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})
    lines = explain_node(cib, "node1").lines()
    assert (
        lines[0] == "node1 does not accept resources:" and "offline" in lines[1] and "cluster start node1" in lines[2]
    )


def test_node_names_are_distinguished_from_other_names() -> None:
    assert is_node(cluster(), "node1") and not is_node(cluster(), "ip") and not is_node(cluster(), "node77")


def _with_connection(history: str) -> etree._Element:
    """Return a cluster with the remote node web1, whose connection has this history on node1."""
    cib = cluster()
    resources, lrm = (
        cib.find("configuration/resources"),
        cib.find("status/node_state[@uname='node1']/lrm/lrm_resources"),
    )
    assert resources is not None and lrm is not None
    resources.append(etree.fromstring('<primitive id="web1" class="ocf" provider="pacemaker" type="remote"/>'))
    entry = etree.SubElement(
        lrm, "lrm_resource", {"id": "web1", "class": "ocf", "provider": "pacemaker", "type": "remote"}
    )
    entry.append(etree.fromstring(history))
    return cib


def test_a_remote_node_is_explained_with_its_connection() -> None:
    cib = _with_connection(STARTED)
    assert is_node(cib, "web1")
    lines = explain_node(cib, "web1").lines()
    assert lines[0] == "web1 is online and runs nothing."
    assert any(line.startswith("the connection web1 ") and "node1" in line for line in lines)
    never = STARTED.replace("start", "monitor").replace('rc-code="0"', 'rc-code="7"').replace("1:1:0:x", "1:1:7:x")
    assert (
        explain_node(_with_connection(never.replace("0:0;", "0:7;")), "web1").lines()[0] == "web1 is not connected yet."
    )


def test_remote_node_in_maintenance_with_its_connection_host_names_that_host() -> None:
    cib = _with_connection(STARTED)
    etree.SubElement(cib.find("status"), "node_state", id="web1", uname="web1", remote_node="true", in_ccm="true")
    cib = Action("node-maintenance", "node1").predict(cib)
    (cause,) = explain_node(cib, "web1").answers[0].causes
    assert cause.remedy == "node ready node1"
    assert build_node_details(snapshot_of(cib, when=WHEN), "web1").commands == [cause.remedy]
    assert not explain_node(apply_remedy(cib, cause.remedy), "web1").answers[0].causes


def test_remote_node_that_is_still_connecting_is_shown_as_offline() -> None:
    """The scheduler treats it as connected, which would make a powered-off host look healthy."""
    trying = (
        '<lrm_rsc_op id="web1_last_0" operation="start" operation_key="web1_start_0" call-id="-1" rc-code="193" '
        f'op-status="-1" interval="0" last-rc-change="{WHEN}" transition-key="1:1:0:x" '
        'transition-magic="-1:193;1:1:0:x"/>'
    )
    cib = _with_connection(trying)
    board = build_board(cib, now=WHEN + 40)
    (node,) = [node for node in board.nodes if node.name == "web1"]
    assert (node.state, node.connecting, node.since) == ("offline", "node1", WHEN)
    assert "web1 is offline: node1 is trying to connect to it" in [problem.what for problem in problems_of(board)]
    assert explain_node(cib, "web1", now=from_epoch(WHEN + 40, 0)).lines() == [
        "web1 is offline: node1 has been trying to connect to it for 40 s."
    ]


def test_unclean_node_is_not_reported_as_fenced_for_an_earlier_loss() -> None:
    cib = cluster()
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    lost = {"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "member"}
    cib.find("status/node_state[@uname='node1']").attrib.update(lost)
    assert [answer.question for answer in explain_node(cib, "node1", [fenced("success")]).answers] == ["state"]
