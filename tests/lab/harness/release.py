"""Replaces the hashell package on a lab host, for tests of upgrades and mixed versions."""

from __future__ import annotations

import shutil
import subprocess
from functools import cache
from pathlib import Path

from tests.compat.releases import RELEASES
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host

_LIBRARY = peerlab.HOST_LIB.lstrip("/")


def install_release(host: Host, version: str) -> None:
    """Install a released version from the repository's history."""
    _replace_package(host.root, RELEASES[version])


@cache  # Rebuilding would remove the files under running hosts.
def build_layer(revision: str) -> Path:
    """Return an overlay directory like `peerlab.library_layer`, with a git revision of hashell."""
    layer = peerlab.HOME / f"hashell-{revision}"
    library, stamp = peerlab.library_layer(), layer / ".built-from"
    commit = subprocess.run(
        ["git", "rev-parse", revision], cwd=peerlab.REPO, capture_output=True, text=True, check=True
    )
    wanted = commit.stdout + (library / ".libraries").read_text()
    if stamp.exists() and stamp.read_text() == wanted:
        return layer
    shutil.rmtree(layer, ignore_errors=True)
    shutil.copytree(library, layer, symlinks=True)
    _replace_package(layer, revision)
    peerlab._compile(layer, layer / _LIBRARY / "hashell")
    stamp.write_text(wanted)
    return layer


def _replace_package(root: Path, revision: str) -> None:
    unpack = 'rm -r "$2/hashell" && git archive "$1" hashell | tar -x -C "$2"'
    subprocess.run(["sh", "-c", unpack, "sh", revision, str(root / _LIBRARY)], cwd=peerlab.REPO, check=True)


def install_checkout(host: Host) -> None:
    """Install the version under test."""
    package = host.root / _LIBRARY / "hashell"
    shutil.rmtree(package)
    shutil.copytree(peerlab.library_layer() / _LIBRARY / "hashell", package, symlinks=True)
