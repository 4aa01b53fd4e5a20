"""Finds each node's files in the reports of hashell, crmsh, crm_report, sos and supportconfig, or in loose files."""

from __future__ import annotations

import math
import os
import re
import shutil
import sys
import time
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import nullcontext, suppress
from functools import cached_property
from pathlib import Path

from lxml import etree

from hashell.client.diagnostics import UnreadableFile, failed
from hashell.history.archives import DAMAGE, Extraction, is_archive, is_nested_report, open_decompressed
from hashell.history.log_files import SECTION, LogFile, open_text, rank_log
from hashell.history.log_parser import SampledClock
from hashell.history.time_zones import find_clock
from hashell.lightclass import dataclass, field
from hashell.model.cib.version import CibVersion
from hashell.model.diagnostics import HashellError
from hashell.model.text.input_limits import MAX_XML_BYTES, read_stream
from hashell.model.text.xml_format import parse_document
from hashell.model.values.scalars import integer
from hashell.stack.corosyncconf.section_and_value_lookup import CorosyncText

_INPUT = re.compile(r"(pe-(?:input|warn|error)-\d+)(?:\.bz2|\.xml|\.txt)*")
_LOG = re.compile(
    r"(?!crmsh\.log|.*\.info$)(?:.*\.log|(?:.*[_.-])?(?:messages|syslog)|journal(?:ctl)?(?:[_-].*)?|"
    r"(?:ha-log|cluster-log|ha|boot)\.txt)(?:[.-].*)?"
)
#: Below `var/log` and `sos_commands`, where hundreds of other programs have their logs.
_SYSTEM_LOG = re.compile(
    r"var/log/(?:(?:pacemaker|corosync|cluster|hashell)/[^/]+|(?:messages|syslog|kern|daemon|pacemaker|corosync)[^/]*)"
    r"|sos_commands/(?:logs/journalctl_--no-pager(?!.*verbose)[^/]*|pacemaker/crm_report/.*)"
    # sos keeps only the end of a large log, and links to it from the usual place.
    r"|sos_strings/[^/]+/(?:var\.log\.(?:messages|syslog|pacemaker|corosync|cluster)|journalctl)[^/]*"
)
_SETTINGS = ("cib.xml", "cib.xml.live", "corosync.conf", "sbd", "hostname", "date", "basic-environment.txt")
#: Files that the collectors write only into a node's directory. crm_report moves `sysinfo.txt` up if all are equal.
_NODE_MARKS = ("RUNNING", "STOPPED", "collected.json", "permissions.txt", "sysstats.txt")
_SYSTEM_TREE = re.compile(
    r"(?:\A|/)(?=(?:sos_commands|sos_logs|sos_strings|var/(?:log|lib|run)|etc|usr/(?:lib|share))/)"
)
_SETTING_BYTES = 1 << 20
_LOGS_AFTER_INPUTS = 120 * 86400.0


def is_needed(name: str) -> bool:
    """Return whether the file with this path in a report can contribute to its history."""
    base = name.rpartition("/")[2]
    if _INPUT.fullmatch(base) or base in _SETTINGS or base in _NODE_MARKS:
        return True
    if tree := _SYSTEM_TREE.search(name):
        return bool(_SYSTEM_LOG.fullmatch(name[tree.end() :]) and _LOG.fullmatch(base))
    return _LOG.fullmatch(base) is not None and not base.startswith("._")


def read_cib(path: Path) -> etree._Element | None:
    """Return the CIB in a file, which may be compressed, or None if it holds none."""
    with suppress(*DAMAGE, etree.XMLSyntaxError), open_decompressed(path) as file:
        return _parse_cib(read_stream(file, MAX_XML_BYTES))
    return None


def _parse_cib(data: bytes | str) -> etree._Element | None:
    root = parse_document(data if isinstance(data, bytes) else data.strip().encode())
    return root if root.tag == "cib" else None


def _read_setting(path: Path) -> str:
    with suppress(*DAMAGE), open_text(path) as file:
        return file.read(_SETTING_BYTES)
    return ""


