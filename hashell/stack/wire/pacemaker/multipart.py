"""Splitting and reassembly of the multipart messages of Pacemaker 3.0.1 and later (docs/protocols/ipc.md 2.3)."""

from __future__ import annotations

from dataclasses import replace

from hashell.model.text.untrusted_xml import PRIVILEGED_XML_LIMITS, TextLimits
from hashell.stack.wire.pacemaker.frame import (
    DEFAULT_BUFFER,
    MULTIPART,
    MULTIPART_END,
    MULTIPART_HEADER,
    VERSION,
    Frame,
    FrameError,
    decode,
)

#: Bytes of text in one part. Pacemaker reads into a buffer of the default size, whatever size was negotiated.
PART_SIZE = DEFAULT_BUFFER - MULTIPART_HEADER.size - 1


def split(ident: int, flags: int, text: bytes) -> list[bytes]:
    """Encode `text` in the multipart format, as one message if it fits and otherwise as numbered parts."""
    if len(text) <= PART_SIZE:
        return [_encode_part(ident, flags, 0, text)]
    parts = []
    for number, start in enumerate(range(0, len(text), PART_SIZE)):
        end = start + PART_SIZE
        position = MULTIPART if end < len(text) else MULTIPART | MULTIPART_END
        parts.append(_encode_part(ident, flags | position, number, text[start:end]))
    return parts


def _encode_part(ident: int, flags: int, number: int, text: bytes) -> bytes:
    size = len(text) + 1
    return MULTIPART_HEADER.pack(ident, MULTIPART_HEADER.size + size, 0, size, flags, VERSION, number) + text + b"\0"


class Reassembler:
    """Reassembles the parts received on one IPC channel into messages of at most `limits.size` bytes.

    Both of Pacemaker's header formats are accepted.
    """

    def __init__(self, limits: TextLimits = PRIVILEGED_XML_LIMITS) -> None:
        self._limits = limits
        self._first: Frame | None = None
        self._text = bytearray()
        self._next_part = 0
        self._rejected_id: int | None = None

    @property
    def buffered(self) -> int:
        """Return the bytes held for an incomplete message."""
        return len(self._text)

    def feed(self, message: bytes) -> Frame | None:
        """Add a received part, and return the complete message, or None if more parts must follow.

        Raises FrameError for an invalid message and then skips its remaining parts, so that it is answered only once.
        """
        try:
            return self._append(decode(message, self._limits))
        except FrameError as error:
            self.clear()
            self._rejected_id = error.ident
            raise

    def clear(self) -> None:
        """Discard the incomplete message, if any."""
        self._first = self._rejected_id = None
        self._text.clear()
        self._next_part = 0

    def _append(self, frame: Frame) -> Frame | None:
        if not frame.part:
            # A sender that times out between two parts continues with its next message.
            self.clear()
            if frame.part is None:
                return frame
            self._first = replace(frame, text=b"")
        elif frame.ident == self._rejected_id:
            return None
        first = self._first
        if first is None or (frame.ident, frame.part) != (first.ident, self._next_part):
            raise FrameError(
                f"part {frame.part} of multipart IPC message {frame.ident} is out of sequence", frame.ident, frame.flags
            )
        if len(self._text) + len(frame.text) > self._limits.size:
            raise FrameError(f"a multipart IPC message exceeds {self._limits.size} bytes", first.ident, first.flags)
        self._text += frame.text
        self._next_part += 1
        if not frame.flags & MULTIPART_END:
            return None
        # Only the first part of a proxied request has CLIENT_RESPONSE.
        complete = Frame(first.ident, first.flags & ~(MULTIPART | MULTIPART_END), bytes(self._text))
        self.clear()
        return complete
