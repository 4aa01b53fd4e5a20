"""Ids of CIB elements: which texts may be one, making one of any text, and what an instance is a copy of."""

from __future__ import annotations

import re

_NOT_NAME = re.compile(r"[^\w.\-]", re.ASCII)
_NAME = re.compile(r"[^\W\d][\w.\-]*\Z")


def is_id(text: str) -> bool:
    """True for an XML NCName: a letter or `_`, then letters, digits, `.`, `-`, `_`."""
    return bool(_NAME.match(text))


def sanitize_id(text: str) -> str:
    """Every character an id cannot have becomes `.`; a first one that cannot stand first gets `_` before it."""
    clean = _NOT_NAME.sub(".", text)
    return clean if not clean or clean[0].isalpha() or clean[0] == "_" else "_" + clean


def sanitize_nvpair_id(text: str) -> str:
    """The part of an id that follows others, such as a node attribute's name (docs/reference/daemons.md 4)."""
    return _NOT_NAME.sub(".", text)


def base_name(id: str) -> str:
    """What an instance of a clone is a copy of: the id without a trailing `:digits`."""
    stem, colon, number = id.rpartition(":")
    return stem if colon and number.isdigit() and number.isascii() else id
