"""The line that shows a cause is quoted, whatever its wording, and all input is accounted for."""

from __future__ import annotations

import io
import json
import shutil
import subprocess
from pathlib import Path

import pytest

from hashell.analysis import timeline
from hashell.analysis.page import render_page
from hashell.analysis.text import render_text
from hashell.history.log_files import LogFile
from hashell.model.diagnostics import HashellError
from tests.analysis.reports import analyze_log, analyze_paths, find_recording, list_causes
from tests.support.hashellcommand import Hashell

RESULT = "n1 pacemaker-controld[9]: notice: Result of {} operation for shop on n1: {}"
IDLE = "n1 pacemaker-controld[9]: notice: State transition S_TRANSITION_ENGINE -> S_IDLE"
MESSAGE = "error: Result of monitor operation for shop on n1: Timed Out"
TIMEOUT = f"2024-05-06T10:00:00Z n1 crmd[9]: {MESSAGE}\n"
FIELDS = {"__REALTIME_TIMESTAMP": "1714989600000000", "_HOSTNAME": "n1", "_COMM": "crmd", "MESSAGE": MESSAGE}


@pytest.mark.parametrize(
    "line",
    [
        "May  6 10:00:58 n1 Ledger(shop)[4]: ERROR: quux",
        "May 06 10:00:58  Ledger(shop)[4]:    ERROR: quux",
        "Ledger(shop)[4]:\t2024/05/06_10:00:58 ERROR: quux",
        "May  6 10:00:58 n1 Ledger[4]: ERROR: quux",
        "May  6 10:00:58 n1 lrmd: [3]: info: RA output: (shop:start:stderr) quux is busy",
        "May 06 10:00:58 [3] n1  lrmd:   notice: operation_finished:\tshop_start_0:4:stderr [ quux is busy ]",
        "May  6 10:00:58 n1 shopd[4]: cannot quux",
        "May  6 10:00:58 n1 kernel: XFS (sdb): quux is corrupt",
        "2024/05/06 10:00:58 [emerg] 4#4: quux",
    ],
)
def test_telling_line_is_quoted_first(line: str, tmp_path: Path) -> None:
    noise = "2024-05-06T10:00:57Z n1 sshd[2]: error: no banner\nMay  6 10:00:57 n1 Other(mail)[2]: ERROR: slow"
    (log := tmp_path / "x").write_text(
        f"{noise}\n{line}\nMay  6 10:01:00 {RESULT.format('start', 'not running (failed)')}"
    )
    document = analyze_paths(log)
    first = document["incidents"][0]["causes"][0]["evidence"][0]
    assert "quux" in first["text"] and first["time"] == "2024-05-06T10:00:58+00:00"
    assert [node["name"] for node in document["nodes"]] == ["n1"]


def test_log_of_a_service_can_be_added(tmp_path: Path) -> None:
    (tmp_path / "messages").write_text(TIMEOUT)
    (tmp_path / "pg.log").write_text("2024-05-06 09:59:50.123 UTC [7] FATAL:  quux\n")
    assert "quux" in render_text(analyze_paths(tmp_path))


@pytest.mark.parametrize(
    "text",
    [
        "May  6 10:00:00 n1 sbd[3]: emerg: do_exit: Rebooting system: <quux>",
        "May  6 10:00:00 n1 corosync[3]:  [TOTEM ] Invalid <quux>",
        "May 06 10:00:00 error   [QUORUM] <quux>",
        "May  6 10:00:00 n1 systemd[1]: corosync.service: <quux> timed out",
        "May  6 10:00:00 n1 crmd: [4]: WARN: do_it: <quux>",
        "May  6 10:00:00 n1 pengine[4]: warning: Forcing <quux> away from n1 after 3 failures",
        "pacemaker-based[4]: error: <quux>",
        "ocf-exit-reason:<quux>",
        f"May  6 10:00:00 {IDLE}\nMay 06 10:00:01 ERROR: <quux>",
    ],
)
def test_trouble_outside_an_incident_is_printed(text: str, tmp_path: Path, hashell: Hashell) -> None:
    (log := tmp_path / "x").write_text(text)
    document = json.loads(hashell("analyze", "--output-as=json", str(log)).out)
    assert document["inconclusive"] and "<quux>" in render_text(document) and "&lt;quux&gt;" in render_page(document)


@pytest.mark.parametrize("is_packed", [False, True])
def test_skipped_file_is_named(is_packed: bool, tmp_path: Path) -> None:
    (folder := tmp_path / "case").mkdir()
    (folder / "pacemaker.log").write_text(f"May  6 10:00:00 {IDLE}\n")
    (folder / "attachment.txt").write_text(TIMEOUT)
    document = analyze_paths(Path(shutil.make_archive(str(folder), "tar", folder)) if is_packed else folder)
    assert document["inconclusive"] and "attachment.txt" in " ".join(document["notes"])


def test_stop_without_a_failure_is_listed_with_its_trigger(tmp_path: Path) -> None:
    change = "00:00 n1 pacemaker-attrd[6]: notice: Setting uplink[n1]: 1000 -> 0"
    stop, start = (RESULT.format(action, "ok") for action in ("stop", "start"))
    (found,) = analyze_log(tmp_path, change, f"00:05 {stop}", f"00:06 {IDLE}", f"40:05 {start}")["interruptions"]
    assert "uplink" in found["causes"][0]["text"] and found["downtime"][0]["seconds"] == 2400


