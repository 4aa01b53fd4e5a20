"""Votequorum's messages on the ring (docs/protocols/totem.md 5.5)."""

from __future__ import annotations

from enum import IntFlag

from hashell.stack.wire.corosync.binary_codec import U8, U32, Message, at
from hashell.stack.wire.corosync.votequorum import QDEVICE_NAME


class Flag(IntFlag):
    QUORATE = 1
    LEAVING = 2
    WFASTATUS = 4
    FIRST = 8
    QDEVICE_REGISTERED = 16
    QDEVICE_ALIVE = 32
    CAST_VOTE = 64
    MASTER_WINS = 128


class Param:
    EXPECTED_VOTES = 1
    NODE_VOTES = 2
    CANCEL_WFA = 3


class NodeInfo(Message):
    ID = 0x50000
    nodeid: int = at(16, U32)  #: 0 = the quorum device
    votes: int = at(20, U32)
    expected: int = at(24, U32)
    flags: int = at(28, U32)


class Reconfigure(Message):
    """A votequorum message that changes a setting, such as the expected votes, on all nodes."""

    ID = 0x50001
    nodeid: int = at(16, U32)
    value: int = at(20, U32)
    param: int = at(24, U8)


class QdeviceRegistration(Message):
    ID = 0x50002
    registered: int = at(16, U32)
    name: str = at(20, QDEVICE_NAME)


class QdeviceRename(Message):
    ID = 0x50003
    old: str = at(16, QDEVICE_NAME)
    new: str = at(271, QDEVICE_NAME)


MESSAGES: tuple[type[Message], ...] = (NodeInfo, Reconfigure, QdeviceRegistration, QdeviceRename)
