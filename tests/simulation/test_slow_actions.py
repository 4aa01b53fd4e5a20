"""A slow action on a surviving node delays neither the fencing of a lost node nor the recovery of unrelated resources.

The judge fails a test as soon as a resource runs twice.
"""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.wait_reasons import WaitReason
from hashell.stack.lrmd.state_machine import Executor
from tests.simulation.cluster_scenario import FIRST_GUEST_SEED, PAIR, WITH_REMOTE, ClusterScenario
from tests.simulation.dropout_cases import NOTIFIED, THREE
from tests.simulation.sites import COLD, GUEST, JOB, REPLICATED, add_guest, pairs
from tests.simulation.stall_cases import ROLES, choose, start
from tests.simulation.starts import shared_start

SLOW = 90.0
#: Seconds for the detection of a loss, the fencing hold, the fencing and the starts.
PROMPT = 20.0
ORDERED = replace(COLD, constraints='<rsc_order id="client" first="b" then="a"/>')


@shared_start
def start_with_long_timeouts(site, layout=THREE, timeout="300s", **options):
    """Return a cluster with long timeouts, whose fenced nodes stay off."""
    stalls = start(site, layout, **options)
    defaults = f'<meta_attributes id="ops">{pairs("ops", timeout=timeout)}</meta_attributes>'
    stalls.cluster.judge.touch(*stalls.net.members)
    stalls.cluster.configure(1, "op_defaults", f"<op_defaults>{defaults}</op_defaults>")
    stalls.scenario.recover()
    return stalls


def pin(stalls, resource, node, role=""):
    stalls.cluster.judge.touch(*stalls.net.members)
    role = f' role="{role}"' if role else ""
    location = f'<rsc_location id="pin-{resource}" rsc="{resource}" node="{node.name}" score="INFINITY"{role}/>'
    stalls.cluster.configure(stalls.find_dc().id, "constraints", f"<constraints>{location}</constraints>")


def arrange(stalls, **homes):
    for resource, node in homes.items():
        pin(stalls, resource, node)
    stalls.scenario.recover()
    stalls.cluster.slow = 0.0
    stalls.actions.clear()


def lose(stalls, node):
    stalls.cluster.power.wrecks.append(node)
    stalls.power_off(node)


def is_fenced(stalls, node):
    return stalls.cluster.judge.fencings[node.name] > 0


def list_others(stalls, node):
    return [other for other in stalls.cluster.nodes.values() if other is not node]


def begin_slow_move(stalls, task, lost):
    """Move `b` between the surviving nodes, and return the node on which `task` has begun. `a` runs on `lost`."""
    source, target = list_others(stalls, lost)
    arrange(stalls, a=lost, b=source)
    busy = source if task == "stop" else target
    busy.machine.takes["b", task] = SLOW
    pin(stalls, "b", target)
    stalls.measure(lambda: busy.machine.changing.get("b") == task)
    busy.machine.takes.clear()
    return busy


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("task", ["start", "stop"])
def test_an_unrelated_resource_recovers_during_a_slow_action(task, role):
    stalls = start_with_long_timeouts(COLD)
    lost = choose(stalls, role)
    busy = begin_slow_move(stalls, task, lost)
    lose(stalls, lost)
    stalls.measure(lambda: is_fenced(stalls, lost) and stalls.cluster.holders("a"), PROMPT)
    assert busy.machine.changing.get("b") == task
    stalls.net.run(SLOW)
    stalls.cluster.check_invariants()
    assert [action for action in stalls.actions if action.endswith(" b")] == ["stop b", "start b"]
    assert stalls.list_reset_nodes() == [lost.id] and stalls.cluster.is_idle()


@pytest.mark.parametrize("record_pending", ["true", "false"])
@pytest.mark.parametrize("task", ["start", "stop"])
def test_a_dependent_waits_for_the_slow_action_but_the_fencing_does_not(task, record_pending):
    stalls = start_with_long_timeouts(ORDERED)
    defaults = f'<meta_attributes id="ops">{pairs("ops", record_pending=record_pending)}</meta_attributes>'
    stalls.cluster.configure(1, "op_defaults", f"<op_defaults>{defaults}</op_defaults>")
    lost = choose(stalls, "other")
    busy = begin_slow_move(stalls, task, lost)
    lose(stalls, lost)
    stalls.measure(lambda: is_fenced(stalls, lost), PROMPT)
    stalls.net.run(PROMPT)
    waits = stalls.find_dc().processes["crmd"].core.waits()
    assert [(wait.reason, wait.nodes) for wait in waits if "a" in wait.resources] == [(WaitReason.ACTION, (busy.name,))]
    assert not any(wait.blocks_all for wait in waits) and not stalls.cluster.holders("a")
    stalls.measure(lambda: stalls.cluster.holders("a"), SLOW)
    assert "b" not in busy.machine.changing


def test_a_stop_that_fails_after_its_transition_was_superseded_gets_its_node_fenced():
    stalls = start_with_long_timeouts(COLD, timeout="40s", no_quorum_policy="ignore")
    lost = choose(stalls, "other")
    busy = begin_slow_move(stalls, "stop", lost)
    lose(stalls, lost)
    stalls.measure(lambda: is_fenced(stalls, lost), PROMPT)
    stalls.measure(lambda: is_fenced(stalls, busy), 60.0)


