"""When a change is acknowledged, when the term advances, and what happens to the configuration that loses a merge."""

from __future__ import annotations

import pytest

from hashell.model import election
from hashell.model.cib import patchset
from hashell.model.cib.document import Rc
from hashell.model.text.xml_format import compact, parse
from hashell.stack.cib import admin_epoch, receipts
from hashell.stack.cib.commits import COMMIT_SECONDS
from hashell.stack.wire.cib import messages, storage_report
from tests.stack.cib.cluster import Cluster, has, result_of, version_of
from tests.stack.cib.network import Node

FULL = "No space left on device"
TICKET = '<status><tickets><ticket_state id="T" granted="true"/></tickets></status>'


def make_pacemaker(node: Node) -> None:
    """Have the node answer requests for receipts like any other ping, and never report a write."""
    core = node.core
    node.is_disk_stalled = True

    def answer(sender, _label, request):
        reply = messages.reply(request, 0, messages.ping_response(request.get("cib_ping_id"), "", core.document))
        reply.set("cib_isreplyto", sender)
        node.network.queue.append((node.name, compact(reply), sender))
        return []

    core._durability.handle_receipt = answer


@pytest.fixture
def net() -> Cluster:
    return Cluster()


def test_healthy_cluster_commits_at_once_and_keeps_its_term(net):
    assert result_of(net["n1"]) == (0, "")
    net.wait(30)
    assert version_of(net["n1"]).admin_epoch == 0


def test_reply_waits_for_a_majority_of_disks(net):
    net["n2"].is_disk_stalled = net["n3"].is_disk_stalled = True
    net.create(net["n1"], "db")
    net.wait(10)
    assert has(net["n3"].core.document, "db") and result_of(net["n1"]) is None
    net["n2"].is_disk_stalled = False
    net["n2"].run([])
    net.settle()
    assert result_of(net["n1"]) == (0, "")


def test_hung_disks_end_in_a_timeout_that_names_them(net):
    net["n2"].is_disk_stalled = net["n3"].is_disk_stalled = True
    net.create(net["n1"], "db")
    net.wait(COMMIT_SECONDS + 1)
    rc, caveat = result_of(net["n1"])
    assert rc == Rc.ETIMEDOUT and "n2" in caveat and "n1" not in caveat


def stall_ring(net: Cluster, seconds: float) -> None:
    """Let time pass without delivering any message, and then deliver the queued ones."""
    net.settle = lambda: None
    net.wait(seconds)
    del net.settle
    net.settle()


@pytest.mark.parametrize("seconds_before", [0, 1, 20])
def test_commit_outlasts_a_ring_that_is_stalled_for_a_long_token_timeout(net, seconds_before):
    net["n2"].is_disk_stalled = net["n3"].is_disk_stalled = True
    net.create(net["n1"], "db")
    net.wait(seconds_before)
    stall_ring(net, 66)
    assert result_of(net["n1"]) is None
    net["n2"].is_disk_stalled = False
    net["n2"].run([])
    net.wait(1)
    net.settle()
    assert result_of(net["n1"]) == (0, "")


def test_ticket_change_outlasts_a_ring_that_is_stalled_for_a_long_token_timeout(net):
    node = net["n1"]
    client = node.client()
    node.replies.clear()
    node.ask(client, "cib_modify", TICKET, cib_section="status")
    net.step()
    stall_ring(net, 66)
    assert result_of(node) == (0, "")


@pytest.mark.parametrize(("full", "rc"), [(["n1"], 0), (["n3"], 0), (["n2", "n3"], Rc.CIB_SAVE)])
def test_full_disks_fail_a_commit_only_in_the_majority(net, full, rc):
    for name in full:
        net[name].disk_error = FULL
    net.create(net["n1"], "db")
    assert result_of(net["n1"])[0] == rc
    _, report = net["n2"].call(net["n2"].client(), "cib_query", cib_section=storage_report.XPATH, cib_host=full[0])
    assert storage_report.StorageReport.from_xml(report) == storage_report.StorageReport(full[0], FULL)


@pytest.mark.parametrize("client", ["crmd", "crm_attribute"])
def test_failover_writes_and_tickets_do_not_wait_for_disks(net, client):
    for node in net.nodes.values():
        node.is_disk_stalled = True
    net.create(net["n1"], "db", client)
    assert result_of(net["n1"]) == (0, "")
    assert net["n1"].call(net["n1"].client(), "cib_modify", TICKET, cib_section="status")[0] == 0


def test_commit_outranks_an_increment_that_reached_only_the_absent_node(net):
    absent = net["n3"]
    absent.run(absent.core.peer_message("n3", admin_epoch.build_increment(version_of(absent), ""), net.now))
    net.form("n3")
    for name in ("x", "y", "z"):
        net.create(absent, name)
    assert result_of(absent)[0] == 0 and result_of(absent)[1]
    net.form("n1", "n2")
    net.create(net["n2"], "db")
    assert result_of(net["n2"]) == (0, "")
    net.join("n3", "n2")
    assert has(absent.core.document, "db")
    assert [has(cib, "z") for cib in absent.discarded] == [True]


