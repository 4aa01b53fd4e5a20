"""Reading of a report's log files, which may be large, compressed, saved on Windows or pasted from a web page."""

from __future__ import annotations

import codecs
import io
import math
from collections import Counter, deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from datetime import datetime, timedelta
from pathlib import Path

from hashell.client.diagnostics import failed
from hashell.history import log_clues
from hashell.history.archives import DAMAGE, open_decompressed
from hashell.history.evidence import Severity, read_message
from hashell.history.log_forms import DATED, DECORATION, ZONED, normalize_lines
from hashell.history.log_parser import Clock, SampledClock, split_line
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError

#: The line that begins a section in supportconfig's files.
SECTION = "#==["
MOST_LINES = 400_000  #: relevant lines in memory
_MIXED = ("ha.txt", "boot.txt")  # supportconfig's files that also hold the output of commands
_CHUNK = 1 << 20
_LONGEST_LOG = 4 << 30
_SAMPLED_LINES = 50  # at each end of a chunk
_SEARCHED_LINES = 5000
_KEPT_RESULTS = 300
_LEAP_YEAR_END = 978_220_800.0  # any timestamp without a year is valid in 2000
_KEPT_UNDATED = 50
_ESTIMATE_STEP = 97


def build_size_error() -> HashellError:
    message = f"the logs have more than {MOST_LINES:,} relevant lines, which is too many to analyze at once"
    return failed(message, "choose a shorter period with --from and --to, such as --from 2d", reason="invalid-period")


def rank_log(path: Path) -> tuple[bool, str]:
    """Return a sort key that puts dedicated log files first, because they have more detail than system logs."""
    return path.name.startswith(("journal", "messages", "syslog")), path.name


def open_text(path: Path) -> io.TextIOWrapper:
    """Open a file as text, decompressed, in the encoding that its byte order mark selects. Raises DAMAGE."""
    file = open_decompressed(path)
    is_wide = file.read(2) in (codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)
    file.seek(0)
    return io.TextIOWrapper(file, "utf-16" if is_wide else "utf-8-sig", "replace")


@dataclass
class LogFile:
    """A log file, with what a first pass over it reveals about its hosts, period and time zone."""

    path: Path
    name: str  #: as it is cited
    hosts: Counter[str] = field(default_factory=Counter)  #: in a sample of the lines
    ends: list[str] = field(default_factory=list)  #: the first and last dated lines of each part
    offsets: list[tuple[float, float]] = field(default_factory=list)  #: epoch times with their UTC offsets
    calculations: list[tuple[str, str]] = field(default_factory=list)  #: scheduler inputs, each with its log line
    operated: Counter[tuple[str, str]] = field(default_factory=Counter)  #: a host, and the node named in its results
    results: deque[str] = field(default_factory=lambda: deque(maxlen=_KEPT_RESULTS))  #: the last result lines
    relevant: int = 0  #: an estimate of the lines that an analysis keeps in memory
    undated: int = 0  #: the number of lines that have no timestamp and continue no other
    first_undated: int = 0
    undated_errors: list[tuple[int, str]] = field(default_factory=list)  #: some of those, with their numbers
    is_cluster_log: bool = False
    damage: str = ""  #: why it could not be read to the end
    _clock: Clock = field(default_factory=lambda: SampledClock(()), repr=False)

    def survey(self, most_lines: float = math.inf) -> None:
        """Read the file once and fill in the fields. Raises HashellError beyond `most_lines` relevant lines."""
        first, is_relevant = 1, log_clues.build_relevance_test()
        for text in self._read_chunks():
            self.is_cluster_log = self.is_cluster_log or log_clues.mentions_cluster(text)
            lines = normalize_lines(text)
            for sample in (lines, lines[::-1]):
                self._sample(sample)
            self.relevant += _ESTIMATE_STEP * sum(bool(is_relevant(line)) for line in lines[::_ESTIMATE_STEP])
            if self.relevant > most_lines:
                raise build_size_error()
            for number, line in enumerate(lines, first):
                if not DATED.match(line):
                    self._skip(number, line)
                elif name := log_clues.read_calculated_input(line):
                    self.calculations.append((name, line))
                elif log_clues.read_operated_node(line):
                    self.results.append(line)
            first += len(lines)
        for line in self.results:
            with suppress(ValueError):
                self.operated[self._read_host(line), log_clues.read_operated_node(line)] += 1

    def _skip(self, number: int, line: str) -> None:
        if DECORATION.match(line) or self.path.name in _MIXED:
            return
        self.undated += 1
        self.first_undated = self.first_undated or number
        if len(self.undated_errors) < _KEPT_UNDATED and read_message(line).severity >= Severity.WARNING:
            self.undated_errors.append((number, line))

    def _sample(self, lines: list[str]) -> None:
        count = 0
        for line in lines[:_SEARCHED_LINES]:
            with suppress(ValueError):
                self.hosts[self._read_host(line)] += 1
                if not count:
                    self.ends.append(line)
                if zoned := ZONED.match(line):
                    moment = datetime.fromisoformat(zoned[0])
                    self.offsets.append((moment.timestamp(), (moment.utcoffset() or timedelta()).total_seconds()))
                count += 1
            if count == _SAMPLED_LINES:
                return

    def read_sections(self, is_wanted: Callable[[str], object]) -> list[list[tuple[int, str]]]:
        """Return the wanted lines with their numbers, for each log in the file. Only supportconfig's have several."""
        sections: list[list[tuple[int, str]]] = [[]]
        first = 1
        for text in self._read_chunks():
            lines = normalize_lines(text)
            for number, line in enumerate(lines, first):
                if line.startswith(SECTION):
                    sections.append([])
                elif DATED.match(line) and is_wanted(line):
                    sections[-1].append((number, line))
            first += len(lines)
        return sections

    def find_period(self, clock: Clock, latest: float) -> list[float]:
        """Return the times of the first and the last line, or nothing if no line has a timestamp."""
        times = []
        for line in self.ends:
            with suppress(ValueError):
                times.append(split_line(line, clock, latest)[0])
        return [min(times), max(times)] if times else []

    def _read_chunks(self) -> Iterator[str]:
        """Yield the text in parts that consist of whole lines. A reset leaves NUL bytes in a log; they are dropped."""
        rest, total = "", 0
        try:
            with open_text(self.path) as file:
                while chunk := file.read(_CHUNK):
                    if (total := total + len(chunk)) > _LONGEST_LOG:
                        raise ValueError(f"it is longer than {_LONGEST_LOG >> 30} GiB")
                    if len(chunk) < _CHUNK and not chunk.endswith("\n"):
                        chunk += "\n"  # the last line may continue the one before it
                    text, newline, rest = (rest[:_CHUNK] + chunk.replace("\0", "")).rpartition("\n")
                    if newline:
                        yield text
        except DAMAGE as error:
            self.damage = str(getattr(error, "strerror", None) or error)
        if rest:
            yield rest

    def _read_host(self, line: str) -> str:
        return split_line(line, self._clock, _LEAP_YEAR_END)[1]
