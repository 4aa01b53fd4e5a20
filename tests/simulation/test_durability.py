"""An acknowledged commit or ticket is never lost: whole clusters in virtual time."""

from __future__ import annotations

import pytest

from hashell.model.cib.document import Rc
from tests.simulation.cluster import Layout
from tests.simulation.cluster_scenario import PAIR, WITH_REMOTE, WITH_VOTER, ClusterScenario
from tests.simulation.disk import FULL
from tests.simulation.forks import Fork
from tests.simulation.starts import shared_start

THREE = Layout(3)
MERGES = ("revocation_during_isolation", "isolation_after_reboot", "edits_without_quorum")
MERGES += ("reboots_beside_ticket_holder", "reboots_after_revocation")
POWER_CUTS = ("power_cut_with_slow_disks", "power_cut_with_full_disks", "edits_on_node_that_missed_a_write")


@shared_start
def start(layout: Layout) -> ClusterScenario:
    scenario = ClusterScenario(1, rounds=0, drift=0.0, layout=layout)
    scenario.begin()
    scenario.cluster.slow = 0.0
    scenario.cluster.judge.touch(*scenario.net.members)
    return scenario


def play(scenario: ClusterScenario, name: str) -> None:
    getattr(scenario.scenarios, name)()
    scenario.recover()


@pytest.fixture(scope="module")
def three_nodes() -> ClusterScenario:
    return start(THREE)


@pytest.mark.parametrize("name", [*MERGES, *POWER_CUTS])
def test_three_nodes_keep_acknowledged_writes(three_nodes: ClusterScenario, name: str) -> None:
    assert Fork(lambda: play(three_nodes, name)).result()[1] == ""


@pytest.mark.full
@pytest.mark.parametrize("name", [*MERGES, *POWER_CUTS])
@pytest.mark.parametrize("layout", [PAIR, WITH_VOTER], ids=["two_node", "voter"])
def test_two_nodes_keep_acknowledged_writes(layout: Layout, name: str) -> None:
    play(start(layout), name)


@pytest.mark.full
@pytest.mark.parametrize("name", MERGES)
def test_remote_resource_is_known_after_a_merge(name: str) -> None:
    play(start(WITH_REMOTE), name)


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

    assert Fork(fail_over_and_stop).result()[1] == ""
