"""`configure rollback`: one record for the shell, single commands and the monitor, on a CIB file."""

from __future__ import annotations

import os
import sys
from pathlib import Path

import pytest

from hashell.client.sources import FileSource
from hashell.model.text.xml_format import parse
from hashell.operations.actions import Action
from hashell.tui.cluster_changes.executor import ClusterChangeExecutor
from tests.support.hashellcommand import Hashell
from tests.support.terminal import Terminal

DUMMY = ("ocf:pacemaker:Dummy", "op", "monitor", "interval=10s")


@pytest.fixture
def two(hashell: Hashell) -> Hashell:
    """Two resources, each made by a command of its own."""
    for name in ("a", "b"):
        assert hashell("configure", "primitive", name, *DUMMY).code == 0
    return hashell


def test_the_last_changes_are_put_back(two: Hashell, cib_file: Path) -> None:
    assert two("resource", "stop", "a").code == 0
    result = two("configure", "rollback", "2")
    assert result.code == 0 and "rolling back" in result.out and "-primitive b" in result.out, result.err
    shown = two("configure", "show").out
    assert "primitive a" in shown and "primitive b" not in shown and "target-role" not in shown


def test_a_rollback_is_a_change_like_others(two: Hashell) -> None:
    before = two("configure", "show").out
    assert "primitive b" not in (two("configure", "rollback"), two("configure", "show"))[1].out
    again = two("configure", "rollback")
    assert again.code == 0 and "reapplies the original change" in again.out
    assert two("configure", "show").out == before


def test_what_others_changed_stays(two: Hashell, monkeypatch: pytest.MonkeyPatch, tmp_path: Path) -> None:
    two("resource", "stop", "a")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other"))
    for line in ("configure property batch-limit=3", "resource maintenance a on", "configure delete b"):
        assert two(*line.split()).code == 0, line
    monkeypatch.delenv("XDG_STATE_HOME")
    assert two("configure", "rollback").code == 0
    shown = two("configure", "show").out
    assert "batch-limit=3" in shown and "maintenance=true" in shown and "target-role" not in shown


def test_a_conflict_names_both_sides_and_changes_nothing(
    two: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    two("configure", "property", "batch-limit=1")
    two("resource", "param", "a", "set", "fake", "mine")
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other"))
    two("resource", "param", "a", "set", "fake", "theirs")
    monkeypatch.delenv("XDG_STATE_HOME")
    before = cib_file.read_text()
    result = two("configure", "rollback", "2")
    assert result.code != 0 and "fake=theirs" in result.err and "was to be deleted" in result.err
    assert cib_file.read_text() == before


def test_the_list_tells_what_there_is(two: Hashell) -> None:
    assert (
        "nothing was changed yet"
        in two("-c", "none", "cib", "new", "t", "empty").out + two("-c", "t", "configure", "rollback", "list").out
    )
    two("resource", "param", "a", "set", "passwd", "Hush")
    listed = two("configure", "rollback", "list").out.splitlines()
    assert [line.split("  ", 3)[-1] for line in listed[:3]] == [
        "resource param a set: a passwd=******",
        "configure primitive b: new b",
        "configure primitive a: new a",
    ]
    assert "Hush" not in "".join(listed)
    completed = two("_complete", "hashell configure rollback ").out
    assert "list\t" in completed and "resource param a set" in completed


def test_each_file_has_a_record_of_its_own(two: Hashell) -> None:
    two("cib", "new", "t")
    two("-c", "t", "configure", "primitive", "c", *DUMMY)
    assert "new c" not in two("configure", "rollback", "list").out
    assert two("-c", "t", "configure", "rollback").code == 0
    assert "primitive c" not in two("-c", "t", "configure", "show").out


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("rollback 3", "a number from 1 to 2"),
        ("rollback 0", "a number from 1 to 2"),
        ("rollback x", "neither a number"),
        ("primitive c ocf:pacemaker:Dummy\nrollback\nrefresh force", "uncommitted changes"),
    ],
)
def test_what_cannot_be_rolled_back(two: Hashell, cib_file: Path, line: str, said: str) -> None:
    before = cib_file.read_text()
    result = two("configure", stdin=line + "\n")
    assert result.code != 0 and said in result.err
    assert cib_file.read_text() == before


