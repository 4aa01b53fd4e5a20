"""A bundle replica that may have started without the data is not promoted beside one that is known to be current."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.replica_state import CURRENT_PREFIX
from hashell.model.text.xml_format import parse
from hashell.operations.switchover import _is_promoted_elsewhere
from hashell.prediction.resulting_cib import cib_after_transition
from hashell.status.dashboard.board_builder import build_board
from hashell.why import explain
from tests.stack.pengine.cibs import cib, options, state

BUNDLE = (
    '<bundle id="b"><podman image="i" replicas="2" promoted-max="1"/><network control-port="9999"/>'
    '<primitive id="db" class="ocf" provider="heartbeat" type="redis"/></bundle>'
)
STANDBY_BAN = '<rsc_location id="ban" rsc="b" role="Promoted" node="b-1" score="-INFINITY"/>'


def set_attributes(root: etree._Element, node: str, values: dict[str, str]) -> None:
    holder = etree.SubElement(root.find(f"status/node_state[@uname='{node}']"), "transient_attributes", id=node)
    pairs = etree.SubElement(holder, "instance_attributes", id=f"status-{node}")
    for number, (name, value) in enumerate(values.items()):
        etree.SubElement(pairs, "nvpair", id=f"status-{node}-{number}", name=name, value=value)


def start(*current: str, constraints: str = "") -> etree._Element:
    """Return a CIB in which both replicas run unpromoted. The first has the higher promotion score."""
    nodes = "".join(state(number) for number in (1, 2, 3))
    root = parse(cib(BUNDLE, constraints, nodes=3, states=nodes, config=options(stonith_enabled="false")))
    for _ in range(3):
        root = cib_after_transition(root)
    for node, score in (("b-0", "10"), ("b-1", "5")):
        set_attributes(root, node, {"master-db": score} | ({f"{CURRENT_PREFIX}db": "true"} if node in current else {}))
    return root


def list_next_primaries(root: etree._Element) -> list[str]:
    views = build_board(cib_after_transition(root)).resources
    return [node for view in views if view.kind == "primitive" and view.role == "Promoted" for node in view.nodes]


@pytest.mark.parametrize(
    ("current", "constraints", "primary"),
    [((), "", "b-0"), (("b-0", "b-1"), "", "b-0"), (("b-1",), "", "b-1"), (("b-1",), STANDBY_BAN, "b-0")],
)
def test_current_replica_goes_first_if_it_can_be_promoted(current: tuple[str, ...], constraints: str, primary: str):
    assert list_next_primaries(start(*current, constraints=constraints)) == [primary]


def test_primary_hands_over_only_when_its_container_moves():
    root = cib_after_transition(start("b-0", "b-1"))
    assert list_next_primaries(root) == ["b-0"]
    etree.SubElement(
        root.find("configuration/constraints"), "rsc_location", id="l", rsc="b", node="n1", score="-INFINITY"
    )
    assert list_next_primaries(root) == ["b-1"]


def test_switchover_check_sees_a_primary_that_only_changes_its_host():
    root = cib_after_transition(start("b-0"))
    assert not _is_promoted_elsewhere(root, "db", "b-0")
    etree.SubElement(
        root.find("configuration/constraints"), "rsc_location", id="l", rsc="b", node="n1", score="-INFINITY"
    )
    assert _is_promoted_elsewhere(root, "db", "b-0")


def test_why_names_the_replica_that_is_not_known_to_be_current():
    assert '"outdated-data"' in "".join(explain(start("b-1"), "db", form="json"))
    assert '"outdated-data"' not in "".join(explain(start("b-0", "b-1"), "db", form="json"))
