"""Access to saved scheduler inputs and logs, in node directories or in a report."""

from __future__ import annotations

import json
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import UnreadableFile, failed
from hashell.history.archives import Extraction
from hashell.history.cache import ensure_cached_dir
from hashell.history.collector import read_log_tail
from hashell.history.fetcher import log_directories
from hashell.history.legacy_logs import is_verbose
from hashell.history.log_files import rank_log
from hashell.history.log_parser import Clock, LogLine, merge_logs, offset_in, read_lines
from hashell.history.report_layout import Report, is_needed
from hashell.lightclass import dataclass, field, replace
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import list_secret_values
from hashell.model.text.input_limits import MAX_XML_BYTES
from hashell.model.text.xml_format import parse_document
from hashell.model.values import regular_expressions
from hashell.model.values.scalars import integer
from hashell.settings import NodeSettings
from hashell.system.limited_reads import read_file, read_settings_text

_NAME = re.compile(r"pe-(input|warn|error)-(\d+)(\.bz2)?\Z")
_SAVE_DELAY = 2.0  # maximum seconds between creating and saving an input


@dataclass(frozen=True)
class PeInput:
    """One saved input of the scheduler; `when` is epoch seconds."""

    path: Path
    node: str
    series: str
    number: int
    when: float

    @property
    def name(self) -> str:
        return f"pe-{self.series}-{self.number}"


