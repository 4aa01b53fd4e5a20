"""Stops that are postponed together with the start that follows them, with the real scheduler."""

from __future__ import annotations

from lxml import etree

from hashell.model.cib.document import copy_tree
from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.model.operation.unfinished import find_unfinished_operations
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.graph.in_flight import InFlightTable
from hashell.stack.crmd.graph.transition import unpack
from hashell.stack.crmd.holds.interlocks import Interlocks
from tests.simulation.policy import decide
from tests.stack.crmd.holds.cibs import BESIDE, ONE, PROMOTABLE, R, S, clone, cluster, order, pairs, prefers, primitive

HOME = prefers("r", "n1")


def done_now(question: etree._Element) -> set[str]:
    """Return the changes that the DC orders before the stop has ended, as "task resource node"."""
    SchedulerInputPreparer().prepare(question, ())
    holds = Interlocks(Context(1, "n1"), InFlightTable())
    holds.read(question)
    graph = unpack(decide(question, 1))
    second = holds.dependency_input(graph)
    holds.apply(graph, None if second is None else unpack(decide(second, 0)))
    late = find_reachable(graph.held, graph.followers())
    assert any(graph.actions[number].is_change for number in late), "nothing waits"
    return {f"{a.task} {a.resource_id} {a.node}" for a in graph.actions.values() if a.is_change and a.id not in late}


def fail(cib: etree._Element, id: str, call: int) -> None:
    """Record a failed monitor. The resource's start had call ID 5."""
    history = cib.find(f"status//lrm_resource[@id='{id}']")
    record = etree.SubElement(history, "lrm_rsc_op", history[0].attrib, id=f"{id}_last_failure_0")
    record.attrib.update({"operation": "monitor", "operation_key": f"{id}_monitor_10000", "interval": "10000"})
    record.attrib.update({"call-id": str(call), "rc-code": "1"})


def test_a_service_runs_where_it_is_until_it_can_move() -> None:
    assert done_now(cluster(R, HOME + BESIDE, ONE | {"x@n2": "start"}, "r")) == set()


def group_on_its_way() -> etree._Element:
    group = f'<group id="g">{S}{primitive("t")}</group>'
    constraints = HOME + prefers("g", "n3") + prefers("x", "n2") + order("r", "t")
    return cluster(R + group, constraints, ONE | {f"{id}@n2": "start" for id in "stx"}, "r")


def test_a_group_stays_whole_if_its_last_member_could_not_follow() -> None:
    assert done_now(group_on_its_way()) == set()


def test_failed_group_member_is_recovered_at_once() -> None:
    cib = group_on_its_way()
    fail(cib, "s", 6)
    assert done_now(cib) == {"stop t n2", "stop s n2", "start s n3"}


def test_old_failure_does_not_prevent_postponing() -> None:
    cib = group_on_its_way()
    fail(cib, "s", 3)
    assert done_now(cib) == set()


def test_failed_resource_is_stopped_although_it_cannot_start() -> None:
    cib = cluster(R, HOME + BESIDE, ONE | {"x@n2": "start"}, "r")
    fail(cib, "x", 6)
    assert done_now(cib) == {"stop x n2"}


def test_multiply_active_resource_is_stopped_at_once() -> None:
    cib = cluster(R, HOME + BESIDE, ONE | {"x@n2": "start", "x@n3": "start"}, "r")
    assert done_now(cib) == {"stop x n2", "stop x n3"}


def test_stop_is_not_postponed_if_a_stopped_resource_waits_for_it() -> None:
    after = '<rsc_order id="room" first="x" first-action="stop" then="s" then-action="start" symmetrical="false"/>'
    cib = cluster(R + S, HOME + BESIDE + prefers("s", "n2") + after, ONE | {"x@n2": "start"}, "r")
    assert done_now(cib) == {"stop x n2", "start s n2"}


def test_a_primary_keeps_its_role_until_its_successor_can_have_it() -> None:
    best = '<rsc_location id="best" rsc="all" role="Promoted" node="n3" score="100"/>'
    constraints = best + prefers("s", "n1") + order("s", "all", 'then-action="promote"')
    done = {"s@n1": "start", "x@n2": "start", "r@n1": "start", "r@n2": "promote", "r@n3": "start"}
    assert done_now(cluster(S + clone(R, PROMOTABLE), constraints + prefers("x", "n2"), done, "s")) == set()


def test_a_migration_that_is_under_way_is_not_ordered_again() -> None:
    live = f'{R[:-2]}><meta_attributes id="m">{pairs("m", {"allow-migrate": "true"})}</meta_attributes></primitive>'
    cib = cluster(live, prefers("r", "n3") + prefers("x", "n2"), ONE | {"x@n2": "start"}, "r", "migrate_to")
    assert done_now(copy_tree(cib)) == set()
    history = cib.find("status//lrm_resource[@id='r']")
    etree.SubElement(history, "lrm_rsc_op", {"id": "r_migrate_to_0", "operation": "migrate_to", "call-id": "6"})
    assert not find_unfinished_operations(cib), "its result has a record of its own"
