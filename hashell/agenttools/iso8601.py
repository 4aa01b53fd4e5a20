"""`iso8601`: parse and convert dates, durations and periods as rules do. pcs validates its input with this tool."""

from __future__ import annotations

import argparse
import re

from hashell.agenttools.errors import ToolError
from hashell.agenttools.options import Options
from hashell.agenttools.output import Output, add_text
from hashell.model.exit_codes import ExitCode
from hashell.model.values.dates import UNITS, DateTime, add_units, from_epoch, parse_date
from hashell.model.values.misreadings import check_date
from hashell.settings import NodeSettings
from hashell.status.time_formats import host_now

_DURATION = re.compile(
    r"P(?:(-?\d{1,9})Y)?(?:(-?\d{1,9})M)?(?:(-?\d{1,9})W)?(?:(-?\d{1,9})D)?"
    r"T?(?:(-?\d{1,9})H)?(?:(-?\d{1,9})M)?(?:(-?\d{1,9})S)?",
    re.ASCII,
)

Duration = dict[str, int]


def run(settings: NodeSettings, words: list[str]) -> int:
    options = Options("iso8601", "Parse and convert ISO 8601 dates, durations and periods.")
    options.value("-d", "--date", text="a date, such as '2030-01-31 14:30 +01:00', 2030-031 or 2030-W05-4")
    options.add_argument("-n", "--now", action="store_const", dest="date", const="now", help="use the current time")
    options.value("-D", "--duration", text="a duration such as P1DT2H, which is added to --date")
    options.value("-p", "--period", text="a period: START/END, START/DURATION or DURATION/END")
    options.value("-E", "--expected", text="exit with 1 unless the resulting date is this text")
    options.command("-O", "--ordinal", text="show dates as year and day")
    options.command("-W", "--week", text="show dates as year, week and weekday")
    options.command("-S", "--epoch", text="show dates as seconds since 1970")
    options.switch("-L", "--local", text="show dates in their own time zone instead of UTC")
    options.add_output()
    given = options.parse(words)
    if given.date is None and given.duration is None and given.period is None:
        options.error("--date, --now, --duration or --period is required")
    with Output("iso8601", words, given) as out:
        result = _convert(given, out)
        if result and given.expected not in (None, result):
            out.code = ExitCode.ERROR
    return out.code


def _convert(given: argparse.Namespace, out: Output) -> str:
    """Write each given value in the selected form, and return the resulting date, or ""."""

    def write(label: str, tag: str, text: str) -> None:
        out.print(f"{label}: {text}")
        add_text(out.root, tag, text)

    for text in (given.date, *(given.period or "").split("/")):
        if text and (misread := check_date(text)) and misread.reading:
            out.warn(f"warning: {misread.describe('the date', text)}; {misread.hint}")
    result = ""
    date = None if given.date is None else _parse_date(given.date)
    if date is not None:
        result = _format_date(date, given.command, local=given.local)
        write("Current date/time" if given.date == "now" else "Date", "date", result)
    duration = None if given.duration is None else _parse_duration(given.duration)
    if duration is not None:
        write("Duration", "duration", _format_duration(duration))
    if given.period is not None:
        start, end = (_format_date(limit, given.command, local=given.local) for limit in _parse_period(given.period))
        out.print(f"Period: {start} to {end}")
        period = out.add("period")
        add_text(period, "start", start)
        add_text(period, "end", end)
    if date is not None and duration is not None:
        later = _add(date, duration)
        write("Duration ends at", "duration_ends", _format_date(later, given.command, local=True))
        result = _format_date(later, given.command, local=given.local)
    return result


def _parse_date(text: str) -> DateTime:
    date = host_now() if text == "now" else parse_date(text, host_now())
    if date is None:
        raise ToolError(f"'{text}' is not a date such as '2030-01-31 14:30'", ExitCode.INVALID_PARAM)
    return date


def _parse_duration(text: str) -> Duration:
    match = _DURATION.fullmatch(text)
    if not match or not match.lastindex:
        raise ToolError(f"'{text}' is not a duration such as P1DT2H", ExitCode.INVALID_PARAM)
    return dict(zip(UNITS, map(int, match.groups("0")), strict=True))


def _parse_period(text: str) -> tuple[DateTime, DateTime]:
    first, slash, second = text.partition("/")
    if not slash:
        first, second = "now", text
    if second.startswith("P") or not slash:
        start = _parse_date(first)
        return start, _add(start, _parse_duration(second))
    end = _parse_date(second)
    if first.startswith("P"):
        return _add(end, _parse_duration(first), sign=-1), end
    return _parse_date(first), end


def _add(date: DateTime, duration: Duration, sign: int = 1) -> DateTime:
    result = add_units(date, lambda unit: str(sign * duration[unit]))
    assert result is not None  # each amount has at most nine digits
    return result


def _format_date(moment: DateTime, form: str | None, *, local: bool) -> str:
    if form == "epoch":
        return str(moment.epoch())
    if not local:
        moment = from_epoch(moment.epoch())
    day, _, clock = moment.text().partition(" ")
    if form:
        day = moment.date().strftime("%Y-%j" if form == "ordinal" else "%G-W%V-%u")
    return f"{day} {clock}"


def _format_duration(duration: Duration) -> str:
    days = 7 * duration["weeks"] + duration["days"]
    seconds = 3600 * duration["hours"] + 60 * duration["minutes"] + duration["seconds"]
    calendar = ((duration["years"], "year", 4), (duration["months"], "month", 2), (days, "day", 2))
    text = "".join(f"{_count(number, unit, width)} " for number, unit, width in calendar if number)
    if seconds or not text:
        text += _count(seconds, "second")
    if abs(seconds) >= 60:
        clock = ((abs(seconds) // 3600, "hour"), (abs(seconds) // 60 % 60, "minute"), (abs(seconds) % 60, "second"))
        text += f" ({' '.join(_count(number, unit) for number, unit in clock if number)})"
    return text


def _count(number: int, unit: str, width: int = 1) -> str:
    return f"{number:{width}} {unit}{'s' * (number != 1)}"
