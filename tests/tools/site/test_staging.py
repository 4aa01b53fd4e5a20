"""The pages staged for Sphinx: completeness, names and links."""

from __future__ import annotations

import re
from pathlib import Path, PurePosixPath

import pytest

from tools.site.contents import manual_pages, resolved, sections, specifications
from tools.site.staging import name_of, stage

_UNLISTED = {"README.md", "docs/README.md"}


@pytest.fixture(scope="module")
def pages(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("pages")
    stage(folder, "hashell-9-py3-none-any.whl")
    return folder


def test_every_page_is_in_the_contents() -> None:
    listed = {str(page) for section in sections() for _, page in section.pages}
    assert set(manual_pages()) - listed == _UNLISTED
    assert {str(page) for page in specifications()} <= listed


def test_source_paths_map_to_page_names() -> None:
    assert name_of(PurePosixPath("README.md")) == "index"
    assert name_of(PurePosixPath("docs/README.md")) == "contents"
    assert name_of(PurePosixPath("docs/recipes/README.md")) == "recipes/index"
    assert name_of(PurePosixPath("docs/migrate/pcs.md")) == "migrate/pcs"
    assert resolved(PurePosixPath("docs/recipes/web.md"), "../operate/fast-failover.md") == PurePosixPath(
        "docs/operate/fast-failover.md"
    )


def test_links_lead_to_files_that_are_there(pages: Path) -> None:
    wrong = []
    for page in pages.rglob("*.md"):
        prose = re.sub(r"^```.*?^```$", "", page.read_text(), flags=re.MULTILINE | re.DOTALL)
        for target in re.findall(r"\]\(([^)#:\s]+)[^)]*\)", prose):
            if not (page.parent / target).exists():
                wrong.append(f"{page.relative_to(pages)}: {target}")
    assert not wrong


def test_index_page_has_the_quick_start_command_and_links_to_every_page(pages: Path) -> None:
    text = (pages / "index.md").read_text()
    assert text.index("uvx --from") < text.index("![")
    for section in sections():
        assert f":caption: {section.title}" in text
        assert all(f"{title} </{name_of(page)}>" in text for title, page in section.pages)


def test_pictures_fetch_no_fonts(pages: Path) -> None:
    pictures = list((pages / "pictures").glob("*.svg"))
    assert pictures and not [picture for picture in pictures if "@font-face" in picture.read_text()]


def test_protocol_pages_are_excluded_from_search(pages: Path) -> None:
    assert (pages / "protocols" / "ipc.md").read_text().startswith("---\nnosearch: true\n---\n")
    assert "nosearch" not in (pages / "reference" / "commands.md").read_text()
