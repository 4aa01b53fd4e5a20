"""What a fencer knows of the ring: who is in it, and whether a node was started anew since. Pure."""

from __future__ import annotations

import itertools
from collections.abc import Iterable

from hashell.stack.wire.stonithd.operation import FenceOp


class Ring:
    """Nodes by name, in any case of letters. The ring's news and those of the fencers' group come in any order."""

    def __init__(self) -> None:
        self._here: frozenset[str] | None = None  #: None before the first news
        self._numbers = itertools.count(1)
        self._arrivals: dict[str, int] = {}
        self._left: dict[str, int] = {}  #: the arrival of each node whose fencer has left, as it was then
        self._parted: set[str] = set()  #: whose fencer has ever left us, or we it
        self._resumed: set[str] = set()  #: whose fencer has told it before the ring did

    def hear(self, nodes: Iterable[str]) -> None:
        """All nodes that are in the ring now, whether a fencer runs there or not."""
        here = frozenset(name.lower() for name in nodes)
        for name in sorted(here - self._here - self._resumed) if self._here is not None else ():
            self._arrivals[name] = next(self._numbers)
        self._resumed.clear()
        self._here = here

    def fencer_left(self, node: str) -> None:
        self._left[node.lower()] = self.arrival(node)
        self._parted.add(node.lower())

    def resumed(self, node: str) -> None:
        """The node's fencer is back, and is the process that left a moment ago: the node was not started anew."""
        name = node.lower()
        if name in self._left:
            self._arrivals[name] = self._left.pop(name)
            if name not in (self._here or ()):
                self._resumed.add(name)

    def note(self, op: FenceOp) -> FenceOp:
        """Mark a new operation with how its target is now."""
        op.arrival, op.lost = self.arrival(op.target), self._here is not None and op.target not in self
        return op

    def __contains__(self, node: str) -> bool:
        return node.lower() in (self._here or ())

    def may_have_come_since(self, op: FenceOp) -> bool:
        """Was its target started anew since it was asked for? Who has not heard that cannot rule it out, and the ring
        does not miss a node that is back at once."""
        return bool(op.rejoins) or op.arrival != self.arrival(op.target)

    def life(self, op: FenceOp) -> tuple[int, int]:
        """The same twice says that neither the ring nor the fencers have seen its target come between."""
        return self.arrival(op.target), op.rejoins

    def is_before_our_time(self, op: FenceOp) -> bool:
        """Was it asked for before we first met its owner? We have not heard that, and cannot have missed it since."""
        return op.arrival is None and op.origin.lower() not in self._parted

    def arrival(self, node: str) -> int:
        """The number of the arrival that the node's life began with: the same twice says that it was not started anew
        between. 0 when it never came since we listen."""
        return self._arrivals.get(node.lower(), 0)
