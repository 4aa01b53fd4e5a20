"""Predictions for the loss of a node or the failure of a resource."""

from __future__ import annotations

import pytest

from hashell.model.operation.digest import operation_digest
from hashell.model.text.xml_format import parse
from hashell.prediction.what_if import fail_resource, lose_node
from hashell.status.dashboard.snapshot import snapshot_of
from hashell.status.membership.lease_view import LeaseView
from tests.model.fencing_lease_policy.cibs import DISK, HERE, SITE, cib, history
from tests.stack.pengine.cibs import cib as made
from tests.stack.pengine.cibs import primitive, ran, state
from tests.status.clusters import cluster, ring_with_voter

NOW = 1_700_000_100.0


def test_losing_a_node_moves_what_runs_there() -> None:
    cib = cluster()
    prospect = lose_node(cib, "node1")
    after = {r.id: r.nodes for r in prospect.after.board.resources}
    assert after["ip"] and after["ip"] != ("node1",)
    assert "ip and www start on node2" in prospect.lines
    assert snapshot_of(cib, when=NOW).board == snapshot_of(cluster(), when=NOW).board, "the CIB is left alone"


def test_loss_of_quorum_lists_every_resource_that_stops() -> None:
    prospect = lose_node(cluster(lost=3), "node1")
    assert prospect.lines[0] == "quorum is lost"
    stays = {r.id for r in prospect.after.board.resources if r.kind == "primitive" and r.serves}
    assert not stays, "the board afterwards"
    for name in ("ip", "www", "db", "disk"):
        assert any(name in line for line in prospect.lines[1:]), name


@pytest.mark.parametrize(("members", "said"), [((1, 2, 3), "web starts on n2"), ((1, 2), "quorum is lost")])
def test_voters_vote_counts_only_while_it_is_a_member(members: tuple[int, ...], said: str) -> None:
    ring = ring_with_voter(*members)
    two = parse(made(primitive("web"), nodes=2, states=state(1, ran("web")) + state(2)))
    assert lose_node(two, "n1", None, ring).lines[0] == said


def test_resource_confined_to_the_lost_node_stays_down() -> None:
    bound = '<rsc_location id="l" rsc="web" node="{}" score="-INFINITY"/>'
    constraints = bound.format("n2") + bound.replace('"l"', '"m"').format("n3")
    running = state(1, ran("web")) + state(2) + state(3)
    assert lose_node(parse(made(primitive("web"), constraints, nodes=3, states=running)), "n1").lines == (
        "web stays down",
    )


def test_a_failing_resource_is_recovered() -> None:
    running = cluster()
    for operation in running.iter("lrm_rsc_op"):  # what was started with other parameters would restart anyway
        operation.set("op-digest", operation_digest({}, recurring=False))
    assert fail_resource(running, "db", "node2").lines == ("db restarts",)


def test_prediction_with_a_lease_says_which_resources_wait_for_fencing() -> None:
    started = "".join(map(history, ("ip", "web", "disk")))
    running = cib(f"{SITE}{DISK}\nprimitive device stonith:fence_x", HERE, started, history("device"))
    lines = lose_node(running, "n1", LeaseView("held", seconds=0.3)).lines
    told = {line.partition(" when its node is lost")[0] for line in lines if "when its node is lost" in line}
    assert told == {"site is unavailable for about 0.4 s", "disk waits for fencing by device"}
    for prospect in (lose_node(running, "n1"), fail_resource(running, "web", "n1")):
        assert not any("when its node is lost" in line for line in prospect.lines)
