"""Whole clusters in virtual time under random faults: no resource is active twice, nothing is stopped or fenced
needlessly, no CIB version is lost, and the cluster recovers when the faults end.

`HASHELL_SEED=n` runs one seed and prints what happened; `HASHELL_SEEDS=n` runs n mixed ones.
`make simulation-smoke` runs the first 30.
"""

from __future__ import annotations

import hashlib
import os
import subprocess
import sys
from copy import deepcopy
from pathlib import Path
from unittest.mock import patch

import pytest
from lxml.etree import SubElement

from hashell.model.cib.document import CallOption
from hashell.model.result_codes import ExecStatus
from hashell.ra.agent_types import AgentId, AgentJob, FenceResult
from hashell.stack.attrd.restart_recovery import values_path
from hashell.stack.crmd.graph.transition import Action
from hashell.stack.effects import AskCib
from hashell.stack.wire.cib import messages
from tests.simulation.cluster import Cluster, Violation
from tests.simulation.cluster_scenario import (
    FIRST_GUEST_SEED,
    KINDS,
    ClusterScenario,
    choose_layout,
    configuration,
    run_seed,
)
from tests.simulation.combined_scenario import FIRST_COMBINED_SEED, list_electing_seeds
from tests.simulation.consistency import MARK, find_attribute_difference
from tests.simulation.forks import ClusterPool, failures
from tests.simulation.network import RingNetwork
from tests.simulation.node import Node
from tests.simulation.scenario_files import build_scenario
from tests.simulation.starts import shared_start

ONE = os.environ.get("HASHELL_SEED")
SEEDS = int(os.environ.get("HASHELL_SEEDS", "0"))
PLACE = '<rsc_location id="h" rsc="a" node="{}" score="{}"/>'


@pytest.mark.skipif(ONE is not None, reason="one seed is wanted")
@pytest.mark.parametrize("kind", range(min(KINDS, SEEDS)))
def test_random_faults_of_mixed_seeds_violate_no_invariant(kind: int) -> None:
    """The seeds of one kind share an initial cluster, which is started once."""
    found = failures(ClusterPool().trouble, range(FIRST_GUEST_SEED + kind, FIRST_GUEST_SEED + SEEDS, KINDS))
    assert not {seed: words for seed, words in found if words}


@pytest.mark.skipif(ONE is not None, reason="one seed is wanted")
@pytest.mark.parametrize("part", range(min(KINDS, SEEDS)))
def test_combinations_of_mixed_seeds_break_no_rule(part: int) -> None:
    found = failures(ClusterPool().trouble, range(FIRST_COMBINED_SEED + part, FIRST_COMBINED_SEED + SEEDS, KINDS))
    assert not {seed: words for seed, words in found if words}


