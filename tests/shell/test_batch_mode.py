"""A script whose switch to another CIB fails changes nothing, even with --keep-going."""

from __future__ import annotations

from pathlib import Path

import pytest

from hashell.grammar.tokenizer import logical_lines
from hashell.shell import interactive
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, iter_unique_levels
from hashell.shell.session import Session
from tests.support.hashellcommand import CIB, Hashell

CHANGE = "configure property cluster-name=changed\n"


@pytest.fixture(autouse=True)
def shadow(cib_file: Path) -> Path:
    path = cib_file.with_name("shadow.old")
    path.write_text(CIB)
    return path


@pytest.mark.parametrize(
    "switch",
    [
        "cib new old",
        "cib use missing",
        "cib import missing.xml",
        "cib import",
        "cib new a b",
        "cib use old a b",
        "cib use old --output-as=yaml",
        "cib use 'old",
        "cib sue old",
        "cbi use old",
        "crm CIB us missing",
        "cib\nuse missing\nup",
        "configure\ncib new old\nup",
        "resource\ncib use old\nup",
        "options skill-level operator\ncib use old",
        "cib use missing\ncib use --help",
    ],
)
def test_failed_switch_leaves_the_cib_unchanged(hashell: Hashell, cib_file: Path, switch: str) -> None:
    assert hashell("--keep-going", stdin=f"{switch}\nnode standby node1\n{CHANGE}").code != 0
    assert cib_file.read_text() == CIB


@pytest.mark.parametrize("end", ["", "commit", "up", "quit", "cd ../resource"])
def test_pending_changes_are_not_committed_after_a_failed_switch(hashell: Hashell, cib_file: Path, end: str) -> None:
    assert hashell("--keep-going", stdin=f"configure\nproperty cluster-name=changed\ncib use old\n{end}\n").code == 1
    assert cib_file.read_text() == CIB


def test_no_changing_command_runs_after_a_failed_switch(hashell: Hashell, monkeypatch: pytest.MonkeyPatch) -> None:
    called: list[str] = []
    monkeypatch.setattr(Command, "load", lambda command: lambda *_: called.append(command.name))
    lines = [
        " ".join([*path, command.name, *["x"] * command.min_arguments()])
        for path, level in iter_unique_levels(root_level())
        for command in level.commands
        if command.changes or command.changes_hosts or command.edits or command.statement
    ]
    hashell("--keep-going", stdin="\n".join(["cib import", *lines, "status"]))
    assert called == ["status"]


@pytest.mark.parametrize("recovery", ["cib use old", "cib new old force", "cib delete old\ncib new old"])
def test_later_switch_allows_changes_again(hashell: Hashell, cib_file: Path, shadow: Path, recovery: str) -> None:
    hashell("--keep-going", stdin=f"cib new old\n{recovery}\n{CHANGE}")
    assert cib_file.read_text() == CIB and "changed" in shadow.read_text()


def test_refused_definitions_do_not_block_a_later_switch(hashell: Hashell, shadow: Path) -> None:
    definitions = "".join(f"primitive refused{number} ocf:pacemaker:Dummy\n" for number in range(4))
    hashell(
        "--keep-going", stdin=f"configure\nshow\ncib new old\n{definitions}cib use old\nproperty cluster-name=changed\n"
    )
    assert "changed" in shadow.read_text() and "refused" not in shadow.read_text()


@pytest.mark.parametrize("failure", ["cib delete missing", "resource stop new", "stauts"])
def test_other_failures_do_not_block_changes(hashell: Hashell, cib_file: Path, failure: str) -> None:
    assert hashell("--keep-going", stdin=f"{failure}\n{CHANGE}").code != 0
    assert "changed" in cib_file.read_text()


def test_failed_switch_blocks_a_paste_but_not_the_next_input(cib_file: Path) -> None:
    session = Session(interactive=True)
    interactive._run(session, logical_lines("cib use missing\nnode attribute node1 set rack 7"))
    assert cib_file.read_text() == CIB
    interactive._run(session, logical_lines("node attribute node1 set rack 7"))
    session.close()
    assert "rack" in cib_file.read_text()


@pytest.mark.parametrize("words", [(), ("-c", "old", "simulate", "-LX", "-u", "node1")])
def test_simulation_writes_to_the_shadow_in_use(
    hashell: Hashell, cib_file: Path, shadow: Path, words: tuple[str, ...]
) -> None:
    assert hashell(*words, stdin="cib use old\nsimulate -LX -u node1\n").code == 0
    assert cib_file.read_text() == CIB and "node_state" in shadow.read_text()
