"""Makes the virtual environment of the source tree and installs hashell into it, for the Makefile.

    python tools/makevenv.py FOLDER [EXTRA]

On a terminal one line says all the time what is being done; elsewhere there is one line for the whole. What the
installer says is shown when it fails. Needs nothing but the standard library; uv is quicker and used where it is.
"""

from __future__ import annotations

import fcntl
import os
import re
import shutil
import subprocess
import sys
import threading
import time
from collections.abc import Iterable
from importlib.util import find_spec
from pathlib import Path

_NO_VENV = "no virtual environment: install the venv module first (Debian: apt-get install python3-venv)"
_NO_INDEX = """\
the package index does not answer, and hashell needs libraries from there once: {}
behind a proxy, set https_proxy; for an index of your own, PIP_INDEX_URL; then type it again"""
_FAILED = 5
#: A plain path entry: the import hook of other editable installs costs every start 60 ms.
_EDITABLE = ("--config-settings", "editable_mode=compat", "-e")


class Progress:
    """What is being done, told on one line of a terminal with the seconds since the beginning."""

    def __init__(self, title: str) -> None:
        self._title, self._doing, self._began = title, "", time.monotonic()
        self._over = threading.Event()
        self._ticker = threading.Thread(target=self._tick, daemon=True)
        if sys.stdout.isatty():
            self._ticker.start()
        else:
            print(f"{title}, which may take some minutes", flush=True)

    def doing(self, what: str) -> None:
        self._doing = what

    def end(self) -> None:
        """Leave one line that says how long it took."""
        self._over.set()
        if self._ticker.is_alive():
            self._ticker.join()
            print(f"\r\x1b[K{self._title}: {time.monotonic() - self._began:.0f} s", flush=True)

    def _tick(self) -> None:
        while not self._over.wait(0.2):
            line = f"{self._title}: {time.monotonic() - self._began:.0f} s, {self._doing}"
            print("\r\x1b[K" + line[: shutil.get_terminal_size().columns - 1], end="", flush=True)


def step_of(line: str) -> str:
    """What a line that pip or uv prints says of its progress, or ''."""
    if wanted := re.match(r"\s*(?:Collecting|Downloading) (\w+(?:-[A-Za-z]\w*)*)", line):
        return f"fetching {wanted[1]}"
    if "Retrying" in line:
        return "the package index does not answer: trying again"
    if line.startswith("Installing collected packages"):
        return f"installing {line.count(',') + 1} packages"
    return ""


def run(words: Iterable[str], progress: Progress) -> tuple[int, str]:
    """Run a program of the set-up; its exit code and all that it printed."""
    said = []
    with subprocess.Popen(
        list(words),
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        errors="replace",
    ) as process:
        for line in process.stdout or ():
            said.append(line)
            if step := step_of(line):
                progress.doing(step)
    return process.returncode, "".join(said)


def make(folder: Path, wanted: list[str], progress: Progress) -> str:
    """Make the environment and install what is wanted, in the words of pip; '' or why it failed."""
    progress.doing("making the environment")
    uv = shutil.which("uv")
    # It may know less of this network than pip does, such as a company's own index.
    if uv and fill_with_uv(uv, folder, wanted, progress):
        return ""
    return fill_with_pip(folder, wanted, progress)


def fill_with_uv(uv: str, folder: Path, wanted: list[str], progress: Progress) -> bool:
    """Whether uv could do it."""
    python = folder / "bin" / "python"
    new = [uv, "venv", "--allow-existing", "--python", sys.executable, str(folder)]
    if not python.exists() and run(new, progress)[0]:
        return False
    progress.doing("asking what is needed")
    return run([uv, "pip", "install", "--python", str(python), *wanted], progress)[0] == 0


def fill_with_pip(folder: Path, wanted: list[str], progress: Progress) -> str:
    """'' or why it failed."""
    python = str(folder / "bin" / "python")
    # A pip that is there already can do it: one more takes as long as all that hashell needs.
    there = find_spec("pip") is not None
    pip = [sys.executable, "-m", "pip", "--python", python] if there else [python, "-m", "pip"]
    # One that was interrupted has a Python and no pip.
    if not Path(python).exists() or run([*pip, "--version"], progress)[0]:
        without = ["--without-pip"] if there else []
        code, said = run([sys.executable, "-m", "venv", "--clear", *without, str(folder)], progress)
        if code:
            return why_failed(said) if "[Errno" in said else f"{said}{_NO_VENV}"
    progress.doing("asking what is needed")
    # Compiling all that is installed takes as long as the demo, which needs a small part of it.
    quick = ["--disable-pip-version-check", *([] if "pip" in wanted else ["--no-compile"])]
    code, said = run([*pip, "install", *quick, *wanted], progress)
    return why_failed(said) if code else ""


def why_failed(said: str) -> str:
    """What to do when pip has failed and said this; all of it where that is not known."""
    if "No space left on device" in said:
        return "the disk is full: make room for about 200 MB, and type it again"
    broken = re.findall(r"connection broken by '(\w+).*?(?:\[Errno -?\d+\] ([^'\")]+).*)?$", said, re.MULTILINE)
    if broken and "No matching distribution found" in said:
        return _NO_INDEX.format(broken[-1][1] or broken[-1][0])
    return f"{said}the packages that hashell needs could not be installed: see above"


def main(argv: list[str]) -> int:
    folder, extra = Path(argv[0]), "".join(argv[1:])
    try:
        folder.mkdir(exist_ok=True)
    except OSError as error:
        print(f"{folder.absolute()} cannot be made: {error.strerror}", file=sys.stderr)
        return _FAILED
    if not os.access(folder, os.W_OK):
        print(f"{folder.absolute()} belongs to somebody else: delete it, and type it again", file=sys.stderr)
        return _FAILED
    progress = Progress(f"setting up {folder}")
    try:
        # Two that are made at once, in two terminals or by make -j, would spoil each other's files.
        progress.doing("waiting for another make that does it")
        fcntl.flock(os.open(folder, os.O_RDONLY), fcntl.LOCK_EX)
        # The tests install hashell with a pip in their environment.
        failure = make(
            folder,
            ["--constraint", "constraints.txt", *_EDITABLE, *([f".[{extra}]", "pip"] if extra else ["."])],
            progress,
        )
    finally:
        progress.end()
    if failure:
        print(failure, file=sys.stderr)
    return _FAILED if failure else 0


if __name__ == "__main__":
    try:
        sys.exit(main(sys.argv[1:]))
    except KeyboardInterrupt:
        sys.exit(130)
