"""Results that may get lost while the node joins: the DC replaces its history by what it told when it confirmed.

A result that comes between the two is in neither. A monitor does not tell the same twice, so a service that failed just
then would stay as it is for ever.
"""

from __future__ import annotations

from hashell.model.operation import Operation
from hashell.stack.crmd.executor.history import Resource

Written = tuple[Resource, Operation, str]  #: with the name of the function that wrote it


class UnsureResults:
    """What was written since this node confirmed, until the DC orders something: it has the whole history by then."""

    def __init__(self) -> None:
        self._written: dict[str, Written] | None = None

    def begin(self) -> None:
        """The node has told its history."""
        self._written = {}

    def end(self) -> None:
        self._written = None

    def note(self, resource: Resource, op: Operation, origin: str) -> None:
        if self._written is not None:
            self._written.pop(op.key, None)  # the last one is written last
            self._written[op.key] = resource, op, origin

    def all(self) -> list[Written]:
        """In the order in which they were written; without those whose history was cleaned up since."""
        return [written for written in (self._written or {}).values() if not written[1].removed]
