"""The states of nodes in the CIB, which the DC keeps (docs/reference/daemons.md 3.5)."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.document import CallOption
from hashell.model.xmltext import literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.transition.engine import TransitionEngine


class NodeStates:
    """Writes what the DC knows of the nodes."""

    def __init__(self, context: Context, te: TransitionEngine) -> None:
        self.ctx = context
        self.te = te

    def write_all(self) -> None:
        """After a join: node list, all node states and quorum (section 3.5)."""
        self.ctx.peers.recall()
        self.ctx.cib("cib_modify", "nodes", nodes_element(self.ctx.peers.all()), CallOption.CAN_CREATE)
        states, glimpsed = self.of_all("do_state_transition")
        for state in states:
            peer = self.ctx.peers.get(state.get("uname", ""))
            if peer is not None and peer.active and peer.expected == "down" and not self.te.expects_down(peer):
                state.set("expected", "member")  # it wants to stop, and runs its resources until it is told to go
        self.ctx.cib("cib_modify", "status", states, CallOption.CAN_CREATE)
        for state in glimpsed:
            self._correct(state)
        self.write_quorum()

    def _correct(self, state: etree._Element) -> None:
        """Change a state that a DC has written. One made by an attribute manager says that nobody saw the node."""
        self.ctx.cib("cib_modify", f"/cib/status/node_state[@id='{state.get('id')}'][@in_ccm]", state, CallOption.XPATH)

    def of_all(self, origin: str) -> tuple[etree._Element, list[etree._Element]]:
        """A `<status>` with the state of every known node, and the states of those only glimpsed, one by one.

        The latter may change what the CIB has, never make a state where it has none: one without `expected` means a
        node that is down for sure (docs/reference/scheduler-model.md 10.2), and these may be running anything.
        """
        status, glimpsed = etree.Element("status"), []
        for peer in self.ctx.peers.all():
            state = node_state(peer, origin, "cluster", "peer", "join", "expected")
            if peer.glimpsed:
                glimpsed.append(state)
            else:
                status.append(state)
        return status, glimpsed

    def write_quorum(self) -> None:
        root = etree.Element("cib")
        root.set("have-quorum", "1" if self.ctx.have_quorum else "0")
        root.set("dc-uuid", str(self.ctx.node_id))
        self.ctx.cib("cib_modify", "cib", root)

    def write_arrival(self, peer: Peer) -> None:
        """A controller appeared in the group."""
        self.ctx.cib("cib_modify", "status", node_state(peer, "peer_update_callback", "peer"), CallOption.CAN_CREATE)

    def write_loss(self, peer: Peer) -> None:
        """The state of a node of which a part is gone: its controller, its membership, or both."""
        known = ("expected",) if peer.expected in ("down", "member") else ()
        fields = ("cluster", "peer", "join", *known)
        state = node_state(peer, "peer_update_callback", *fields)
        if peer.glimpsed:
            self._correct(state)
        else:
            self.ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE)

    def purge_attributes(self, peer: Peer) -> None:
        """The transient attributes of a node end with it (section 3.5).

        Whoever hears of the loss only after a pause must not take those of a node that is back: nobody would write them
        again.
        """
        path = f"//node_state[@uname={literal(peer.name)}]/transient_attributes"
        late = bool(self.ctx.held)

        def purge() -> None:
            if not (late and (peer.member or peer.online)):
                self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)

        self.ctx.once_heard(purge)


def node_state(peer: Peer, origin: str, *fields: str) -> etree._Element:
    """A `<node_state>` with the wanted ones of `cluster` (in_ccm), `peer` (crmd), `join`, `expected`.

    What is expected of a node that this controller never met stays as the CIB has it: it may have to be fenced.
    """
    element = etree.Element("node_state", id=str(peer.node_id), uname=peer.name)
    if "cluster" in fields:
        element.set("in_ccm", str(peer.when_member if peer.member else 0))
    if "peer" in fields:
        element.set("crmd", str(peer.when_online if peer.online else 0))
    if "join" in fields:
        element.set("join", "member" if peer.phase > JoinPhase.NONE else "down")
    if "expected" in fields and peer.expected:
        element.set("expected", peer.expected)
    element.set("crm-debug-origin", origin)
    return element


def nodes_element(peers: Sequence[Peer]) -> etree._Element:
    """A `<nodes>` section with one entry a node."""
    nodes = etree.Element("nodes")
    for peer in peers:
        etree.SubElement(nodes, "node", id=str(peer.node_id), uname=peer.name)
    return nodes
