"""The fencing operations that a fencer has heard of. Pure."""

from __future__ import annotations

from hashell.stack.wire.stonithd.operation import FenceOp, State

HISTORY_LIMIT = 500
HISTORY_KEPT = 250


class History:
    """All operations this fencer has heard of, in that order."""

    def __init__(self) -> None:
        self.ops: dict[str, FenceOp] = {}
        self.dropped: dict[str, FenceOp] = {}

    def add(self, op: FenceOp) -> None:
        """Remember an operation; beyond HISTORY_LIMIT only pending and the HISTORY_KEPT newest completed stay."""
        self.ops[op.id] = op
        if len(self.ops) <= HISTORY_LIMIT:
            return
        finished = sorted((o for o in self.ops.values() if not o.pending), key=lambda o: o.completed, reverse=True)
        for old in finished[HISTORY_KEPT:]:
            del self.ops[old.id]

    def drop(self, op: FenceOp) -> None:
        """It ended without anything being done. Nobody is shown it, but a peer may still tell of it as pending."""
        self.ops.pop(op.id, None)
        self.dropped[op.id] = op
        if len(self.dropped) > HISTORY_KEPT:
            del self.dropped[next(iter(self.dropped))]

    def newest_first(self, target: str = "") -> list[FenceOp]:
        """Pending ones first, then completed ones, the newest first."""
        found = [op for op in self.ops.values() if not target or op.target.lower() == target.lower()]
        found.reverse()
        return sorted(found, key=lambda op: (not op.pending, -op.completed))

    def in_flight(self, target: str, action: str) -> FenceOp | None:
        """The newest pending operation that does the same: the target may have been back since an older one."""
        for op in reversed(self.ops.values()):
            active = op.state in (State.QUERY, State.EXECUTING)
            if active and op.action == action and op.target.lower() == target.lower():
                return op
        return None

    def has_node_to_fence(self) -> bool:
        """Whether a node is being fenced, or soon will be."""
        return any(op.pending and op.action != "on" for op in self.ops.values())

    def recent_success(self, target: str, action: str, wall: float, tolerance: float) -> FenceOp | None:
        """The last operation that did the same within `tolerance` seconds of `wall` (epoch seconds).

        One that lies in the future by more was done before a clock was set back: nobody knows how long ago.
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

    def clean(self, target: str) -> int:
        """Forget completed operations of a target ('' = all); returns how many."""
        gone = [
            op.id for op in self.ops.values() if not op.pending and (not target or op.target.lower() == target.lower())
        ]
        for ident in gone:
            del self.ops[ident]
        return len(gone)
