"""Scheduling of clones, bundles, remote and guest nodes and tickets, across several scheduler stages."""

from __future__ import annotations

import pytest

from hashell.model.text.xml_format import parse
from hashell.model.values.dates import from_epoch
from hashell.stack.pengine import Role, schedule
from hashell.stack.pengine.transition_summary import resource_changes
from tests.stack.pengine.cibs import (
    NOW,
    action,
    cib,
    clone,
    decide,
    group,
    options,
    place,
    planned,
    primitive,
    ran,
    resource,
    score_of,
    state,
    triggers,
)

BUNDLE = (
    '<bundle id="b"><docker image="i" replicas="2"/><network ip-range-start="10.0.0.1" control-port="9999"/>'
    f"{primitive('p')}</bundle>"
)


def remote(id: str) -> str:
    return f'<primitive id="{id}" class="ocf" provider="pacemaker" type="remote"/>'


def test_every_replica_of_a_bundle_has_its_parts_where_its_container_is() -> None:
    result = decide(cib(BUNDLE))
    for index, node in ((0, "n1"), (1, "n2")):
        for part in (f"b-docker-{index}", f"b-ip-10.0.0.{index + 1}", f"b-{index}"):
            assert place(result, part) == node
        assert place(result, f"p:{index}") == f"b-{index}"
    assert score_of(result, "b-0", "n1") == "10000"
    assert "b-docker-0_start_0" in triggers(result, "b-0_start_0")
    assert "b-ip-10.0.0.1_start_0" in triggers(result, "b-docker-0_start_0")
    assert "b-0_start_0" in triggers(result, "p:0_start_0")


def test_resource_on_a_remote_node_waits_for_the_connection() -> None:
    text = cib(remote("r") + primitive("a"), '<rsc_location id="l" rsc="a" node="r" score="INFINITY"/>')
    result = decide(text)
    assert place(result, "a") == "r"
    assert "r_start_0" in triggers(result, "a_start_0")
    assert result.graph is not None
    start = next(e for e in result.graph.iter("rsc_op") if e.get("operation_key") == "a_start_0")
    assert start.get("router_node") == place(result, "r")


def test_connections_never_run_on_remote_nodes() -> None:
    result = decide(cib(remote("r1") + remote("r2")))
    assert score_of(result, "r1", "r2") == "-INFINITY"
    assert {place(result, "r1"), place(result, "r2")} <= {"n1", "n2"}


def test_lost_ticket_stops_or_freezes_its_resources() -> None:
    ticket = '<rsc_ticket id="t" rsc="a" ticket="T" loss-policy="{}"/>'
    states = state(1, ran("a")) + state(2)
    assert place(decide(cib(primitive("a"), ticket.format("stop"), states=states)), "a") is None
    frozen = decide(cib(primitive("a"), ticket.format("freeze"), states=states))
    assert place(frozen, "a") == "n1" and not resource(frozen.working_set, "a").managed


def test_an_ordered_clone_starts_one_instance_after_the_other() -> None:
    result = decide(cib(clone("c", primitive("a"), ordered="true")))
    starts = sorted(
        (a for a in result.working_set.actions if a.task == "start" and a.key.startswith("a:")), key=lambda a: a.key
    )
    assert starts[0] in [relation.action for relation in starts[1].before]
    assert starts[1] not in [relation.action for relation in starts[0].before]


def test_a_cloned_group_is_promoted_as_a_whole() -> None:
    parts = group("g", primitive("m1"), primitive("m2"))
    constraint = (
        '<rsc_location id="l" rsc="c"><rule id="lr" role="Promoted" score="10"><expression id="e" '
        'attribute="#uname" operation="eq" value="n2"/></rule></rsc_location>'
    )
    result = decide(cib(clone("c", parts, promotable="true"), constraint))
    promotes = [key for key in planned(result) if "_promote_0 n" in key]
    assert sorted(key.split(" ")[1] for key in promotes) == ["n2", "n2"]