def test_late_increment_does_not_reach_a_different_copy_of_the_same_epoch(net):
    for name in ("n1", "n3"):
        net.form(name)
        net.create(net[name], f"on-{name}")
    net.form("n1", "n3")
    late = admin_epoch.build_increment(version_of(net["n1"]), receipts.compute_fingerprint(net["n1"].core.document))
    net.queue.append(("n1", compact(late), None))
    net.settle()
    assert [version_of(node).admin_epoch for node in net.nodes.values()] == [1, 0]


def test_merely_outdated_configuration_is_not_reported(net):
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.join("n1", "n2", "n3")
    assert has(net["n3"].core.document, "db") and not any(node.discarded for node in net.all.values())


@pytest.mark.parametrize(("client", "is_reported"), [(election.CLIENT, False), ("cibadmin", True)])
def test_lost_record_of_an_isolated_agent_is_not_reported(net, client, is_reported):
    isolated = net["n3"]
    net.form("n3")
    isolated.ask(isolated.client(client), "cib_create", '<cluster_property_set id="alone"/>', cib_section="crm_config")
    net.wait(COMMIT_SECONDS + 1)
    assert isolated.core.document.find(".//*[@id='alone']") is not None
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.join("n1", "n2", "n3")
    assert has(isolated.core.document, "db") and bool(isolated.discarded) == is_reported


def test_held_change_that_a_merge_undoes_fails(net):
    stale = net["n3"]
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.form("n3")
    stale.is_disk_stalled = True
    net.create(stale, "lost")
    net.join("n1", "n2", "n3")
    assert result_of(stale)[0] == Rc.OLD_DATA


def test_change_through_a_joining_node_is_acknowledged_after_the_join(net):
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.form("n1", "n2", "n3")
    net.create(net["n3"], "web")
    assert result_of(net["n3"]) is None
    net.join("n1", "n2", "n3")
    assert result_of(net["n3"]) == (0, "")


def test_dc_that_spreads_an_earlier_term_gets_the_current_cib(net):
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.form("n3", "n2")
    net["n3"].call(net["n3"].client("crmd"), "cib_sync")
    assert has(net["n3"].core.document, "db")


def test_isolated_node_does_not_trust_a_quorum_view_that_lags(net):
    node = net["n1"]
    net.nodes = {"n1": node}
    net.members()
    net.create(node, "db")
    net.wait(5)
    assert version_of(node).admin_epoch == 0 and result_of(node)[1]


def test_lone_node_of_two_raises_the_term_only_for_a_commit():
    net = Cluster(2)
    net.form("n1", is_quorate=True)
    net.wait(5)
    assert version_of(net["n1"]).admin_epoch == 0
    net.create(net["n1"], "db")
    assert result_of(net["n1"]) == (0, "") and version_of(net["n1"]).admin_epoch == admin_epoch.LEAD


def test_empty_configuration_never_outranks_a_departed_node(net):
    net["n1"].call(net["n1"].client(), "cib_delete", '<primitive id="first"/>', cib_section="resources")
    net.form("n1", "n2")
    net.wait(5)
    assert version_of(net["n1"]).admin_epoch == 0


def test_term_stays_if_the_majority_depends_on_a_pacemaker_node(net):
    make_pacemaker(net["n2"])
    net.form("n1", "n2")
    net.wait(5)
    net.create(net["n1"], "db")
    assert result_of(net["n1"]) == (0, "") and version_of(net["n1"]).admin_epoch == 0


@pytest.mark.parametrize(("since", "rc"), [("term", 0), ("commit", Rc.OLD_DATA), ("admin_epoch", Rc.OLD_DATA)])
@pytest.mark.parametrize("op", ["cib_replace", "cib_apply_diff"])
def test_saved_cib_is_accepted_if_only_the_term_has_advanced(net, op, since, rc):
    node = net["n1"]
    original, saved = node.core.snapshot(), node.core.snapshot()
    saved.set("epoch", str(version_of(node).epoch + 1))
    saved.find("configuration/resources").append(parse('<primitive id="new" class="ocf" provider="x" type="y"/>'))
    if op == "cib_apply_diff":
        saved = patchset.create(original, saved)
        saved.remove(saved.find("version"))
    net.form("n1", "n2")
    net.wait(2)
    assert version_of(node).admin_epoch == admin_epoch.LEAD
    for name in ("a", "b") if since == "commit" else ():
        net.create(node, name)
    if since == "admin_epoch":
        node.call(node.client(), "cib_modify", '<cib admin_epoch="100"/>')
    assert node.call(node.client(), op, compact(saved))[0] == rc
    assert has(net["n2"].core.document, "new") == (rc == 0)


def test_configuration_is_saved_if_it_loses_after_its_own_sync_was_rejected():
    net = Cluster(2)
    for name in ("n1", "n2"):
        net.form(name, is_quorate=True)
        net.create(net[name], f"on-{name}")
    winner, loser = net.all["n1"], net.all["n2"]
    winner.core.document.set("num_updates", "50")
    net.form("n1", "n2")
    for node in (loser, winner):
        node.ask(node.client("crmd"), "cib_sync", call=9)
        net.settle()
    assert [has(cib, "on-n2") for cib in loser.discarded] == [True]


def test_configuration_that_all_members_adopted_is_no_longer_provisional(net):
    net.form("n3")
    net.create(net["n3"], "alone")
    net.join("n3", "n1", "n2")
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    net.join("n1", "n2", "n3")
    assert has(net["n3"].core.document, "alone") and has(net["n3"].core.document, "db")
    assert not net["n3"].discarded
