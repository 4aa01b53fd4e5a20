"""Published faults become problems or notices of the status."""

from __future__ import annotations

import pytest

from hashell.lightclass import replace
from hashell.model.faults import ActiveFault, FaultId, format_faults, parse_faults
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.daemon_state import DaemonState
from hashell.status.dashboard.notices import notices_of
from hashell.status.dashboard.problem_detection import problems_of
from tests.status.clusters import cluster


@pytest.mark.parametrize("id", [*sorted({*FaultId} - {FaultId.POWER_ON, FaultId.LEFT_OFF}), "of-a-newer-release"])
def test_a_fault_is_shown_once_and_never_as_severe(id: str) -> None:
    fault = ActiveFault(id, "node2", 1000, "the {cause}")
    faults = parse_faults("node2", format_faults([fault]) or "")
    assert faults == [replace(fault, node="node2")]
    board = build_board(cluster(), DaemonState(faults=tuple(faults)))
    (shown,) = (each for each in (*problems_of(board), *notices_of(board)) if "the {cause}" in each.text)
    assert (shown.node, shown.since, shown.severe) == ("node2", 1000, False)
    assert shown.notice == (id in ("restart-needed", "no-quorum-provider", "server-crash", "archive-gap"))


def test_a_flapping_node_is_one_problem_that_names_none_of_its_peers() -> None:
    faults = [ActiveFault(FaultId.FLAPPING, "node2", 1000, "cause", peer) for peer in ("node1", "node3")]
    faults.append(ActiveFault(FaultId.QUORUM_LOSSES, "node2", 1000, "cause", "node2"))
    board = build_board(cluster(), DaemonState(faults=tuple(faults)))
    (shown,) = (each for each in problems_of(board) if each.since == 1000)
    assert shown.node == "node2"
    assert "node1" not in shown.text and "node3" not in shown.text


@pytest.mark.parametrize("is_back", [False, True])
def test_a_node_that_stays_off_is_one_problem_until_it_is_back(is_back: bool) -> None:
    faults = tuple(ActiveFault(FaultId.POWER_ON, "node3", 1000, "cause", peer) for peer in ("node1", "node2"))
    board = build_board(cluster(), DaemonState(faults=faults))
    nodes = tuple(node if is_back or node.name != "node3" else replace(node, state="offline") for node in board.nodes)
    shown = [(each.node, each.remedy) for each in problems_of(replace(board, nodes=nodes)) if each.since == 1000]
    assert shown == ([] if is_back else [("node3", "node clearstate node3")])


def test_a_node_that_must_not_be_resumed_gets_no_advice_to_switch_it_on() -> None:
    faults = tuple(ActiveFault(id, "node3", 1000, id.value, "node1") for id in (FaultId.LEFT_OFF, FaultId.POWER_ON))
    board = build_board(cluster(), DaemonState(faults=faults))
    nodes = tuple(replace(node, state="offline") if node.name == "node3" else node for node in board.nodes)
    (shown,) = (each for each in problems_of(replace(board, nodes=nodes)) if each.since == 1000)
    assert shown.node == "node3" and FaultId.LEFT_OFF.value in shown.text


@pytest.mark.parametrize("value", ["", "{}", "7", "[[]]", '[["a", "b", "c", "d"]]', '[["a", "b", -1, "d"]]'])
def test_a_malformed_attribute_has_no_faults(value: str) -> None:
    assert parse_faults("node1", value) == []


def test_control_characters_and_further_fields_are_dropped() -> None:
    (fault,) = parse_faults("node1", '[["alert", "a", 1, "x\\u001b\\n\\ud800", "new"]]')
    assert fault.message.isprintable()
