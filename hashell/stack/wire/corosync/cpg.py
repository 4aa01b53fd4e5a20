"""The IPC messages of Corosync's CPG service (docs/protocols/ipc.md 4.3)."""

from __future__ import annotations

from enum import IntEnum
from typing import NamedTuple, Self

from hashell.stack.wire.corosync.binary_codec import (
    CPG_NAME,
    I32,
    U32,
    U64,
    WIDE,
    Array,
    Codec,
    CsError,
    Data,
    Event,
    Record,
    Request,
    Response,
    Slots,
    at,
)

FIFO, AGREED = 1, 2
FLAG_INITIAL_TOTEM_CONFCHG = 1

#: Longer messages go in fragments of at most this many bytes.
LARGEST_MCAST = 1048576 - 1024
FIRST, CONTINUED, LAST = 1, 2, 3

ITER_NAME_ONLY, ITER_ONE_GROUP, ITER_ALL = 1, 2, 3
MAX_GROUP = 128


class Reason(IntEnum):
    UNDEFINED = 0
    JOIN = 1
    LEAVE = 2
    NODEDOWN = 3
    NODEUP = 4
    PROCDOWN = 5


class Address(NamedTuple):
    """A member process of a CPG group, with the reason why it joined or left."""

    nodeid: int
    pid: int
    reason: int = Reason.UNDEFINED


ADDRESS = Record(Address, WIDE, WIDE, WIDE)


def group_name(name: str) -> bytes:
    """Encode a group name as Pacemaker does, including the final NUL."""
    return name.encode() + b"\0"


class Join(Request):
    ID, ANSWER = 0, 0
    group: bytes = at(16, CPG_NAME)
    pid: int = at(152, U32)
    flags: int = at(160, U32, default=0)


class Leave(Request):
    ID, ANSWER = 1, 1
    group: bytes = at(16, CPG_NAME)
    pid: int = at(152, U32)


class Mcast(Request):
    """A client's request to multicast a message to its CPG group. The server sends no reply.

    Although this is a request, Corosync gives it the header layout of a response. The error field in that header is
    unused.
    """

    ID = 2
    data: bytes = at(32, Data("I"))
    guarantee: int = at(24, U32, default=AGREED)
    error: int = at(16, I32, default=CsError.OK, compare=False)


class Membership(Request):
    ID, ANSWER = 3, 3
    group: bytes = at(16, CPG_NAME)


class MembershipReply(Response):
    ID = 3
    members: tuple[Address, ...] = at(24, Slots(ADDRESS, 384))


class LocalGet(Request):
    ID, ANSWER = 4, 7


class LocalReply(Response):
    ID = 7
    nodeid: int = at(24, U32)


class IterInit(Request):
    ID, ANSWER = 5, 9
    group: bytes = at(16, CPG_NAME)
    kind: int = at(152, U32)

    @classmethod
    def decode(cls, data: bytes) -> Self:
        """Decode a client's request to iterate over CPG groups.

        The group name is ignored unless a single group is requested, because libcpg otherwise leaves garbage there.
        """
        if data[152:156] != U32.struct.pack(ITER_ONE_GROUP):
            data = data[:16] + bytes(CPG_NAME.size) + data[152:]
        return super().decode(data)


class IterHandle(Response):
    ID = 9
    handle: int = at(24, U64)


class IterNext(Request):
    ID, ANSWER = 6, 10
    handle: int = at(16, U64)


class IterEntry(Response):
    ID = 10
    group: bytes = at(24, CPG_NAME)
    nodeid: int = at(160, U32)
    pid: int = at(164, U32)


class IterFinalize(Request):
    ID, ANSWER = 7, 11
    handle: int = at(16, U64)


class Finalize(Request):
    ID, ANSWER = 8, 12


class PartialMcast(Request):
    """A request to multicast one fragment of a large CPG message, whose full size is `total` bytes.

    It has the same header as an unfragmented multicast (Mcast), but gets a reply.
    """

    ID, ANSWER = 12, 18
    data: bytes = at(40, Data("I"))
    total: int = at(32, U32)
    kind: int = at(48, U32)
    guarantee: int = at(24, U32, default=AGREED)
    error: int = at(16, I32, default=CsError.OK, compare=False)


class Deliver(Event):
    ID = 5
    group: bytes = at(24, CPG_NAME)
    nodeid: int = at(168, U32)
    pid: int = at(176, U32)
    data: bytes = at(160, Data("I"))


class PartialDeliver(Event):
    ID = 17
    group: bytes = at(24, CPG_NAME)
    nodeid: int = at(176, U32)
    pid: int = at(184, U32)
    total: int = at(160, U32)
    kind: int = at(192, U32)
    data: bytes = at(168, Data("I"))


class Confchg(Event):
    """A group membership change: the current members, and those that left and joined."""

    ID = 4
    group: bytes = at(24, CPG_NAME)
    members: tuple[Address, ...] = at(160, Array(ADDRESS))
    left: tuple[Address, ...] = at(176, Array(ADDRESS))
    joined: tuple[Address, ...] = at(168, Array(ADDRESS))


class TotemConfchg(Event):
    ID, PACKED = 13, True
    ring_nodeid: int = at(24, U32)
    ring_seq: int = at(32, U64)
    nodes: tuple[int, ...] = at(40, Array(U32))


CODEC = Codec(
    "cpg",
    *(Join, Leave, Mcast, Membership, LocalGet, IterInit, IterNext, IterFinalize, Finalize, PartialMcast),
    *(Deliver, PartialDeliver, Confchg, TotemConfchg),
)