@dataclass(frozen=True)
class SavedInput:
    """A scheduler input in a report. `when` is in epoch seconds, by the clock of the DC, `node`."""

    path: Path
    file: str  #: as it is cited
    name: str
    node: str
    when: float
    version: CibVersion


@dataclass
class Place:
    """The files collected from one host, or a directory of loose files."""

    root: Path
    node: str = ""  #: "" if the files are not those of a single known node
    is_sos: bool = False
    is_collected: bool = False  #: a collector or the directory's name states the node
    has_own_logs: bool = False  #: every line is this node's, whatever host name it has
    logs: list[LogFile] = field(default_factory=list)
    inputs: list[Path] = field(default_factory=list)
    cibs: list[etree._Element] = field(default_factory=list)
    settings: dict[str, str] = field(default_factory=dict)  #: the text of small files, such as corosync.conf, by name
    clock: SampledClock = field(default_factory=lambda: SampledClock(()))

    def add(self, path: Path, name: str, *, is_chosen: bool) -> None:
        """Sort a file in by its name or, if the user has chosen it, by its content."""
        if _INPUT.fullmatch(path.name):
            self.inputs.append(path)
        elif path.name.startswith("cib.xml") or (
            is_chosen and _read_setting(path).lstrip().startswith(("<cib", "<?x"))
        ):
            if (cib := read_cib(path)) is not None and cib.get("execution-date") and is_chosen:
                self.inputs.append(path)
            elif cib is not None:
                self.cibs.append(cib)
        elif path.name in _SETTINGS or path.name in _NODE_MARKS:
            self.settings[path.name] = self.settings.get(path.name) or _read_setting(path)
        else:
            self.logs.append(LogFile(path, name))
        if path.name in ("ha.txt", "basic-environment.txt"):
            self._add_sections(path)

    def _add_sections(self, path: Path) -> None:
        """Take the configuration and the host name from a file of supportconfig."""
        with suppress(*DAMAGE), open_text(path) as file:
            for section in file.read(MAX_XML_BYTES).split(SECTION)[1:]:
                _, title, body = (*section.split("\n", 2), "", "")[:3]
                name = title.rpartition("/")[2].strip()
                if name in ("corosync.conf", "sbd", "date"):
                    self.settings.setdefault(name, body)
                elif name == "uname -a" and len(body.split()) > 1:
                    self.settings["hostname"] = body.split()[1]
                elif name == "cib.xml" or name.startswith("cibadmin -Q"):
                    with suppress(*DAMAGE, etree.XMLSyntaxError):
                        self.cibs += [cib for cib in (_parse_cib(body),) if cib is not None]

    @property
    def conf(self) -> CorosyncText | None:
        """The node's corosync.conf, or None if it is missing or malformed."""
        with suppress(HashellError):
            if (conf := CorosyncText(self.settings.get("corosync.conf", ""))).sections():
                return conf
        return None


