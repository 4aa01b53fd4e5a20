"""The fencer's view of cluster membership, used to detect that a node to be fenced has restarted. No I/O."""

from __future__ import annotations

import itertools
from collections.abc import Iterable

from hashell.stack.wire.stonithd.operation import FenceOp


class MembershipView:
    """Tracks cluster members by case-insensitive name. Membership and process group events may come in any order."""

    def __init__(self) -> None:
        self._here: frozenset[str] | None = None  # None before the first membership update
        self._numbers = itertools.count(1)
        self._arrivals: dict[str, int] = {}
        self._left: dict[str, int] = {}  # each node's arrival number when its fencer left
        self._parted: set[str] = set()  # nodes whose fencer has ever been separated from this one
        self._resumed: set[str] = set()  # resumed in the process group ahead of the membership update

    def update_members(self, nodes: Iterable[str]) -> None:
        """Record the current cluster members, including those without a running fencer.

        Each join gets a new sequence number. Comparing these numbers shows whether a fencing target has rejoined since
        the request.
        """
        here = frozenset(name.lower() for name in nodes)
        for name in sorted(here - self._here - self._resumed) if self._here is not None else ():
            self._arrivals[name] = next(self._numbers)
        self._resumed.clear()
        self._here = here

    def fencer_left(self, node: str) -> None:
        self._left[node.lower()] = self.arrival(node)
        self._parted.add(node.lower())

    def resumed(self, node: str) -> None:
        """Record that a node has rejoined after losing contact, without having restarted.

        Its earlier join record is restored, so that the fencer does not mistake the rejoin for a reboot.
        """
        name = node.lower()
        if name in self._left:
            self._arrivals[name] = self._left.pop(name)
            if name not in (self._here or ()):
                self._resumed.add(name)

    def note(self, op: FenceOp) -> FenceOp:
        """Record the target node's membership state in a fencing operation, to detect later whether it restarted."""
        op.arrival, op.lost = self.arrival(op.target), self._here is not None and op.target not in self
        return op

    def __contains__(self, node: str) -> bool:
        return node.lower() in (self._here or ())

    def may_have_restarted(self, op: FenceOp) -> bool:
        """Return whether a fencing operation's target node may have restarted since fencing was requested.

        The result is True if the node has rejoined the cluster since then. It is also True if only the node's fencer
        has rejoined its process group, because a very fast restart causes no membership change. If this fencer never
        saw the original request, it cannot know and returns True.
        """
        return bool(op.rejoins) or op.arrival != self.arrival(op.target)

    def life(self, op: FenceOp) -> tuple[int, int]:
        """Return a token for detecting restarts of a fencing operation's target node.

        It changes whenever the node rejoins the cluster or the fencers' CPG group.
        """
        return self.arrival(op.target), op.rejoins

    def predates_this_fencer(self, op: FenceOp) -> bool:
        """Return whether a fencing operation was requested before this fencer and the requesting node first met.

        This must be so if the fencer missed the request although it has never lost contact with that node.
        """
        return op.arrival is None and op.origin.lower() not in self._parted

    def arrival(self, node: str) -> int:
        """Return the sequence number of the node's last join, which changes if it restarts; 0 if no join was seen."""
        return self._arrivals.get(node.lower(), 0)