@dataclass
class Records:
    """The saved scheduler inputs and logs of a cluster or report, from `start` to `end` (epoch seconds)."""

    source: str
    places: list[tuple[str, list[Path], list[Path]]]  # node, input directories, log files
    start: float = 0.0
    end: float = float("inf")
    exclude: list[str] = field(default_factory=list)
    view: str = ""  #: the saved session it belongs to
    detail: int = 0  # 1 shows every log line
    node_names: frozenset[str] = frozenset()  #: places known to be nodes; their logs may use a different host name
    clocks: dict[str, Clock] = field(default_factory=dict)  #: for the nodes whose time zone a report reveals
    _read: dict[str, tuple[object, list[LogLine]]] = field(default_factory=dict, repr=False)
    _dates: dict[Path, float] = field(default_factory=dict, repr=False)

    def without_logs(self) -> Records:
        """Return a copy of these history records that has the scheduler inputs but no log files."""
        return replace(self, places=[(node, folders, []) for node, folders, _ in self.places], _read={})

    def suggest_wider_search(self) -> str:
        """Return a hint on widening a cluster history search that found nothing."""
        if self.start or self.end != float("inf"):
            return "`history limit` widens the period"
        return "`history info` shows which nodes are included"

    def inputs(self) -> list[PeInput]:
        """Return the scheduler inputs of all nodes within the period, in chronological order."""
        found: dict[tuple[str, str], PeInput] = {}
        for node, folders, _ in self.places:
            for path in sorted(p for folder in folders for p in folder.glob("pe-*")):
                match = _NAME.match(path.name)
                if match is None:
                    continue
                try:
                    when = self._saved_at(path)
                except OSError:
                    continue
                if self.start <= when <= self.end:
                    found[node, path.name] = PeInput(path, node, match[1], int(match[2]), when)
        return sorted(found.values(), key=lambda one: (one.when, one.number))

    def list_secrets(self) -> set[str]:
        """Return the secrets that the logs may contain, as far as the period's first and last CIB reveal them."""
        found: set[str] = set()
        inputs = self.inputs()
        for one in (*inputs[:1], *inputs[1:][-1:]):
            with suppress(HashellError):
                found |= list_secret_values(read_input(one.path))
        return found

    def _saved_at(self, path: Path) -> float:
        """Return the time at which a scheduler input file was saved. Raises OSError.

        In a sanitized report the modification time is wrong, so the CIB's execution-date is used.
        """
        when = path.stat().st_mtime
        if self.source == "live":
            return when
        if path not in self._dates:
            try:
                inside = integer(read_input(path).get("execution-date"))
            except HashellError:
                inside = None
            self._dates[path] = float(inside) if inside and abs(inside - when) > _SAVE_DELAY else when
        return self._dates[path]

    def choose(self, word: str) -> PeInput:
        """Find a saved scheduler input by number, name or path. Raises HashellError if there is none.

        "" and 0 select the newest, and -1 the one before it.
        """
        inputs = self.inputs()
        if word in ("", "0") or re.fullmatch(r"-\d+", word):
            back = 1 + int(word[1:] or 0)
            if back > len(inputs):
                raise failed(
                    f"cannot go back that far: there are only {len(inputs)} transitions in {self.source}",
                    self.suggest_wider_search(),
                    reason="no-such-transition",
                )
            return inputs[-back]
        chosen = [i for i in inputs if word in (str(i.number), i.name, i.path.name)]
        if not chosen and "/" in word:
            chosen = [i for i in inputs if str(i.path).removesuffix(".bz2").endswith(f"/{word.removesuffix('.bz2')}")]
        if chosen:
            return chosen[-1]
        if Path(word).is_file():
            match = _NAME.match(Path(word).name)
            return PeInput(
                Path(word),
                "",
                match[1] if match else "input",
                int(match[2]) if match else 0,
                Path(word).stat().st_mtime,
            )
        raise failed(
            f"there is no transition {word} in {self.source}",
            "`history peinputs` lists the saved transitions",
            reason="no-such-transition",
        )

    def choose_range(self, word: str) -> list[PeInput]:
        """Return the saved scheduler inputs selected by an inclusive range such as `3:7`, or by a single name.

        A single number or path is accepted too. Raises HashellError if nothing matches.
        """
        if (match := re.fullmatch(r"(\d+)[:-](\d+)", word)) is None:
            return [self.choose(word)]
        first, last = sorted((int(match[1]), int(match[2])))
        found = [i for i in self.inputs() if first <= i.number <= last]
        if not found:
            raise failed(
                f"there are no transitions in the range {word} in {self.source}",
                "`history peinputs` lists the saved transitions",
                reason="no-such-transition",
            )
        return found

    def lines(self, nodes: list[str] | None = None, *, agents: bool = False) -> list[LogLine]:
        """Return the log lines of `nodes` (default: all) within this history's time range, oldest first.

        Lines that match a pattern in `self.exclude` are omitted. Resource agent output is omitted unless `agents` is
        true, because a database's "quorum lost" could be mistaken for a cluster event.
        """
        found: list[LogLine] = []
        unwanted = [regular_expressions.compile_re2(p) for p in self.exclude]
        for node, _, logs in self.places:
            if not nodes or node in nodes:
                found += [
                    line
                    for line in self._lines_of(node, logs)
                    if self.start <= line.when <= self.end and not any(p.search(line.text) for p in unwanted)
                    if agents or not line.is_agent_output
                ]
        return sorted(found, key=lambda line: line.when)

    def _lines_of(self, node: str, logs: list[Path]) -> list[LogLine]:
        """Return the lines of all of a node's log files as one list, cached until one of the files changes."""
        stamps: dict[Path, tuple[int, int]] = {}
        for path in logs:
            try:
                if (stat := path.stat()).st_mtime >= self.start:
                    stamps[path] = (stat.st_mtime_ns, stat.st_size)
            except OSError:
                continue
        known = self._read.get(node)
        if known is None or known[0] != stamps:
            lines = _read_logs(sorted(stamps, key=rank_log), node, self.clocks.get(node))
            if node in self.node_names:
                lines = [line if line.node == node else replace(line, node=node) for line in lines]
            known = self._read[node] = (stamps, lines)
        return known[1]

    def events(self, nodes: list[str] | None = None, *, agents: bool = False) -> list[LogLine]:
        """Return the log lines that report changes or failures, plus all agent output if `agents` is set."""
        lines = self.lines(nodes, agents=agents)
        return [line for line in lines if self.detail or line.is_notable or line.is_agent_output]

    def filter_verbose(self, lines: list[LogLine]) -> list[LogLine]:
        """Return the log lines to display, omitting verbose ones unless the user has asked for full detail."""
        return [line for line in lines if self.detail or not is_verbose(line.text)]

    def nodes(self) -> list[str]:
        return [node for node, _, _ in self.places]