class Report:
    """The files of one cluster, in directories that are only read. Raises HashellError for several clusters.

    `chosen` are directories of loose files that the user named, which count whatever they are called.
    """

    def __init__(
        self, source: str, folders: Sequence[Path], chosen: Sequence[Path] = (), most_lines: float = math.inf
    ) -> None:
        self.source = source
        self.places = [place for folder in folders for place in _find_places(folder, is_chosen=folder in chosen)]
        self.unreadable: list[str] = []
        self.skipped: list[str] = []  #: files with unknown names, outside the reports of known collectors
        self.node_ids: dict[str, str] = {}  #: the names of the full nodes
        self.node_names: set[str] = set()  #: including remote nodes
        self._aliases: dict[str, str] = {}
        for place in self.places:
            self._learn_nodes(place)
        for log in self.logs:
            log.survey(most_lines)
            most_lines -= log.relevant
        self.inputs = self._read_inputs()
        self._learn_aliases()
        for place in self.places:
            self._name(place)
            own = (each for each in self.inputs if not place.has_own_logs or each.node in ("", place.node))
            times = [(each.name, each.when) for each in own]
            place.clock = find_clock(place.logs, times, place.cibs, place.settings)
        self._check_one_cluster()
        clocks = (place.clock for place in self.places)
        #: The time zone for display. Without samples it is unknown, and times read as they do in the logs.
        self.clock = max(clocks, key=lambda clock: len(clock.samples), default=SampledClock(()))

    @property
    def logs(self) -> list[LogFile]:
        return [log for place in self.places for log in place.logs]

    def resolve(self, host: str) -> str:
        """Return the name of the node with this host name, or "" if there is none."""
        return host if host in self.node_names else self._aliases.get(_shorten(host), "")

    def find_author(self, place: Place, log: LogFile) -> str:
        """Return the node to which a log's lines without a host name belong."""
        operated = [node for (host, node), _ in log.operated.most_common() if not host]
        hosts = [host for host, _ in log.hosts.most_common() if host]
        named = [node for node in map(self.resolve, re.split(r"[_.-]", log.path.name)) if node]
        sole = list(self.node_names) if len(self.node_names) == 1 and not log.is_cluster_log else []
        return next(filter(None, (*operated, *hosts, *named, place.node, *sole)), "localhost")

    def find_end(self) -> float:
        """Return the time of the last log line or scheduler input, without correcting any clock."""
        times = [when for log in self.logs for when in log.find_period(self.clock, self.find_year_limit(log))]
        return max((*times, *(each.when for each in self.inputs)), default=0.0)

    def find_year_limit(self, log: LogFile) -> float:
        """Return a time that no line of a log is later than, from which a missing year follows."""
        return self._last_dated + _LOGS_AFTER_INPUTS if self._last_dated else log.path.stat().st_mtime

    def list_guesses(self) -> Iterator[str]:
        """Yield a sentence for each log whose year or host is neither stated nor confirmed by its collector."""
        for place in self.places:
            is_dated = self.inputs or (place.is_collected and self._last_dated)
            for log in place.logs:
                period = log.find_period(SampledClock(()), self.find_year_limit(log))
                if period and not is_dated and not all(line[0].isdigit() for line in log.ends):
                    source = "the other logs" if self._last_dated else "the file's date"
                    yield f"{log.name} states no year; {time.gmtime(period[1]).tm_year} is assumed from {source}"
                if log.hosts[""] and not place.is_collected:
                    node = place.node if place.has_own_logs else self.find_author(place, log)
                    yield f"{log.name} has lines without a host name; they are assumed to be from {node}"

    @cached_property
    def _last_dated(self) -> float:
        zoned = (when for log in self.logs for when, _ in log.offsets)
        return max((*zoned, *(each.when for each in self.inputs[-1:])), default=0.0)

    @cached_property
    def final_cib(self) -> etree._Element | None:
        """The newest CIB that was collected, preferably with a status. Without any, the last scheduler input."""
        cibs = [cib for place in self.places for cib in place.cibs]
        if self.inputs and not any(map(has_status, cibs)):
            return read_cib(self.inputs[-1].path)
        return max(cibs, key=lambda cib: (has_status(cib), CibVersion.of(cib)), default=None)

    def _learn_nodes(self, place: Place) -> None:
        if conf := place.conf:
            self.node_ids |= {each["nodeid"]: each["name"] for each in conf.nodes() if {"nodeid", "name"} <= {*each}}
            self.node_names.update(self.node_ids.values())
        for cib in place.cibs:
            self._learn_cib(cib)

    def _learn_cib(self, cib: etree._Element) -> None:
        for node in cib.iterfind("configuration/nodes/node[@uname]"):
            self.node_names.add(node.get("uname", ""))
            if node.get("type") != "remote":
                self.node_ids[node.get("id", "")] = node.get("uname", "")
        self.node_names.update(state.get("uname", "") for state in cib.iterfind("status/node_state[@uname]"))

    def _read_inputs(self) -> list[SavedInput]:
        """Return the scheduler inputs in order of time. One that was collected twice is listed once."""
        found: dict[tuple[str, str, float], SavedInput] = {}
        for place in self.places:
            for path in place.inputs:
                file = str(path.relative_to(place.root.parent))
                if (cib := read_cib(path)) is None:
                    self.unreadable.append(file)
                    continue
                self._learn_cib(cib)
                name = named[1] if (named := _INPUT.search(path.name)) else path.name
                when = float(integer(cib.get("execution-date")) or path.stat().st_mtime)
                dc = self.node_ids.get(cib.get("dc-uuid", ""), "")
                found.setdefault((dc, name, when), SavedInput(path, file, name, dc, when, CibVersion.of(cib)))
        return sorted(found.values(), key=lambda each: (each.when, each.version, each.name))

    def _learn_aliases(self) -> None:
        """Map host names to node names: by their first label, or by the node that a host reports results for."""
        operated = sum((log.operated for log in self.logs), Counter[tuple[str, str]]())
        self.node_names.update(node for _, node in operated)
        self._aliases = {_shorten(name): name for name in sorted(self.node_names)}
        for (host, node), _ in operated.most_common():
            if host and (not self.node_ids or node in self.node_ids.values()):
                self._aliases.setdefault(_shorten(host), node)

    def _name(self, place: Place) -> None:
        hosts = sum((log.hosts for log in place.logs), Counter[str]())
        nodes = {self.resolve(host) or host for host in hosts if host not in ("", "localhost")}
        recorded = place.settings.get("hostname", "").strip()
        if any(mark in place.settings for mark in _NODE_MARKS) and not place.is_sos:
            recorded = place.root.name
        place.node = self.resolve(recorded) or self.resolve(place.root.name) or recorded
        place.is_collected = bool(place.node)
        if not place.node and len(nodes) == 1:
            place.node = min(nodes)
        elif not place.node and not nodes:
            paths = set(place.inputs)
            dcs = {each.node for each in self.inputs if each.path in paths}
            place.node = min(dcs) if len(dcs) == 1 else ""
        place.has_own_logs = bool(place.node) and not nodes.intersection(self.node_names) - {place.node}

    def _check_one_cluster(self) -> None:
        seen: list[tuple[str, set[str]]] = []
        for place in self.places:
            cib = next(iter(place.cibs), None)
            if cib is None and place.inputs:
                cib = read_cib(place.inputs[-1])
            if cib is not None:
                nodes = {each.get("uname", "") for each in cib.iterfind("configuration/nodes/node")}
                seen.append((read_property(cib, "cluster-name"), nodes))
            elif conf := place.conf:
                seen.append((conf.value("totem.cluster_name"), set()))
        for name, nodes in seen[1:]:
            first, theirs = seen[0]
            if (name and first and name != first) or (nodes and theirs and nodes.isdisjoint(theirs)):
                clusters = (" ".join(filter(None, (n, *sorted(m)))) for n, m in (seen[0], (name, nodes)))
                message = f"the files are from different clusters: {'; '.join(clusters)}"
                raise failed(message, "analyze each cluster's files separately", reason="conflicting-arguments")


