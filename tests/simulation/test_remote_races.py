"""Races between a remote node's connections. None may harm a healthy remote node or hide a dead resource."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial

import pytest

from hashell.model.cib.document import CallOption
from hashell.stack.crmd.graph.transition import Completion
from hashell.stack.crmd.remote.connection import Connection, Phase
from hashell.stack.crmd.state_tables import State
from hashell.stack.wire.cib import messages
from tests.simulation.cluster import Cluster
from tests.simulation.cluster_scenario import WITH_REMOTE, ClusterScenario
from tests.simulation.forks import Fork
from tests.simulation.node import Node
from tests.simulation.sites import JOB, REMOTE
from tests.simulation.waivers import Check


@pytest.fixture(scope="module")
def calm() -> ClusterScenario:
    scenario = ClusterScenario(1, rounds=0, drift=0.0, layout=WITH_REMOTE)
    scenario.cluster.slow = 0.0
    scenario.begin()
    return scenario


def find_host(cluster: Cluster) -> Node:
    return [socket.node for socket in cluster.remote.sockets if socket.is_open][-1]


def find_connection(node: Node) -> Connection | None:
    return node.processes["crmd"].core.hosting.connection(REMOTE)


def has_joined(node: Node) -> bool:
    controller = node.processes["crmd"].core
    return controller is not None and controller.state is State.NDC


def isolate(cluster: Cluster, node: Node) -> None:
    """Cut a node off while fencing fails, so that it can return with its connections."""
    cluster.power.failing = 1.0
    cluster.judge.touch(*cluster.nodes)
    cluster.net.partition(tuple(id for id in cluster.nodes if id != node.id))


def await_successor(cluster: Cluster, former: Node) -> Node:
    assert cluster.net.run_until(lambda: find_host(cluster) is not former, 20.0)
    cluster.net.run(0.3)
    return find_host(cluster)


def assert_remote_is_unharmed(scenario: ClusterScenario, seconds: float = 8.0) -> None:
    cluster = scenario.cluster
    assert not cluster.net.run_until(lambda: JOB not in cluster.remote.active, seconds), "the job is stopped"
    fencers = [node.processes["stonithd"].core for node in cluster.nodes.values() if node.up]
    assert all(op.target != REMOTE for each in fencers for op in each.history.ops.values()), "fencing is requested"
    cluster.remote.__dict__.pop("is_reachable_from", None)
    scenario.recover()


def await_pending_stop(cluster: Cluster, former: Node) -> None:
    """Wait until the isolated host has sent a stop that cannot reach the remote node."""
    running = former.processes["crmd"].core.hosting.executors[REMOTE].state.running
    assert cluster.net.run_until(lambda: any(op.action == "stop" for op in running.values()), 15.0)


def time_out_request_between_return_and_join(scenario: ClusterScenario) -> None:
    cluster, former = scenario.cluster, find_host(scenario.cluster)
    socket, controller = cluster.remote.sockets[0], former.processes["crmd"].core
    cluster.remote.is_reachable_from = lambda node: node is not former
    isolate(cluster, former)
    await_pending_stop(cluster, former)
    await_successor(cluster, former)
    cluster.net.heal()
    assert cluster.net.run_until(controller.ctx.peers.all_here, 5.0)
    socket.time_out()
    assert_remote_is_unharmed(scenario)


def win_merge_with_interrupted_stop(scenario: ClusterScenario, *, after_probe: bool = False) -> None:
    cluster, former = scenario.cluster, find_host(scenario.cluster)
    socket = cluster.remote.sockets[0]
    cluster.remote.is_reachable_from = lambda node: node is not former
    isolate(cluster, former)
    await_pending_stop(cluster, former)
    successor = await_successor(cluster, former)
    socket.time_out()
    if after_probe:
        executor = successor.processes["crmd"].core.hosting.executors[REMOTE]
        assert cluster.net.run_until(lambda: JOB in executor.state.active(), 10.0)
    cluster.net.run(0.5)
    former.processes["cib"].core.document.set("admin_epoch", "500")
    cluster.net.heal()
    assert_remote_is_unharmed(scenario)


def return_after_loss_of_successor(scenario: ClusterScenario) -> None:
    cluster, former = scenario.cluster, find_host(scenario.cluster)
    isolate(cluster, former)
    successor = await_successor(cluster, former)
    executor = successor.processes["crmd"].core.hosting.executors[REMOTE]
    assert cluster.net.run_until(lambda: JOB in executor.state.active(), 10.0)
    cluster.net.run(0.1)
    cluster.power.wrecks.append(successor)
    successor.power_off()
    cluster.net.heal()
    cluster.power.failing = 0.0
    assert_remote_is_unharmed(scenario, 15.0)


def return_after_history_was_erased(scenario: ClusterScenario) -> None:
    """The successor is lost before it probes, and nothing reaches the remote node. Only fencing can stop the job."""
    cluster, former = scenario.cluster, find_host(scenario.cluster)
    isolate(cluster, former)
    assert cluster.net.run_until(lambda: find_host(cluster) is not former, 20.0)
    successor = find_host(cluster)
    cluster.net.run(0.02)
    cluster.remote.is_reachable_from = lambda _node: False
    cluster.power.wrecks.append(successor)
    successor.power_off()
    cluster.net.heal()
    cluster.power.failing = 0.0
    assert cluster.net.run_until(lambda: not cluster.remote.up, 30.0)


def lose_host_before_probes(cluster: Cluster) -> Node:
    """Lose a new host that has just erased the history, make the remote node unreachable, and return a survivor.

    The job keeps running there, but prefers the cluster nodes.
    """
    first = find_host(cluster)
    cluster.judge.touch(*cluster.nodes)
    cluster.configure(first.id, "constraints", f'<rsc_location id="job-remote" rsc="{JOB}" score="-100"/>')
    cluster.configure(first.id, "crm_config", '<nvpair id="options-start_failure_is_fatal" value="true"/>')
    cluster.net.run(1.0)
    cluster.remote.is_reachable_from = lambda _node: False
    first.power_off()
    assert cluster.net.run_until(lambda: first.up and has_joined(first), 40.0)
    del cluster.remote.is_reachable_from
    assert cluster.net.run_until(lambda: any(socket.is_open for socket in cluster.remote.sockets), 40.0)
    successor = find_host(cluster)
    survivor = next(node for node in cluster.nodes.values() if node not in (first, successor))
    history = f"//node_state[@uname='{REMOTE}']//lrm_rsc_op"
    assert cluster.net.run_until(lambda: not survivor.processes["cib"].core.document.xpath(history), 1.0)
    cluster.remote.is_reachable_from = lambda _node: False
    cluster.power.wrecks.append(successor)
    successor.power_off()
    return survivor


def fail_to_reconnect_after_history_was_erased(scenario: ClusterScenario) -> None:
    cluster = scenario.cluster
    lose_host_before_probes(cluster)
    assert cluster.net.run_until(lambda: not cluster.remote.up, 60.0), "the remote node is not fenced"


def stop_connection_after_history_was_erased(scenario: ClusterScenario) -> None:
    cluster = scenario.cluster
    survivor = lose_host_before_probes(cluster)
    cluster.net.run(12.0)
    role = '<meta_attributes id="stop"><nvpair id="stop-role" name="target-role" value="Stopped"/></meta_attributes>'
    cluster.configure(survivor.id, "resources", f'<primitive id="{REMOTE}">{role}</primitive>')
    assert cluster.net.run_until(lambda: set(cluster.holders(JOB)) - {REMOTE} != set(), 30.0)


def win_merge_without_reaching_remote_or_successor(scenario: ClusterScenario) -> None:
    """The former host's connection is half-open, and the successor joins only after the former host has given up."""
    cluster, former = scenario.cluster, find_host(scenario.cluster)
    cluster.remote.is_reachable_from = lambda node: node is not former
    isolate(cluster, former)
    successor = await_successor(cluster, former)
    former.processes["cib"].core.document.set("admin_epoch", "500")
    cluster.net.heal()
    assert cluster.net.run_until(lambda: "remote-reconciliation" in former.processes["crmd"].core.ctx.timers, 8.0)
    successor.processes["crmd"].freeze(5.0)
    assert_remote_is_unharmed(scenario, 20.0)


