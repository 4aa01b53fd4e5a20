"""The dashboard's rows for a cluster with remote nodes."""

from __future__ import annotations

from dataclasses import replace

from hashell.status.dashboard.board import Board, MoveConstraintView, NodeView, ResourceView
from hashell.tui.table_rows.board import Folds, board_rows

SERVICE = ResourceView("web", "web", "primitive", 0, "systemd:nginx", "Started", ("web1",))
CONNECTION = ResourceView("web1", "web1", "primitive", 0, "ocf:pacemaker:remote", "Started", ("node1",))


def test_remote_nodes_are_named_as_such_and_their_connections_come_last() -> None:
    nodes = (NodeView("node1", "1", "online", dc=True), NodeView("web1", "web1", "online", kind="remote"))
    rows = board_rows(Board(nodes=nodes, resources=(CONNECTION, SERVICE)), Folds())
    assert [row.key for row in rows] == ["(nodes)", "(kinds)", "web", "web1"]
    assert [text for text, _ in rows[1].cells[:3]] == ["(kinds)", "member", "remote"]


def test_cluster_without_remote_nodes_has_no_kinds_row() -> None:
    rows = board_rows(Board(nodes=(NodeView("node1", "1", "online"),)), Folds())
    assert [row.key for row in rows] == ["(nodes)"]


def test_many_healthy_connections_are_hidden_unless_searched_for() -> None:
    """The row of nodes gives the same information."""
    names = [f"web{number}" for number in range(1, 10)]
    resources = [replace(CONNECTION, key=name, id=name) for name in names]
    resources[3] = replace(resources[3], role="Stopped", nodes=())
    board = Board(nodes=(NodeView("node1", "1", "online"),), resources=(*resources, SERVICE))
    assert [row.key for row in board_rows(board, Folds())] == ["(nodes)", "web", "web4"]
    assert "web7" in [row.key for row in board_rows(board, Folds(), text="web7")]


def test_problem_filter_includes_a_running_resource_with_a_problem() -> None:
    held = MoveConstraintView("cli-prefer-web", "web", "node1", banned=False)
    other = replace(SERVICE, key="db", id="db")
    board = Board(dc="node1", have_quorum=True, resources=(other, SERVICE), move_constraints=(held,))
    assert [row.key for row in board_rows(board, Folds(), only_problems=True)] == ["(nodes)", "web"]
