"""The console's action menus."""

import shlex

import pytest

from hashell.model.hints import Remedy
from hashell.operations.actions import DECLARATIONS, Declaration
from hashell.server.console.actions import Menus
from hashell.status.dashboard.board import Board, NodeView
from hashell.status.dashboard.notices import notices_of
from hashell.tui.key_bindings import key_for
from tests.server.console.overviews import describe, find
from tests.status.clusters import cluster
from tests.status.dashboard.cibs import dead, with_meta, without


@pytest.mark.parametrize(
    ("cib", "name", "offered", "withheld"),
    [
        (cluster(), "db", "stop restart move clear ban maintenance-on unmanage", "start manage promote demote fence"),
        (with_meta(without(cluster(), "ip", "www"), "web", "target-role", "Stopped"), "web", "start", "stop restart"),
        (with_meta(cluster(), "db", "maintenance", "true"), "db", "maintenance-off", "maintenance-on restart manage"),
        (with_meta(cluster(), "db", "is-managed", "false"), "db", "manage", "unmanage restart"),
        (cluster(), "disk-clone", "demote move", "promote"),
        (cluster(standby=3), "node3", "online node-maintenance fence", "standby node-ready confirm stop"),
        (dead(cluster(), "node2"), "node2", "confirm fence", "online"),
    ],
)
def test_actions_fit_the_state(cib, name, offered, withheld):
    actions = set(find(cib, name)["actions"])
    assert actions >= set(offered.split()) and not actions & set(withheld.split())


def test_a_new_declaration_appears_in_the_menus_of_its_subject(monkeypatch):
    monkeypatch.setitem(DECLARATIONS, "drain", Declaration("node drain", on_node=True))
    assert describe(cluster())["actions"]["drain"]["label"] == "Drain"
    assert "drain" in find(cluster(), "node1")["actions"] and "drain" not in find(cluster(), "db")["actions"]


def test_a_remedy_becomes_a_button_only_if_the_button_does_the_same():
    find_action = Menus(Board(maintenance=True)).find_action
    assert find_action(Remedy("resource cleanup", "db", "node 2")) == {
        "action": "cleanup",
        "target": "db",
        "node": "node 2",
    }
    assert find_action(Remedy("maintenance off")) == {"action": "maintenance-off", "target": "", "node": ""}
    for command in ("", "resource start a b", "resource cleanup --all", "node fence node1", "node online"):
        assert find_action(Remedy(command)) is None


def test_inherited_maintenance_is_ended_on_the_connection_host():
    host = NodeView("n1", "1", "maintenance", maintenance=True)
    remote = NodeView("far", "far", "maintenance", kind="remote", maintenance=True, maintenance_host="n1")
    board = Board(dc="n1", have_quorum=True, nodes=(host, remote))
    menus = Menus(board)
    assert [menus.find_action(notice.remedy)["target"] for notice in notices_of(board)] == ["n1", "n1"]
    assert "node-ready" in menus.list_for_node(host) and "node-ready" not in menus.list_for_node(remote)


def test_node_name_with_a_space_and_a_quote_reaches_every_front_end():
    name = "bob's node"
    board = Board(dc="n1", have_quorum=True, nodes=(NodeView(name, "1", "standby", standby=True),))
    (notice,) = notices_of(board)
    assert shlex.split(notice.remedy) == ["node", "online", name] and notice.remedy in notice.text
    assert Menus(board).find_action(notice.remedy) == {"action": "online", "target": name, "node": ""}
    assert f" on {name} " in notice.render_message(key_for)
