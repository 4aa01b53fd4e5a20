"""`python -m tools.lowest`: print pip constraints that hold each of hashell's libraries at its lowest allowed version.

The bounds are pinned as written, so one that cannot be installed fails the installation. The development tools keep
their locked versions. pip chooses the indirect dependencies, because the locked ones may be too new.
"""

from __future__ import annotations

import re
import tomllib
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

#: The extras that users install.
_PRODUCT_EXTRAS = ("exporter", "serve")


def _parse_name(requirement: str) -> str:
    return re.split(r"[^\w.-]", requirement, maxsplit=1)[0].lower().replace("_", "-")


def list_constraints(project: Mapping[str, Any], locked: Iterable[str]) -> list[str]:
    """Return the constraints for the `project` table of pyproject.toml and the lines of constraints.txt."""
    extras = project["optional-dependencies"]
    libraries = set(project["dependencies"]).union(*(extras[name] for name in _PRODUCT_EXTRAS))
    pins = []
    for requirement in sorted(libraries):
        versions, separator, marker = requirement.partition(";")
        if ">=" not in versions:
            raise ValueError(f"{requirement} has no lower bound; add one in pyproject.toml")
        pins.append(versions.replace(">=", "==") + separator + marker)
    tools = set(map(_parse_name, extras["dev"])) - set(map(_parse_name, libraries))
    return pins + [line for line in locked if _parse_name(line) in tools]


if __name__ == "__main__":
    table = tomllib.loads(Path("pyproject.toml").read_text(encoding="utf-8"))["project"]
    print(*list_constraints(table, Path("constraints.txt").read_text(encoding="utf-8").splitlines()), sep="\n")
