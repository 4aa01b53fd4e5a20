"""With `shutdown-lock`, a stopped node's resources wait for it, and the lock ends when they run there again."""

from __future__ import annotations

import pytest

from tests.simulation.combined_scenario import CombinedScenario
from tests.simulation.script import Settings
from tests.simulation.starts import shared_start


@shared_start
def stop_holder(is_dc, **options):
    """Return a run, and the node on which the service ran before that node was stopped."""
    named = tuple((name.replace("_", "-"), value) for name, value in options.items())
    scenario = CombinedScenario(Settings(site="combined", options=(("shutdown-lock", "true"), *named)))
    scenario.begin()
    cluster = scenario.cluster
    holder = next(cluster.nodes[core.ctx.node_id] for core in cluster.controllers([1, 2, 3]) if core.ctx.is_dc is is_dc)
    cluster.judge.touch(*cluster.nodes)
    for score in ("INFINITY", "0"):
        location = f'<constraints><rsc_location id="home" rsc="a" node="{holder.name}" score="{score}"/></constraints>'
        cluster.configure(1, "constraints", location)
        assert scenario.net.run_until(lambda: cluster.holders("a") == [holder.name] and cluster.is_idle(), 30)
        scenario.net.run(6.0)
    holder.stop()
    assert scenario.net.run_until(lambda: not holder.up, 60)
    return scenario, holder


@pytest.mark.parametrize("is_dc", [False, True])
def test_a_resource_waits_for_its_node_and_can_move_afterwards(is_dc):
    scenario, holder = stop_holder(is_dc)
    cluster, net = scenario.cluster, scenario.net
    assert not net.run_until(lambda: cluster.holders("a"), 30)
    holder.boot()
    assert net.run_until(lambda: cluster.holders("a"), 30) and cluster.holders("a") == [holder.name]
    assert net.run_until(cluster.is_idle, 30)
    cluster.set_standby(holder, True)
    assert net.run_until(lambda: cluster.holders("a") not in ([], [holder.name]), 30)


def test_a_failed_monitor_does_not_renew_the_lock():
    scenario, holder = stop_holder(False)
    cluster, net = scenario.cluster, scenario.net
    cluster.slow = 0.0
    holder.boot()
    assert net.run_until(lambda: cluster.holders("a") and cluster.is_idle(), 60)
    holder.machine.ends("a")
    manager = holder.processes["cib"]
    assert net.run_until(lambda: manager.core.document.xpath("//*[@id='a_last_failure_0']"), 30)
    assert not manager.core.document.xpath("//lrm_resource[@shutdown-lock > 0]")


def test_the_lock_ends_after_its_limit():
    scenario, _ = stop_holder(False, shutdown_lock_limit="40s")
    assert not scenario.net.run_until(lambda: scenario.cluster.holders("a"), 20)
    assert scenario.net.run_until(lambda: scenario.cluster.holders("a"), 40)
    cluster = scenario.cluster
    assert scenario.net.run_until(cluster.is_idle, 30)
    manager = cluster.nodes[cluster.up()[0]].processes["cib"]
    assert not manager.core.document.xpath("//lrm_resource[@shutdown-lock > 0]")


def test_fencing_ends_the_lock():
    scenario, holder = stop_holder(False)
    cluster = scenario.cluster
    cluster.power.wrecks.append(holder)
    cluster.fence(holder, cluster.nodes[cluster.up()[0]])
    assert scenario.net.run_until(lambda: cluster.holders("a"), 30)


def write_locks(cluster, nodes, age):
    """Lock the service to these nodes, as a CIB from before their restart does when a merge chooses it."""
    since = int(cluster.controllers([1])[0].ctx.epoch) - age
    history = f'<lrm_resources><lrm_resource id="a" shutdown-lock="{since}"/></lrm_resources>'
    ids = [id for id, node in cluster.nodes.items() if node in nodes]
    states = "".join(f'<node_state id="{id}"><lrm id="{id}">{history}</lrm></node_state>' for id in ids)
    cluster.configure(1, "status", f"<status>{states}</status>")


@pytest.mark.parametrize("is_everywhere", [False, True], ids=["on-its-node", "on-every-node"])
@pytest.mark.parametrize("age", [1, 7200], ids=["valid", "expired"])
def test_a_stale_lock_ends_and_the_running_resource_keeps_its_history(age, is_everywhere):
    options = (("shutdown-lock", "true"), ("shutdown-lock-limit", "1h"))
    scenario = CombinedScenario(Settings(site="combined", options=options))
    scenario.begin()
    cluster, net = scenario.cluster, scenario.net
    (name,) = cluster.holders("a")
    holder = next(node for node in cluster.nodes.values() if node.name == name)
    manager = holder.processes["cib"].core
    calls = f"//node_state[@uname='{name}']//lrm_resource[@id='a']/lrm_rsc_op/@call-id"
    locks = "//lrm_resource[@shutdown-lock > 0]"
    before = manager.document.xpath(calls)

    write_locks(cluster, list(cluster.nodes.values()) if is_everywhere else [holder], age)
    assert net.run_until(lambda: manager.document.xpath(locks), 5)
    cluster.configure(1, "constraints", '<constraints><rsc_location id="l" rsc="a" node="n1" score="0"/></constraints>')
    net.run(10.0)

    assert cluster.is_idle() and cluster.holders("a") == [name]
    assert not manager.document.xpath(locks)
    assert before and manager.document.xpath(calls) == before
