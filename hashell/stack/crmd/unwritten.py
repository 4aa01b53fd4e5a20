"""Nothing is decided while the attributes of a node that runs something are missing from the CIB. Pure.

The CIB of a node that was cut off may have counted more changes, and takes the place of the others at its join. It has
no attributes of them, until the attribute managers have written all anew; that takes seconds when their writer is being
restarted. Without its promotion score a primary would be demoted, and without `pingd` a service stopped. Each of our
nodes has `#feature-set`, which is written last. See docs/reference/daemons.md 3.9.
"""

from __future__ import annotations

from collections.abc import Iterable

from lxml import etree

from hashell.model.coverage.takeover import begun
from hashell.stack.crmd.peers import JoinPhase, Peer
from hashell.stack.wire.attrd.messages import FEATURE_SET_ATTRIBUTE

#: Seconds from one look to the next, and after which the cluster goes on without them: a lost node may be waiting.
_AGAIN, _MOST = 0.1, 5.0
_WRITTEN = f"transient_attributes/instance_attributes/nvpair[@name='{FEATURE_SET_ATTRIBUTE}']"


class UnwrittenAttributes:
    """Times are seconds of the clock that nobody sets."""

    def __init__(self) -> None:
        self._since: float | None = None

    def wait(self, cib: etree._Element, peers: Iterable[Peer], now: float) -> float:
        """Seconds after which to read the CIB again, 0 = a transition may be made from this one."""
        joined = {str(peer.node_id) for peer in peers if peer.phase is JoinPhase.CONFIRMED and peer.takes_orders}
        states = [state for state in cib.iterfind("status/node_state") if state.get("id") in joined]
        bare = [state for state in states if state.find(_WRITTEN) is None]
        if len(bare) == len(states) or not any(map(begun, bare)):
            self._since = None
            return 0.0
        self._since = now if self._since is None else self._since
        return _AGAIN if now < self._since + _MOST else 0.0
