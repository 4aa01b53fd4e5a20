"""Validation and sanitizing of CIB element ids, and base names of clone instances."""

from __future__ import annotations

import re

_NOT_NAME = re.compile(r"[^\w.\-]", re.ASCII)
_NAME = re.compile(r"[^\W\d][\w.\-]*\Z")


def is_id(text: str) -> bool:
    """Return whether the text is an XML NCName: a letter or `_`, then letters, digits, `.`, `-` or `_`."""
    return bool(_NAME.match(text))


def sanitize_id(text: str) -> str:
    """Make a valid id: replace invalid characters with `.`, and prepend `_` if the first character requires it."""
    clean = _NOT_NAME.sub(".", text)
    return clean if not clean or clean[0].isalpha() or clean[0] == "_" else "_" + clean


def sanitize_nvpair_id(text: str) -> str:
    """Make text, such as an attribute name, usable in an nvpair id by replacing invalid characters with dots.

    See docs/protocols/daemons.md 4.
    """
    return _NOT_NAME.sub(".", text)


def base_name(id: str) -> str:
    """Strip the `:N` instance number from the id of a clone instance."""
    stem, colon, number = id.rpartition(":")
    return stem if colon and number.isdigit() and number.isascii() else id
