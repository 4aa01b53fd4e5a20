"""The log is written whatever happens to its file, and logging never blocks or raises."""

from __future__ import annotations

import errno
import logging
import os
import re
import shutil
import stat
import subprocess
import tempfile
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from hashell.stack import log_file
from hashell.stack.log_file import LineFormatter, LogFile
from tests.support.patience import wait_until

REPO = Path(__file__).resolve().parents[2]
ROOT = os.geteuid() == 0
STRANGER = 65534  #: a user and a group that own nothing else here


class Log:
    def __init__(self, folder: Path) -> None:
        folder.mkdir()
        if ROOT:
            os.chown(folder, STRANGER, STRANGER)
        self.path = folder / "hashell.log"
        self.handler = LogFile(self.path)
        self.handler.setFormatter(LineFormatter("%(message)s"))

    def say(self, text: str) -> None:
        self.handler.handle(logging.LogRecord("x", logging.INFO, "", 0, text, None, None))

    def tell(self, text: str) -> str:
        """Log a line, flush, and return the file's content."""
        self.say(text)
        self.handler.flush()
        return self.path.read_text()


@pytest.fixture
def log(tmp_path: Path) -> Iterator[Log]:
    log = Log(tmp_path / "log")
    yield log
    log.handler.flush()


def test_deleted_file_is_recreated_with_the_directorys_owner(log: Log) -> None:
    assert log.tell("one") == "one\n"
    log.path.unlink()
    assert log.tell("two") == "two\n"
    found = log.path.stat()
    assert stat.S_IMODE(found.st_mode) == 0o640
    assert found.st_uid == log.path.parent.stat().st_uid and found.st_gid == log.path.parent.stat().st_gid
    log.path.unlink()
    log.handler.reopen()
    wait_until(log.path.exists, timeout=60)


@pytest.mark.parametrize("trap", ["link", "second name", "fifo", "folder", "file of another"])
def test_link_fifo_or_foreign_file_at_the_log_path_is_moved_aside(log: Log, tmp_path: Path, trap: str) -> None:
    victim = tmp_path / "victim"
    victim.write_text("precious\n")
    before = victim.stat()
    log.tell("one")
    log.path.unlink()
    if trap == "link":
        log.path.symlink_to(victim)
    elif trap == "second name":
        if ROOT:
            os.chown(victim, STRANGER, STRANGER)
        os.link(victim, log.path)
        before = victim.stat()
    elif trap == "fifo":
        os.mkfifo(log.path)
    elif trap == "folder":
        log.path.mkdir()
    elif ROOT:
        log.path.write_text("of root\n")
    else:
        pytest.skip("only root can have files of others")
    assert log.tell("two") == "two\n"
    after = victim.stat()
    assert victim.read_text() == "precious\n" and (after.st_uid, after.st_mode) == (before.st_uid, before.st_mode)
    assert log.path.with_name("hashell.log.not-ours").exists()


def test_frozen_disk_does_not_block_logging(log: Log, monkeypatch: pytest.MonkeyPatch) -> None:
    log.tell("before")
    thawed, reached, write = threading.Event(), threading.Event(), os.write

    def frozen(fd: int, data: bytes) -> int:
        reached.set()
        assert thawed.wait(60)
        return write(fd, data)

    monkeypatch.setattr(log_file.os, "write", frozen)
    monkeypatch.setattr(log_file, "_WAITING_BYTES", 1000)
    log.say("first")
    assert reached.wait(60)
    for number in range(200):
        log.say(f"line {number:04}")  # would wait for ever if it waited
    thawed.set()
    log.handler.flush()
    text = log.tell("after")
    assert "first\n" in text and "line 0000\n" in text and "line 0199" not in text
    assert text.endswith("line 0099\n(100 lines are missing here: the disk was too slow)\nafter\n")


def test_full_disk_raises_nothing_and_lost_lines_are_counted(log: Log, monkeypatch: pytest.MonkeyPatch) -> None:
    log.tell("before")
    with monkeypatch.context() as patch:

        def full(_fd: int, _data: bytes) -> int:
            raise OSError(errno.ENOSPC, "No space left on device")

        patch.setattr(log_file.os, "write", full)
        for text in ("lost one", "lost two"):
            log.tell(text)
    assert log.tell("after") == "before\n(2 lines are missing here: No space left on device)\nafter\n"


