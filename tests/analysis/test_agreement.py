"""`analyze`, `history failover` and the console's timeline report the same incident."""

from __future__ import annotations

import json
import math
from datetime import datetime
from functools import partial
from pathlib import Path

import pytest

from hashell.analysis.timeline import Timeline
from hashell.history.cluster_events import merge_cluster_events
from hashell.history.log_clues import Sign
from hashell.history.report_layout import open_report
from hashell.model.events import EventId
from hashell.server.console.timeline import build_timeline
from hashell.shell.report_mode import use_time_zone
from tests.analysis.reports import RELEASES, analyze_paths, find_recording
from tests.support.hashellcommand import CIB, Hashell

LOSSES = ("power-loss", "partition", "frozen-node", "killed-corosync", "failed-stop", "operator-fencing")


def show_in_console(path: Path, scratch: Path) -> list[dict]:
    """Return the episodes of a server that has observed the events of a report, oldest first."""
    timeline = Timeline(open_report([path], scratch))
    events = []
    for event in merge_cluster_events(timeline.lines, timeline.names):
        change = partial(EventId.NODE_CHANGED.create, when=event.when, bad=True, node=event.subject)
        if event.id is EventId.NODE_LOST:
            events.append(change(state="UNCLEAN"))
        elif event.id is EventId.FENCING_SUCCEEDED:
            events += [event, change(state="offline")]
        elif event.kind != "node":
            events.append(event)
    for line, _, fields in timeline.find(0, math.inf, Sign.FENCING_CLIENT):
        events.append(EventId.FENCING_REQUESTED.create(when=line.when, bad=True, node=fields["node"]))
    return build_timeline(sorted(events, key=lambda each: each.when), {})["episodes"][::-1]


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("name", LOSSES)
def test_start_end_and_downtime_agree(name: str, release: str, hashell: Hashell, tmp_path: Path) -> None:
    path = find_recording(name, release)
    incident = analyze_paths(path)["incidents"][-1]
    failover = json.loads(hashell("--report", str(path), "history", "failover", "--output-as=json").out)
    episode = next(each for each in show_in_console(path, tmp_path) if each["bad"])["events"]

    start = datetime.fromisoformat(failover["start"])
    assert start.isoformat(timespec="seconds") == incident["time"]
    assert episode[0]["time"] == pytest.approx(start.timestamp(), abs=1)

    end = max(step["seconds"] for step in failover["steps"] if step["event"] == "started")
    assert max(e["after"] for e in incident["events"] if e["kind"] == "recovered") == pytest.approx(end, abs=0.06)
    last_start = max(each["time"] for each in episode if each["text"].startswith("app started"))
    assert last_start == pytest.approx(start.timestamp() + end, abs=0.01)

    longest = max(incident["downtime"], key=lambda each: each["seconds"])
    assert longest["seconds"] == pytest.approx(failover["seconds"], abs=0.06)
    assert last_start - episode[0]["time"] - longest["after"] == pytest.approx(failover["seconds"], abs=1)


def test_node_that_returns_in_time_has_no_downtime_in_either_command(hashell: Hashell, tmp_path: Path) -> None:
    events = (
        ("00,000", "node2", "operation.result resource=db action=start interval_ms=0 node=node2 outcome=ok"),
        ("20,000", "node1", "membership.formed ring=1.a left=2"),
        ("20,000", "node1", "membership.failed node_ids=2"),
        ("20,100", "node1", "fencing.held node=node2 remaining_ms=5500"),
        ("20,200", "node1", "dc.idle"),
        ("24,000", "node1", "membership.formed ring=1.b joined=2"),
        ("24,100", "node1", "fencing.hold-ended node=node2 reason=returned"),
        ("25,000", "node1", "dc.idle"),
    )
    log = "".join(f"2026-12-23 17:45:{at} {node} crmd[1] NOTICE: text | event={text}\n" for at, node, text in events)
    (tmp_path / "hashell.log").write_text(log)
    (tmp_path / "cib.xml").write_text(CIB)
    (incident,) = analyze_paths(tmp_path)["incidents"]
    assert incident["what"].startswith("node2") and incident["recovered"] and not incident["downtime"]
    failover = json.loads(hashell("--report", str(tmp_path), "history", "failover", "--output-as=json").out)
    assert failover["seconds"] is None and failover["holds"]


def test_failover_of_a_report_is_in_the_zone_of_its_cluster(hashell: Hashell) -> None:
    path = find_recording("power-loss")
    time = analyze_paths(path)["incidents"][-1]["time"]
    with use_time_zone(9 * 3600):
        headline = hashell("-H", str(path), "history", "failover").out.splitlines()[0]
    assert time[11:19] in headline and f"UTC{time[19:]}" in headline
