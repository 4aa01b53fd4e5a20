"""Tracks operation results that the DC may overwrite with older history while this node joins.

They must be written again: a monitor reports only changes, so an overwritten failure would never be recovered.
"""

from __future__ import annotations

from hashell.model.operation import Operation
from hashell.stack.crmd.executor.history import Resource

Written = tuple[Resource, Operation, str]  #: with the name of the function that wrote it


class JoinResults:
    """The results written between this node's join confirmation and the DC's first action."""

    def __init__(self) -> None:
        self._written: dict[str, Written] | None = None

    def begin(self) -> None:
        """Start collecting operation results, after this node has sent its history to the DC in a join."""
        self._written = {}

    def end(self) -> None:
        self._written = None

    def note(self, resource: Resource, op: Operation, origin: str) -> None:
        if self._written is not None:
            self._written.pop(op.key, None)  # the last one is written last
            self._written[op.key] = resource, op, origin

    def all(self) -> list[Written]:
        """Return the operation results recorded during the join, in order, except those cleaned up since."""
        return [written for written in (self._written or {}).values() if not written[1].removed]
