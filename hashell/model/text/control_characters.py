"""Filtering of control characters from untrusted text before it is written to a terminal."""

from __future__ import annotations

import re
from typing import TextIO

# C1 and bidirectional control characters, which hashell itself never writes.
_FOREIGN = re.compile("[\x7f-\x9f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")
# ASCII control characters. Colour sequences, which are common in logs, match as a whole.
_CONTROL = re.compile("\x1b\\[[\\d;]*m|[\x00-\x08\x0b-\x1f]")


def sanitize_stream(stream: TextIO) -> None:
    """Make an output stream replace C1 and bidirectional control characters with U+FFFD.

    The ESC character is left unchanged, because hashell writes terminal escape sequences itself.
    """
    write = stream.write
    stream.write = lambda text: write(_FOREIGN.sub("\ufffd", text))  # type: ignore[method-assign]


def strip_controls(text: str) -> str:
    """Remove colour sequences and all control characters except tab and newline."""
    return text if text.isprintable() else _FOREIGN.sub("", _CONTROL.sub("", text))


def show_controls(text: str, *, keep_colours: bool = False) -> str:
    """Replace ASCII control characters other than tab and newline with their Unicode pictures, such as U+240D."""

    def picture(found: re.Match[str]) -> str:
        first, rest = found[0][0], found[0][1:]
        return found[0] if rest and keep_colours else chr(0x2400 + ord(first)) + rest

    return _CONTROL.sub(picture, text)