def finish_start_from_earlier_partition(scenario: ClusterScenario, *, is_frozen: bool = False) -> None:
    """A node is cut off while it connects. It reaches the remote node once the new host has rejoined."""
    cluster, first = scenario.cluster, find_host(scenario.cluster)
    others = [node for node in cluster.nodes.values() if node is not first]
    cluster.judge.touch(*cluster.nodes)
    cluster.remote.is_reachable_from = lambda _node: False
    first.power_off()

    def list_connecting() -> list[Node]:
        return [node for node in others if (found := find_connection(node)) and found.phase is Phase.CONNECTING]

    assert cluster.net.run_until(lambda: bool(list_connecting()), 15.0)
    (late,) = list_connecting()
    first.boot()
    if is_frozen:
        late.processes["crmd"].freeze(8.0)
    isolate(cluster, late)
    cluster.remote.is_reachable_from = lambda node: node is not late
    assert cluster.net.run_until(lambda: any(socket.is_open for socket in cluster.remote.sockets), 20.0)
    assert cluster.net.run_until(lambda: JOB in cluster.remote.recurring and late.thaws_at < cluster.net.now, 10.0)
    cluster.net.run(0.5)
    host = find_host(cluster).processes["crmd"].core
    offers = host.joiner.offers
    cluster.net.heal()
    assert cluster.net.run_until(lambda: host.joiner.offers > offers and host.state is State.NDC, 10.0)
    del cluster.remote.is_reachable_from
    if (attempt := late.processes["crmd"]._remote.socket) is not None:
        attempt.retransmit()
    assert_remote_is_unharmed(scenario, 12.0)


