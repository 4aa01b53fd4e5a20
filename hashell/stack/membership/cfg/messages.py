"""Wire messages of Corosync's cfg (administration) service (docs/protocols/totem.md 5.7)."""

from __future__ import annotations

from hashell.stack.wire.corosync.binary_codec import MAR_NAME, U32, U64, Message, at


class RingReenable(Message):
    """An obsolete request to re-enable a redundant ring, unused by current transports."""

    ID = 0x10000


class KillNode(Message):
    ID = 0x10001
    nodeid: int = at(16, U32)
    reason: bytes = at(24, MAR_NAME)


class Shutdown(Message):
    """Announces that the sending node is shutting down."""

    ID = 0x10002


class Reload(Message):
    ID = 0x10003
    nodeid: int = at(16, U32)
    client: int = at(24, U64)


class ChangeKey(Message):
    """Announces a step of the sender's authkey rotation: use the new key (ACTIVATE) or drop the old (CLEANUP)."""

    ID = 0x10004
    phase: int = at(16, U32)


MESSAGES: tuple[type[Message], ...] = (RingReenable, KillNode, Shutdown, Reload, ChangeKey)
