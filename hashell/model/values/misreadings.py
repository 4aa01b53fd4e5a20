"""Finds values that the cluster does not read as they are written.

Like Pacemaker's, the daemons' parsers ignore trailing text and fractions, and stored configurations depend on that.
Each function here returns None if the cluster uses the whole value, and otherwise explains what it does instead.
If the value has only one possible meaning, the result has a spelling that the cluster reads with that meaning.
"""

from __future__ import annotations

import re
from fractions import Fraction

from hashell.lightclass import dataclass
from hashell.model.values.dates import DateTime, from_epoch, is_whole_date, parse_date
from hashell.model.values.durations import UINT_MAX, milliseconds, parse_interval, readable_interval
from hashell.model.values.fence_parameters import seconds
from hashell.model.values.rules import parse_number, parse_range
from hashell.model.values.scalars import INT_MAX, boolean, integer, scan_integer
from hashell.model.values.scores import INFINITY, parse_score

_FLAGS = re.ASCII | re.IGNORECASE
_MILLISECONDS = {
    **dict.fromkeys(("us", "usec", "usecs", "microsecond", "microseconds"), Fraction(1, 1000)),
    **dict.fromkeys(("ms", "msec", "msecs", "millisecond", "milliseconds"), Fraction(1)),
    **dict.fromkeys(("", "s", "sec", "secs", "second", "seconds"), Fraction(1000)),
    **dict.fromkeys(("m", "min", "mins", "minute", "minutes"), Fraction(60000)),
    **dict.fromkeys(("h", "hr", "hrs", "hour", "hours"), Fraction(3600000)),
    **dict.fromkeys(("d", "day", "days"), Fraction(86400000)),
    **dict.fromkeys(("w", "week", "weeks"), Fraction(604800000)),
}
_AMOUNT = r"\d{1,30}(?:\.\d{0,30})?|\.\d{1,30}"
_DURATION_PART = re.compile(rf"({_AMOUNT})\s*([a-z]*)\s*", _FLAGS)
# Years and months have no fixed length. As in Pacemaker, the T is optional where no M is ambiguous.
_ISO_DURATION = re.compile(
    rf"P(?:0+Y)?(?:0+M)?(?:(?P<w>{_AMOUNT})W)?(?:(?P<d>{_AMOUNT})D)?"
    rf"(?P<time>T)?(?:(?P<h>{_AMOUNT})H)?(?(time)(?:(?P<m>{_AMOUNT})M)?)(?:(?P<s>{_AMOUNT})S)?",
    _FLAGS,
)
_WHOLE_FRACTION = re.compile(r"\s*([+-]?\d+)\.0{0,2}\s*", _FLAGS)  # 1.000 may be a thousand
_NUMBER = re.compile(r"\s*[+-]?(\d+\.?\d*|\.\d+)(e[+-]?\d+)?\s*", _FLAGS)
_VERSION = re.compile(r"\s*\d+(\.\d+)*\s*", _FLAGS)
_RANGE = re.compile(r"\s*\d*\s*(-\s*\d*\s*)?", _FLAGS)


@dataclass(frozen=True, slots=True)
class Misreading:
    """What the cluster reads instead of a value, or None if it cannot read it at all, and how to write the value.

    `exact` is a spelling that the cluster reads as the value was meant, or "" if the meaning is unclear.
    """

    reading: str | None
    hint: str
    exact: str = ""

    def describe(self, subject: str, value: str) -> str:
        outcome = "cannot be read" if self.reading is None else f"is read as {self.reading}"
        return f"{subject} '{value}' {outcome}"


def check_date(text: str) -> Misreading | None:
    """Check an ISO 8601 date with an optional time and UTC offset."""
    hint = "write a date such as 2026-01-31 02:00:00 or 2026-01-31T02:00:00Z"
    exact = re.sub(r"(?<=\d) ?(UTC|GMT)$", "Z", text.strip().upper())
    if ":" not in exact or not is_whole_date(exact) or parse_date(exact, from_epoch(0)) is None:
        exact = ""
    here, elsewhere = (parse_date(text, from_epoch(0, offset)) for offset in (0, 1))
    if here is None or elsewhere is None:
        return Misreading(None, hint, exact)
    if is_whole_date(text):
        return None
    reading = here.text() if here.offset == elsewhere.offset else f"{here.text().removesuffix('Z')} local time"
    has_day = text[0] != "T" and text[2:3] != ":"
    return Misreading(reading if has_day else reading.partition(" ")[2], hint, exact)


def exact_date(text: str, now: DateTime) -> DateTime | None:
    """Return the time that a date in a command's option means, or None if that is unclear."""
    found = check_date(text)
    return parse_date(found.exact if found else text, now)


def check_timeout(text: str) -> Misreading | None:
    """Check a duration with an optional unit."""
    read_ms = milliseconds(text)
    return _check_duration(text, read_ms and min(read_ms, INT_MAX), INT_MAX)


