"""The `<node_state>` entries that the DC maintains in the CIB (docs/protocols/daemons.md 3.5)."""

from __future__ import annotations

from collections.abc import Sequence

from lxml import etree

from hashell.model.cib.document import CallOption
from hashell.model.text.xml_format import xpath_literal
from hashell.stack.crmd.context import Context
from hashell.stack.crmd.membership.departures import is_proven_down
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.crmd.state_tables import State
from hashell.stack.crmd.transition.engine import TransitionEngine


class NodeStates:
    """Writes the DC's view of nodes and quorum to the CIB."""

    def __init__(self, context: Context, te: TransitionEngine) -> None:
        self.ctx = context
        self.te = te

    def write_all(self) -> None:
        """Write the node list, all node states and quorum to the CIB after the nodes have joined the DC.

        See docs/protocols/daemons.md 3.5.
        """
        self.ctx.peers.restore_listed_nodes()
        self.ctx.cib("cib_modify", "nodes", nodes_element(self.ctx.peers.all()), CallOption.CAN_CREATE)
        states, glimpsed = self.build_all_states("do_state_transition")
        for state in states:
            peer = self.ctx.peers.get(state.get("uname", ""))
            if peer is not None and peer.active and peer.expected == "down" and not self.te.expects_down(peer):
                state.set("expected", "member")  # it has outlived a fencing, and may run resources again
        self.ctx.cib("cib_modify", "status", states, CallOption.CAN_CREATE)
        for state in glimpsed:
            self._update_existing(state)
        self.write_quorum()

    def _update_existing(self, state: etree._Element) -> None:
        """Update a node's `<node_state>` in the CIB, but only if that entry already has an `in_ccm` attribute.

        An entry without `in_ccm` was created by an attribute manager. The missing attribute shows that no DC has seen
        the node yet.
        """
        self.ctx.cib("cib_modify", f"/cib/status/node_state[@id='{state.get('id')}'][@in_ccm]", state, CallOption.XPATH)

    def build_all_states(self, origin: str) -> tuple[etree._Element, list[etree._Element]]:
        """Build the `<node_state>` entries of all known nodes.

        Return a `<status>` element with the ordinary entries, and a separate list of entries for absent nodes whose
        controller was never seen. The caller may use that list only to update existing CIB entries. A newly created
        entry would lack the `expected` attribute, so the scheduler would consider the node safely down although it may
        be running resources (docs/protocols/scheduler-model.md 10.2).
        """
        status, glimpsed = etree.Element("status"), []
        for peer in self.ctx.peers.all():
            state = node_state(peer, origin, "cluster", "peer", "join", "expected")
            if peer.is_state_unknown:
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
        """Record in the CIB that a peer's controller is online."""
        self.ctx.cib("cib_modify", "status", node_state(peer, "peer_update_callback", "peer"), CallOption.CAN_CREATE)

    def write_loss(self, peer: Peer) -> None:
        """Record in the CIB that a node lost its controller, its membership or both.

        A node may exit on the order of the previous DC. Its `join` and `expected` attributes are then the evidence of a
        completed shutdown, so they stay until the end of the join round that reads them.
        """
        is_in_join_round = self.ctx.state in (State.ELEC, State.INT, State.FIN)
        is_undecided = is_in_join_round and (peer.leaving or peer.has_exited) and peer.expected != "down"
        fields = ["cluster", "peer"]
        if not is_undecided:
            fields += ["join", "expected"] if peer.expected in ("down", "member") else ["join"]
        if peer.leaving and peer.expected == "down":
            _update_with_history(self.ctx, node_state(peer, "peer_update_callback", *fields))
            fields.remove("expected")
        state = node_state(peer, "peer_update_callback", *fields)
        if peer.is_state_unknown:
            self._update_existing(state)
        else:
            self.ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE)

    def verify_shutdown(self, peer: Peer) -> None:
        """Check in the CIB whether a node whose controller has just exited has completed its shutdown.

        Pacemaker does not record its own exit, and the DC that ordered it may exit before it does.
        """
        left = peer.left

        def judge(rc: int, state: etree._Element | None) -> None:
            is_same_absence = peer.left == left and not peer.online
            if not rc and state is not None and is_same_absence and is_proven_down(peer, state):
                peer.expected = "down"

        self.ctx.cib("cib_query", f"/cib/status/node_state[@id='{peer.node_id}']", None, CallOption.XPATH, judge)

    def purge_attributes(self, peer: Peer, *, only: str = "") -> None:
        """Delete a departed node's transient attributes from the CIB, or just the one named by `only`.

        After a stall of this controller, the news of the departure may be outdated. If the node is back by then, its
        attributes are kept, because no daemon would write them again. See docs/protocols/daemons.md 3.5.
        """
        path = f"//node_state[@uname={xpath_literal(peer.name)}]/transient_attributes"
        if only:
            path += f"/*/nvpair[@name={xpath_literal(only)}]"
        late = bool(self.ctx.membership_check)

        def purge() -> None:
            if not (late and (peer.member or peer.online)):
                self.ctx.cib("cib_delete", path, None, CallOption.XPATH | CallOption.MULTIPLE)

        self.ctx.run_when_confirmed(purge)


def write_own_shutdown(ctx: Context, origin: str, *, leaves_resources: bool) -> None:
    """Record in the CIB that this node exits on the DC's order.

    The next DC may have seen neither the order nor this node. Without `in_ccm`, it would fence the node as unseen. The
    value 1 means that the controller has left a node that is still a member.

    If unmanaged resources keep running, only a CIB with this node's history gets the record.
    """
    state = etree.Element("node_state", id=str(ctx.node_id), uname=ctx.name, in_ccm="1", expected="down")
    state.set("crm-debug-origin", origin)
    if leaves_resources:
        _update_with_history(ctx, state)
    else:
        ctx.cib("cib_modify", "status", state, CallOption.CAN_CREATE | CallOption.DISCARD_REPLY)


def _update_with_history(ctx: Context, state: etree._Element) -> None:
    """Update a `<node_state>` only in the CIBs that have the node's history.

    A peer that is starting has none yet. It would take a completed shutdown to mean that nothing runs on the node,
    and start its unmanaged resources a second time once they are managed again.
    """
    path = f"/cib/status/node_state[@id='{state.get('id')}'][@join][lrm]"
    ctx.cib("cib_modify", path, state, CallOption.XPATH | CallOption.DISCARD_REPLY)


def node_state(peer: Peer, origin: str, *fields: str) -> etree._Element:
    """Build the `<node_state>` element for a cluster node.

    `fields` selects the attributes to set: "cluster" sets `in_ccm`, "peer" sets `crmd`, and "join" and "expected" set
    the attributes with those names. `expected` is omitted for a node that this controller has never seen. The value in
    the CIB must stay, because that node may need fencing.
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
    """Build a `<nodes>` section with one entry per node."""
    nodes = etree.Element("nodes")
    for peer in peers:
        etree.SubElement(nodes, "node", id=str(peer.node_id), uname=peer.name)
    return nodes
