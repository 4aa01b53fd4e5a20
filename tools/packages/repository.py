"""Building of a static apt repository that can be served over HTTP or used from disk."""

from __future__ import annotations

import gzip
import hashlib
import shutil
from collections.abc import Mapping, Sequence
from email.utils import formatdate
from pathlib import Path

from tools.packages.contents import Release
from tools.packages.libraries import run

KEY = "hashell.asc"
_MACHINES = ("amd64", "arm64")


def build(folder: Path, made: Mapping[Release, Sequence[Path]], key: str = "") -> None:
    """Add the packages to the repository and index them, signing with the GPG `key` if given.

    Older versions are kept to allow downgrades. Raise BuildError on failure.
    """
    for release, packages in made.items():
        pool = folder / "pool" / release.suite
        pool.mkdir(parents=True, exist_ok=True)
        for package in packages:
            shutil.copy(package, pool)
        entries = [_entry(folder, path) for path in sorted(pool.glob("*.deb"))]
        _index(folder / "dists" / release.suite, release, entries, key)
    if key:
        (folder / KEY).write_text(run(["gpg", "--batch", "--armor", "--export", key]))


def _entry(folder: Path, package: Path) -> tuple[str, str]:
    """Return a package's architecture and its entry for the Packages index."""
    data = package.read_bytes()
    said = run(["dpkg-deb", "--field", str(package)]).strip()
    facts = {
        "Filename": str(package.relative_to(folder)),
        "Size": str(len(data)),
        "SHA256": hashlib.sha256(data).hexdigest(),
    }
    machine = next(line.partition(": ")[2] for line in said.splitlines() if line.startswith("Architecture: "))
    return machine, f"{said}\n" + "".join(f"{name}: {value}\n" for name, value in facts.items())


def _index(folder: Path, release: Release, entries: Sequence[tuple[str, str]], key: str) -> None:
    shutil.rmtree(folder, ignore_errors=True)
    for machine in _MACHINES:
        text = "\n".join(entry for kind, entry in entries if kind in (machine, "all")).encode()
        place = folder / f"main/binary-{machine}"
        place.mkdir(parents=True)
        (place / "Packages").write_bytes(text)
        (place / "Packages.gz").write_bytes(gzip.compress(text, mtime=0))
    files = sorted(path for path in folder.rglob("Packages*"))
    sums = "".join(
        f" {hashlib.sha256(path.read_bytes()).hexdigest()} {path.stat().st_size} {path.relative_to(folder)}\n"
        for path in files
    )
    head = {
        "Origin": "hashell",
        "Label": "hashell",
        "Suite": release.suite,
        "Codename": release.suite,
        "Date": formatdate(usegmt=True),
        "Architectures": " ".join(_MACHINES),
        "Components": "main",
        "Description": f"hashell for {release.title}",
    }
    text = "".join(f"{name}: {value}\n" for name, value in head.items())
    (folder / "Release").write_text(f"{text}SHA256:\n{sums}")
    if key:
        sign = ["gpg", "--batch", "--yes", "--local-user", key]
        run([*sign, "--clearsign", "--output", str(folder / "InRelease"), str(folder / "Release")])
