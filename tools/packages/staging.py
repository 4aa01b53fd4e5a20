"""Staging of each package's installed file tree, shared by the Debian and RPM builders.

hashell and its bundled libraries form a private virtual environment for the system Python, in /usr/lib/hashell.
Libraries installed with pip cannot override them, and other programs see them only after importing hashell.
"""

from __future__ import annotations

import gzip
import os
import re
import shutil
from collections.abc import Sequence
from email.parser import HeaderParser
from pathlib import Path

from hashell.buildinfo import stamp_revision
from hashell.ra import tool_wrappers
from tools.packages.contents import Package, Release, project
from tools.packages.libraries import Libraries, install

HOME = Path("usr/lib/hashell")
_DOCUMENTS = Path("usr/share/doc")
_TOOLS_PAGE = "hashell-tools"
_SYSTEM_LIBRARIES = "/usr/lib/python3/dist-packages"
_PROGRAM = """#!/{home}/bin/python3 -P
import sys

from {module} import {function}

sys.exit({function}())
"""
_LOADER = '''"""Loads hashell from its private directory, whose libraries then override the distribution's."""

import importlib
import sys
from os.path import dirname, join, realpath

_here = realpath(dirname(__file__))
sys.path.insert([realpath(entry) for entry in sys.path].index(_here), realpath(join(_here, "{site}")))
del sys.modules[__name__]
importlib.import_module(__name__)
'''
_ENVIRONMENT = "home = /usr/bin\ninclude-system-site-packages = false\nversion = {python}\n"
_COPYRIGHT = """Copyright (C) 2026 the authors of hashell

hashell is free software under the terms of the GNU General Public License, version 2 or (at your option) any later
version, as published by the Free Software Foundation.
On Debian systems its text is in /usr/share/common-licenses/GPL-2.
"""
_LIBRARIES = """
This package bundles the following unmodified Python libraries. Their licences are in the directories
/{home}/lib/python{python}/site-packages/NAME-VERSION.dist-info:

"""


def stage(source: Path, release: Release, packages: Sequence[Package], libraries: Libraries, target: Path) -> None:
    """Stage the files of each package under TARGET/NAME. Raise BuildError on failure."""
    shutil.rmtree(target, ignore_errors=True)
    scripts: dict[str, str] = project(source)["scripts"]
    for package in packages:
        root = target / package.name
        root.mkdir(parents=True)
        if package is packages[0]:
            _lay_code(source, release, libraries, root)
        for program, folder in package.programs.items():
            module, _, function = scripts[program].partition(":")
            write(root / folder[1:] / program, _PROGRAM.format(home=HOME, module=module, function=function), 0o755)
        if package.launchers:
            _write_launchers(release, root)
        for origin, place in package.files.items():
            if release.is_debian or not place.startswith("/etc/apt/"):
                _lay(source / origin, root / place[1:], packages)
        for page in _pages(source, package, packages):
            write_packed(
                root / "usr/share/man" / page.parent.name / f"{page.name}.gz", page.read_text(encoding="utf-8")
            )
        documents = root / _DOCUMENTS / package.name
        write(documents / "copyright", _COPYRIGHT + (_bundled(release, root) if package is packages[0] else ""))
        write_packed(documents / "changelog.gz", (source / "CHANGELOG.md").read_text(encoding="utf-8"))
        _settle_modes(root)


def _lay_code(source: Path, release: Release, libraries: Libraries, root: Path) -> None:
    site = root / HOME / f"lib/python{release.python}/site-packages"
    site.mkdir(parents=True)
    install(libraries, release, site)
    shutil.copytree(source / "hashell", site / "hashell", ignore=shutil.ignore_patterns("__pycache__"))
    stamp_revision(source / "hashell", site / "hashell")
    if release.is_debian:
        write(site / "system.pth", f"{_SYSTEM_LIBRARIES}\n")
        system = root / _SYSTEM_LIBRARIES[1:]
        write(system / "hashell.py", _LOADER.format(site=os.path.relpath(site, system)))
    write(root / HOME / "pyvenv.cfg", _ENVIRONMENT.format(python=release.python))
    python = root / HOME / "bin/python3"
    python.parent.mkdir()
    python.symlink_to(f"../../../bin/python{release.python}")


