"""Building of Debian packages from staged files, using only dpkg-deb."""

from __future__ import annotations

import hashlib
import os
import platform
import textwrap
import time
from collections.abc import Mapping, Sequence
from email.utils import formatdate
from pathlib import Path

from tools.packages.contents import Package, Release
from tools.packages.hooks import DEBIAN, scripts
from tools.packages.libraries import Libraries, run
from tools.packages.staging import machine_code, write, write_packed

_MACHINES = {"x86_64": "amd64", "aarch64": "arm64"}
MAINTAINER = os.environ.get("HASHELL_MAINTAINER", "hashell <packages@hashell.invalid>")
#: Lintian false positives.
_OVERRIDES = """# The programs run in a private virtual environment based on the system Python.
wrong-path-for-interpreter
# Called only when systemd is running; the scripts are shared with the RPMs.
maintainer-script-calls-systemctl
"""
_BINARY_OVERRIDES = """# Bundled libraries are unmodified upstream wheels.
unstripped-binary-or-object
# Bundled because the distribution's versions are too old.
embedded-library
"""
_CHANGE = """{name} ({version}) {suite}; urgency=medium

  * See changelog.gz for the changes.

 -- {maintainer}  {date}
"""


def full_version(version: str, release: Release) -> str:
    """Return the Debian version string, which sorts higher for newer Debian releases so that apt upgrades it."""
    return f"{version}-1~deb{release.name.removeprefix('debian')}"


def build(
    source: Path, release: Release, package: Package, version: str, root: Path, target: Path, libraries: Libraries
) -> Path:
    """Build a .deb from the files under `root` and return its path. Raise BuildError on failure."""
    full = full_version(version, release)
    machine = _MACHINES[platform.machine()] if machine_code(root) else "all"
    needed = package.related("deb", full)
    if machine != "all":
        needed.append(f"libc6 (>= {release.glibc})")
    if package.name == "hashell":
        major, minor = release.python.split(".")
        needed += [f"python3 (>= {release.python})", f"python3 (<< {major}.{int(minor) + 1})", *libraries.needed]
    _document(release, package, full, machine, root)
    _write_control(source, package, _fields(package, full, machine, needed, root), root)
    made = target / f"{package.name}_{full}_{machine}.deb"
    run(["dpkg-deb", "--root-owner-group", "-Zxz", "-z2", "--build", str(root), str(made)])
    return made


def _fields(package: Package, full: str, machine: str, needed: Sequence[str], root: Path) -> dict[str, str]:
    """Return the package's control fields. Empty ones are omitted when the file is written."""
    return {
        "Package": package.name,
        "Version": full,
        "Architecture": machine,
        "Maintainer": MAINTAINER,
        "Installed-Size": str(sum(path.lstat().st_size for path in root.rglob("*")) // 1024),
        "Depends": ", ".join(needed),
        "Recommends": ", ".join(package.related("deb-recommends", full)),
        "Suggests": ", ".join(package.related("deb-suggests", full)),
        "Conflicts": ", ".join(package.related("conflicts", full)),
        "Provides": ", ".join(package.related("deb-provides", full)),
        "Section": "doc" if package.name.endswith("-doc") else "admin",
        "Priority": "optional",
        "Description": f"{package.summary}\n{textwrap.indent(package.description, ' ')}",
    }


def _document(release: Release, package: Package, full: str, machine: str, root: Path) -> None:
    """Add the Debian changelog and lintian overrides to the package."""
    change = _CHANGE.format(
        name=package.name, version=full, suite=release.suite, maintainer=MAINTAINER, date=formatdate(_date())
    )
    documents = root / "usr/share/doc" / package.name
    write_packed(documents / "changelog.Debian.gz", change)
    if package.programs:
        overrides = _OVERRIDES + (_BINARY_OVERRIDES if machine != "all" else "")
        write(root / "usr/share/lintian/overrides" / package.name, overrides)


def _write_control(source: Path, package: Package, fields: Mapping[str, str], root: Path) -> None:
    files = sorted(path for path in root.rglob("*") if path.is_file() and not path.is_symlink())
    control = root / "DEBIAN"
    control.mkdir()
    (control / "control").write_text("".join(f"{name}: {value}\n" for name, value in fields.items() if value))
    sums = (f"{hashlib.md5(path.read_bytes()).hexdigest()}  {path.relative_to(root)}\n" for path in files)
    (control / "md5sums").write_text("".join(sums))
    settings = [f"/{path.relative_to(root)}\n" for path in files if path.is_relative_to(root / "etc")]
    if settings:
        (control / "conffiles").write_text("".join(settings))
    for name, text in scripts(source, package.name, debian=True).items():
        (control / name).write_text(text)
    for path in (control, *control.iterdir()):
        path.chmod(0o755 if path.is_dir() or path.name in DEBIAN else 0o644)


def _date() -> float:
    return float(os.environ.get("SOURCE_DATE_EPOCH") or time.time())
