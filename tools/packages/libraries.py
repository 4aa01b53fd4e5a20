"""Download of the Python libraries to bundle, as wheels for the target distribution's Python version."""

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

#: Optional extras that the packages always include.
_EXTRAS = ("exporter", "serve")
_OLDEST_GLIBC = 5  #: minor version of the oldest manylinux tag (glibc 2.5)


class BuildError(RuntimeError):
    """A build tool failed. The message contains its output."""


@dataclass(frozen=True)
class Libraries:
    """A package's Python dependencies: bundled wheels and required system packages."""

    wheels: Sequence[Path]
    needed: Sequence[str]


def run(words: Sequence[str]) -> str:
    """Run a command and return its standard output. Raise BuildError if it fails."""
    done = subprocess.run(words, capture_output=True, text=True)
    if done.returncode:
        raise BuildError(f"{words[0]} failed:\n{(done.stdout + done.stderr).strip()}")
    return done.stdout


def normal(name: str) -> str:
    """Normalize a Python distribution name as in PEP 503."""
    return re.sub(r"[-_.]+", "-", name).lower()


def select_requirements(lines: Sequence[str], python: str) -> list[str]:
    """Return the requirements that apply to a Python version such as 3.13, without their markers.

    pip evaluates markers for the interpreter that runs it, even with `--python-version`.
    """
    selected = []
    for line in lines:
        requirement, _, marker = line.partition(";")
        if not marker or _applies(marker.strip(), python):
            selected.append(requirement)
    return selected


def _applies(marker: str, python: str) -> bool:
    match = re.fullmatch(r"python_version (<|>=) '3\.(\d+)'", marker)
    if match is None:
        raise BuildError(f"cannot evaluate the marker {marker}; compare python_version with < or >=")
    is_older = int(python.partition(".")[2]) < int(match[2])
    return is_older == (match[1] == "<")


def wanted(source: Path, python: str) -> dict[str, str]:
    """Return hashell's pip requirements for a Python version, keyed by normalized name."""
    said = project(source)
    lines = [*said["dependencies"], *(line for extra in _EXTRAS for line in said["optional-dependencies"][extra])]
    return {normal(re.split(r"[^\w.-]", line)[0]): line for line in select_requirements(lines, python)}


def fetch(source: Path, release: Release, folder: Path) -> Libraries:
    """Download the wheels into `folder`, unless cached for the same requirements. Raise BuildError on failure."""
    needs = wanted(source, release.python)
    pins = [f"{name}=={known}" for name, (known, _) in release.provided.items()]
    locked = (source / "constraints.txt").read_text().splitlines()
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
    """Unpack the wheels into `folder`. Raise BuildError on failure."""
    if libraries.wheels:
        run([*_pip("install", release), "--no-deps", "--no-compile", "--target", str(folder),
             *map(str, libraries.wheels)])  # fmt: skip
    shutil.rmtree(folder / "bin", ignore_errors=True)
    for left in folder.glob("*.dist-info/RECORD"):
        left.unlink()  # prevents pip from uninstalling packaged files


def _pip(verb: str, release: Release) -> list[str]:
    machine = platform.machine()
    newest = int(release.glibc.partition(".")[2])
    kinds = [f"manylinux_2_{minor}_{machine}" for minor in range(newest, _OLDEST_GLIBC - 1, -1)]
    platforms = [f"--platform={kind}" for kind in (*kinds, f"manylinux2014_{machine}", "any")]
    return [sys.executable, "-m", "pip", verb, "--quiet", "--disable-pip-version-check", "--only-binary=:all:",
            f"--python-version={release.python}", *platforms]  # fmt: skip
