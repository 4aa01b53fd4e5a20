"""The first half minute: what `make` installs for whom, and what is seen meanwhile."""

from __future__ import annotations

import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.terminal import Terminal
from tools import makevenv
from tools.makevenv import Progress

REPO = Path(__file__).resolve().parents[2]
#: In place of pip where there is no network: says what pip says, and keeps what it was asked for.
PIP = """\
import os, sys, time
if "install" in sys.argv:
    with open("installed", "a") as kept:
        print(*sys.argv[sys.argv.index("-e") + 1 :], file=kept)
    print("Collecting rich>=13 (from hashell)", flush=True)
    time.sleep(float(os.environ.get("PAUSE", 0)))
    if os.path.exists("broken"):
        sys.exit("ERROR: no distribution found for rich")
"""
#: The same of uv, which works where there is a file of that name.
UV = """\
#!/bin/sh
test -e uv-works || { echo "error: no such index"; exit 2; }
for wanted in "$@"; do :; done
echo "uv $wanted" >>installed
"""
_NAME_ERROR = (
    "NewConnectionError('<HTTPSConnection at 0x7f>: no connection: [Errno -3] Temporary failure in name resolution')"
)
NO_NETWORK = f"""\
      WARNING: Retrying (Retry(total=0)) after connection broken by '{_NAME_ERROR}': /simple/setuptools/
      ERROR: No matching distribution found for setuptools>=69
"""


@pytest.fixture
def tree(tmp_path: Path) -> Path:
    """A source tree with an environment, and a demo that does nothing."""
    for folder in ("tools", ".venv/bin", "programs", "modules/pip"):
        (tmp_path / folder).mkdir(parents=True)
    for name in ("Makefile", "pyproject.toml", "constraints.txt", "tools/makevenv.py"):
        shutil.copy(REPO / name, tmp_path / name)
    (tmp_path / "modules/pip/__init__.py").touch()
    (tmp_path / "modules/pip/__main__.py").write_text(PIP)
    (tmp_path / ".venv/bin/python").symlink_to(sys.executable)
    for name, text in (("programs/uv", UV), (".venv/bin/hashell", "#!/bin/sh\necho the demo: $*\n")):
        (tmp_path / name).write_text(text)
        (tmp_path / name).chmod(0o755)
    return tmp_path


def surroundings(tree: Path) -> dict[str, str]:
    return {"PATH": f"{tree / 'programs'}:{os.environ['PATH']}", "PYTHONPATH": str(tree / "modules")}


def make(tree: Path, *goals: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        ["make", f"PYTHON={sys.executable}", *goals], cwd=tree, text=True, capture_output=True, env=surroundings(tree)
    )


def installed(tree: Path) -> list[str]:
    """What was asked for, in order."""
    return (tree / "installed").read_text().splitlines()


def test_the_demo_does_not_wait_for_the_tools_of_developers(tree: Path) -> None:
    done = make(tree, "demo")
    assert done.returncode == 0 and done.stdout == "setting up .venv, which may take some minutes\nthe demo: demo\n"
    assert make(tree, "demo").stdout == "the demo: demo\n"
    assert installed(tree) == ["."]
    make(tree, "setup")
    make(tree, "setup")
    make(tree, "demo")
    assert installed(tree) == [".", ".[dev] pip"], "what has the tools has all that the demo needs"
    os.utime(tree / "pyproject.toml", (2**31, 2**31))
    make(tree, "demo")
    assert installed(tree) == [".", ".[dev] pip", ".[dev] pip"], "and keeps them when something else is needed"


def test_uv_does_it_where_it_is(tree: Path) -> None:
    (tree / "uv-works").touch()
    assert make(tree, "demo").returncode == 0 and installed(tree) == ["uv ."]


def test_a_failure_says_what_pip_said_and_is_tried_again(tree: Path) -> None:
    (tree / "broken").touch()
    done = make(tree, "demo")
    assert done.returncode and "ERROR: no distribution found" in done.stderr and "the demo" not in done.stdout
    (tree / "broken").unlink()
    assert "the demo" in make(tree, "demo").stdout


@pytest.mark.parametrize("beside", [None, object()])
def test_an_environment_that_was_interrupted_is_made_anew(
    tree: Path, monkeypatch: pytest.MonkeyPatch, beside: object
) -> None:
    """It has a Python that no pip works for. A new pip is made only if there is none beside the Python in use."""
    asked: list[list[str]] = []

    def run(words: list[str], progress: Progress) -> tuple[int, str]:
        asked.append(words)
        return int(words[-1] == "--version"), ""

    monkeypatch.setattr(makevenv, "run", run)
    monkeypatch.setattr(makevenv, "find_spec", lambda name: beside)
    monkeypatch.setattr(makevenv.shutil, "which", lambda name: None)
    assert makevenv.make(tree / ".venv", ["."], Progress("a test")) == ""
    assert [words[2] for words in asked] == ["pip", "venv", "pip"]
    assert ("--without-pip" in asked[1]) == bool(beside)


def test_a_folder_that_cannot_be_written_is_named(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    (tmp_path / "file").touch()
    assert makevenv.main([str(tmp_path / "file" / ".venv")]) == 5
    assert f"{tmp_path}/file/.venv cannot be made: " in capsys.readouterr().err


def test_the_environment_of_somebody_else_is_left_alone(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    """As `sudo make` leaves it."""
    monkeypatch.setattr(makevenv.os, "access", lambda *words: False)
    assert makevenv.main([str(tmp_path)]) == 5
    assert capsys.readouterr().err == f"{tmp_path} belongs to somebody else: delete it, and type it again\n"


@pytest.mark.parametrize(
    ("said", "why"),
    [
        (NO_NETWORK, "the package index does not answer, .*: Temporary failure in name resolution\n.*https_proxy"),
        (NO_NETWORK.replace(_NAME_ERROR, "SSLError(1)"), "the package index does not answer, .*: SSLError\n"),
        ("ERROR: Could not install: [Errno 28] No space left on device\n", "the disk is full: make room"),
        ("error: metadata-generation-failed\n", "error: metadata-generation-failed\n.* could not be installed"),
    ],
)
def test_why_pip_failed_is_said_in_a_line(said: str, why: str) -> None:
    assert re.match(why, makevenv.why_failed(said))


def test_a_terminal_shows_progress(tree: Path) -> None:
    terminal = Terminal(["make", f"PYTHON={sys.executable}", "demo"], {**surroundings(tree), "PAUSE": "1"}, tree)
    try:
        terminal.expect("s, fetching rich")
        terminal.expect("setting up .venv: ")
        terminal.expect("the demo: demo")
        terminal.expect("export PATH=")
        assert terminal.end() == 0
    finally:
        terminal.close()
