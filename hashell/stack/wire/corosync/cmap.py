"""The typed values and IPC messages of Corosync's cmap service (docs/protocols/ipc.md 4.2)."""

from __future__ import annotations

import struct
from enum import IntEnum
from typing import NamedTuple

from hashell.stack.wire.corosync.binary_codec import (
    I32,
    MAR_NAME,
    U8,
    U64,
    Codec,
    CodecError,
    CsError,
    Data,
    Event,
    Request,
    Response,
    at,
)

TRACK_DELETE, TRACK_MODIFY, TRACK_ADD, TRACK_PREFIX = 1, 2, 4, 8
MAP_ICMAP, MAP_STATS = 0, 1
_LARGEST_ROOM = 65536

# -- values -------------------------------------------------------------------------------------------------


class CmapType(IntEnum):
    I8 = 1
    U8 = 2
    I16 = 3
    U16 = 4
    I32 = 5
    U32 = 6
    I64 = 7
    U64 = 8
    FLOAT = 9
    DOUBLE = 10
    STRING = 11
    BINARY = 12


NUMBERS: dict[int, struct.Struct] = {kind: struct.Struct("=" + code) for kind, code in zip(CmapType, "bBhHiIqQfd")}

Value = int | float | str | bytes


class CmapValue(NamedTuple):
    """A value in Corosync's cmap key store: its type and raw bytes."""

    type: int
    data: bytes

    def python(self) -> Value:
        """Convert the cmap value to a Python number, string or bytes.

        A string's final NUL is optional. Raises CodecError if a number has the wrong byte length.
        """
        if self.type in NUMBERS:
            try:
                number: int | float = NUMBERS[self.type].unpack(self.data)[0]
            except struct.error as error:
                raise CodecError(f"cannot decode {len(self.data)} bytes as cmap type {self.type}: {error}") from None
            return number
        if self.type == CmapType.STRING:
            return self.data.rstrip(b"\0").decode(errors="replace")
        return self.data


NO_VALUE = CmapValue(0, b"")


def encode_value(kind: int, value: Value) -> bytes:
    """Encode a value as the given cmap type. Raises CodecError if it does not fit.

    Strings get a final NUL, as in Corosync. Bytes that were invalid UTF-8 when read are restored unchanged.
    """
    if kind in NUMBERS:
        try:
            return NUMBERS[kind].pack(value)
        except struct.error as error:
            raise CodecError(f"{value!r} is not a valid cmap {CmapType(kind).name} value: {error}") from None
    if kind == CmapType.STRING and isinstance(value, str):
        return value.encode(errors="surrogateescape") + b"\0"
    if isinstance(value, bytes):
        return value
    raise CodecError(f"{value!r} is not a value of cmap type {kind}")


def number(kind: CmapType, value: int) -> CmapValue:
    """Return a numeric CmapValue. Raises CodecError if it is out of range."""
    return CmapValue(kind, encode_value(kind, value))


def text(value: str) -> CmapValue:
    return CmapValue(CmapType.STRING, encode_value(CmapType.STRING, value))


# -- messages -----------------------------------------------------------------------------------------------


class Set(Request):
    ID, ANSWER = 0, 0
    name: bytes = at(16, MAR_NAME)
    kind: int = at(288, U8)
    value: bytes = at(280, Data("Q"))


class Delete(Request):
    ID, ANSWER = 1, 1
    name: bytes = at(16, MAR_NAME)


class Get(Request):
    ID, ANSWER = 2, 2
    name: bytes = at(16, MAR_NAME)
    length: int = at(280, U64)  # buffer size; 0 requests only the type and size


class GetReply(Response):
    """The reply to a Get. `value` is zero-padded to the requested buffer size; `length` is its true length."""

    ID = 2
    length: int = at(24, U64, default=0)
    kind: int = at(32, U8, default=0)
    value: bytes = at(40, Data(), default=b"")

    @classmethod
    def to(cls, request: Get, kind: int, value: bytes) -> GetReply:
        """Build the reply to a cmap Get request, according to the size of the client's buffer.

        For size zero, the reply has only the value's type and length. A buffer that is too small gets an error.
        """
        if not request.length:
            return cls(len(value), kind)
        if request.length < len(value):
            return cls(error=CsError.INVALID_PARAM)
        return cls(len(value), kind, value.ljust(min(request.length, _LARGEST_ROOM), b"\0"))


class AdjustInt(Request):
    ID, ANSWER = 3, 3
    name: bytes = at(16, MAR_NAME)
    step: int = at(280, I32)


class IterInit(Request):
    ID, ANSWER = 4, 4
    prefix: bytes = at(16, MAR_NAME)


class IterHandle(Response):
    ID = 4
    handle: int = at(24, U64)


class IterNext(Request):
    ID, ANSWER = 5, 5
    handle: int = at(16, U64)


class IterEntry(Response):
    ID = 5
    name: bytes = at(24, MAR_NAME)
    length: int = at(288, U64)
    kind: int = at(296, U8)


class IterFinalize(Request):
    ID, ANSWER = 6, 6
    handle: int = at(16, U64)


class TrackAdd(Request):
    ID, ANSWER = 7, 7
    name: bytes = at(16, MAR_NAME)
    track_type: int = at(280, I32)
    instance: int = at(288, U64)


class TrackAddReply(Response):
    ID = 7
    handle: int = at(24, U64)


class TrackDelete(Request):
    ID, ANSWER = 8, 8
    handle: int = at(16, U64)


class TrackDeleteReply(Response):
    ID = 8
    instance: int = at(24, U64)


class SetCurrentMap(Request):
    ID, ANSWER = 9, 10
    map: int = at(16, I32)


class Notify(Event):
    ID = 9
    instance: int = at(24, U64)
    name: bytes = at(32, MAR_NAME)
    event: int = at(296, I32)
    new_kind: int = at(304, U8)
    old_kind: int = at(312, U8)
    new: bytes = at(320, Data("Q"))
    old: bytes = at(328, Data("Q"))


CODEC = Codec(
    "cmap",
    *(Set, Delete, Get, AdjustInt, IterInit, IterNext, IterFinalize, TrackAdd, TrackDelete, SetCurrentMap, Notify),
)
