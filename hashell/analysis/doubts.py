"""Finds the signs of trouble that are too incomplete to be an incident, but rule out saying that there was none."""

from __future__ import annotations

import math
import re
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from lxml import etree

from hashell.analysis.departures import find_departures
from hashell.analysis.incidents import Incident
from hashell.analysis.timeline import Evidence, Timeline
from hashell.history.evidence import Message, Severity, read_message
from hashell.history.log_clues import Sign, recognize_clue
from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import FORMING_SECONDS
from hashell.history.report_layout import has_status
from hashell.model.events import EventId
from hashell.model.values.ids import base_name
from hashell.status.dashboard.board import ResourceView
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem import abbreviate_names

_STARTING = 60.0  # seconds around a node's start or stop in which warnings are normal
_STOPS = (Sign.CLUSTER_STOP, Sign.NODE_SHUTDOWN)
_FAULTS = (Sign.COROSYNC_EXIT, Sign.DAEMON_CRASH, Sign.OUT_OF_MEMORY, Sign.LOCKUP, Sign.IO_ERROR, Sign.SBD, Sign.STALL)
_SYMPTOMS = (Sign.LINK_DOWN, Sign.RETRANSMISSION, Sign.TOKEN_WARNING)
_UNIT = re.compile(r"systemd.*(?i:pacemaker|corosync|sbd|hashell|dlm|booth)|kernel.*(?:drbd|dlm|gfs2|ocfs2|segfault)")


@dataclass
class Leftover:
    """The first occurrence of an error or warning that the analysis does not interpret, and its repeats."""

    evidence: Evidence
    severity: Severity
    last: float = 0.0
    count: int = 0


def find_leftovers(timeline: Timeline, lines: Iterable[LogLine], quoted: Iterable[str] = ()) -> list[Leftover]:
    """Return the errors and warnings of the stack and its agents, and the hosts' faults, the most severe first.

    Messages like those in `quoted` are left out.
    """
    known = {read_message(text).pattern for text in quoted}
    found: dict[str, Leftover] = {}
    for line in lines:
        message = read_message(line.text)
        if (severity := _judge(timeline, line, message)) >= Severity.WARNING and message.pattern not in known:
            leftover = found.setdefault(message.pattern, Leftover(Evidence.of(line), severity))
            leftover.count += 1
            leftover.last = line.when
    return sorted(found.values(), key=lambda each: -each.severity)


def _judge(timeline: Timeline, line: LogLine, message: Message) -> Severity:
    """Return how strongly a line speaks against the all-clear."""
    severity = message.severity
    if not line.when:  # nothing else has looked at it
        return severity
    sign = clue.sign if (clue := recognize_clue(line.text)) else None
    if sign in _FAULTS:
        return Severity.FATAL
    if clue and sign is Sign.OLD_FAILURE:  # the scheduler repeats it, so it matters only if the failure is missing
        is_known = (clue.fields["resource"].partition(":")[0], clue.fields["node"]) in timeline.failed
        return Severity.ROUTINE if is_known else Severity.ERROR
    if sign in _SYMPTOMS or (line.failure and line.failure["action"] != "monitor"):
        return max(severity, Severity.TROUBLE)
    if message.origin in ("host", "other"):
        return severity if _UNIT.match(line.text) else Severity.ROUTINE
    if severity >= Severity.ERROR or severity < Severity.WARNING or message.origin.endswith("agent"):
        return severity
    is_restart_reason = sign is Sign.RESCHEDULING and "ransition" not in line.text
    if (sign or line.event) and not is_restart_reason and not line.match(EventId.QUORUM_LOST):
        return Severity.ROUTINE
    # The report must show that the start succeeded, or its warnings may be the reason why it did not.
    near = (line.when - _STARTING, line.when + _STARTING)
    if not timeline.find(*near, Sign.COROSYNC_START, Sign.BOOT, *_STOPS):
        return severity
    has_quorum = any(each.match(EventId.QUORUM_GAINED) for each in timeline.lines_between(*near))
    is_up = has_quorum or any(when >= line.when for when in timeline.ran.values())
    return Severity.ROUTINE if is_up or timeline.find(*near, *_STOPS) else severity


def list_doubts(timeline: Timeline, incidents: list[Incident]) -> Iterator[str]:
    """Yield a sentence for each kind of sign that belongs to none of the incidents."""

    def is_unexplained(line: LogLine) -> bool:
        return not any(
            each.start - FORMING_SECONDS <= line.when <= each.end for each in incidents if not each.is_planned
        )

    if unknown := [each.evidence for each in timeline.operations if each.outcome == "unknown"]:
        place = f"{unknown[0].file}:{unknown[0].line}"
        yield f"operation results with an unknown wording were ignored: {len(unknown)}, the first at {place}"
    known = set(timeline.failed)
    for line, _, fields in timeline.find(0, math.inf, Sign.OLD_FAILURE):
        if (key := (fields["resource"].partition(":")[0], fields["node"])) not in known:
            known.add(key)
            what = f"an earlier failed {fields['action'] or 'operation'} of {key[0]} on {key[1]}"
            yield ": ".join(filter(None, (f"{_locate(line)} mentions {what}", fields["result"], fields.get("reason"))))
    if timeouts := [line for line in timeline.lines if line.match(EventId.TOKEN_LOST) and is_unexplained(line)]:
        more = f" and {len(timeouts) - 1} more" * (len(timeouts) > 1)
        yield f"Corosync's token timed out at {_locate(timeouts[0])}{more}, but these logs name no lost node"
    gone: dict[str, LogLine] = {}
    for each in find_departures(timeline):
        if is_unexplained(each.line):
            gone.setdefault(each.node, each.line)
    for node, line in gone.items():
        yield f"{node} left the cluster at {_locate(line)}; Corosync's log would show whether it was lost or stopped"


def check_services(timeline: Timeline, cib: etree._Element | None, when: float) -> Iterator[str]:
    """Yield a sentence unless the last CIB's status, or else the logs, show the wanted resources running."""
    if cib is not None and has_status(cib):
        if down := [each.id for each in build_board(cib, now=when).resources if not each.depth and _is_down(each)]:
            yield f"the last CIB does not show these resources running: {abbreviate_names(down)}"
        return
    actions = [(each.resource, each.action) for each in timeline.operations]
    actions += [(base_name(each.subject), each.kind.lower()) for _, each in timeline.scheduled if each.kind != "Fence"]
    stopped = {name for name, action in actions if action == "stop"}  # these are listed as interruptions
    wanted = {name for name, _ in actions} - stopped
    if unseen := sorted(wanted - timeline.ran.keys()):
        yield f"these logs do not show {abbreviate_names(unseen)} running; add the other nodes' logs or the CIB"
    elif timeline.periods and not actions:
        yield "these logs do not show any resource running; add the other nodes' logs or the CIB"


def _is_down(view: ResourceView) -> bool:
    return view.inactive or view.lacks_promoted or view.problem


def _locate(line: LogLine) -> str:
    return f"{line.file}:{line.number}"
