"""The voter abstains only for a node that lacks a change. Whole clusters in virtual time, with a checked writer."""

from __future__ import annotations

import json

import pytest
from lxml import etree

from hashell.model.cib.version import CibVersion
from hashell.stack.membership.witness import Witness
from tests.simulation.database_run import Run
from tests.simulation.disk import FULL
from tests.simulation.starts import shared_start

VOTER = 3
_EDIT = (
    '<primitive id="a"><meta_attributes id="m"><nvpair id="m-n" name="note" value="1"/></meta_attributes></primitive>'
)
_UNTRACKED = (
    '<clone id="database"><meta_attributes id="t">'
    '<nvpair id="t-r" name="track-replicas" value="false"/></meta_attributes></clone>'
)


class Pair(Run):
    """Two nodes and a voter."""

    def __init__(self, settings=""):
        super().__init__(f"nodes=2 voters=1 {settings}")
        self.net = self.cluster.net
        self.cluster.judge.touch(1, 2, VOTER)
        self.net.run(3.0)

    def has_quorum(self, node, seconds=15.0):
        return self.net.run_until(lambda: self.cluster.nodes[node].ring_is_up and self.net.node(node).quorate, seconds)

    def commit(self, node, xml=_EDIT):
        user = self.cluster.configure(node, "resources", xml)
        assert self.net.run_until(lambda: bool(user.answers), 10.0)
        assert user.answers[0].get("cib_rc") == "0"

    def read_term(self, name):
        return CibVersion.of(self.read_cib(name)).admin_epoch

    def lose_both(self, first, second, gap=3):
        """Lose one host, which cannot be fenced, and then the other. Only the first returns."""
        self.cluster.power.failing = 1.0
        self.perform(f"fault dead_host node={first} wait={gap}", f"fault dead_host node={second} wait=2")
        self.cluster.power.failing = 0.0
        self.perform(f"fault repaired_host node={first} wait=0")


@shared_start
def start(settings=""):
    return Pair(settings)


@pytest.mark.parametrize("replication", ["", "replication=pgsql"])
def test_the_primary_returns_after_its_standby_has_only_waited(replication):
    run = start(replication)
    run.lose_both("n1", "n2", gap=10)
    assert run.wait_for_primary("n1", 150.0)


def test_the_standby_is_excluded_once_the_primary_has_run_without_it():
    run = start()
    run.lose_both("n2", "n1")
    assert not run.has_quorum(2)


def test_a_departure_excludes_the_node_if_a_promotion_would_need_no_commit():
    run = start()
    run.commit(1, _UNTRACKED)
    run.lose_both("n1", "n2")
    assert not run.has_quorum(1)


@pytest.mark.parametrize("client", ["cibadmin", "crm_attribute"])
def test_a_later_change_excludes_the_absent_node(client):
    run = start()
    run.cluster.power.failing = 1.0
    run.perform("fault dead_host node=n1 wait=5")
    manager = run.cluster.nodes[2].processes["cib"]
    run.cluster.configure(2, "resources", _EDIT)
    registration = etree.Element("cib_command", cib_op="register", cib_clientname=client)
    manager.core.client_request(list(manager.clients)[-1], 0, registration, 0.0)  # `crm_attribute` awaits no commit
    run.net.run(1.0)
    run.perform("fault dead_host node=n2 wait=2", "fault repaired_host node=n1 wait=0")
    assert not run.has_quorum(1)


def test_a_commit_outranks_the_idle_increment_of_the_absent_node():
    run = start()
    run.lose_both("n1", "n2")
    assert run.wait_for_primary("n1")
    run.commit(1)
    run.perform("fault repaired_host node=n2 wait=20")
    assert all(run.read_cib(name).find(".//nvpair[@id='m-n']") is not None for name in ("n1", "n2"))


def commit_beside_failed_disk(run, is_hung=False):
    disk = run.cluster.nodes[2].machine.disk
    disk.error, disk.blocked = ("", []) if is_hung else (FULL, None)
    run.commit(1)
    run.net.run(1.0)
    run.perform("fault dead_host node=n1 wait=5")


@pytest.mark.parametrize("is_hung", [False, True], ids=["full", "hung"])
def test_a_node_with_a_failed_disk_keeps_quorum_even_if_its_cib_manager_restarts(is_hung):
    run = start()
    commit_beside_failed_disk(run, is_hung)
    assert run.net.node(2).quorate
    run.cluster.nodes[2].kill("cib")
    assert not run.net.run_until(lambda: not run.net.node(2).quorate, 5.0)
    assert run.read_cib("n2").find(".//nvpair[@id='m-n']") is not None


def test_that_node_waits_for_its_peer_after_a_reboot():
    run = start()
    commit_beside_failed_disk(run)
    run.perform("fault dead_host node=n2 wait=2", "fault repaired_host node=n2 wait=0")
    assert not run.has_quorum(2)
    run.perform("fault repaired_host node=n1")
    assert run.wait_for_primary("n1")


def restore_voter_after_n1_ran_alone(run):
    voter = run.cluster.voters[VOTER]
    saved = voter.machine.disk.witness_term
    run.perform("fault dead_host node=n2 wait=20")
    voter.power_off()
    voter.machine.disk.witness_term = saved
    return voter


def test_the_running_node_corrects_a_restored_voter():
    run = start()
    restore_voter_after_n1_ran_alone(run).boot()
    run.net.run(5.0)
    run.perform("fault dead_host node=n1 wait=2", "fault repaired_host node=n2 wait=0")
    assert not run.has_quorum(2)


def test_a_restored_voter_whose_file_was_deleted_waits_for_both_nodes():
    """Follow the manual's step for a voter that is restored from a snapshot."""
    run = start()
    voter = restore_voter_after_n1_ran_alone(run)
    run.perform("fault dead_host node=n1 wait=0")
    voter.machine.disk.witness_term = None
    voter.boot()
    run.perform("fault repaired_host node=n2 wait=0")
    assert not run.has_quorum(2)
    run.perform("fault repaired_host node=n1")
    assert run.wait_for_primary("n1")


@pytest.mark.parametrize("older", [1, 2, VOTER])
def test_no_outdated_node_gets_the_vote_beside_release_1_5(monkeypatch, older):
    """That release sends and reads only the first four fields of an announcement."""
    receive = Witness.receive

    def receive_shortened(witness, sender, data):
        is_older = older in (sender, witness._node_id)
        receive(witness, sender, json.dumps(json.loads(data)[:4]).encode() if is_older else data)

    monkeypatch.setattr(Witness, "receive", receive_shortened)
    run = start()
    run.perform("fault dead_host node=n1 wait=0")
    assert run.wait_for_primary("n2")
    run.perform("fault dead_host node=n2 wait=2", "fault repaired_host node=n1 wait=0")
    assert not run.has_quorum(1)


def test_a_node_without_a_cib_gets_no_vote_in_a_cluster_that_never_lost_a_node():
    run = start()
    run.lose_both("n1", "n2")
    run.cluster.nodes[1].power_off()
    run.cluster.nodes[1].machine.disk.document = None
    run.cluster.nodes[1].boot()
    assert not run.has_quorum(1)