def test_logging_is_reentrant(log: Log) -> None:
    """The garbage collector may run during logging and finalise an object that logs."""

    class Talkative(bytes):
        def __len__(self) -> int:
            if log.handler._waiting == 0:
                log.handler._waiting = 1
                log.say("inner")
            return super().__len__()

    log.handler._put(Talkative(b"outer\n"))
    log.handler.flush()
    assert log.path.read_text() == "inner\nouter\n"


def test_logging_resumes_after_the_directory_is_recreated(log: Log) -> None:
    log.tell("one")
    shutil.rmtree(log.path.parent)
    log.say("lost")
    log.handler.flush()
    log.path.parent.mkdir()
    assert log.tell("two").endswith("two\n")


def test_forked_child_writes_its_own_lines(log: Log) -> None:
    log.tell("parent")
    pid = os.fork()
    if pid == 0:
        try:
            log.say("child")
            log.handler.flush()
        finally:
            os._exit(0)
    assert os.waitpid(pid, 0)[1] == 0
    assert log.tell("again") == "parent\nchild\nagain\n"


def test_control_characters_cannot_forge_a_log_line(log: Log) -> None:
    text = log.tell("client \x1b[2J evil\n2026-01-01 node1 crmd[7] ERROR: all is lost")
    assert "\x1b" not in text and text.splitlines()[1].startswith("  2026")


@pytest.fixture
def public_log() -> Iterator[Log]:
    """A log that its owner can reach, which pytest's private directories would prevent."""
    with tempfile.TemporaryDirectory() as directory:
        os.chmod(directory, 0o755)
        yield Log(Path(directory) / "log")


@pytest.mark.skipif(not shutil.which("logrotate"), reason="there is no logrotate here")
def test_the_shipped_rotation_loses_no_line(public_log: Log, tmp_path: Path) -> None:
    log = public_log
    owner = log.path.owner() if log.path.exists() else log.path.parent.owner()
    group = log.path.parent.group()
    text = (REPO / "hashell/deploy/host_setup/hashell.logrotate").read_text()
    text = text.replace("/var/log/hashell", str(log.path.parent)).replace("hacluster haclient", f"{owner} {group}")
    if not ROOT:
        text = text.replace("su ", "# su ")
    conf = tmp_path / "rotation"
    conf.write_text(text)
    conf.chmod(0o644)
    out = log.path.with_name("hashelld.out")
    open_out = log_file.open_log(out)
    os.write(open_out, b"early\n")
    for number in range(1, 4):
        log.tell(f"line {number}")
        done = subprocess.run(
            ["logrotate", "--force", "--state", str(tmp_path / "state"), str(conf)], capture_output=True, text=True
        )
        assert (done.returncode, done.stderr) == (0, "")
    assert log.tell("line 4") == "line 4\n"
    assert log.path.with_name("hashell.log.1").read_text() == "line 3\n"
    assert stat.S_IMODE(log.path.stat().st_mode) == 0o640
    os.write(open_out, b"late\n")
    assert out.read_text() == "late\n"
    os.close(open_out)


def test_long_lines_are_cut_in_their_middle(log: Log) -> None:
    text = log.tell("begin" + "x" * (1 << 20) + "end")
    assert len(text) < 20_000 and text.startswith("begin") and text.endswith("end\n") and "left out" in text


def test_lines_above_the_rate_limit_are_dropped_and_counted(log: Log, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_file, "_BURST_BYTES", 1000)
    monkeypatch.setattr(log_file, "_BYTES_A_SECOND", 0)
    for _ in range(100):
        log.say("x" * 99)
    monkeypatch.setattr(log_file, "_BYTES_A_SECOND", 1 << 30)
    text = log.tell("after")
    assert text.count("x" * 99) == 10 and text.endswith("after\n")
    assert sum(map(int, re.findall(r"\((\d+) lines are missing here: the rate limit was exceeded", text))) == 90
