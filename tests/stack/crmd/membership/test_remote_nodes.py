"""What a controller knows of the remote nodes."""

from __future__ import annotations

from lxml import etree

from hashell.stack.crmd.membership.remote_nodes import RemoteNodes

CIB = """<cib><configuration><resources><group id="g">
<primitive id="r1" class="ocf" provider="pacemaker" type="remote"/><primitive id="d" type="remote" provider="other"/>
</group><primitive id="vm"><meta_attributes id="a"><nvpair id="b" name="remote-node" value="guest"/></meta_attributes>
</primitive></resources></configuration><status><node_state id="1" uname="n1"/>
<node_state remote_node="true" id="B-0" uname="B-0"/></status></cib>"""


def names(nodes: RemoteNodes) -> set[str]:
    return {str(node.get("id")) for node in nodes.element()}


def test_remote_nodes_are_read_from_the_cib() -> None:
    nodes = RemoteNodes()
    nodes.heard("gone", 1.0, here=True, host="n1")
    nodes.heard("r1", 1.0, here=True, host="n1")
    nodes.read(etree.fromstring(CIB))
    assert names(nodes) == {"r1", "guest", "B-0"}
    assert nodes.get("R1").host == "n1"


def test_remote_node_state_change_is_reported_once() -> None:
    nodes = RemoteNodes()
    told = {"id": "r1", "in_ccm": "true", "connection_host": "n1"}
    assert nodes.told(told, 1.0)
    assert not nodes.told({**told, "connection_host": "n2"}, 2.0), "it has moved, not come"
    assert (nodes.get("r1").host, nodes.get("r1").connected_at) == ("n2", 1.0)
    assert not nodes.told({"id": "r1", "in_ccm": "false"}, 3.0)
    assert not nodes.told({"in_ccm": "true"}, 3.0)
    assert nodes.told({**told, "in_ccm": "1798067728"}, 4.0), "newer nodes tell a time"


def test_joining_node_learns_the_remote_nodes_and_a_lost_host_is_remembered() -> None:
    nodes, joiner = RemoteNodes(), RemoteNodes()
    nodes.heard("r1", 1.0, here=True, host="n1")
    nodes.host_lost("N1", 5.0)
    joiner.learn(nodes.element(), 6.0)
    assert (joiner.get("r1").here, joiner.get("r1").host) == (True, "n1")
    nodes.learn(nodes.element(), 6.0)  # the DC joins, too
    assert nodes.get("r1").orphaned == 5.0
    nodes.heard("r1", 7.0, here=True, host="n2")
    assert nodes.get("r1").orphaned is None
