"""Finds values that the cluster does not read as they are written.

Like Pacemaker's, the daemons' parsers ignore trailing text and fractions, and stored configurations depend on that.
Each function here returns None if the cluster uses the whole value, and otherwise explains what it does instead.
"""

from __future__ import annotations

import re
from fractions import Fraction

from hashell.lightclass import dataclass
from hashell.model.values.dates import from_epoch, is_whole_date, parse_date
from hashell.model.values.durations import milliseconds, parse_interval, readable_interval
from hashell.model.values.fence_parameters import seconds
from hashell.model.values.rules import parse_number, parse_range
from hashell.model.values.scalars import boolean, integer, scan_integer
from hashell.model.values.scores import parse_score

_FLAGS = re.ASCII | re.IGNORECASE
_MILLISECONDS = {
    **dict.fromkeys(("us", "usec", "usecs", "microsecond", "microseconds"), Fraction(1, 1000)),
    **dict.fromkeys(("ms", "msec", "msecs", "millisecond", "milliseconds"), Fraction(1)),
    **dict.fromkeys(("", "s", "sec", "secs", "second", "seconds"), Fraction(1000)),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), Fraction(60000)),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), Fraction(3600000)),
}
_DURATION = re.compile(r"\s*\+?(\d{1,30}(?:\.\d{0,30})?)\s*([a-z]*)\s*", _FLAGS)
# Days, weeks and years are missing, because the cluster counts one day or year too few.
_ISO_DURATION = re.compile(r"P(0+Y)?(\d+M)?(0+[WD])?(T(\d+H)?(\d+M)?|\d+H)?(\d+S)?", _FLAGS)
_NUMBER = re.compile(r"\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*", _FLAGS)
_VERSION = re.compile(r"\s*\d+(\.\d+)*\s*", _FLAGS)
_RANGE = re.compile(r"\s*\d*\s*(-\s*\d*\s*)?", _FLAGS)


@dataclass(frozen=True, slots=True)
class Misreading:
    """What the cluster reads instead of a value, or None if it cannot read it at all, and how to write the value."""

    reading: str | None
    hint: str

    def describe(self, subject: str, value: str) -> str:
        outcome = "cannot be read" if self.reading is None else f"is read as {self.reading}"
        return f"{subject} '{value}' {outcome}"


def check_date(text: str) -> Misreading | None:
    """Check an ISO 8601 date with an optional time and UTC offset."""
    hint = "write a date such as 2026-01-31 02:00:00 or 2026-01-31T02:00:00Z"
    here, elsewhere = (parse_date(text, from_epoch(0, offset)) for offset in (0, 1))
    if here is None or elsewhere is None:
        return Misreading(None, hint)
    if is_whole_date(text):
        return None
    reading = here.text() if here.offset == elsewhere.offset else f"{here.text().removesuffix('Z')} local time"
    has_day = text[0] != "T" and text[2:3] != ":"
    return Misreading(reading if has_day else reading.partition(" ")[2], hint)


def check_timeout(text: str) -> Misreading | None:
    """Check a duration with an optional unit."""
    return _check_duration(text, milliseconds(text))


def check_interval(text: str) -> Misreading | None:
    """Check a duration that may also be in ISO 8601 form."""
    return _check_duration(text, parse_interval(text))


def check_delay(text: str) -> Misreading | None:
    """Check a fence device's delay, which counts in whole seconds."""
    count = seconds(text)
    return _check_duration(text.strip(), None if count is None else count * 1000, "write whole seconds, such as 15s")


def _check_duration(
    text: str, read_ms: int | None, hint: str = "write one whole number and one unit, such as 1500ms, 90s or 24h"
) -> Misreading | None:
    if read_ms is None:
        return Misreading(None, hint)
    if _ISO_DURATION.fullmatch(text):
        return None
    match = _DURATION.fullmatch(text)
    if match and (unit := _MILLISECONDS.get(match[2].lower())) and Fraction(match[1]) * unit == read_ms:
        return None
    return Misreading(readable_interval(read_ms), hint)


def check_integer(text: str) -> Misreading | None:
    """Check an integer."""
    value, rest = scan_integer(text)
    if value is not None and not rest.strip():
        return None
    return Misreading(None if value is None else str(value), "write an integer without a unit or separators")


def check_count(text: str) -> Misreading | None:
    """Check an integer that the cluster replaces with its default if any text follows."""
    found = check_integer(text)
    return found and Misreading(None, found.hint)


def check_score(text: str) -> Misreading | None:
    """Check a score: an integer, INFINITY or a colour of node health."""
    is_word = scan_integer(text)[0] is None and parse_score(text) is not None
    return None if is_word else check_integer(text)


def check_percentage(text: str) -> Misreading | None:
    """Check a whole percentage, whose sign is optional."""
    found = check_integer(text.rstrip("% "))
    return found and Misreading(f"{integer(text)}%" if integer(text) > 0 else None, "write a percentage such as 80%")


def check_number(text: str) -> Misreading | None:
    """Check a decimal number in a rule."""
    if _NUMBER.fullmatch(text):
        return None
    value = parse_number(text)
    return Misreading(None if value is None else f"{value:g}", "write a number such as 1.5")


def check_version(text: str) -> Misreading | None:
    """Check a version in a rule."""
    if _VERSION.fullmatch(text):
        return None
    return Misreading(".".join(str(integer(part)) for part in text.split(".")), "write a version such as 1.2.3")


def check_range(text: str) -> Misreading | None:
    """Check a field of a `date_spec`. A descending range counts as unreadable, because it never matches."""
    hint = "write one number or an ascending range such as 9-16; join several expressions with `or`"
    limits = parse_range(text)
    if limits is None or limits[0] > limits[1]:
        return Misreading(None, hint)
    return None if _RANGE.fullmatch(text) else Misreading(str(limits[0]), hint)


def check_boolean(text: str) -> Misreading | None:
    """Check a boolean that is false unless it is one of the spellings of true."""
    return Misreading("false", "write true or false") if boolean(text) is None else None
