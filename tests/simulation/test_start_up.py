"""Restarted daemons return to service when their start-up is slow and the cluster changes meanwhile."""

from __future__ import annotations

import pytest

from hashell.model.cib.document import CallOption
from hashell.stack.wire.cib.messages import command
from tests.simulation.cluster import FIRST_SLOW_START_SEED, Cluster
from tests.simulation.cluster_scenario import ClusterScenario, origin
from tests.simulation.consistency import MARK
from tests.simulation.starts import shared_start


@shared_start
def start() -> ClusterScenario:
    scenario = ClusterScenario(1, rounds=0)
    scenario.run()
    return scenario


@pytest.mark.parametrize(("slow", "seconds"), [("cib", 1.0), ("executor", 1.0), ("group", 8.0), ("resources", 8.0)])
def test_a_controller_joins_after_changes_during_its_start_up(slow: str, seconds: float) -> None:
    calm = start()
    cluster = calm.cluster
    cluster.start_up_time = lambda daemon, step: seconds if (daemon, step) == ("crmd", slow) else 0.0
    node = next(node for node in cluster.nodes.values() if not node.processes["crmd"].core.ctx.is_dc)
    crashed = node.processes["crmd"]
    cluster.judge.touch(node.id)
    node.kill("crmd")
    assert calm.net.run_until(lambda: node.processes.get("crmd") not in (None, crashed), 5.0)
    restarted = node.processes["crmd"]
    while restarted.alive and not restarted.ready:
        cluster.change(node.id)
        calm.net.run(0.5)
    calm.recover()
    assert node.processes["crmd"] is restarted


def test_attrd_recovers_its_values_from_a_cib_that_synchronizes_late() -> None:
    calm = start()
    cluster, node = calm.cluster, calm.cluster.nodes[2]
    cluster.update_attribute(node, node, MARK, "kept")
    calm.net.run(1.0)
    cluster.judge.touch(*cluster.nodes)
    for other in (1, 3):
        cluster.nodes[other].processes["cib"].freeze(5.0)
    for daemon in ("cib", "attrd"):
        node.kill(daemon)
    calm.net.run(20.0)
    assert node.processes["attrd"].read_own_values().get(MARK) == "kept"


@pytest.mark.parametrize("number", [1, 2, 3])
def test_attributes_deleted_while_the_controller_was_down_are_rewritten(number: int) -> None:
    calm = start()
    cluster, node = calm.cluster, calm.cluster.nodes[number]
    cluster.update_attribute(node, node, MARK, "kept")
    calm.net.run(1.0)
    cluster.judge.touch(*cluster.nodes)
    path = f"//node_state[@id='{number}']/transient_attributes"
    node.kill("crmd")
    cluster.ask_cib(number, command("cib_delete", section=path, options=CallOption.XPATH))
    assert calm.net.run_until(lambda: not node.processes["cib"].core.document.xpath(path), 1.0)
    assert calm.net.run_until(
        lambda: bool(node.processes["cib"].core.document.xpath(f"{path}//*[@name='{MARK}']")), 20.0
    )


def test_only_new_seeds_delay_start_ups() -> None:
    assert origin(FIRST_SLOW_START_SEED) == FIRST_SLOW_START_SEED
    assert Cluster(FIRST_SLOW_START_SEED, 3).start_up_time("crmd", "group") > 0
    assert Cluster(FIRST_SLOW_START_SEED - 1, 3).start_up_time("crmd", "group") == 0
