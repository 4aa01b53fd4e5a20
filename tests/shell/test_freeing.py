"""The end of a maintenance is asked about where a node is away, by whatever change it comes."""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path

import pytest
from lxml import etree

from hashell.grammar.edit import meta_attributes, nodes, nvpairs
from hashell.grammar.editable_cib import Cib
from hashell.model.diagnostics import HashellError
from hashell.operations.actions import edit_copy
from hashell.operations.risks import find_risks
from hashell.prediction.impact import effects
from hashell.prediction.outages import check_leaves_nothing, describe_stop_risk, find_fenced_by_stop
from hashell.shell.session import Session
from tests.shell.runningcib import let_run
from tests.support.hashellcommand import Hashell

CONFIGURATION = """
property stonith-enabled=false
primitive web Dummy meta maintenance=true
primitive one Dummy
primitive two Dummy
group both one two meta maintenance=true
primitive db Dummy
"""


@pytest.fixture
def cib(hashell: Hashell, cib_file: Path) -> etree._Element:
    assert hashell("-F", "configure", "load", "update", "-", stdin=CONFIGURATION).code == 0
    let_run(cib_file, web="node2", db="node1", one="node2", two="node2")
    return etree.parse(cib_file).getroot()


def questions(cib: etree._Element, edit: Callable[[Cib], object]) -> list[str]:
    asked: list[str] = []
    session = Session()
    session.confirm, session.terminal, session.one_line = asked.append, True, True
    session.confirm_risks(find_risks(cib, edit_copy(cib, edit), None), in_scripts=True)
    return [question.removeprefix("Risk double-start: ") for question in asked]


def lose_node2(cib: etree._Element) -> None:
    state = cib.find("status/node_state[@uname='node2']")
    assert state is not None
    state.attrib.update({"in_ccm": "false", "crmd": "offline", "join": "down", "expected": "down"})


@pytest.mark.parametrize(
    "edit",
    [
        lambda cib: nvpairs.delete_parameter(cib, "web", "maintenance", tag="meta_attributes"),
        lambda cib: meta_attributes.set_meta(cib, "web", "maintenance", "false", follow=True),
    ],
)
def test_however_it_ends(cib: etree._Element, edit: Callable[[Cib], object]) -> None:
    assert questions(cib, edit) == []
    lose_node2(cib)
    assert [one.partition(",")[0] for one in questions(cib, edit)] == ["web would be started"]


def test_another_change_is_not_asked_about(cib: etree._Element) -> None:
    lose_node2(cib)
    cib.set("have-quorum", "0")
    assert questions(cib, lambda cib: meta_attributes.set_target_role(cib, "db", "Stopped", follow=True)) == []


def test_a_node_is_not_forgotten_with_what_would_go_on_running_there(cib: etree._Element) -> None:
    check_leaves_nothing(cib, "node1")
    with pytest.raises(HashellError, match="would keep running on node2"):
        check_leaves_nothing(cib, "node2")
    lose_node2(cib)
    with pytest.raises(HashellError, match="web may still run there"):
        check_leaves_nothing(cib, "node2")


def test_also_by_leaving_a_group(cib: etree._Element) -> None:
    lose_node2(cib)

    def take_out(edited: Cib) -> None:
        edited.root.find("configuration/resources").append(edited.resource("two"))

    assert [one.partition(",")[0] for one in questions(cib, take_out)] == ["two would be started"]


def test_what_follows_when_the_quorum_is_back_is_asked_now(cib: etree._Element) -> None:
    lose_node2(cib)
    cib.set("have-quorum", "0")
    asked = questions(cib, lambda cib: meta_attributes.set_meta(cib, "web", "maintenance", "false", follow=True))
    assert [one.partition(",")[0] for one in asked] == ["web would be started once there is quorum"]


def test_a_maintenance_that_ends_with_the_stop_of_its_node(cib: etree._Element) -> None:
    assert find_fenced_by_stop(cib, ["node1"]) == []
    attributes = '<instance_attributes id="i"><nvpair id="m" name="maintenance" value="true"/></instance_attributes>'
    state = cib.find("status/node_state[@uname='node1']")
    state.append(etree.fromstring(f'<transient_attributes id="1">{attributes}</transient_attributes>'))
    assert find_fenced_by_stop(cib, ["node1"]) == ["node1"] and find_fenced_by_stop(cib, ["node2"]) == []
    nodes.set_node_attribute(Cib(cib), "node1", "maintenance", "true")
    assert find_fenced_by_stop(cib, ["node1"]) == []


