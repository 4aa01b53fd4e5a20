"""The reference of files and environment variables, generated from the lists in the man pages."""

from __future__ import annotations

from tools.pages.man import daemons, programs
from tools.pages.man.roff import columns
from tools.pages.markdown import GENERATED, table

_PROGRAMS = (
    ("hashell", programs.ENVIRONMENT, programs.FILES),
    ("hashelld", daemons.NODE_ENVIRONMENT, daemons.NODE_FILES),
    ("hashell-remoted", daemons.REMOTE_ENVIRONMENT, daemons.REMOTE_FILES),
)


def page() -> str:
    """Return the page with one section per program."""
    parts = [f"# Files and environment\n\n{GENERATED}\n"]
    for program, variables, files in _PROGRAMS:
        parts.append(f"## {program}\n")
        for heading, text in (("Variable", variables), ("File", files)):
            parts += [_convert(heading, paragraph) for paragraph in text.rstrip().split("\n\n")]
    return "\n".join(parts)


def _convert(heading: str, paragraph: str) -> str:
    """Turn an indented two-column list into a table, and leave prose unchanged."""
    if not paragraph.startswith("    "):
        return paragraph + "\n"
    rows = columns(line.removeprefix("    ") for line in paragraph.splitlines())
    return table((heading, "Purpose"), ((f"`{name}`", purpose) for name, purpose in rows))
