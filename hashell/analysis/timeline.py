"""Puts the logs and operation histories of a report's nodes on one clock."""

from __future__ import annotations

import math
import re
from bisect import bisect_left, bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping
from contextlib import suppress
from dataclasses import dataclass, replace
from datetime import datetime, timedelta, timezone
from functools import cached_property, partial
from itertools import pairwise
from statistics import median
from typing import NamedTuple

from lxml import etree

from hashell import lightclass
from hashell.history import log_clues
from hashell.history.evidence import LOOKBACK, Window, find_usual, list_words, select_evidence
from hashell.history.legacy_logs import judge_result, read_result
from hashell.history.log_clues import Reason, Sign, classify_reason
from hashell.history.log_files import MOST_LINES, build_size_error
from hashell.history.log_parser import LogLine, SampledClock, merge_logs, read_numbered_lines, split_line
from hashell.history.membership_changes import CLOCK_TOLERANCE, LONGEST_FAILOVER, read_ring, slice_lines
from hashell.history.names import Names
from hashell.history.report_layout import Report, SavedInput, read_cib
from hashell.model.events import EventId
from hashell.model.operation import effective_rc
from hashell.model.operation.history import read_expected_rc
from hashell.model.result_codes import ExecStatus, OcfCode, describe_agent_result, describe_failed_result
from hashell.model.values.ids import base_name
from hashell.model.values.scalars import clamp_epoch, integer, integer_of

_ALWAYS = (0.0, math.inf)
_MARGIN = 1800.0  # seconds that are read beyond a chosen period
_LEAST_SKEW = 2.0  # seconds; syslog's timestamps are whole seconds
_SAME_OPERATION = 5.0  # seconds between two records of one result
_SAME_TRANSITION = 1.0  # seconds in which the scheduler logs one calculation
#: A probe with these results finds that the resource cannot be running, which is no failure.
_ABSENT = (OcfCode.NOT_INSTALLED, OcfCode.INVALID_PARAM)
_FENCER, _DEVICE_NAME = re.compile(r"stonith|pacemaker-fenced"), re.compile(r"(?i)fenc|stonith|^st(?![a-z])")


class Evidence(NamedTuple):
    """A line of a log, or a statement about a file if `line` is 0."""

    node: str
    file: str
    line: int
    text: str
    when: float = 0.0

    @classmethod
    def of(cls, line: LogLine) -> Evidence:
        return cls(line.node, line.file, line.number, " ".join(line.text.split()), line.when)

    @classmethod
    def about(cls, saved: SavedInput, text: str) -> Evidence:
        return cls(saved.node, saved.file, 0, text, saved.when)


class Observation(NamedTuple):
    """A log line that is a clue."""

    line: LogLine
    sign: Sign
    fields: Mapping[str, str]


@dataclass(frozen=True)
class Operation:
    """The result of a resource operation. `action` is `probe` for a one-time monitor."""

    when: float
    resource: str
    action: str
    node: str
    outcome: str  #: ok, failed, cancelled or unknown
    rc: int
    status: int
    evidence: Evidence
    reason: str = ""
    seconds: float = 0.0  #: how long it took, if that is known
    expected: int | None = None  #: the exit code, if the record has it

    @property
    def is_failure(self) -> bool:
        """Whether the cluster reacts to this result. It ignores those of notifications."""
        is_absent = self.action == "probe" and self.rc in _ABSENT
        return self.outcome == "failed" and self.action != "notify" and not is_absent

    @property
    def shows_active(self) -> bool:
        """Whether the resource was running after this operation."""
        is_leaving = self.action in ("stop", "migrate_to", "notify")
        return self.outcome == "ok" and self.rc != OcfCode.NOT_RUNNING and not is_leaving

    @property
    def result(self) -> str:
        return describe_failed_result(self.rc, self.status, self.expected).lower()