def test_the_notifications_after_a_slow_promotion_are_still_sent():
    stalls = start_with_long_timeouts(NOTIFIED)
    lost = choose(stalls, "other")
    former, heir = list_others(stalls, lost)
    pin(stalls, "database", former, "Promoted")
    arrange(stalls, a=lost)
    heir.machine.takes[REPLICATED, "promote"] = SLOW
    pin(stalls, "database", heir, "Promoted")
    stalls.measure(lambda: heir.machine.changing.get(REPLICATED) == "promote")
    lose(stalls, lost)
    stalls.measure(lambda: is_fenced(stalls, lost) and stalls.cluster.holders("a"), PROMPT)
    stalls.net.run(5.0)
    stalls.actions.clear()
    stalls.net.run(SLOW)
    assert stalls.actions == [f"notify {REPLICATED}"] * 2 + ["start b"]


def test_a_lost_remote_node_is_fenced_during_a_slow_action():
    stalls = start_with_long_timeouts(COLD, WITH_REMOTE, timeout="100s")
    remote, home = stalls.cluster.remote, stalls.find_holder("b")
    operation = '<op id="far-start" name="start" interval="0" timeout="10s"/>'
    connection = f'<primitive id="{remote.name}"><operations>{operation}</operations></primitive>'
    stalls.cluster.configure(1, "resources", f"<resources>{connection}</resources>")
    arrange(stalls, b=home)
    home.machine.takes["b", "stop"] = SLOW
    pin(stalls, "b", list_others(stalls, home)[0])
    stalls.measure(lambda: home.machine.changing.get("b") == "stop")
    stalls.cluster.power.wrecks.append(remote)
    remote.power_off()
    stalls.measure(lambda: stalls.cluster.holders(JOB), SLOW - 10.0)
    assert home.machine.changing.get("b") == "stop"


def test_a_waiting_join_does_not_delay_the_fencing():
    stalls = start_with_long_timeouts(COLD, replace(THREE, nodes=5))
    dc = stalls.find_dc()
    lost, joining, target, _ = list_others(stalls, dc)
    arrange(stalls, a=lost, b=dc)
    target.machine.takes["b", "start"] = SLOW
    pin(stalls, "b", target)
    stalls.measure(lambda: "b" in target.machine.changing)
    joining.kill("crmd")
    stalls.net.run(5.0)
    lose(stalls, lost)
    stalls.measure(lambda: is_fenced(stalls, lost) and stalls.cluster.holders("a"), PROMPT)


def lose_migration_target(stalls, source, target):
    arrange(stalls, a=target, **{GUEST: source})
    source.machine.takes[GUEST, "migrate_to"] = 200.0
    pin(stalls, GUEST, target)
    stalls.measure(lambda: GUEST in source.machine.changing)
    source.machine.takes.clear()
    lose(stalls, target)


@pytest.mark.parametrize(
    ("layout", "dc"), [(THREE, "source"), (THREE, "target"), (THREE, "third"), (PAIR, "source"), (PAIR, "target")]
)
def test_a_migration_is_cancelled_once_its_target_is_fenced(layout, dc):
    stalls = start_with_long_timeouts(add_guest(COLD), layout)
    nodes = list_others(stalls, stalls.find_dc())
    nodes.insert(("source", "target", "third").index(dc), stalls.find_dc())
    source, target = nodes[:2]
    lose_migration_target(stalls, source, target)
    stalls.cluster.power.untold = []
    stalls.measure(lambda: is_fenced(stalls, target), PROMPT)
    stalls.net.run(5.0)
    assert source.machine.changing.get(GUEST) == "migrate_to"
    stalls.cluster.power.release_results()
    stalls.measure(lambda: stalls.cluster.holders("a") and stalls.cluster.is_idle(), 10.0)
    assert [action for action in stalls.actions if GUEST in action] == ["migrate_to vm"]
    assert stalls.cluster.holders(GUEST) == [source.name]
    assert stalls.list_reset_nodes() == [target.id]


def test_a_guest_that_its_cancelled_migration_may_have_paused_is_restarted():
    stalls = start_with_long_timeouts(add_guest(COLD))
    source, target = list_others(stalls, stalls.find_dc())
    outcome = source.machine._outcome
    source.machine._outcome = lambda job: 1 if "monitor_scripts" in job.params else outcome(job)
    lose_migration_target(stalls, source, target)
    stalls.measure(lambda: f"start {GUEST}" in stalls.actions, 2 * PROMPT)
    assert [action for action in stalls.actions if GUEST in action] == ["migrate_to vm", "stop vm", "start vm"]


def test_other_resources_recover_if_the_executor_cannot_cancel(monkeypatch):
    cancel = Executor._cancel

    def cancel_only_recurring(executor, request):
        is_migration = request.element.xpath("//@lrmd_rsc_action='migrate_to'")
        return (
            executor.refuse(request.client.id, request.id, denied=False) if is_migration else cancel(executor, request)
        )

    monkeypatch.setattr(Executor, "_cancel", cancel_only_recurring)
    stalls = start_with_long_timeouts(add_guest(COLD))
    source, target = list_others(stalls, stalls.find_dc())
    lose_migration_target(stalls, source, target)
    stalls.measure(lambda: stalls.cluster.holders("a"), PROMPT)
    stalls.net.run(10.0)
    assert source.machine.changing.get(GUEST) == "migrate_to"
    stalls.measure(lambda: GUEST not in source.machine.changing and stalls.cluster.is_idle(), 200.0)
    assert stalls.cluster.holders(GUEST) == [source.name]
    assert stalls.list_reset_nodes() == [target.id]


@pytest.mark.parametrize("seed", range(FIRST_GUEST_SEED, FIRST_GUEST_SEED + 3))
def test_generated_losses_of_a_migration_target_violate_no_invariant(seed):
    scenario = ClusterScenario(seed)
    scenario.begin()
    scenario.scenarios.loss_of_a_migration_target()
    scenario.recover()