def has_status(cib: etree._Element) -> bool:
    """Return whether a CIB has node states, which the copy on a node's disk lacks."""
    return cib.find("status/node_state") is not None


def read_property(cib: etree._Element, name: str) -> str:
    """Return a property that the cluster itself sets, such as `dc-version`, or ""."""
    pair = cib.find(f"configuration/crm_config/cluster_property_set/nvpair[@name='{name}']")
    return "" if pair is None else pair.get("value", "")


def _shorten(host: str) -> str:
    return host.lower() if host.replace(".", "").isdecimal() else host.lower().partition(".")[0]


def _list_files(folder: Path) -> Iterator[Path]:
    """Yield the regular files below a directory. Links are not followed, because they may lead to this host's files."""
    for directory, names, files in os.walk(folder):
        names.sort()
        yield from (
            path for name in sorted(files) if (path := Path(directory, name)).is_file() and not path.is_symlink()
        )


def _find_places(folder: Path, *, is_chosen: bool) -> list[Place]:
    files = [(path, str(path.relative_to(folder))) for path in _list_files(folder)]
    files = [(path, name) for path, name in files if is_chosen or is_needed(name)]
    marked = {path.parent for path, _ in files if path.name in _NODE_MARKS}
    sos_roots = {folder / name.partition("sos_commands/")[0] for _, name in files if "sos_commands/" in name}
    places: dict[Path, Place] = {}
    for path, name in files:
        if tree := _SYSTEM_TREE.search(name):
            root = folder / name[: tree.start()]
        elif not sos_roots.isdisjoint(path.parents):
            continue  # another program's log, or a file below /proc
        else:
            own = path.parent.parent if path.parent.name == "pengine" else path.parent
            root = next((parent for parent in path.parents if parent in marked), own)
        place = places.setdefault(root, Place(root))
        place.is_sos = place.is_sos or "sos_commands/" in name
        place.add(path, str(path.relative_to(root.parent)), is_chosen=is_chosen)
    for place in places.values():
        place.logs.sort(key=lambda log: rank_log(log.path))
        if any(root.parent == place.root for root in marked) and not place.is_sos:
            place.logs = []  # the collector merged them from the nodes' logs
    return list(places.values())


