"""The roles that a node has according to a CIB."""

import pytest

from hashell.status.local_roles import read_local_roles
from tests.status.clusters import cluster

NOW = 1_700_000_100


def last_operation(cib, node):
    return cib.find(f"status/node_state[@uname='{node}']//lrm_rsc_op[@id='disk_last_0']")


def test_roles_are_read_for_primitives_groups_and_clones():
    first, second = (read_local_roles(cluster(), node, NOW).roles for node in ("node1", "node2"))
    assert first["disk"] == first["disk-clone"] == {"active", "promoted"}
    assert second["disk"] == second["disk-clone"] == {"active", "unpromoted"}
    assert (first["web"], second["web"]) == ({"active"}, set())


def test_a_group_needs_all_its_members():
    roles = read_local_roles(cluster(www_failed=True), "node1", NOW).roles
    assert roles["ip"] and not roles["www"] and not roles["web"]


@pytest.mark.parametrize("action", ["start", "promote", "demote", "stop"])
def test_a_pending_operation_withdraws_the_role(action):
    cib = cluster()
    pending = {"op-status": "-1", "rc-code": "193", "call-id": "-1", "transition-magic": "-1:193;12:1:0:u"}
    last_operation(cib, "node1").attrib.update(pending | {"operation": action, "operation_key": f"disk_{action}_0"})
    assert read_local_roles(cib, "node1", NOW).roles["disk"] == ({"active"} if action == "promote" else set())


def test_surplus_promoted_instances_are_all_refused():
    cib = cluster()
    last_operation(cib, "node2").attrib.update({"operation": "promote", "operation_key": "disk_promote_0"})
    assert [read_local_roles(cib, node, NOW).roles["disk"] for node in ("node1", "node2")] == [{"active"}] * 2


def test_each_promotion_has_its_own_key():
    cib = cluster()
    before = read_local_roles(cib, "node1", NOW).promotions
    last_operation(cib, "node1").set("transition-key", "12:2:0:u")
    after = read_local_roles(cib, "node1", NOW).promotions
    assert all(before[name] != after[name] for name in ("disk", "disk-clone"))


@pytest.mark.parametrize(("expected", "unfenced"), [("down", ()), ("member", ("node3",))])
def test_an_absent_node_is_unfenced_until_it_is_expected_down(expected, unfenced):
    cib = cluster(lost=3)
    cib.find("status/node_state[@uname='node3']").set("expected", expected)
    local = read_local_roles(cib, "node1", NOW)
    assert (local.peers, local.unfenced) == (("node2",), unfenced)


def test_a_node_that_pacemaker_expects_down_is_unfenced_while_it_has_active_resources():
    cib = cluster()
    cib.find(".//nvpair[@name='stonith-enabled']").set("value", "true")
    state = cib.find("status/node_state[@uname='node2']")
    state.attrib.update({"in_ccm": "0", "crmd": "0", "join": "down", "expected": "down"})
    assert read_local_roles(cib, "node1", NOW).unfenced == ("node2",)