class Excerpt(NamedTuple):
    """Log lines that have already been read, as from a live cluster, in order of time."""

    lines: list[LogLine]
    names: Names
    clock: SampledClock
    dcs: Collection[str] = ()  #: the node that saved each scheduler input


class Timeline:
    """What a report says happened, in order of time. Times are epoch seconds on the clock of one node."""

    def __init__(
        self,
        report: Report,
        progress: Callable[[str], None] = lambda step: None,
        period: tuple[float, float] = _ALWAYS,
        *,
        excerpt: Excerpt | None = None,
    ) -> None:
        """Read a report, but only around `period` if the whole is too large. Raises HashellError if that is, too.

        `excerpt` replaces the report's logs and names.
        """
        self.report, self.clock = report, excerpt.clock if excerpt else report.clock
        self.is_clipped = sum(log.relevant for log in report.logs) > MOST_LINES
        if self.is_clipped and period == _ALWAYS:
            raise build_size_error()
        self._limits = (period[0] - _MARGIN, period[1] + _MARGIN) if self.is_clipped else _ALWAYS
        self._room = MOST_LINES if self.is_clipped else math.inf
        self.periods: dict[str, tuple[float, float]] = {}  #: what each node's cluster logs cover
        logs = self._split_by_node(excerpt.lines) if excerpt else self._read_logs(progress)
        self.skews = _measure_skews(logs, Counter(excerpt.dcs if excerpt else (each.node for each in report.inputs)))
        self.lines = sorted((line for node in logs for line in self._align(logs[node], node)), key=_time_of)
        for node, (first, last) in self.periods.items():
            self.periods[node] = (first - self.skews.get(node, 0.0), last - self.skews.get(node, 0.0))
        inputs = (lightclass.replace(one, when=one.when - self.skews.get(one.node, 0.0)) for one in report.inputs)
        self.inputs = sorted(inputs, key=lambda each: each.when)
        self.observations = [
            Observation(line, *clue) for line in self.lines if (clue := log_clues.recognize_clue(line.text))
        ]
        self.scheduled = [(line, found) for line in self.lines if (found := log_clues.read_scheduled_action(line.text))]
        cib = report.final_cib
        names = Names() if cib is None else Names.of(cib)
        # What ran at the end of a report says nothing about earlier times.
        names = lightclass.replace(names, nodes={**self._learn_node_ids(), **report.node_ids}, running={})
        self.names = excerpt.names if excerpt else names
        #: Without the time zone, the epoch times in CIBs cannot be related to the logs, and only the logs are used.
        self.has_one_clock = bool(self.clock.samples) or not self.periods
        progress("reading the operation histories")
        self.suspect_inputs: list[SavedInput] = []  #: those in which a node may have to be fenced
        self.operations = self._merge_operations()
        self.failed = {(each.resource, each.node) for each in self.operations if each.outcome == "failed"}

    def lines_between(self, start: float, end: float) -> list[LogLine]:
        return slice_lines(self.lines, start, end)

    def find(self, start: float, end: float, *signs: Sign, node: str = "") -> list[Observation]:
        """Return the clues of the given kinds that `node`, by default any, logged within a period."""
        first = bisect_left(self.observations, start, key=lambda each: each.line.when)
        last = bisect_right(self.observations, end, key=lambda each: each.line.when)
        return [each for each in self.observations[first:last] if each.sign in signs and node in ("", each.line.node)]

    def search(self, nodes: Collection[str], window: Window, most: int = 3) -> list[LogLine]:
        """Return the lines of the given nodes that best explain what happened in a window, the best first."""
        lines = self.lines_between(window.start - LOOKBACK, window.end)
        lines = [line for line in lines if line.node in nodes or line.node == "localhost"]
        return select_evidence(lines, window, self.usual, most)

    def build_window(self, start: float, end: float, resource: str) -> Window:
        """Return a period of a resource, with the words and files by which its lines are recognized."""
        words = self._words.get(resource)
        if words is None:  # without a CIB, only its name or the fencer's log reveals a fence device
            fencer = (line.text for line in self.lines_between(start, end) if _FENCER.match(line.text))
            is_device = _DEVICE_NAME.search(resource) or any(
                resource in re.findall(r"[\w.-]+", text) for text in fencer
            )
            words = list_words(resource, "fence_" if is_device else "")
        files = [log.name for log in self.report.logs if not log.is_cluster_log and not any(log.hosts)]
        return Window(start, end, resource, words, files)

    @cached_property
    def usual(self) -> set[str]:
        """The patterns of the messages that also occur while nothing fails."""
        events = (EventId.TOKEN_LOST, EventId.MEMBERS_FAILED, EventId.FENCING_SUCCEEDED, EventId.FENCING_FAILED)
        times = [line.when for line in self.lines if line.match(*events)]
        times += [each.when for each in self.operations if each.is_failure or each.action in ("stop", "demote")]
        times += [each.line.when for each in self.find(0, math.inf, Sign.FENCING_REASON, Sign.NODE_GONE, Sign.BOOT)]
        return find_usual(self.lines, times) if times else set()

    @cached_property
    def ran(self) -> dict[str, float]:
        """When each resource was last seen running. An idle DC proves a start only on a node whose log is absent."""
        idle = max((line.when for line in self.lines if line.match(EventId.DC_IDLE)), default=0.0)
        starts = [(line, each) for line, each in self.scheduled if each.kind in ("Start", "Move", "Recover", "Restart")]
        seen = [
            (line.when, base_name(each.subject))
            for line, each in starts
            if line.when <= idle and not each.is_blocked
            if not any(self.covers(word, line.when) for word in each.details.rpartition("->")[2].split())
        ]
        seen += [(each.when, each.resource) for each in self.operations if each.shows_active]
        return {resource: when for when, resource in sorted(seen)}

    @cached_property
    def _words(self) -> dict[str, frozenset[str]]:
        words = {}
        for each in () if self.report.final_cib is None else self.report.final_cib.iter("primitive"):
            params = {p.get("name", ""): p.get("value", "") for p in each.iterfind("instance_attributes/nvpair")}
            words[each.get("id", "")] = list_words(each.get("id", ""), each.get("type", ""), params)
        return words

    def covers(self, node: str, when: float) -> bool:
        """Return whether the report has the node's log for that time."""
        first, last = self.periods.get(node, (0.0, 0.0))
        return first <= when <= last

    def _split_by_node(self, lines: list[LogLine]) -> dict[str, list[LogLine]]:
        logs: dict[str, list[LogLine]] = defaultdict(list)
        for line in lines:
            logs[line.node].append(line)
        self.periods = {node: (own[0].when, own[-1].when) for node, own in logs.items()}
        return logs

    def _read_logs(self, progress: Callable[[str], None]) -> dict[str, list[LogLine]]:
        report, is_relevant = self.report, log_clues.build_relevance_test()
        parts: dict[str, list[list[LogLine]]] = defaultdict(list)
        for place in report.places:
            clock = place.clock if place.clock.samples else self.clock
            for log in place.logs:
                progress(f"reading {log.name}")
                latest = report.find_year_limit(log)

                def identify(host: str, own: str = place.node, is_sole: bool = place.has_own_logs) -> str:
                    return own if is_sole else report.resolve(host) or host

                author, period = report.find_author(place, log), log.find_period(clock, latest)
                is_wanted = partial(self._admit, is_relevant, clock, latest) if self.is_clipped else is_relevant
                for section in log.read_sections(is_wanted):
                    by_node: dict[str, list[LogLine]] = defaultdict(list)
                    for line in read_numbered_lines(section, author, clock, latest, log.name):
                        if line.when and (node := identify(line.node)):
                            by_node[node].append(line if node == line.node else lightclass.replace(line, node=node))
                    for node, lines in by_node.items():
                        parts[node].append(ordered := _put_in_order(lines))
                        period += [ordered[0].when, ordered[-1].when]
                if log.is_cluster_log and period:
                    for node in {identify(host or author) for host in log.hosts}:
                        known = (*self.periods.get(node, ()), *period)
                        self.periods[node] = (min(known), max(known))
        return {node: merge_logs(each) for node, each in parts.items()}

    def _admit(self, is_relevant: Callable[[str], object], clock: SampledClock, latest: float, line: str) -> bool:
        with suppress(ValueError):
            if self._limits[0] <= split_line(line, clock, latest)[0] <= self._limits[1] and is_relevant(line):
                self._room -= 1
                if self._room < 0:
                    raise build_size_error()
                return True
        return False

    def _align(self, lines: list[LogLine], node: str) -> list[LogLine]:
        skew = self.skews.get(node)
        return [lightclass.replace(line, when=line.when - skew) for line in lines] if skew else lines

    def _learn_node_ids(self) -> dict[str, str]:
        """Return the node names that the logs reveal for Corosync's ids, which matters without a configuration."""
        found = {}
        for line, sign, fields in self.observations:
            if sign in (Sign.NODE_GONE, Sign.NODE_ID) and (id := fields["id"] or fields.get("nodeid")):
                found[id] = fields["node"]
            elif sign in (Sign.NODE_GONE, Sign.FENCING_REASON):
                near = self.lines_between(line.when - _SAME_OPERATION, line.when + 1)
                own = (each.field(EventId.MEMBERSHIP_FORMED, "left") for each in near if each.node == line.node)
                if len(left := {id for ids in own for id in ids.split()}) == 1 and fields["node"] != line.node:
                    found.setdefault(min(left), fields["node"])
        return found

    def _merge_operations(self) -> list[Operation]:
        """Return each result once. The node's own log is the best record, then the CIB, then the DC's log."""
        known: dict[tuple[str, str, str, str], list[Operation]] = defaultdict(list)
        histories = self._read_histories() if self.has_one_clock else ()
        for source in (self._read_results(), self._read_timeouts(), histories, self._read_dc_failures()):
            earlier = {key: len(same) for key, same in known.items()}
            for new in sorted(source, key=_time_of):
                key = (new.resource, new.action, new.node, new.outcome)
                same = known[key]
                index = self._find_same(same, earlier.get(key, 0), new)
                if index is None:
                    same.append(new)
                else:
                    old = same[index]
                    old = replace(old, expected=new.expected) if old.expected is None else old
                    same[index] = replace(old, reason=old.reason or new.reason, seconds=old.seconds or new.seconds)
            for same in known.values():
                same.sort(key=_time_of)
        operations = [each for same in known.values() for each in same]
        reported = {(each.resource, each.node) for each in operations if each.outcome == "failed"}
        return sorted((*operations, *self._read_scheduler_failures(reported)), key=_time_of)

    def _find_same(self, same: list[Operation], count: int, new: Operation) -> int | None:
        """Return the index of another record of the same result among the first `count`, or of the last one."""
        index = bisect_left(same, new.when, hi=count, key=_time_of)
        near = [each for each in (index - 1, index) if 0 <= each < count]
        # The CIB has the time at which an operation began, and not every release records how long a timeout took.
        slack = _SAME_OPERATION + new.seconds
        slack += 120.0 * (new.status == ExecStatus.TIMEOUT and not new.seconds)
        found = min(near, key=lambda each: abs(same[each].when - new.when), default=None)
        if found is not None and abs(same[found].when - new.when) <= slack:
            return found
        is_repeat = len(same) > count and new.when - same[-1].when < 1 and new.outcome == "failed"
        return len(same) - 1 if is_repeat else None

    def _read_results(self) -> Iterator[Operation]:
        for line in self.lines:
            if event := line.match(EventId.OPERATION_RESULT):
                is_probe = (event["action"], event["interval_ms"]) == ("monitor", "0")
                timeout = event["result"].partition(" after ")[2]
                yield Operation(
                    line.when, base_name(event["resource"]), "probe" if is_probe else event["action"], event["node"],
                    event["outcome"], integer(event["rc"]), integer(event["status"]), Evidence.of(line),
                    event["reason"], float(timeout[:-1]) if timeout[:-1].isdecimal() and timeout[-1] == "s" else 0.0,
                )  # fmt: skip

    def _read_timeouts(self) -> Iterator[Operation]:
        for line, sign, fields in self.observations:
            if sign is Sign.AGENT_TIMEOUT:
                yield Operation(
                    line.when, base_name(fields["resource"]), _name_action(fields), line.node, "failed",
                    OcfCode.UNKNOWN_ERROR, ExecStatus.TIMEOUT, Evidence.of(line), seconds=int(fields["ms"]) / 1000,
                )  # fmt: skip

    def _read_scheduler_failures(self, known: set[tuple[str, str]]) -> Iterator[Operation]:
        """Yield the recent failures that only the scheduler mentions. `known` has resources with their nodes."""
        seen = set()
        for mention in (each for each in self.observations if each.sign is Sign.OLD_FAILURE):
            line, _, fields = mention
            resource, action, node = base_name(fields["resource"]), fields["action"] or "operation", fields["node"]
            key = (resource, action, node, fields.get("time"))
            if (resource, node) in known or key in seen:
                continue
            _, rc, status, _ = read_result(fields["result"])
            if rc and self._is_recent(mention):
                seen.add(key)
                outcome = judge_result(int(rc), integer(status), is_probe=action == "probe")
                evidence, reason = Evidence.of(line), fields.get("reason", "")
                yield Operation(line.when, resource, action, node, outcome, int(rc), integer(status), evidence, reason)

    def _is_recent(self, mention: Observation) -> bool:
        """Return whether a failure that the scheduler lists has just happened, judging by its time or the reaction."""
        line, _, fields = mention
        if fields.get("time"):
            with suppress(ValueError):
                return line.when - self.clock.epoch(fields["time"], line.when) < LONGEST_FAILOVER
        period = (line.when - _SAME_TRANSITION, line.when + _SAME_TRANSITION)
        if fields["action"] == "stop":
            reasons = (each.fields for each in self.find(*period, Sign.FENCING_REASON))
            if any(r["node"] == fields["node"] and classify_reason(r["reason"]) is Reason.FAILURE for r in reasons):
                return True
        actions = filter(None, (log_clues.read_scheduled_action(each.text) for each in self.lines_between(*period)))
        recoveries = (each for each in actions if (each.kind, each.subject) == ("Recover", fields["resource"]))
        return any(fields["node"] in each.details.partition("->")[0].split() for each in recoveries)

    def _read_dc_failures(self) -> Iterator[Operation]:
        for line, sign, fields in self.observations:
            if sign is not Sign.REMOTE_FAILURE:
                continue
            _, rc, status, _ = read_result(fields["result"]) if "result" in fields else ("", fields["rc"], "", "")
            action = _name_action(fields)
            wanted = fields.get("expected", "")
            expected = integer(read_result(wanted)[1] or wanted)
            if rc and _judge(action, int(rc), integer(status), expected) == "failed":
                resource, node, evidence = base_name(fields["resource"]), fields["node"], Evidence.of(line)
                yield Operation(line.when, resource, action, node, "failed", int(rc), 0, evidence, expected=expected)

    def _read_histories(self) -> Iterator[Operation]:
        seen: set[tuple[str | None, ...]] = set()
        for saved in self.inputs:
            if self._limits[0] <= saved.when <= self._limits[1] and (cib := read_cib(saved.path)) is not None:
                if cib.xpath(_NEEDS_FENCING):
                    self.suspect_inputs.append(saved)
                yield from self._read_history(cib, saved.node, saved.file, seen)
        if self.report.final_cib is not None:
            yield from self._read_history(self.report.final_cib, "", "cib.xml", seen)

    def _read_history(
        self, cib: etree._Element, dc: str, file: str, seen: set[tuple[str | None, ...]]
    ) -> Iterator[Operation]:
        for state in cib.iterfind("status/node_state"):
            node = state.get("uname", "")
            for history in state.iter("lrm_resource"):
                for entry in history.iterchildren("lrm_rsc_op"):
                    key = (node, history.get("id"), entry.get("call-id"), entry.get("last-rc-change"))
                    if key in seen or integer_of(entry, "op-status", -1) < 0 or not integer(key[3]):
                        continue
                    seen.add(key)
                    action, rc, status = entry.get("operation", ""), *(integer_of(entry, n) for n in _CODES)
                    action = "probe" if (action, entry.get("interval", "0")) == ("monitor", "0") else action
                    status = status if status != ExecStatus.ERROR else ExecStatus.DONE
                    expected = read_expected_rc(entry)
                    outcome = _judge(action, rc, status, expected)
                    resource, reason = base_name(history.get("id", "")), entry.get("exit-reason", "")
                    seconds = integer_of(entry, "exec-time") / 1000
                    text = f"{action} of {resource} on {node}: {describe_agent_result(rc, status)}"
                    when = integer(key[3]) + seconds - self.skews.get(node, 0.0)
                    evidence = Evidence(dc, file, 0, text + (f" ({reason})" if reason else ""), when)
                    yield Operation(
                        when, resource, action, node, outcome, rc, status, evidence, reason, seconds, expected
                    )


