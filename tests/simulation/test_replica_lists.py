"""Only a current replica is promoted, and neither the list nor the voter blocks one. The writer checks promotions."""

from __future__ import annotations

import pytest

from hashell.model.faults import FaultId
from hashell.model.replica_list import PREFIX
from hashell.stack.crmd.transition.replica_keeper import ReplicaKeeper
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from tests.simulation.cluster import Violation
from tests.simulation.database_run import Run
from tests.simulation.replicas.plain import SCORE
from tests.simulation.sites import REPLICATED
from tests.simulation.starts import shared_start


@shared_start
def start(settings="nodes=2"):
    return Run(settings)


@pytest.mark.parametrize("layout", ["nodes=2", "nodes=2 voters=1"])
def test_a_replica_that_was_stopped_waits_for_the_current_one(layout):
    run = start(layout)
    run.strand_n2()
    assert not run.wait_for_primary("n2", 30.0) and run.read_list("n2") == "n1"
    run.perform("fault repaired_host node=n1")
    assert run.wait_for_primary("n1")
    assert run.cluster.net.run_until(lambda: run.read_list("n1") == "n1 n2", 30.0)
    run.perform("fault dead_host node=n1")
    assert run.wait_for_primary("n2")


@pytest.mark.parametrize("layout", ["nodes=2", "nodes=2 voters=1", "nodes=3"])
def test_a_lost_standby_is_outdated_even_if_it_cannot_be_fenced(layout):
    run = start(layout)
    run.cluster.power.failing = 1.0
    run.perform("fault dead_host node=n2 wait=40")
    assert run.cluster.writer.is_served
    run.cluster.judge.touch(*run.cluster.nodes)
    for node in (each for each in reversed(run.cluster.nodes.values()) if each.up):
        run.cluster.set_standby(node, True)
        run.cluster.net.run(15.0)
    run.cluster.power.failing = 0.0
    run.perform("fault repaired_host node=n2")
    assert not run.wait_for_primary("n2", 90.0) and run.cluster.holders(REPLICATED) == ["n2"]


def test_a_standby_that_returns_during_the_fencing_hold_stays_listed():
    run = start("nodes=3 dropout-tolerance=20s")
    run.perform("fault frozen_node node=n2 seconds=8 wait=0")
    assert not run.cluster.net.run_until(lambda: run.read_list("n1") != "n1 n2 n3", 30.0)


@pytest.mark.parametrize("winner", ["n1", "n2"])
def test_the_winner_of_a_fence_race_serves_although_the_primary_has_removed_its_standby(winner):
    run = start()
    run.cluster.power.failing = 1.0
    run.perform("fault isolation node=n1 seconds=60 wait=4")
    assert run.read_list("n1") == "n1" and run.read_list("n2") == "n1 n2"
    loser = "n2" if winner == "n1" else "n1"
    run.perform(f"fault dead_host node={loser} wait=0", f"operation confirm subject={loser} through={winner}")
    assert run.wait_for_primary(winner)
    run.perform("recover")
    assert run.read_list("n1") == "n1 n2"


def test_an_outdated_replica_that_starts_as_a_primary_is_demoted_and_reported():
    run = start()
    run.cluster.net.run(5.0)  # the move's constraint is gone
    run.perform("fault dead_host node=n1")
    assert run.wait_for_primary("n2")
    run.perform("fault dead_host node=n2 wait=0", "fault repaired_host node=n2 wait=0")
    run.perform("fault enabled_unit node=n1 wait=0")
    assert run.wait_for_primary("n2")
    assert run.cluster.net.run_until(lambda: run.read_list("n2") == "n1 n2" and run.cluster.is_idle(), 60.0)
    (problem,) = (each for each in problems_of(build_board(run.read_cib("n1"))) if each.subject == REPLICATED)
    assert "on n1" in problem.what and problem.remedy == f"resource cleanup {REPLICATED}"
    run.perform(f"operation cleanup subject={REPLICATED} node=n1 wait=10")
    assert not problems_of(build_board(run.read_cib("n1")))


def test_an_outdated_primary_is_demoted_when_the_maintenance_of_its_node_ends():
    run = start()
    run.cluster.net.run(5.0)  # the move's constraint is gone
    run.perform("fault dead_host node=n1")
    assert run.wait_for_primary("n2")
    run.cluster.judge.touch(1)
    pair = '<nvpair id="rest-on" name="maintenance" value="{}"/>'
    node = f'<node id="1"><instance_attributes id="rest">{pair}</instance_attributes></node>'
    run.cluster.configure(2, "nodes", node.format("true"))
    run.perform("fault repaired_host node=n1 wait=0")
    replica = run.cluster.nodes[1].machine.replica
    replica.start_as_primary()
    run.cluster.net.run(40.0)
    assert replica.is_self_promoted and run.read_list("n2") == "n2"
    run.cluster.configure(2, "nodes", node.format("false"))
    assert run.cluster.net.run_until(lambda: run.read_list("n2") == "n1 n2", 60.0) and run.wait_for_primary("n2")


