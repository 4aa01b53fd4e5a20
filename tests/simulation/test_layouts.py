"""Whole clusters with two nodes, a voter or a remote node."""

from __future__ import annotations

from collections import Counter

import pytest

from hashell.stack.crmd.state_tables import State
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import (
    FIRST_MIXED_SEED,
    KINDS,
    PAIR,
    WITH_REMOTE,
    WITH_VOTER,
    ClusterScenario,
    choose_layout,
)
from tests.simulation.forks import Fork
from tests.simulation.node import Node
from tests.simulation.sites import JOB
from tests.simulation.starts import shared_start


@shared_start
def start(layout: Layout) -> ClusterScenario:
    scenario = ClusterScenario(1, rounds=0, drift=0.0, layout=layout)
    scenario.cluster.slow = 0.0
    scenario.begin()
    return scenario


@pytest.fixture(scope="module")
def with_remote() -> ClusterScenario:
    return start(WITH_REMOTE)


def test_each_layout_gets_a_tenth_of_the_mixed_seeds_and_no_earlier_one() -> None:
    mixed = Counter(choose_layout(FIRST_MIXED_SEED + kind) for kind in range(KINDS))
    assert mixed[PAIR] == mixed[WITH_VOTER] == mixed[WITH_REMOTE] == KINDS // 10
    assert set(map(choose_layout, range(0, FIRST_MIXED_SEED, 97))) == {Layout(3), Layout(4), Layout(5)}


@pytest.mark.parametrize(
    ("layout", "name"),
    [
        (PAIR, "loss_of_peer"),
        (PAIR, "return_of_one_node"),
        (WITH_VOTER, "loss_of_voter"),
        (WITH_VOTER, "loss_without_a_device"),
    ],
)
def test_scenario_violates_no_invariant(layout: Layout, name: str) -> None:
    scenario = start(layout)
    getattr(scenario.scenarios, name)()
    scenario.recover()


@pytest.mark.parametrize("is_frozen", [False, True], ids=["with_pending_stop", "frozen"])
def test_an_unfenced_host_returns_without_harm_to_the_remote_node(
    with_remote: ClusterScenario, is_frozen: bool
) -> None:
    def isolate_and_return() -> None:
        cluster, remote = with_remote.cluster, with_remote.cluster.remote
        former, started = remote.sockets[0].node, remote.started
        cluster.power.failing, cluster.slow = 1.0, 0.0
        cluster.judge.touch(former.id)
        if is_frozen:
            former.processes["crmd"].freeze(5.0)
        cluster.net.partition(tuple(id for id in cluster.nodes if id != former.id))
        cluster.net.run(5.0)
        assert len(remote.sockets) == 2
        cluster.net.heal()
        assert not cluster.net.run_until(lambda: JOB not in remote.active, 6.0)
        with_remote.recover()
        assert remote.started == started

    assert Fork(isolate_and_return).result()[1] == ""


def test_fencing_a_healthy_remote_node_is_a_violation(with_remote: ClusterScenario) -> None:
    def fence() -> None:
        cluster = with_remote.cluster
        cluster.fence(cluster.remote, cluster.nodes[1])
        cluster.net.run(5.0)

    assert "far is fenced" in Fork(fence).result()[1]


@pytest.mark.parametrize("is_allowed", [False, True])
def test_a_node_without_quorum_fences_the_remote_node_only_if_allowed(
    with_remote: ClusterScenario, is_allowed: bool
) -> None:
    def isolate() -> None:
        cluster = with_remote.cluster
        host = cluster.remote.sockets[0].node
        isolated = next(node for node in cluster.nodes.values() if node is not host and node.machine.active)
        cluster.power.failing, cluster.slow = 1.0, 0.0
        ban = f'<rsc_location id="ban" rsc="{cluster.remote.name}" node="{isolated.name}" score="-INFINITY"/>'
        cluster.configure(host.id, "constraints", ban)  # the isolated node cannot recover the connection
        if is_allowed:
            cluster.set_option(host.id, "fence-remote-without-quorum", "true")
        cluster.net.run(1.0)
        cluster.judge.touch(isolated.id)
        cluster.net.partition(tuple(id for id in cluster.nodes if id != isolated.id))
        cluster.net.run(12.0)  # beyond dropout-tolerance
        targets = [op.target for op in isolated.processes["stonithd"].core.history.ops.values()]
        assert (cluster.remote.name in targets) == is_allowed
        if not is_allowed:
            assert not isolated.machine.active
            with_remote.recover()

    assert Fork(isolate).result()[1] == ""


