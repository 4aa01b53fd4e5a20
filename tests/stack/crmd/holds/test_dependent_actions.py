"""Actions that wait for a stop from before a join, for every kind of constraint, with the real scheduler."""

from __future__ import annotations

import pytest

from hashell.model.fencing_lease_policy import SchedulerInputPreparer
from hashell.stack.crmd.failover.scheduler_input import find_unsafe_starts
from hashell.stack.crmd.graph.in_flight import InFlightTable
from hashell.stack.crmd.graph.transition import unpack
from tests.simulation.policy import decide
from tests.stack.crmd.holds.cibs import (
    BESIDE,
    EVERYWHERE,
    GROUP,
    NODES,
    ONE,
    PROMOTABLE,
    R,
    S,
    clone,
    cluster,
    order,
    pairs,
    prefers,
    primitive,
    verdicts,
)


def any_of(*ids: str) -> str:
    refs = "".join(f'<resource_ref id="{id}"/>' for id in ids)
    first = f'<resource_set id="s1" sequential="false" require-all="false">{refs}</resource_set>'
    return f'<rsc_order id="any">{first}<resource_set id="s2"><resource_ref id="x"/></resource_set></rsc_order>'


SET = '<resource_set id="s1"><resource_ref id="r"/><resource_ref id="x"/></resource_set>'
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
