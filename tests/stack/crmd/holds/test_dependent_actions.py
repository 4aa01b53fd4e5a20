"""Actions that wait for a stop from before a join, for every kind of constraint, with the real scheduler."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.cib.document import empty_cib
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.operation.digest import operation_digest
from hashell.model.operation.unfinished import AT_JOIN, mark_in_progress
from hashell.stack.crmd.failover.scheduler_input import find_unsafe_starts
from hashell.stack.crmd.graph.in_flight import InFlightTable
from hashell.stack.crmd.graph.transition import unpack
from hashell.stack.crmd.holds.dependent_actions import (
    build_input_without,
    find_missing_actions,
    find_possible_dependents,
)
from tests.simulation.policy import decide

NODES = ("n1", "n2", "n3")
PROMOTABLE = {"promotable": "true"}


def pairs(id: str, values: dict[str, str]) -> str:
    return "".join(f'<nvpair id="{id}-{name}" name="{name}" value="{value}"/>' for name, value in values.items())


def primitive(id: str) -> str:
    return f'<primitive id="{id}" class="ocf" provider="pacemaker" type="Stateful"/>'


def clone(inner: str, meta: dict[str, str] | None = None) -> str:
    return f'<clone id="all"><meta_attributes id="m">{pairs("m", meta or {})}</meta_attributes>{inner}</clone>'


def order(first: str, then: str, more: str = "") -> str:
    return f'<rsc_order id="{first}-{then}" first="{first}" then="{then}" {more}/>'


def prefers(id: str, node: str) -> str:
    return f'<rsc_location id="at-{id}" rsc="{id}" node="{node}" score="100"/>'


def history(id: str, task: str) -> etree._Element:
    element = etree.Element("lrm_resource", {"id": id, "class": "ocf", "provider": "pacemaker", "type": "Stateful"})
    record = etree.SubElement(element, "lrm_rsc_op", id=f"{id}_last_0", operation=task, operation_key=f"{id}_{task}_0")
    record.attrib.update({"call-id": "5", "rc-code": "0", "op-status": "0", "interval": "0"})
    record.set("op-digest", operation_digest({}, recurring=False))
    record.attrib.update({"transition-key": f"1:1:0:{'a' * 36}", "crm-debug-origin": AT_JOIN})
    record.set("transition-magic", f"0:0;{record.get('transition-key')}")
    return element


def cluster(resources: str, constraints: str, done: dict[str, str], going: str, task: str = "stop") -> etree._Element:
    """`done` has the last operation by "resource@node"; `going` is stopping on n1. `x` is there, and down."""
    cib = empty_cib()
    cib.attrib.update({"have-quorum": "true", "dc-uuid": "1"})
    options = f'<cluster_property_set id="o">{pairs("o", {"stonith-enabled": "false"})}</cluster_property_set>'
    nodes = "".join(f'<node id="{name[1]}" uname="{name}"/>' for name in NODES)
    parts = {"crm_config": options, "nodes": nodes, "resources": resources + primitive("x"), "constraints": constraints}
    for section, text in parts.items():
        cib.find(f"configuration/{section}").extend(etree.fromstring(f"<all>{text}</all>"))
    for name in NODES:
        state = etree.SubElement(cib.find("status"), "node_state", id=name[1], uname=name, in_ccm="1", crmd="1")
        state.attrib.update({"join": "member", "expected": "member"})
        scores = f'<instance_attributes id="s{name}">{pairs(name, {"master-r": "5"})}</instance_attributes>'
        state.append(etree.fromstring(f'<transient_attributes id="{name[1]}">{scores}</transient_attributes>'))
        histories = etree.SubElement(etree.SubElement(state, "lrm", id=name[1]), "lrm_resources")
        histories.extend(history(key[:-3], last) for key, last in done.items() if key.endswith(name))
    mark_in_progress(cib.find(f"status/node_state[@id='1']//lrm_resource[@id='{going}']"), task)
    return cib


def verdicts(cib: etree._Element, going: str) -> dict[str, bool]:
    """Return for each "task resource" whether it waits on any node."""
    SchedulerInputPreparer().prepare(cib, ())
    graph = unpack(decide(cib, 1))
    changes = [action for action in graph.actions.values() if action.is_change]
    places = {("n1", going)}
    held = find_missing_actions(
        unpack(decide(build_input_without(cib, graph, places), 0)), find_possible_dependents(cib, graph, places)
    )
    return {f"{a.task} {a.resource_id}": False for a in changes} | {f"{a.task} {a.resource_id}": True for a in held}


def any_of(*ids: str) -> str:
    refs = "".join(f'<resource_ref id="{id}"/>' for id in ids)
    first = f'<resource_set id="s1" sequential="false" require-all="false">{refs}</resource_set>'
    return f'<rsc_order id="any">{first}<resource_set id="s2"><resource_ref id="x"/></resource_set></rsc_order>'


R, S = primitive("r"), primitive("s")
ONE = {"r@n1": "start"}
EVERYWHERE = {f"r@{node}": "start" for node in NODES}
BESIDE = '<rsc_colocation id="beside" rsc="x" with-rsc="r" score="INFINITY"/>'
SET = '<resource_set id="s1"><resource_ref id="r"/><resource_ref id="x"/></resource_set>'
GROUP = f'<group id="g">{R}{S}</group>'
CONTAINED = f'{S[:-2]}><meta_attributes id="in">{pairs("in", {"container": "r"})}</meta_attributes></primitive>'
STARTS = {
    "nothing to do with it": (R, "", ONE, False),
    "ordered": (R, order("r", "x"), ONE, True),
    "only colocated": (R, BESIDE, ONE, True),
    "a colocation set": (R, f'<rsc_colocation id="c" score="INFINITY">{SET}</rsc_colocation>', ONE, True),
    "an order with a negative score": (R, order("r", "x", 'score="-1"'), ONE, True),
    "an optional order": (R, order("r", "x", 'kind="Optional"'), ONE, False),
    "by way of a container": (R + CONTAINED, order("s", "x"), ONE, True),
    "any of two, and the other one is off": (
        R + S,
        any_of("r", "s") + "".join(f'<rsc_location id="no-{n}" rsc="s" node="{n}" score="-INFINITY"/>' for n in NODES),
        ONE,
        True,
    ),
    "any of two, and the other one runs": (R + S, any_of("r", "s"), ONE | {"s@n2": "start"}, False),
    "a clone's only instance": (clone(R, {"clone-max": "1"}), order("all", "x") + prefers("x", "n2"), ONE, True),
    "a clone that runs elsewhere": (clone(R), order("all", "x") + prefers("x", "n2"), EVERYWHERE, False),
    "a clone that needs all": (clone(R, {"clone-min": "3"}), order("all", "x"), EVERYWHERE, True),
    "a cloned group that runs elsewhere": (
        clone(GROUP),
        order("all", "x") + prefers("x", "n2"),
        EVERYWHERE | {"s@n2": "start", "s@n3": "start"},
        False,
    ),
}


@pytest.mark.parametrize("case", STARTS)
def test_a_start_waits_only_if_it_needs_what_is_stopping(case: str) -> None:
    resources, constraints, done, waits = STARTS[case]
    assert verdicts(cluster(resources, constraints, done, "r"), "r")["start x"] is waits


def test_what_follows_a_bundle_waits_for_its_only_container() -> None:
    bundle, going = '<bundle id="b"><podman image="web" replicas="1"/></bundle>', "b-podman-0"
    cib = cluster(bundle, order("b", "x"), {f"{going}@n1": "start"}, going)
    cib.find("status//lrm_resource").attrib.update({"provider": "heartbeat", "type": "podman"})
    assert verdicts(cib, going)["start x"]


def test_replicas_start_and_only_their_promotion_waits() -> None:
    cib = cluster(S + clone(R, PROMOTABLE), order("s", "all", 'then-action="promote"'), {"s@n1": "start"}, "s")
    found = verdicts(cib, "s")
    assert (found["start r"], found["promote r"]) == (False, True)


@pytest.mark.parametrize(("first", "waits"), [("promote", True), ("start", False)])
def test_demotion_delays_only_dependents_of_the_promoted_role(first: str, waits: bool) -> None:
    after = order("all", "x", f'first-action="{first}" then-action="start"')
    cib = cluster(clone(R, PROMOTABLE), after, EVERYWHERE | {"r@n1": "promote"}, "r", "demote")
    assert verdicts(cib, "r")["start x"] is waits


def test_load_balancing_delays_no_start() -> None:
    others = "".join(primitive(f"o{number}") for number in range(7))
    found = verdicts(cluster(R + others, prefers("r", "n1"), ONE, "r"), "r")
    assert len(found) == 8 and not any(found.values())


def test_unrelated_cloned_group_does_not_wait() -> None:
    groups = clone(f'<group id="g">{S}{primitive("t")}</group>', {"clone-max": "2"})
    found = verdicts(cluster(R + groups, prefers("r", "n1"), ONE, "r"), "r")
    assert found == {"start s": False, "start t": False, "start x": False}


def test_failover_plan_does_not_depend_on_a_stopping_resource() -> None:
    assert ("n1", "x") in find_unsafe_starts(cluster(R, BESIDE, ONE, "r"), InFlightTable())


@pytest.mark.parametrize("notify", ["false", "true"])
@pytest.mark.parametrize(("inner", "more"), [(R, {}), (GROUP, {"s@n2": "start", "s@n3": "start"})])
def test_another_replica_is_promoted_at_once(inner: str, more: dict[str, str], notify: str) -> None:
    best = '<rsc_location id="best" rsc="all" role="Promoted" node="n1" score="100"/>'
    cib = cluster(clone(inner, PROMOTABLE | {"notify": notify}), best, EVERYWHERE | more, "r")
    SchedulerInputPreparer().prepare(cib, ())
    promoted = {action.node for action in unpack(decide(cib, 1)).actions.values() if action.task == "promote"}
    assert promoted - {""} and "n1" not in promoted
