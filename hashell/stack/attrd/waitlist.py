"""Tracks clients that wait until their attribute update is applied on this node or on every node."""

from __future__ import annotations

from dataclasses import dataclass, field

from hashell.stack.effects import AckClient, Effect


@dataclass(slots=True)
class _Waiter:
    ack: AckClient
    point: str  #: local or cluster
    missing: dict[str, None] = field(default_factory=dict)  #: nodes that have not confirmed


class Waitlist:
    """Tracks clients that wait until their attribute update is applied locally or on all nodes.

    They are keyed by call id. Methods that can end a wait return the acknowledgements that are now due.
    """

    def __init__(self) -> None:
        self._waiters: dict[str, _Waiter] = {}
        self._last = 0

    def add(self, ack: AckClient, point: str, members: tuple[str, ...]) -> int:
        self._last += 1
        self._waiters[str(self._last)] = _Waiter(ack, point, dict.fromkeys(members))
        return self._last

    def mark_applied(self, call: str) -> list[Effect]:
        """Record that an attribute update was applied on this node, which ends a wait for the `local` sync point."""
        waiter = self._waiters.get(call)
        if waiter is None or waiter.point != "local":
            return []
        return [self._waiters.pop(call).ack]

    def confirmed(self, call: str, node: str) -> list[Effect]:
        """Record that a node has applied an attribute update. The wait ends once all nodes have."""
        waiter = self._waiters.get(call)
        if waiter is None:
            return []
        waiter.missing.pop(node, None)
        return [] if waiter.missing else [self._waiters.pop(call).ack]

    def peer_lost(self, node: str) -> list[Effect]:
        """Stop waiting for a departed node to confirm attribute updates."""
        acks: list[Effect] = []
        for call, waiter in list(self._waiters.items()):
            if waiter.point == "cluster" and node in waiter.missing:
                acks += self.confirmed(call, node)
        return acks

    def forget(self, client_id: str) -> None:
        self._waiters = {call: w for call, w in self._waiters.items() if w.ack.client_id != client_id}
