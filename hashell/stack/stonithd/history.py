"""The fencing history: all operations known to one fencer. Pure."""

from __future__ import annotations

from hashell.stack.wire.stonithd.operation import FenceOp, State

HISTORY_LIMIT = 500
HISTORY_KEPT = 250


class History:
    """The known fencing operations, in order of arrival."""

    def __init__(self) -> None:
        self.ops: dict[str, FenceOp] = {}
        self.dropped: dict[str, FenceOp] = {}

    def add(self, op: FenceOp) -> None:
        """Add an operation to the fencing history, and prune the history if it exceeds HISTORY_LIMIT entries.

        Pruning keeps all pending operations and the newest HISTORY_KEPT completed ones.
        """
        self.ops[op.id] = op
        if len(self.ops) <= HISTORY_LIMIT:
            return
        finished = sorted((o for o in self.ops.values() if not o.pending), key=lambda o: o.completed, reverse=True)
        for old in finished[HISTORY_KEPT:]:
            del self.ops[old.id]

    def drop(self, op: FenceOp) -> None:
        """Remove from the fencing history an operation that turned out to be unnecessary.

        The operation is kept in `dropped`, so that it is recognized if a peer still lists it as pending.
        """
        self.ops.pop(op.id, None)
        self.dropped[op.id] = op
        if len(self.dropped) > HISTORY_KEPT:
            del self.dropped[next(iter(self.dropped))]

    def newest_first(self, target: str = "") -> list[FenceOp]:
        """Return a node's fencing history, newest first, with pending operations before completed ones.

        An empty node name means all nodes.
        """
        found = [op for op in self.ops.values() if not target or op.target.lower() == target.lower()]
        found.reverse()
        return sorted(found, key=lambda op: (not op.pending, -op.completed))

    def in_flight(self, target: str, action: str) -> FenceOp | None:
        """Return the newest pending fencing operation with the given target node and action, or None.

        Older ones are ignored because the node may have rejoined since they began.
        """
        for op in reversed(self.ops.values()):
            active = op.state in (State.QUERY, State.EXECUTING)
            if active and op.action == action and op.target.lower() == target.lower():
                return op
        return None

    def is_being_fenced(self, target: str, besides: str = "") -> bool:
        """Return whether an operation is fencing the node, other than the one with the id `besides`."""
        active = (op for op in self.ops.values() if op.state in (State.QUERY, State.EXECUTING) and op.id != besides)
        return any(op.action != "on" and op.target.lower() == target.lower() for op in active)

    def has_node_to_fence(self) -> bool:
        """Whether a node is being fenced, or soon will be."""
        return any(op.pending and op.action != "on" for op in self.ops.values())

    def recent_success(self, target: str, action: str, wall: float, tolerance: float) -> FenceOp | None:
        """Return the last operation that recently fenced `target` successfully with `action`, or None.

        The operation must have completed within `tolerance` seconds of `wall`, the current Unix time. A completion time
        further in the future means that the clock has been set back. Such an operation is ignored, because its real age
        is unknown.
        """
        done = [
            op
            for op in self.ops.values()
            if op.state == State.DONE
            and abs(wall - op.completed) <= tolerance
            and op.action == action
            and op.target.lower() == target.lower()
        ]
        return done[-1] if done else None

    def clean(self, target: str) -> None:
        """Delete a node's completed operations from the fencing history.

        An empty node name means all nodes.
        """
        gone = [
            op.id for op in self.ops.values() if not op.pending and (not target or op.target.lower() == target.lower())
        ]
        for ident in gone:
            del self.ops[ident]
