"""Pacemaker-compatible date handling: an ISO 8601 subset with quirks (docs/protocols/scheduler-model.md 6.4, 6.5).

The current time and the host's UTC offset are passed in as `now`. Only `format_local_time`, which formats for display,
reads the host's time zone.
"""

from __future__ import annotations

import calendar
import datetime
import re
from collections.abc import Callable

from hashell.lightclass import dataclass
from hashell.model.values.scalars import clamp_epoch, scan_integer

_EPOCH_ORDINAL = datetime.date(1970, 1, 1).toordinal()
_MAX_ORDINAL = datetime.date.max.toordinal()
DAY = 86400


@dataclass(frozen=True)
class DateTime:
    """A point in time with its UTC offset. The time of day and the offsets are in seconds."""

    ordinal: int  #: day number, 1 = 0001-01-01, local
    seconds: int  # since local midnight
    offset: int = 0  # from UTC, east positive
    host_offset: int = 0  # UTC offset of the evaluating host, used for dates without a zone

    def epoch(self) -> int:
        """Return the seconds since 1970-01-01 UTC."""
        return (self.ordinal - _EPOCH_ORDINAL) * DAY + self.seconds - self.offset

    def date(self) -> datetime.date:
        return datetime.date.fromordinal(self.ordinal)

    def plus(self, seconds: int) -> DateTime:
        days, rest = divmod(self.seconds + seconds, DAY)
        return DateTime(_clamp_ordinal(self.ordinal + days), rest, self.offset, self.host_offset)

    def text(self) -> str:
        """Format as `YYYY-MM-DD HH:MM:SS`, followed by `Z` or the UTC offset."""
        hours, rest = divmod(self.seconds, 3600)
        if self.offset:
            sign, size = ("-" if self.offset < 0 else "+"), abs(self.offset)
            zone = f" {sign}{size // 3600:02}:{size % 3600 // 60:02}"
        else:
            zone = "Z"
        return f"{self.date().isoformat()} {hours:02}:{rest // 60:02}:{rest % 60:02}{zone}"


def _clamp_ordinal(ordinal: int) -> int:
    return max(1, min(_MAX_ORDINAL, ordinal))


def from_epoch(seconds: int, host_offset: int = 0) -> DateTime:
    """Convert epoch seconds to a DateTime in UTC."""
    days, rest = divmod(seconds, DAY)
    return DateTime(_clamp_ordinal(_EPOCH_ORDINAL + days), rest, 0, host_offset)


def local_now(seconds: int, host_offset: int) -> DateTime:
    """Convert epoch seconds to a DateTime in the host's time zone."""
    days, rest = divmod(seconds + host_offset, DAY)
    return DateTime(_clamp_ordinal(_EPOCH_ORDINAL + days), rest, host_offset, host_offset)


_UNSIGNED = re.compile(r"(\d+)(?:-(\d+))?(?:-(\d+))?", re.ASCII)
_WEEK = re.compile(r"(\d+)-W(\d+)-(\d)", re.ASCII)
_COMPACT_DATE = re.compile(r"(\d{4})(\d{2})(\d{2})", re.ASCII)
_CLOCK = re.compile(r"(\d+)(?::(\d+))?(?::(\d+))?", re.ASCII)
_COMPACT_CLOCK = re.compile(r"(\d{1,2})(\d{1,2})?(\d{1,2})?", re.ASCII)
_DATE_CHARACTERS = re.compile(r"[0-9\-W]*", re.ASCII)
_TIME_FORM = r"(?:\d\d?:\d\d?:\d\d?|\d{6})(?:[.,]\d+)?|\d\d?:\d\d?|\d{4}|\d\d?"
_OFFSET_FORM = r"(?:[01]?\d|2[0-3])(?::[0-5]\d){0,2}|(?:[01]\d|2[0-3])[0-5]\d"
_DAY_FORM = r"\d+-\d+-\d+|\d{8}|\d+-\d{3}|\d+-W\d+-\d"
_ZONED_TIME_FORM = rf"(?:{_TIME_FORM})(?: *(?:Z|[+-](?:{_OFFSET_FORM})))?"
_WHOLE_DATE = rf"(?:(?i:epoch)|(?:{_DAY_FORM})(?:Z|[T ]{_ZONED_TIME_FORM})?|(?:T|(?=..:)){_ZONED_TIME_FORM}) *"
_ATTACHED_OFFSET = re.compile(r"[0-9:.,]+([+-].*)", re.ASCII)


def parse_date(text: str | None, now: DateTime) -> DateTime | None:
    """Parse a date, or return None. A time without a zone is local; a date without a time is midnight UTC.

    As in Pacemaker, fractions of a second and trailing text are ignored. `is_whole_date` detects the latter.
    """
    if not text:
        return None
    if text[:5].lower() == "epoch" and text[5:6] in ("", "/", " "):
        return from_epoch(0, now.host_offset)
    if text[0] == "T" or text[2:3] == ":":
        return _with_time(now.ordinal, text.removeprefix("T"), now)
    ordinal = _parse_day(text)
    if ordinal is None:
        return None
    end = _DATE_CHARACTERS.match(text).end()  # type: ignore[union-attr]
    if text[end : end + 1] in ("T", " ") and text[end + 1 :]:
        return _with_time(ordinal, text[end + 1 :], now)
    return DateTime(ordinal, 0, 0, now.host_offset)


