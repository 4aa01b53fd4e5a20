"""A resource that may be active on a node starts nowhere else until a stop, a probe or the node's fencing.

The judge fails a test as soon as a resource runs twice.
"""

from __future__ import annotations

from dataclasses import replace

import pytest

from hashell.model.result_codes import OcfCode
from hashell.model.wait_reasons import WaitReason
from hashell.stack.crmd.transition.unreported_operations import UnreportedOperations
from tests.simulation.cluster_scenario import FIRST_GUEST_SEED, PAIR, WITH_REMOTE, WITH_VOTER, ClusterScenario
from tests.simulation.dropout_cases import THREE
from tests.simulation.sites import COLD, GUEST, JOB, REMOTE, add_guest
from tests.simulation.stall_cases import DEPENDENT, ROLES, choose, list_stateful_actions, start
from tests.simulation.starts import shared_start

NEVER_PROBED = (
    '<rsc_location id="blind" rsc="{}" resource-discovery="never"><rule id="all" score="0">'
    '<expression id="any" attribute="#uname" operation="defined"/></rule></rsc_location>'
)


def prefer(stalls, resource, node, score="INFINITY"):
    stalls.cluster.judge.touch(*stalls.net.members)
    location = f'<rsc_location id="home" rsc="{resource}" node="{node.name}" score="{score}"/>'
    stalls.cluster.configure(node.id, "constraints", f"<constraints>{location}</constraints>")


def place(stalls, resource, node):
    for score in ("INFINITY", "0"):
        prefer(stalls, resource, node, score)
        stalls.scenario.recover()
    stalls.cluster.slow = 0.0
    stalls.cluster.judge.touch(*stalls.net.members)
    stalls.actions.clear()


@shared_start
def begin_migration(role="other", layout=THREE, site=COLD, seconds=3.0, stays=False, **options):
    """Return a cluster, a source and a target. The guest has been on the target before.

    Unless it `stays`, it prefers the source again, where a second copy would then start.
    """
    stalls = start(add_guest(site), layout, **options)
    target = choose(stalls, role)
    source = [node for node in stalls.cluster.nodes.values() if node is not target][-1]
    place(stalls, GUEST, target)
    place(stalls, GUEST, source)
    source.machine.takes[GUEST, "migrate_to"] = seconds
    prefer(stalls, GUEST, target)
    stalls.measure(lambda: f"migrate_to {GUEST}" in stalls.actions)
    if not stays:
        prefer(stalls, GUEST, source, "1")
    return stalls, source, target


def list_records(stalls):
    return stalls.find_dc().processes["cib"].core.document.xpath("//possibly_active")


def test_an_undisturbed_migration_leaves_no_record():
    stalls, _, target = begin_migration(stays=True)
    assert list_records(stalls)
    stalls.settle()
    assert stalls.actions == [f"{task} {GUEST}" for task in ("migrate_to", "migrate_from", "stop")]
    assert (stalls.find_holder(GUEST), list_records(stalls)) == (target, [])


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize("failures", [0, 1])
def test_a_lost_target_is_fenced_before_the_guest_starts(role, failures):
    stalls, source, target = begin_migration(role)
    source.machine.broken[GUEST, "migrate_to"] = failures
    stalls.measure(lambda: GUEST in target.machine.active)
    stalls.isolate(target)
    stalls.measure(lambda: f"start {GUEST}" in stalls.actions)
    assert stalls.list_reset_nodes() == [target.id]


@pytest.mark.parametrize("role", ROLES)
@pytest.mark.parametrize(
    ("layout", "site"),
    [(THREE, COLD), (WITH_VOTER, replace(COLD, constraints=NEVER_PROBED.format(GUEST)))],
    ids=["three", "voter without probes"],
)
def test_a_target_that_returns_unfenced_has_the_only_copy(role, layout, site):
    stalls, source, target = begin_migration(role, layout, site)
    stalls.cluster.set_standby(source, True)
    stalls.measure(lambda: GUEST in target.machine.active)
    stalls.stall(target, "cut", 4.0)
    stalls.settle()
    assert (len(stalls.cluster.holders(GUEST)), stalls.list_reset_nodes()) == (1, [])


