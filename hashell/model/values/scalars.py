"""Parsing of integers and booleans in the CIB, as leniently as Pacemaker does.

See docs/protocols/scheduler-model.md 2.1, 2.2.
"""

from __future__ import annotations

import re
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from lxml import etree

LL_MAX = 2**63 - 1
LL_MIN = -(2**63)
INT_MAX = 2147483647

# One day before the end of the year 9999, which can be displayed in every time zone.
_LAST_SECOND = 253402214400

_INTEGER = re.compile(r"[ \t\n\v\f\r]*([+-]?\d+)", re.ASCII)
_LONGEST = 20  #: digits that a number in 64 bits may have
_TRUE = frozenset({"true", "on", "yes", "y", "1"})
_FALSE = frozenset({"false", "off", "no", "n", "0"})


def scan_integer(text: str | None) -> tuple[int | None, str]:
    """Parse a leading integer like C's strtoll, clamped to 64 bits. Return (value or None, remaining text)."""
    if text is None:
        return None, ""
    match = _INTEGER.match(text)
    if match is None:
        return None, text
    return max(LL_MIN, min(LL_MAX, _decimal(match.group(1)))), text[match.end() :]


def _decimal(digits: str) -> int:
    """Convert digits to an integer. Overlong input, which int() may reject, yields a value just outside 64 bits."""
    if len(digits) > _LONGEST and len(digits.lstrip("+-0")) > _LONGEST:
        return LL_MIN - 1 if digits.startswith("-") else LL_MAX + 1
    return int(digits.lstrip("+-").lstrip("0") or "0") * (-1 if digits.startswith("-") else 1)


def integer(text: str | None, default: int = 0) -> int:
    """Return the leading integer of `text`, or `default` if there is none. Trailing text is ignored."""
    if text is None:
        return default
    if len(text) < _LONGEST - 1 and text.isdigit() and text.isascii():
        return int(text)
    value, _ = scan_integer(text)
    return default if value is None else value


def integer_of(element: etree._Element, name: str, default: int = 0) -> int:
    """Return the leading integer of an XML attribute, or `default` if there is none."""
    return integer(element.get(name), default)


def fits_64_bits(text: str) -> bool:
    """Return whether `text` starts with an integer that fits in 64 bits."""
    match = _INTEGER.match(text)
    return match is not None and LL_MIN <= _decimal(match.group(1)) <= LL_MAX


def clamp_epoch(epoch: float) -> float:
    """Clamp epoch seconds to the range that datetime can display, since a CIB may hold any number."""
    return min(max(epoch, 0), _LAST_SECOND)


def min_integer(text: str | None, minimum: int) -> int:
    """Parse an integer and clamp it between `minimum` and INT_MAX. Missing or invalid text yields `minimum`."""
    return min(max(integer(text, minimum), minimum), INT_MAX)


def boolean(text: str | None) -> bool | None:
    """Parse a Pacemaker boolean, or return None if the text is missing or invalid."""
    if text is None:
        return None
    lowered = text.lower()
    if lowered in _TRUE:
        return True
    return False if lowered in _FALSE else None


def is_true(text: str | None) -> bool:
    """Return whether the text is one of Pacemaker's spellings of true."""
    return text is not None and text.lower() in _TRUE