def test_every_planned_move_is_listed_with_its_constraint() -> None:
    document = analyze_paths(find_recording("healthy"))
    assert sum(1 + len(each["repeats"]) for each in document["interruptions"]) == 10 and not document["inconclusive"]
    assert all("cli-prefer-erp" in each["causes"][0]["text"] for each in document["interruptions"])


def test_fatal_line_is_quoted_although_it_repeats_an_event(tmp_path: Path) -> None:
    lines = (
        "00:00 n1 pengine[8]: warning: Node n2 will be fenced because termination was requested",
        "00:09 n2 crmd[4]: crit: We were allegedly just fenced by n1 for n1!",
    )
    (incident,) = analyze_log(tmp_path, *lines)["incidents"]
    assert [each["node"] for each in incident["errors"]] == ["n2"]


def test_restart_loop_is_counted(tmp_path: Path) -> None:
    steps = list(enumerate((("monitor", "not running"), ("stop", "ok"), ("start", "ok"))))
    lines = (f"{n // 6:02}:{n % 6}{second} {RESULT.format(*step)}" for n in range(150) for second, step in steps)
    (incident,) = analyze_log(tmp_path, *lines)["incidents"]
    assert (incident["failures"], incident["downtime"][0]["seconds"]) == (150, 300)


@pytest.mark.parametrize(
    "line",
    [
        "pengine[8]: warning: Node n2 will be fenced because termination was requested",
        "crmd[9]: notice: Peer n2 was not terminated (reboot) by n1 for n1: Timer expired",
    ],
)
def test_no_command_is_suggested_that_fences_or_confirms_fencing(line: str, tmp_path: Path) -> None:
    (incident,) = analyze_log(tmp_path, f"00:00 n1 {line}")["incidents"]
    assert not any("`" in cause["next"] for cause in incident["causes"])


@pytest.mark.parametrize(
    "text",
    [
        json.dumps(FIELDS),
        json.dumps(FIELDS, indent="\t", separators=(",", " : ")),
        "\n".join(("__CURSOR=s=1", *map("=".join, FIELDS.items()))),
        f"Mon 2024-05-06 12:00:00.000000 CEST [s=1;t={1714989600000000:x};x=1]\n    _COMM=crmd\n    MESSAGE={MESSAGE}",
        f"1714989600.000000 n1 crmd[9]: {MESSAGE}",
        f"{TIMEOUT[:66]}\n{TIMEOUT[66:]}" * 3,
    ],
    ids=["json", "json-pretty", "export", "verbose", "short-unix", "terminal"],
)
def test_journal_is_read_from_standard_input(text: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.TextIOWrapper(io.BytesIO(text.encode())))
    document = analyze_paths(Path("-"))
    assert list_causes(document) == [("confirmed", "timeout")] and not document["notes"]
    assert document["incidents"][0]["time"] == "2024-05-06T10:00:00+00:00"


@pytest.mark.skipif(not shutil.which("zstd"), reason="needs zstd")
def test_zstandard_is_read(tmp_path: Path) -> None:
    subprocess.run(["zstd", "-qo", tmp_path / "messages.zst"], input=TIMEOUT.encode(), check=True)
    assert list_causes(analyze_paths(tmp_path)) == [("confirmed", "timeout")]


def test_huge_log_needs_a_period(tmp_path: Path, hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(timeline, "MOST_LINES", 100)
    (log := tmp_path / "x").write_text(f"2024-05-01T10:00:00Z {IDLE}\n" * 300 + TIMEOUT)
    assert "--from" in hashell("analyze", str(log)).err and hashell("analyze", "--from", "9d", str(log)).code
    assert json.loads(hashell("analyze", "--from", "1d", "--output-as=json", str(log)).out)["incidents"]


def test_huge_log_is_refused_before_its_end_is_read(tmp_path: Path) -> None:
    (path := tmp_path / "x").write_text(f"2024-05-01T10:00:00Z {IDLE}\n" * 50_000)
    log = LogFile(path, "x")
    with pytest.raises(HashellError, match="--from"):
        log.survey(most_lines=100)
    assert 100 < log.relevant < 25_000


def test_real_services_are_explained_by_their_own_lines() -> None:
    incidents = analyze_paths(find_recording("services", "hashell"))["incidents"]
    mailer, billing, web = (json.dumps([cause["evidence"] for cause in each["causes"]]) for each in incidents)
    assert "/srv/mailer/queue" in mailer and "billing.service" in billing and "already in use" in web
    assert "mailer" not in billing + web


def test_folding_keeps_the_evidence_of_a_different_cause(tmp_path: Path) -> None:
    failure = RESULT.format("monitor", "not running")
    lines = ("00:00 n1 shop[1]: fatal: quux", f"00:01 {failure}", "30:00 n1 shop[2]: fatal: xyzzy", f"30:01 {failure}")
    text = render_text(analyze_log(tmp_path, *lines))
    assert "quux" in text and "xyzzy" in text
