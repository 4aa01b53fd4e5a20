"""Decoding of text files written by any editor on any operating system."""

from __future__ import annotations

import codecs

#: Replaces invalid bytes. A reader accepts it in comments and refuses it elsewhere.
UNDECODABLE = "\ufffd"


def decode_text(data: bytes) -> str:
    """Decode UTF-8, UTF-16 or UTF-32 into text with LF line ends and no byte order mark.

    Legacy encodings are not guessed: their ASCII part is kept, and invalid bytes become UNDECODABLE.
    """
    text = data.decode(_detect_encoding(data), "replace").replace("\r\n", "\n").replace("\r", "\n")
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
