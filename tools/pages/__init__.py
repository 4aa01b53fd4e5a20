"""Generated documentation, man pages and completions. `make pages` writes them; tests check that they are current."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from functools import partial
from pathlib import Path

from hashell.server.openapi import build_document
from hashell.shell.command_definitions.root import root_level
from hashell.shell.commands.tool_launchers import completion_script
from tools.pages import (
    access,
    clusteroptions,
    environment,
    errorcodes,
    events,
    fromcrmsh,
    headline,
    manual,
    metrics,
    needrestart,
    outagechart,
    promises,
    ring,
    shownfiles,
)
from tools.pages.man import man_pages

REPO = Path(__file__).resolve().parents[2]

#: File -> function that generates its text.
PAGES: Mapping[str, Callable[[], str]] = {
    "README.md": lambda: headline.page(shownfiles.page((REPO / "README.md").read_text(encoding="utf-8"))),
    "docs/reference/commands.md": lambda: manual.page(root_level()),
    "docs/migrate/crmsh.md": lambda: fromcrmsh.page(root_level()),
    "docs/reference/permissions.md": access.page,
    "docs/reference/cluster-options.md": clusteroptions.page,
    "docs/reference/environment.md": environment.page,
    "docs/reference/error-codes.md": errorcodes.page,
    "docs/reference/events.md": events.page,
    "docs/reference/metrics.md": metrics.page,
    "docs/client-outage.svg": outagechart.page,
    "docs/reference/openapi.json": lambda: json.dumps(build_document(), indent=1) + "\n",
    "docs/internals/membership.md": lambda: ring.page(
        (REPO / "docs/internals/membership.md").read_text(encoding="utf-8")
    ),
    **shownfiles.pages(),
    "docs/reference/compatibility.md": lambda: promises.page(
        (REPO / "docs/reference/compatibility.md").read_text(encoding="utf-8")
    ),
    needrestart.PATH: lambda: needrestart.page((REPO / needrestart.PATH).read_text(encoding="utf-8")),
    "completions/hashell.bash": lambda: completion_script("bash"),
    "completions/_hashell": lambda: completion_script("zsh"),
    "completions/hashell.fish": lambda: completion_script("fish"),
    **{f"man/{name}": partial(str, text) for name, text in man_pages(root_level()).items()},
}


def write() -> list[str]:
    """Regenerate the files that are out of date and return their names."""
    written = []
    for name, make in PAGES.items():
        path, text = REPO / name, make()
        if not path.is_file() or path.read_text(encoding="utf-8") != text:
            path.parent.mkdir(exist_ok=True)
            path.write_text(text, encoding="utf-8")
            written.append(name)
    return written
