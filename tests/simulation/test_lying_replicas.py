"""An asynchronous standby whose agent reports it healthy is promoted only if the servers' own answers allow that."""

from __future__ import annotations

import pytest

from hashell.model.workloads import PROFILES
from hashell.stack.crmd.transition.replica_keeper import ReplicaKeeper
from hashell.stack.pengine.graph.replica_plans import _Replicas
from tests.simulation.cluster import Violation
from tests.simulation.database_run import Run
from tests.simulation.sites import REPLICATED
from tests.simulation.starts import shared_start

FAULTS = ["broken_replication", "paused_replica"]
SWITCHOVERS = ["operation standby subject=n1", "operation move subject=database node=n2", "fault orderly_stop node=n1"]


@shared_start
def start(layout="nodes=2"):
    run = Run(f"{layout} replication=redis")
    run.perform("recover")  # ends the waivers of the first move
    run.cluster.net.run(25.0)  # the start grace has ended
    return run


def switch_over_after(run, fault, switchover=SWITCHOVERS[0], seconds=1):
    run.perform(f"fault {fault} node=n2 wait={seconds}", f"{switchover} wait=40")


def crash_after(run, fault):
    run.perform(f"fault {fault} node=n2 wait=16", "fault dead_host node=n1 wait=40")


@pytest.mark.parametrize("switchover", SWITCHOVERS)
def test_a_switchover_to_a_healthy_standby_succeeds(switchover):
    run = start()
    run.perform(f"{switchover} wait=0")
    assert run.wait_for_primary("n2", 30.0)


@pytest.mark.parametrize(
    ("fault", "switchover", "seconds"),
    [*((FAULTS[0], each, 1) for each in SWITCHOVERS), (FAULTS[1], SWITCHOVERS[0], 1), (FAULTS[0], SWITCHOVERS[1], 20)],
)
def test_a_switchover_does_not_promote_a_standby_that_lacks_writes(fault, switchover, seconds):
    run = start()
    switch_over_after(run, fault, switchover, seconds)
    assert run.read_list("n2") == "n1" and not run.cluster.nodes[2].machine.replica.primary
    run.perform("recover")
    assert run.read_list("n2") == "n1 n2" and run.cluster.writer.is_served


def test_without_the_check_of_the_demotion_that_switchover_loses_writes(monkeypatch):
    run = start()
    monkeypatch.setitem(PROFILES, "redis", PROFILES["redis"]._replace(final_query=None))
    with pytest.raises(Violation, match="acknowledged writes"):
        switch_over_after(run, FAULTS[0])


@pytest.mark.parametrize("fault", FAULTS)
def test_a_standby_that_has_missed_writes_for_15_seconds_is_promoted_only_by_force(fault):
    run = start()
    crash_after(run, fault)
    assert not run.cluster.writer.is_served
    run.perform("operation force-promote subject=database node=n2 through=n2")
    assert run.wait_for_primary("n2")


@pytest.mark.parametrize("fault", FAULTS)
def test_without_the_verdict_that_standby_loses_writes(monkeypatch, fault):
    run = start()
    monkeypatch.setattr(_Replicas, "_read_verdicts", lambda *_: [])
    monkeypatch.setattr(ReplicaKeeper, "apply_verdicts", lambda *_: False)
    with pytest.raises(Violation, match="acknowledged writes"):
        crash_after(run, fault)


@pytest.mark.parametrize(
    "fault", ["dead_host node=n1", "frozen_node node=n1 seconds=40", "isolation node=n1 seconds=40"]
)
def test_a_fault_of_the_primarys_host_leaves_its_standbys_promotable(fault):
    run = start("nodes=3")
    run.cluster.slow = 0.0
    run.perform(f"fault {fault} wait=0")
    standbys = [run.cluster.nodes[n].machine.replica for n in (2, 3)]
    assert run.cluster.net.run_until(lambda: any(each.is_writable for each in standbys), 30.0)


def test_a_crash_of_the_primarys_server_leaves_its_standby_promotable():
    run = start()
    run.cluster.nodes[1].machine.broken[REPLICATED, "start"] = 99
    run.perform(f"fault dead_resource node=n1 resource={REPLICATED} wait=20", "operation standby subject=n1")
    assert run.wait_for_primary("n2")