def _read_logs(paths: list[Path], node: str, clock: Clock | None) -> list[LogLine]:
    texts: list[tuple[Path, str]] = []
    for path in paths:
        try:
            texts.append((path, read_log_tail(str(path))[0].decode("utf-8", "replace")))
        except (OSError, EOFError, ValueError):
            continue
    clock = clock or Clock(_offset(texts))
    return merge_logs(read_lines(text, node, clock, path.stat().st_mtime) for path, text in texts)


def _offset(logs: list[tuple[Path, str]]) -> float | None:
    """Return a node's UTC offset in seconds from the report's metadata or its journal, or None."""
    for path, text in logs:
        try:
            return float(json.loads(read_settings_text(path.parent / "collected.json"))["offset"])
        except (OSError, ValueError, KeyError, TypeError, RecursionError):
            if path.name.startswith("journal") and (found := offset_in(text)) is not None:
                return found
    return None


def read_input(path: Path) -> etree._Element:
    """Read the CIB from a saved scheduler input. Raises HashellError (UnreadableFile)."""
    try:
        root = parse_document(read_file(path, MAX_XML_BYTES))
    except (OSError, ValueError, etree.XMLSyntaxError) as error:
        reason = getattr(error, "strerror", None) or str(error)
        raise HashellError(UnreadableFile(path=str(path), reason=reason)) from None
    if root.tag != "cib":
        raise HashellError(UnreadableFile(path=str(path), reason=f"its root is <{root.tag}>, not <cib>"))
    return root


def logs_of(settings: NodeSettings) -> list[Path]:
    """Return a node's hashell, Pacemaker and Corosync log files."""
    return [path for folder in log_directories(settings) for path in logs_in(folder)]


def records_in_place(nodes: Iterable[NodeSettings]) -> Records:
    """Open the logs and saved scheduler inputs of nodes that run on this host, without copying the files."""
    return Records("live", [(node.name, [node.pengine_dir], logs_of(node)) for node in nodes])


def logs_in(folder: Path) -> list[Path]:
    """Return the log files in a directory, including rotated ones and those of other tools' reports."""
    return [
        path
        for pattern in ("*.log*", "ha-log.txt", "messages", "syslog")
        for path in sorted(folder.glob(pattern))
        if path.is_file() and not path.name.startswith("crmsh.log")
    ]


def stored_records(path: Path) -> Records:
    """Open the logs and saved scheduler inputs in a directory or report archive. Raises HashellError."""
    folder = path
    if path.is_file():
        stat = path.stat()
        name = f"{path.name}-{stat.st_ino}-{stat.st_mtime_ns}"
        folder = ensure_cached_dir(name, lambda made: Extraction(is_needed).extract(path, made))
    elif not path.is_dir():
        raise HashellError(UnreadableFile(path=str(path), reason="no such file or directory"))
    return report_records(Report(str(path), [folder]))


def report_records(report: Report) -> Records:
    """Return the logs and saved scheduler inputs of a report. Raises HashellError if it has neither."""
    places: dict[str, tuple[list[Path], list[Path]]] = {}
    for place in report.places:
        if place.logs or place.inputs:
            folders, logs = places.setdefault(place.node or place.root.name, ([], []))
            folders += dict.fromkeys(path.parent for path in place.inputs)
            logs += (log.path for log in place.logs)
    if not places:
        raise failed(
            f"{report.source} holds no scheduler inputs and no logs",
            "specify a report created by `hashell report`",
            reason="no-history",
        )
    return Records(
        report.source,
        [(node, *files) for node, files in places.items()],
        node_names=frozenset(place.node for place in report.places if place.has_own_logs),
        clocks={place.node: place.clock for place in report.places if place.clock.samples},
    )
