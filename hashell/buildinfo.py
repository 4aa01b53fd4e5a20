"""The source revision of this build. setup.py runs this file, so it may import only the standard library."""

from __future__ import annotations

import subprocess
from pathlib import Path

_STAMP = "REVISION"


def read_revision(package: Path = Path(__file__).parent) -> str:
    """Return the commit that the package directory was built from, such as "g1a2b3c4d.dirty", or "" if unknown."""
    if (package / _STAMP).exists():
        return (package / _STAMP).read_text().strip()
    # Without this check, git would describe any repository that happens to contain the installation.
    if not (package.parent / ".git").exists():
        return ""
    git = ["git", "--no-optional-locks", "-C", str(package)]
    try:
        commit, changes = (
            subprocess.run([*git, *words], capture_output=True, text=True, check=True).stdout
            for words in (["rev-parse", "HEAD"], ["status", "--porcelain", "."])
        )
    except (OSError, subprocess.CalledProcessError):
        return ""
    return f"g{commit[:8]}{'.dirty' if changes else ''}"


def stamp_revision(source: Path, target: Path) -> None:
    """Write the source tree's Git revision to a file in the built package directory."""
    (target / _STAMP).write_text(f"{read_revision(source)}\n")
