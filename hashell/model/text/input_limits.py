"""Limits on users' input, so that naming the wrong file costs little time and memory.

See docs/reference/input-files.md.
"""

from __future__ import annotations

import errno
import io
from typing import IO

MAX_TEXT_BYTES = 16 << 20
MAX_XML_BYTES = 128 << 20
MAX_LINES = 500_000
MAX_STATEMENT_LENGTH = 1 << 20
MAX_NESTING = 32
MAX_ERRORS = 50
#: The start of the reason in every InputTooLarge.
OVER_LIMIT = "it exceeds the limit of"
_CHUNK = 1 << 20


class InputTooLarge(OSError):
    """The input exceeds a limit. Callers report it like any other failure to read."""

    def __init__(self, limit: str) -> None:
        super().__init__(errno.EFBIG, f"{OVER_LIMIT} {limit}")


def read_stream(stream: IO[bytes] | io.BufferedIOBase, limit: int) -> bytes:
    """Read a stream to its end. Raises InputTooLarge after `limit` bytes."""
    data = io.BytesIO()
    while chunk := stream.read(_CHUNK):
        if data.tell() + len(chunk) > limit:
            raise InputTooLarge(f"{limit >> 20} MiB")
        data.write(chunk)
        if len(chunk) < _CHUNK:  # another read from a terminal would wait for a second Ctrl-D
            break
    return data.getvalue()