@pytest.mark.parametrize("role", ROLES)
def test_a_stall_of_the_target_does_not_restart_the_guest(role):
    stalls, _, target = begin_migration(role, stays=True)
    stalls.measure(lambda: GUEST in target.machine.active)
    stalls.stall(target, "cut", 4.0)
    stalls.settle()
    assert stalls.cluster.holders(GUEST) == [target.name] and f"start {GUEST}" not in stalls.actions


def test_the_record_outlives_a_merge_with_a_cib_that_lacks_it():
    stalls, source, target = begin_migration()
    stalls.measure(lambda: GUEST in target.machine.active)
    stalls.isolate(target)
    target.processes["crmd"].freeze(4.0)  # it would probe the guest
    stalls.net.run(2.0)
    source.kill("crmd")  # it forgets the migration
    stalls.net.run(2.0)
    document = target.processes["cib"].core.document
    document.set("admin_epoch", "500")
    for record in document.xpath("//possibly_active"):
        record.getparent().remove(record)
    stalls.net.heal()
    stalls.settle()
    assert len(stalls.cluster.holders(GUEST)) == 1


@pytest.mark.parametrize("layout", [THREE, PAIR], ids=["three", "two"])
@pytest.mark.parametrize("end", ["source", "target"])
def test_a_controller_restart_before_the_handover_starts_no_second_guest(end, layout):
    stalls, source, target = begin_migration(layout=layout, seconds=10.0)
    (source if end == "source" else target).kill("crmd")
    stalls.settle()
    assert len(stalls.cluster.holders(GUEST)) == 1


def test_a_probe_that_finds_no_hypervisor_ends_the_record():
    stalls = start(add_guest(COLD))
    target = next(node for node in stalls.cluster.nodes.values() if GUEST not in node.machine.active)
    outcome = target.machine._outcome
    target.machine._outcome = lambda job: OcfCode.NOT_INSTALLED if job.resource == GUEST else outcome(job)
    record = f'<node_state id="{target.id}"><possibly_active id="{GUEST}"/></node_state>'
    stalls.cluster.configure(1, "status", f"<status>{record}</status>")
    stalls.cluster.change(1)
    stalls.settle()
    assert (list_records(stalls), stalls.actions) == ([], [])


def test_a_lost_source_can_hand_the_guest_over_until_it_is_fenced():
    stalls, source, _ = begin_migration(seconds=6.0, dropout_tolerance="0")
    stalls.cluster.power.delay = 5.0
    third = [node for node in stalls.cluster.nodes.values() if node not in (source, source.machine.hypervisor.target)]
    prefer(stalls, GUEST, third[0], "1")
    stalls.net.run(0.2)
    stalls.isolate(source)
    stalls.settle()
    assert len(stalls.cluster.holders(GUEST)) == 1


@pytest.mark.parametrize("role", ROLES)
def test_without_fencing_a_member_with_a_crash_loop_keeps_its_resources(role):
    stalls = start(DEPENDENT, stonith_enabled="false")
    home = choose(stalls, role)
    place(stalls, "b", home)
    waits = set()
    for _ in range(7):
        home.kill("crmd")
        stalls.net.run(0.1)
        while "crmd" not in home.processes or not home.processes["crmd"].ready:
            stalls.net.run(0.5)
            cores = stalls.cluster.controllers(stalls.cluster.up())
            waits |= {(wait.reason, wait.nodes) for core in cores for wait in core.waits() if "b" in wait.resources}
    stalls.settle()
    assert [action for action in stalls.actions if not action.startswith("notify")] == []
    assert (WaitReason.PENDING_NODE, (home.name,)) in waits


