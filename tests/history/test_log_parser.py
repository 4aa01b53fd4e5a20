"""Parsing of each log format into times and texts. The lines come from a real cluster."""

from __future__ import annotations

import time
from collections.abc import Iterator
from datetime import UTC, datetime

import pytest

from hashell.history.log_parser import Clock, clip_log, merge_logs, offset_in, read_lines

JOURNAL = """\
2026-12-17T11:50:45.678414+00:00 node1 pacemakerd[149]:  notice: Starting Pacemaker 3.0.0
2026-12-17T11:50:46.000001+00:00 node1 corosync[146]:   [TOTEM ] The network interface [10.90.0.1] is now up.
2026-12-17T11:50:47.100000+00:00 node1 sshd[113]: Server listening on 0.0.0.0 port 22.
2026-12-17T11:51:10.248080+00:00 node1 pacemaker-fenced[154]:  warning: Blind faith: not fencing unseen nodes
2026-12-17T11:51:10.248122+00:00 node1 pacemaker-fenced[154]:  warning: Blind faith: not fencing unseen nodes
"""
PACEMAKER = """\
Dec 17 11:50:45.646 node1 pacemakerd          [149] (crm_log_init) \tinfo: Changed active directory to /x
Dec 17 11:50:45.674 node1 pacemakerd          [149] (main) \tnotice: Starting Pacemaker 3.0.0 | build=3.0.0 features:x
Dec 17 11:51:10.248 node1 pacemaker-fenced    [154] (unpack_config) \twarning: Blind faith: not fencing unseen nodes
Dec 17 11:51:10.249 node1 pacemaker-fenced    [154] (unpack_config) \twarning: Blind faith: not fencing unseen nodes
"""
COROSYNC = "Dec 17 11:50:45.514 [146] node1 corosync notice  [TOTEM ] The network interface [10.90.0.1] is now up.\n"
OURS = "2026-12-17 11:50:45,250 node1 crmd[7] NOTICE: transition 5 complete\n"


def utc(*when: int) -> float:
    return datetime(*when, tzinfo=UTC).timestamp()  # type: ignore[misc, arg-type]


@pytest.fixture(params=["UTC", "Asia/Tokyo", "America/New_York"])
def zone(request: pytest.FixtureRequest) -> Iterator[None]:
    """Set the reader's time zone. The node that wrote the log used UTC."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", request.param)
        time.tzset()
        yield
    time.tzset()


@pytest.mark.parametrize("text", [JOURNAL, PACEMAKER, COROSYNC, OURS])
def test_timestamps_are_parsed_in_every_log_format(text: str, zone: None) -> None:
    first = next(iter(read_lines(text, "node1", Clock(0.0), utc(2026, 12, 17, 12))))
    assert int(first.when) == int(utc(2026, 12, 17, 11, 50, 45)) and first.when % 1 > 0.2 and first.node == "node1"


def test_line_in_both_file_and_journal_appears_once(zone: None) -> None:
    assert offset_in(JOURNAL) == 0.0
    logs = [
        list(read_lines(text, "node1", Clock(offset_in(JOURNAL)), utc(2026, 12, 17, 12)))
        for text in (PACEMAKER, COROSYNC, JOURNAL, JOURNAL)
    ]
    texts = [line.text for line in merge_logs(logs)]
    assert len(texts) == 6 and sum("Blind faith" in text for text in texts) == 2
    assert "features:x" in texts[2] and "sshd" in texts[3]


def test_missing_year_is_inferred_from_the_modification_time() -> None:
    def year(text: str, latest: float) -> int:
        line = next(iter(read_lines(text, "n", Clock(), latest)))
        return datetime.fromtimestamp(line.when).year

    assert year(PACEMAKER, utc(2027, 1, 2)) == 2026
    assert year(PACEMAKER, utc(2026, 12, 17, 12)) == 2026
    assert year("Feb 29 10:00:00 n p[1]: x\n", utc(2027, 1, 2)) == 2024


def test_clip_keeps_the_lines_of_a_period_with_their_continuations() -> None:
    text = OURS + "  a second line\n" + OURS.replace("11:50", "11:55")
    start = datetime(2026, 12, 17, 11, 50).timestamp()
    assert clip_log(text, Clock(), start, start, start + 60) == OURS + "  a second line\n"
    assert clip_log("no times here\n", Clock(), start, start, start + 60) == "no times here\n"


def test_a_coloured_line_is_read_without_its_colours() -> None:
    line = "2026-12-17 11:50:45,250 node1 web[7] \x1b[1;31mERROR\x1b[0m: \x9b2Jgone"
    assert [each.text for each in read_lines(line, "node1", Clock(), time.time())] == ["web[7] ERROR: 2Jgone"]


@pytest.mark.parametrize(("host", "node"), [("node1.example.com", "node1"), ("node10", "node10")])
def test_fully_qualified_host_name_counts_as_its_node(host, node):
    (line,) = read_lines(OURS.replace("node1", host), "node1", Clock(0), utc(2026, 12, 18))
    assert line.node == node