def exact_milliseconds(text: str) -> int | None:
    """Return the milliseconds that a duration in a command's option means, or None if that is unclear."""
    meant = _parse_written_duration(text.strip())
    return None if meant is None else int(meant)


def check_interval(text: str) -> Misreading | None:
    """Check a duration that may also be in ISO 8601 form."""
    return _check_duration(text, parse_interval(text), UINT_MAX)


def check_delay(text: str) -> Misreading | None:
    """Check a fence device's delay, which counts in whole seconds."""
    count = seconds(text)
    found = _check_duration(text, None if count is None else count * 1000, UINT_MAX)
    if found is None or (found.exact and not found.exact.endswith("ms")):
        return found
    return Misreading(found.reading, "write whole seconds, such as 15s")


def _check_duration(text: str, read_ms: int | None, longest_ms: int) -> Misreading | None:
    meant = _parse_written_duration(text.strip())
    if meant is not None and meant == read_ms:
        return None
    reading = None if read_ms is None else readable_interval(read_ms)
    if meant is None or meant.denominator != 1:
        return Misreading(reading, "expected a duration such as 1500ms, 90s, 2min or 24h")
    if meant > longest_ms:
        return Misreading(reading, f"expected a duration of at most {longest_ms // 86400000} days")
    exact = f"{meant}ms" if meant % 1000 else f"{meant // 1000}s"
    return Misreading(reading, f"write {exact}", exact)


def _parse_written_duration(text: str) -> Fraction | None:
    """Return the milliseconds that a person means by a duration such as `1m30s` or `P1D`, or None if it is unclear."""
    if iso := _ISO_DURATION.fullmatch(text):
        parts = [(iso[unit], unit) for unit in "wdhms" if iso[unit]]
        if not parts and "0" in text:
            return Fraction(0)
    else:
        rest, parts = text.removeprefix("+"), []
        while len(parts) < len(_MILLISECONDS) and (part := _DURATION_PART.match(rest)):
            parts.append((part[1], part[2].lower()))
            rest = rest[part.end() :]
        if rest or (len(parts) > 1 and not all(unit for _, unit in parts)):
            return None
    sizes = [_MILLISECONDS.get(unit, Fraction(0)) for _, unit in parts]
    if not parts or not all(sizes) or sizes != sorted(set(sizes), reverse=True):
        return None
    return sum((Fraction(amount) * size for (amount, _), size in zip(parts, sizes, strict=True)), Fraction(0))


def check_integer(text: str, limit: int = INT_MAX) -> Misreading | None:
    """Check an integer whose magnitude the cluster cuts to `limit`."""
    value, rest = scan_integer(text)
    if value is not None and abs(value) > limit:
        return Misreading(str(max(-limit, min(value, limit))), f"expected an integer of at most {limit}")
    if value is not None and not rest.strip():
        return None
    whole = _WHOLE_FRACTION.fullmatch(text)
    hint = "expected an integer without a unit or separators"
    return Misreading(None if value is None else str(value), hint, whole[1] if whole else "")


def check_count(text: str) -> Misreading | None:
    """Check an integer that the cluster replaces with its default if any text follows."""
    found = check_integer(text)
    return found and Misreading(None, found.hint, found.exact)


def check_score(text: str) -> Misreading | None:
    """Check a score: an integer, INFINITY or a colour of node health."""
    value, hint = scan_integer(text)[0], "expected an integer or INFINITY"
    if value is None and parse_score(text) is not None:
        return None
    if infinite := re.fullmatch(r"\s*\+?(-?)inf(inity)?\s*", text, _FLAGS):
        return Misreading(None, hint, f"{infinite[1]}INFINITY")
    if value is not None and abs(value) > INFINITY:
        reading = "INFINITY" if value > 0 else "-INFINITY"
        return Misreading(reading, f"write {reading}, or an integer below {INFINITY}")
    found = check_integer(text)
    return found and Misreading(found.reading, hint, found.exact)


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


def check_range(text: str, lowest: int = 0, highest: int = INT_MAX) -> Misreading | None:
    """Check a field of a `date_spec`, whose values run from `lowest` to `highest`.

    A descending range counts as unreadable, because it never matches.
    """
    hint = "write one number or an ascending range such as 9-16; join several expressions with `or`"
    limits = parse_range(text)
    if limits is None or limits[0] > limits[1]:
        return Misreading(None, hint)
    first = limits[1] if text.lstrip().startswith("-") else limits[0]
    if first < lowest or limits[0] > highest:
        return Misreading(None, f"expected numbers from {lowest} to {highest}")
    return None if _RANGE.fullmatch(text) else Misreading(str(limits[0]), hint)


def check_boolean(text: str) -> Misreading | None:
    """Check a boolean that is false unless it is one of the spellings of true."""
    return Misreading("false", "expected true or false") if boolean(text) is None else None