def test_a_refreshed_primary_stays_promoted_if_an_older_list_is_restored():
    """`cibadmin --replace` restores the list of a backup, and a refresh has erased the record of the promotion."""
    run = start()
    run.perform("operation refresh subject=database node=n1 wait=20", "operation standby subject=n2 wait=15")
    assert not run.read_cib("n1").xpath("//lrm_rsc_op[@operation='promote']")
    (pair,) = run.read_cib("n1").findall(f".//nvpair[@name='{PREFIX}{REPLICATED}']")
    run.cluster.configure(1, "crm_config", f'<nvpair id="{pair.get("id")}" value="n2"/>')
    assert run.cluster.net.run_until(lambda: run.read_list("n1") == "n2", 5.0)
    assert not run.cluster.net.run_until(lambda: not run.cluster.nodes[1].machine.replica.is_writable, 20.0)
    assert run.read_list("n1") == "n1"


def lose_n1_during_the_return_of_n2(run, has_cib_manager):
    run.perform("fault dead_host node=n2 wait=15", "fault repaired_host node=n2 wait=0")
    net, n2 = run.cluster.net, run.cluster.nodes[2]
    assert net.run_until(lambda: n2.ring_is_up and net.node(2).quorate, 30.0)
    if has_cib_manager:
        assert net.run_until(
            lambda: (cib := n2.processes.get("cib")) and cib.ready and cib.core.peer_versions.behind, 5
        )
    run.perform("fault dead_host node=n1 wait=0")


@pytest.mark.parametrize("has_cib_manager", [False, True])
def test_a_returning_node_waits_again_if_its_peer_is_lost_before_it_has_the_cib(has_cib_manager):
    run = start()
    lose_n1_during_the_return_of_n2(run, has_cib_manager)
    assert not run.wait_for_primary("n2", 30.0) and not run.cluster.net.node(2).quorate
    run.perform("fault repaired_host node=n1")
    assert run.wait_for_primary("n1")


def test_an_operator_can_end_that_wait():
    run = start()
    lose_n1_during_the_return_of_n2(run, has_cib_manager=True)
    net = run.cluster.net
    assert net.run_until(lambda: not net.node(2).quorate, 5.0)
    net.do(2, lambda ring: ring.call(ring.votes.cancel_wait_for_all))
    assert net.run_until(lambda: net.node(2).quorate, 1.0)


def test_without_the_list_that_replica_loses_writes(monkeypatch):
    run = start()
    monkeypatch.setattr("hashell.stack.pengine.assign.promotable.is_outdated", lambda *_: False)
    monkeypatch.setattr(ReplicaKeeper, "delay", lambda *_: False)
    with pytest.raises(Violation, match="acknowledged writes"):
        run.strand_n2()
        run.wait_for_primary("n2")


def test_the_meta_attribute_turns_the_list_off():
    run = start("nodes=2 meta.track-replicas=false")
    run.strand_n2()
    assert run.wait_for_primary("n2") and run.read_list("n2") is None


@pytest.mark.parametrize("agent", ["", "replication=pgsql"])
def test_a_forced_promotion_overrides_the_records(agent):
    run = start(f"nodes=2 {agent}")
    run.strand_n2()
    run.perform("operation force-promote subject=database node=n2 through=n2")
    assert run.wait_for_primary("n2")


def test_a_replica_that_cannot_follow_the_primary_is_not_listed():
    run = start()
    run.perform("operation standby subject=n2 wait=15", "fault broken_replication node=n2")
    run.perform("operation online subject=n2 wait=30")
    assert run.read_list("n1") == "n1"


def test_a_replica_is_not_listed_if_its_check_turns_its_score_negative():
    """PAF can score a diverged standby as current for one monitor interval."""
    run = start()
    run.perform("operation standby subject=n2 wait=15", "fault broken_replication node=n2")
    run.perform("operation online subject=n2 wait=30")
    standby = run.cluster.nodes[2]
    standby.world.update_attribute(standby, standby, SCORE, "5")
    assert not run.cluster.net.run_until(lambda: run.read_list("n1") != "n1", 30.0)


