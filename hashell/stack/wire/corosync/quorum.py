"""The IPC messages of Corosync's quorum service (docs/protocols/ipc.md 4.4)."""

from __future__ import annotations

from hashell.stack.wire.corosync.binary_codec import I32, U32, U64, Array, Codec, Event, Request, Response, at

TRACK_CURRENT, TRACK_CHANGES, TRACK_CHANGES_ONLY = 1, 2, 4
TYPE_FREE, TYPE_SET = 0, 1
MODEL_V0, MODEL_V1 = 0, 1


class GetQuorate(Request):
    ID, ANSWER = 0, 0


class QuorateReply(Response):
    ID = 0
    quorate: int = at(24, U32)


class TrackStart(Request):
    ID, ANSWER = 1, 1
    flags: int = at(16, U32)


class TrackStop(Request):
    ID, ANSWER = 2, 2


class GetType(Request):
    ID, ANSWER = 3, 4


class TypeReply(Response):
    ID = 4
    type: int = at(24, U32)


class ModelGetType(Request):
    ID, ANSWER = 4, 5
    model: int = at(16, U32)


class ModelTypeReply(Response):
    ID = 5
    type: int = at(24, U32)


class Notification(Event):
    """A quorum change event in version 0 of Corosync's quorum API, which Pacemaker uses."""

    ID, PACKED = 3, True
    quorate: int = at(24, I32)
    ring_seq: int = at(32, U64)
    nodes: tuple[int, ...] = at(40, Array(U32))


class QuorumEvent(Event):
    """A quorum change event in version 1 of Corosync's quorum API."""

    ID, PACKED = 6, True
    quorate: int = at(24, I32)
    ring_nodeid: int = at(32, U32)
    ring_seq: int = at(40, U64)
    nodes: tuple[int, ...] = at(48, Array(U32))


class NodelistEvent(Event):
    """A membership change event in version 1 of Corosync's quorum API.

    The lists of nodes that joined and left are empty in the first event.
    """

    ID, PACKED = 7, True
    ring_nodeid: int = at(24, U32)
    ring_seq: int = at(32, U64)
    members: tuple[int, ...] = at(40, Array(U32))
    joined: tuple[int, ...] = at(48, Array(U32))
    left: tuple[int, ...] = at(56, Array(U32))


CODEC = Codec(
    "quorum", GetQuorate, TrackStart, TrackStop, GetType, ModelGetType, Notification, QuorumEvent, NodelistEvent
)
