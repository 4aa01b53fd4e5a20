"""The line-based grammar of corosync.conf (docs/protocols/totem.md 6.1)."""

from __future__ import annotations

import re
from enum import Enum, auto

from hashell.model.text.decoding import decode_text, encode_text

_BLANK = " \t\xa0\udca0\r\n"
_NO_BREAK_SPACES = re.compile("[\xa0\udca0]")  # in UTF-8 and in Latin-1


class Kind(Enum):
    """The type of a corosync.conf line: empty, section start, value, section end or unknown.

    A line is tested for the types in this order.
    """

    EMPTY = auto()  #: or a comment
    SECTION = auto()  #: `name {`
    VALUE = auto()  #: `name: rest`
    END = auto()  #: `}`
    UNKNOWN = auto()


_MARKS = ((Kind.SECTION, "{"), (Kind.VALUE, ":"), (Kind.END, "}"))


def read_line(raw: str) -> tuple[Kind, str, str]:
    """Return a line's type and the text before and after its delimiter."""
    line = raw.strip(_BLANK)
    if not line or line.startswith("#"):
        return Kind.EMPTY, "", ""
    for kind, mark in _MARKS:
        name, found, rest = line.partition(mark)
        if found:
            return kind, name.strip(_BLANK), rest.strip(_BLANK)
    return Kind.UNKNOWN, line, ""


def decode_conf(data: bytes) -> str:
    """Decode a corosync.conf into text that Corosync can read, replacing no-break spaces around keys and values."""
    return "\n".join(map(_replace_blanks, decode_text(data).split("\n")))


def _replace_blanks(line: str) -> str:
    if line.isascii():
        return line
    kind, _, value = read_line(line)
    kept = line.strip(_BLANK) if kind is Kind.EMPTY else value
    before, kept, after = line.rpartition(kept) if kept else (line, "", "")
    return _NO_BREAK_SPACES.sub(" ", before) + kept + (after if kind is Kind.EMPTY else "")


def is_portable(data: bytes) -> bool:
    """Return whether Corosync would parse the bytes of a corosync.conf the same way as hashell.

    hashell also reads encodings that Corosync does not, such as UTF-16. CRLF line endings and Latin-1 no-break spaces
    are no obstacle, because both programs accept them.
    """

    def split_words(content: bytes) -> list[list[bytes]]:
        return [line.split() for line in content.replace(b"\xa0", b" ").split(b"\n")]

    return split_words(data) == split_words(encode_text(decode_conf(data)))