def open_report(
    paths: Iterable[Path],
    scratch: Path,
    progress: Callable[[str], None] = lambda step: None,
    most_lines: float = math.inf,
) -> Report:
    """Open archives, directories and loose files as one report, unpacking below `scratch`.

    Raises HashellError, also as soon as the logs exceed `most_lines` relevant lines.
    """
    paths, extraction = list(paths), Extraction(is_needed)
    folders: list[Path] = []
    chosen: dict[Path, Path] = {}

    def extract(archive: Path) -> None:
        progress(f"unpacking {archive.name}")
        folders.append(scratch / str(len(folders)) / archive.name)
        extraction.extract(archive, folders[-1])

    for path in paths:
        try:
            if str(path) == "-" or path.is_fifo():
                path = _save_stream(path, scratch / f"stream-{len(folders) + len(chosen)}")
            if path.is_dir():
                os.listdir(path)  # `os.walk` would hide that it is unreadable
                folders.append(path.resolve())
                for archive in (each for each in _list_files(path) if is_nested_report(each.name)):
                    extract(archive)
            elif path.exists() and not path.is_file():
                raise ValueError("it is not a regular file")
            elif is_archive(path):
                extract(path)
            else:
                _copy_loose_file(path, scratch, chosen)
        except DAMAGE as error:
            reason = str(getattr(error, "strerror", None) or error)
            raise HashellError(UnreadableFile(path=str(path), reason=reason)) from None
    progress("scanning the logs and scheduler inputs")
    report = Report(", ".join(map(str, paths)), [*folders, *chosen.values()], list(chosen.values()), most_lines)
    for folder in folders:
        names = [str(path.relative_to(folder)) for path in _list_files(folder)] + extraction.omitted.get(folder, [])
        if not any(name.endswith((*_NODE_MARKS, "basic-environment.txt")) or "sos_commands/" in name for name in names):
            report.skipped += (name for name in names if not is_needed(name) and not is_nested_report(name))
    return report


def _save_stream(path: Path, folder: Path) -> Path:
    """Copy a pipe, or standard input for `-`, to a file, because it is read more than once."""
    is_stdin = str(path) == "-"
    if is_stdin and sys.stdin.isatty():
        raise ValueError("standard input is a terminal; pipe a log into the command")
    target = folder / "input" / ("stdin" if is_stdin else path.name)
    target.parent.mkdir(parents=True)
    with nullcontext(sys.stdin.buffer) if is_stdin else path.open("rb") as source, target.open("wb") as copy:
        shutil.copyfileobj(source, copy)
    return target


def _copy_loose_file(path: Path, scratch: Path, copies: dict[Path, Path]) -> None:
    """Copy a file to a directory that holds only the chosen files of its own directory."""
    parent = path.resolve().parent
    folder = copies.setdefault(parent, scratch / f"loose-{len(copies)}" / (parent.name or "files"))
    folder.mkdir(parents=True, exist_ok=True)
    shutil.copyfile(path, folder / path.name)
    os.utime(folder / path.name, (path.stat().st_mtime,) * 2)
