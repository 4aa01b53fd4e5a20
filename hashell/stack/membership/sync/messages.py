"""The two messages of the sync protocol (docs/protocols/totem.md 5.2)."""

from __future__ import annotations

from hashell.stack.membership.totem.packets import RingId
from hashell.stack.wire.corosync.binary_codec import I32, U32, U64, Message, Record, Slots, at

RING_ID = Record(RingId, U32, U64)


class Barrier(Message):
    ID = 0
    ring: RingId = at(16, RING_ID)


class ServiceBuild(Message):
    """The message in which a node lists its Corosync services for synchronisation after a membership change."""

    ID = 1
    ring: RingId = at(16, RING_ID)
    services: tuple[int, ...] = at(32, Slots(I32, 128))
