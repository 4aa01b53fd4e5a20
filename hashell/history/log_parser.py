"""Parsing and merging of hashell, Pacemaker, Corosync, syslog and journal lines, without I/O.

Journal timestamps include a UTC offset. The others use the node's local time, and syslog also omits the year. A message
found in both a log file and the journal counts once.
"""

from __future__ import annotations

import re
from bisect import bisect_left
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from datetime import datetime, timedelta
from functools import cached_property

from hashell.history import legacy_logs
from hashell.lightclass import dataclass, field
from hashell.model.events import Event, EventId, decode_line
from hashell.model.result_codes import OcfCode
from hashell.model.text.control_characters import strip_controls
from hashell.model.text.excerpts import summarize
from hashell.model.values.dates import format_local_time

_JOURNAL = re.compile(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)([.,]\d+)?(Z|[+-]\d\d:?\d\d) (\S+) +(.*)\Z", re.DOTALL)
_OURS = re.compile(r"(\d{4}-\d\d-\d\d[ T]\d\d:\d\d:\d\d)([.,]\d+)? (\S+) +(.*)\Z", re.DOTALL)
_SYSLOG = re.compile(r"([A-Z][a-z]{2} +\d{1,2} \d\d:\d\d:\d\d)([.,]\d+)? +(?:\[(\d+)\] +)?(\S+) +(.*)\Z", re.DOTALL)
_HOST = re.compile(r"(?!(?:ERROR|FATAL|WARN|WARNING|INFO|DEBUG)$)\w(?:[\w.:-]*\w)?")
_PROCESS = re.compile(r"(\S+?):?\s*\[(\d+)\]:?\s+(.*)", re.DOTALL)
#: Only Pacemaker's own log names the function: before the severity since 2.0, and after it in 1.1.
_FUNCTION = re.compile(r"^\([\w.:@-]+\)\s+|^(?:[a-z]+_\w+|LogActions?):\s+")
_SEVERITY = re.compile(r"(?:trace|debug|info|notice|warning|error|crit(?:ical)?|alert|emerg)\b:?\s*", re.IGNORECASE)
# Maximum difference in seconds between a message's timestamps in a log file and in the journal.
_SAME = 2.0
# Number of characters compared to find duplicates, because long messages are truncated in the journal.
_COMPARED_LENGTH = 120
_DAY = 86400.0
_ERROR_LEVEL = re.compile(r"\b(?:error|crit|critical|ERROR|CRITICAL):")
_NOTABLE_LEVEL = re.compile(r"\S+ (?:NOTICE|WARNING|ERROR|CRITICAL):")
_ROUTINE = (EventId.SYNCHRONIZED, EventId.DC_IDLE, EventId.TRANSITION_CALCULATED, EventId.TRANSITION_ENDED)


@dataclass(frozen=True)
class LogLine:
    """One line of a node's log; `when` is epoch seconds."""

    when: float
    node: str
    text: str  #: without the encoded event
    declared: Event | None = None
    is_structured: bool = False  #: its process declares events, so the text is never parsed
    file: str = field(default="", compare=False)  #: the path in a report, if the line is to be cited
    number: int = field(default=0, compare=False)  #: the line number in that file

    @cached_property
    def event(self) -> Event | None:
        """The event that the line reports."""
        if self.is_structured:
            return self.declared
        event = legacy_logs.recognize_event(self.text)
        if event is not None and event.id is EventId.OPERATION_RESULT and not event["node"]:
            return Event(event.id, {**event.fields, "node": self.node})
        return event

    def match(self, *ids: EventId) -> Event | None:
        """Return the event that this log line reports if it is of one of the given types, else None."""
        return self.event if self.event and self.event.id in ids else None

    def field(self, event_id: EventId, name: str) -> str:
        """Return the field `name` of the structured event that this log line reports.

        Return "" if the line does not report an event of type `event_id`.
        """
        return event[name] if (event := self.match(event_id)) else ""

    @property
    def failure(self) -> Event | None:
        """The failed resource operation that this log line reports, or None.

        A probe that finds the agent not installed is routine and does not count.
        """
        event = self.match(EventId.OPERATION_FAILED, EventId.OPERATION_RESULT)
        if event is None or event["outcome"] not in ("", "failed"):
            return None
        is_probe = (event["action"], event["interval_ms"]) == ("monitor", "0")
        return None if is_probe and event["rc"] in ("", str(OcfCode.NOT_INSTALLED)) else event

    @property
    def is_agent_output(self) -> bool:
        return bool(self.match(EventId.AGENT_OUTPUT)) if self.is_structured else legacy_logs.is_agent_output(self.text)

    @property
    def is_error(self) -> bool:
        return _ERROR_LEVEL.search(self.text) is not None

    @property
    def is_notable(self) -> bool:
        """Whether the line reports a change or a failure, as opposed to routine work."""
        if not self.is_structured:
            return legacy_logs.is_notable(self.text)
        if self.event is None:
            return _NOTABLE_LEVEL.match(self.text) is not None
        return self.event.id not in _ROUTINE and self.event["actions"] != "0"

    def __str__(self) -> str:
        return f"{format_local_time(self.when)} {self.node} {self.text}"


