"""CPG's messages on the ring (docs/protocols/totem.md 5.4)."""

from __future__ import annotations

from hashell.stack.wire.corosync.binary_codec import CPG_NAME, U32, U64, WIDE, Array, Data, Message, Record, Slots, at


class ProcChange(Message):
    """A process joins or leaves a group; `reason` is one of cpg.Reason."""

    group: bytes = at(16, CPG_NAME)
    pid: int = at(152, U32)
    reason: int = at(160, U32)


class ProcJoin(ProcChange):
    ID = 0x20000


class ProcLeave(ProcChange):
    ID = 0x20001


def _process(pid: int, group: bytes) -> tuple[int, bytes]:
    return pid, group


class Joinlist(Message):
    """Lists the group members on the sending node."""

    ID = 0x20002
    processes: tuple[tuple[int, bytes], ...] = at(24, Array(Record(_process, WIDE, CPG_NAME), count=""))


class Mcast(Message):
    """A message that a CPG client multicasts to its group. `source` and `conn` are its node and connection."""

    ID = 0x20003
    group: bytes = at(16, CPG_NAME)
    pid: int = at(160, U32)
    source: int = at(168, U32)
    data: bytes = at(152, Data("I"))
    conn: int = at(176, U64, default=0)


class OldDownlist(Message):
    """The downlist format of Corosync before 2.0, which is ignored."""

    ID = 0x20004


class Downlist(Message):
    ID = 0x20005
    old_members: int = at(16, U32)  # a count
    left: tuple[int, ...] = at(24, Slots(U32, 384))


class PartialMcast(Message):
    """A fragment of a client's message of `total` bytes; `kind` is FIRST, CONTINUED or LAST."""

    ID = 0x20006
    group: bytes = at(16, CPG_NAME)
    pid: int = at(168, U32)
    source: int = at(184, U32)
    data: bytes = at(160, Data("I"))
    total: int = at(152, U32)
    kind: int = at(176, U32)
    conn: int = at(192, U64, default=0)


MESSAGES: tuple[type[Message], ...] = (ProcJoin, ProcLeave, Joinlist, Mcast, OldDownlist, Downlist, PartialMcast)
