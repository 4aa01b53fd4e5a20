"""The scheduler treats a cloned group on a node in maintenance like a cloned primitive."""

from __future__ import annotations

import pytest
from lxml import etree

from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.stack.crmd.graph.transition import unpack
from hashell.why.resources import explain_resource
from tests.simulation.policy import decide
from tests.stack.crmd.holds.cibs import ELSEWHERE, EVERYWHERE, GROUP, PROMOTABLE, R, clone, cluster, order, pairs

AFTER = order("all", "x", 'first-action="promote" then-action="start"')
BESIDE = '<rsc_colocation id="c" rsc="x" with-rsc="all" with-rsc-role="Promoted" score="INFINITY"/>'


def resting_on_n1(inner: str, most: int, constraints: str, on_n1: str) -> etree._Element:
    done = EVERYWHERE | {"r@n1": on_n1}
    done |= {key.replace("r@", "s@"): last for key, last in done.items() if inner == GROUP}
    question = cluster(clone(inner, PROMOTABLE | {"promoted-max": str(most)}), ELSEWHERE + constraints, done, "r", "")
    resting = f'<instance_attributes id="rest">{pairs("rest", {"maintenance": "true"})}</instance_attributes>'
    question.find("configuration/nodes/node[@id='1']").append(etree.fromstring(resting))
    return question


def changes(question: etree._Element, *, prepared: bool = True) -> set[str]:
    """Return the scheduled actions for the resources r and x."""
    if prepared:
        SchedulerInputPreparer().prepare(question, ())
    actions = unpack(decide(question, 1)).actions.values()
    return {f"{a.task} {a.resource_id} {a.node}" for a in actions if a.is_change and a.resource_id != "s"}


@pytest.mark.parametrize("inner", [GROUP, R], ids=["group", "primitive"])
@pytest.mark.parametrize(
    ("most", "constraints", "on_n1", "expected"),
    [
        (1, AFTER, "promote", {"start x n2"}),
        (1, AFTER + BESIDE, "promote", set()),
        (2, "", "promote", {"promote r n2", "start x n2"}),
        (1, "", "start", {"promote r n2", "start x n2"}),
    ],
    ids=["what follows it starts", "what needs its node stays off", "one more fits", "a replica"],
)
def test_promoted_instance_on_a_node_in_maintenance_counts_as_promoted(
    inner: str, most: int, constraints: str, on_n1: str, expected: set[str]
) -> None:
    assert changes(resting_on_n1(inner, most, constraints, on_n1)) == expected


def test_unprepared_input_promotes_a_second_instance_as_pacemaker_does() -> None:
    assert "promote r n2" in changes(resting_on_n1(GROUP, 1, "", "promote"), prepared=False)


@pytest.mark.parametrize("inner", [GROUP, R], ids=["group", "primitive"])
def test_why_names_the_maintenance(inner: str) -> None:
    told = repr(explain_resource(resting_on_n1(inner, 1, "", "promote"), "all"))
    assert "node ready n1" in told and "resource move" not in told and "keeps the role" in told
