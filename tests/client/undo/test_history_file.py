"""The change history file is private, bounded and shared between processes, and never blocks a change."""

from __future__ import annotations

import os
import pwd
import stat
import subprocess
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

import pytest
from lxml import etree

from hashell.client.factory import open_cluster
from hashell.client.sources import FileSource, LiveSource
from hashell.client.undo import history_file as module
from hashell.client.undo.history_file import FORGET, Record, record_directory
from hashell.settings import NodeSettings

CIB = '<cib epoch="{}"><configuration><resources>{}</resources></configuration></cib>'


def cib(*names: str, epoch: int = 1) -> etree._Element:
    return etree.fromstring(CIB.format(epoch, "".join(f'<primitive id="{name}"/>' for name in names)))


@pytest.fixture
def record(tmp_path: Path) -> Record:
    return Record(FileSource(tmp_path / "cib.xml"), {"XDG_STATE_HOME": str(tmp_path / "state")})


def test_file_is_private_to_its_owner(record: Record) -> None:
    record.note(cib(), cib("a"), "configure primitive a")
    assert stat.S_IMODE(record.path.stat().st_mode) == 0o600
    assert stat.S_IMODE(record.path.parent.stat().st_mode) == 0o700
    assert [(c.command, c.words()) for c in record.changes()] == [("configure primitive a", "new a")]


@pytest.mark.skipif(os.geteuid() != 0, reason="files can be given away by root only")
def test_file_of_another_user_is_not_read(record: Record) -> None:
    record.note(cib(), cib("a"))
    os.chown(record.path, 65534, 65534)
    with pytest.raises(PermissionError):
        record.changes()
    record.note(cib("a"), cib())
    assert "another user" in record.problem


@pytest.mark.parametrize("variable", ["HOME", "XDG_STATE_HOME"])
def test_forget_command_deletes_the_history_file(tmp_path: Path, variable: str) -> None:
    environ = {"PATH": os.environ["PATH"], "HOME": str(tmp_path), variable: str(tmp_path)}
    record = Record(LiveSource(NodeSettings()), environ)
    record.note(cib(), cib("a"))
    assert record.changes()
    subprocess.run(["sh", "-c", FORGET], env=environ, check=True)
    assert not record.path.exists() and record.path.parent.exists()


@pytest.mark.skipif(os.geteuid() != 0, reason="files can be given away by root only")
def test_root_does_not_use_another_users_home(tmp_path: Path) -> None:
    assert record_directory({"HOME": str(tmp_path)}) == tmp_path / ".local/state/hashell/changes"
    os.chown(tmp_path, 65534, 65534)
    assert record_directory({"HOME": str(tmp_path)}) == Path(pwd.getpwuid(0).pw_dir) / ".local/state/hashell/changes"


def test_only_the_newest_changes_and_files_are_kept(record: Record, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "CHANGES", 3)
    for number in range(5):
        record.note(cib(), cib(f"p{number}"), f"c{number}")
    assert [c.command for c in record.changes()] == ["c4", "c3", "c2"]
    monkeypatch.setattr(module, "BYTES", 700)
    record.note(cib(), cib("last"), "last")
    assert record.changes()[0].command == "last" and len(record.changes()) < 3
    monkeypatch.setattr(module, "FILES", 1)
    other = Record(FileSource(Path("/other")), {"XDG_STATE_HOME": str(record.path.parents[2])})
    other.note(cib(), cib("x"))
    assert list(record.path.parent.iterdir()) == [other.path]


def test_steps_of_one_command_are_one_change(record: Record) -> None:
    record.note(cib("a"), cib("a", "b"), "restart")
    record.note(cib("a", "b", "theirs"), cib("a", "b", "c", "theirs"), "restart")
    assert [c.words() for c in record.changes()] == ["new b, new c"]
    record.note(cib("a", "b", "c"), cib("a"), "restart")
    assert record.changes() == []


def test_history_is_discarded_when_the_cib_is_recreated(record: Record) -> None:
    record.note(cib(epoch=40), cib("a", epoch=41), "old")
    assert record.changes(cib(epoch=3)) == [] and len(record.changes(cib(epoch=41))) == 1
    record.note(cib(epoch=3), cib("b", epoch=4), "new")
    assert [c.command for c in record.changes()] == ["new"]


def test_change_whose_objects_are_gone_no_longer_matters(record: Record) -> None:
    record.note(cib(), cib("a"), "add a")
    change = record.changes()[0]
    assert change.matters(cib("a", "b")) and not change.matters(cib("b"))
    record.forget()
    record.forget()
    assert record.changes() == []


def test_locked_history_does_not_block_a_change(record: Record, monkeypatch: pytest.MonkeyPatch) -> None:
    record.note(cib(), cib("a"))
    monkeypatch.setattr(module, "LOCK_TIMEOUT", 0.0)
    with record._locked():
        record.note(cib(), cib("b"))
    assert "another process" in record.problem and len(record.changes()) == 1


def test_concurrent_writers_lose_nothing(record: Record, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(module, "LOCK_TIMEOUT", 600.0)
    source = FileSource(record.path.parents[3] / "cib.xml")

    def write(number: int) -> None:
        Record(source, {"XDG_STATE_HOME": str(record.path.parents[2])}).note(cib(), cib(f"p{number}"), f"c{number}")

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(write, range(24)))
    assert {c.command for c in record.changes()} == {f"c{number}" for number in range(24)}


@pytest.mark.parametrize("damage", ["", "<changes>", "<changes><change/></changes>", "<x><y version='a'/></x>"])
def test_damaged_file_is_replaced(record: Record, damage: str) -> None:
    record.path.parent.mkdir(parents=True)
    record.path.write_text(damage)
    assert record.changes() == []
    record.note(cib(), cib("a"), "next")
    assert [c.command for c in record.changes()] == ["next"]


async def test_commit_succeeds_even_if_it_cannot_be_recorded(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    (tmp_path / "state").write_text("no folder")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "state"))
    path = tmp_path / "cib.xml"
    path.write_text(etree.tostring(cib()).decode())
    cluster = await open_cluster(FileSource(path))
    await cluster.commit(await cluster.cib(), cib("a"))
    assert 'id="a"' in path.read_text() and str(tmp_path / "state") in cluster.unrecorded


def test_damaged_entry_does_not_affect_the_others(record: Record) -> None:
    for name in "abc":
        record.note(cib(), cib(name), name)
    record.path.write_text(record.path.read_text().replace('command="b"', 'command="b'))
    assert [c.command for c in record.changes()] == ["c", "a"]
    record.note(cib(), cib("d"), "d")
    assert [c.command for c in record.changes()] == ["d", "c", "a"]