def migrate_to_newcomer_after_unnoticed_reboot(scenario: ClusterScenario) -> None:
    cluster, remote, host = scenario.cluster, scenario.cluster.remote, find_host(scenario.cluster)
    newcomer = next(n for n in cluster.nodes.values() if n is not host and not n.processes["crmd"].core.ctx.is_dc)
    cluster.judge.touch(*cluster.nodes)
    cluster.net.run(5.0)
    find_connection(host).forget_monitors()  # as with a long monitor interval
    remote.power_off()
    remote.boot()
    newcomer.power_off()
    assert cluster.net.run_until(lambda: newcomer.up and cluster.settled(list(cluster.nodes)), 30.0)
    rule = f'<rsc_location id="move" rsc="{REMOTE}" node="{newcomer.name}" score="INFINITY"/>'
    cluster.configure(host.id, "constraints", rule)
    assert cluster.net.run_until(lambda: JOB in remote.active, 10.0), "the job is shown as running"
    assert find_host(cluster) is newcomer


def fail_during_probe(scenario: ClusterScenario) -> None:
    """The remote node's executor dies while it probes resources that are healthy on the cluster nodes."""
    cluster, remote = scenario.cluster, scenario.cluster.remote
    host = find_host(cluster)
    path = f"//node_state[@uname='{REMOTE}']/lrm"
    cluster.ask_cib(host.id, messages.command("cib_delete", section=path, options=CallOption.XPATH))
    running = host.processes["crmd"].core.hosting.executors[REMOTE].state.running
    assert cluster.net.run_until(lambda: any(op.resource != JOB for op in running.values()), 5.0)
    remote.restart_executor()
    scenario.recover()


@pytest.mark.parametrize(
    "race",
    [
        time_out_request_between_return_and_join,
        win_merge_with_interrupted_stop,
        pytest.param(partial(win_merge_with_interrupted_stop, after_probe=True), id="win_merge_after_successor_probed"),
        return_after_loss_of_successor,
        return_after_history_was_erased,
        fail_to_reconnect_after_history_was_erased,
        stop_connection_after_history_was_erased,
        win_merge_without_reaching_remote_or_successor,
        finish_start_from_earlier_partition,
        pytest.param(partial(finish_start_from_earlier_partition, is_frozen=True), id="resume_start_after_pause"),
        migrate_to_newcomer_after_unnoticed_reboot,
        fail_during_probe,
    ],
)
def test_race_violates_no_invariant(calm: ClusterScenario, race: Callable[[ClusterScenario], None]) -> None:
    assert Fork(lambda: race(calm)).result()[1] == ""


def interrupt_migration(cluster: Cluster, *, has_arrived: bool) -> Node:
    """Migrate the connection up to the source's stop or the target's attempt, and return the target."""
    source = find_host(cluster)
    target = next(n for n in cluster.nodes.values() if n is not source and not n.processes["crmd"].core.ctx.is_dc)
    dc = next(n.processes["crmd"].core for n in cluster.nodes.values() if n.processes["crmd"].core.ctx.is_dc)
    cluster.judge.touch(source.id, target.id)
    cluster.net.run(2.0)
    cluster.remote.is_reachable_from = lambda node: has_arrived or node is not target
    cluster.configure(
        source.id, "constraints", f'<rsc_location id="move" rsc="{REMOTE}" node="{target.name}" score="INFINITY"/>'
    )
    assert cluster.net.run_until(lambda: find_connection(target).phase is Phase.CONNECTING, 5.0)
    # A slow action would likewise keep the aborted transition from being followed by the next.
    dc.te.graph.abort(1_000_000, Completion.RESTART, "Test")
    dc.te.backoff.wait = lambda _now: 0.5
    cluster.net.run(2.0)
    del dc.te.backoff.wait
    assert find_connection(source).phase is (Phase.MOVED if has_arrived else Phase.UP)
    return target


