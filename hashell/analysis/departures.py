"""Judges the departures of nodes that Corosync did not mark as failed.

Corosync does so only since 2.3.5, and its log is often missing from an excerpt.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import NamedTuple

from hashell.analysis.timeline import Timeline
from hashell.history.log_clues import Sign
from hashell.history.log_parser import LogLine
from hashell.history.membership_changes import FORMING_SECONDS, read_ring
from hashell.model.events import EventId

_SAME = 10.0  # seconds within which several lines report one departure
_LONGEST_SHUTDOWN = 1200.0  # seconds; the default of shutdown-escalation


class Departure(NamedTuple):
    """A node left without a logged shutdown, as `line` reports."""

    node: str
    line: LogLine
    is_loss: bool  #: False if the logs do not tell a loss from a shutdown
    timeout: LogLine | None = None  #: the token timeout that led to it


def find_departures(timeline: Timeline) -> Iterator[Departure]:
    """Yield a departure for each line that reports one, unless it was clean or Corosync marked it as a failure."""
    for node, line in _list_reports(timeline):
        near = timeline.lines_between(line.when - FORMING_SECONDS, line.when + _SAME)
        near = [each for each in near if each.node == line.node]
        if node == line.node or any(each.match(EventId.MEMBERS_FAILED) for each in near):
            continue
        rings = [each.when for each in near if read_ring(each)]
        settled = max((when for when in rings if when < line.when - _SAME), default=0.0)
        timeouts = [each for each in near if settled < each.when <= line.when and each.match(EventId.TOKEN_LOST)]
        if _was_shut_down(timeline, node, line.when):
            continue
        if timeouts:
            yield Departure(node, line, True, timeouts[-1])
        elif not rings:  # a new membership without a timeout follows a leave message
            unclean = timeline.find(line.when - _SAME, line.when + _SAME, Sign.NODE_UNCLEAN)
            yield Departure(node, line, any(each.fields["node"] == node for each in unclean))


def _list_reports(timeline: Timeline) -> list[tuple[str, LogLine]]:
    reports = [(each.fields["node"], each.line) for each in timeline.observations if each.sign is Sign.NODE_GONE]
    for line in timeline.lines:
        if ids := line.field(EventId.MEMBERSHIP_FORMED, "left"):
            reports += [(node, line) for node in timeline.names.of_ids(ids)]
    return sorted(reports, key=lambda each: each[1].when)


def _was_shut_down(timeline: Timeline, node: str, when: float) -> bool:
    """Return whether a node began to shut down after it had last started or joined."""
    start, end = when - _LONGEST_SHUTDOWN, when + _SAME
    starts = timeline.find(start, when - _SAME, Sign.COROSYNC_START, Sign.NODE_JOINED)
    starts = [each for each in starts if each.fields.get("node", each.line.node) == node]
    start = starts[-1].line.when if starts else start
    requested = any(each.fields["node"] == node for each in timeline.find(start, end, Sign.NODE_SHUTDOWN))
    return requested or bool(timeline.find(start, when, Sign.CLUSTER_STOP, node=node))
