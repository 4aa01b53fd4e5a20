"""The merged timeline shows each event once, and can be searched by subject."""

from __future__ import annotations

import pytest

from hashell.history.log_parser import LogLine
from hashell.history.names import Names
from hashell.model.events import EventId
from hashell.tui.history.timeline.entries import Kind, TimelineEntry, age, from_logs, mention_pattern, merge_timeline


def test_log_lines_become_events_and_are_also_kept() -> None:
    lines = [
        LogLine(10.0, "node1", "crmd[7] NOTICE: result of web_start_0 on node1: rc=0 status=0"),
        LogLine(20.0, "node1", "stonithd[5] NOTICE: reboot of node3 by node2 for crmd.7 succeeded"),
        LogLine(30.0, "node1", "crmd[7] DEBUG: nothing to tell"),
    ]
    found = from_logs(lines, Names({"1": "node1"}))
    assert [(one.kind, one.text, one.bad) for one in found if one.kind is not Kind.LOG] == [
        (Kind.SERVICE, "web started on node1", False),
        (Kind.FENCING, "node3 was fenced by node2", True),
    ]
    assert [one.when for one in found if one.kind is Kind.LOG] == [10.0, 20.0]


def test_observed_event_is_not_duplicated_by_its_log_entry() -> None:
    read = [
        TimelineEntry(20.0, Kind.FENCING, "node3 was fenced by node2", subject="node3"),
        TimelineEntry(25.0, Kind.SERVICE, "web started on node1"),
    ]
    seen = [
        EventId.FENCING_SUCCEEDED.create(
            "fencing (reboot) of node3 succeeded, requested by node1", when=19.0, node="node3"
        ),
        EventId.RESOURCE_CHANGED.create("web: Stopped → Started on node1", when=25.0, resource="web"),
        EventId.CONFIGURATION_CHANGED.create("configuration changed to version 0.9.0", when=40.0),
    ]
    line = merge_timeline(read, seen, until=30.0)
    assert [(one.when, one.kind) for one in line] == [(40.0, Kind.CHANGE), (25.0, Kind.SERVICE), (19.0, Kind.FENCING)]
    assert len(merge_timeline(read[1:], seen, until=0.0)) == 4, "without logs it is all that there is"


def test_events_within_one_second_are_newest_first() -> None:
    seen = [
        EventId.NODE_CHANGED.create("node3: online → UNCLEAN", when=50.0, bad=True, node="node3"),
        EventId.FENCING_SUCCEEDED.create("fencing (reboot) of node3 succeeded", when=50.0, node="node3"),
    ]
    assert [one.text for one in merge_timeline([], seen, 0.0)] == [event.text for event in reversed(seen)]


@pytest.mark.parametrize(
    ("text", "fits"),
    [
        ("web started on node1", True),
        ("result of web_monitor_10000 on node2", True),
        ("start of web.", True),
        ("web-ip started", False),
        ("old.web started", False),
        ("web_two started", False),
    ],
)
def test_search_matches_whole_names_only(text: str, fits: bool) -> None:
    assert (mention_pattern({"web"}).search(text) is not None) is fits


@pytest.mark.parametrize(
    ("ago", "said"), [(5, "< 1 min"), (90, "1 min"), (7_300, "2 h"), (90_000, "25 h"), (180_000, "2 days")]
)
def test_age_is_formatted_in_a_suitable_unit(ago: float, said: str) -> None:
    assert age(1_000_000.0 - ago, 1_000_000.0) == said
