"""The commands on the pages: each is run by a test, or at least exists.

Statements of the configuration language are read by its parser.
"""

from __future__ import annotations

import re
import shlex

import pytest

from hashell.grammar.parse.parser import CrmParser
from hashell.shell.command_definitions.root import root_level
from hashell.shell.command_table import Command, Level
from hashell.shell.programs import PROGRAMS
from tests.docs.walkthroughs import Walkthrough
from tests.readme.reader import PAGES as TYPED
from tools.site.contents import REPO, manual_pages

PAGES = [page for page in manual_pages() if page not in ("CHANGELOG.md", "docs/reference/commands.md")]
#: Words after which no level or command of ours follows.
_END = re.compile(r"[<>|;&…]|^-")
_PROMPT = re.compile(r"^(?:all|both|node\d|witness|web\d)# ")


def commands(text: str) -> list[str]:
    """Return every `hashell …` command in blocks, sentences and tables, without the program's name."""
    blocks = re.findall(r"^```\w*\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    typed = [_PROMPT.sub("", line) for block in blocks for line in block.splitlines()]
    prose = re.sub(r"^```.*?^```$", "", text, flags=re.MULTILINE | re.DOTALL)
    inline = [" ".join(found.split()) for found in re.findall(r"`([^`]+)`", prose)]
    return [line.removeprefix("hashell ") for line in [*typed, *inline] if re.match(r"hashell [a-z-]", line)]


def unknown(line: str) -> str:
    """Return the first word of a command that does not exist, or '' if all do."""
    level: Level = root_level()
    try:
        words = shlex.split(line, comments=True)
    except ValueError:
        words = line.split()
    options = iter(words)
    for word in options:
        if word in ("-c", "-N", "-f", "-H", "-D", "-o", "--report", "--at"):
            next(options, None)
        elif word.startswith("-"):
            continue
        elif _END.search(word) or word.isupper() or word == "help":
            return ""
        elif below := level.level(word):
            level = below
        else:
            found = level.command(word)
            return "" if isinstance(found, Command) or word in PROGRAMS else word
    return ""


@pytest.mark.parametrize("page", PAGES)
def test_every_command_exists(page: str) -> None:
    text = (REPO / page).read_text(encoding="utf-8")
    assert not {line: word for line in commands(text) if (word := unknown(line))}


def test_a_command_that_does_not_exist_is_found() -> None:
    text = "```\nnode1# hashell resource fly web\n```\nSay `hashell -w resource start web`, `hashell\nnothing`.\n"
    assert [unknown(line) for line in commands(text)] == ["fly", "", "nothing"]


def test_every_command_block_is_run_by_a_test() -> None:
    in_lab = {(page, step.line) for walkthrough in Walkthrough for page, step in walkthrough.read_steps()}
    needing_hosts = set()
    for page in PAGES:
        text = (REPO / page).read_text(encoding="utf-8")
        for block in re.finditer(r"^```(\w*)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
            is_typed = page in TYPED and (not block[1] or block[2].startswith("hashell("))
            if block[1] in ("console", "") and not is_typed:
                needing_hosts.add((page, text.count("\n", 0, block.start(2)) + 1))
    assert needing_hosts and not needing_hosts - in_lab


@pytest.mark.parametrize("page", PAGES)
def test_every_crm_block_parses(page: str) -> None:
    text = (REPO / page).read_text(encoding="utf-8")
    for block in re.findall(r"^```crm\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        assert CrmParser().parse_text(block, page).check()
