"""What `packaging/` says: the packages, and the systems for which they are built."""

from __future__ import annotations

import re
import tomllib
from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any


@dataclass(frozen=True)
class Package:
    """One package; the fields are those of packages.toml."""

    name: str
    summary: str
    description: str
    programs: Mapping[str, str]  #: and the folder of each
    files: Mapping[str, str]  #: from the source tree to the system
    relations: Mapping[str, Sequence[str]]  #: to other packages, by the words of packages.toml
    launchers: bool = False  #: whether it holds the launchers of `hashell.ra.systemtools`

    def related(self, kind: str, version: str) -> list[str]:
        """Other packages that it has this relation to."""
        return [one.replace("VERSION", version) for one in self.relations.get(kind, ())]


@dataclass(frozen=True, eq=False)
class Release:
    """One system; the fields are those of releases.toml."""

    name: str
    title: str
    suite: str
    python: str
    glibc: str
    provided: Mapping[str, tuple[str, str]]  #: version and package of each Python library that it has new enough
    needed_by_provided: Sequence[str]  #: the libraries that only those need

    @property
    def is_debian(self) -> bool:
        return bool(self.suite)


def packages(source: Path) -> list[Package]:
    """Those of a source tree."""
    return [_package(name, facts) for name, facts in _read(source / "packaging/packages.toml").items()]


def _package(name: str, facts: Mapping[str, Any]) -> Package:
    relations = {key: value for key, value in facts.items() if isinstance(value, list)}
    description, launchers = facts["description"].strip(), facts.get("launchers", False)
    return Package(name, facts["summary"], description, facts["programs"], facts["files"], relations, launchers)


def releases(source: Path) -> dict[str, Release]:
    """Those for which a source tree is built, by their short names."""
    return {name: _release(name, facts) for name, facts in _read(source / "packaging/releases.toml").items()}


def _release(name: str, facts: Mapping[str, Any]) -> Release:
    provided = {library: (words.split()[0], words.split()[1]) for library, words in facts["provided"].items()}
    return Release(
        name, facts["title"], facts["suite"], facts["python"], facts["glibc"], provided, facts["needed-by-provided"]
    )


def version(source: Path) -> str:
    """The version of a source tree."""
    found = re.search(r'^VERSION = "(.+)"', (source / "hashell/model/release.py").read_text(), re.MULTILINE)
    assert found is not None
    return found[1]


def project(source: Path) -> dict[str, Any]:
    """The part of pyproject.toml that says what the program needs, and which programs it has."""
    found: dict[str, Any] = _read(source / "pyproject.toml")["project"]
    return found


def _read(path: Path) -> dict[str, Any]:
    return tomllib.loads(path.read_text(encoding="utf-8"))
