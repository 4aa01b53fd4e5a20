"""Recognizes fencing results that arrive after the target node has rejoined. No I/O.

The fencer reports whether the node returned after fencing was requested. That matters only if the node may have been
given resources since. The controller must decide this, because a node gets resources only after it joins the DC. See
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
    """Optional details in a fencing notification about whether the target joined before or after the request."""

    came_since: bool = False  # this node is the target and joined after the request
    back_since: float | None = None  # another node is the target and may have been back since this time
    asked_since: bool = False  # this node is the target and joined before the request

    @classmethod
    def of(cls, told: etree._Element, fencers: int) -> FencingTiming:
        """Read from a fencing notification whether the target joined before or after fencing was requested.

        `fencers` is the number of times that this controller has connected to the fencer. More than one suggests that
        the fencer has restarted, and no longer knows when this node joined. Its claim that this node joined after the
        request is then ignored.
        """
        since = integer_of(told, BACK_SINCE) if BACK_SINCE in told.attrib else None
        return cls(CAME_SINCE in told.attrib and fencers <= 1, since, ASKED_SINCE in told.attrib)

    def is_outdated(self, node: Peer | RemoteNode | None, began: float) -> bool:
        """Return whether a fencing result is stale because its target may have rejoined since the request.

        A node that has rejoined may be running resources again. `began` is this controller's start time; it cannot rule
        out joins before then.

        For a remote node, the fencer always reports that it may be back. Such a node must therefore have connected
        clearly after the request, so that one which failed right after connecting is not mistaken for having returned.
        """
        if self.back_since is None:
            return False
        margin = _ROUNDED if isinstance(node, RemoteNode) else -_SKEW
        return max(began, node.came if node else 0.0) >= self.back_since + margin
