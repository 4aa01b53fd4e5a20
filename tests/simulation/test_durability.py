"""An acknowledged commit or ticket is never lost: whole clusters in virtual time."""

from __future__ import annotations

import os

import pytest

from hashell.model.cib.document import Rc
from tests.simulation.breeding import Copy
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import ClusterScenario
from tests.simulation.disk import FULL
from tests.simulation.remotes import RemoteMachine

THREE, PAIR, VOTER = Layout(3), Layout(2), Layout(2, voters=1)
MERGES = ("revocation_during_isolation", "isolation_after_reboot", "edits_without_quorum")
POWER_CUTS = ("power_cut_with_slow_disks", "power_cut_with_full_disks", "edits_on_node_that_missed_a_write")
long_run = pytest.mark.skipif("HASHELL_SEEDS" not in os.environ, reason="run by make simulation")


def start(layout: Layout) -> ClusterScenario:
    scenario = ClusterScenario(1, rounds=0, drift=0.0, layout=layout)
    scenario.begin()
    scenario.cluster.slow = 0.0
    scenario.cluster.judge.touch(*scenario.net.members)
    return scenario


def play(scenario: ClusterScenario, name: str) -> None:
    getattr(scenario.stories, name)()
    scenario.peace()


@pytest.fixture(scope="module")
def three_nodes() -> ClusterScenario:
    return start(THREE)


@pytest.mark.parametrize("name", [*MERGES, *POWER_CUTS])
def test_three_nodes_keep_acknowledged_writes(three_nodes: ClusterScenario, name: str) -> None:
    assert Copy(lambda: play(three_nodes, name)).result()[1] == ""


@long_run
@pytest.mark.parametrize("name", [*MERGES, *POWER_CUTS])
@pytest.mark.parametrize("layout", [PAIR, VOTER], ids=["two_node", "voter"])
def test_two_nodes_keep_acknowledged_writes(layout: Layout, name: str) -> None:
    play(start(layout), name)


def add_remote_node(scenario: ClusterScenario) -> RemoteMachine:
    """Add the remote node `far`, and wait until it runs the resource `job`."""
    cluster, remote = scenario.cluster, scenario.cluster.remotes.add("far")
    hosts = cluster.nodes[1].machine.disk.document.find(".//nvpair[@name='pcmk_host_list']")
    cluster.configure(1, "resources", f'<nvpair id="{hosts.get("id")}" value="{hosts.get("value")} far"/>')
    for resource in scenario.site.single:
        ban = f'<rsc_location id="not-far-{resource}" rsc="{resource}" node="far" score="-INFINITY"/>'
        cluster.configure(1, "constraints", ban)
    cluster.configure(
        1,
        "configuration",
        '<configuration><resources><primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
        '<primitive id="job" class="ocf" provider="pacemaker" type="Dummy"/></resources><constraints>'
        '<rsc_location id="job-far" rsc="job" node="far" score="INFINITY" resource-discovery="exclusive"/>'
        "</constraints></configuration>",
    )
    assert scenario.net.run_until(lambda: "job" in remote.active, 20.0)
    return remote


@long_run
def test_the_return_of_an_unfenced_connection_host_leaves_the_remote_node_alone() -> None:
    scenario = start(THREE)
    cluster, remote = scenario.cluster, add_remote_node(scenario)
    scenario.net.run(3.0)
    (former,) = (node for node in cluster.nodes.values() if node.name in remote.links)
    booted, cluster.power.failing = remote.began, 1.0
    former.processes["crmd"].freeze(4.0)
    scenario.net.partition(tuple(id for id in cluster.nodes if id != former.id))
    assert scenario.net.run_until(lambda: len(remote.links) == 2, 4.0)
    scenario.net.run(6.0)
    scenario.net.heal()
    scenario.net.run(5.0)
    scenario.peace()
    assert remote.began == booted and "job" in remote.active


@long_run
@pytest.mark.parametrize("name", MERGES)
def test_remote_resource_is_known_after_a_merge(name: str) -> None:
    scenario = start(THREE)
    cluster, remote = scenario.cluster, add_remote_node(scenario)
    play(scenario, name)
    assert "job" in remote.active
    assert (
        cluster.nodes[1]
        .processes["cib"]
        .core.document.xpath("//node_state[@id='far']//*[@id='job_last_0'][@rc-code=0]")
    )


def test_full_disks_hold_up_neither_failover_nor_a_stop(three_nodes: ClusterScenario) -> None:
    def fail_over_and_stop() -> None:
        cluster = three_nodes.cluster
        for node in cluster.nodes.values():
            node.machine.disk.error, node.machine.disk.seconds = FULL, 1.0
        next(node for node in cluster.nodes.values() if "a" in node.machine.active).power_off()
        assert cluster.net.run_until(lambda: bool(cluster.holders("a")), 6.0)
        role = '<meta_attributes id="a-off"><nvpair id="a-role" name="target-role" value="Stopped"/></meta_attributes>'
        user = cluster.configure(cluster.up()[0], "resources", f'<primitive id="a">{role}</primitive>')
        assert cluster.net.run_until(lambda: bool(user.answers) and not cluster.holders("a"), 10.0)
        assert int(user.answers[0].get("cib_rc")) == Rc.CIB_SAVE

    assert Copy(fail_over_and_stop).result()[1] == ""
