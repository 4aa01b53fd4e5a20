"""Type every command of a page into one shell on one terminal, and compare the output.

A fenced block without a language is typed. A `text` block is the expected output of the block before it, matched as in
shown.py. Other blocks are not run. Every command must exit with 0. If a command opens the hashell shell, the page's
`console` block is typed there and must leave it. That block has the prompts, the input and the output.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from dataclasses import dataclass
from pathlib import Path

from tests.support.shown import missing_line
from tests.support.terminal import Terminal

REPO = Path(__file__).resolve().parents[2]
#: What is typed, in this order, by one reader: the pages that need neither root nor further machines.
PAGES = (
    "README.md",
    "docs/start/tutorial.md",
    *sorted(str(path.relative_to(REPO)) for path in (REPO / "docs" / "recipes").glob("*.md")),
    "docs/migrate/keepalived.md",
)
_SECONDS = 300.0
#: The number of the command to come, and how the last one ended.
_PROMPT = re.compile(r"\[(\d+):(\d+)\]> ")
_OPENED = "hashell("
_QUESTION = "(y/n)?"
_SESSION_INPUT = re.compile(r"(?:hashell\(\w+\)\w*#|.*\(y/n\)\?) (.*)")


@dataclass(frozen=True)
class Block:
    """The lines to type, which begin at `line` of the document, and their expected output."""

    line: int
    typed: tuple[str, ...]
    shown: tuple[str, ...] = ()


def blocks(text: str) -> list[Block]:
    """Return the blocks to type, in order. Raise ValueError for output that follows no command."""
    found: list[Block] = []
    for match in re.finditer(r"^```(\w*)\n(.*?)^```$", text, re.MULTILINE | re.DOTALL):
        language, lines = match[1], tuple(match[2].splitlines())
        if not language:
            found.append(Block(text.count("\n", 0, match.start()) + 2, lines))
        elif language == "text":
            if not found or found[-1].shown:
                raise ValueError(f"no command prints {lines[0]!r}")
            found.append(Block(found[-1].line, found.pop().typed, lines))
    return found


def read_session(text: str) -> Block:
    """Return the input and the expected output of a page's `console` block."""
    match = re.search(r"^```console\n(.*?)^```$", text, re.MULTILINE | re.DOTALL)
    assert match, "a command opens the hashell shell, but the page has no session to type there"
    lines = match[1].splitlines()
    typed = tuple(found[1] for line in lines if (found := _SESSION_INPUT.fullmatch(line)))
    shown = tuple(line for line in lines if not _SESSION_INPUT.fullmatch(line))
    return Block(text.count("\n", 0, match.start()) + 2, typed, shown)


class Reader:
    """One terminal with one bash. `instead` gives the replacement for a line, or '' to skip it."""

    def __init__(self, folder: Path, environ: Mapping[str, str], instead: Callable[[str], str]) -> None:
        self._instead = instead
        self._terminal = Terminal(("bash", "--norc", "--noprofile"), {**environ, "PS1": r"[\#:$?]> "}, folder)
        self._page = ""
        self._wait()

    def read(self, page: str) -> Iterator[str]:
        """Type a whole page and yield each block's output. Raise AssertionError at the first mismatch."""
        self._page = page
        for block in blocks((REPO / page).read_text(encoding="utf-8")):
            before = len(self._terminal.screen())
            lines = [self._instead(line) for line in block.typed]
            self._type([line for line in lines if line], block.line)
            printed = self._terminal.screen()[before:]
            missing = missing_line(block.shown, printed) if lines == list(block.typed) else ""
            assert not missing, f"{page}, line {block.line}: {missing!r} did not come:\n{printed}"
            yield printed

    def _type(self, lines: list[str], number: int) -> None:
        here = ""
        for line in lines:
            self._terminal.line(line)
            here = (re.findall(r"<<'(\w+)'", line) or [here])[0]
            if here and line != here:
                continue
            here = ""
            code = self._wait()
            assert not code, f"{self._page}, line {number}: {line!r} ended with {code}:\n{self._terminal.screen()}"

    def _wait(self) -> int:
        """Wait for bash's prompt, and return the last command's exit code."""
        found = self._terminal.expect_match(re.compile(f"{_PROMPT.pattern}|{re.escape(_OPENED)}"), _SECONDS)
        return self._run_session() if found[0] == _OPENED else int(found[2])

    def _run_session(self) -> int:
        """Type the page's session into the hashell shell, check its output, and return the shell's exit code."""
        session = read_session((REPO / self._page).read_text(encoding="utf-8"))
        before = len(self._terminal.screen())
        for line in session.typed:
            if line in ("y", "n"):
                self._terminal.expect(_QUESTION, _SECONDS)
            self._terminal.line(line)
        code = int(self._terminal.expect_match(_PROMPT, _SECONDS)[2])
        printed = self._terminal.screen()[before:]
        missing = missing_line(session.shown, printed)
        assert not missing, f"{self._page}, line {session.line}: {missing!r} did not come:\n{printed}"
        return code

    def close(self) -> None:
        self._terminal.close()
