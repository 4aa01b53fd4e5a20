"""Recognition of fencing results that arrive after the target rejoined (docs/reference/daemons.md 5.4). Pure.

The fencers know from their message order whether the node returned after the request. Only a controller knows whether
it may have received resources since, because that requires a join.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.values.scalars import integer_of
from hashell.stack.crmd.membership.peers import Peer
from hashell.stack.crmd.membership.remote_nodes import RemoteNode
from hashell.stack.wire.stonithd.messages import ASKED_SINCE, BACK_SINCE, CAME_SINCE

# Seconds by which the fencer may see the request later than the controller sees the node.
_SKEW = 2.0
# Maximum rounding error of the fencer's timestamp, in seconds.
_ROUNDED = 1.0


class FencingTiming(NamedTuple):
    """Optional details in a fencing notification about whether the target joined before or after the request."""

    came_since: bool = False  # this node is the target and joined after the request
    back_since: float | None = None  # another node is the target and may have been back since this time
    asked_since: bool = False  # this node is the target and joined before the request

    @classmethod
    def of(cls, told: etree._Element, fencers: int) -> FencingTiming:
        """Read the timing details of a fencing notification.

        `fencers` counts this controller's fencer connections. A restarted fencer does not know when the node joined.
        """
        since = integer_of(told, BACK_SINCE) if BACK_SINCE in told.attrib else None
        return cls(CAME_SINCE in told.attrib and fencers <= 1, since, ASKED_SINCE in told.attrib)

    def is_outdated(self, node: Peer | RemoteNode | None, began: float) -> bool:
        """Return whether a fencing result is stale because its target may have rejoined since the request.

        The node may then have received resources. `began` is this controller's start time. The fencer always reports
        that a remote node may be back, even one that failed right after connecting.
        """
        if self.back_since is None:
            return False
        margin = _ROUNDED if isinstance(node, RemoteNode) else -_SKEW
        return max(began, node.came if node else 0.0) >= self.back_since + margin