def test_pgsql_decides_itself_about_a_running_standby_with_a_negative_score():
    run = start("nodes=2 replication=pgsql")
    run.perform("operation standby subject=n2 wait=15", "fault broken_replication node=n2")
    run.perform("operation online subject=n2 wait=30")
    assert run.read_list("n1") == "n1 n2"
    run.perform("fault dead_host node=n1")
    assert not run.wait_for_primary("n2")


def test_a_replica_that_starts_beside_a_dead_primary_is_not_listed():
    run = start()
    run.perform("operation standby subject=n2 wait=15")
    machine = run.cluster.nodes[1].machine
    machine.broken[REPLICATED, "start"] = 99
    run.perform("fault dead_resource node=n1 resource=replica wait=0", "operation online subject=n2 wait=40")
    assert run.read_list("n2") == "n1"


def test_the_standby_stays_listed_if_the_whole_database_stops():
    run = start()
    run.perform("operation stop subject=database wait=20", "fault dead_host node=n1 wait=15")
    run.perform("operation start subject=database through=n2")
    assert run.wait_for_primary("n2")


def test_the_old_primary_takes_over_if_the_target_of_a_switchover_dies_during_its_promotion():
    run = start()
    run.perform("operation move subject=database node=n2 wait=0", "fault wait_for event=promote wait=0")
    run.perform("fault dead_host node=n2")
    assert run.wait_for_primary("n1")


def test_the_list_is_void_after_a_dc_that_does_not_maintain_it():
    run = start()
    run.perform("operation standby subject=n2 wait=15")
    run.cluster.judge.touch(1, 2)
    for node in run.cluster.nodes.values():
        node.power_off()
        stored = node.machine.disk.document
        stored.find(".//nvpair[@name='dc-version']").set("value", "3.0.0-hashell")
        stored.find(f".//nvpair[@name='{PREFIX}{REPLICATED}']").set("value", "n2")
    for node in run.cluster.nodes.values():
        node.boot()
    assert run.wait_for_primary("n1") and run.read_list("n1") == "n1"


def test_the_last_survivor_starts_alone_with_the_voter_and_keeps_its_commit():
    run = start("nodes=2 voters=1")
    run.perform("fault dead_host node=n2 wait=20")
    write = run.cluster.ledger.commit(run.cluster.nodes[1])
    assert run.cluster.net.run_until(lambda: write.is_acknowledged, 5.0)
    run.perform("fault dead_host node=n1 wait=0", "fault repaired_host node=n2 wait=30")
    assert not run.cluster.net.node(2).quorate
    run.perform("fault dead_host node=n2 wait=0", "fault repaired_host node=n1")
    assert run.wait_for_primary("n1", 90.0) and run.read_cib("n1").find(write.xpath) is not None


def test_a_commit_of_one_node_waits_for_the_voters_disk():
    run = start("nodes=2 voters=1")
    disk = run.cluster.voters[3].machine.disk
    disk.blocked = []
    run.perform("fault dead_host node=n2 wait=10")
    write = run.cluster.ledger.commit(run.cluster.nodes[1])
    assert not run.cluster.net.run_until(lambda: write.rc is not None, 5.0)
    disk.resume()
    assert run.cluster.net.run_until(lambda: write.is_acknowledged, 5.0)


def test_a_promotion_waits_for_the_survivors_disk_and_reports_that():
    run = start()
    run.perform("fault hung_disk node=n2 wait=0", "fault dead_host node=n1")
    assert not run.wait_for_primary("n2", 45.0) and not run.cluster.faults[FaultId.REPLICA_LIST].is_over
    run.cluster.nodes[2].machine.disk.resume()
    assert run.wait_for_primary("n2") and run.cluster.faults[FaultId.REPLICA_LIST].is_over


@pytest.mark.parametrize("layout", ["nodes=2", "nodes=2 voters=1"])
def test_a_hung_disk_on_the_old_primary_does_not_block_a_switchover(layout):
    run = start(layout)
    run.perform("fault hung_disk node=n1 wait=0", "operation standby subject=n1 through=n2")
    assert run.wait_for_primary("n2", 20.0)


def test_an_isolated_pgsql_primary_does_not_write_alone_however_long_fencing_takes():
    run = start("nodes=2 replication=pgsql")
    run.cluster.power.failing = 1.0
    run.perform("fault isolation node=n1 seconds=200 wait=1")
    run.cluster.nodes[1].machine.replica._is_streaming = False  # wal_sender_timeout expires
    assert not run.cluster.net.run_until(lambda: run.cluster.writer.is_served, 40.0)
    assert not run.read_cib("n1").xpath("//nvpair[@value='DISCONNECT']")
