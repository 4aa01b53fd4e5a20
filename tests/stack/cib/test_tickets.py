"""A ticket survives restarts and merges, and a revoked one never returns."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import CallOption, Rc, empty_cib
from hashell.model.cib.version import CibVersion
from hashell.model.text.xml_format import parse
from hashell.stack.cib import receipts
from hashell.stack.cib.daemon import TicketFile
from hashell.stack.cib.ticket_records import TAG, Record, TicketRecords
from hashell.stack.wire.cib import messages
from tests.stack.cib.cluster import Cluster, has, result_of, version_of
from tests.stack.cib.network import SYNC, Node

GRANT, REVOKE, STANDBY = 'granted="true"', 'granted="false"', 'standby="true"'
CLEAN_UP = ""
WITHDRAWALS = pytest.mark.parametrize("withdrawal", [REVOKE, STANDBY, CLEAN_UP])


def start(size: int = 3, state: str = GRANT) -> Cluster:
    net = Cluster(size)
    net.join(*net.all)
    change(net["n2"], state)
    return net


def send(node: Node, state: str, ticket: str = "T") -> None:
    client = node.client()
    node.replies.clear()
    if state == CLEAN_UP:
        path = f"/cib/status/tickets/ticket_state[@id='{ticket}']"
        node.ask(client, "cib_delete", options=SYNC | CallOption.XPATH, cib_section=path)
    else:
        status = f'<status><tickets><ticket_state id="{ticket}" {state}/></tickets></status>'
        node.ask(client, "cib_modify", status, cib_section="status")


def change(node: Node, state: str, ticket: str = "T") -> None:
    send(node, state, ticket)
    node.network.settle()
    assert result_of(node) is not None


def restart(net: Cluster, name: str, *, is_reboot: bool = True, has_file: bool = True) -> Node:
    """Restart a CIB manager, and leave it alone without quorum."""
    old = net.all[name]
    stored = old.core.snapshot()
    stored.find("status").clear()
    stored.set("num_updates", "0")
    node = net.all[name] = Node(net, name, stored, 0, revocations=old.revocations if has_file else None)
    node.tickets = None if is_reboot else old.tickets
    node.run(node.core.resume(None, node.tickets, net.now))
    net.form(name, is_quorate=False)
    return node


def run_alone(net: Cluster, name: str) -> Node:
    net.form(name, is_quorate=True)
    net.wait(3)
    return net[name]


def is_active(node: Node, ticket: str = "T") -> bool:
    return bool(node.core.document.xpath(f"status/tickets/*[@id='{ticket}'][@granted='true'][not(@standby='true')]"))


def has_ticket(net: Cluster, ticket: str = "T") -> bool:
    assert len(net.digests()) == 1
    return is_active(next(iter(net.nodes.values())), ticket)


def adopt_pacemaker_copy(net: Cluster, node: Node, version: CibVersion, tickets: str) -> None:
    """Deliver the CIB of a peer that keeps no records."""
    cib = messages.with_version(node.core.snapshot(), version)
    cib.find("status")[:] = [parse(f"<tickets>{tickets}</tickets>")]
    node.run(node.core.peer_message("old", messages.copy_for(node.name, cib), net.now))
    net.settle()


def test_restarted_cib_manager_keeps_the_ticket_without_a_peer():
    assert is_active(restart(start(2), "n1", is_reboot=False))


def test_reboot_of_every_node_erases_the_ticket():
    net = start()
    for name in net.all:
        restart(net, name)
    net.join(*net.all)
    assert not has_ticket(net)


@pytest.mark.parametrize("size", [2, 3])
def test_rebooted_node_whose_configuration_wins_keeps_the_ticket(size):
    net = start(size)
    net.create(restart(net, "n1"), "alone")
    net.join(*net.all)
    assert has_ticket(net) and has(net["n2"].core.document, "alone")


def test_ticket_of_an_isolated_node_survives_later_terms_and_the_reboot_of_the_others():
    net = start(state=REVOKE)
    change(net["n1"], GRANT)
    net.form("n1", "n2")
    net.create(net["n1"], "db")
    change(net["n1"], 'granted="true" term="2"')
    restart(net, "n1")
    restart(net, "n2")
    net.join(*net.all)
    assert has_ticket(net) and has(net["n3"].core.document, "db")


def test_tickets_merge_one_by_one():
    net = start(2)
    change(run_alone(net, "n1"), GRANT, "U")
    change(run_alone(net, "n2"), REVOKE)
    net.join(*net.all)
    assert has_ticket(net, "U") and not has_ticket(net)


@WITHDRAWALS
@pytest.mark.parametrize("has_lead", [False, True])
def test_revocation_outlasts_the_reboot_of_all_nodes_that_saw_it(withdrawal, has_lead):
    net = start()
    net.form("n1", "n2")
    net.wait(3 if has_lead else 0)
    change(net["n1"], withdrawal)
    assert result_of(net["n1"]) == (0, "")
    restart(net, "n2")
    restart(net, "n1")
    net.join("n3", "n1")
    assert not has_ticket(net)


def test_revocation_beside_an_absent_node_waits_for_the_disks():
    net = start()
    net.form("n1", "n2")
    net.wait(3)
    net["n2"].is_disk_stalled = True
    send(net["n1"], REVOKE)
    net.settle()
    net.wait(4)
    assert result_of(net["n1"]) is None and not is_active(net["n1"])
    net.wait(2)
    rc, caveat = result_of(net["n1"])
    assert rc == 0 and caveat


@pytest.mark.parametrize("names_tickets", [True, False], ids=["current", "older_release"])
def test_revocation_outranks_renewals_by_a_node_that_has_not_noticed_its_isolation(names_tickets, monkeypatch):
    if not names_tickets:
        monkeypatch.setattr(receipts, "read_tickets", lambda _request: [])
    net = start()
    net.nodes = {"n3": net["n3"]}
    for number in range(5):
        send(net["n3"], f'granted="true" term="{number}"')
        net.settle()
    net.form("n1", "n2")
    change(net["n1"], REVOKE)
    net.join(*net.all)
    assert not has_ticket(net)


@pytest.mark.parametrize("withdrawal", [REVOKE, CLEAN_UP])
def test_revocation_that_changes_nothing_outranks_a_grant_that_its_nodes_lack(withdrawal):
    net = start(state=REVOKE)
    change(net["n1"], withdrawal)
    net.form("n1", "n2")
    change(net["n1"], GRANT)
    restart(net, "n1")
    net.join("n1", "n3")
    change(net["n3"], withdrawal)
    change(net["n3"], withdrawal)
    net.join(*net.all)
    assert not has_ticket(net)


def test_repeated_revocation_outranks_a_grant_by_a_node_that_has_not_noticed_its_isolation():
    net = start(state=REVOKE)
    net.nodes = {"n3": net["n3"]}
    send(net["n3"], GRANT)
    net.settle()
    net.form("n1", "n2")
    change(net["n1"], REVOKE)
    net.join(*net.all)
    assert not has_ticket(net)


def test_grant_without_quorum_does_not_undo_a_revocation():
    net = start(state=REVOKE)
    net.form("n3")
    change(net["n3"], GRANT)
    net.create(net["n3"], "alone")
    net.join("n3")
    assert is_active(net["n3"])
    net.join(*net.all)
    assert not has_ticket(net)


def test_first_grant_without_quorum_stays():
    net = Cluster()
    net.form("n3")
    change(net["n3"], GRANT)
    net.join(*net.all)
    assert has_ticket(net)


def test_grant_without_quorum_stays_once_its_node_has_gained_quorum_alone():
    net = start(2, REVOKE)
    net.form("n1", is_quorate=False)
    change(net["n1"], GRANT)
    run_alone(net, "n1")
    net.join(*net.all)
    assert has_ticket(net)


def test_grant_outranks_the_revocation_that_a_fenced_peer_remembers():
    net = start(2, REVOKE)
    net.create(net["n1"], "stored")
    net.create(run_alone(net, "n2"), "db")
    restart(net, "n2")
    change(run_alone(net, "n1"), GRANT)
    net.join(*net.all)
    assert has_ticket(net)


def test_revocation_by_one_of_two_nodes_outlasts_its_reboot_and_the_commits_of_the_other():
    net = start(2)
    change(run_alone(net, "n1"), REVOKE)
    restart(net, "n1")
    for name in ("x", "y"):
        net.join("n1")
        net.create(run_alone(net, "n2"), name)
    net.join(*net.all)
    assert not has_ticket(net) and has(net["n1"].core.document, "y")


def test_revocation_that_overtakes_a_greeting_stays():
    net = start()
    node = restart(net, "n1")
    send(node, REVOKE)
    net.nodes = dict(net.all)
    net.members()
    net.step()
    while net.queue:
        assert not any(map(is_active, net.nodes.values()))
        net.step()


@pytest.mark.parametrize(("seconds", "stays"), [(100, True), (1000, False)])
@pytest.mark.parametrize("is_reboot", [False, True])
def test_grant_that_booth_let_expire_is_not_restored(seconds, stays, is_reboot):
    net = start(2, 'granted="true" expires="1600"')
    net.now += seconds
    node = restart(net, "n1", is_reboot=is_reboot)
    net.create(node, "alone")
    net.join(*net.all)
    assert has_ticket(net) == stays


def test_membership_change_does_not_revoke_an_expired_grant():
    net = start(state='granted="true" expires="1"')
    restart(net, "n1")
    net.join(*net.all)
    assert has_ticket(net)


def test_records_add_nothing_to_the_cib():
    net = start()
    restart(net, "n1")
    net.form(*net.all)
    assert etree.tostring(net["n1"].core.document.find("status")) == etree.tostring(
        parse('<status><tickets><ticket_state id="T" granted="true"/></tickets></status>')
    )


def test_node_that_ran_without_records_does_not_take_a_grant_from_an_earlier_term():
    net = start()
    net.form("n1", "n2")
    change(net["n1"], REVOKE)
    restart(net, "n1", has_file=False)
    net.join("n3", "n1")
    assert not has_ticket(net)


def test_revocation_outlasts_the_fallback_to_a_backup_from_an_earlier_term():
    net = start()
    net.create(net["n1"], "stored")
    backup = net["n1"].core.snapshot()
    net.form("n1", "n2")
    change(net["n1"], REVOKE)
    net["n1"].core.document = backup
    restart(net, "n1")
    net.join("n3", "n1")
    assert not has_ticket(net)


def test_upgraded_node_takes_the_grant_of_the_present_term():
    net = start()
    net.form("n1", "n2")
    net.wait(3)
    net.create(restart(net, "n1", has_file=False), "alone")
    net.join("n2", "n1")
    assert has_ticket(net)


@pytest.mark.parametrize(("before", "tickets"), [(GRANT, ""), (GRANT, REVOKE), (REVOKE, GRANT)])
def test_winning_copy_of_a_peer_without_records_decides_for_all_nodes(before, tickets):
    net = start(state=before)
    net.create(net["n1"], "stored")
    net.form("n1")
    version = version_of(net["n1"])._replace(epoch=50)
    adopt_pacemaker_copy(net, net["n1"], version, tickets and f'<ticket_state id="T" {tickets}/>')
    net.join(*net.all)
    assert has_ticket(net) == (tickets == GRANT)


def test_later_term_of_a_peer_without_records_voids_the_grant_of_an_absent_node():
    net = start()
    node = restart(net, "n1")
    adopt_pacemaker_copy(net, node, version_of(node)._replace(admin_epoch=2), "")
    net.join("n3", "n1")
    assert not has_ticket(net)


def test_reinstalled_node_does_not_bring_the_revocations_of_its_former_cib():
    net = start()
    stale = TicketRecords(floors={"T": CibVersion(0, 900, 0)})
    net.all["n1"] = Node(net, "n1", empty_cib(), 0, revocations=stale)
    net.form("n1")
    net.join(*net.all)
    assert has_ticket(net)


@pytest.mark.parametrize("op", ["noop", "ping"])
def test_client_cannot_send_records(op):
    net = start(state=REVOKE)
    forged = TicketRecords(9, records={"T": Record(CibVersion(9, 0, 0), '<ticket_state id="T" granted="true"/>')})
    request = messages.command(op, host="n2")
    request.set("cib_ping_id", messages.GREETING)
    request.append(forged.to_xml())
    net["n1"].run(net["n1"].core.client_request(net["n1"].client(), 1, request, net.now))
    net.settle()
    assert request.find(TAG) is not None and not has_ticket(net)


def test_unacknowledged_change_fails_if_a_merge_undoes_it():
    net = start()
    net.form("n1", "n2")
    change(net["n1"], REVOKE)
    node = net.all["n3"]
    net.nodes = {"n3": node}
    node.run(node.core.quorum(1, 3, is_quorate=True))
    send(node, 'granted="true" term="1"')
    net.settle()
    net.form(*net.all)
    assert result_of(node)[0] == Rc.OLD_DATA and not is_active(node)


@pytest.mark.parametrize(("supervisor", "is_kept"), [("a", True), ("b", False)])
def test_saved_tickets_end_with_the_cluster_services(tmp_path, supervisor, is_kept):
    records = start()["n1"].tickets
    TicketFile(tmp_path / "tickets.xml", "a").save(records)
    assert TicketFile(tmp_path / "tickets.xml", supervisor).load() == (records if is_kept else None)
