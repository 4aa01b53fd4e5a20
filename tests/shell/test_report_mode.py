"""`analyze` and `--report` read a report, and touch neither a cluster nor this host's agents."""

from __future__ import annotations

import json
import signal
import socket
import subprocess
from datetime import datetime, timedelta
from pathlib import Path

import pytest
from lxml import html

from hashell.shell.report_mode import open_in_scratch
from tests.analysis.reports import find_recording
from tests.support.hashellcommand import Hashell

BAN = str(find_recording("leftover-ban"))
COMMANDS = ("status", "why backup", "simulate -S", "configure show", "cluster health", "history events all")


@pytest.mark.parametrize("words", [["analyze", BAN], *(["--report", BAN, *each.split()] for each in COMMANDS)])
def test_output_needs_no_network_and_no_program(
    words: list[str], hashell: Hashell, monkeypatch: pytest.MonkeyPatch
) -> None:
    usual = hashell(*words)
    used: list[object] = []
    monkeypatch.setattr(socket.socket, "connect", lambda *arguments: used.append(arguments))
    monkeypatch.setattr(subprocess.Popen, "__init__", lambda *arguments, **_: used.append(arguments))
    assert hashell(*words) == usual and not used
    assert "backup" in usual.out and usual.code == (words[-1] == "health")


def test_at_selects_the_state_in_the_cluster_time_zone(hashell: Hashell) -> None:
    (incident,) = json.loads(hashell("analyze", "--output-as=json", BAN).out)["incidents"]
    before = f"{datetime.fromisoformat(incident['time']) - timedelta(seconds=3):%F %T}"

    def ask(*options: str) -> list[str]:
        answers = json.loads(hashell("--report", BAN, *options, "why", "backup", "--output-as=json").out)["answers"]
        return [answer["question"] for answer in answers]

    assert "stopped" in ask() and "stopped" not in ask("--at", before)
    assert hashell("--report", BAN, "--at", "2001-01-01", "status").code
    assert not json.loads(hashell("analyze", "--output-as=json", "--to", before, BAN).out)["incidents"]


def test_masked_password_causes_no_restart(hashell: Hashell) -> None:
    result = hashell("--report", str(find_recording("healthy")), "simulate", "-R")
    assert "Transition Summary" in result.out and "Restart" not in result.out


def test_report_takes_several_paths(hashell: Hashell) -> None:
    paths = [str(find_recording(f"sosreport-{node}", "2.1.5")) for node in ("db1", "db2")]
    assert "Nodes: db1 db2" in hashell("--report", *paths, "history", "info").out


@pytest.mark.parametrize(
    "command", ["resource stop app", "configure delete erp", "history source live", "configure", ""]
)
def test_other_commands_are_refused(command: str, hashell: Hashell, cib_file: Path) -> None:
    before = cib_file.read_bytes()
    result = hashell("--output-as=json", "--report", BAN, *command.split())
    assert result.code and "unsupported-feature" in result.out + result.err and cib_file.read_bytes() == before


def test_page_shows_log_text_as_text_and_masks_secrets(hashell: Hashell, tmp_path: Path) -> None:
    reason = "<script>alert(1)</script> \x1b[31m password=hunter22 <img src=x>"
    line = f'May  6 10:00:00 n1 crmd[9]: notice: Result of start operation for <b>"x on <i>n1: error ({reason})\n'
    (tmp_path / "pacemaker.log").write_text(line)
    result = hashell("analyze", "--html", "page.html", "pacemaker.log")
    source = (tmp_path / "page.html").read_text()
    page = html.fromstring(source)
    assert "<script>alert(1)</script>" in page.text_content() and not page.xpath("//script|//img|//i|//*[@src]")
    assert not [word for word in ("hunter22", "\x1b") if word in source + result.out]


def test_file_without_cluster_logs_gives_a_diagnostic(hashell: Hashell, tmp_path: Path) -> None:
    (tmp_path / "notes.txt").write_text("nothing here\n")
    result = hashell("--output-as=json", "analyze", "notes.txt")
    assert result.code and "no-history" in result.out + result.err


def test_period_without_incidents_mentions_the_others(hashell: Hashell, tmp_path: Path) -> None:
    line = "2020-05-06T10:00:00Z n1 crmd[9]: notice: Result of start operation for web on n1: Timed Out\n"
    (tmp_path / "pacemaker.log").write_text(line)
    assert "1 outside" in hashell("analyze", "--to", "2020-01-01", "pacemaker.log").out


def test_page_does_not_replace_an_input(hashell: Hashell, tmp_path: Path) -> None:
    line = "May  6 10:00:00 n1 crmd[9]: notice: Quorum acquired\n"
    (log := tmp_path / "pacemaker.log").write_text(line)
    assert hashell("analyze", "--html", "pacemaker.log", str(log)).code and log.read_text() == line


def test_loose_cib_is_evaluated_at_the_time_it_was_written(hashell: Hashell, tmp_path: Path) -> None:
    (tmp_path / "cib.xml").write_text(
        '<cib validate-with="pacemaker-1.2" epoch="1" num_updates="0" admin_epoch="0" '
        'cib-last-written="Tue Mar  4 10:00:00 2014"><configuration><crm_config/><nodes/><resources/><constraints/>'
        "</configuration><status/></cib>"
    )
    assert "2014-03-04 10:00:00" in hashell("--report", "cib.xml", "configure", "show").err


def test_termination_removes_the_unpacked_report() -> None:
    with pytest.raises(KeyboardInterrupt), open_in_scratch([BAN], lambda _: None) as (_, scratch):
        assert signal.getsignal(signal.SIGTERM) is not signal.SIG_DFL, "the signal would end this test run"
        signal.raise_signal(signal.SIGTERM)
    assert not scratch.exists()


def test_truncated_archive_is_not_blamed_on_permissions(hashell: Hashell, tmp_path: Path) -> None:
    (path := tmp_path / "report.tar.xz").write_bytes(Path(BAN).read_bytes()[:9000])
    result = hashell("analyze", str(path))
    assert result.code and "copied completely" in result.err
