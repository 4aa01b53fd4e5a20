"""A node that keeps dropping out is reported and then fenced, whatever its rhythm and role. Its peers are not."""

from __future__ import annotations

import pytest

from hashell.model.events import EventId
from tests.simulation.cluster_scenario import WITH_VOTER
from tests.simulation.dropout_cases import THREE
from tests.simulation.sites import COLD, pairs
from tests.simulation.stall_cases import ROLES, choose, list_stateful_actions, start
from tests.simulation.stalls import Stalls
from tests.simulation.watchdogs import WatchdogScenario


def flap(stalls, node, fault, away, present, times):
    """Stall a node repeatedly, until it is fenced."""
    for _ in range(times):
        if not stalls.list_reset_nodes():
            stalls.stall(node, fault, away)
            stalls.net.run(present)


def pause_schedulers(stalls, seconds):
    for node in stalls.cluster.nodes.values():
        node.processes["schedulerd"].freeze(seconds)


@pytest.mark.parametrize(
    ("role", "token_ms", "fault", "away", "present", "times"),
    [("dc", 1000, "cut", 3.0, 9.0, 5), ("dc", 300, "cut", 0.5, 1.5, 14), ("other", 1000, "freeze", 4.0, 40.0, 4)],
)
def test_a_flapping_node_is_fenced_once(token_ms, fault, away, present, times, role):
    stalls = start(COLD, token_ms=token_ms)
    node = choose(stalls, role)
    flap(stalls, node, fault, away, present, times)
    stalls.net.run(5.0)
    assert stalls.cluster.judge.fencings == {node.name: 1}
    stalls.settle()
    stalls.stall(node, fault, 4.0)
    stalls.settle()
    assert stalls.list_reset_nodes() == [node.id]
    assert "returned" in stalls.list_hold_ends()[-1:], "the reboot restores the tolerance"
    assert stalls.list_faults("flapping") == set()


@pytest.mark.parametrize(("role", "layout"), [("dc", THREE), ("other", THREE), ("dc", WITH_VOTER)])
def test_a_node_that_always_returns_before_the_scheduler_answers_is_fenced_once(role, layout):
    stalls = start(COLD, layout)
    node, power = choose(stalls, role), stalls.cluster.power
    power.untold, power.boot_time = [], (60.0, 60.0)
    pause_schedulers(stalls, 15.0)
    flap(stalls, node, "cut", 1.5, 1.0, 5)
    stalls.net.run(2.0)
    assert stalls.list_reset_nodes() == [node.id]
    stalls.net.run(8.0)  # the next transition needs the fencing whose result is still outstanding
    power.release_results()
    stalls.net.run(8.0)
    assert stalls.cluster.judge.fencings == {node.name: 1}
    assert stalls.cluster.holders("a")


@pytest.mark.parametrize("role", ROLES)
def test_a_node_that_always_returns_during_the_fencing_delay_is_fenced(role):
    stalls = start(COLD)
    delay = '<nvpair id="delay" name="pcmk_delay_base" value="5s"/>'
    device = f'<primitive id="power"><instance_attributes id="power-hosts">{delay}</instance_attributes></primitive>'
    stalls.cluster.configure(1, "resources", f"<resources>{device}</resources>")
    stalls.settle()
    node = choose(stalls, role)
    flap(stalls, node, "cut", 3.5, 14.0, 5)
    assert stalls.cluster.judge.fencings == {node.name: 1}


def test_a_flapping_node_is_fenced_by_its_watchdog():
    stalls = Stalls(WatchdogScenario(0), 300)
    node = choose(stalls, "dc")
    flap(stalls, node, "cut", 3.0, 9.0, 8)
    assert stalls.list_reset_nodes() == [node.id]


@pytest.mark.parametrize("option", [{"maintenance_mode": "true"}, {"stonith_enabled": "false"}], ids=str)
def test_a_flapping_node_is_only_reported_while_the_cluster_must_not_fence(option):
    stalls = start(COLD)
    node = choose(stalls, "other")
    pause_schedulers(stalls, 30.0)
    text = f'<cluster_property_set id="options">{pairs("options", **option)}</cluster_property_set>'
    stalls.cluster.configure(1, "crm_config", f"<crm_config>{text}</crm_config>")
    stalls.net.run(1.0)
    flap(stalls, node, "cut", 1.5, 1.0, 6)
    assert not stalls.count(EventId.FENCING_REQUESTED)
    assert stalls.list_faults("flapping") == {node.name}


@pytest.mark.parametrize(("fault", "role"), [("freeze", "dc"), ("cut", "other")])
def test_the_third_stall_is_a_fault_of_that_node_only(fault, role):
    stalls = start()
    node = choose(stalls, role)
    flap(stalls, node, fault, 4.0, 9.0, 2)
    assert stalls.list_faults("flapping") == stalls.list_faults("quorum-losses") == set()
    flap(stalls, node, fault, 1.0, 9.0, 1)
    assert stalls.list_faults("flapping") == {node.name} >= stalls.list_faults("quorum-losses")
    assert (list_stateful_actions(stalls), stalls.list_reset_nodes()) == ([], [])


def test_repeated_network_dropouts_are_reported_and_not_charged_to_the_last_node_to_return():
    stalls = start(fencing_lease="no")
    for _ in range(6):
        stalls.cut(1.5)
        stalls.heal(late=3, delay=2.5)
    assert (stalls.actions, stalls.list_reset_nodes()) == ([], [])
    assert stalls.list_faults("flapping") == set()
    assert stalls.list_faults("quorum-losses") == {node.name for node in stalls.cluster.nodes.values()}
