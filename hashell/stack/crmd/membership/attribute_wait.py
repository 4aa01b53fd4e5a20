"""Nothing is decided while the attributes of a member are missing from the CIB. Pure.

The CIB of a node that was cut off may have counted more changes, and takes the place of the others at its join. It has
no attributes of them, until the attribute managers have written all anew; that takes seconds when their writer is being
restarted. Without its promotion score a primary would be demoted, and without `pingd` a service stopped.

A DC that had the better CIB knows what was lost. Any other goes by `#feature-set`, which each of our nodes has, and
which is written last. See docs/reference/daemons.md 3.9.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.coverage.nodes import is_member
from hashell.stack.crmd.membership.peers import JoinPhase, Peer
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE

#: Seconds from one look to the next, and after which the cluster goes on without them: a lost node may be waiting.
_AGAIN, _MOST = 0.1, 5.0
_PAIRS = "transient_attributes/instance_attributes/nvpair"
_LAST = f"{_PAIRS}[@name='{FEATURE_SET_ATTRIBUTE}']"


class UnwrittenAttributes:
    """States are `<node_state>` elements. Times are seconds of the monotonic clock."""

    def __init__(self) -> None:
        self._before: set[tuple[str, str]] = set()
        self._lost: set[tuple[str, str]] = set()  #: node ids, each with the name of an attribute
        self._since: float | None = None

    def to_be_replaced(self, states: Iterable[etree._Element], source: str) -> None:
        """These are about to give way to the CIB of that node, which knows its own attributes best."""
        self._before |= _named(state for state in states if state.get("uname") != source)

    def replaced(self, states: Iterable[etree._Element]) -> None:
        """This is what all have now."""
        self._since = None
        if self._before:
            self._lost |= self._before - _named(states)
            self._before = set()

    @property
    def deadline(self) -> float:
        """The time at which the current wait ends even if attributes are still missing."""
        return (self._since or 0.0) + _MOST

    def wait(self, cib: etree._Element, peers: Iterable[Peer], now: float) -> float:
        """Seconds after which to read the CIB again, 0 = a transition may be made from this one."""
        states = cib.findall("status/node_state")
        if self._lost:
            members = {state.get("id") for state in filter(is_member, states)}
            self._lost = {pair for pair in self._lost - _named(states) if pair[0] in members}
        if not self._lost and not _lacks_last(states, peers):
            self._since = None
            return 0.0
        self._since = now if self._since is None else self._since
        if now < self._since + _MOST:
            return _AGAIN
        self._lost.clear()
        return 0.0


def _named(states: Iterable[etree._Element]) -> set[tuple[str, str]]:
    return {(state.get("id", ""), pair.get("name", "")) for state in states for pair in state.iterfind(_PAIRS)}


def _lacks_last(states: list[etree._Element], peers: Iterable[Peer]) -> bool:
    """Whether one of ours has it not, though others have. One without a history is only to be probed yet."""
    joined = {str(peer.node_id) for peer in peers if peer.phase is JoinPhase.CONFIRMED and peer.takes_orders}
    bare = [state for state in states if state.find(_LAST) is None]
    known = (state for state in bare if state.find("lrm/lrm_resources/lrm_resource") is not None)
    return len(bare) < len(states) and any(state.get("id") in joined for state in known)