@pytest.mark.parametrize(
    ("name", "before", "after"), [("node1", "true", None), ("NODE1", "true", "off"), ("node1", None, "false")]
)
def test_an_attribute_until_the_restart_ends_it_too(
    cib: etree._Element, name: str, before: str | None, after: str | None
) -> None:
    nodes.set_node_attribute(Cib(cib), "node1", "maintenance", None if before else "true")
    nodes.set_transient(cib, "node1", "maintenance", before)
    cib.set("have-quorum", "0")
    asked = questions(cib, lambda edited: nodes.set_transient(edited.root, name, "maintenance", after))
    assert asked and "services would stop" in asked[0]


@pytest.fixture
def with_remote(hashell: Hashell, cib_file: Path) -> etree._Element:
    """`far` runs on a remote node, which is in maintenance until it restarts."""
    text = """
property stonith-enabled=false
primitive power stonith:fence_embedded
primitive edge ocf:pacemaker:remote
primitive far Dummy
"""
    assert hashell("-F", "configure", "load", "update", "-", stdin=text).code == 0
    let_run(cib_file, edge="node1", far="node2")
    root = etree.parse(cib_file).getroot()
    state = etree.SubElement(root.find("status"), "node_state", id="edge", uname="edge", remote_node="true")
    state.set("in_ccm", "true")
    history = etree.SubElement(etree.SubElement(state, "lrm", id="edge"), "lrm_resources")
    history.append(root.find("status/node_state[@uname='node2']//lrm_resource[@id='far']"))
    nodes.set_transient(root, "edge", "maintenance", "true")
    return root


def _ban_everywhere(cib: Cib) -> None:
    for node in ("node1", "node2", "node3"):
        etree.SubElement(cib.section("constraints"), "rsc_location", id=node, rsc="edge", node=node, score="-INFINITY")


@pytest.mark.parametrize(
    "edit",
    [
        lambda cib: meta_attributes.set_target_role(cib, "edge", "Stopped", follow=True),
        _ban_everywhere,
        lambda cib: cib.section("resources").remove(cib.resource("edge")),
    ],
)
@pytest.mark.parametrize(("fencing", "harm"), [("false", "far would keep running"), ("true", "edge would be fenced")])
def test_however_the_connection_of_a_remote_node_stops(
    with_remote: etree._Element, edit: Callable[[Cib], object], fencing: str, harm: str
) -> None:
    with_remote.find(".//nvpair[@name='stonith-enabled']").set("value", fencing)
    (asked,) = questions(with_remote, edit)
    assert asked.startswith(harm)
    assert any(said.startswith(harm) for said in effects(with_remote, edit_copy(with_remote, edit)))
    assert questions(with_remote, lambda cib: meta_attributes.set_target_role(cib, "far", "Stopped", follow=True)) == []
    nodes.set_transient(with_remote, "edge", "maintenance", None)
    assert questions(with_remote, edit) == []


def test_also_by_the_stop_of_the_last_node_that_may_hold_it(with_remote: etree._Element) -> None:
    assert describe_stop_risk(with_remote, ["node1"]) == ""
    assert describe_stop_risk(with_remote, ["node1", "node2", "node3"]).startswith("far would keep running")


def test_a_script_is_warned(with_remote: etree._Element, hashell: Hashell, cib_file: Path) -> None:
    cib_file.write_bytes(etree.tostring(with_remote))
    done = hashell("configure", "location", "nowhere", "edge", "rule", "-inf:", "defined", "#uname")
    assert done.code == 0 and "far would keep running in maintenance" in done.err


@pytest.mark.parametrize(("transient", "warned"), [("false", True), ("on", False), (None, False)])
def test_an_attribute_that_is_overruled_is_warned_of(
    hashell: Hashell, cib_file: Path, cib: etree._Element, transient: str | None, warned: bool
) -> None:
    nodes.set_transient(cib, "node1", "maintenance", transient)
    cib_file.write_bytes(etree.tostring(cib))
    done = hashell("node", "attribute", "node1", "set", "maintenance", "true")
    assert done.code == 0 and ("node status-attr node1 delete maintenance" in done.err) is warned