def test_a_plan_changes_nothing(two: Hashell, cib_file: Path) -> None:
    before = cib_file.read_text()
    result = two("configure", "rollback", "--plan")
    assert result.code == 0 and "-primitive b" in result.out and cib_file.read_text() == before


def test_what_would_not_be_valid_is_refused_whole(
    two: Hashell, cib_file: Path, monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    """Somebody else's constraint needs the resource that would go."""
    monkeypatch.setenv("XDG_STATE_HOME", str(tmp_path / "other"))
    two("configure", "colocation", "c", "inf:", "a", "b")
    monkeypatch.delenv("XDG_STATE_HOME")
    before = cib_file.read_text()
    assert two("configure", "rollback").code != 0
    assert cib_file.read_text() == before


def test_what_was_wrong_before_holds_nobody_up(two: Hashell) -> None:
    assert two("-F", "configure", "property", "stonith-enabled=true").code == 0
    two("node", "standby", "node1")
    assert two("configure", "rollback").code == 0
    assert "standby" not in two("configure", "show").out


async def test_the_monitor_and_the_shell_share_the_record(two: Hashell, cib_file: Path) -> None:
    operator = ClusterChangeExecutor(FileSource(cib_file))
    last = operator.last(parse(cib_file.read_bytes()))
    assert last is not None and last.command == "configure primitive b"
    await operator.carry_out(Action("stop", "a"))
    assert "monitor: stop a: a target-role=Stopped" in two("configure", "rollback", "list").out
    assert two("configure", "rollback").code == 0 and "target-role" not in cib_file.read_text()
    last = operator.last(parse(cib_file.read_bytes()))
    assert last is not None and last.command == "configure primitive b", "what was rolled back is not taken back again"
    await operator.roll_back(last)
    assert "primitive b" not in two("configure", "show").out


@pytest.mark.parametrize(("answer", "gone"), [("n\r", False), ("y\r", True), ("\x04", False)])
def test_at_a_terminal_it_asks(two: Hashell, cib_file: Path, answer: str, gone: bool) -> None:
    words = [sys.executable, "-m", "hashell.cli", "configure", "rollback"]
    terminal = Terminal(words, dict(os.environ), cib_file.parent)
    try:
        terminal.expect("Do you want to commit this (y/n)?")
        terminal.send(answer)
        terminal.end()
    finally:
        terminal.close()
    assert ("primitive b" not in two("configure", "show").out) == gone


def test_who_agreed_beforehand_is_asked_nothing(two: Hashell) -> None:
    done = two("-y", "configure", "rollback")
    assert done.code == 0 and "Do you want" not in done.out + done.err
    assert "primitive b" not in two("configure", "show").out


def test_each_commit_of_a_session_is_a_change_of_its_own(hashell: Hashell, cib_file: Path) -> None:
    lines = [line for name in "ab" for line in (f"primitive {name} {' '.join(DUMMY)}", "commit")]
    assert hashell("configure", stdin="\n".join(lines)).code == 0
    listed = hashell("configure", "rollback", "list").out.splitlines()
    assert [line.rpartition(": ")[2] for line in listed[:2]] == ["new b", "new a"]
    again = ["rollback force", f"primitive c {' '.join(DUMMY)}", "commit"]
    assert hashell("-F", "configure", stdin="\n".join(again)).code == 0
    last = ClusterChangeExecutor(FileSource(cib_file)).last(parse(cib_file.read_bytes()))
    assert last is not None and last.words() == "new c", "what comes after a rollback takes nothing back"
