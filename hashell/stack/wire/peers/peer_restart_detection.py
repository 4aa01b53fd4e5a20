"""Distinguishes a node that was briefly unreachable from one that restarted. No I/O.

The difference matters for fencing. Successful fencing stops everything that ran on the node before the power cut. That
holds even if the node left and rejoined the membership several times before then. It does not stop anything that the
node started after its reboot.
"""

from __future__ import annotations

# No host can power-cycle, boot and start the cluster within this time.
_SHORT_SECONDS = 5.0


class RejoinTracker:
    """Tracks peers that left a CPG group, to distinguish a brief disconnect from a restart when they rejoin."""

    def __init__(self) -> None:
        self._left: dict[int, tuple[int, float]] = {}

    def left(self, nodeid: int, pid: int, now: float) -> None:
        self._left[nodeid] = (pid, now)

    def goes_on(self, nodeid: int, pid: int, now: float) -> bool:
        """Return whether a rejoining peer daemon was only briefly disconnected, as opposed to restarted.

        It must have the same PID as before. Returns False if in doubt.
        """
        before, since = self._left.pop(nodeid, (0, 0.0))
        return pid == before != 0 and now - since <= _SHORT_SECONDS

    def forget(self) -> None:
        """Forget when peers left the CPG group, so that none of them counts as only briefly disconnected.

        Those times are unreliable after this process has stalled or this node may have been isolated.
        """
        self._left.clear()
