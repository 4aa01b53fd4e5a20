"""A node restarts without its tickets, and returns before the others have raised the term."""

from __future__ import annotations

import pytest

from hashell.model.cib import patchset
from hashell.model.cib.document import Rc
from hashell.model.cib.version import CibVersion
from hashell.model.text.xml_format import compact
from hashell.stack.cib.restarts import Restart
from hashell.stack.wire.cib import messages
from tests.stack.cib.network import Node
from tests.stack.cib.test_commits import TICKET, Cluster, has, make_legacy, result_of, version_of


def start(size: int = 3) -> Cluster:
    net = Cluster(size)
    net.join(*net.all)
    update_status(net["n2"], TICKET)
    return net


def update_status(node: Node, status: str) -> None:
    assert node.call(node.client(), "cib_modify", status, cib_section="status")[0] == Rc.OK


def restart_n1(net: Cluster, *, is_quorate: bool = False) -> Node:
    stored = net["n1"].core.snapshot()
    stored.find("status").clear()
    stored.set("num_updates", "0")
    net.all["n1"] = Node(net, "n1", stored, 0, has_changed_tickets=net["n1"].has_changed_tickets)
    net.form("n1", is_quorate=is_quorate)
    return net["n1"]


def is_granted(net: Cluster) -> bool:
    assert len(net.digests()) == 1
    return net["n1"].core.document.find("status/tickets/*[@granted='true']") is not None


@pytest.mark.parametrize("size", [2, 3])
@pytest.mark.parametrize("precedes_greetings", [True, False])
def test_patch_that_fits_only_the_restarted_node_fails(size, precedes_greetings):
    net = start(size)
    node = restart_n1(net)
    edited = messages.with_version(node.core.snapshot(), CibVersion(0, version_of(node).epoch + 1, 0))
    edited.find("configuration/resources/primitive").set("type", "z")
    node.ask(node.client(), "cib_apply_diff", compact(patchset.create(node.core.snapshot(), edited)))
    net.nodes = dict(net.all)
    net.members()
    node.run(node.core.quorum(size, size, is_quorate=True))
    if not precedes_greetings:
        net.queue.rotate(-1)
    net.settle()
    net.join(*net.all)
    assert is_granted(net)
    assert result_of(node)[0] == (Rc.OLD_DATA if precedes_greetings else Rc.DIFF_RESYNC)


@pytest.mark.parametrize("size", [2, 3])
def test_change_without_quorum_loses_and_is_saved(size):
    net = start(size)
    node = restart_n1(net)
    net.join("n1")
    net.create(node, "alone")
    net.join(*net.all)
    assert is_granted(net)
    assert [has(cib, "alone") for cib in node.discarded] == [True]
    assert not any(each.core.peer_versions.behind for each in net.all.values())


def test_one_of_two_nodes_that_returns_with_a_newer_configuration_keeps_it_and_the_tickets():
    net = start(2)
    net.form("n1", is_quorate=False)
    net.create(net["n1"], "stored")
    restart_n1(net)
    net.join("n2", "n1")
    assert is_granted(net) and has(net["n2"].core.document, "stored")


def split_and_restart_n1(net: Cluster, change) -> None:
    """Cut two nodes apart, let n1 take a change alone, and let it return without its status."""
    net.form("n2", is_quorate=True)
    net.wait(3)
    net.form("n1", is_quorate=True)
    net.wait(3)
    change(net["n1"])
    restart_n1(net)
    net.join("n2", "n1")


def test_loser_of_a_fence_race_keeps_its_commit_and_the_tickets():
    net = start(2)
    split_and_restart_n1(net, lambda node: net.create(node, "stored"))
    assert is_granted(net) and has(net["n2"].core.document, "stored")


def test_revocation_by_the_loser_of_a_fence_race_wins():
    net = start(2)
    split_and_restart_n1(net, lambda node: update_status(node, TICKET.replace("true", "false")))
    assert not is_granted(net)


