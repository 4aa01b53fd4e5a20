"""Pacemaker Remote message framing: a 40-byte header, then XML with a final NUL.

The header and the payload must be sent in separate TLS records. Pacemaker's first read takes little more than the
header. If the payload were in the same record, it would stay unnoticed in the buffer of Pacemaker's TLS library.
Pacemaker would then never reply.
"""

from __future__ import annotations

import struct

from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS, TextLimits
from hashell.stack.wire.pacemaker.frame import unpack

MAGIC = 0xBADADBBD
VERSION = 1
# magic, version, message id, flags, total size, payload offset, compressed and uncompressed payload size
_FIELDS = "IIQQIIII"
SIZE = struct.calcsize(f"={_FIELDS}")
_SWAPPED = int.from_bytes(MAGIC.to_bytes(4, "little"), "big")
# Allows for header fields that later versions may add.
_LONGEST_HEADER = 4096


class RemoteFrameError(ValueError):
    """Received data is not a valid Pacemaker Remote message, or exceeds the size limit."""


def encode(number: int, text: bytes) -> tuple[bytes, bytes]:
    """Return a message's header and payload, to send as separate TLS records. `number` is the message id."""
    payload = text + b"\0"
    return struct.pack(f"={_FIELDS}", MAGIC, VERSION, number, 0, SIZE + len(payload), SIZE, 0, len(payload)), payload


class MessageReader:
    """Reassembles Pacemaker Remote messages from a byte stream."""

    def __init__(self, limits: TextLimits = PRIVILEGED_XML_LIMITS) -> None:
        self._limits = limits
        self._received = bytearray()

    @property
    def has_partial_message(self) -> bool:
        """Whether a partial message is buffered."""
        return bool(self._received)

    def feed(self, data: bytes) -> list[bytes]:
        """Add received bytes and return the completed messages without their NUL. Raises RemoteFrameError."""
        self._received += data
        texts = []
        while (text := self._take()) is not None:
            texts.append(text)
        return texts

    def _take(self) -> bytes | None:
        if len(self._received) < SIZE:
            return None
        total, offset, packed, plain = self._header()
        if len(self._received) < total:
            return None
        payload = bytes(self._received[offset:total])
        del self._received[:total]
        if packed:
            try:
                payload = unpack(payload, plain, self._limits)
            except ValueError as error:
                raise RemoteFrameError(str(error)) from None
        return payload.rstrip(b"\0")

    def _header(self) -> tuple[int, int, int, int]:
        """Validate the header and return the total size, payload offset, compressed size and uncompressed size."""
        magic = int.from_bytes(self._received[:4], "little")
        if magic not in (MAGIC, _SWAPPED):
            raise RemoteFrameError(f"not a Pacemaker Remote message: bad magic number {magic:#010x}")
        order = "<" if magic == MAGIC else ">"
        total, offset, packed, plain = struct.unpack_from(f"{order}{_FIELDS}", self._received)[4:]
        if max(total, plain) > self._limits.size:
            raise RemoteFrameError(
                f"a Pacemaker Remote message declares {max(total, plain)} bytes; the limit is {self._limits.size}"
            )
        if not SIZE <= offset <= min(total, _LONGEST_HEADER) or total - offset != (packed or plain):
            raise RemoteFrameError("the sizes in the header of a Pacemaker Remote message contradict each other")
        return total, offset, packed, plain
