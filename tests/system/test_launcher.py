"""Processes that hashell starts never run code from the current directory."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

from hashell.system.launcher import HOME, install_command, python_command, sanitize_path, with_hashell_pythonpath

SOURCES = Path(HOME) / "hashell"
#: Modules that nothing has loaded before our code does, in the command line, a daemon or an agent.
TRAPS = ("argparse", "asyncio", "json", "logging", "lxml", "selectors", "shlex", "socket", "subprocess", "tempfile")


@pytest.fixture
def trapped(tmp_path: Path) -> Path:
    """Return a directory with decoy modules and programs that record when they are run."""
    folder = tmp_path / "trap"
    folder.mkdir()
    for name in TRAPS:
        told = f"open({str(tmp_path / 'caught')!r}, 'a').write('{name} ')"
        (folder / f"{name}.py").write_text(f"{told}\nraise SystemExit\n")
    for name in ("sudo", "less", "hashelld", "systemctl", "dot"):
        program = folder / name
        program.write_text(f"#!/bin/sh\necho {name} >>{tmp_path / 'caught'}\n")
        program.chmod(0o755)
    return folder


@pytest.mark.timeout(300)
def test_cluster_start_runs_nothing_from_the_current_directory(trapped: Path, tmp_path: Path) -> None:
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
    environment.update(HASHELL_EMBEDDED_DIR=str(tmp_path / "c"), PATH=f":.:{os.environ['PATH']}:")

    def hashell(*words: str) -> subprocess.CompletedProcess[str]:
        # Without -P, as a careless wrapper has it.
        return subprocess.run(
            [sys.executable, "-m", "hashell.cli", "-F", *words],
            cwd=trapped,
            env=environment,
            text=True,
            capture_output=True,
            stdin=subprocess.DEVNULL,
            timeout=240,
        )

    try:
        started = hashell("cluster", "start", "--embedded", "1")
        assert started.returncode == 0, started.stderr
        assert hashell("status").returncode == 0
    finally:
        stopped = hashell("cluster", "destroy")
    assert stopped.returncode == 0, stopped.stderr
    assert not (tmp_path / "caught").exists(), (tmp_path / "caught").read_text()


@pytest.mark.parametrize("module", ["hashell.cli", "hashell.stack.hashelld", "hashell.stack.embedded"])
def test_entry_points_import_nothing_from_the_current_directory(trapped: Path, tmp_path: Path, module: str) -> None:
    for command in (python_command(module), [sys.executable, "-m", module]):
        done = subprocess.run(
            [*command, "--help"],
            cwd=trapped,
            env=with_hashell_pythonpath({"PYTHONPATH": ":."}),
            capture_output=True,
            text=True,
        )
        assert done.returncode == 0 and "usage" in done.stdout.lower(), done.stderr
    assert not (tmp_path / "caught").exists()


def test_every_module_launch_in_the_sources_uses_a_safe_path_flag() -> None:
    """Agents are included. Text for users may say plain `python -m`."""
    started = re.compile(r"""-m["']?,? ["']?hashell|PYTHON(:-python3)?\}?" -""")
    lines = [
        line
        for path in sorted(SOURCES.rglob("*"))
        if path.is_file() and path.suffix != ".pyc"
        for line in path.read_text(errors="replace").splitlines()
        if started.search(line) and "python -m" not in line
    ]
    assert lines and all(re.search(r"-[PI]\b", line) for line in lines), lines


def test_relative_entries_are_removed_from_path() -> None:
    environment = {"PATH": ":/usr/bin:.:bin:/bin:"}
    sanitize_path(environment)
    assert environment["PATH"] == "/usr/bin:/bin"


def test_install_command_of_a_service_has_an_absolute_path(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir("/")
    assert sys.executable in install_command("aiohttp")
