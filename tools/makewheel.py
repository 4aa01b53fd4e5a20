"""`make wheel`: build the wheel and test it in a clean virtual environment.

Dependencies are installed from the package index.
"""

from __future__ import annotations

import os
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from hashell.buildinfo import stamp_revision
from tools import makevenv
from tools.progress import Progress

REPO = Path(__file__).resolve().parents[1]
_BUILD = "import sys, setuptools.build_meta as b; print(getattr(b, 'build_' + sys.argv[1])(sys.argv[2]))"
_NOT_OURS = (".*", "build", "dist", "tests", "docs", "*.egg-info", "__pycache__")


def archives(folder: Path) -> tuple[Path, Path]:
    """Build the sdist, then the wheel from that sdist alone, and return both paths."""
    tree = folder / "tree"
    shutil.copytree(REPO, tree, ignore=shutil.ignore_patterns(*_NOT_OURS), symlinks=True)
    stamp_revision(REPO / "hashell", tree / "hashell")
    source = _build("sdist", tree, folder)
    subprocess.run(["tar", "-C", folder, "--one-top-level=unpacked", "-xf", source], check=True)
    return source, _build("wheel", next((folder / "unpacked").iterdir()), folder)


def _build(kind: str, tree: Path, folder: Path) -> Path:
    done = subprocess.run(
        [sys.executable, "-P", "-c", _BUILD, kind, str(folder)], cwd=tree, text=True, capture_output=True
    )
    if done.returncode:
        raise RuntimeError(done.stdout + done.stderr)
    return folder / done.stdout.splitlines()[-1]


def main() -> int:
    """Build the wheel into dist/, run the demo from it, and return the exit code."""
    with tempfile.TemporaryDirectory() as name:
        folder, progress = Path(name), Progress("building the wheel")
        try:
            (REPO / "dist").mkdir(exist_ok=True)
            wheel = Path(shutil.copy(archives(folder)[1], REPO / "dist"))
        finally:
            progress.end()
        print(f"{wheel.relative_to(REPO)}: {wheel.stat().st_size / 1_000_000:.1f} MB", flush=True)
        progress = Progress("installing it in an empty environment")
        try:
            failure = makevenv.install(folder / "venv", [str(wheel)], progress)
        finally:
            progress.end()
        if failure:
            print(failure, file=sys.stderr)
            return 1
        environ = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHON", "VIRTUAL_ENV"))}
        environ["HASHELL_EMBEDDED_DIR"] = str(folder / "embedded")
        # Without a terminal, the demo exits instead of opening a shell.
        return subprocess.run(
            [folder / "venv/bin/hashell", "demo"], cwd=folder, env=environ, stdin=subprocess.DEVNULL
        ).returncode


if __name__ == "__main__":
    sys.exit(main())
