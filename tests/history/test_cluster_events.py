"""Extraction of cluster events from logs."""

from __future__ import annotations

import pytest

from hashell.history.cluster_events import merge_cluster_events
from hashell.history.log_parser import LogLine
from hashell.history.names import Names
from hashell.model.events import EventId

NAMES = Names({"1": "node1", "2": "node2", "3": "node3"}, frozenset({"power"}))
FORMED = "membership[4] NOTICE: A new membership (1.9) was formed. Members "


def told(*lines: tuple[float, str, str]) -> list[str]:
    return [one.text for one in merge_cluster_events([LogLine(*line) for line in lines], NAMES)]


@pytest.mark.parametrize(
    ("text", "wanted"),
    [
        ("crmd[7] NOTICE: result of web_start_0 on node1: rc=0 status=0", "web started on node1"),
        ("crmd[7] WARNING: result of web_start_0 on node1: rc=5 status=0",
         "web FAILED on node1: start returned Not installed"),
        ("crmd[7] WARNING: result of web_monitor_10000 on node1: rc=7 status=0",
         "web FAILED on node1: monitor returned Not running"),
        ("crmd[7] NOTICE: result of web_monitor_10000 on node1: rc=0 status=0", ""),
        ("crmd[7] NOTICE: result of web_monitor_0 on node1: rc=7 status=0", ""),
        ("crmd[7] NOTICE: result of power_start_0 on node1: rc=0 status=0", ""),
        ("pacemaker-controld[1]: notice: Result of stop operation for web on node1: OK", "web stopped on node1"),
        ("pacemaker-controld[1]: notice: Result of monitor operation for web on node1: Not running",
         "web FAILED on node1: monitor returned Not running"),
        ("pacemaker-controld[1]: notice: Result of probe operation for web on node1: Not running", ""),
        ("stonithd[5] NOTICE: reboot of node3 by node2 for crmd.7 succeeded", "node3 was fenced by node2"),
        ("pacemaker-fenced[5]: notice: Operation 'off' targeting node3 by a human for stonith_admin.7@node1: OK",
         "node3 was manually confirmed to be down"),
        (FORMED + "joined: 1", "node1 started"),
        (FORMED + "joined: 2 3", ""),
        (FORMED + "left: 2", "node2 left"),
        ("crmd[7] NOTICE: quorum lost", "quorum lost"),
    ],
)  # fmt: skip
def test_log_line_is_summarized_as_an_event(text: str, wanted: str) -> None:
    assert told((100.0, "node1", text)) == [wanted] * bool(wanted)


def test_shutdown_with_unprobed_resources_is_listed_as_a_failure() -> None:
    logged = EventId.SHUTDOWN_UNPROBED.create(node="node1", resources="db")
    (event,) = merge_cluster_events([LogLine(100.0, "node1", "", logged, is_structured=True)], NAMES)
    assert (event.id, event["resources"], event.bad) == (logged.id, "db", True)


def test_node_loss_is_reported_once_and_not_as_a_leave() -> None:
    lines = [
        (100.0 + late, node, text)
        for late, node in ((0.0, "node1"), (0.1, "node2"))
        for text in (FORMED + "left: 3", "membership[4] NOTICE: Failed to receive the leave message. failed: 3")
    ]
    assert told(*lines) == ["node3 was lost"]


def test_start_stop_start_gives_three_events() -> None:
    text = "crmd[7] NOTICE: result of web_{}_0 on node1: rc=0 status=0"
    lines = [
        (100.0 + when, "node1", text.format(task)) for when, task in enumerate(("start", "start", "stop", "start"))
    ]
    assert told(*lines) == ["web started on node1", "web stopped on node1", "web started on node1"]
