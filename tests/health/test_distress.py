"""The signs of distress, with a real process and with given kernel figures."""

from __future__ import annotations

import fcntl
import os
import resource
import signal
import subprocess
from pathlib import Path

import pytest

from hashell.health import probe_script


def test_service_that_is_stopped_or_out_of_descriptors_is_a_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    def list_problems() -> list[str]:
        signs = probe_script.find_blocked({"app": {}}) + probe_script.find_exhausted({"app": {}})
        return [text for id, is_problem, text in signs if id == "app" and is_problem]

    monkeypatch.setattr(probe_script, "BLOCKED_SECONDS", 0.1)
    with subprocess.Popen(["sh", "-c", "echo; read x"], stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        monkeypatch.setattr(probe_script, "list_processes", lambda _: [f"/proc/{process.pid}"])
        try:
            assert process.stdout and process.stdout.readline() and not list_problems()
            process.send_signal(signal.SIGSTOP)
            os.waitpid(process.pid, os.WUNTRACED)
            resource.prlimit(process.pid, resource.RLIMIT_NOFILE, (3, 3))
            blocked, exhausted = list_problems()
        finally:
            process.kill()
    assert "stopped" in blocked and "3 of 3" in exhausted


@pytest.mark.parametrize("named", ["data", "data/table"])
def test_process_that_locks_a_file_or_uses_a_mount_point_is_named(named: str, tmp_path: Path) -> None:
    path = str(tmp_path / named)
    service = {"unit": "", "variable": "-", "agents": [], "programs": [], "mounts": [], "values": {"path": path}}
    (tmp_path / "data").mkdir()
    probe_script.read_marks.cache_clear()
    with (tmp_path / "data/table").open("w") as file:
        assert not probe_script.find_holders("app", service)
        (user,) = probe_script.find_holders("app", {**service, "mounts": [path]})
        fcntl.flock(file, fcntl.LOCK_EX)
        (holder,) = probe_script.find_holders("app", service)
    for _, is_problem, text in (user, holder):
        assert not is_problem and f" {os.getpid()} " in text and file.name in text


def test_pressure_is_never_a_problem(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(probe_script, "read", lambda path: "some avg10=99.0\nfull avg10=99.0" * ("pressure" in path))
    assert [sign[1] for sign in probe_script.find_exhausted({})] == [False] * 3


@pytest.mark.parametrize(
    ("row", "expected"),
    [
        ("900 100 0 0 /var", []),
        ("990 10 5 5 /var", [False]),
        ("990 0 5 5 /var", [True]),
        ("10 990 5 0 /var", [True]),
        ("990 0 5 5 /backup", [False]),
        ("990 0 5 0 /cdrom", []),
    ],
)
def test_only_a_full_system_directory_is_a_problem(
    monkeypatch: pytest.MonkeyPatch, row: str, expected: list[bool]
) -> None:
    monkeypatch.setattr(probe_script, "read", lambda _: "a /var xfs rw\nb /backup xfs rw\nc /cdrom udf ro\n")
    monkeypatch.setattr(probe_script, "run", lambda _: {"output": row})
    assert [sign[1] for sign in probe_script.find_full()] == expected
