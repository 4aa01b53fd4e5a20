"""What the agent deletes and keeps when a disk runs full."""

from __future__ import annotations

import getpass
import os
import subprocess

import pytest

from hashell.model.election import Standing
from hashell.ra.postgresql import repair
from hashell.ra.postgresql.files import Memory
from hashell.ra.postgresql.programs import Programs
from tests.support.patience import until


@pytest.fixture
def disk(tmp_path):
    (path := tmp_path / "disk").mkdir()
    if os.geteuid() or subprocess.run(["mount", "-t", "tmpfs", "-o", "size=64m", "tmpfs", path]).returncode:
        pytest.skip("needs root to mount a file system")
    yield path
    subprocess.run(["umount", "--lazy", path], check=True)


@pytest.mark.parametrize(("mebibytes", "is_kept"), [(40, True), (60, False)])
async def test_only_the_old_data_of_an_automatic_copy_gives_way(disk, monkeypatch, mebibytes, is_kept):
    for name in ("main", "wal", "main.hashell-old", "wal.hashell-old", "main.old-20270101T000000"):
        (disk / name).mkdir()
        (disk / name / "file").touch()
    (disk / "main/pg_wal").symlink_to(disk / "wal")
    (disk / "main/file").write_bytes(bytes(mebibytes << 20))
    monkeypatch.setattr(repair, "_SPACE_SECONDS", -1.0)
    programs = Programs({"datadir": str(disk / "main"), "system_user": getpass.getuser()}, disk, None)
    watcher = repair.Repair(programs, Memory(disk / "notes", programs.datadir))
    watcher.watch_space()
    await until(lambda: watcher.is_full, "the report of the full disk")
    left = {path.parent.name for path in disk.glob("*/file")}
    old = {"main.hashell-old", "wal.hashell-old"} if is_kept else set()
    assert left == {"main", "wal", "main.old-20270101T000000", *old}


async def test_a_rebuild_that_does_not_fit_keeps_the_data_and_its_lineage(disk, monkeypatch):
    async def report_a_gibibyte(*_):
        return f"{1 << 30}|"

    (disk / "main").mkdir()
    (disk / "main/file").touch()
    programs = Programs({"datadir": str(disk / "main"), "system_user": getpass.getuser()}, disk, None)
    monkeypatch.setattr(programs, "ask_peer", report_a_gibibyte)
    memory = Memory(disk / "notes", programs.datadir)
    await memory.store(before := memory.notes._replace(lineage="old/1"))
    rebuild = repair.Repair(programs, memory)
    rebuild.copy(Standing((), 0), "slot", "new/7", is_precious=True)
    await until(lambda: not rebuild.is_running, "the end of the rebuild")
    assert "MiB are free" in rebuild.error
    assert memory.notes == before and (disk / "main/file").exists()
    rebuild.expire_error()
    assert rebuild.error
    monkeypatch.setattr(repair, "_ERROR_SECONDS", -1.0)
    rebuild.expire_error()
    assert not rebuild.error