class Clock:
    """Converts one node's local timestamps to epoch seconds."""

    def __init__(self, offset: float | None = None) -> None:
        """Use the node's UTC `offset` in seconds, or this host's time zone if it is None."""
        self._offset = offset
        self._known: dict[tuple[str, float], float] = {}

    def epoch(self, text: str, latest: float) -> float:
        """Convert an ISO or syslog timestamp from a log to epoch seconds. Raises ValueError.

        Syslog omits the year, so it is inferred from the time of the log's last write (`latest`).
        """
        key = (text, latest)
        if key not in self._known:
            if len(self._known) > 1000:
                self._known.clear()
            self._known[key] = self._epoch(text, latest)
        return self._known[key]

    def _epoch(self, text: str, latest: float) -> float:
        if text[0].isdigit():
            return self._absolute(datetime.fromisoformat(text))
        year = datetime.fromtimestamp(latest + _DAY).year
        for candidate in range(year, year - 9, -1):  # leap years can be eight years apart
            try:
                when = self._absolute(datetime.strptime(f"{candidate} {text}", "%Y %b %d %H:%M:%S"))
            except ValueError:
                continue
            if when <= latest + _DAY:
                return when
        raise ValueError(text)

    def _absolute(self, here: datetime) -> float:
        local = here.timestamp()
        if self._offset is None or datetime.fromtimestamp(local).astimezone().utcoffset() == timedelta(
            seconds=self._offset
        ):
            return local
        return (here - datetime(1970, 1, 1)).total_seconds() - self._offset


class SampledClock(Clock):
    """A clock whose UTC offset is known at some times, so that it follows changes of daylight saving time."""

    def __init__(self, samples: Iterable[tuple[float, float]]) -> None:
        """Use the nearest of `samples`, which are pairs of epoch seconds and UTC offset. Without any, use UTC."""
        super().__init__()
        self.samples = sorted(samples)
        self._local = sorted((when + offset, offset) for when, offset in self.samples)

    def offset_at(self, when: float) -> float:
        """Return the UTC offset in seconds at the epoch time `when`."""
        return _find_nearest(self.samples, when)

    def _absolute(self, here: datetime) -> float:
        local = (here - datetime(1970, 1, 1)).total_seconds()
        return local - _find_nearest(self._local, local)


def _find_nearest(samples: list[tuple[float, float]], when: float) -> float:
    index = bisect_left(samples, (when,))
    return min(samples[max(0, index - 1) : index + 1], key=lambda each: abs(each[0] - when), default=(0, 0.0))[1]


def offset_in(text: str) -> float | None:
    """Return the UTC offset in seconds of a journal's last entry, or None if it has none."""
    for line in reversed(text.splitlines()[-50:]):
        if (found := _JOURNAL.match(line)) is not None:
            offset = datetime.fromisoformat(f"2000-01-01T00:00:00{found[3]}").utcoffset()
            return offset.total_seconds() if offset is not None else None
    return None


def read_lines(text: str, node: str, clock: Clock, latest: float) -> Iterator[LogLine]:
    """Parse a log file's text into LogLine records. A line without a timestamp gets that of the previous line.

    `node` is the node name to assume until a line names one. `latest` is the time at which the file was last written,
    in epoch seconds.
    """
    return read_numbered_lines(enumerate(text.splitlines(), 1), node, clock, latest)