def is_whole_date(text: str) -> bool:
    """Return whether a text that `parse_date` accepts has no part that it ignores, other than a second's fraction."""
    return re.fullmatch(_WHOLE_DATE, text, re.ASCII) is not None


def separate_offset(text: str) -> str:
    """Return a whole date with a space between its time and its UTC offset, if the offset follows immediately."""
    return re.sub(r"([T :][0-9:.,]+)([+-][0-9:]+ *)$", r"\1 \2", text)


def _parse_day(text: str) -> int | None:
    week = _WEEK.match(text)
    match = _UNSIGNED.match(text)
    try:
        if week:
            year, number, day = (int(part) for part in week.groups())
            return datetime.date.fromisocalendar(year, number, day).toordinal()
        if match is None:
            return None
        first, second, third = match.groups()
        if second is None:
            compact = _COMPACT_DATE.match(text)
            if compact is None:
                return None
            first, second, third = compact.groups()
        if third is not None:
            return datetime.date(int(first), int(second), int(third)).toordinal()
        start, day = datetime.date(int(first), 1, 1), int(second)
        length = 366 if calendar.isleap(start.year) else 365
        return start.toordinal() + day - 1 if 1 <= day <= length else None
    except (ValueError, OverflowError):
        return None


def _parse_time(text: str) -> int | None:
    """Parse HH[:MM[:SS]] or HHMMSS into seconds since midnight (86400 for 24:00:00), or return None."""
    match = _CLOCK.match(text)
    if match is None:
        return None
    hours, minutes, seconds = match.groups()
    if minutes is None:
        match = _COMPACT_CLOCK.match(text)
        assert match is not None
        hours, minutes, seconds = match.groups()
    h, m, s = int(hours), int(minutes or 0), int(seconds or 0)
    if (h, m, s) == (24, 0, 0):
        return DAY
    return h * 3600 + m * 60 + s if h < 24 and m < 60 and s < 60 else None


def _with_time(ordinal: int, text: str, now: DateTime) -> DateTime | None:
    seconds = _parse_time(text)
    if seconds is None:
        return None
    offset: int | None = now.host_offset
    zone, space = text.find("Z"), text.find(" ")
    attached = _ATTACHED_OFFSET.match(text)
    if zone >= 0:
        offset = 0
    elif attached and (given := _offset(attached[1])) is not None:
        offset = given
    elif space >= 0 and text[space:].strip():
        offset = _offset(text[space:].lstrip())
    if offset is None:
        return None
    return DateTime(_clamp_ordinal(ordinal + seconds // DAY), seconds % DAY, offset, now.host_offset)


def _offset(text: str) -> int | None:
    sign = -1 if text[0] == "-" else 1
    seconds = _parse_time(text[1:] if text[0] in "+-" else text)
    return None if seconds is None else sign * seconds


UNITS = ("years", "months", "weeks", "days", "hours", "minutes", "seconds")


def add_units(start: DateTime, get: Callable[[str], str | None]) -> DateTime | None:
    """Add a duration to a date, one unit (years, months and so on) at a time.

    `get` is called with the name of each unit in UNITS. It returns the amount to add as text, or None to skip that
    unit. The result is None if an amount is invalid.
    """
    result = start
    for unit in UNITS:
        text = get(unit)
        if text is None:
            continue
        count, _ = scan_integer(text)
        if count is None or abs(count) > 2**31:
            return None
        result = _plus_unit(result, unit, count)
    return result


def _plus_unit(at: DateTime, unit: str, count: int) -> DateTime:
    if unit not in ("years", "months"):
        size = {"weeks": 7 * DAY, "days": DAY, "hours": 3600, "minutes": 60, "seconds": 1}[unit]
        return at.plus(count * size)
    date = at.date()
    months = date.year * 12 + date.month - 1 + (12 * count if unit == "years" else count)
    year, month = divmod(months, 12)
    if not datetime.MINYEAR <= year <= datetime.MAXYEAR:
        return at.plus(_MAX_ORDINAL * DAY * (1 if count > 0 else -1))  # the last or first supported day
    if unit == "years":
        ordinal = datetime.date(year, 1, 1).toordinal() + date.timetuple().tm_yday - 1
    else:
        _, last_day = calendar.monthrange(year, month + 1)
        ordinal = datetime.date(year, month + 1, min(date.day, last_day)).toordinal()
    return at.plus((ordinal - at.ordinal) * DAY)


def format_local_time(epoch: float) -> str:
    """Format epoch seconds as local date and time, or as `-` for 0 (unknown)."""
    return f"{datetime.datetime.fromtimestamp(clamp_epoch(epoch)):%Y-%m-%d %H:%M:%S}" if epoch else "-"
