"""A silent node that is off is recovered long before the token times out. Any other answer changes nothing."""

from __future__ import annotations

import pytest

from hashell.stack.crmd.failover.plans import LOSS_WINDOW
from hashell.stack.membership.silence_watch import SilenceWatch
from tests.simulation.fence_setups import Devices
from tests.simulation.scenario_files import parse_text

SITE = "set site=combined workload=free_ip+database true_pace=yes"


def measure_power_loss(scenario, number=1):
    """Return the seconds from a node's power loss until a fence device gets the order to fence it."""
    cluster, began = scenario.cluster, scenario.net.now
    cluster.judge.touch(number)
    cluster.nodes[number].power_off()
    assert scenario.net.run_until(lambda: cluster.power.acting, 120.0)
    return scenario.net.now - began


@pytest.fixture
def queries(monkeypatch):
    """Record each power query as its time, its asker and its target."""
    found, run = [], Devices.run

    def record(devices, by, job, done):
        if job.action == "status":
            found.append((by.world.now, by.name, job.params["plug"]))
        run(devices, by, job, done)

    monkeypatch.setattr(Devices, "run", record)
    return found


@pytest.mark.parametrize("lost", [1, 2])
@pytest.mark.parametrize(
    "layout",
    [
        "nodes=2 token=3000",
        "nodes=2 token=30000 fence_delay=favourite",
        "nodes=2 voters=1 token=30000",
        "nodes=3 token=3000",
        "nodes=5 token=30000 fencing=two_levels",
    ],
)
def test_a_node_that_is_off_is_fenced_after_about_a_second(replay, queries, layout, lost):
    scenario = replay(f"{SITE} {layout}")
    has_lease = len(scenario.cluster.hosts) > 2  # the DC may then wait for a precomputed failover plan
    assert measure_power_loss(scenario, lost) < 1.3 + has_lease * LOSS_WINDOW
    assert len({asker for _, asker, _ in queries}) == 1 and {target for *_, target in queries} == {f"n{lost}"}
    scenario.serve()


@pytest.mark.parametrize(
    "setup",
    [
        "fencing=fabric",
        "device=stateless",
        "device=hung_status",
        "fencing=two_supplies",
        "tuned=replica meta.requires=quorum",
    ],
)
def test_other_setups_wait_for_the_timeouts_and_no_longer(replay, setup):
    assert 6.0 < measure_power_loss(replay(f"{SITE} nodes=2 token=3000 {setup}")) < 7.0


@pytest.mark.parametrize("through", ["n1", "n2"])
@pytest.mark.parametrize("layout", ["nodes=2", "nodes=3", "nodes=2 fencing=two_supplies", "nodes=2 device=slow"])
def test_the_result_of_a_fencing_does_not_wait_for_the_token_timeout(replay, layout, through):
    scenario = replay(f"{SITE} {layout} token=30000 slow_boots=yes")
    began, ring = scenario.net.now, scenario.net.node(2)
    scenario.perform(parse_text(f"{SITE} {layout}\noperation fence subject=n1 through={through} wait=0", "").steps[0])
    assert scenario.net.run_until(lambda: 1 not in ring.members, 120.0) and scenario.net.now - began < 15
    scenario.serve()
    assert not scenario.cluster.power.repeats


def test_watchdog_fencing_asks_nothing(replay, queries):
    scenario = replay(f"{SITE} nodes=3 token=3000 fencing=watchdog")
    scenario.cluster.judge.touch(1)
    scenario.cluster.nodes[1].power_off()
    scenario.net.run(5.0)
    assert not queries and scenario.net.node(2).members == (1, 2, 3)


@pytest.mark.parametrize("layout", ["nodes=2", "nodes=3"])
def test_a_stall_fences_nobody(replay, queries, layout):
    scenario = replay(f"{SITE} {layout} token=3000")
    scenario.cluster.nodes[1].freeze(2.5)
    scenario.net.run(30.0)
    assert {target for *_, target in queries} == {"n1"}
    assert not any("power off" in line for line in scenario.cluster.log)


def test_a_calm_cluster_and_a_minority_ask_nothing(replay, queries):
    scenario = replay(f"{SITE} nodes=3 token=30000")
    scenario.net.run(120.0)
    scenario.net.partition()
    scenario.net.run(10.0)
    assert not queries


@pytest.mark.parametrize("nodes", [2, 5])
def test_the_probes_of_an_idle_ring_are_few(replay, monkeypatch, nodes):
    scenario, sent, send = replay(f"{SITE} nodes={nodes} token=30000 fencing-lease=no"), [], SilenceWatch._send
    monkeypatch.setattr(SilenceWatch, "_send", lambda watch, *probe: (sent.append(probe), send(watch, *probe)))
    scenario.net.run(60.0)
    assert 0 < len(sent) / 60 < 3.5 * min(nodes, 4)


def test_a_flapping_node_causes_few_queries(replay, queries):
    scenario = replay(f"{SITE} nodes=2 token=30000")
    for _ in range(100):
        scenario.cluster.nodes[1].freeze(2.0)
        scenario.net.run(3.0)
    assert 8 <= len(queries) <= 8 + 300 / 30
    scenario.net.run(30.0)
    assert measure_power_loss(scenario) < 1.3


@pytest.mark.parametrize("seconds", [1.2, 1.5, 2.0, 2.9])
@pytest.mark.parametrize("layout", ["nodes=2", "nodes=3"])
def test_a_wrong_answer_costs_no_data(replay, queries, layout, seconds):
    replay(f"{SITE} {layout} token=3000 device=suspends\nfault frozen_node node=n1 seconds={seconds} wait=30\nserve")
    assert queries


def test_a_member_that_answers_no_probe_turns_the_watch_off(replay, queries, monkeypatch):
    receive = SilenceWatch._receive
    monkeypatch.setattr(SilenceWatch, "_receive", lambda watch, *probe: watch._totem.me == 1 or receive(watch, *probe))
    monkeypatch.setattr(
        SilenceWatch, "_ask", lambda watch, now, ask=SilenceWatch._ask: watch._totem.me == 1 or ask(watch, now)
    )
    scenario = replay(f"{SITE} nodes=2 token=30000")
    scenario.net.run(120.0)
    assert not queries