@pytest.mark.skipif(ONE is not None, reason="one seed is wanted")
@pytest.mark.parametrize("part", range(min(KINDS, SEEDS // 7)))
def test_elections_of_mixed_seeds_break_no_rule(part: int) -> None:
    found = failures(ClusterPool().trouble, list_electing_seeds(SEEDS // 7)[part::KINDS])
    assert not {seed: words for seed, words in found if words}


def test_the_fixed_seeds_cover_every_layout() -> None:
    layouts = [choose_layout(seed) for seed in range(FIRST_GUEST_SEED, FIRST_GUEST_SEED + 10_000)]
    assert set(layouts[:30]) == set(layouts)


@pytest.mark.skipif(ONE is None, reason="HASHELL_SEED names no seed")
def test_one_seed() -> None:
    if not ONE.isdecimal():
        pytest.fail(f"HASHELL_SEED={ONE}: give a seed, which is a number such as 15", pytrace=False)
    scenario = build_scenario(int(ONE), verbose=True)
    try:
        scenario.run()
    finally:
        print("\n".join(scenario.cluster.log))
        if scenario.script.settings.is_combined:
            print(scenario.cluster.judge.coverage.describe())


def test_same_seed_gives_an_identical_run() -> None:
    first, second = run_seed(5), run_seed(5)
    assert first.cluster.log == second.cluster.log
    assert first.cluster.heard == second.cluster.heard


def print_packet_digest(seed: int) -> None:
    """Print a digest of all packets of a run, which include every message between daemons of different nodes."""
    digest, send = hashlib.sha256(), RingNetwork._send

    def record(network, source, effect):
        digest.update(effect.data)
        send(network, source, effect)

    with patch.object(RingNetwork, "_send", record):
        run_seed(seed)
    print(digest.hexdigest())


@pytest.mark.parametrize("seed", [0, 3, 5])
def test_run_does_not_depend_on_the_hash_seed(seed: int) -> None:
    """A core that acts in the order of a set of strings would behave differently in another process."""
    command = [sys.executable, "-c", f"from {__name__} import print_packet_digest; print_packet_digest({seed})"]
    first, second = (
        subprocess.check_output(command, cwd=Path(__file__).parents[2], env={**os.environ, "PYTHONHASHSEED": value})
        for value in ("1", "2")
    )
    assert first == second


def test_different_seeds_give_different_runs_with_faults() -> None:
    logs = [run_seed(seed).cluster.log for seed in (0, 1, 2)]
    assert logs[0] != logs[1] != logs[2]
    # By chance a seed has no trouble of one sort.
    sorts = [{sort for sort in ("TROUBLE", "STORY") for line in log if sort in line} for log in logs]
    assert all(sorts) and set.union(*sorts) == {"TROUBLE", "STORY"}


@shared_start
def start(seed: int) -> ClusterScenario:
    scenario = ClusterScenario(seed, rounds=0)
    scenario.run()
    return scenario


@pytest.fixture(scope="module")
def calm() -> ClusterScenario:
    """Return a running cluster without faults. Tests must not change state that later tests check."""
    return start(2)


def test_healthy_cluster_moves_no_resource(calm: ClusterScenario) -> None:
    before = [list(node.machine.active) for node in calm.cluster.nodes.values()]
    calm.net.run(60.0)
    assert [list(node.machine.active) for node in calm.cluster.nodes.values()] == before


def test_recovery_phase_undoes_a_delayed_standby(calm: ClusterScenario) -> None:
    cluster = calm.cluster
    cluster.nodes[2].processes["cib"].freeze(2.0)
    cluster.set_standby(cluster.nodes[3], True, through=2)
    cluster.judge.touch(3)
    calm.recover()
    assert not cluster.in_standby()


@pytest.mark.parametrize("number", [1, 2, 3])
def test_attributes_are_rewritten_during_a_shutdown(number: int) -> None:
    """The schedulers hang, so that the shutdown lasts. One node is the writer."""
    calm = start(2)
    cluster, node = calm.cluster, calm.cluster.nodes[number]
    cluster.update_attribute(node, node, "site", "east")
    for each in cluster.nodes.values():
        each.processes["schedulerd"].freeze(5.0)
    cluster.judge.allow_shutdown(node)
    node.stop()
    calm.net.run(0.5)
    path, cib = values_path(node.name, str(node.id)), node.processes["cib"].core
    cluster.ask_cib(number % 3 + 1, messages.command("cib_delete", section=path, options=CallOption.XPATH))
    assert calm.net.run_until(lambda: not cib.document.xpath("//nvpair[@name='site']"), 1.0)
    assert calm.net.run_until(lambda: bool(cib.document.xpath("//nvpair[@name='site']")), 1.0)


@pytest.mark.parametrize("number", [1, 2, 3])
def test_attributes_of_a_member_are_rewritten_after_a_late_deletion(calm: ClusterScenario, number: int) -> None:
    """A frozen CIB manager can delay a lost node's deletion until it returns. One node is the writer."""
    cluster, node = calm.cluster, calm.cluster.nodes[number]
    cluster.set_attribute(node, node)
    calm.net.run(1.0)
    deletion = messages.command("cib_delete", section=values_path(node.name, str(node.id)), options=CallOption.XPATH)
    cluster.ask_cib(number % 3 + 1, deletion)
    assert calm.net.run_until(lambda: bool(find_attribute_difference(cluster)), 1.0)
    calm.net.run(1.0)
    assert not find_attribute_difference(cluster)


@pytest.mark.parametrize("number", [1, 2, 3])
def test_attributes_survive_a_simultaneous_crash_of_attrd_and_the_cib_manager(
    calm: ClusterScenario, number: int
) -> None:
    cluster, node = calm.cluster, calm.cluster.nodes[number]
    cluster.set_attribute(node, node)
    calm.net.run(1.0)
    before = node.processes["attrd"].core.table.get(MARK).text(node.name)
    for daemon in ("cib", "attrd"):
        node.kill(daemon)
    calm.net.run(15.0)
    assert node.processes["attrd"].core.table.get(MARK).text(node.name) == before
    assert not find_attribute_difference(cluster)


def test_an_attribute_set_before_the_first_join_outlives_its_manager() -> None:
    calm = start(1)
    cluster, node = calm.cluster, calm.cluster.nodes[2]
    cluster.judge.touch(*calm.net.members)
    for each in cluster.nodes.values():
        each.power_off()
    node.boot()
    calm.net.run(1.0)
    cluster.update_attribute(node, node, MARK, "early")
    cib = node.processes["cib"].core
    assert calm.net.run_until(lambda: bool(cib.document.xpath("//node_state[not(@uname)]//nvpair")), 1.0)
    node.kill("attrd")
    calm.net.run(10.0)
    assert [each.text(node.name) for each in node.processes["attrd"].core.table if each.name == MARK] == ["early"]


def test_stale_attributes_from_another_nodes_cib_are_removed(calm: ClusterScenario) -> None:
    cluster = calm.cluster
    cib = deepcopy(cluster.nodes[1].processes["cib"].core.document)
    cib.set("num_updates", str(int(cib.get("num_updates")) + 1))
    SubElement(cib.find("status/node_state[@id='2']/transient_attributes/*"), "nvpair", id="o", name="old", value="1")
    cluster.nodes[1].processes["crmd"].perform([AskCib(10**6, "cib_replace", None, cib, 0)])
    assert calm.net.run_until(lambda: _has_old(cluster), 1.0)
    calm.net.run(2.0)
    assert not _has_old(cluster) and not find_attribute_difference(cluster)


def _has_old(cluster: Cluster) -> bool:
    return cluster.nodes[2].processes["cib"].core.document.find(".//nvpair[@name='old']") is not None


def test_virtual_ip_fails_over_before_the_fence_device_responds() -> None:
    scenario = start(6)
    scenario.net.run(5.0)  # standing orders are made in quiet times
    nodes, lost_at = scenario.cluster.nodes.values(), scenario.net.now
    holder = next(node for node in nodes if "vip" in node.machine.active)
    scenario.cluster.judge.touch(holder.id)
    holder.power_off()
    assert scenario.net.run_until(lambda: any(node.machine.filter.speaks("vip") for node in nodes), 10.0)
    assert scenario.net.now - lost_at < 0.5
    assert not any("reboot" in line for line in scenario.cluster.log)


def test_last_node_transmits_once_no_quorum_policy_is_ignore() -> None:
    scenario = start(6)
    cluster, (last, *others) = scenario.cluster, scenario.cluster.nodes.values()
    cluster.judge.touch(*scenario.net.members)
    for node in others:
        node.stop()
        assert scenario.net.run_until(lambda node=node: not node.up, 60)
    assert scenario.net.run_until(lambda: not cluster.holders("vip"), 30)
    cluster.configure(last.id, *configuration(scenario.net.members, "ignore")[0])
    assert scenario.net.run_until(lambda: last.machine.filter.speaks("vip"), 30)


@pytest.mark.parametrize("late", [4.0, 45.0])
def test_node_that_rejoined_before_its_reboot_is_reported_keeps_running(late: float) -> None:
    """A slow second power switch causes this. Exiting on the report would cause an endless fencing loop."""
    scenario = start(6)
    cluster, net = scenario.cluster, scenario.net
    (victim,) = (node for node in cluster.nodes.values() if "a" in node.machine.active)
    cluster.judge.touch(victim.id)
    cluster.power.untold = []
    victim.power_off()
    assert net.run_until(lambda: "a" in victim.machine.active, 25)
    net.run(late)
    cluster.power.release_results()
    net.run(20.0)
    assert cluster.judge.fencings == {victim.name: 1} and not scenario.find_instability()


def reboot_before_result(*, at_once: bool = False) -> tuple[ClusterScenario, Node, Node]:
    """Return the DC and a manually rebooted node that runs `a` again before the device has answered."""
    scenario = start(1)
    cluster, net = scenario.cluster, scenario.net
    dc, victim, other = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    cluster.judge.touch(*net.members)
    cluster.set_option(dc.id, "stonith-timeout", "20s")
    cluster.configure(dc.id, "constraints", PLACE.format(victim.name, "INFINITY"))
    # The device must not run on the DC, whose fencer some tests kill.
    cluster.configure(dc.id, "constraints", f'<rsc_location id="ban" rsc="power" node="{dc.name}" score="-INFINITY"/>')
    net.run(12.0)
    cluster.power.untold = []
    cluster.fence(victim, other)
    assert net.run_until(lambda: not victim.up, 5)
    if at_once:
        victim.boot_later(0.1)
    assert net.run_until(lambda: "a" in victim.machine.active, 30)
    net.run(3.0)
    return scenario, dc, victim


@pytest.mark.parametrize("trouble", ["failing stop", "freeze that a new fencer sees"])
def test_late_reboot_result_does_not_confirm_fencing_for_a_later_fault(trouble: str) -> None:
    scenario, dc, victim = reboot_before_result()
    cluster, net = scenario.cluster, scenario.net
    cluster.power.delay = 8.0
    if trouble == "failing stop":
        victim.machine.broken["a", "stop"] = 9
        cluster.configure(dc.id, "constraints", PLACE.format(victim.name, "-INFINITY"))
    else:
        dc.kill("stonithd")
        net.run(5.0)
        victim.freeze(20.0)
    net.run(4.0)
    cluster.power.release_results()
    assert net.run_until(lambda: bool({*cluster.holders("a")} - {victim.name}), 30)
    assert cluster.judge.fencings == {victim.name: 2}


def test_fencing_counts_although_the_targets_fencer_restarted_meanwhile() -> None:
    scenario = start(1)
    cluster, net = scenario.cluster, scenario.net
    _, victim, other = sorted(cluster.nodes.values(), key=lambda node: not node.processes["crmd"].core.ctx.is_dc)
    cluster.judge.touch(victim.id)
    cluster.power.delay = 5.0
    cluster.power.wrecks.append(victim)
    cluster.fence(victim, other)
    net.run(1.0)
    victim.kill("stonithd")
    net.run(30.0)
    assert cluster.judge.fencings == {victim.name: 1}


def test_node_that_reboots_before_the_ring_notices_is_not_recorded_as_fenced() -> None:
    scenario, _, _ = reboot_before_result(at_once=True)
    scenario.net.run(30.0)
    scenario.cluster.power.release_results()
    scenario.net.run(10.0)
    assert not scenario.find_instability()


def test_a_node_that_was_frozen_beyond_the_tolerance_is_fenced_once() -> None:
    """The node returns long before the device acts, and no resource must wait for a second fencing."""
    scenario = start(3)
    cluster = scenario.cluster
    victim = next(node for node in cluster.nodes.values() if not node.processes["crmd"].core.ctx.is_dc)
    cluster.power.delay = 14.0
    cluster.judge.touch(victim.id)
    victim.freeze(8.0)
    scenario.net.run(60.0)
    assert sum(f"reboot of {victim.name}" in line for line in cluster.log) == 1


@pytest.mark.parametrize("lost", [True, False])
def test_member_without_a_controller_keeps_its_resources_unless_it_was_lost(lost: bool) -> None:
    """A resource that was taken over is left alone, and a manually started duplicate is stopped.

    Whether that stop waits for the fencing depends on the order of the nodes' states, as it does with Pacemaker.
    """
    scenario = start(6)
    cluster, net, name = scenario.cluster, scenario.net, "vip" if lost else "a"
    holder = next(node for node in cluster.nodes.values() if name in node.machine.active)
    other = next(node for node in cluster.nodes.values() if node is not holder)
    cluster.power.failing = 1.0
    cluster.judge.touch(*([holder.id] if lost else net.members))
    if lost:
        holder.power_off()
        assert net.run_until(lambda: bool(cluster.holders("web")), 10)
        net.run(1.0)
        holder.boot()
    else:
        other.stop()
        assert net.run_until(lambda: not other.up, 60)

    def no_controller() -> None:
        if "crmd" in holder.processes:
            holder.processes["crmd"].freeze(1.0)
        net.at(0.005, no_controller)

    def decided() -> list[Action]:
        cores = [node.processes["crmd"].core for node in cluster.nodes.values() if node is not holder]
        return next(list(core.te.graph.actions.values()) for core in cores if core and core.ctx.is_dc)

    holder.kill("crmd")
    no_controller()
    net.run(5.0)
    if lost:
        third = next(node for node in cluster.nodes.values() if node is not holder and name not in node.machine.active)
        cluster.judge.touch(third.id)
        third.kill("crmd")  # with a join the CIB learns who is in the ring
        net.run(2.0)
        assert any(action.removes_node for action in decided())
        tasks = {action.task for action in decided() if action.resource_id == name}
        assert tasks <= {"monitor"}, "it is restarted after the fencing"
    else:
        other.machine.active[name] = None
        other.boot()
        assert net.run_until(lambda: "crmd" in other.processes, 20)
        stop = other.name, name, "stop"
        assert net.run_until(lambda: stop in {(each.node, each.resource_id, each.task) for each in decided()}, 20)


def test_fencing_a_healthy_node_is_a_violation(calm: ClusterScenario) -> None:
    ended: list[FenceResult] = []
    job = AgentJob(AgentId("stonith", "", "fence_power"), "power", "reboot", 20.0, params={"plug": "n2"})
    job.params["action"] = "reboot"  # type: ignore[index]
    calm.cluster.power.run(calm.cluster.nodes[1], job, ended.append)
    with pytest.raises(Violation, match="n2 is fenced, which has had no trouble"):
        calm.net.run(30.0)
    assert not ended


def test_resource_active_on_two_nodes_is_a_violation(calm: ClusterScenario) -> None:
    idle = next(node for node in calm.cluster.nodes.values() if "a" not in node.machine.active)
    start = AgentJob(AgentId("ocf", "heartbeat", "Dummy"), "a", "start", 20.0)
    with pytest.raises(Violation, match="seed 2: a is active on"):
        idle.machine.run(start, lambda result: None)
    del idle.machine.active["a"]


def test_stop_on_a_healthy_node_is_a_violation(calm: ClusterScenario) -> None:
    holder = next(node for node in calm.cluster.nodes.values() if "a" in node.machine.active)
    stop = AgentJob(AgentId("ocf", "heartbeat", "Dummy"), "a", "stop", 20.0)
    with pytest.raises(Violation, match=f"a is stopped on {holder.name}, which has had no trouble"):
        holder.machine.run(stop, lambda result: None)


def test_decreasing_cib_version_is_a_violation(calm: ClusterScenario) -> None:
    manager = calm.cluster.nodes[1].processes["cib"]
    old = manager.core.snapshot()
    old.set("epoch", "0")
    manager.core.document = old
    with pytest.raises(Violation, match="went back"):
        manager.perform([])


def test_slow_simulated_agent_times_out(calm: ClusterScenario) -> None:
    results = []
    node = calm.cluster.nodes[1]
    job = AgentJob(AgentId("ocf", "heartbeat", "Dummy"), "slow", "monitor", 0.001)
    node.machine.run(job, results.append)
    calm.cluster.net.when(calm.net.now + 0.01, lambda: None)
    while not results:
        calm.net.run(0.001)
    assert results[0].status == ExecStatus.TIMEOUT
