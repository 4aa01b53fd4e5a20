"""Values that the cluster reads in full, in part or not at all."""

from __future__ import annotations

import datetime

import pytest
from hypothesis import given
from hypothesis import strategies as st

from hashell.model.values import misreadings
from hashell.model.values.dates import from_epoch, parse_date, separate_offset

WHOLE = {
    "date": ["2027-03-06", "2027-03-06Z", "2027-065", "2027-W09-6 22:00", "20270306T220000Z", "02:00", "T02", "epoch"]
    + ["2027-03-06T22:00:00-08:00", "2027-03-06 22:00:00 +0530", "2027-03-06T22:00:00.5+05", "2027-3-6 2:00:00 Z"],
    "interval": ["0", "10", " 10 s ", "1.0s", "90sec", "5 minutes", "2H", "1500ms", "2000us", "PT1M30S", "P0DT1H"],
    "delay": ["5", "2000ms", "PT5S"],
    "integer": ["4", " -4 ", "+4"],
    "score": ["-INFINITY", "red", "10"],
    "percentage": ["80%", "80"],
    "number": ["1.5", "-.5", "1e3"],
    "version": ["1", "1.2.3"],
    "range": ["9", "9-16", "9-", "-16", "9 - 16"],
    "boolean": ["on", "No"],
}
READINGS = [
    ("date", "2027-03-06T22:00:00UTC", "2027-03-06 22:00:00 local time"),
    ("date", "2027-03-06T10:00PM", "2027-03-06 10:00:00 local time"),
    ("date", "2027-03-06T22.5", "2027-03-06 22:00:00 local time"),
    ("date", "2027-03-06T22:00:00\u221208:00", "2027-03-06 22:00:00 local time"),
    ("date", "2027-03-06T22:00:00+530", "2027-03-06 22:00:00 local time"),
    ("date", "2027-03-06T22:00:00+25:00", "2027-03-06 22:00:00 local time"),
    ("date", "2027-03-06T22:00:00+01:00[Europe/Zurich]", "2027-03-06 22:00:00Z"),
    ("date", "2027-03-06t22:00:00z", "2027-03-06 00:00:00Z"),
    ("date", "2027-03-06+05:30", "2027-03-06 00:00:00Z"),
    ("date", "2027-03", "2027-01-03 00:00:00Z"),
    ("date", "02:00h", "02:00:00 local time"),
    ("date", "2027-03-06 22:00 PST", None),
    ("interval", "1m30s", "1m"),
    ("interval", "0.5s", "0s"),
    ("interval", "1.5h", "1h"),
    ("interval", "1month", "1m"),
    ("interval", "500 milliseconds", "8h20m"),
    ("interval", "2000h", "49d17h2m47.295s"),
    ("interval", "P1D", "0s"),
    ("interval", "P1H1M", "30d1h"),
    ("timeout", "PT5S", None),
    ("delay", "1500ms", "1s"),
    ("integer", "4G", "4"),
    ("integer", "0x10", "0"),
    ("count", "2x", None),
    ("score", "-1,000", "-1"),
    ("percentage", "80.5%", "80%"),
    ("number", "1,5", "1"),
    ("version", "1.2-rc1", "1.2"),
    ("range", "1 5", "1"),
    ("range", "9,17", None),
    ("range", "22-6", None),
    ("boolean", "enabled", "false"),
]


@pytest.mark.parametrize("kind", WHOLE)
def test_value_that_is_used_in_full_is_accepted(kind: str) -> None:
    assert [text for text in WHOLE[kind] if getattr(misreadings, f"check_{kind}")(text)] == []


@pytest.mark.parametrize(("kind", "text", "reading"), READINGS)
def test_other_value_is_reported_with_the_clusters_reading(kind: str, text: str, reading: str | None) -> None:
    assert getattr(misreadings, f"check_{kind}")(text).reading == reading


@pytest.mark.parametrize(
    ("text", "exact"),
    [
        *[("1m30s", "90s"), ("1h 30min", "5400s"), ("1.5min", "90s"), ("0.5s", "500ms"), ("2d", "172800s")],
        *[("P2D", "172800s"), ("P1W", "604800s"), ("P1DT1M", "86460s"), ("pt5s", "5s"), ("5 milliseconds", "5ms")],
        *[(text, "") for text in ("1month", "P1M", "P1Y", "1m30", "30s1m", "1,5s", "0.0001s", "P60D", "-5", "P", "")],
    ],
)
def test_duration_with_one_meaning_has_an_exact_spelling(text: str, exact: str) -> None:
    assert misreadings.check_interval(text).exact == exact
    assert not exact or misreadings.check_interval(exact) is None


@given(st.datetimes(datetime.datetime(1971, 1, 1)), st.integers(-1439, 1439), st.sampled_from("T "))
def test_date_from_python_is_read_exactly(local: datetime.datetime, minutes: int, separator: str) -> None:
    date = local.replace(tzinfo=datetime.timezone(datetime.timedelta(minutes=minutes)))
    text = date.isoformat(separator)
    assert separate_offset(text) == f"{text[:-6]} {text[-6:]}"
    for form in (text, separate_offset(text)):
        assert misreadings.check_date(form) is None
        assert parse_date(form, from_epoch(0, 7200)).epoch() == date.replace(microsecond=0).timestamp()
