"""Time spans in milliseconds, as intervals, timeouts and delays (docs/protocols/scheduler-model.md 2.4, 6.5)."""

from __future__ import annotations

import re
from functools import lru_cache

from hashell.model.values.scalars import integer, scan_integer

UINT_MAX = 4294967295

_FRACTION = re.compile(r"[0-9.]*", re.ASCII)
_ISO_PART = re.compile(r"(\d+)([A-Za-z])", re.ASCII)


@lru_cache(maxsize=1024)  # a configuration has thousands of operations, and few different times
def milliseconds(text: str | None) -> int | None:
    """Parse a duration with an optional unit (s, ms, us, m…, h…; default s) into ms; None if invalid or negative.

    Fractions are truncated. Units are matched by prefix, so `month` means minutes.
    """
    value, rest = scan_integer(text)
    if value is None or value < 0:
        return None
    unit = rest[_FRACTION.match(rest).end() :].lstrip().lower()  # type: ignore[union-attr]
    if not unit or unit.startswith("s"):
        return value * 1000
    if unit.startswith("ms"):
        return value
    if unit.startswith("us"):
        return value // 1000
    if unit.startswith("m"):
        return value * 60000
    return value * 3600000 if unit.startswith("h") else None


def is_same_duration(one: str | None, other: str | None) -> bool:
    """Return whether two durations are equal in any units. Invalid durations are compared as text."""
    first, second = milliseconds(one), milliseconds(other)
    return one == other if first is None or second is None else first == second


def iso_seconds(text: str) -> int | None:
    """Parse an ISO 8601 duration into seconds, or return None if it is invalid.

    It reproduces a Pacemaker quirk: days and years count as one less than written, so P1D is 0 seconds.
    """
    years = months = days = seconds = 0
    rest, after_t = text[1:], False
    if not rest:
        return None
    while rest:
        if rest[0] == "T":
            after_t, rest = True, rest[1:]
            continue
        match = _ISO_PART.match(rest)
        if match is None:
            return None
        count, unit, rest = int(match.group(1)), match.group(2).upper(), rest[match.end() :]
        if unit == "Y":
            years = count
        elif unit == "M" and not after_t:
            months = count
        elif unit in "MHS":
            seconds += count * {"M": 60, "H": 3600, "S": 1}[unit]
        elif unit in "WD":
            days += count * (7 if unit == "W" else 1)
        else:
            return None
    total = sum(366 if y % 4 == 0 and (y % 100 != 0 or y % 400 == 0) else 365 for y in range(1, min(years, 9999)))
    total += months * 30 + (days - 1 if days > 0 else 0)
    return total * 86400 + seconds


def parse_interval(text: str | None) -> int | None:
    """Parse an interval into milliseconds, capped at 32 bits. Return 0 if absent and None if invalid."""
    if text is None:
        return 0
    if text.startswith("P"):
        seconds = iso_seconds(text)
        return None if seconds is None else min(seconds * 1000, 4294967000)
    value = milliseconds(text)
    return None if value is None else min(value, UINT_MAX)


def interval_ms(text: str | None) -> int:
    """Parse an interval into milliseconds, returning 0 if it is absent or invalid."""
    return parse_interval(text) or 0


def history_interval(text: str | None) -> int:
    """Parse the `interval` of a history entry (plain milliseconds), returning 0 if invalid or out of range."""
    value = integer(text)
    return value if 0 <= value <= UINT_MAX else 0


def ms_to_s(ms: int) -> int:
    """Round milliseconds to seconds, with a minimum of 1 for any positive value."""
    if ms <= 0:
        return 0
    return 1 if ms < 1000 else (ms + 500) // 1000


def readable_interval(ms: int) -> str:
    """Format milliseconds like `1d2h3m4s`, `1.500s`, `200ms` or `0s`."""
    days, rest = divmod(ms, 86400000)
    hours, rest = divmod(rest, 3600000)
    minutes, rest = divmod(rest, 60000)
    seconds, left = divmod(rest, 1000)
    text = "".join(f"{count}{unit}" for count, unit in ((days, "d"), (hours, "h"), (minutes, "m")) if count)
    if seconds:
        text += f"{seconds}.{left:03}s" if left else f"{seconds}s"
    elif left:
        text += f"{left}ms"
    return text or "0s"
