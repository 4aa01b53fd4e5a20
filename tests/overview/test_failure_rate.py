"""The rate of repeated failures, and the log that the administrator is pointed to."""

from __future__ import annotations

import bz2
import os
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.sources import LiveSource
from hashell.overview.failure_rate import PERIOD
from hashell.overview.live.snapshot_reader import Reader
from hashell.settings import NodeSettings
from hashell.status.dashboard.board_builder import build_board
from hashell.status.dashboard.problem_detection import problems_of
from tests.status.crashes import crashed

NOW = 1_700_000_000


def source(folder: Path) -> LiveSource:
    return LiveSource(NodeSettings(state_dir=folder))


def told(reader: Reader, root: etree._Element, now: float) -> str:
    (problem,) = (each for each in problems_of(reader.read(root, when=now).board) if each.subject == "web")
    return problem.what


def test_running_monitor_reports_the_failure_rate(tmp_path: Path) -> None:
    reader = Reader(source(tmp_path))
    reader.read(crashed(0, 0), when=NOW)
    assert told(reader, crashed(1, NOW + 10), NOW + 11) == "web died on n1"
    assert told(reader, crashed(4, NOW + 40), NOW + 41) == "web died 4 times in 30 s on n1"
    assert told(reader, crashed(7, NOW + 550), NOW + 551) == "web died 7 times in 9 min on n1"
    assert told(reader, crashed(8, NOW + 30 + PERIOD), NOW + 45 + PERIOD) == "web died 2 times in 80 s on n1"
    assert told(reader, crashed(2, NOW + 700), NOW + 701) == "web died 2 times on n1", "somebody has cleaned up"


def test_briefly_missing_history_after_a_dc_change_does_not_reset_the_rate(tmp_path: Path) -> None:
    reader = Reader(source(tmp_path))
    assert told(reader, crashed(1, NOW + 10), NOW + 11) == "web died on n1"
    assert told(reader, crashed(17, NOW + 90), NOW + 91) == "web died 17 times in 80 s on n1"
    reader.read(crashed(0, 0), when=NOW + 92)
    assert told(reader, crashed(17, NOW + 90), NOW + 93) == "web died 17 times in 80 s on n1"
    assert told(reader, crashed(18, NOW + 95), NOW + 96) == "web died 18 times in 85 s on n1"


def test_first_query_derives_the_rate_from_saved_scheduler_inputs(tmp_path: Path) -> None:
    settings = source(tmp_path).settings
    settings.pengine_dir.mkdir(parents=True)
    for number, (count, ago) in enumerate([(3, 4000), (0, 500), (0, 300), (1, 240), (2, 200), (5, 100)]):
        saved = settings.pengine_dir / f"pe-input-{number}.bz2"
        saved.write_bytes(bz2.compress(etree.tostring(crashed(count, NOW - ago))))
        os.utime(saved, (NOW - ago, NOW - ago))
    assert told(Reader(source(tmp_path)), crashed(7, NOW), NOW) == "web died 7 times in 4 min on n1"


@pytest.mark.parametrize(
    ("given", "read"),
    [
        ({"klass": "systemd"}, "its log: journalctl -u nginx"),
        ({"params": "logfile=/srv/web.log"}, "its log: /srv/web.log"),
        ({"params": "logfile=/srv/web.log errlogfile=/srv/errors"}, "its log: /srv/errors"),
        ({}, "`history resource web` shows what was logged"),
        ({"reason": "failed: signal SIGKILL; see: journalctl -u nginx.service", "klass": "systemd"}, ""),
    ],
)
def test_failure_points_to_its_reason_or_log(given: dict[str, str], read: str) -> None:
    (problem,) = (each for each in problems_of(build_board(crashed(2, NOW, **given), now=NOW)) if each.subject == "web")
    reason = f": {given['reason']}" if "reason" in given else ""
    expected = (
        f"web died 2 times on n1{reason}{f'; {read}' if read else ''}; fix the cause, then run `resource cleanup web`"
    )
    assert problem.text.startswith(expected)