def erase_connection_history(cluster: Cluster, node: Node) -> None:
    path = f"//node_state[@uname='{node.name}']//lrm_resource[@id='{REMOTE}']"
    cluster.ask_cib(node.id, messages.command("cib_delete", section=path, options=CallOption.XPATH))


TARGET_FAULTS: dict[str, Callable[[Cluster, Node], None]] = {
    "controller_crash": lambda _cluster, node: node.kill("crmd"),
    "power_loss": lambda _cluster, node: node.power_off(),
    "isolation": lambda cluster, node: cluster.net.partition(tuple(id for id in cluster.nodes if id != node.id)),
    "erased_history": erase_connection_history,
}


@pytest.mark.parametrize("has_arrived", [True, False], ids=["connected", "connecting"])
@pytest.mark.parametrize("fault", TARGET_FAULTS)
def test_fault_of_migration_target_spares_remote_node(calm: ClusterScenario, fault: str, has_arrived: bool) -> None:
    def race() -> None:
        target = interrupt_migration(calm.cluster, has_arrived=has_arrived)
        TARGET_FAULTS[fault](calm.cluster, target)
        calm.cluster.net.run(0.01)
        del calm.cluster.remote.is_reachable_from
        assert_remote_is_unharmed(calm, 15.0)

    assert Fork(race).result()[1] == ""


def test_unreachable_remote_node_is_fenced_after_abandoned_migration(calm: ClusterScenario) -> None:
    def race() -> None:
        cluster = calm.cluster
        target = interrupt_migration(cluster, has_arrived=True)
        cluster.judge.touch(*cluster.nodes)
        cluster.remote.is_reachable_from = lambda _node: False
        target.kill("crmd")
        assert cluster.net.run_until(lambda: not cluster.remote.up, 120.0), "the remote node is not fenced"

    assert Fork(race).result()[1] == ""


def refresh_connection_and_stop_it(cluster: Cluster) -> None:
    """Erase the history of the working connection just before the scheduler learns that it is to stop."""
    host = find_host(cluster)
    cluster.judge.waivers.grant(Check.KEEPS_RUNNING, "its node is stopped", resources=[JOB])
    erase_connection_history(cluster, host)
    role = '<meta_attributes id="stop"><nvpair id="stop-role" name="target-role" value="Stopped"/></meta_attributes>'
    cluster.configure(host.id, "resources", f'<primitive id="{REMOTE}">{role}</primitive>')


def test_refresh_of_stopping_connection_spares_remote_node(calm: ClusterScenario) -> None:
    def race() -> None:
        cluster = calm.cluster
        refresh_connection_and_stop_it(cluster)
        assert not cluster.net.run_until(lambda: not cluster.remote.up, 10.0)
        assert not any(socket.is_open for socket in cluster.remote.sockets)
        assert cluster.holders(JOB) and JOB not in cluster.remote.active

    assert Fork(race).result()[1] == ""


def test_unreachable_remote_node_is_fenced_after_refresh_of_stopping_connection(calm: ClusterScenario) -> None:
    def race() -> None:
        cluster = calm.cluster
        cluster.judge.touch(*cluster.nodes)
        cluster.remote.is_reachable_from = lambda _node: False
        refresh_connection_and_stop_it(cluster)
        assert cluster.net.run_until(lambda: not cluster.remote.up, 120.0), "the remote node is not fenced"

    assert Fork(race).result()[1] == ""


def test_fencing_of_a_running_host_spares_remote_node(calm: ClusterScenario) -> None:
    def race() -> None:
        cluster, host = calm.cluster, find_host(calm.cluster)
        cluster.judge.touch(host.id)
        pair = '<nvpair id="fence-it" name="terminate" value="true"/>'
        attributes = f'<instance_attributes id="fence">{pair}</instance_attributes>'
        transient = f'<transient_attributes id="{host.id}">{attributes}</transient_attributes>'
        cluster.configure(host.id, "status", f'<status><node_state id="{host.id}">{transient}</node_state></status>')
        assert cluster.net.run_until(lambda: not host.up or find_host(cluster) is not host, 10.0)
        assert not host.up, "another node has taken the connection from the running host"
        assert_remote_is_unharmed(calm)

    assert Fork(race).result()[1] == ""