def read_numbered_lines(
    lines: Iterable[tuple[int, str]], node: str, clock: Clock, latest: float, file: str = ""
) -> Iterator[LogLine]:
    """Parse lines of the log `file`, given with their numbers, as `read_lines` does."""
    when, name, process = 0.0, node, ""
    structured: set[str] = set()
    for number, raw in lines:
        try:
            when, host, raw = split_line(raw, clock, latest)
        except ValueError:
            yield LogLine(when, name, strip_controls(raw), None, process in structured, file, number)
            continue
        if host.startswith(f"{node}."):  # logs have the host name, which may be fully qualified
            host = node
        name, process = host or name, raw.partition(" ")[0]
        message, event = decode_line(raw)
        if event is not None:
            structured.add(process)
            if event.id is EventId.OPERATION_FAILED and (reason := summarize(event["reason"], event["output"])):
                message += f": {reason}"
        yield LogLine(when, name, strip_controls(message), event, process in structured, file, number)


def nearest_lines(lines: Iterable[LogLine], when: float, most: int) -> list[LogLine]:
    """Return up to `most` lines closest in time to `when`, in chronological order."""
    return sorted(sorted(lines, key=lambda line: abs(line.when - when))[:most], key=lambda line: line.when)


def clip_log(text: str, clock: Clock, latest: float, start: float, end: float) -> str:
    """Return the raw log lines from `start` to `end` (epoch seconds), or the whole text if it has no timestamps."""
    kept, dated, inside = [], False, False
    for raw in text.splitlines(keepends=True):
        try:
            inside, dated = start <= split_line(raw, clock, latest)[0] <= end, True
        except ValueError:
            pass
        if inside:
            kept.append(raw)
    return "".join(kept) if dated else text


def split_line(raw: str, clock: Clock, latest: float) -> tuple[float, str, str]:
    """Return a log line's epoch time, host name and message. Raises ValueError if it has no timestamp."""
    if found := _JOURNAL.match(raw):
        stamp, fraction, zone, name, rest = found.groups()
        when = datetime.fromisoformat(stamp + zone).timestamp()
    elif found := _OURS.match(raw):
        stamp, fraction, name, rest = found.groups()
        when = clock.epoch(stamp, latest)
    elif found := _SYSLOG.match(raw):
        stamp, fraction, process, name, rest = found.groups()
        when = clock.epoch(stamp, latest)
        if process and not rest.startswith("["):  # Corosync writes its process id before the host name
            program, _, rest = rest.partition(" ")
            rest = f"{program}[{process}] {rest.lstrip()}"
    else:
        raise ValueError(raw)
    if rest.startswith("[") or not _HOST.fullmatch(name):  # agents, Corosync 1 and services write no host name
        name, rest = "", f"{name} {rest}"
    return when + float(f"0.{fraction[1:]}" if fraction else 0), name, rest


def merge_logs(logs: Iterable[Iterable[LogLine]]) -> list[LogLine]:
    """Merge one node's logs chronologically. For duplicate messages, keep the version from the first log."""
    waiting: dict[tuple[str, str], list[float]] = defaultdict(list)
    lines: list[LogLine] = []
    for log in logs:
        left = {sense: deque(sorted(times)) for sense, times in waiting.items()}
        for line in log:
            sense = _duplicate_key(line.text)
            if not _consume_match(left.get(sense), line.when):
                lines.append(line)
                waiting[sense].append(line.when)
    return sorted(lines, key=lambda line: line.when)


def _consume_match(times: deque[float] | None, when: float) -> bool:
    """Return whether a log message also appears in another log at nearly the same time.

    `times` holds the message's timestamps in the other log. The matching one is removed, so that it is used only once.
    """
    while times and times[0] < when - _SAME:
        times.popleft()
    if times and times[0] <= when + _SAME:
        times.popleft()
        return True
    return False


def _duplicate_key(text: str) -> tuple[str, str]:
    """Return (process id, normalized message text), which identifies the same message in different logs."""
    found = _PROCESS.match(text)
    process, rest = (found[2], found[3]) if found else ("", text)
    rest = _FUNCTION.sub("", _SEVERITY.sub("", _FUNCTION.sub("", rest), count=1)) if found else rest
    return process, " ".join(rest.partition(" | ")[0].split())[:_COMPARED_LENGTH]
