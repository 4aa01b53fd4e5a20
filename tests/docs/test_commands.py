"""The commands on the pages: each is typed by the test that docs/README.md names, or at least exists.

Statements of the configuration language are read by its parser.
"""

from __future__ import annotations

import re
import shlex

import pytest

from hashell.grammar.parser import CrmParser
from hashell.shell.commandtable.root import root_level
from hashell.shell.commandtypes import Command, Level
from tests.lab.harness import guide
from tests.readme.reader import PAGES as TYPED
from tools.site.contents import CONTENTS, REPO, resolved

PAGES = sorted(
    str(path.relative_to(REPO))
    for folder in (REPO, REPO / "docs", REPO / "docs" / "recipes")
    for path in folder.glob("*.md")
    if path.name not in ("CHANGELOG.md", "MANUAL.md")
)
#: Words after which no level or command of ours follows.
_END = re.compile(r"[<>|;&…]|^-")
_PROMPT = re.compile(r"^(?:both|node\d|witness|web\d)# ")
_RUN = re.compile(r"^\| (?P<pages>[^|]+) \| (?P<how>[^|]+) \|$", re.MULTILINE)


def commands(text: str) -> list[str]:
    """Every `hashell …` in blocks, sentences and tables, without the program's name."""
    blocks = re.findall(r"^```\w*\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    typed = [_PROMPT.sub("", line) for block in blocks for line in block.splitlines()]
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    inline = [" ".join(found.split()) for found in re.findall(r"`([^`]+)`", prose)]
    return [line.removeprefix("hashell ") for line in [*typed, *inline] if re.match(r"hashell [a-z-]", line)]


def unknown(line: str) -> str:
    """The first word of a command that leads nowhere, '' if there is none."""
    level: Level = root_level()
    try:
        words = shlex.split(line, comments=True)
    except ValueError:
        words = line.split()
    options = iter(words)
    for word in options:
        if word in ("-c", "-N", "-f", "-H", "-D", "-o"):
            next(options, None)
        elif word.startswith("-"):
            continue
        elif _END.search(word) or word.isupper() or word == "help":
            return ""
        elif below := level.level(word):
            level = below
        else:
            found = level.command(word)
            return "" if isinstance(found, Command) or word in ("exporter",) else word
    return ""


@pytest.mark.parametrize("page", PAGES)
def test_every_command_exists(page: str) -> None:
    text = (REPO / page).read_text(encoding="utf-8")
    assert not {line: word for line in commands(text) if (word := unknown(line))}


def test_a_command_that_does_not_exist_is_found() -> None:
    text = "```\nnode1# hashell resource fly web\n```\nSay `hashell -w resource start web`, `hashell\nnothing`.\n"
    assert [unknown(line) for line in commands(text)] == ["fly", "", "nothing"]


def test_the_contents_say_which_test_types_a_page() -> None:
    """Whoever adds a block to be typed to another page has to say there how it is run."""
    contents = (REPO / CONTENTS).read_text(encoding="utf-8")
    told = {
        str(resolved(CONTENTS, link)): row["how"]
        for row in _RUN.finditer(contents)
        for link in re.findall(r"\]\(([^)]+)\)", row["pages"])
    }
    by_the_reader = "tests/readme/test_readme.py"
    told |= {page: by_the_reader for page in TYPED if page.startswith("docs/recipes/")}
    blocks = re.compile(r"^```\n(?!```)", re.MULTILINE)
    with_blocks = [page for page in PAGES if re.search(blocks, _only_openings((REPO / page).read_text()))]
    silent = [page for page in with_blocks if page not in told]
    assert not silent, f"nothing says how these are run: {silent}"
    assert {page for page, how in told.items() if by_the_reader in how} == set(TYPED)
    for how in told.values():
        assert all((REPO / test).is_file() for test in re.findall(r"`(tests/[^`]+)`", how))
    for page in (guide.GUIDE, guide.REMOTE, guide.MIGRATE):
        assert "tests/lab/" in told[str(page.relative_to(REPO))]


def _only_openings(text: str) -> str:
    """The text without the ends of its blocks."""
    return re.sub(r"(^```\w*\n)(.*?)^```$", r"\1x", text, flags=re.MULTILINE | re.DOTALL)


@pytest.mark.parametrize("page", PAGES)
def test_every_statement_can_be_read(page: str) -> None:
    text = (REPO / page).read_text(encoding="utf-8")
    for block in re.findall(r"^```crm\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        assert CrmParser().parse_text(block, page).check()
