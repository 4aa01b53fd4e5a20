"""Replaces the hashell package on a lab host, for tests of upgrades and mixed versions."""

from __future__ import annotations

import shutil
import subprocess

from tests.compat.test_release import RELEASES
from tests.lab.harness import peerlab
from tests.lab.harness.peerlab import Host

_LIBRARY = peerlab.HOST_LIB.lstrip("/")


def install_release(host: Host) -> None:
    """Install the released version from the repository's history."""
    unpack = 'rm -r "$2/hashell" && git archive "$1" hashell | tar -x -C "$2"'
    subprocess.run(
        ["sh", "-c", unpack, "sh", RELEASES["1.0.0"], str(host.root / _LIBRARY)], cwd=peerlab.REPO, check=True
    )


def install_checkout(host: Host) -> None:
    """Install the version under test."""
    package = host.root / _LIBRARY / "hashell"
    shutil.rmtree(package)
    shutil.copytree(peerlab.library_layer() / _LIBRARY / "hashell", package, symlinks=True)
