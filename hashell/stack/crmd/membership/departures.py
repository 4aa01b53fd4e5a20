"""Decides whether a node that has left is safely down.

Only a completed shutdown or a fencing makes a node down. A shutdown request does not, because the node can be cut off
before it has stopped its resources. Missing history means that their state is unknown. See rule R8 in
docs/internals/controller.md.
"""

from __future__ import annotations

from lxml import etree

from hashell.model.operation.possibly_active import list_possibly_active
from hashell.stack.crmd.membership.peers import Peer


def is_proven_down(peer: Peer, state: etree._Element) -> bool:
    """Return whether a departed node's `<node_state>`, and the way it left, prove its shutdown or fencing.

    `expected="down"` alone proves nothing, because Pacemaker writes it for a node that has only requested shutdown.
    """
    has_exited_on_request = peer.has_exited and peer.leaving
    is_recorded = state.get("expected") == "down"
    if list_possibly_active(state):
        return is_recorded and has_exited_on_request  # the scheduler still fences it, unless these are unmanaged
    if is_recorded:
        was_seen_leaving = peer.has_exited or state.get("join") == "down"
        return was_seen_leaving or _has_complete_history(state)
    return has_exited_on_request and _has_complete_history(state)


def derive_expected(peer: Peer, state: etree._Element) -> str:
    """Return the expected state of an absent node, given its `<node_state>` in the CIB that the nodes have joined."""
    if peer.expected == "down" and state.get("expected") == "member":
        # The node may have returned to another partition since this controller saw it go down.
        is_empty = state.find("lrm") is not None and not list_possibly_active(state)
        return "down" if is_empty else "member"
    is_undecided = peer.expected == "member" or (peer.expected == "pending" and peer.leaving)
    return "down" if is_undecided and is_proven_down(peer, state) else peer.expected


def _has_complete_history(state: etree._Element) -> bool:
    """Return whether a `<node_state>` has the history that the node reported when it joined.

    The CIB of a node that has not joined yet has only the results that arrived since its CIB manager started.
    """
    return state.get("join") == "member" and state.find("lrm") is not None
