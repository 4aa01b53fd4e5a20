"""The health checks of a node that starts without its peer."""

from __future__ import annotations

import pytest

from hashell.authoring.cluster_agents import ClusterAgents
from hashell.client.diagnostics import failed
from hashell.health.results import State
from hashell.health.start_alone import check_stale_start, check_start_alone
from hashell.lightclass import replace
from hashell.model.quorum.survivor_record import SurvivorRecord, SurvivorState
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText
from hashell.status.membership.absent_nodes import Membership
from tests.health.conftest import Settle
from tests.stack.stonithd.bus import metadata

BMC = "primitive bmc stonith:fence_bmc\n"
SUPPLIES = "primitive left stonith:fence_pdu\nprimitive right stonith:fence_pdu\nfencing_topology left,right\n"


def read_metadata(_agents: ClusterAgents, _standard: str, _provider: str, agent: str, *, fresh: bool):
    if agent == "fence_absent":
        raise failed("the agent is not installed", "install it")
    return metadata("off") if agent == "fence_blind" else metadata(is_power=agent != "fence_sbd")


@pytest.mark.parametrize(
    ("devices", "blind_nodes"),
    [
        (BMC, []),
        (f"{BMC}primitive disk stonith:fence_sbd\nfencing_topology bmc disk\n", []),
        (SUPPLIES, []),
        (f"{SUPPLIES}location no-route right -inf: node2\n", ["node2"]),
        ("primitive disk stonith:fence_sbd\n", ["node1", "node2"]),
        ("primitive bmc stonith:fence_blind\n", ["node1", "node2"]),
        ("primitive bmc stonith:fence_absent\n", ["node1", "node2"]),
    ],
)
def test_any_node_needs_a_level_that_reports_the_power(
    settle: Settle, monkeypatch: pytest.MonkeyPatch, devices: str, blind_nodes: list[str]
) -> None:
    context = settle(fencing=f"{devices}property stonith-enabled=true start-alone=any-node\n")
    monkeypatch.setattr(ClusterAgents, "metadata", read_metadata)
    membership = Membership((), False, ("node1", SurvivorState(1, 2, SurvivorRecord(), 0.0)))
    nodes = tuple(node for node in context.board.nodes if node.name != "node3")
    context.is_live, context.board = True, replace(context.board, membership=membership, nodes=nodes)
    found = [(check.state, check.node) for check in check_start_alone(context)]
    assert found == ([(State.NOTE, node) for node in blind_nodes] or [(State.OK, "")])


def find_stale_starts(settle, resources, nodes, voters, quorum):
    context = settle(resources)
    roles = [""] * nodes + ["only_ring: yes"] * voters
    nodelist = "".join(f"node {{\nname: node{number}\n{role}\n}}\n" for number, role in enumerate(roles, 1))
    context.is_live, context.conf = True, CorosyncText(f"nodelist {{\n{nodelist}}}\nquorum {{\n{quorum}\n}}\n")
    return [(check.state, check.resource) for check in check_stale_start(context)]


@pytest.mark.parametrize(
    ("nodes", "voters", "quorum", "is_at_risk"),
    [
        (2, 0, "two_node: 1", False),
        (2, 0, "two_node: 1\nwait_for_all: 0", True),
        (2, 1, "", False),
        (2, 3, "", True),
        (2, 3, "wait_for_all: 1", False),
        (2, 0, "device {\nmodel: net\nvotes: 1\n}", True),
        (3, 0, "device {\nmodel: net\n}", True),
        (1, 2, "", False),
        (3, 0, "", False),
        (3, 1, "", False),
        (4, 1, "", False),
    ],
)
def test_stale_start_is_noted_if_two_quorums_may_share_no_cib(settle, nodes, voters, quorum, is_at_risk):
    database = "primitive db ocf:pacemaker:Stateful\nclone db-clone db meta promotable=true\n"
    assert find_stale_starts(settle, database, nodes, voters, quorum) == [(State.NOTE, "db")] * is_at_risk


def test_drbd_and_plain_resources_get_no_stale_start_note(settle):
    resources = "primitive web Dummy\nprimitive disk ocf:linbit:drbd\nclone disk-clone disk meta promotable=true\n"
    assert find_stale_starts(settle, resources, 2, 3, "") == []
