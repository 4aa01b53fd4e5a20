"""News of a fencing that may be about a former life of the node (docs/reference/daemons.md 5.4). Pure.

The fencers know whether anything has come since the request, by the order of their group. Whether that has had services
only a controller knows: they go to nodes whose controller has joined.
"""

from __future__ import annotations

from typing import NamedTuple

from lxml import etree

from hashell.model.values import integer_of
from hashell.stack.crmd.membership.peers import Peer
from hashell.stack.crmd.membership.remote_nodes import RemoteNode
from hashell.stack.wire.stonithd.messages import ASKED_SINCE, BACK_SINCE, CAME_SINCE

#: Seconds by which the fencer may have read the request later than we read of the node.
_SKEW = 2.0
#: Seconds that the fencer may have cut off its time.
_ROUNDED = 1.0


class FencingTiming(NamedTuple):
    """What our fencer adds to a notification; nothing, mostly."""

    came_since: bool = False  #: it is about us, who came after the request
    back_since: float | None = None  #: it is about another node, which may have been back since this time
    asked_since: bool = False  #: it is about us, who were here before the request

    @classmethod
    def of(cls, told: etree._Element, fencers: int) -> FencingTiming:
        """fencers: how many we have known. One that is younger than we are does not know since when we are here."""
        since = integer_of(told, BACK_SINCE) if BACK_SINCE in told.attrib else None
        return cls(CAME_SINCE in told.attrib and fencers <= 1, since, ASKED_SINCE in told.attrib)

    def is_outdated(self, node: Peer | RemoteNode | None, began: float) -> bool:
        """Whether the node may have been given services since. began: when this controller began to see that.

        Of a remote node the fencer always says that it may be back, also when it fails right after it was connected.
        """
        if self.back_since is None:
            return False
        margin = _ROUNDED if isinstance(node, RemoteNode) else -_SKEW
        return max(began, node.came if node else 0.0) >= self.back_since + margin
