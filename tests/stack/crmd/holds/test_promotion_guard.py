"""What a promotion waits for, in transitions of the real policy engine."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.model.fencing_lease_policy.chains import find_reachable
from hashell.stack.crmd.graph.transition import Transition, unpack
from hashell.stack.crmd.holds.promotion_guard import find_pending_nodes, find_unsafe_actions, probe_first
from tests.simulation.policy import decide
from tests.stack.crmd.holds.cibs import ELSEWHERE, EVERYWHERE, PROMOTABLE, R, clone, cluster, history, order, verdicts

DEVICE = '<primitive id="power" class="stonith" type="fence_power"/>'
AWAY = '<rsc_location id="away" rsc="all" node="n1" score="-INFINITY"/>'


def replicas(last: str | None, constraints: str = ELSEWHERE) -> etree._Element:
    """Return a CIB where n2 is to be promoted. `last` is the last operation on n1, or None if unknown."""
    cib = cluster(clone(R, PROMOTABLE) + DEVICE, constraints, EVERYWHERE, "r")
    cib.find("configuration//nvpair[@name='stonith-enabled']").set("value", "true")
    histories = cib.find("status/node_state[@id='1']/lrm/lrm_resources")
    histories[:] = [history("r", last)] if last else []
    return cib


def joining(cib: etree._Element) -> etree._Element:
    cib.find("status/node_state[@id='1']").attrib.update({"join": "down", "expected": "pending"})
    return cib


def promotion(graph: Transition) -> int:
    (number,) = (action.id for action in graph.actions.values() if action.is_change and action.task == "promote")
    return number


@pytest.mark.parametrize(("last", "waits"), [("promote", True), (None, True), ("start", False), ("demote", False)])
def test_promotion_waits_for_the_join_of_a_possibly_promoted_node(last: str | None, waits: bool) -> None:
    question = joining(replicas(last))
    graph = unpack(decide(question, 1))
    assert [action.id for action in find_unsafe_actions(graph, find_pending_nodes(question), 3)] == [
        promotion(graph)
    ] * waits


@pytest.mark.parametrize(("expected", "waits"), [(None, True), ("down", False)])
def test_promotion_waits_for_an_unknown_member_without_a_controller(expected: str | None, waits: bool) -> None:
    question = replicas(None)
    state = question.find("status/node_state[@id='1']")
    state.attrib.pop("expected")
    state.attrib.update({"crmd": "0", "join": "down", **({"expected": expected} if expected else {})})
    graph = unpack(decide(question, 1))
    assert [action.id for action in find_unsafe_actions(graph, find_pending_nodes(question), 3)] == [
        promotion(graph)
    ] * waits


def test_promotion_does_not_wait_for_a_remote_node_to_join() -> None:
    question = replicas("start")
    etree.SubElement(question.find("status"), "node_state", id="far", uname="far", remote_node="true", in_ccm="17")
    assert find_pending_nodes(question) == []


def test_a_primary_is_known_by_its_monitor_after_a_reload() -> None:
    question = joining(replicas("start"))
    found = question.find("status/node_state[@id='1']//lrm_resource")
    monitor = etree.SubElement(found, "lrm_rsc_op", found[0].attrib, id="r_monitor_9000", operation="monitor")
    monitor.attrib.update({"interval": "9000", "rc-code": "8", "call-id": "6"})
    assert [node.harmless for node in find_pending_nodes(question)] == [frozenset()]


def test_a_primary_may_be_behind_a_connection_of_that_node() -> None:
    question = joining(replicas("start"))
    question.find("status/node_state[@id='1']//lrm_resources").append(connection := history("far", "start"))
    connection.set("type", "remote")
    assert [node.harmless for node in find_pending_nodes(question)] == [frozenset()]


def test_promotion_waits_for_the_probe_on_a_banned_node() -> None:
    graph = unpack(decide(replicas(None, ELSEWHERE + AWAY), 1))
    probes = {a.resource_id: a.id for a in graph.actions.values() if a.is_probe and a.node == "n1"}
    assert promotion(graph) not in find_reachable([probes["r"]], graph.followers()), "the policy engine sees to it"
    probe_first(graph)
    assert promotion(graph) in find_reachable([probes["r"]], graph.followers())
    assert promotion(graph) not in find_reachable([probes["x"]], graph.followers())


def test_promotion_does_not_wait_for_a_probe_that_depends_on_it() -> None:
    graph = unpack(decide(replicas(None, ELSEWHERE + AWAY), 1))
    (probe,) = (s for s in graph.synapses if s.actions[0].is_probe and s.actions[0].resource_id == "r")
    probe.inputs = (promotion(graph),)
    probe_first(graph)
    assert promotion(graph) not in find_reachable([probe.actions[0].id], graph.followers())


def test_promotion_pending_at_a_join_is_demoted_before_another_promotion() -> None:
    question = cluster(clone(R, PROMOTABLE), ELSEWHERE, EVERYWHERE, "r", "promote")
    SchedulerInputPreparer().prepare(question, ())
    graph = unpack(decide(question, 1))
    (demotion,) = (action for action in graph.actions.values() if action.is_change and action.task == "demote")
    assert demotion.node == "n1" and promotion(graph) in find_reachable([demotion.id], graph.followers())


def test_dependent_of_the_role_waits_for_a_pending_promotion() -> None:
    after = order("all", "x", 'first-action="promote" then-action="start"')
    assert verdicts(cluster(clone(R, PROMOTABLE), after, EVERYWHERE, "r", "promote"), "r") == {"start x": True}


def test_promotion_waits_for_the_probes_of_a_connection_without_history() -> None:
    far = '<primitive id="far" class="ocf" provider="pacemaker" type="remote"/>'
    away = '<rsc_location id="away" rsc="all" node="far" score="-INFINITY"/>'
    graph = unpack(decide(cluster(clone(R, PROMOTABLE) + far, away, EVERYWHERE, "r", ""), 1))
    probes = [action.id for action in graph.actions.values() if action.is_probe and action.resource_id == "far"]
    probe_first(graph)
    assert probes and all(promotion(graph) in find_reachable([probe], graph.followers()) for probe in probes)
