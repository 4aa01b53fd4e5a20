"""Infers the UTC offset of a report's logs, whose timestamps are mostly in local time."""

from __future__ import annotations

import json
import re
from collections import Counter
from collections.abc import Mapping, Sequence
from contextlib import suppress
from itertools import groupby

from lxml import etree

from hashell.history.legacy_logs import recognize_event
from hashell.history.log_files import LogFile
from hashell.history.log_parser import SampledClock, split_line
from hashell.model.values.scalars import integer_of

Sample = tuple[float, float]  #: an epoch time and the UTC offset at that time
_QUARTER_HOUR = 900
_WIDEST_OFFSET = 14 * 3600
_LOGGING_DELAY = 5  # seconds between an event and its log line
_DATE_ZONE = re.compile(r" (?:UTC|GMT|([+-])(\d\d)(\d\d)?)\s")


def find_clock(
    logs: Sequence[LogFile],
    inputs: Sequence[tuple[str, float]],
    cibs: Sequence[etree._Element],
    settings: Mapping[str, str],
) -> SampledClock:
    """Return the clock of one host's logs, without samples if its zone is unknown.

    `inputs` are the names and epoch times of the scheduler inputs, and `settings` the host's small files by name.
    """
    stated = [sample for log in logs for sample in log.offsets]
    inferred = _match_inputs(logs, inputs)
    if len(inferred) > 1 and not any(offset for _, offset in stated):
        stated = []  # an export in UTC says nothing about the logs in local time
    current = []  # the offset when the report was collected
    with suppress(ValueError, KeyError, TypeError, AttributeError, RecursionError):
        about = json.loads(settings.get("collected.json", ""))
        current = [(float(about.get("now", 0)), float(about["offset"]))]
    if not current and (zone := _DATE_ZONE.search(settings.get("date", ""))):
        sign, hours, minutes = zone.groups("0")
        current = [(0.0, (-1 if sign == "-" else 1) * (3600.0 * int(hours) + 60 * int(minutes)))]
    if not stated:
        inferred = inferred or _match_operations(logs, cibs)
        counts = Counter(offset for _, offset in inferred)
        usual = current[0][1] if current else max(counts, key=counts.__getitem__, default=0.0)
        # Only daylight saving time explains a second offset, and one match may be chance.
        possible = {usual, *(offset for offset in (usual - 3600, usual + 3600) if counts[offset] > 1)}
        stated = [sample for sample in inferred if sample[1] in possible]
    samples = stated + current
    return SampledClock(sample for sample in samples if abs(sample[1]) <= _WIDEST_OFFSET)


def _compare(line: str, when: float) -> list[Sample]:
    """Return the offset at which a line was logged at the epoch time `when`, if any time zone has it."""
    with suppress(ValueError, OverflowError, OSError):
        ahead = split_line(line, SampledClock(()), when)[0] - when
        offset = round(ahead / _QUARTER_HOUR) * _QUARTER_HOUR
        if abs(offset) <= _WIDEST_OFFSET and abs(ahead - offset) <= _LOGGING_DELAY:
            return [(when, float(offset))]
    return []


def _match_inputs(logs: Sequence[LogFile], inputs: Sequence[tuple[str, float]]) -> list[Sample]:
    """Compare the time of each input with the line that first names it. An idle DC repeats that every 15 minutes."""
    times: dict[str, list[float]] = {}
    for name, when in inputs:
        times.setdefault(name, []).append(when)
    samples: set[Sample] = set()
    for log in (log for log in logs if not log.offsets):
        for index, (name, group) in enumerate(groupby(log.calculations, key=lambda pair: pair[0])):
            found = {sample for _, line in group for when in times.get(name, ()) for sample in _compare(line, when)}
            if len(found) == 1 or (found and index):  # the log may begin amid the repeats
                samples.add(min(found))
    return sorted(samples)


def _match_operations(logs: Sequence[LogFile], cibs: Sequence[etree._Element]) -> list[Sample]:
    """Compare the last logged result of each operation with its time in the CIB. One match alone may be chance."""
    last = {}
    for line in (line for log in logs for line in log.results):
        if event := recognize_event(line):
            last[event["node"], event["resource"], event["action"]] = line
    samples: set[Sample] = set()
    for state in (state for cib in cibs for state in cib.iterfind("status/node_state")):
        for history in state.iter("lrm_resource"):
            for entry in history.iterchildren("lrm_rsc_op"):
                line = last.get((state.get("uname", ""), history.get("id", ""), entry.get("operation", "")), "")
                when = integer_of(entry, "last-rc-change") + integer_of(entry, "exec-time") / 1000
                samples.update(_compare(line, when))
    counts = Counter(offset for _, offset in samples)
    return [sample for sample in samples if counts[sample[1]] > 1]
