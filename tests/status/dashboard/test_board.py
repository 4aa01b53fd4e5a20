"""The status model: node states, roles, failures and leftover constraints."""

from __future__ import annotations

import copy
from dataclasses import replace

import pytest
from lxml import etree

from hashell.client.fencing.history import FencingEvent
from hashell.model.text.xml_format import compact, parse
from hashell.status.dashboard.board import NodeView
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.problem_detection import problems_of

CIB = """
<cib crm_feature_set="3.20.0" validate-with="pacemaker-4.0" admin_epoch="0" epoch="7" num_updates="2" have-quorum="1"
     dc-uuid="1">
 <configuration>
  <crm_config><cluster_property_set id="o">
   <nvpair id="o-n" name="cluster-name" value="lab"/><nvpair id="o-s" name="stonith-enabled" value="true"/>
  </cluster_property_set></crm_config>
  <nodes><node id="1" uname="node1"/><node id="2" uname="node2"/><node id="3" uname="node3"/></nodes>
  <resources>
   <group id="web">
    <primitive id="ip" class="ocf" provider="heartbeat" type="IPaddr2"/>
    <primitive id="site" class="ocf" provider="hashell" type="webserver"/>
   </group>
   <primitive id="db" class="ocf" provider="pacemaker" type="Dummy"/>
  </resources>
  <constraints><rsc_location id="cli-prefer-web" rsc="web" node="node1" score="INFINITY"/></constraints>
 </configuration>
 <status>
  <node_state id="1" uname="node1" in_ccm="1" crmd="1" join="member" expected="member"><lrm id="1"><lrm_resources>
   <lrm_resource id="ip" class="ocf" provider="heartbeat" type="IPaddr2">
    <lrm_rsc_op id="ip_last_0" operation_key="ip_start_0" operation="start" call-id="5" rc-code="0" op-status="0"
      interval="0" transition-key="1:1:0:u" transition-magic="0:0;1:1:0:u" on_node="node1"/></lrm_resource>
   <lrm_resource id="db" class="ocf" provider="pacemaker" type="Dummy">
    <lrm_rsc_op id="db_last_0" operation_key="db_start_0" operation="start" call-id="8" rc-code="0" op-status="0"
      interval="0" transition-key="4:1:0:u" transition-magic="0:0;4:1:0:u" on_node="node1"/>
    <lrm_rsc_op id="db_last_failure_0" operation_key="db_monitor_10000" operation="monitor" call-id="9" rc-code="7"
      op-status="0" interval="10000" transition-key="5:1:0:u" transition-magic="0:7;5:1:0:u" on_node="node1"
      exit-reason="it went away" last-rc-change="1700000000"/></lrm_resource>
  </lrm_resources></lrm></node_state>
  <node_state id="2" uname="node2" in_ccm="1" crmd="1" join="member" expected="member"/>
  <node_state id="3" uname="node3" in_ccm="0" crmd="0" join="down" expected="down"/>
 </status>
</cib>"""


@pytest.fixture
def cib() -> etree._Element:
    return parse(CIB)


def test_board_has_node_states_and_cluster_facts(cib: etree._Element) -> None:
    board = build_board(cib, now=1700000100)
    assert [(n.name, n.state, n.dc) for n in board.nodes] == [
        ("node1", "online", True),
        ("node2", "online", False),
        ("node3", "offline", False),
    ]
    assert (board.cluster_name, board.dc, board.have_quorum, board.version) == ("lab", "node1", True, (0, 7, 2))


def test_board_has_resource_roles_and_locations(cib: etree._Element) -> None:
    rows = {r.id: r for r in build_board(cib, now=1700000100).resources}
    assert list(rows) == ["web", "ip", "site", "db"]
    assert (rows["web"].kind, rows["web"].role) == ("group", "Partial 1/2")
    assert (rows["ip"].depth, rows["ip"].role, rows["ip"].nodes) == (1, "Started", ("node1",))
    assert (rows["site"].role, rows["site"].nodes) == ("Stopped", ())
    assert rows["db"].failed


def test_board_has_failures_and_problems(cib: etree._Element) -> None:
    board = build_board(cib, now=1700000100)
    (failure,) = board.failures
    assert (failure.resource, failure.node) == ("db", "node1")
    assert failure.operation == "monitor"
    assert (failure.result, failure.reason) == ("Not running", "it went away")
    assert [problem.text for problem in problems_of(board)] == [
        "fencing is enabled but no fence device is configured: nothing is started or moved"
        "; `help Fencing` explains how to set it up",
        "site is not running; `why site` shows the reason",
        "resource db failed on node1 (monitor: Not running, it went away)"
        "; fix the cause, then run `resource cleanup db`",
        "node3 is offline: `cluster start node3` brings it back",
        "web prefers node1 (cli-prefer-web): `resource clear web` removes the constraint",
    ]


