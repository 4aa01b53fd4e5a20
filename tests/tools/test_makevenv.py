"""What `make` installs into the virtual environment for each target, and the progress that it shows."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.terminal import Terminal
from tools import makevenv
from tools.progress import Progress

REPO = Path(__file__).resolve().parents[2]
#: In place of pip where there is no network: says what pip says, and keeps what it was asked for.
PIP = """\
import os, sys, time
if "install" in sys.argv:
    with open("installed", "a") as kept:
        print(*sys.argv[sys.argv.index("-e") + 1 :], file=kept)
    with open("constraints-used", "w") as kept:
        print(sys.argv[sys.argv.index("--constraint") + 1], end="", file=kept)
    print("Collecting rich>=13 (from hashell)", flush=True)
    time.sleep(float(os.environ.get("PAUSE", 0)))
    if os.path.exists("broken"):
        sys.exit("ERROR: no distribution found for rich")
"""


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    """Create a source tree with a virtual environment and a dummy demo."""
    for folder in ("tools", ".venv/bin", "modules/pip"):
        (tmp_path / folder).mkdir(parents=True)
    for name in (
        "Makefile",
        "pyproject.toml",
        "constraints.txt",
        "tools/lowest.py",
        "tools/makevenv.py",
        "tools/progress.py",
        "tools/__init__.py",
    ):
        shutil.copy(REPO / name, tmp_path / name)
    (tmp_path / "modules/pip/__init__.py").touch()
    (tmp_path / "modules/pip/__main__.py").write_text(PIP)
    (tmp_path / ".venv/bin/python").symlink_to(sys.executable)
    (tmp_path / ".venv/bin/hashell").write_text("#!/bin/sh\necho the demo: $*\n")
    (tmp_path / ".venv/bin/hashell").chmod(0o755)
    return tmp_path


def surroundings(tree: Path) -> dict[str, str]:
    return {"PATH": os.environ["PATH"], "PYTHONPATH": str(tree / "modules")}


def make(tree: Path, *goals: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["make", f"PYTHON={sys.executable}", *goals], cwd=tree, text=True, capture_output=True, env=surroundings(tree)
    )


def installed(tree: Path) -> list[str]:
    """Return the requested installations in order."""
    return (tree / "installed").read_text().splitlines()


def test_demo_does_not_install_development_tools(tree: Path) -> None:
    done = make(tree, "demo")
    assert done.returncode == 0 and done.stdout == "setting up .venv, which may take some minutes\nthe demo: demo\n"
    assert make(tree, "demo").stdout == "the demo: demo\n"
    assert installed(tree) == [".[serve]"]
    make(tree, "setup")
    make(tree, "setup")
    make(tree, "demo")
    assert installed(tree) == [".[serve]", ".[dev] pip"], "what has the tools has all that the demo needs"
    os.utime(tree / "pyproject.toml", (2**31, 2**31))
    make(tree, "demo")
    assert installed(tree) == [".[serve]", ".[dev] pip", ".[dev] pip"], "and keeps them when something else is needed"


def test_lowest_versions_get_their_own_environment(tree: Path) -> None:
    assert make(tree, "setup", "LOWEST=1").returncode == 0
    constraints = (tree / (tree / "constraints-used").read_text()).read_text()
    assert constraints != (tree / "constraints.txt").read_text() and "lxml==" in constraints
    assert (tree / "build/lowest/.installed").exists() and not (tree / ".venv/.installed").exists()


def test_failed_install_shows_pips_error_and_is_retried(tree: Path) -> None:
    (tree / "broken").touch()
    done = make(tree, "demo")
    assert done.returncode and "ERROR: no distribution found" in done.stderr and "the demo" not in done.stdout
    (tree / "broken").unlink()
    assert "the demo" in make(tree, "demo").stdout


@pytest.mark.parametrize("beside", [None, object()])
def test_interrupted_environment_is_recreated(tree: Path, monkeypatch: pytest.MonkeyPatch, beside: object) -> None:
    """Its Python has no working pip. A new pip is installed only if the running Python has none."""
    asked: list[list[str]] = []

    def run(words: list[str]) -> str:
        asked.append(words)
        return "no pip" if words[-1] == "--version" else ""

    monkeypatch.setattr(makevenv, "run", run)
    monkeypatch.setattr(makevenv, "find_spec", lambda name: beside)
    assert makevenv.install(tree / ".venv", ["."], Progress("a test")) == ""
    assert [words[2] for words in asked] == ["pip", "venv", "pip"]
    assert ("--without-pip" in asked[1]) == bool(beside)


def test_an_unusable_directory_is_named(tmp_path, monkeypatch):
    (tmp_path / "file").touch()
    assert f"{tmp_path}/file/.venv" in makevenv.main(tmp_path / "file" / ".venv")
    monkeypatch.setattr(makevenv.os, "access", lambda *words: False)  # as after `sudo make`
    assert "another user" in makevenv.main(tmp_path)


def test_a_terminal_shows_progress(tree: Path) -> None:
    terminal = Terminal(["make", f"PYTHON={sys.executable}", "demo"], {**surroundings(tree), "PAUSE": "1"}, tree)
    try:
        terminal.expect("s, installing packages")
        terminal.expect("setting up .venv: ")
        terminal.expect("the demo: demo")
        terminal.expect("export PATH=")
        assert terminal.end() == 0
    finally:
        terminal.close()
