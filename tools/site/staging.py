"""Preparation of the Markdown sources for Sphinx: renaming pages and rewriting their links.

Linked files that are not pages, such as examples and scripts, are copied as downloads.
"""

from __future__ import annotations

import os
import re
import shutil
from pathlib import Path, PurePosixPath

from tools.site.contents import CONTENTS, PROTOCOLS, REPO, resolved, sections

HOME = PurePosixPath("README.md")
_PICTURES = (".svg", ".png")
_LINK = re.compile(r"(?P<before>!?\[(?P<text>(?:[^][]|\[[^]]*\])*)\])\((?P<target>[^)\s#]+)(?P<anchor>#[^)\s]*)?\)")
_BLOCK = re.compile(r"(^```.*?^```$)", re.MULTILINE | re.DOTALL)
#: Mermaid diagrams are removed. The table below each one has the same information.
_DRAWING = re.compile(r"^```mermaid\n.*?^```\n", re.MULTILINE | re.DOTALL)
#: Web fonts in exported screenshots are removed, so that browsers use local fonts.
_FONT = re.compile(r"@font-face\s*\{[^}]*\}")
_TRY = """<div class="try">
<p>Try it without installing:</p>
<pre><code>uvx --from <span data-wheel="{wheel}">{wheel}</span> hashell demo</code></pre>
<p>It needs Linux and <a href="https://docs.astral.sh/uv/">uv</a>. Or <a href="{wheel}">download it</a>.</p>
</div>
"""


def name_of(page: PurePosixPath) -> str:
    """Return a page's path on the site, without an extension."""
    if page == CONTENTS:
        return "contents"
    within = page.relative_to("docs") if page.is_relative_to("docs") else page
    return str(within.with_suffix("")).lower().replace("readme", "index")


def stage(folder: Path, wheel: str) -> None:
    """Write all pages to `folder`. `wheel` is the download offered on the home page, or "" for none."""
    listed = [file for section in sections() for _, file in section.pages]
    pages = [HOME, CONTENTS, *listed]
    names = {page: name_of(page) for page in pages}
    # The specifications cite each other by file name, so their links keep it.
    titles = {page.name: title for section in sections() for title, page in section.pages if page.parent != PROTOCOLS}
    for page in pages:
        text = _DRAWING.sub("", (REPO / page).read_text(encoding="utf-8"))
        pieces = _BLOCK.split(text)
        pieces[::2] = [_linked(_titled(piece, titles), page, names, folder) for piece in pieces[::2]]
        text = "".join(pieces)
        if page == HOME:
            text = _home(text, wheel) + _navigation(names)
        elif page.parent == PROTOCOLS:
            text = f"---\nnosearch: true\n---\n{text}"
        target = folder / f"{names[page]}.md"
        target.parent.mkdir(parents=True, exist_ok=True)
        target.write_text(text, encoding="utf-8")


def _titled(text: str, titles: dict[str, str]) -> str:
    """Replace link texts that are file names with the page's title."""
    return re.sub(
        r"(?<=\[)[\w./-]+\.md(?=\]\()", lambda found: titles.get(PurePosixPath(found[0]).name, found[0]), text
    )


def _linked(text: str, page: PurePosixPath, names: dict[PurePosixPath, str], folder: Path) -> str:
    here = PurePosixPath(names[page]).parent

    def target(found: re.Match[str]) -> str:
        if ":" in found["target"]:
            return found[0]
        file = resolved(page, found["target"])
        if file in names:
            place = f"{names[file]}.md"
        elif (REPO / file).is_file():
            place = _copied(file, folder)
        else:
            return found["text"]  # directories have no page, so drop the link
        return f"{found['before']}({os.path.relpath(place, here)}{found['anchor'] or ''})"

    return _LINK.sub(target, text)


def _copied(file: PurePosixPath, folder: Path) -> str:
    place = f"{'pictures' if file.suffix in _PICTURES else 'files'}/{file.name}"
    target = folder / place
    target.parent.mkdir(exist_ok=True)
    if file.suffix == ".svg":
        target.write_text(_FONT.sub("", (REPO / file).read_text(encoding="utf-8")), encoding="utf-8")
    else:
        shutil.copyfile(REPO / file, target)
    return place


def _home(text: str, wheel: str) -> str:
    """Return the README with the `uvx` quick-start command inserted above its picture."""
    head, mark, rest = text.partition("\n![")
    return f"{head}\n{_TRY.format(wheel=wheel) if wheel else ''}{mark}{rest}"


def _navigation(names: dict[PurePosixPath, str]) -> str:
    trees = [_tree(section.title, [(title, names[page]) for title, page in section.pages]) for section in sections()]
    return "".join([*trees, _tree("", [("All pages", "contents")])])


def _tree(caption: str, pages: list[tuple[str, str]]) -> str:
    lines = [f"{title} </{name}>" for title, name in pages]
    return "\n".join(["", "```{toctree}", ":hidden:", f":caption: {caption}" if caption else "", "", *lines, "```", ""])
