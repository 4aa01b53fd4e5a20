"""Encoding and decoding of Pacemaker's IPC messages: the 40-byte header, its flags and bzip2 compression.

This module does no I/O. See docs/protocols/ipc.md 2.1 to 2.3.
"""

from __future__ import annotations

import bz2
import enum
import struct
import threading
from dataclasses import dataclass

from lxml import etree

from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS, TextLimits, check_unpacked
from hashell.model.text.xml_format import compact

HEADER = struct.Struct("=i4xi4xi4xIIIB3x")
MULTIPART_HEADER = struct.Struct("=i4xi4xi4xIIBxH4x")
VERSION = 1
_LEGACY_VERSION_OFFSET = 36
_MULTIPART_VERSION_OFFSET = 32

COMPRESSED = 0x1
PROXIED = 0x100
CLIENT_RESPONSE = 0x200
SERVER_EVENT = 0x10000
SERVER_FREE = 0x20000
PROXIED_RELAY_RESPONSE = 0x40000
MULTIPART = 0x80000
MULTIPART_END = 0x100000

DEFAULT_BUFFER = 131072
#: Buffers that clients of a service ask for, in bytes (section 2.3); the rest ask for DEFAULT_BUFFER.
CLIENT_BUFFERS = {"cib_ro": 524288, "cib_rw": 524288, "cib_shm": 524288, "pengine": 5242880}

# The fastest level: a 900 kB CIB takes 0.1 s, half the time of the best level, and the result is not stored.
_BZ2_LEVEL = 1


class Format(enum.Enum):
    """Pacemaker's two incompatible IPC header layouts. Both have 40 bytes and version number 1."""

    LEGACY = enum.auto()  #: up to Pacemaker 3.0.0: HEADER, and long messages are compressed
    MULTIPART = enum.auto()  #: since Pacemaker 3.0.1: MULTIPART_HEADER, and long messages are split


def identify_format(message: bytes) -> Format:
    """Return which of Pacemaker's two IPC header formats a message uses, from its version field's position."""
    if len(message) >= HEADER.size and message[_MULTIPART_VERSION_OFFSET] and not message[_LEGACY_VERSION_OFFSET]:
        return Format.MULTIPART
    return Format.LEGACY


class FrameError(ValueError):
    """A message is malformed. `ident` and `flags` come from its header if readable, and are otherwise 0."""

    def __init__(self, text: str, ident: int = 0, flags: int = 0) -> None:
        super().__init__(text)
        self.ident = ident
        self.flags = flags


@dataclass(frozen=True, slots=True)
class Frame:
    """A decoded IPC message with the id and flags from its header."""

    ident: int
    flags: int
    text: bytes  #: UTF-8 XML without the final NUL
    part: int | None = None  #: index within a multipart message; None for a complete message


def encode(ident: int, flags: int, text: bytes, limit: int = DEFAULT_BUFFER) -> bytes:
    """Encode an IPC message in the format used before Pacemaker 3.0.1.

    It is compressed if its size, including the header and final NUL, reaches `limit` bytes.
    """
    return SharedPayload(text, limit).frame(ident, flags)


class SharedPayload:
    """A message body for many clients, compressed only once, on first use. Thread-safe."""

    def __init__(self, text: bytes, limit: int = DEFAULT_BUFFER) -> None:
        self.text = text
        self._limit = limit
        self._packed: bytes | None = None
        self._lock = threading.Lock()

    def frame(self, ident: int, flags: int) -> bytes:
        """Encode the payload as an IPC message in the format used before Pacemaker 3.0.1.

        It is compressed if it reaches the size limit.
        """
        plain = len(self.text) + 1
        if HEADER.size + plain < self._limit:
            return HEADER.pack(ident, HEADER.size + plain, 0, plain, 0, flags, VERSION) + self.text + b"\0"
        with self._lock:
            if self._packed is None:
                self._packed = bz2.compress(self.text + b"\0", _BZ2_LEVEL)
        size = len(self._packed)
        return HEADER.pack(ident, HEADER.size + size, 0, plain, size, flags | COMPRESSED, VERSION) + self._packed


def decode(message: bytes, limits: TextLimits = PRIVILEGED_XML_LIMITS) -> Frame:
    """Decode a message of either format, or one part of a multipart message. Raises FrameError."""
    if len(message) < HEADER.size:
        ident = struct.unpack_from("=i", message)[0] if len(message) >= 4 else 0
        raise FrameError(f"an IPC message of {len(message)} bytes is shorter than the header", ident)
    part, packed_size = None, 0
    if identify_format(message) is Format.LEGACY:
        ident, size, _error, plain_size, packed_size, flags, version = HEADER.unpack_from(message)
    else:
        ident, size, _error, plain_size, flags, version, number = MULTIPART_HEADER.unpack_from(message)
        if flags & (MULTIPART | MULTIPART_END):
            part = number
    if version > VERSION:
        raise FrameError(f"IPC header version {version} is newer than the supported {VERSION}", ident, flags)
    if size != len(message):
        raise FrameError(f"an IPC message of {len(message)} bytes declares a size of {size}", ident, flags)
    body = message[HEADER.size :]
    if packed_size:
        if packed_size != len(body):
            raise FrameError(
                f"the compressed IPC message body has {len(body)} bytes, but its header declares {packed_size}",
                ident,
                flags,
            )
        try:
            body = unpack(body, plain_size, limits)
        except ValueError as error:
            raise FrameError(str(error), ident, flags) from None
    if plain_size != len(body) or not plain_size:
        raise FrameError(
            f"the IPC message body has {len(body)} bytes, but its header declares {plain_size}", ident, flags
        )
    if body[-1] != 0:
        raise FrameError("the IPC message body does not end with NUL", ident, flags)
    return Frame(ident, flags, body[:-1], part)


def unpack(packed: bytes, plain_size: int, limits: TextLimits = PRIVILEGED_XML_LIMITS) -> bytes:
    """Decompress a bzip2 message body. Raises ValueError if it is damaged, too large or of unexpected size."""
    check_unpacked(plain_size, len(packed), limits)
    decompressor = bz2.BZ2Decompressor()
    try:
        plain = decompressor.decompress(packed, plain_size + 1)
    except (OSError, EOFError) as error:
        raise ValueError(f"the compressed IPC message is damaged: {error}") from None
    if len(plain) != plain_size:
        raise ValueError(f"the compressed IPC message has {len(plain)} bytes instead of {plain_size}")
    return plain


def text_of(element: etree._Element | str) -> bytes:
    """Serialize an XML element or string as the UTF-8 body of a message."""
    return (element if isinstance(element, str) else compact(element)).encode()
