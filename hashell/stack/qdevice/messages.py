"""The quorum device protocol, as observed between corosync-qdevice and corosync-qnetd.

A message has a type (u16), a body length (u32) and options, each with a number (u16), length (u16) and value. All
numbers are big-endian. A node in a list is an option that contains nested options.
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import IntEnum

_HEAD = struct.Struct(">HI")
_OPTION = struct.Struct(">HH")
MAX_MESSAGE = 32768
_WIDEST = 4  #: bytes of a number


class Kind(IntEnum):
    PREINIT = 0
    PREINIT_REPLY = 1
    STARTTLS = 2
    INIT = 3
    INIT_REPLY = 4
    SERVER_ERROR = 5
    SET_OPTION = 6
    SET_OPTION_REPLY = 7
    ECHO_REQUEST = 8
    ECHO_REPLY = 9
    NODE_LIST = 10
    NODE_LIST_REPLY = 11
    ASK_FOR_VOTE = 12
    ASK_FOR_VOTE_REPLY = 13
    VOTE_INFO = 14
    VOTE_INFO_REPLY = 15
    HEURISTICS_CHANGE = 16
    HEURISTICS_CHANGE_REPLY = 17


class Option(IntEnum):
    SEQUENCE = 0
    CLUSTER_NAME = 1
    TLS_SUPPORTED = 2
    TLS_CERTIFICATE = 3
    MESSAGES = 4
    OPTIONS = 5
    ERROR = 6
    MAX_REQUEST = 7
    MAX_REPLY = 8
    NODE_ID = 9
    ALGORITHMS = 10
    ALGORITHM = 11
    HEARTBEAT = 12
    RING_ID = 13
    CONFIG_VERSION = 14
    DATA_CENTER = 15
    NODE_STATE = 16
    NODE_INFO = 17
    LIST_TYPE = 18
    VOTE = 19
    QUORATE = 20
    TIE_BREAKER = 21
    HEURISTICS = 22
    KEEP_PARTITION = 23


class ListType(IntEnum):
    INITIAL_CONFIG = 0
    CHANGED_CONFIG = 1
    MEMBERSHIP = 2
    QUORUM = 3


class Vote(IntEnum):
    ACK = 1
    NACK = 2
    ASK_LATER = 3
    WAIT_FOR_REPLY = 4
    NO_CHANGE = 5


class Heuristics(IntEnum):
    UNDEFINED = 0
    PASS = 1
    FAIL = 2


class Tls(IntEnum):
    UNSUPPORTED = 0
    SUPPORTED = 1
    REQUIRED = 2


ALGORITHMS = {"test": 0, "ffsplit": 1, "2nodelms": 2, "lms": 3}
RingIdPair = tuple[int, int]


class MessageError(ValueError):
    """Received data is not a valid qnetd message."""


@dataclass(frozen=True, slots=True)
class QnetdMessage:
    """A decoded qnetd message. Each option maps to a list of values, because some (nodes) repeat."""

    kind: int
    options: dict[int, list[bytes]] = field(default_factory=dict)

    def number(self, option: Option) -> int | None:
        """Return a numeric option, or None if it is absent. Raises MessageError if it is wider than 32 bits."""
        values = self.options.get(option)
        if not values or not values[0]:
            return None
        if len(values[0]) > _WIDEST:
            raise MessageError(f"option {option:d} of a qnetd message has an invalid size: {len(values[0])} bytes")
        return int.from_bytes(values[0], "big")

    def ring(self) -> RingIdPair | None:
        values = self.options.get(Option.RING_ID)
        if not values or len(values[0]) != 12:
            return None
        node, seq = struct.unpack(">IQ", values[0])
        return node, seq


def _u8(value: int) -> bytes:
    return struct.pack(">B", value)


def _u16s(values: Iterable[int]) -> bytes:
    return b"".join(struct.pack(">H", value) for value in values)


def _u32(value: int) -> bytes:
    return struct.pack(">I", value)


def _options(pairs: Iterable[tuple[int, bytes]]) -> bytes:
    return b"".join(_OPTION.pack(number, len(value)) + value for number, value in pairs)


def encode(kind: Kind, pairs: Iterable[tuple[int, bytes]]) -> bytes:
    body = _options(pairs)
    return _HEAD.pack(kind, len(body)) + body


def decode(buffer: bytearray) -> QnetdMessage | None:
    """Remove and return the first message in the buffer, or None if it is incomplete. Raises MessageError."""
    if len(buffer) < _HEAD.size:
        return None
    kind, size = _HEAD.unpack_from(buffer)
    if size > MAX_MESSAGE:
        raise MessageError(f"invalid qnetd message size: {size} bytes")
    if len(buffer) < _HEAD.size + size:
        return None
    body = bytes(buffer[_HEAD.size : _HEAD.size + size])
    del buffer[: _HEAD.size + size]
    options: dict[int, list[bytes]] = {}
    offset = 0
    while offset < len(body):
        if offset + _OPTION.size > len(body):
            raise MessageError(f"qnetd message of type {kind} has a truncated option")
        number, length = _OPTION.unpack_from(body, offset)
        offset += _OPTION.size
        if offset + length > len(body):
            raise MessageError(f"qnetd message of type {kind} has a truncated option {number}")
        options.setdefault(number, []).append(body[offset : offset + length])
        offset += length
    return QnetdMessage(kind, options)


def _encode_numbered(kind: Kind, seq: int, pairs: Iterable[tuple[int, bytes]] = ()) -> bytes:
    return encode(kind, [(Option.SEQUENCE, _u32(seq)), *pairs])


def ring_bytes(ring: RingIdPair) -> bytes:
    return struct.pack(">IQ", *ring)


def preinit(seq: int, cluster: str) -> bytes:
    return _encode_numbered(Kind.PREINIT, seq, [(Option.CLUSTER_NAME, cluster.encode())])


def start_tls(seq: int) -> bytes:
    return _encode_numbered(Kind.STARTTLS, seq)


def tie_breaker(word: str) -> bytes:
    """Encode a tie_breaker setting: `lowest`, `highest` or a node id."""
    mode = {"lowest": 1, "highest": 2}.get(word, 3)
    return _u8(mode) + _u32(int(word) if mode == 3 else 0)


def init(seq: int, node: int, algorithm: int, heartbeat_ms: int, breaker: str, ring: RingIdPair) -> bytes:
    pairs = [
        (Option.MESSAGES, _u16s(Kind)),
        (Option.OPTIONS, _u16s(Option)),
        (Option.NODE_ID, _u32(node)),
        (Option.ALGORITHM, _u16s([algorithm])),
        (Option.HEARTBEAT, _u32(heartbeat_ms)),
        (Option.TIE_BREAKER, tie_breaker(breaker)),
        (Option.RING_ID, ring_bytes(ring)),
    ]
    return _encode_numbered(Kind.INIT, seq, pairs)


def keep_partition(seq: int, on: bool) -> bytes:
    """Encode the keep_active_partition_tie_breaker option, which favours the active partition in a tie."""
    return _encode_numbered(Kind.SET_OPTION, seq, [(Option.KEEP_PARTITION, _u8(on))])


def echo(seq: int) -> bytes:
    return _encode_numbered(Kind.ECHO_REQUEST, seq)


def vote_info_reply(seq: int) -> bytes:
    return _encode_numbered(Kind.VOTE_INFO_REPLY, seq)


def config_list(seq: int, first: bool, nodes: Sequence[int]) -> bytes:
    kind = ListType.INITIAL_CONFIG if first else ListType.CHANGED_CONFIG
    return _encode_numbered(Kind.NODE_LIST, seq, [(Option.LIST_TYPE, _u8(kind)), *map(_node, nodes)])


def membership_list(seq: int, ring: RingIdPair, nodes: Sequence[int], heuristics: int = 0) -> bytes:
    pairs = [(Option.LIST_TYPE, _u8(ListType.MEMBERSHIP)), (Option.RING_ID, ring_bytes(ring))]
    if heuristics:
        pairs.append((Option.HEURISTICS, _u8(heuristics)))
    return _encode_numbered(Kind.NODE_LIST, seq, [*pairs, *map(_node, nodes)])


def heuristics_change(seq: int, heuristics: int) -> bytes:
    return _encode_numbered(Kind.HEURISTICS_CHANGE, seq, [(Option.HEURISTICS, _u8(heuristics))])


def quorum_list(seq: int, quorate: bool, nodes: Sequence[tuple[int, int]]) -> bytes:
    """Encode the quorum node list. `nodes` are (node id, votequorum state): 1 member, 2 dead, 3 leaving."""
    pairs = [(Option.LIST_TYPE, _u8(ListType.QUORUM)), (Option.QUORATE, _u8(quorate))]
    pairs += [_node(node, state) for node, state in nodes]
    return _encode_numbered(Kind.NODE_LIST, seq, pairs)


def _node(node: int, state: int = 0) -> tuple[Option, bytes]:
    pairs = [(int(Option.NODE_ID), _u32(node))]
    if state:
        pairs.append((int(Option.NODE_STATE), _u8(state)))
    return Option.NODE_INFO, _options(pairs)