@pytest.mark.parametrize(
    ("state", "stays"),
    [
        ('id="T" granted="true" last-granted="5"', True),
        ('id="U" granted="true"', True),
        ('id="T" standby="true"', False),
    ],
)
def test_only_a_grant_by_the_loser_of_a_fence_race_keeps_the_tickets_of_the_winner(state, stays):
    net = start(2)
    status = f"<status><tickets><ticket_state {state}/></tickets></status>"
    split_and_restart_n1(net, lambda node: update_status(node, status))
    assert is_granted(net) == stays


def test_revocation_that_began_before_the_split_wins():
    net = start(2)
    revoker = net["n1"]
    net.nodes = {"n1": revoker}  # The peer no longer receives anything, but is still a member.
    revoker.ask(revoker.client(), "cib_modify", TICKET.replace("true", "false"), cib_section="status")
    net.settle()
    split_and_restart_n1(net, lambda node: None)
    assert result_of(revoker) == (0, "") and not is_granted(net)


def test_revocation_wins_although_the_peer_missed_a_merge():
    net = start(2)
    net.form("n2", is_quorate=True)
    net.wait(3)
    net.form("n1", is_quorate=True)
    net.wait(3)
    revoker = net["n1"]
    update_status(revoker, TICKET.replace("true", "false"))
    net.form("n1", "n2")
    net.nodes = {"n1": revoker}  # The link fails again, but the peer is still a member.
    revoker.ask(revoker.client("crmd"), "cib_sync", call=9)
    net.settle()
    restart_n1(net)
    net.join("n2", "n1")
    assert not is_granted(net)


def test_merge_ends_the_effect_of_a_ticket_change_without_a_majority():
    net = start(2)
    split_and_restart_n1(net, lambda node: update_status(node, TICKET.replace("true", "false")))
    assert not net["n1"].has_changed_tickets


def test_ticket_change_by_the_loser_of_a_fence_race_keeps_the_commit_of_the_winner():
    net = start(2)
    net.form("n1", is_quorate=True)
    net.wait(3)
    update_status(net["n1"], TICKET.replace('"T"', '"U"'))
    restart_n1(net)
    net.form("n2", is_quorate=True)
    net.wait(3)
    net.create(net["n2"], "db")
    net.join("n2", "n1")
    assert has(net["n1"].core.document, "db") and is_granted(net)


def test_status_updates_do_not_outrank_tickets():
    net = start()
    node = restart_n1(net)
    for number in range(5):
        update_status(node, f'<status><node_state id="{number}"/></status>')
    net.join(*net.all)
    assert is_granted(net)


def test_revoked_ticket_does_not_return_from_an_isolated_node():
    net = start()
    net.form("n1", "n2")
    update_status(net["n1"], TICKET.replace("true", "false"))
    restart_n1(net)
    net.join("n3", "n1")
    assert not is_granted(net)


def test_revocation_by_the_lone_node_of_two_wins():
    net = start(2)
    node = restart_n1(net, is_quorate=True)
    net.wait(2)
    update_status(node, TICKET.replace("true", "false"))
    net.join("n2", "n1")
    assert not is_granted(net)


def test_stored_commit_wins_although_a_legacy_node_held_back_the_term():
    net = start()
    make_legacy(net["n2"])
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    restart_n1(net)
    net.join("n3", "n1")
    assert has(net["n3"].core.document, "db")


class PlainGreetings(Restart):
    """Greets and ranks like a release that compares only versions."""

    def build_greeting(self, version, cib, nodes):
        return messages.greeting(version)


def test_older_release_that_expected_the_discarded_epoch_catches_up():
    net = start()
    net["n3"].core._durability.restart = PlainGreetings(version_of(net["n3"]))
    node = restart_n1(net)
    for name in ("x", "y", "z"):
        net.create(node, name)
    net.join(*net.all)
    net.create(net["n2"], "db")
    net.wait(10)
    assert is_granted(net) and result_of(net["n2"]) == (0, "")
    assert not net["n3"].core.peer_versions.behind
