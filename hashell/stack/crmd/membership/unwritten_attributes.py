"""Delays the scheduler while a member's node attributes are missing from the CIB. No I/O.

When an isolated node rejoins, its CIB may have the highest version and replace the cluster's. That CIB lacks the other
nodes' attributes until they are written again. This can take seconds if the attribute manager that writes them is
restarting. Meanwhile a missing promotion score would demote a promoted instance, and a missing `pingd` would stop a
service.

A DC that had the complete CIB knows which attributes were lost, and waits for those. Any other DC waits for the
attribute `#feature-set`, which every hashell node has and which is written last. See docs/protocols/daemons.md 3.9.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable

from lxml import etree

from hashell.model.fencing_lease_policy.unclean_nodes import is_member
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE

# Polling interval and maximum wait in seconds. The wait is limited because it may delay a failover.
_AGAIN, _MOST = 0.1, 5.0
_PAIRS = "transient_attributes/instance_attributes/nvpair"
_LAST = f"{_PAIRS}[@name='{FEATURE_SET_ATTRIBUTE}']"


class UnwrittenAttributes:
    """Tracks node attributes that were lost when the CIB was replaced, so that scheduling can wait for them.

    Methods take `<node_state>` elements and monotonic times.
    """

    def __init__(self) -> None:
        self._before: set[tuple[str, str]] = set()
        self._lost: set[tuple[str, str]] = set()  #: node ids, each with the name of an attribute
        self._since: float | None = None

    def to_be_replaced(self, states: Iterable[etree._Element], source: str) -> None:
        """Record which node attributes the local CIB has before the CIB of the peer `source` replaces it.

        A later comparison reveals the attributes that the replacement dropped. The attributes of `source` itself are
        ignored.
        """
        self._before |= _collect_attribute_keys(state for state in states if state.get("uname") != source)

    def replaced(self, states: Collection[etree._Element]) -> None:
        """Record which node attributes disappeared when a peer's CIB replaced the local one."""
        self._since = None
        if self._before:
            self._lost |= self._before - _collect_attribute_keys(states)
            self._before = set()

    @property
    def deadline(self) -> float:
        """The monotonic time at which the DC stops waiting for missing node attributes and runs the scheduler."""
        return (self._since or 0.0) + _MOST

    def wait(self, cib: etree._Element, peers: Iterable[Peer], now: float) -> float:
        """Return the seconds to delay the scheduler because node attributes are missing from the CIB, or 0.

        Attributes can be missing briefly after partitions merge. The caller rereads the CIB after the delay and asks
        again. The total wait is limited.
        """
        states = cib.findall("status/node_state")
        if self._lost:
            members = {state.get("id") for state in filter(is_member, states)}
            self._lost = {pair for pair in self._lost - _collect_attribute_keys(states) if pair[0] in members}
        if not self._lost and not _lacks_feature_set(states, peers):
            self._since = None
            return 0.0
        self._since = now if self._since is None else self._since
        if now < self._since + _MOST:
            return _AGAIN
        self._lost.clear()
        return 0.0


def _collect_attribute_keys(states: Iterable[etree._Element]) -> set[tuple[str, str]]:
    return {(state.get("id", ""), pair.get("name", "")) for state in states for pair in state.iterfind(_PAIRS)}


def _lacks_feature_set(states: list[etree._Element], peers: Iterable[Peer]) -> bool:
    """Return whether the transient attributes of a joined hashell node are not yet in the CIB.

    The sign is a missing `#feature-set` attribute, which every hashell node sets when it joins. A node without resource
    history counts too, because the transition that probes it can also start resources on it.
    """
    joined = {str(peer.node_id) for peer in peers if peer.phase is JoinPhase.CONFIRMED and peer.takes_orders}
    return any(state.get("id") in joined and state.find(_LAST) is None for state in states)
