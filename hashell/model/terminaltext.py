"""Text that others wrote, for a terminal: characters that would steer it are not given to it."""

from __future__ import annotations

import re
from typing import TextIO

#: 8-bit control characters, and those that turn the direction of what follows. No program of ours writes any.
_FOREIGN = re.compile("[\x7f-\x9f\u061c\u200e\u200f\u202a-\u202e\u2066-\u2069]")
#: What programs colour their logs with goes as a whole.
_CONTROL = re.compile("\x1b\\[[\\d;]*m|[\x00-\x08\x0b-\x1f]")


def guard(stream: TextIO) -> None:
    """Have what would steer the terminal of a stream shown as a sign. Escapes stay: they may be our own."""
    write = stream.write
    stream.write = lambda text: write(_FOREIGN.sub("\ufffd", text))  # type: ignore[method-assign]


def harmless(text: str) -> str:
    """Text of others without any control character but tabs and ends of lines."""
    return text if text.isprintable() else _FOREIGN.sub("", _CONTROL.sub("", text))


def show_controls(text: str, *, keep_colours: bool = False) -> str:
    """Replace ASCII control characters other than tab and newline with their Unicode pictures, such as U+240D."""

    def picture(found: re.Match[str]) -> str:
        first, rest = found[0][0], found[0][1:]
        return found[0] if rest and keep_colours else chr(0x2400 + ord(first)) + rest

    return _CONTROL.sub(picture, text)
