"""Predictions for a cluster with a lost node, compared with what simulated controllers then do."""

from __future__ import annotations

from copy import deepcopy

import pytest
from lxml import etree

from hashell.prediction.plan import plan_of
from hashell.prediction.what_if import lose_node
from hashell.status.membership.lease_view import LeaseView
from hashell.why.resources import explain_resource
from tests.stack.crmd.failover.slow_fencing import SlowDevice, lost, with_option

SERVICES = ("ip", "web", "disk", "door")
LEASE = LeaseView("held", seconds=0.3)


def begun(world: SlowDevice) -> dict[str, list[str]]:
    """Return the operations other than monitors that have run for each service."""
    return {name: [key for key in world.operations(name) if "monitor" not in key] for name in SERVICES}


def seen(world: SlowDevice) -> etree._Element:
    """Return the CIB as a client receives it."""
    cib = deepcopy(world.cib)
    cib.set("have-quorum", "1")
    return cib


@pytest.mark.parametrize("silent", [(2,), ()], ids=["silence known", "silence unknown"])
@pytest.mark.parametrize("option", ["cluster-name", "fencing-lease"])
def test_a_commit_beside_an_unfenced_node_restarts_nothing_that_was_taken_over(
    option: str, silent: tuple[int, ...]
) -> None:
    world = lost()
    before = begun(world)
    world.configure("crm_config", with_option(option, "no"))
    plan = plan_of(seen(world), silent)
    world.run(5)
    assert begun(world) == before, "until the device has answered"
    world.answer()
    world.run(10)
    done = {name for name, keys in begun(world).items() if keys != before[name]}
    assert {change.id for change in plan.changes} == done == {"disk", "door"}
    assert {change.kind for change in plan.changes} <= {"Start", "Move"}


def test_node_loss_prediction_matches_the_simulated_outcome() -> None:
    world = SlowDevice()
    prospect = lose_node(seen(world), "n2", LEASE)
    foreseen = {each.id: each.nodes for each in prospect.after.board.resources if each.id in SERVICES}
    told = {line.split()[0]: "unavailable" in line for line in prospect.lines if "when its node is lost" in line}
    world.crash(2)
    world.tell(2)
    world.run(5)
    assert told == {"site": bool(world.holders("web")), "data": bool(world.holders("disk"))}
    world.answer()
    world.run(10)
    assert foreseen == {name: tuple(map(world.name, world.holders(name))) for name in SERVICES}


def test_why_shows_the_new_node_of_a_resource_taken_over() -> None:
    world = lost()
    (host,) = world.holders("web")
    for silent in ((), (2,)):
        lines = explain_resource(seen(world), "web", silent=silent).lines()
        assert lines[0] == f"web already runs on n{host}."
        assert lines[1].startswith(f"web runs on n{host} and stays there")
