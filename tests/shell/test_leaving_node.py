"""`node delete --all` deletes objects that concern only the node, and reports other references to it."""

from __future__ import annotations

from tests.support.hashellcommand import Hashell

CONFIGURATION = """
primitive web Dummy op monitor interval=10s
primitive power-node1 stonith:fence_embedded params pcmk_host_list=node1 op monitor interval=60s
primitive power-node2 stonith:fence_embedded params pcmk_host_map="node2:7" op monitor interval=60s
primitive power-all stonith:fence_embedded params pcmk_host_list="node1 node2" op monitor interval=60s
location power-elsewhere power-node2 -inf: node2
location likes web 100: node2
location likes-by-rule web rule 100: #uname eq node2
location not-there web rule -inf: #uname ne node2
location by-day web rule 50: #uname eq node2 and date spec hours=9-17
location other web 100: node1
fencing_topology node1: power-node1 node2: power-node2,power-all
"""


def test_objects_that_concern_only_the_node_are_deleted(hashell: Hashell) -> None:
    hashell("-F", "configure", "load", "update", "-", stdin=CONFIGURATION)
    told = hashell("-F", "node", "delete", "node2", "--all")
    assert told.code == 0, told.err
    assert "and with it power-node2 power-elsewhere likes likes-by-rule" in told.out
    rest = hashell("configure", "show").out
    for gone in ("node 2", "power-node2", "power-elsewhere", "likes"):
        assert gone not in rest, rest
    assert "fencing_topology" in rest and "node2:" not in rest
    for left in ("power-all", "not-there", "by-day"):
        assert left in rest and f"{left} still refers to node2" in told.err
        assert f"hashell configure edit {left})" in told.err
    assert "other" in rest and "other still" not in told.err


def test_without_all_references_are_only_reported(hashell: Hashell) -> None:
    hashell("-F", "configure", "load", "update", "-", stdin=CONFIGURATION)
    told = hashell("-F", "node", "delete", "node2")
    assert "power-node2 still refers to node2" in told.err and "power-node2" in hashell("configure", "show").out
    assert hashell("node", "delete", "node1", "--every").code != 0
