"""Limits on users' input, so that naming the wrong file costs little time and memory.

See docs/reference/input-files.md.
"""

from __future__ import annotations

import errno
import io
from typing import IO

MAX_TEXT_BYTES = 16 << 20
MAX_XML_BYTES = 128 << 20
#: For JSON, TOML and INI files, whose parsers can need a hundred times the size of the text.
MAX_SETTINGS_BYTES = 1 << 20
MAX_LINES = 500_000
MAX_STATEMENTS = 30_000
MAX_WORDS = 600_000
MAX_STATEMENT_WORDS = 30_000
MAX_XML_LEVELS = 250
MAX_XML_TAGS = 1_000_000
MAX_XML_ATTRIBUTES = 2_500_000
MAX_ELEMENT_ATTRIBUTES = 2000
MAX_SECTIONS = 10_000
MAX_STATEMENT_LENGTH = 1 << 20
MAX_NESTING = 32
MAX_ERRORS = 50
#: The start of the reason in every InputTooLarge.
OVER_LIMIT = "it exceeds the limit of"
_CHUNK = 1 << 20
_XML_OBJECTS = (b"<primitive", b"<group", b"<clone", b"<bundle", b"<rsc_", b"<node ", b"<tag", b"<template")


class InputTooLarge(OSError):
    """The input exceeds a limit. Callers report it like any other failure to read."""

    def __init__(self, limit: str) -> None:
        super().__init__(errno.EFBIG, f"{OVER_LIMIT} {limit}")

    def __str__(self) -> str:
        return str(self.strerror)


def format_size(limit: int) -> str:
    return f"{limit >> 20} MiB" if limit >> 20 else f"{limit >> 10} KiB"


def read_stream(stream: IO[bytes] | io.BufferedIOBase, limit: int) -> bytes:
    """Read a stream to its end. Raises InputTooLarge after `limit` bytes."""
    data = io.BytesIO()
    while chunk := stream.read(_CHUNK):
        if data.tell() + len(chunk) > limit:
            raise InputTooLarge(format_size(limit))
        data.write(chunk)
        if len(chunk) < _CHUNK:  # another read from a terminal would wait for a second Ctrl-D
            break
    return data.getvalue()


def check_lines(text: str) -> None:
    """Raise InputTooLarge if a text has too many lines."""
    if text.count("\n") > MAX_LINES:
        raise InputTooLarge(f"{MAX_LINES:,} lines")


def check_statements(text: str) -> None:
    """Raise InputTooLarge if a script or configuration has too many lines, statements or words.

    The memory for a parsed text grows with these numbers, and hardly with its bytes. Comments do not count.
    """
    if len(text) <= MAX_STATEMENTS:
        return
    check_lines(text)
    statements = words = first_word = 0
    for line in map(str.strip, text.split("\n")):
        if not line or line.startswith("#") or len(line) > MAX_STATEMENT_LENGTH:  # the tokenizer refuses such a line
            continue
        words += len(line.split()) + line.count("<")  # embedded XML needs no spaces
        if words - first_word > MAX_STATEMENT_WORDS:
            raise InputTooLarge(f"{MAX_STATEMENT_WORDS:,} words in a statement")
        if words > MAX_WORDS:
            raise InputTooLarge(f"{MAX_WORDS:,} words")
        if not line.endswith("\\"):
            statements, first_word = statements + 1, words
        if statements > MAX_STATEMENTS:
            raise InputTooLarge(f"{MAX_STATEMENTS:,} statements")


def check_markup(data: bytes) -> None:
    """Raise InputTooLarge if XML has too many tags, attributes or configuration objects. Call it before parsing."""
    if len(data) <= MAX_STATEMENTS:
        return
    if data.count(b"<") > MAX_XML_TAGS:
        raise InputTooLarge(f"{MAX_XML_TAGS:,} XML tags")
    if data.count(b"=") > MAX_XML_ATTRIBUTES:
        raise InputTooLarge(f"{MAX_XML_ATTRIBUTES:,} XML attributes")
    if sum(map(data.count, _XML_OBJECTS)) > MAX_STATEMENTS:
        raise InputTooLarge(f"{MAX_STATEMENTS:,} configuration objects")
