"""The IPC messages of Corosync's votequorum service (docs/protocols/ipc.md 4.5).

TrackStart uses the TRACK_* flags of the quorum service.
"""

from __future__ import annotations

from hashell.stack.wire.corosync.binary_codec import (
    I32,
    U32,
    U64,
    Array,
    Codec,
    Event,
    Record,
    Request,
    Response,
    Text,
    at,
)

INFO_TWONODE, INFO_QUORATE, INFO_WAIT_FOR_ALL, INFO_LAST_MAN_STANDING = 1, 2, 4, 8
INFO_AUTO_TIE_BREAKER, INFO_ALLOW_DOWNSCALE, INFO_QDEVICE_REGISTERED = 16, 32, 64
INFO_QDEVICE_ALIVE, INFO_QDEVICE_CAST_VOTE, INFO_QDEVICE_MASTER_WINS = 128, 256, 512

QDEVICE_NAME = Text(255)


class GetInfo(Request):
    ID, ANSWER = 0, 1
    nodeid: int = at(16, U32)  #: 0 = the quorum device


class InfoReply(Response):
    ID = 1
    nodeid: int = at(24, U32, default=0)
    state: int = at(28, U32, default=0)
    votes: int = at(32, U32, default=0)
    expected_votes: int = at(36, U32, default=0)
    highest_expected: int = at(40, U32, default=0)
    total_votes: int = at(44, U32, default=0)
    quorum: int = at(48, U32, default=0)
    flags: int = at(52, U32, default=0)
    qdevice_votes: int = at(56, U32, default=0)
    qdevice_name: str = at(60, QDEVICE_NAME, default="")


class SetExpected(Request):
    ID, ANSWER = 1, 0
    expected: int = at(16, U32)


class SetVotes(Request):
    ID, ANSWER = 2, 0
    votes: int = at(16, U32)
    nodeid: int = at(20, U32)


class TrackStart(Request):
    ID, ANSWER = 3, 0
    context: int = at(16, U64)
    flags: int = at(24, U32)


class TrackStop(Request):
    ID, ANSWER = 4, 0


class QdeviceRegister(Request):
    ID, ANSWER = 5, 0
    name: str = at(16, QDEVICE_NAME)


class QdeviceUnregister(Request):
    ID, ANSWER = 6, 0
    name: str = at(16, QDEVICE_NAME)


class QdeviceUpdate(Request):
    ID, ANSWER = 7, 0
    old_name: str = at(16, QDEVICE_NAME)
    new_name: str = at(271, QDEVICE_NAME)


class QdevicePoll(Request):
    ID, ANSWER = 8, 0
    name: str = at(16, QDEVICE_NAME)
    cast_vote: int = at(272, I32)
    ring_nodeid: int = at(280, U32)
    ring_seq: int = at(288, U64)


class QdeviceMasterWins(Request):
    ID, ANSWER = 9, 0
    name: str = at(16, QDEVICE_NAME)
    allow: int = at(272, U32)


def _pair(nodeid: int, state: int) -> tuple[int, int]:
    return nodeid, state


class QuorumEvent(Event):
    ID = 3
    quorate: int = at(24, U32)
    context: int = at(32, U64)
    nodes: tuple[tuple[int, int], ...] = at(40, Array(Record(_pair, U32, U32)))  #: node id; 1 member, 2 dead, 3 leaving


class ExpectedEvent(Event):
    ID = 4
    context: int = at(24, U64)
    expected: int = at(32, U32)


class NodelistEvent(Event):
    ID = 5
    context: int = at(24, U64)
    ring_nodeid: int = at(32, U32)
    ring_seq: int = at(40, U64)
    nodes: tuple[int, ...] = at(48, Array(U32))


CODEC = Codec(
    "votequorum",
    *(GetInfo, SetExpected, SetVotes, TrackStart, TrackStop),
    *(QdeviceRegister, QdeviceUnregister, QdeviceUpdate, QdevicePoll, QdeviceMasterWins),
    *(QuorumEvent, ExpectedEvent, NodelistEvent),
)