def test_higher_priority_resource_gets_scarce_capacity() -> None:
    resources = primitive("low", utilization={"cpu": "1"})
    resources += primitive("high", utilization={"cpu": "1"}, priority="10")
    config = options(placement_strategy="minimal")
    result = decide(cib(resources, nodes=1, config=config, node_utilization={"cpu": "1"}))
    assert place(result, "high") == "n1" and place(result, "low") is None


def test_listing_changes_keeps_the_actions_and_their_nodes() -> None:
    result = decide(cib(primitive("a") + primitive("b", target_role="Stopped"), nodes=1))
    before = [(a.key, a.node) for a in result.working_set.actions]
    assert [change.kind for change in resource_changes(result.working_set)] == ["Start"]
    assert [(a.key, a.node) for a in result.working_set.actions] == before
    assert action(result, "a_start_0").node is result.working_set.find_node("n1")


def test_shutdown_lock_prevents_recovery_on_another_node() -> None:
    config = options(shutdown_lock="true")
    states = state(1) + state(2, ran("a"), attrs={"shutdown": "1699999999"})
    result = decide(cib(primitive("a"), config=config, states=states))
    assert place(result, "a") is None
    assert score_of(result, "a", "n1") == "-INFINITY"
    assert result.graph is not None
    stop = next(e for e in result.graph.iter("rsc_op") if e.get("operation") == "stop" and len(e))
    assert stop.get("shutdown-lock") == "1699999999"


@pytest.mark.parametrize(
    ("attribute", "racks", "promoted"),
    [("rack", "AAB", ["n2"]), ("rack", "ABa", ["n3"]), ("rack", "ABC", []), ("#uname", "AAA", [])],
)
def test_promoted_roles_are_colocated_by_node_attribute(attribute: str, racks: str, promoted: list[str]) -> None:
    resources = "".join(clone(f"{name}s", primitive(name), promotable="true") for name in ("db", "queue"))
    constraints = (
        '<rsc_location id="away" rsc="queues" node="n1" score="-INFINITY"/>'
        '<rsc_colocation id="near" rsc="queues" rsc-role="Promoted" with-rsc="dbs" with-rsc-role="Promoted"'
        f' score="INFINITY" node-attribute="{attribute}" influence="false"/>'
    )
    states = state(1, attrs={"rack": racks[0], "master-db": "9"})
    states += "".join(state(n, attrs={"rack": racks[n - 1], "master-queue": "5"}) for n in (2, 3))
    result = decide(cib(resources, constraints, nodes=3, states=states))
    queues = resource(result.working_set, "queues").children
    assert [place(result, each.id) for each in queues if each.next_role == Role.PROMOTED] == promoted


@pytest.mark.parametrize(
    ("is_peer_online", "option", "is_fenced"), [(False, "false", False), (False, "true", True), (True, "false", True)]
)
def test_minority_fences_no_remote_node_that_a_lost_host_may_have_taken_over(
    is_peer_online: bool, option: str, is_fenced: bool
) -> None:
    device = '<primitive id="power" class="stonith" type="fence_dummy"/>'
    config = options(stonith_enabled="true", fence_remote_without_quorum=option)
    far = '<node_state id="far" uname="far" remote_node="true" in_ccm="true"><lrm id="far"><lrm_resources>'
    failed_stop = ran("job", "stop", 1).replace("1:1:1:", "1:1:0:")
    far += f"{failed_stop}</lrm_resources></lrm></node_state>"
    connection = ran("far").replace("Dummy", "remote")
    states = state(1, connection) + state(2, online=is_peer_online) + far
    text = cib(device + remote("far") + primitive("job"), states=states, config=config, quorum=False)
    # Not `decide`: as in Pacemaker, the connection's stop waits for a stop that only fencing could complete.
    result = schedule(parse(text), now=from_epoch(NOW, 0))
    assert ("far" in result.graph.xpath("synapse/action_set/crm_event[@operation='stonith']/@on_node")) == is_fenced
