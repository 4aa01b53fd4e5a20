"""Paths, names and command lines of the agents bundled with hashell."""

from __future__ import annotations

import os
from functools import cache
from pathlib import Path

AGENTS = Path(__file__).parent / "agents"
PROVIDER = "hashell"
# Bundled agents that serve as a fallback for a provider's agent that is not installed.
FALLBACK_AGENTS = {"heartbeat": ("Dummy", "IPaddr2", "Stateful"), "pacemaker": ("Dummy", "Stateful")}
# Embedded nodes cannot use the system's agent: it needs root, and every node would see the address.
FIRST_WHEN_EMBEDDED = frozenset({"ocf:heartbeat:IPaddr2"})
# Helpers for third-party agents: ocf-shellfuncs, and replacements for Pacemaker's tools.
SHELL_FUNCTIONS = AGENTS / "lib"  #: ocf-shellfuncs
TOOLS = Path(__file__).parents[1] / "agenttools" / "bin"


def ocf_types(provider: str = PROVIDER) -> list[str]:
    """Return the sorted names of the OCF agents that hashell ships for a provider, including fallback agents."""
    return sorted(_ocf_files(provider))


def ocf_path(provider: str, name: str) -> Path | None:
    """Return the path of a bundled OCF agent, or None."""
    return _ocf_files(provider).get(name)


def _ocf_files(provider: str) -> dict[str, Path]:
    ours = _files(AGENTS / "ocf")
    if provider == PROVIDER:
        return ours
    if provider not in FALLBACK_AGENTS:
        return {}
    # A provider may also have a directory of agents that are not available as ocf:hashell.
    return {name: ours[name] for name in FALLBACK_AGENTS[provider]} | _files(AGENTS / provider)


@cache  # the package's files do not change, and every resource operation looks up its agent
def _files(folder: Path) -> dict[str, Path]:
    return {p.name: p for p in folder.iterdir() if p.is_file() and p.name[0] not in "._"} if folder.is_dir() else {}


def fence_types() -> list[str]:
    return sorted(p.name for p in (AGENTS / "stonith").iterdir() if p.name.startswith("fence_"))


def fence_path(name: str) -> Path | None:
    return AGENTS / "stonith" / name if name in fence_types() else None


def command(path: Path, python: str) -> list[str]:
    """Return the command line that runs an agent file.

    For an agent bundled with hashell, the command line names the interpreter explicitly, so the file need not be
    executable. This also avoids running `/usr/bin/env` and loading Python's site packages.
    """
    if not path.is_relative_to(AGENTS):
        return [str(path)]
    with path.open("rb") as file:
        first = file.readline(200)
    if b"python" in first:
        return [python, "-S", "-E", str(path)]
    return ["/bin/sh", str(path)]


def implied_parameters(path: Path) -> dict[str, str]:
    """Return the parameter defaults in which a bundled agent differs from the system agent of the same name."""
    return {"nodad": "true"} if path == AGENTS / "ocf/IPaddr2" else {}


def is_runnable(path: Path) -> bool:
    return path.is_file() and (os.access(path, os.X_OK) or path.is_relative_to(AGENTS))
