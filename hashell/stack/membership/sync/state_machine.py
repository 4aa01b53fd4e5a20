"""Barrier synchronisation of the services after a membership change (docs/protocols/totem.md 5.2).

Each member announces its services, and their union is processed in order of service id. In each step, every member
multicasts that service's state and then a barrier. Once all barriers have arrived, the service activates the new
membership. Delivery is totally ordered, so a node that sees the last barrier has every member's state.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Protocol

from hashell.stack.membership.totem.packets import NO_RING, RingId
from hashell.stack.wire.corosync.binary_codec import I32, U32, U64, Catalogue, CodecError, Message, Record, Slots, at

RING_ID = Record(RingId, U32, U64)


class Barrier(Message):
    ID = 0
    ring: RingId = at(16, RING_ID)


class ServiceBuild(Message):
    """The message in which a node lists its Corosync services for synchronisation after a membership change."""

    ID = 1
    ring: RingId = at(16, RING_ID)
    services: tuple[int, ...] = at(32, Slots(I32, 128))


_MESSAGES = Catalogue[Barrier | ServiceBuild]("sync message", (Barrier, ServiceBuild))


class SyncService(Protocol):
    """A Corosync service, such as CPG, that exchanges its state with the other nodes after a membership change.

    `sync_init` is called first, then `sync_process` until it returns True, then `sync_activate`. If the membership
    changes again, `sync_abort` replaces the remaining calls.
    """

    service_id: int

    def sync_init(self, trans: tuple[int, ...], members: tuple[int, ...], ring: RingId) -> None: ...

    def sync_process(self) -> bool: ...

    def sync_activate(self) -> None: ...

    def sync_abort(self) -> None: ...


class Sync:
    """Synchronises the Corosync services across nodes after a membership change.

    `send` multicasts to the sync group, and `finished` is called at the end.
    """

    def __init__(
        self, services: Sequence[SyncService], send: Callable[[bytes], None], finished: Callable[[], None]
    ) -> None:
        self._services = {s.service_id: s for s in sorted(services, key=lambda s: s.service_id)}
        self._send = send
        self._finished = finished
        self.running = False
        self.ring = NO_RING
        self.members: tuple[int, ...] = ()
        self._received: dict[int, bool] = {}
        self._order: list[int] = []
        self._index = -1
        self._processed = False
        self._early: list[tuple[int, bytes]] | None = None

    def expect(self) -> None:
        """Prepare to synchronise the Corosync services' state with a new membership.

        Any running synchronisation is aborted. Incoming sync messages are buffered until `begin` is called.
        """
        if self.running:
            self.abort()
        self._early = []

    def begin(self, trans: tuple[int, ...], members: tuple[int, ...], ring: RingId) -> None:
        """Start synchronising the Corosync services' state among the members of a new ring.

        `trans` is the transitional membership: the nodes that remain from this node's previous ring.
        """
        if self.running:
            self.abort()
        self.running = True
        self.ring = ring
        self.members = members
        self._received = dict.fromkeys(members, False)
        self._order = list(self._services)
        self._index = -1
        self._send(ServiceBuild(ring, tuple(self._order)).encode())
        kept = tuple(x for x in trans if x in members)
        for service in self._services.values():
            service.sync_init(kept, members, ring)
        early, self._early = self._early or [], None
        for nodeid, data in early:
            self.message(nodeid, data)

    def abort(self) -> None:
        """Abort the synchronisation of Corosync service state between nodes, because the membership changed again."""
        service = self._current()
        if service is not None:
            service.sync_abort()
        self.running = False
        self.ring = NO_RING

    def message(self, nodeid: int, data: bytes) -> None:
        """Handle a node's message in the synchronization of Corosync services after a membership change.

        The message either lists the node's services, or reports that the node has finished the current step (a
        barrier).
        """
        if self._early is not None:
            self._early.append((nodeid, data))
            return
        try:
            message = _MESSAGES.decode(data)
        except CodecError:
            return
        if not self.running or message.ring != self.ring or nodeid not in self._received:
            return
        if isinstance(message, Barrier):
            if self._index < 0:
                return
            self._received[nodeid] = True
            if all(self._received.values()):
                self._complete_step()
        elif self._index < 0:
            self._order = sorted({*self._order, *message.services})
            self._received[nodeid] = True
            if all(self._received.values()):
                self._start_step(0)

    def poke(self) -> None:
        """Retry synchronising the current Corosync service, if it was not yet ready to send its state."""
        if self.running and self._index >= 0 and not self._processed:
            self._process()

    def _current(self) -> SyncService | None:
        if self.running and 0 <= self._index < len(self._order):
            return self._services.get(self._order[self._index])
        return None

    def _start_step(self, index: int) -> None:
        self._index = index
        self._received = dict.fromkeys(self.members, False)
        self._processed = False
        self._process()

    def _process(self) -> None:
        service = self._current()
        if service is None or service.sync_process():
            self._processed = True
            self._send(Barrier(self.ring).encode())

    def _complete_step(self) -> None:
        service = self._current()
        if service is not None:
            service.sync_activate()
        if self._index + 1 < len(self._order):
            self._start_step(self._index + 1)
        else:
            self.running = False
            self._finished()
