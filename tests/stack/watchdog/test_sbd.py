"""Self-fencing is claimed only for what the running sbd really does. /proc and /sys are directories of the test."""

from __future__ import annotations

import os
import time
from pathlib import Path

import pytest

from hashell.settings import NodeSettings
from hashell.stack.watchdog import device, sbd, self_fencing
from hashell.system import sysconfig_files

PID = 70
WATCHDOG = "/dev/zero"  #: a character device that the test's sysfs declares a watchdog
DISKLESS = "SBD_WATCHDOG_TIMEOUT=30"


class Node:
    def __init__(self, root: Path) -> None:
        self.root = root

    def write(self, name: str, text: str) -> None:
        (self.root / name).parent.mkdir(parents=True, exist_ok=True)
        (self.root / name).write_text(text)

    def start_sbd(self, settings: str, watchers: str = "Pacemaker Cluster", opened: str = WATCHDOG) -> None:
        if settings:
            self.write("sysconfig/sbd", settings)
        self.write("sys/watchdog1/dev", "1:5\n")
        self.write(f"proc/{PID}/comm", "sbd\n")
        self.write(f"proc/{PID}/cmdline", "sbd: inquisitor\0\0\0")
        for child, name in enumerate(watchers.split(), PID + 1):
            self.write(f"proc/{child}/cmdline", f"sbd: watcher: {name}\0\0")
            self.write(f"proc/{child}/stat", f"{child} (sbd) S {PID}" + " 1" * 18)
        (self.root / f"proc/{PID}/fd").mkdir()
        (self.root / f"proc/{PID}/fd/4").symlink_to(opened)
        self.write("sbd.pid", f"{PID:>10}\n")


@pytest.fixture
def node(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Node:
    monkeypatch.setattr(sysconfig_files, "DIRECTORIES", (tmp_path / "default", tmp_path / "sysconfig"))
    monkeypatch.setattr(sbd, "PID_FILE", tmp_path / "sbd.pid")
    monkeypatch.setattr(sbd, "_PROC", tmp_path / "proc")
    monkeypatch.setattr(device, "_SYSFS", tmp_path / "sys")
    monkeypatch.setattr(sbd, "SCHEMAS", tmp_path)
    (tmp_path / "pacemaker.rng").touch()
    return Node(tmp_path)


@pytest.mark.parametrize(
    ("line", "seconds"),
    [
        ("", 30),
        ("SBD_WATCHDOG_TIMEOUT=", 5),
        ("SBD_WATCHDOG_TIMEOUT = '1min'\r", 60),
        ("SBD_WATCHDOG_TIMEOUT=soon", 0),
        ("SBD_OPTS=-v -1 40", 40),
        ('SBD_OPTS="-v \\\n  -140"', 40),
        ('SBD_OPTS="-v\n  -1 40"', 40),
        ("SBD_OPTS='-W -P'\nSBD_PACEMAKER=no", 30),
        ("SBD_OPTS='-C 100'\nSBD_TIMEOUT_ACTION=flush,crashdump", 130),
        *((f"SBD_OPTS='{words}'", 0) for words in ("-d /dev/sdb", "-W -W", "-PP", "-ZZ", "-T", "-w /dev/null", "-?")),
        ("SBD_DEVICE=/dev/sdb", 0),
        ("SBD_PACEMAKER=no", 0),
        ("SBD_WATCHDOG=no", 0),
        ("SBD_WATCHDOG_DEV=/dev/null", 0),
    ],
)
def test_timeout_is_read_from_the_sbd_settings(node: Node, line: str, seconds: int) -> None:
    node.start_sbd(f"{DISKLESS}\n{line}\n")
    assert sbd.resets_in() == seconds * 1000


@pytest.mark.parametrize("settings", ["", DISKLESS], ids=["missing", "edited"])
def test_timeout_comes_from_the_kernel_if_the_settings_are_missing_or_newer(node: Node, settings: str) -> None:
    node.start_sbd(settings)
    os.utime(sbd.PID_FILE, (1, 1))
    assert sbd.resets_in() == 0 and sbd.read_state().problem
    node.write("sys/watchdog1/timeout", "20\n")
    assert sbd.resets_in() == 20000


def test_a_longer_timeout_of_the_driver_counts(node: Node) -> None:
    node.start_sbd(DISKLESS)
    node.write("sys/watchdog1/timeout", "60\n")
    assert sbd.resets_in() == 60000


@pytest.mark.parametrize(
    ("watchers", "opened"), [("Pacemaker /dev/sdb", WATCHDOG), ("Cluster", WATCHDOG), ("Pacemaker", "/dev/null")]
)
def test_running_process_takes_precedence_over_the_settings_file(node: Node, watchers: str, opened: str) -> None:
    node.start_sbd(DISKLESS, watchers, opened)
    assert sbd.resets_in() == 0


def test_settings_are_read_from_the_process_environment_and_command_line(node: Node) -> None:
    node.start_sbd("")
    node.write(f"proc/{PID}/cmdline", "sbd\0watch\0")
    assert sbd.resets_in() == 0
    node.write(f"proc/{PID}/environ", f"A=b\0{DISKLESS}\0")
    assert sbd.resets_in() == 30000
    node.write(f"proc/{PID}/cmdline", "sbd\0-140\0watch\0")
    assert sbd.resets_in() == 40000


@pytest.mark.parametrize(("watchers", "ended"), [("Pacemaker Cluster", [PID]), ("Pacemaker /dev/sdb", [])])
def test_only_diskless_sbd_ends_with_the_node_even_without_settings(
    node: Node, monkeypatch: pytest.MonkeyPatch, watchers: str, ended: list[int]
) -> None:
    node.start_sbd("", watchers)
    signalled: list[int] = []
    monkeypatch.setattr(os, "kill", lambda pid, _signal: signalled.append(pid))
    sbd.stop_if_diskless()
    assert signalled == ended


@pytest.mark.parametrize("cause", ["no schemas", "just restarted"])
def test_crashing_pacemaker_watcher_gives_no_protection(node, monkeypatch, cause):
    node.start_sbd(DISKLESS)
    settings = NodeSettings(corosync_conf=node.root / "corosync.conf")
    assert self_fencing.read_protection(settings).there and not self_fencing.find_watchdog_problem(settings)
    if cause == "no schemas":
        (node.root / "pacemaker.rng").unlink()
    else:
        monkeypatch.setattr(time, "clock_gettime", lambda clock: 0.1)
    found = self_fencing.read_protection(settings)
    assert not found.there and not found.resets_in and found.problem in self_fencing.find_watchdog_problem(settings)


@pytest.mark.parametrize(("encoding", "resets_in"), [("utf-8-sig", 30000), ("latin-1", 30000), ("utf-16", 0)])
def test_encodings_are_read_but_utf16_is_no_evidence(node: Node, encoding: str, resets_in: int) -> None:
    node.start_sbd(DISKLESS)
    sysconfig_files.find_settings("sbd").write_bytes(f"# café\r{DISKLESS}\r".encode(encoding))
    sbd.PID_FILE.touch()
    assert (sbd.read_variables()["SBD_WATCHDOG_TIMEOUT"], sbd.resets_in()) == ("30", resets_in)