_CODES = ("rc-code", "op-status")
_NEEDS_FENCING = (
    "status/node_state[@expected='member'][@in_ccm='false' or @in_ccm='0' or @crmd='offline' or @crmd='0']"
    "|status//nvpair[@name='terminate']|status//lrm_rsc_op[@operation='stop'][@rc-code!='0'][@op-status!='-1']"
)


def convert_time(clock: SampledClock, when: float) -> datetime:
    """Return an epoch time in the zone that the cluster had then. Every rendering of an incident uses this zone."""
    return datetime.fromtimestamp(clamp_epoch(when), timezone(timedelta(seconds=clock.offset_at(when))))


def _judge(action: str, rc: int, status: int, expected: int | None) -> str:
    """Return the outcome of an operation. A monitor also fails if it finds the resource in another role."""
    if action == "monitor" and not status and expected is not None:
        return "ok" if effective_rc(rc) == expected else "failed"
    return judge_result(rc, status, is_probe=action == "probe")


def _put_in_order(lines: list[LogLine]) -> list[LogLine]:
    """Sort a log by time. If it had the newest line first, the lines within each second are reversed too."""
    trend = sum((first.when < second.when) - (first.when > second.when) for first, second in pairwise(lines))
    return sorted(lines[::-1] if trend < 0 else lines, key=_time_of)


def _name_action(fields: Mapping[str, str]) -> str:
    return "probe" if (fields["action"], fields.get("interval")) == ("monitor", "0") else fields["action"]


def _time_of(item: LogLine | Operation) -> float:
    return item.when


def _measure_skews(logs: Mapping[str, list[LogLine]], inputs: Counter[str]) -> dict[str, float]:
    """Return the seconds by which nodes' clocks were ahead, judging by when they logged the same memberships."""
    formed = {node: {ring: line.when for line in lines if (ring := read_ring(line))} for node, lines in logs.items()}
    reference = max(sorted(formed), key=lambda node: (bool(formed[node]), inputs[node], len(formed[node])), default="")
    skews = {}
    for node, rings in formed.items():
        pairs = [(when, formed[reference][ring]) for ring, when in rings.items() if ring in formed[reference]]
        is_precise = any(own % 1 for own, _ in pairs) and any(other % 1 for _, other in pairs)
        skew = median(own - other for own, other in pairs) if pairs else 0.0
        if abs(skew) >= (CLOCK_TOLERANCE if is_precise else _LEAST_SKEW):
            skews[node] = skew
    return skews