def _write_launchers(release: Release, root: Path) -> None:
    code = Path(f"/{HOME}/lib/python{release.python}/site-packages/hashell")
    pages = root / "usr/share/man/man8"
    pages.mkdir(parents=True)
    for name in tool_wrappers.NAMES:
        (pages / f"{name}.8.gz").symlink_to(f"{_TOOLS_PAGE}.8.gz")
        script = tool_wrappers.build_launcher(name, f"/{HOME}/bin/python3", code, packaged=True)
        write(root / tool_wrappers.SBIN.relative_to("/") / name, script, 0o755)
    daemons = root / ("usr/lib/pacemaker" if release.is_debian else "usr/libexec/pacemaker")
    for name in tool_wrappers.DAEMONS:
        write(daemons / name, tool_wrappers.build_launcher(name, f"/{HOME}/bin/python3", code, packaged=True), 0o755)
    (root / "etc/corosync/uidgid.d").mkdir(parents=True)  # `pcs config` fails without it


def _lay(origin: Path, target: Path, packages: Sequence[Package]) -> None:
    """Copy a directory, or copy a file while rewriting /usr/local/bin program paths to the packaged ones."""
    if origin.is_dir():
        shutil.copytree(origin, target, ignore=shutil.ignore_patterns("__pycache__"))
        return
    text = origin.read_text(encoding="utf-8")
    for program, folder in (pair for package in packages for pair in package.programs.items()):
        text = re.sub(rf"/usr/local/bin/{program}(?![\w-])", f"{folder}/{program}", text)
    write(target, text, 0o755 if text.startswith("#!") else 0o644)


def _pages(source: Path, package: Package, packages: Sequence[Package]) -> list[Path]:
    """Return the man pages of the package's programs. The first package also gets all remaining pages."""
    owners = {program: owner for owner in packages for program in owner.programs}
    owners[_TOOLS_PAGE] = next((owner for owner in packages if owner.launchers), packages[0])
    pages = sorted((source / "hashell/man").glob("man?/*"))
    return [page for page in pages if owners.get(page.stem, packages[0]) is package]


def _bundled(release: Release, root: Path) -> str:
    """Return the copyright file's list of bundled libraries and their licences."""
    lines = []
    for path in sorted((root / HOME).glob("lib/*/site-packages/*.dist-info/METADATA")):
        said = HeaderParser().parsestr(path.read_text(encoding="utf-8", errors="replace"))
        kinds = [one.rpartition(" :: ")[2] for one in said.get_all("Classifier", []) if one.startswith("License")]
        licence = said["License-Expression"] or ", ".join(kinds) or (said["License"] or "see there").split("\n")[0]
        lines.append(f"{said['Name']} {said['Version']}: {licence}\n")
    return _LIBRARIES.format(home=HOME, python=release.python) + "".join(lines) if lines else ""


def write(path: Path, text: str, mode: int = 0o644) -> None:
    """Write a text file with the given mode, creating its parent directories."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_text(text, encoding="utf-8")
    path.chmod(mode)


def write_packed(path: Path, text: str) -> None:
    """Write a reproducibly gzipped text file, creating its parent directories."""
    path.parent.mkdir(parents=True, exist_ok=True)
    path.write_bytes(gzip.compress(text.encode(), mtime=0))
    path.chmod(0o644)


def _settle_modes(root: Path) -> None:
    """Set all permissions under `root` to 755 or 644, regardless of the umask."""
    for path in (root, *root.rglob("*")):
        if not path.is_symlink():
            path.chmod(0o755 if path.is_dir() or path.stat().st_mode & 0o100 else 0o644)


def machine_code(root: Path) -> bool:
    """Return whether the staged package contains architecture-specific files."""
    return any(root.rglob("*.so"))