def test_a_stop_that_fails_in_isolation_does_not_ban_the_remote_resource(with_remote: ClusterScenario) -> None:
    def isolate_until_timeout() -> None:
        cluster = with_remote.cluster
        former = cluster.remote.sockets[0].node
        cluster.power.failing = 1.0
        cluster.judge.touch(former.id)
        cluster.net.partition(tuple(id for id in cluster.nodes if id != former.id))
        cluster.net.run(16.0)
        cluster.net.heal()
        assert not cluster.net.run_until(lambda: JOB not in cluster.remote.active, 6.0)
        with_remote.recover()

    assert Fork(isolate_until_timeout).result()[1] == ""


def test_a_remote_node_that_reboots_unnoticed_before_a_migration_is_probed(with_remote: ClusterScenario) -> None:
    def reboot_and_migrate() -> None:
        cluster, remote = with_remote.cluster, with_remote.cluster.remote
        host = remote.sockets[0].node
        cluster.slow = 0.0
        cluster.judge.touch(*cluster.nodes)
        remote.power_off()
        remote.boot()
        cluster.set_standby(host, True)
        assert cluster.net.run_until(lambda: JOB in remote.active, 15.0)

    assert Fork(reboot_and_migrate).result()[1] == ""


@pytest.mark.parametrize("has_noticed", [True, False], ids=["displaced", "half_open"])
@pytest.mark.parametrize("becomes_dc", [True, False], ids=["as_dc", "as_member"])
def test_a_former_host_whose_cib_wins_the_merge_leaves_the_remote_node_running_and_monitored(
    with_remote: ClusterScenario, becomes_dc: bool, has_noticed: bool
) -> None:
    """The host returns before the majority has raised its term, and with more status updates."""

    def return_early() -> None:
        cluster, remote, net = with_remote.cluster, with_remote.cluster.remote, with_remote.net
        former, started = remote.sockets[0].node, remote.started
        Node.cpu_time = lambda node, _process: (5 if (node is former) == becomes_dc else 1, node.id)  # only in the copy
        cluster.power.failing, cluster.slow, remote.shares_network = 1.0, 0.0, not has_noticed
        cluster.judge.touch(former.id)
        net.partition(tuple(id for id in cluster.nodes if id != former.id))
        connection = former.processes["crmd"].core.hosting.connection(remote.name)
        assert net.run_until(lambda: connection.displaced if has_noticed else len(remote.sockets) == 2, 5.0)
        assert connection.displaced == has_noticed
        former.processes["cib"].core.document.set("num_updates", "9000")
        remote.is_reachable_from = lambda node: has_noticed or node is not former
        net.heal()
        controller = former.processes["crmd"].core
        if becomes_dc:  # the successor's start and the report of the takeover arrive after the DC's join reply
            assert net.run_until(lambda: controller.state is State.FIN and controller.ctx.peers.all_here(), 5.0)
            remote.sockets[-1].node.processes["crmd"].freeze(1.0)
            net.run(0.2)
        del remote.is_reachable_from
        net.run(6.0)
        assert controller.ctx.is_dc == becomes_dc
        assert all(op.target != remote.name for op in former.processes["stonithd"].core.history.ops.values())
        assert not any(f"orders {JOB}_stop" in line for line in cluster.log)
        with_remote.recover()
        assert remote.started == started
        remote.crash_job()
        assert net.run_until(lambda: JOB in remote.active, 15.0), "the new host monitors the resource"

    assert Fork(return_early).result()[1] == ""
