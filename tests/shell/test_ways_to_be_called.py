"""Confirmation, editing and paging at the prompt, in a single command at a terminal, and in a script."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from hashell.client.sources import LiveSource
from hashell.client.undo.history_file import Record
from hashell.model.exit_codes import ExitCode
from hashell.shell.batch_mode import run_arguments
from hashell.shell.session import Session
from hashell.stack.embedded import EmbeddedCluster
from tests.support.hashellcommand import Hashell
from tests.support.terminal import Terminal

Typed = Callable[..., Terminal]


@pytest.fixture
def typed(cib_file: Path) -> Iterator[Typed]:
    """Provide a function that runs a command line on the CIB file, in its own terminal."""
    opened: list[Terminal] = []

    def run(*words: str, **environ: str) -> Terminal:
        opened.append(
            Terminal([sys.executable, "-m", "hashell.cli", *words], {**os.environ, **environ}, cib_file.parent)
        )
        return opened[-1]

    yield run
    for terminal in opened:
        terminal.close()


@pytest.fixture
def embedded(cib_file: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Provide the directory of a stopped embedded cluster."""
    folder = cib_file.parent / "embedded"
    monkeypatch.setenv("HASHELL_EMBEDDED_DIR", str(folder))
    folder.mkdir()
    (folder / "cluster.json").write_text(replace(EmbeddedCluster(folder, 1).plan, port=5600).to_json())
    return folder


@pytest.mark.parametrize(
    ("words", "stays"),
    [
        (["cluster", "help"], False),
        (["cluster", "ls"], False),
        (["corosync", "link", "help"], False),
        (["cluster", "help", "init"], False),
        (["cluster"], True),
    ],
)
def test_help_or_ls_of_a_level_does_not_enter_it(cib_file: Path, words: list[str], stays: bool) -> None:
    session = Session()
    assert run_arguments(session, words) == (ExitCode.OK, stays)
    session.close()


def test_destructive_command_in_a_script_needs_confirmation(hashell: Hashell, embedded: Path) -> None:
    refused = hashell("cluster", "destroy")
    assert refused.code == 1 and "Delete the embedded" in refused.err and "use -y to confirm" in refused.err
    assert "use -y to confirm" in hashell("-f", "-", stdin="cluster destroy\n").err
    assert "nothing was done" in hashell("-n", "cluster", "destroy").out
    assert (embedded / "cluster.json").exists()


@pytest.mark.parametrize(
    "agreed", ["-y cluster destroy", "-F cluster destroy", "cluster destroy -y", "cluster destroy --force"]
)
def test_yes_or_force_skips_the_confirmation(hashell: Hashell, embedded: Path, agreed: str) -> None:
    changes = Record(LiveSource(EmbeddedCluster(embedded).node_settings("node1"))).path
    changes.parent.mkdir(parents=True, exist_ok=True)
    changes.write_text("<changes/>")
    assert hashell(*agreed.split()).code == 0
    assert not (embedded / "cluster.json").exists() and not changes.exists()


def test_single_command_at_a_terminal_asks_for_confirmation(typed: Typed, embedded: Path) -> None:
    declined = typed("cluster", "destroy")
    declined.expect("(y/n)?")
    declined.line("n")
    declined.expect("nothing was done")
    assert declined.end() == 1 and (embedded / "cluster.json").exists()
    agreed = typed("cluster", "destroy")
    agreed.expect("(y/n)?")
    agreed.line("y")
    assert agreed.end() == 0 and not (embedded / "cluster.json").exists()


def test_single_command_at_a_terminal_opens_the_editor(typed: Typed, hashell: Hashell) -> None:
    """An invalid edit can be edited again, and declining leaves the configuration unchanged."""
    hashell("configure", "primitive", "a", "ocf:pacemaker:Dummy")
    assert "needs a terminal" in hashell("configure", "edit").err
    fine = typed("configure", "edit", "a", EDITOR="sed -i s/Dummy/Stateful/")
    assert fine.end() == 0, fine.screen()
    assert "primitive a ocf:pacemaker:Stateful" in hashell("configure", "show").out
    wrong = typed("configure", "edit", "a", EDITOR="sed -i s/Stateful/Nothing/")
    wrong.expect("still want to commit")
    wrong.line("n")
    wrong.expect("Edit or discard")
    wrong.line("n")
    wrong.end()
    assert "primitive a ocf:pacemaker:Stateful" in hashell("configure", "show").out


def test_single_command_at_a_terminal_uses_the_pager(typed: Typed, hashell: Hashell, cib_file: Path) -> None:
    hashell("configure", stdin="".join(f"primitive p{i} ocf:pacemaker:Dummy\n" for i in range(60)))
    pager = "sed 's/^/paged /'"
    shown = typed("configure", "show", PAGER=pager)
    assert shown.end() == 0 and "paged primitive p59" in shown.screen()
    (cib_file.parent / "lines").write_text("configure show\n")
    script = typed("-f", "lines", PAGER=pager)
    assert script.end() == 0 and "primitive p59" in script.screen() and "paged" not in script.screen()


def test_harmless_script_needs_no_confirmation(hashell: Hashell) -> None:
    done = hashell("script", "run", "virtual-ip", "id=ip", "ip=192.0.2.7")
    assert done.code == 0 and "primitive ip" in hashell("configure", "show").out


@pytest.mark.parametrize("last", ["", "quit\n", "bye\n"])
def test_failed_script_exits_with_1_even_after_quit(hashell: Hashell, last: str) -> None:
    assert hashell(stdin=f"bogus\n{last}").code == 1


def test_control_characters_in_the_configuration_do_not_reach_the_terminal(cib_file: Path, typed: Typed) -> None:
    node = '<node id="1" uname="node1" description="a\u009b2J\u202eb"/>'
    cib_file.write_text(cib_file.read_text().replace('<node id="1" uname="node1"/>', node))
    terminal = typed("configure", "show", "node1")
    terminal.expect("a\ufffd2J\ufffdb")
    assert not {"\x9b", "\u202e"} & set(terminal.screen())
