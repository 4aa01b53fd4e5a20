"""A client obtains the CIB digests of all members, taken after the same change."""

from __future__ import annotations

from hashell.model.cib.document import CallOption, Rc
from hashell.stack.wire.cib.messages import ALL_DIGESTS
from tests.stack.cib.network import Network, Node
from tests.stack.cib.peer_versions import configured


def start_survey(node: Node) -> None:
    node.ask(node.client("crmd"), "ping", cib_section=ALL_DIGESTS)


def read_digests(node: Node) -> dict[str, str]:
    """Return the digests in the only survey result that the node's clients have received, or {} for no result."""
    results = [found for _, _, reply, _ in node.replies for found in reply.iter("digests")]
    assert len(results) <= 1
    return {copy.get("node"): copy.get("digest") for result in results for copy in result}


def test_differing_copies_give_differing_digests() -> None:
    net = Network("n1", "n2", "n3", documents={"n2": configured(), "n3": configured()})
    start_survey(net["n3"])
    net.settle()
    digests = read_digests(net["n3"])
    assert digests["n1"] != digests["n2"] == digests["n3"] == net["n3"].core.digest()


def test_equal_copies_give_equal_digests_while_updates_continue() -> None:
    net = Network("n1", "n2", "n3")
    writer = net["n2"].client("attrd")
    start_survey(net["n1"])
    for number in range(5):
        state = f'<node_state id="{number}"/>'
        net["n2"].ask(writer, "cib_modify", state, int(CallOption.CAN_CREATE), cib_section="status")
        net.step()
    net.settle()
    digests = read_digests(net["n1"])
    assert len(digests) == 3 and len(set(digests.values())) == 1


def test_a_stalled_member_is_left_out_after_the_timeout() -> None:
    net = Network("n1", "n2", "n3")
    del net.nodes["n3"]
    start_survey(net["n1"])
    net.settle()
    assert not read_digests(net["n1"])
    net.wait(5.0)
    assert list(read_digests(net["n1"])) == ["n1", "n2"]


def test_a_member_that_leaves_is_not_awaited() -> None:
    net = Network("n1", "n2", "n3")
    del net.nodes["n3"]
    start_survey(net["n1"])
    net.settle()
    net.members()
    assert list(read_digests(net["n1"])) == ["n1", "n2"]


def test_an_unprivileged_client_may_not_start_a_survey() -> None:
    node = Network("n1")["n1"]
    assert node.call(node.client(user="alice", privileged=False), "ping", cib_section=ALL_DIGESTS)[0] == Rc.EACCES
