"""Partly added or removed nodes, found by comparing corosync.conf, the ring and the CIB."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from hashell.settings import NodeSettings
from hashell.stack.corosyncconf.template import generate_corosync_conf
from hashell.status.dashboard.problem_detection import problems_of
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.membership.node_lists import NodeLists, node_lists
from tests.status.clusters import cluster

TWO, THREE = ("node1", "node2"), ("node1", "node2", "node3")


def test_node_missing_from_the_ring_or_the_cib_is_an_incomplete_join() -> None:
    assert NodeLists(THREE, TWO).find_incomplete_joins(TWO) == ["node3"]
    assert NodeLists(THREE, THREE).find_incomplete_joins(TWO) == ["node3"], (
        "the ring has read of it, and it has not started"
    )
    assert NodeLists(THREE, THREE, voters=("node3",)).find_incomplete_joins(TWO) == []
    assert NodeLists(THREE, TWO, voters=("node3",)).find_incomplete_joins(TWO) == ["node3"]
    assert NodeLists(("Node1", "node2"), TWO).find_incomplete_joins(("NODE1", "node2")) == []


def test_node_missing_only_from_the_file_is_an_incomplete_removal() -> None:
    assert NodeLists(TWO, THREE).find_incomplete_removals(()) == ["node3"]
    assert NodeLists(TWO, TWO).find_incomplete_removals(["node3"]) == ["node3"], (
        "the ring has forgotten it, and the CIB has not"
    )
    assert NodeLists(THREE, THREE).find_incomplete_removals(["node3"]) == []


def test_file_without_node_names_gives_no_comparison(tmp_path: Path) -> None:
    """The cluster uses the host names for such nodes."""
    settings = NodeSettings(corosync_conf=tmp_path / "corosync.conf")
    assert node_lists(settings, TWO) is None
    text = generate_corosync_conf("office", {"node1": "192.0.2.11", "node2": "192.0.2.12"})
    settings.corosync_conf.write_text(text)
    assert node_lists(settings, TWO) == NodeLists(TWO, TWO)
    settings.corosync_conf.write_text(text.replace("name: node2", ""))
    assert node_lists(settings, TWO) is None


def test_incomplete_join_and_removal_are_problems_with_a_remedy() -> None:
    board = snapshot_of(cluster()).board
    others = problems_of(board)
    names = tuple(node.name for node in board.nodes if node.kind == "member")
    half = [
        replace(board, node_lists=NodeLists((*names, "node9"), names)),
        replace(board, node_lists=NodeLists(names, (*names, "node9"))),
    ]
    for one, says in zip(half, ("node9 has not joined", "node9 was removed from corosync.conf")):
        (problem,) = [each for each in problems_of(one) if each not in others]
        assert problem.what.startswith(says) and problem.remedy == "cluster remove node9"
