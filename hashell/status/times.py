"""Moments as people read and type them: a date, a time of day, how long ago."""

from __future__ import annotations

import re
import time
from datetime import datetime, timedelta, timezone, tzinfo

from hashell.client.diagnostics import CommandFailed
from hashell.model.dates import DateTime, local_now
from hashell.model.diagnostics import HashellError
from hashell.model.values import in_calendar

#: As `crm report` has it, where m is a month; and with a minus, where m is a minute.
_AGO = re.compile(r"(\d{1,6})([YmwdHMS])")
_BACK = re.compile(r"-(\d{1,9})([wdhms])", re.IGNORECASE)
_UNITS = {"Y": "years", "m": "months", "w": "weeks", "d": "days", "H": "hours", "M": "minutes", "S": "seconds"}


def host_now() -> DateTime:
    """The present on this machine, as rules of a CIB want it."""
    return host_moment(int(time.time()))


def host_moment(seconds: int) -> DateTime:
    """The same for any time, in epoch seconds."""
    return local_now(seconds, time.localtime(seconds).tm_gmtoff)


def clock(epoch: float, now: float) -> str:
    """A time of day, with the date when that was another day."""
    moment = datetime.fromtimestamp(in_calendar(epoch))
    same = moment.date() == datetime.fromtimestamp(now).date()
    return moment.strftime("%H:%M:%S" if same else "%Y-%m-%d %H:%M")


def span(seconds: float) -> str:
    """`10 min`: a duration by its largest unit that tells enough."""
    unit, size = next((each for each in (("h", 3600), ("min", 60)) if seconds >= 2 * each[1]), ("s", 1))
    return f"{round(seconds / size)} {unit}"


def parse_time(text: str, now: float) -> float:
    """Epoch seconds of a moment. Raises HashellError.

    `2H`, `1d`, `30M`, `2w`, `1m` (a month) and `1Y` are so long ago. Everything else is a date or a time of the day, in
    any of the forms that dateutil knows: `20200901`, `2020-09-01 12:30`, `2pm`, `15h22m`.
    """
    word = text.strip()
    try:
        if found := _AGO.fullmatch(word):
            return _ago(int(found[1]), _UNITS[found[2]], now)
        if found := _BACK.fullmatch(word):
            unit = found[2].lower()
            return _ago(int(found[1]), _UNITS[unit if unit in "wd" else unit.upper()], now)
        return now if word == "now" else _moment(word, now)
    except (ValueError, OverflowError, OSError) as error:
        zone = error.args[0] if isinstance(error, _UnknownZone) else ""
        raise HashellError(
            CommandFailed(
                message=f"'{text}' is not a time" + (f": {zone} may be several time zones, or none" if zone else ""),
                hint="write +01:00 for the zone, or leave it out"
                if zone
                else 'write 2H, 1d or 30M for so long ago, 14:30, 20260131, or "2026-01-31 14:30"',
                reason="invalid-time",
            )
        ) from None


class _UnknownZone(ValueError):
    """A name of a time zone that does not say how far it is from UTC."""


def _ago(count: int, unit: str, now: float) -> float:
    from dateutil.relativedelta import relativedelta

    return max(0.0, (datetime.fromtimestamp(now) - relativedelta(None, None, **{unit: count})).timestamp())


def _moment(word: str, now: float) -> float:
    from dateutil import parser

    if not any(c.isdigit() for c in word):  # dateutil would take `sat`
        raise ValueError(word)
    today = datetime.fromtimestamp(now).replace(hour=0, minute=0, second=0, microsecond=0)
    found = parser.parse(word, default=today, tzinfos=_zone).timestamp()
    if found < 0:
        raise ValueError(word)
    return found


def _zone(name: str | None, offset: int | None) -> tzinfo | None:
    """A zone by its distance from UTC in seconds, this machine's, or one by a name that all who use it mean alike."""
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
