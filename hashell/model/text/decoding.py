"""Decoding of text files written by any editor on any operating system."""

from __future__ import annotations

import codecs
import re

NOT_TEXT = "it is not UTF-8 text"
_QUOTED_VALUE_OR_CR = re.compile(r'(="[^"\n]*")(?!\S)|\r')


def encode_text(text: str) -> bytes:
    """Encode as UTF-8, restoring the bytes that `decode_text` could not decode."""
    return text.encode("utf-8", "surrogateescape")


def decode_value(data: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32 and drop a byte order mark, but change nothing else. Raises UnicodeError."""
    return data.decode(_detect_encoding(data)).removeprefix("\ufeff")


def decode_text(data: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32 into text with LF line ends and no byte order mark.

    Legacy encodings are not guessed: invalid bytes become surrogate escapes, which readers accept only in comments.
    """
    try:
        text = data.decode(_detect_encoding(data), "surrogateescape")
    except UnicodeDecodeError:  # truncated UTF-16 or binary data: the reader will refuse its first bytes
        text = data.decode("utf-8", "surrogateescape")
    text = text.removesuffix("\x1a").replace("\r\r\n", "\n").replace("\r\n", "\n")  # Ctrl-Z ends DOS files
    if 0 < text.count("\r") <= text.count("\n"):
        # A saved configuration can have a carriage return inside a value.
        text = _QUOTED_VALUE_OR_CR.sub(lambda found: found[1] or "\n", text)
    else:
        text = text.replace("\r", "\n")
    # Concatenated files have a mark at the start of each part.
    return text.lstrip("\ufeff").replace("\n\ufeff", "\n")


def _detect_encoding(data: bytes) -> str:
    if data.startswith((codecs.BOM_UTF32_LE, codecs.BOM_UTF32_BE)):
        return "utf-32"
    if data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        return "utf-16"
    # Configuration files start with an ASCII character, which has one zero byte in UTF-16.
    if data[:2].count(0) == 1:
        return "utf-16-le" if data[0] else "utf-16-be"
    return "utf-8"
