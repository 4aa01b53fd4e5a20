"""Only a completed shutdown or a fencing makes a node down, and a completed shutdown needs no fencing.

The judge fails a test as soon as a resource runs twice.
"""

from __future__ import annotations

import pytest

from hashell.stack.crmd.node_state import NodeStates
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import PAIR, WITH_VOTER
from tests.simulation.dropout_cases import THREE
from tests.simulation.sites import COLD, pairs
from tests.simulation.stall_cases import choose, start
from tests.simulation.starts import shared_start
from tests.simulation.waivers import Check


def start_cluster(layout):
    """Return a cluster, its DC and its other nodes."""
    stalls = start(COLD, layout)
    stalls.cluster.judge.touch(*stalls.net.members)
    dc = choose(stalls, "dc")
    return stalls, dc, *(node for node in stalls.cluster.nodes.values() if node is not dc)


def stop(stalls, *nodes):
    for node in nodes:
        node.stop()
    stalls.measure(lambda: not any(node.up for node in nodes))


@shared_start
def start_with_one_node(layout):
    """Return a cluster, the DC that runs all its resources, and a stopped node."""
    stalls, dc, other = start_cluster(layout)
    stop(stalls, other)
    stalls.measure(lambda: "a" in dc.machine.active and stalls.cluster.is_idle())
    return stalls, dc, other


def has_controller(node):
    return "crmd" in node.processes and node.processes["crmd"].ready


def knows(node, other):
    """Return whether a node's controller has seen that of another."""
    peer = node.processes["crmd"].core.ctx.peers.get(other.name) if has_controller(node) else None
    return peer is not None and peer.active


def list_fenced(stalls):
    return [line.split()[3] for line in stalls.cluster.log if line.split()[1:3] in (["off", "of"], ["reboot", "of"])]


def assert_recovery_after_fencing(stalls, lost, survivor):
    stalls.measure(lambda: "a" in survivor.machine.active)
    assert lost.name in list_fenced(stalls)


@pytest.mark.parametrize("layout", [WITH_VOTER, PAIR], ids=["voter", "pair"])
@pytest.mark.parametrize("keeps_attribute", [False, True], ids=["request", "shutdown attribute"])
def test_a_joiner_without_history_fences_a_dc_that_is_lost_during_its_shutdown(layout, keeps_attribute, monkeypatch):
    stalls, dc, joiner = start_with_one_node(layout)
    if keeps_attribute:  # as when an attribute manager writes it after the purge
        monkeypatch.setattr(NodeStates, "purge_attributes", lambda *_, **__: None)
    stalls.cluster.power.failing = 0.0
    dc.machine.takes["a", "stop"] = 60.0
    dc.processes["cib"].freeze(60.0)
    joiner.boot()
    stalls.measure(lambda: knows(joiner, dc))
    dc.stop()
    stalls.measure(lambda: joiner.processes["crmd"].core.ctx.peers.get(dc.name).leaving)
    if keeps_attribute:
        attributes = f'<instance_attributes id="status-{dc.id}">{pairs("late", shutdown="1")}</instance_attributes>'
        state = f'<transient_attributes id="{dc.id}">{attributes}</transient_attributes>'
        stalls.cluster.configure(joiner.id, "status", f'<node_state id="{dc.id}">{state}</node_state>')
    stalls.net.run(0.1)
    dc.freeze(60.0)
    if layout is PAIR:  # It lacks the CIB of its peer, so it needs `cluster unblock`.
        stalls.measure(lambda: not stalls.net.node(joiner.id).quorate)
        stalls.net.run(5.0)
        assert not joiner.machine.active and not list_fenced(stalls)
        stalls.net.do(joiner.id, lambda ring: ring.call(ring.votes.cancel_wait_for_all))
    assert_recovery_after_fencing(stalls, dc, joiner)


