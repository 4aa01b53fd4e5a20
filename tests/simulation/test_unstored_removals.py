"""A standby that missed writes is not promoted, even if the CIB with its removal is lost. The writer checks that."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.replica_list import read_former_list, read_primaries
from tests.simulation.database_run import Run
from tests.simulation.sites import REPLICATED
from tests.simulation.starts import shared_start

LAYOUTS = ["nodes=2", "nodes=2 voters=1", "nodes=3"]
_PREFERENCE = '<rsc_location id="prefer" rsc="database" role="Promoted" node="n2" score="INFINITY"/>'


@shared_start
def start(settings):
    run = Run(settings)
    run.cluster.configure(1, "crm_config", '<nvpair id="options-start_failure_is_fatal" value="true"/>')
    run.cluster.net.run(5.0)
    run.cluster.judge.touch(*run.cluster.hosts)
    return run


def prefer_n2(run):
    """Give n2 the best score from the next start on, which a running cluster would answer with a switchover."""
    for node in run.cluster.nodes.values():
        stored = node.machine.disk.document = copy_tree(node.machine.disk.document)
        stored.find("configuration/constraints").append(etree.fromstring(_PREFERENCE))


def lose_primary_after_standby(run, fault):
    """Let n1 write without n2 while its disk has failed. Then cut its power, which ends that failure."""
    run.perform(f"fault {fault} node=n1 wait=1", "fault dead_host node=n2 wait=40")
    assert run.cluster.writer.is_served and not run.cluster.writer.is_current(run.cluster.nodes[2].machine.replica)
    for node in run.cluster.nodes.values():
        run.perform(f"fault dead_host node={node.name} wait=0")
    run.cluster.nodes[1].machine.disk.blocked = None
    run.cluster.nodes[1].machine.disk.repair()
    prefer_n2(run)


@pytest.mark.parametrize("fault", ["full_disk", "hung_disk"])
@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_standby_catches_up_first_if_the_primary_returns_with_an_older_list(layout, fault):
    run = start(layout)
    lose_primary_after_standby(run, fault)
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=0")
    assert run.wait_for_primary("n2", 90.0)


@pytest.mark.parametrize("fault", ["full_disk", "hung_disk"])
@pytest.mark.parametrize("layout", LAYOUTS[1:])
def test_the_third_host_knows_what_the_primary_could_not_store(layout, fault):
    run = start(layout)
    lose_primary_after_standby(run, fault)
    run.perform("fault repaired_host node=n2 wait=0", "fault repaired_host node=n3 wait=0")
    run.cluster.net.run(60.0)
    run.perform("fault repaired_host node=n1 wait=0")
    assert run.wait_for_primary("n2", 90.0)


def test_the_voter_excludes_a_standby_that_was_only_cut_off():
    run = start("nodes=2 voters=1")
    run.cluster.power.failing = 1.0
    run.perform("fault full_disk node=n1 wait=1", "fault isolation node=n2 seconds=45 wait=40")
    run.perform("fault dead_host node=n1 wait=0")
    run.cluster.power.failing = 0.0
    assert not run.cluster.net.run_until(lambda: run.cluster.net.node(2).quorate, 40.0)
    run.perform("fault repaired_host node=n1 wait=0")
    assert run.wait_for_primary("n1", 90.0)


def test_a_returned_primary_that_cannot_start_needs_a_forced_promotion():
    run = start("nodes=2")
    lose_primary_after_standby(run, "full_disk")
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=0")
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    assert not run.wait_for_primary("n2", 60.0) and run.read_list("n2") == "n1"
    run.perform("operation force-promote subject=database node=n2 through=n2")
    assert run.wait_for_primary("n2")


@pytest.mark.parametrize("layout", LAYOUTS[1:])
def test_a_standby_takes_over_if_the_primary_stays_off_after_a_power_loss_of_all_nodes(layout):
    run = start(layout)
    for host in run.cluster.hosts.values():
        host.power_off()
    run.perform("fault repaired_host node=n2 wait=0", "fault repaired_host node=n3 wait=0")
    assert run.cluster.net.run_until(lambda: run.cluster.writer.is_served, 90.0)


def test_a_standby_stays_current_over_a_restart_that_follows_an_orderly_stop():
    run = start("nodes=2")
    assert read_primaries(run.read_cib("n2")) == {REPLICATED: "n1"}
    run.perform("operation stop subject=database wait=20", "operation standby subject=n1 wait=5")
    run.perform("fault dead_host node=n1 wait=0", "fault dead_host node=n2 wait=2")
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=40")
    run.perform("operation start subject=database through=n2")
    assert run.wait_for_primary("n2")


def test_a_refresh_of_the_primary_keeps_its_standby_current():
    run = start("nodes=2")
    run.perform("operation refresh subject=database node=n1 wait=0")
    assert not run.cluster.net.run_until(lambda: run.read_list("n1") != "n1 n2", 20.0)
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    run.perform("fault dead_resource node=n1 resource=replica wait=0")
    assert run.wait_for_primary("n2")


def test_edits_on_the_loser_of_a_fence_race_do_not_restore_its_list():
    run = start("nodes=2")
    run.cluster.power.failing = 1.0
    run.perform("fault isolation node=n1 seconds=60 wait=4")
    for number in range(10):
        run.cluster.set_option(1, "note", str(number))
        run.cluster.net.run(0.2)
    run.perform("fault dead_host node=n1 wait=0", "operation confirm subject=n1 through=n2")
    assert run.wait_for_primary("n2")
    run.perform("fault dead_host node=n2 wait=60")
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=0")
    assert run.wait_for_primary("n2", 90.0)


@pytest.mark.parametrize("layout", LAYOUTS[:2])
def test_the_standby_stays_outdated_if_the_returned_primary_is_lost_before_its_probe(layout):
    run = start(layout)
    lose_primary_after_standby(run, "full_disk")
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=0")

    def have_both_joined():
        manager = run.cluster.nodes[2].processes.get("cib")
        return manager and manager.ready and len(run.read_cib("n2").findall("status/*[@join='member']")) == 2

    assert run.cluster.net.run_until(have_both_joined, 60.0)
    run.perform("fault dead_host node=n1 wait=0")
    assert not run.wait_for_primary("n2", 60.0)


@pytest.mark.parametrize("layout", LAYOUTS)
def test_the_standby_takes_over_from_a_primary_that_has_rebooted_without_being_fenced(layout):
    run = start(layout)
    run.cluster.power.failing = 1.0
    run.perform("fault dead_host node=n1 wait=10", "fault repaired_host node=n1 wait=0")
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    assert run.cluster.net.run_until(lambda: run.cluster.writer.is_served, 90.0)


def test_the_standby_takes_over_from_a_primary_that_has_died_in_maintenance():
    run = start("nodes=2")
    run.perform(
        "operation maintenance-on subject=cluster wait=5", "fault dead_resource node=n1 resource=replica wait=1"
    )
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    run.perform("operation refresh subject=database node=n1 wait=20", "operation maintenance-off subject=cluster")
    assert run.wait_for_primary("n2")


def test_the_record_of_a_lost_primary_does_not_cost_it_the_vote():
    run = start("nodes=2 voters=1")
    run.perform("operation standby subject=n2 wait=15", "fault dead_host node=n1 wait=1000")
    run.perform("fault dead_host node=n2 wait=2", "fault repaired_host node=n1 wait=0")
    assert run.wait_for_primary("n1", 90.0)


def test_a_primary_that_has_written_without_quorum_is_promoted_again():
    run = start("nodes=2 voters=1 dropout-tolerance=20s")
    run.cluster.power.failing = 1.0
    run.perform("fault dead_host node=n2 wait=0")
    run.cluster.voters[3].power_off()
    run.cluster.net.run(120.0)
    assert not run.cluster.holders(REPLICATED)
    run.perform("fault repaired_host node=n2 wait=0")
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    assert not run.wait_for_primary("n2", 60.0) and run.read_list("n2") == "n1"


def test_the_standby_takes_over_if_the_cib_of_a_quickly_rebooted_primary_wins_the_merge():
    run = start("nodes=3 dropout-tolerance=20s")
    run.perform("fault dead_host node=n1 wait=0", "fault repaired_host node=n1 wait=0")
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    run.cluster.net.run(3.0)
    assert run.cluster.net.run_until(lambda: run.cluster.writer.is_served, 90.0)


def test_a_standby_that_was_promoted_by_hand_while_the_cluster_was_down_stays_the_primary():
    run = start("nodes=2")
    run.perform("fault dead_host node=n1 wait=0", "fault dead_host node=n2 wait=2")
    run.perform("fault repaired_host node=n1 wait=0", "fault repaired_host node=n2 wait=0")
    replica = run.cluster.nodes[2].machine.replica
    replica.start_as_primary()
    assert not run.cluster.net.run_until(lambda: not (replica.primary or replica.is_self_promoted), 60.0)
    assert read_primaries(run.read_cib("n2")) == {REPLICATED: "n2"}
    assert not read_former_list(run.read_cib("n2"), REPLICATED)


def test_a_standby_that_was_frozen_throughout_is_not_promoted():
    run = start("nodes=2 voters=1")
    run.cluster.power.failing = 1.0
    run.perform("fault full_disk node=n1 wait=1", "fault frozen_node node=n2 seconds=80 wait=60")
    run.perform("fault dead_host node=n1 wait=1")
    run.cluster.nodes[1].machine.disk.repair()
    run.perform("fault repaired_host node=n1 wait=0")
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    assert not run.wait_for_primary("n2", 90.0) and run.read_list("n2") == "n1"
