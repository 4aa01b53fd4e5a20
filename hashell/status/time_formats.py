"""Parsing and formatting of dates, times of day and relative times."""

from __future__ import annotations

import re
import time
from datetime import datetime, timedelta, timezone, tzinfo

from hashell.client.diagnostics import CommandFailed
from hashell.model.diagnostics import HashellError
from hashell.model.values.dates import DateTime, local_now
from hashell.model.values.scalars import clamp_epoch

# In `crm report` syntax, m means months; with a leading minus, it means minutes.
_AGO = re.compile(r"(\d{1,6})([YmwdHMS])")
_BACK = re.compile(r"-(\d{1,9})([wdhms])", re.IGNORECASE)
_UNITS = {"Y": "years", "m": "months", "w": "weeks", "d": "days", "H": "hours", "M": "minutes", "S": "seconds"}


def host_now() -> DateTime:
    """Return the host's current local time for evaluating CIB rules."""
    return host_moment(int(time.time()))


def host_moment(seconds: int) -> DateTime:
    """Convert epoch seconds to the host's local time for evaluating CIB rules."""
    return local_now(seconds, time.localtime(seconds).tm_gmtoff)


def format_clock(epoch: float, now: float) -> str:
    """Format `epoch` as a time of day, including the date if it differs from that of `now`."""
    moment = datetime.fromtimestamp(clamp_epoch(epoch))
    same = moment.date() == datetime.fromtimestamp(now).date()
    return moment.strftime("%H:%M:%S" if same else "%Y-%m-%d %H:%M")


def format_span(seconds: float) -> str:
    """Format a duration in hours, minutes or seconds, such as `10 min`."""
    unit, size = next((each for each in (("h", 3600), ("min", 60)) if seconds >= 2 * each[1]), ("s", 1))
    return f"{round(seconds / size)} {unit}"


def parse_time(text: str, now: float) -> float:
    """Parse a time and return epoch seconds. Raises HashellError.

    `2H`, `1d`, `30M`, `2w`, `1m` (a month) and `1Y` count back from `now`. Anything else is a date or time of day in a
    format that dateutil accepts: `20200901`, `2020-09-01 12:30`, `2pm`, `15h22m`.
    """
    word = text.strip()
    try:
        if found := _AGO.fullmatch(word):
            return _ago(int(found[1]), _UNITS[found[2]], now)
        if found := _BACK.fullmatch(word):
            unit = found[2].lower()
            return _ago(int(found[1]), _UNITS[unit if unit in "wd" else unit.upper()], now)
        return now if word == "now" else _parse_absolute(word, now)
    except (ValueError, OverflowError, OSError) as error:
        zone = error.args[0] if isinstance(error, _UnknownZone) else ""
        raise HashellError(
            CommandFailed(
                message=f"'{text}' is not a time" + (f": time zone {zone} is unknown or ambiguous" if zone else ""),
                hint="use an offset such as +01:00, or omit the zone"
                if zone
                else 'use a relative time (2H, 1d, 30M), 14:30, 20260131 or "2026-01-31 14:30"',
                reason="invalid-time",
            )
        ) from None


class _UnknownZone(ValueError):
    """A time zone name is unknown or has no unique UTC offset."""


def _ago(count: int, unit: str, now: float) -> float:
    from dateutil.relativedelta import relativedelta

    return max(0.0, (datetime.fromtimestamp(now) - relativedelta(None, None, **{unit: count})).timestamp())


def _parse_absolute(word: str, now: float) -> float:
    from dateutil import parser

    if not any(c.isdigit() for c in word):  # dateutil would accept `sat`
        raise ValueError(word)
    today = datetime.fromtimestamp(now).replace(hour=0, minute=0, second=0, microsecond=0)
    found = parser.parse(word, default=today, tzinfos=_zone).timestamp()
    if found < 0:
        raise ValueError(word)
    return found


def _zone(name: str | None, offset: int | None) -> tzinfo | None:
    """Return the time zone for a UTC offset in seconds or an unambiguous name, defaulting to the local zone."""
    import zoneinfo

    from dateutil import tz

    if offset is not None:
        return timezone(timedelta(seconds=offset))
    if name is None or name in time.tzname:
        return tz.tzlocal()
    year = datetime.now().year
    known = {
        here.utcoffset()
        for key in zoneinfo.available_timezones()
        for month in (1, 7)
        if (here := datetime(year, month, 1, tzinfo=zoneinfo.ZoneInfo(key))).tzname() == name
    }
    if len(known) != 1:
        raise _UnknownZone(name)
    return timezone(known.pop() or timedelta())