def test_a_joiner_fences_a_dc_whose_controller_crashes_during_its_shutdown():
    stalls, dc, joiner = start_with_one_node(WITH_VOTER)
    dc.machine.takes["a", "stop"] = 60.0
    dc.processes["cib"].freeze(60.0)
    joiner.boot()
    stalls.measure(lambda: knows(joiner, dc))
    dc.stop()
    stalls.measure(lambda: joiner.processes["crmd"].core.ctx.peers.get(dc.name).leaving)
    dc.kill("crmd")
    stalls.measure(lambda: not knows(joiner, dc))
    dc.freeze(60.0)
    assert_recovery_after_fencing(stalls, dc, joiner)


@pytest.mark.parametrize("leavers", [(0,), (1,), (0, 1), (1, 2), (0, 1, 2)], ids=str)
@pytest.mark.parametrize("managed", ["true", "false"])
def test_nodes_that_stop_together_are_not_fenced(leavers, managed):
    """Node 0 is the DC. An unmanaged resource stays active on a stopped node."""
    stalls, *nodes = start_cluster(THREE)
    cluster = stalls.cluster
    if managed == "false":
        stalls.cluster.judge.waivers.grant(Check.CLEAN_STOP, "it is unmanaged", resources=stalls.scenario.site.single)
    for id in ("a", "b"):
        meta = f'<meta_attributes id="{id}-meta">{pairs(id, **{"is-managed": managed})}</meta_attributes>'
        cluster.configure(1, "resources", f'<resources><primitive id="{id}">{meta}</primitive></resources>')
    stalls.net.run(2.0)
    stop(stalls, *(nodes[n] for n in leavers))
    stalls.net.run(10.0)
    for node in (node for node in nodes if node.up):
        down = node.processes["cib"].core.document.xpath("//node_state[@expected='down']/@uname")
        assert sorted(down) == sorted(nodes[n].name for n in leavers)
    assert list_fenced(stalls) == []


@pytest.mark.parametrize("has_exited", [True, False], ids=["after the exit", "before the exit"])
def test_a_node_is_not_fenced_if_the_dc_that_ordered_its_exit_never_records_it(has_exited):
    stalls, dc, leaver, _ = start_cluster(THREE)
    controller = dc.processes["crmd"]
    peer = controller.core.ctx.peers.get(leaver.name)
    leaver.stop()
    assert stalls.net.run_until(lambda: controller.core.te.expects_down(peer), 30.0)
    controller.freeze(5.0)
    if has_exited:
        stalls.measure(lambda: not leaver.up)
    else:
        leaver.processes["crmd"].freeze(0.5)
    controller.end(1)
    stalls.net.run(30.0)
    assert not leaver.up and list_fenced(stalls) == []


@pytest.mark.parametrize("controller_delay", [0.0, 5.0], ids=["seen", "seen by the CIB manager only"])
def test_a_dc_that_completes_its_shutdown_is_not_fenced_by_a_joiner(controller_delay):
    stalls, dc, joiner = start_with_one_node(WITH_VOTER)
    dc.machine.takes["a", "stop"] = 3.0
    dc.stop()
    joiner.boot()
    assert stalls.net.run_until(lambda: "crmd" in joiner.processes, 10.0)
    joiner.processes["crmd"].freeze(controller_delay)
    stalls.measure(lambda: not dc.up and "a" in joiner.machine.active)
    assert list_fenced(stalls) == []


def test_a_witness_does_not_fence_an_older_node_that_stops_together_with_the_dc(monkeypatch):
    monkeypatch.setattr("hashell.stack.crmd.messages.write_own_shutdown", lambda *_, **__: None, raising=False)
    stalls, dc, leaver, _, _, _ = start_cluster(Layout(5))
    monkeypatch.setattr(dc.processes["crmd"].core.states, "write_loss", lambda _: None)
    stop(stalls, dc, leaver)
    stalls.net.run(20.0)
    assert list_fenced(stalls) == []


def test_every_node_learns_of_a_completed_shutdown():
    stalls, _, leaver, witness = start_cluster(THREE)
    peer = witness.processes["crmd"].core.ctx.peers.get(leaver.name)
    leaver.stop()
    stalls.measure(lambda: peer.leaving)
    assert peer.expected != "down"
    stalls.measure(lambda: not leaver.up)
    assert peer.expected == "down"
