"""Under a hashell DC, the scheduler finishes an interrupted migration from n1 to n2 and does not restart the guest."""

from __future__ import annotations

import pytest

from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.replica_list import DC_VERSION
from hashell.model.values.scores import INFINITY
from hashell.stack.crmd.graph.transition import Completion, unpack
from hashell.stack.crmd.holds.remote_guard import migrate_guests_before_connections, protect_reconnection
from tests.stack.pengine.cibs import cib, clone, decide, entry, group, options, primitive, ran, resource, state

GUEST = primitive("vm", allow_migrate="true", resource_stickiness="100")
POWER = '<primitive id="power" class="stonith" type="fence_dummy"/>'
DEPARTURE = entry("vm", "migrate_to", call=2).replace(
    '_last_0"', '_migrate_to_0" migrate_source="n1" migrate_target="n2"'
)
PENDING = DEPARTURE.replace('call-id="2" rc-code="0" op-status="0"', 'call-id="-1" rc-code="193" op-status="-1"')
LEFT, ABSENT, FOUND = ran("vm", more=DEPARTURE), ran("vm", "monitor", 7), ran("vm", "monitor")
STANDBY = {"standby": "on"}


def plan(states, resources=GUEST, constraints="", dc=DC_VERSION, **values):
    text = cib(resources, constraints, states=states, config=options(dc_version=dc, **values))
    return decide(text.replace('dc-uuid="1"', 'dc-uuid="2"'))


def with_record(node_state, outcome=""):
    return node_state.replace("<lrm ", f'<possibly_active id="vm" source="n1" outcome="{outcome}"/><lrm ')


def list_steps(graph, *resources):
    """Return the changes of these resources and the fencings, and check that each waits for the one before."""
    followers = graph.followers()
    steps = [a for a in graph.actions.values() if a.removes_node or (a.is_change and a.resource_id in resources)]
    later = {step.id: find_reachable([step.id], followers) for step in steps}
    steps.sort(key=lambda step: -len(later[step.id]))
    assert all(then.id in later[first.id] for first, then in zip(steps, steps[1:]))
    return [f"{step.task} {step.resource_id} {step.node}".replace("  ", " ") for step in steps]


def test_the_storage_outlasts_both_migrations_if_the_target_enters_standby():
    order = '<rsc_order id="o" first="storage" then="vm"/>'
    states = state(1, LEFT, ran("fs")) + state(2, ABSENT, ran("fs"), attrs=STANDBY)
    result = plan(states, GUEST + clone("storage", primitive("fs")), order)
    assert list_steps(unpack(result.graph), "vm", "fs") == [
        *("migrate_from vm n2", "stop vm n1"),
        *("migrate_to vm n2", "migrate_from vm n1", "stop vm n2", "stop fs n2"),
    ]


def test_a_later_group_member_starts_after_the_migration():
    states = state(1, LEFT, ran("ip", "stop")) + state(2, ABSENT, ran("ip", "stop"))
    result = plan(states, group("g", GUEST, primitive("ip")))
    assert list_steps(unpack(result.graph), "vm", "ip") == ["migrate_from vm n2", "stop vm n1", "start ip n2"]


def test_the_input_of_another_dc_gets_pacemakers_restart():
    result = plan(state(1, LEFT) + state(2, ABSENT, attrs=STANDBY), dc="3.0.0")
    assert "vm_start_0" in [action.key for action in unpack(result.graph).actions.values() if action.is_change]


@pytest.mark.parametrize("target", [FOUND, ABSENT])
def test_after_the_stop_on_the_source_the_guest_is_not_started_beside_its_target(target):
    stopped = ran("vm", "stop", more=DEPARTURE).replace('call-id="1"', 'call-id="3"')
    steps = list_steps(unpack(plan(state(1, stopped) + state(2, target)).graph), "vm")
    assert steps[:1] == ([] if target == FOUND else ["stop vm n2"])


def test_the_paused_copy_is_stopped_after_the_fencing_of_the_source():
    states = state(1, ran("vm", more=PENDING), online=False) + with_record(state(2, ABSENT))
    result = plan(states, GUEST + POWER, stonith_enabled="true")
    assert list_steps(unpack(result.graph), "vm") == ["stonith n1", "stop vm n2", "start vm n2"]


@pytest.mark.parametrize("target", [ABSENT, ""], ids=["known", "erased"])
def test_the_paused_copy_does_not_count_after_the_source_has_returned(target):
    result = plan(state(1, ABSENT, attrs=STANDBY) + with_record(state(2, target), "interrupted"))
    graph = unpack(result.graph)
    assert not resource(result.working_set, "vm").active_nodes
    assert list_steps(graph, "vm") == ["stop vm n2", "start vm n2"]
    assert [synapse.actions[0].task for synapse in graph.synapses if not synapse.inputs] == ["stop"]


def test_a_connection_migrates_after_a_guest_has_arrived_through_it():
    agent = 'class="ocf" provider="pacemaker" type="remote"'
    connection = ran("far").replace('type="Dummy"', 'type="remote"')
    remote = state(3, ABSENT).replace('id="3" uname="n3"', 'id="far" uname="far" remote_node="true"')
    unconnected = ran("far", "stop").replace('type="Dummy"', 'type="remote"')
    states = state(1, ran("vm"), connection, attrs=STANDBY) + state(2, ABSENT, unconnected) + remote
    prefer = '<rsc_location id="l" rsc="vm" node="far" score="INFINITY"/>'
    graph = unpack(plan(states, f'{GUEST}<primitive id="far" {agent}/>', prefer).graph)
    migrate_guests_before_connections(graph)
    ids = {action.key: action.id for action in graph.actions.values()}
    assert ids["far_migrate_to_0"] in find_reachable([ids["vm_migrate_from_0"]], graph.followers())


@pytest.mark.parametrize("has_failed", [False, True])
def test_an_abort_does_not_leave_a_migrated_guest_node_unconnected(has_failed):
    machine = primitive("vm", allow_migrate="true", remote_node="inner")
    connection = ran("inner").replace('type="Dummy"', 'type="remote" container="vm"')
    unconnected = ran("inner", "stop").replace('type="Dummy"', 'type="remote" container="vm"')
    states = state(1, ran("vm"), connection, attrs=STANDBY) + state(2, ABSENT, unconnected)
    graph, fired = unpack(plan(states, machine).graph), []
    while synapse := next(graph.ready(lambda _: True), None):
        (action,) = synapse.actions
        fired += [action.key] * action.is_change
        graph.confirm(action)
        if action.task == "migrate_to":
            protect_reconnection(graph, action)
            graph.abort(INFINITY, Completion.RESTART, "Configuration change")
            if has_failed:
                graph.fail(action)
    rest = [] if has_failed else ["vm_migrate_from_0", "vm_stop_0", "inner_start_0"]
    assert fired == ["inner_stop_0", "vm_migrate_to_0", *rest]