def test_a_failed_member_of_a_group_is_one_problem(cib: etree._Element) -> None:
    group, db = cib.find("configuration/resources/group"), cib.find("configuration/resources/primitive")
    group.insert(0, db)
    problems = problems_of(build_board(cib, now=1700000100))
    found = [problem for problem in problems if problem.kind == "resource" and not problem.down]
    assert [(problem.subject, problem.node, problem.since) for problem in found] == [("db", "node1", 1700000000)]


def test_unclean_node_problem_gives_the_state_of_its_fencing(cib: etree._Element) -> None:
    cib.find("configuration/resources").append(parse('<primitive id="power" class="stonith" type="fence_x"/>'))
    for name in ("in_ccm", "crmd"):
        cib.findall("status/node_state")[1].set(name, "0")
    failed = FencingEvent("node2", "reboot", "failed", "", "node1", "crmd", 1700000050)
    for fencing, said in (
        ((), "it is waiting to be fenced; if this persists, make sure that it is powered off"),
        ((failed,), "run `node clearstate node2`"),
        ((replace(failed, state="pending"), failed), "fencing of node2 is pending, requested by crmd@node1"),
    ):
        about = [
            p.text for p in problems_of(build_board(cib, DaemonState(fencing), now=1700000100)) if p.subject == "node2"
        ]
        assert (
            len(about) == 1
            and about[0].startswith("node2 is UNCLEAN and may still be running resources: ")
            and said in about[0]
        ), about


@pytest.mark.parametrize(
    ("kind", "way"), [("member", "cluster start n"), ("guest", ""), ("remote", "resource refresh n")]
)
def test_start_command_depends_on_the_node_kind(kind: str, way: str) -> None:
    assert NodeView("n", "1", "offline", kind=kind).start_command() == way


def test_start_command_of_a_stopped_remote_node_starts_its_connection() -> None:
    assert NodeView("n", "n", "offline", kind="remote", left=True).start_command() == "resource start n"


def test_building_a_board_does_not_modify_the_cib(cib: etree._Element) -> None:
    before = compact(copy.deepcopy(cib))
    build_board(cib, now=1700000100)
    assert compact(cib) == before


def test_a_resource_that_its_agent_refuses_everywhere_needs_attention(cib: etree._Element) -> None:
    probe = (
        '<lrm_resource id="site" class="ocf" provider="hashell" type="webserver"><lrm_rsc_op id="site_last_0" '
        'operation_key="site_monitor_0" operation="monitor" call-id="11" rc-code="2" op-status="0" interval="0" '
        'transition-key="4:1:7:u" transition-magic="0:2;4:1:7:u" on_node="{}"/></lrm_resource>'
    )
    wanted = "resource site cannot run on any node: "
    first, second = cib.findall("status/node_state")[:2]
    first.find("lrm/lrm_resources").append(parse(probe.format("node1")))
    assert not [p for p in problems_of(build_board(cib, now=1700000100)) if wanted in p.text]
    second.append(parse(f'<lrm id="2"><lrm_resources>{probe.format("node2")}</lrm_resources></lrm>'))
    assert len([p for p in problems_of(build_board(cib, now=1700000100)) if p.subject == "site"]) == 1
    for entry in cib.iterfind("status//lrm_rsc_op[@id='site_last_0']"):
        entry.set("exit-reason", "docroot '/srv/nope' is no folder")
    (told,) = [p for p in problems_of(build_board(cib, now=1700000100)) if p.subject == "site"]
    assert "docroot '/srv/nope' is no folder" in told.what and told.remedy == "resource cleanup site"


def test_missing_watchdog_is_reported_when_the_cluster_relies_on_it(cib: etree._Element) -> None:
    cib.find(".//cluster_property_set").append(parse('<nvpair id="h" name="have-watchdog" value="true"/>'))
    state = cib.find("status/node_state[@uname='node2']")
    state.append(
        parse(
            '<transient_attributes id="2"><instance_attributes id="t"><nvpair id="w" name="#watchdog" value="none"/>'
            "</instance_attributes></transient_attributes>"
        )
    )
    told = [problem.what for problem in problems_of(build_board(cib, now=1700000100))]
    assert "no watchdog is active on node2: if the node is lost, its resources cannot fail over" in told
    assert not any("no fence device is configured" in one for one in told)


@pytest.mark.parametrize(
    ("name", "where", "says"),
    [
        ("ban", 'node="node1" role="Promoted"', "web cannot be promoted on node1"),
        ("prefer", 'node="node1" role="Master"', "web prefers to be promoted on node1"),
        ("ban", 'node="node1" role="Started"', "web is banned from node1"),
    ],
)
def test_constraint_on_the_promoted_role_is_described_as_such(
    cib: etree._Element, name: str, where: str, says: str
) -> None:
    constraints = cib.find("configuration/constraints")
    constraints[:] = [etree.fromstring(f'<rsc_location id="cli-{name}-web" rsc="web" score="-INFINITY" {where}/>')]
    assert [held.text() for held in build_board(cib).move_constraints] == [f"{says} (cli-{name}-web)"]
