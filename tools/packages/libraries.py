"""The Python libraries that a system lacks or has too old: fetched for its Python, whatever Python builds here."""

from __future__ import annotations

import platform
import re
import shutil
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import dataclass
from pathlib import Path

from tools.packages.contents import Release, project

#: Parts of the program that pip installs on demand, and packages always have.
_EXTRAS = ("exporter", "web")
_OLDEST_GLIBC = 5  #: of which there are wheels, after the 2


class BuildError(RuntimeError):
    """A program that builds has failed; the text is what it said."""


@dataclass(frozen=True)
class Libraries:
    """The libraries of a package: wheels that it holds, and packages of the system that it needs."""

    wheels: Sequence[Path]
    needed: Sequence[str]


def run(words: Sequence[str]) -> str:
    """What a program prints. Raises BuildError."""
    done = subprocess.run(words, capture_output=True, text=True)
    if done.returncode:
        raise BuildError(f"{words[0]} has failed:\n{(done.stdout + done.stderr).strip()}")
    return done.stdout


def normal(name: str) -> str:
    """The one way of writing the name of a library."""
    return re.sub(r"[-_.]+", "-", name).lower()


def wanted(source: Path) -> dict[str, str]:
    """What the program needs, by name, as pip takes it."""
    said = project(source)
    lines = [*said["dependencies"], *(line for extra in _EXTRAS for line in said["optional-dependencies"][extra])]
    return {normal(re.split(r"[^\w.-]", line)[0]): line for line in lines}


def fetch(source: Path, release: Release, folder: Path) -> Libraries:
    """Have the wheels in a folder, where they stay until something else is wanted. Raises BuildError."""
    needs = wanted(source)
    pins = [f"{name}=={known}" for name, (known, _) in release.provided.items()]
    lock = source / "constraints.txt"
    locked = lock.read_text().splitlines() if lock.exists() else []  # release 1.0.0 has none
    pins += [line for line in locked if line.partition("==")[0] not in {*release.provided, *release.needed_by_provided}]
    lines = [line for name, line in needs.items() if name not in release.provided]
    stamp, order = folder / "wanted", "\n".join([*lines, "", *pins, "", *_pip("download", release)[3:]])
    if not stamp.exists() or stamp.read_text() != order:
        shutil.rmtree(folder, ignore_errors=True)
        folder.mkdir(parents=True)
        (folder / "constraints").write_text("\n".join(pins))
        run([*_pip("download", release), "--constraint", str(folder / "constraints"), "--dest", str(folder), *lines])
        stamp.write_text(order)
    wheels = {normal(path.name.split("-")[0]): path for path in sorted(folder.glob("*.whl"))}
    needed = {release.provided[name][1] for name in (*needs, *wheels) if name in release.provided}
    theirs = {*release.provided, *release.needed_by_provided}
    return Libraries([path for name, path in wheels.items() if name not in theirs], sorted(needed))


def install(libraries: Libraries, release: Release, folder: Path) -> None:
    """Unpack the wheels into a folder. Raises BuildError."""
    if libraries.wheels:
        run([*_pip("install", release), "--no-deps", "--no-compile", "--target", str(folder),
             *map(str, libraries.wheels)])  # fmt: skip
    shutil.rmtree(folder / "bin", ignore_errors=True)
    for left in folder.glob("*.dist-info/RECORD"):
        left.unlink()  # pip is not to take out what a package has brought


def _pip(verb: str, release: Release) -> list[str]:
    machine = platform.machine()
    newest = int(release.glibc.partition(".")[2])
    kinds = [f"manylinux_2_{minor}_{machine}" for minor in range(newest, _OLDEST_GLIBC - 1, -1)]
    platforms = [f"--platform={kind}" for kind in (*kinds, f"manylinux2014_{machine}", "any")]
    return [sys.executable, "-m", "pip", verb, "--quiet", "--disable-pip-version-check", "--only-binary=:all:",
            f"--python-version={release.python}", *platforms]  # fmt: skip
