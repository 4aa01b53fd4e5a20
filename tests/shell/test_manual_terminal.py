"""The examples of the manual that need a terminal, each typed at one."""

from __future__ import annotations

import os
import sys
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from hashell.cli import main
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import iter_unique_levels
from tests.shell.walk import prepare
from tests.support.hashellcommand import CIB
from tests.support.terminal import Terminal

EXAMPLES = {
    "/".join((*path, command.name)): (path, command.example)
    for path, level in iter_unique_levels(root_level())
    for command in level.commands
    if command.needs == "terminal"
}
#: Takes half a minute and the demo's own addresses: tests/lab/docs/test_demo.py.
ELSEWHERE = {"demo"}
PROGRAM = (sys.executable, "-m", "hashell.cli")
Type = Callable[[str], Terminal]


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Provide a home directory without a cluster."""
    for name in ("CIB_file", "CIB_shadow", "HASHELL_TALK_TO", "XDG_CACHE_HOME", "XDG_CONFIG_HOME", "VISUAL"):
        monkeypatch.delenv(name, raising=False)
    for name, value in {
        "HOME": str(tmp_path),
        "HASHELL_EMBEDDED_DIR": str(tmp_path / "embedded"),
        "XDG_STATE_HOME": str(tmp_path / "state"),
    }.items():
        monkeypatch.setenv(name, value)
    monkeypatch.chdir(tmp_path)
    return tmp_path


@pytest.fixture
def cib(home: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Provide a CIB file with the configuration that the examples use."""
    path = home / "cib.xml"
    path.write_text(CIB)
    monkeypatch.setenv("CIB_file", str(path))
    prepare(home, path)
    return path


@pytest.fixture
def cluster(home: Path) -> Iterator[Path]:
    """Start a one-node embedded cluster and provide its directory."""
    assert main(["cluster", "start", "--embedded", "1"]) == 0
    yield home / "embedded"
    main(["cluster", "destroy", "-y"])


@pytest.fixture
def at_prompt(home: Path) -> Iterator[Type]:
    """Provide a function that opens the shell on a terminal and types a command's example at its level."""
    opened: list[Terminal] = []

    def type_example(name: str) -> Terminal:
        path, example = EXAMPLES[name]
        terminal = Terminal(PROGRAM, os.environ, home)
        opened.append(terminal)
        terminal.expect("# ")
        for level in path:
            terminal.line(level)
            terminal.expect(f"{level}# ")
        terminal.line(example)
        return terminal

    yield type_example
    for terminal in opened:
        terminal.close()


def editor(monkeypatch: pytest.MonkeyPatch, home: Path, old: str, new: str) -> None:
    """Install an editor that replaces one text with another, and fails if the text is missing."""
    script = home / "editor"
    script.write_text(f"#!/bin/sh\ngrep -q '{old}' \"$1\" && sed -i 's/{old}/{new}/' \"$1\"\n")
    script.chmod(0o755)
    monkeypatch.setenv("EDITOR", str(script))


def leave(terminal: Terminal) -> None:
    terminal.line("quit")
    terminal.expect("bye")
    assert terminal.end() == 0
    assert "internal error" not in terminal.screen() and "error:" not in terminal.screen()


def test_configure_edit(cib: Path, at_prompt: Type, monkeypatch: pytest.MonkeyPatch) -> None:
    editor(monkeypatch, cib.parent, "timeout=20s", "timeout=33s")
    terminal = at_prompt("configure/edit")
    terminal.line("commit")
    terminal.expect("Do you want to commit this")
    terminal.line("y")
    leave(terminal)
    assert 'timeout="33s"' in cib.read_text()


def test_template_edit(cib: Path, at_prompt: Type, monkeypatch: pytest.MonkeyPatch) -> None:
    made = main(["configure", "template", "new", "kept", "virtual-ip", "params", "id=kept-ip", "ip=192.0.2.8"])
    assert made == 0
    editor(monkeypatch, cib.parent, "192.0.2.8", "192.0.2.9")
    terminal = at_prompt("configure/template/edit")
    terminal.line("show kept")
    terminal.expect("ip=192.0.2.9")
    leave(terminal)


@pytest.mark.timeout(240)
def test_corosync_edit(cluster: Path, at_prompt: Type, monkeypatch: pytest.MonkeyPatch) -> None:
    editor(monkeypatch, cluster.parent, "token: .*", "token: 1777")
    terminal = at_prompt("corosync/edit")
    terminal.expect("`corosync push` copies it to the other nodes")
    leave(terminal)
    assert any("token: 1777" in path.read_text() for path in cluster.rglob("corosync.conf"))


@pytest.mark.timeout(240)
def test_monitor(cluster: Path, at_prompt: Type) -> None:
    """The monitor takes the whole screen, and `q` returns to the prompt."""
    terminal = at_prompt("monitor")
    terminal.expect("quorum yes (1/1 votes)", 120)
    terminal.send("q")
    terminal.expect("# ", 60)
    leave(terminal)


def test_no_example_is_left_out() -> None:
    tests = {name.removeprefix("test_") for name in globals() if name.startswith("test_")} | ELSEWHERE
    wanted = {"_".join((*path[-1:], example.split(" ")[0])) for path, example in EXAMPLES.values()}
    assert wanted and wanted <= tests, f"without a test: {sorted(wanted - tests)}"
