"""Recognizes fencing results that arrive after the target node has rejoined. No I/O.

Such a result is stale if the node may be running resources again. The fencer knows only whether the node is back in the
membership. A node gets resources only after it also joins the DC, so the check belongs in the controller. See
docs/reference/daemons.md 5.4.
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
    """Whether a fenced node joined the cluster before or after its fencing was requested, as far as known.

    The controller uses this to recognize a late fencing result for a node that has already rejoined.
    """

    came_since: bool = False  # this node is the target and joined after the request
    back_since: float | None = None  # another node is the target and may have been back since this time
    asked_since: bool = False  # this node is the target and joined before the request

    @classmethod
    def of(cls, told: etree._Element, fencers: int) -> FencingTiming:
        """Read from the fencing notification `told` whether the target joined before or after the request.

        `fencers` counts this controller's connections to the fencer so far. More than one suggests that the fencer
        restarted and forgot when this node joined. The notification's "joined after the request" flag is then ignored.
        """
        since = integer_of(told, BACK_SINCE) if BACK_SINCE in told.attrib else None
        return cls(CAME_SINCE in told.attrib and fencers <= 1, since, ASKED_SINCE in told.attrib)

    def is_outdated(self, node: Peer | RemoteNode | None, began: float) -> bool:
        """Return whether a fencing result is stale because its target may have rejoined since the request.

        A node that has rejoined may be running resources again. This controller's start time, `began`, counts as a
        possible rejoin, because earlier joins were not observed.

        A remote node counts as rejoined only if it connected a safe margin after the request. Otherwise a node fenced
        for failing right after it connected would seem to have returned.
        """
        if self.back_since is None:
            return False
        margin = _ROUNDED if isinstance(node, RemoteNode) else -_SKEW
        return max(began, node.came if node else 0.0) >= self.back_since + margin