def test_a_verdict_against_a_healthy_standby_is_noticed_at_the_primarys_crash(monkeypatch):
    run = start()
    monkeypatch.setattr(_Replicas, "_read_verdicts", lambda *_: [False])
    run.cluster.change(1)  # starts a transition
    run.cluster.net.run(3.0)
    with pytest.raises(Violation, match="not served"):
        run.perform("fault dead_host node=n1 wait=0", "serve")


def break_and_repair(run, fault):
    run.perform(f"fault {fault} node=n2 wait=15")
    assert run.read_list("n1") == "n1"
    run.scenario.trouble.end_passing_faults()


@pytest.mark.parametrize("fault", FAULTS)
def test_a_repaired_standby_is_listed_again_without_a_command(fault):
    run = start()
    break_and_repair(run, fault)
    assert run.cluster.net.run_until(lambda: run.read_list("n1") == "n1 n2", 20.0)
    run.perform("fault dead_host node=n1")
    assert run.wait_for_primary("n2")


def test_a_verdict_that_outlasts_the_repair_is_noticed(monkeypatch):
    run = start()
    break_and_repair(run, FAULTS[0])
    monkeypatch.setattr(_Replicas, "_read_verdicts", lambda *_: [False])
    with pytest.raises(Violation, match="lists of current replicas"):
        run.perform("recover")


def begin_switchover_after_a_cut(run):
    """Return when the agent has demoted n1, and its executor begins to compare the positions."""
    run.cluster.slow = 0.0
    run.perform("fault broken_replication node=n1 wait=1", "operation standby subject=n1 wait=0")
    assert run.cluster.net.run_until(lambda: not run.cluster.nodes[1].machine.replica.primary, 20.0)


@pytest.mark.parametrize("fault", ["killed_daemon", "frozen_daemon seconds=6"])
def test_a_switchover_loses_nothing_if_the_attribute_manager_fails_during_the_comparison(fault):
    run = start()
    begin_switchover_after_a_cut(run)
    run.perform(f"fault {fault} node=n1 daemon=attrd wait=40")
    assert not run.cluster.nodes[2].machine.replica.primary


def test_a_switchover_loses_nothing_just_after_a_restart_of_the_standbys_attribute_manager():
    run = start()
    run.cluster.slow = 0.0
    run.perform("fault broken_replication node=n1 wait=1", "fault killed_daemon node=n2 daemon=attrd wait=0.3")
    run.perform("operation standby subject=n1 wait=40")
    assert not run.cluster.nodes[2].machine.replica.primary


def test_a_switchover_loses_nothing_just_after_a_promotion():
    run = start()
    run.cluster.slow = 0.0
    run.perform("operation move subject=database node=n2 wait=0")
    assert run.cluster.net.run_until(lambda: run.cluster.nodes[2].machine.replica.is_writable, 30.0)
    run.perform("fault broken_replication node=n2 wait=0", "operation standby subject=n2 wait=40")


def test_a_switchover_loses_nothing_if_the_dc_is_lost_during_the_comparison():
    run = start("nodes=3")
    assert run.cluster.controllers([3])[0].ctx.is_dc
    begin_switchover_after_a_cut(run)
    run.cluster.net.run(4.0)
    run.perform("fault dead_host node=n3 wait=60")


def test_a_standby_that_misses_writes_during_a_slow_action_is_not_promoted():
    run = start()
    for node in run.cluster.nodes.values():
        node.machine.takes["a", "stop"] = 19.0
    run.perform("operation apply subject=a wait=0")
    crash_after(run, FAULTS[0])
    assert not run.cluster.nodes[2].machine.replica.primary


@pytest.mark.parametrize("node", ["n1", "n2"])
def test_a_healthy_standby_takes_over_although_an_attribute_manager_restarts_after_the_demotion(node):
    run = start()
    run.cluster.slow = 0.0
    run.perform("fault orderly_stop node=n1 wait=0")
    assert run.cluster.net.run_until(lambda: not run.cluster.nodes[1].machine.replica.primary, 20.0)
    run.perform(f"fault killed_daemon node={node} daemon=attrd wait=0")
    assert run.wait_for_primary("n2", 60.0)
