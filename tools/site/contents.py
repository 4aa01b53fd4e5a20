"""The table of contents: the lists of links in docs/README.md, each under its heading."""

from __future__ import annotations

import re
from dataclasses import dataclass
from pathlib import Path, PurePosixPath

REPO = Path(__file__).resolve().parents[2]
CONTENTS = PurePosixPath("docs/README.md")
PROTOCOLS = PurePosixPath("docs/protocols")
_ENTRY = re.compile(r"^- \[(?P<title>[^]]+)\]\((?P<target>[^)#]+)\)", re.MULTILINE)


@dataclass(frozen=True)
class Section:
    """A heading in the table of contents, with each page's title and repository-relative path."""

    title: str
    pages: tuple[tuple[str, PurePosixPath], ...]


def resolved(page: PurePosixPath, target: str) -> PurePosixPath:
    """Resolve a link on `page` to a repository-relative path."""
    parts: list[str] = []
    for part in (page.parent / target).parts:
        if part == ".." and parts:
            parts.pop()
        elif part != ".":
            parts.append(part)
    return PurePosixPath(*parts)


def sections() -> list[Section]:
    """Return the sections of docs/README.md that list pages, in order."""
    found = []
    for part in re.split(r"^## ", (REPO / CONTENTS).read_text(encoding="utf-8"), flags=re.MULTILINE)[1:]:
        title, _, text = part.partition("\n")
        pages = tuple((entry["title"], resolved(CONTENTS, entry["target"])) for entry in _ENTRY.finditer(text))
        if pages:
            found.append(Section(title, pages))
    return found


def specifications() -> list[PurePosixPath]:
    """Return the protocol specifications, without their index."""
    return sorted(PROTOCOLS / path.name for path in (REPO / PROTOCOLS).glob("*.md") if path.name != "README.md")


def manual_pages() -> list[str]:
    """Return the paths of the top-level pages and of all pages under docs/, except the protocol documents."""
    paths = {str(path.relative_to(REPO)) for pattern in ("*.md", "docs/**/*.md") for path in REPO.glob(pattern)}
    return sorted(path for path in paths if PurePosixPath(path).parent != PROTOCOLS)