@pytest.mark.parametrize("role", ROLES)
def test_a_resource_without_probes_is_found_after_a_controller_restart(role):
    stalls = start(replace(COLD, constraints=NEVER_PROBED.format("a")))
    home = choose(stalls, role)
    place(stalls, "a", home)
    home.kill("crmd")
    stalls.settle()
    assert list_stateful_actions(stalls) == []


def test_an_unrecorded_start_outlives_its_controller():
    stalls = start(replace(COLD, constraints=NEVER_PROBED.format("a")))
    first, home = choose(stalls, "dc"), choose(stalls, "other")
    pair = '<meta_attributes id="ops"><nvpair id="quiet" name="record-pending" value="false"/></meta_attributes>'
    stalls.cluster.configure(1, "op_defaults", f"<op_defaults>{pair}</op_defaults>")
    place(stalls, "a", first)
    home.machine.takes["a", "start"] = 3.0
    prefer(stalls, "a", home)
    stalls.measure(lambda: "a" in home.machine.active)
    prefer(stalls, "a", first, "1")
    home.kill("crmd")
    stalls.settle()
    assert stalls.cluster.holders("a") == [home.name]


@pytest.mark.parametrize("fencing", ["true", "false"])
def test_a_resource_without_probes_is_found_after_a_remote_node_reconnects(fencing):
    stalls = start(COLD, WITH_REMOTE, stonith_enabled=fencing)
    cluster = stalls.cluster
    cluster.configure(1, "constraints", '<rsc_location id="job-remote" score="-100" resource-discovery="never"/>')
    stalls.net.run(1.0)
    stalls.power_off(cluster.remote.sockets[0].node)
    stalls.settle()
    assert cluster.holders(JOB) == [REMOTE] and f"start {JOB}" not in stalls.actions


@pytest.mark.parametrize("seed", range(FIRST_GUEST_SEED, FIRST_GUEST_SEED + 3))
def test_random_faults_during_migrations_violate_no_invariant(seed):
    scenario = ClusterScenario(seed)
    scenario.begin()
    for _ in range(2):
        scenario.scenarios.fault_during_migration()
        scenario.recover()


@pytest.mark.parametrize("role", ROLES)
def test_a_migration_under_an_older_dc_does_not_get_the_stopped_target_fenced(role, monkeypatch):
    stalls, source, target = begin_migration(role, stays=True)
    with monkeypatch.context() as older:
        older.setattr(UnreportedOperations, "read", lambda *_: None)
        older.setattr(UnreportedOperations, "resolve", lambda *_: None)
        older.setattr(UnreportedOperations, "record", lambda _self, _node, _resource, done, *_: done(0, None))
        older.setattr("hashell.stack.pengine.unpack.status.unpack_possibly_active", lambda *_: None)
        stalls.settle()
        assert stalls.find_holder(GUEST) is target and list_records(stalls)
        stalls.cluster.judge.touch(*stalls.net.members)
        boot = target.boot_id
        target.stop()
        stalls.measure(lambda: not target.up)
        stalls.net.run(5.0)
    stalls.cluster.change(source.id)
    stalls.net.run(20.0)
    assert (target.boot_id, list_records(stalls)) == (boot, [])
    assert len(stalls.cluster.holders(GUEST)) == 1


def test_a_stop_before_the_fencing_of_the_source_does_not_end_the_record():
    stalls, source, _ = begin_migration(seconds=6.0, dropout_tolerance="0")
    assert [record.get("call-id").isdecimal() for record in list_records(stalls)] == [True]
    stalls.cluster.power.delay = 5.0
    stalls.isolate(source)
    stalls.net.run(3.0)
    (manager, *_) = (node.processes["cib"] for node in stalls.cluster.nodes.values() if node is not source)
    assert manager.core.document.xpath("//possibly_active/@call-id") == [""]
