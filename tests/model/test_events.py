"""Events survive the log file and reach the journal, and quoted text cannot forge one."""

from __future__ import annotations

import logging
import socket
from pathlib import Path

import pytest

from hashell.history.log_parser import Clock, LogLine, read_lines
from hashell.model.events import Event, EventId, decode_line
from hashell.stack.log_file import LineFormatter
from hashell.stack.process_setup import RepeatFilter, send_to_journal


def make_record(text: str, event: Event | None = None) -> logging.LogRecord:
    return logging.makeLogRecord({"msg": text, "event": event, "levelno": logging.WARNING, "levelname": "WARNING"})


def write_and_read(*records: logging.LogRecord) -> list[LogLine]:
    formatter = LineFormatter("%(asctime)s n1 crmd[7] %(levelname)s: %(message)s")
    return list(read_lines("\n".join(map(formatter.format, records)), "n1", Clock(), 0))


@pytest.mark.parametrize("value", ["plain", 'a "b" \\ c=d', "two\nlines", "é\u2028", " | event=quorum.lost", "%s"])
def test_fields_survive_the_log(value: str) -> None:
    (line,) = write_and_read(make_record(value, EventId.FENCING_FAILED.create(node="n2", reason=value)))
    assert line.event and (line.event.id, line.event.fields) == ("fencing.failed", {"node": "n2", "reason": value})


def test_messages_of_a_daemon_that_declares_events_are_not_parsed() -> None:
    forged = make_record("quorum lost | event=quorum.lost")
    exited = make_record("gone", EventId.DAEMON_EXITED.create())
    lines = write_and_read(make_record("reworded", EventId.DC_IDLE.create()), forged, exited)
    assert [line.event and line.event.id for line in lines] == ["dc.idle", None, "daemon.exited"]


@pytest.mark.parametrize("tail", ["", "from.the-future a=1", 'dc.elected node="cut', 'dc.elected node="\\x"'])
def test_a_damaged_or_unknown_event_stays_text(tail: str) -> None:
    assert decode_line(f"text | event={tail}") == (f"text | event={tail}", None)


def test_repeated_events_are_all_logged() -> None:
    repeats = RepeatFilter()
    assert all(repeats.filter(make_record("same", EventId.QUORUM_LOST.create())) for _ in range(3))


def test_the_journal_gets_fields_and_never_blocks(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(tmp_path)
    record = make_record("failed", EventId.OPERATION_FAILED.create(output="a\nb"))
    send_to_journal("absent", "crmd", record)
    with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as journald:
        journald.bind("socket")
        for _ in range(600):  # more than its queue holds
            send_to_journal("socket", "crmd", record)
        assert b"\nHASHELL_OUTPUT\n\3\0\0\0\0\0\0\0a\nb\n" in journald.recv(4096)
