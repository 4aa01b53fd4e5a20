"""Conversion of plain help text to roff for man pages.

The input uses the command table's format: paragraphs, literals in backticks, and indented lines. Indented lines in two
columns become a definition list; other indented lines are shown verbatim.
"""

from __future__ import annotations

import re
import textwrap
from collections import Counter
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field

from hashell.model.release import RELEASED, VERSION

_WIDTH = 66  #: maximum width of verbatim lines on an 80-column terminal
_SOURCE = 78
_INDENT = 4
_COLUMNS = re.compile(r" *(\S.*?)  +([^#\s].*)")
#: Characters that roff interprets or renders differently. The backslash must come first.
_ESCAPES = {"\\": r"\e", "-": r"\-", "^": r"\(ha", "~": r"\(ti", "`": r"\(ga"}


def escaped(text: str) -> str:
    for character, written in _ESCAPES.items():
        text = text.replace(character, written)
    return "\n".join(map(_harmless, text.split("\n")))


def _harmless(line: str) -> str:
    """Escape a line that roff would otherwise interpret as a request."""
    return "\\&" + line if line.startswith((".", "'")) else line


def prose(text: str) -> str:
    """Render a paragraph as roff, with backticked text in bold."""
    parts = re.split(r"`([^`]+)`", " ".join(text.split()))
    marked = (rf"\fB{literal(part)}\fP" if number % 2 else escaped(part) for number, part in enumerate(parts))
    lines = textwrap.wrap("".join(marked), _SOURCE, break_long_words=False, break_on_hyphens=False)
    # roff would add two spaces after a full stop at the end of a source line.
    return "\n".join(map(_harmless, lines)).replace(".\n", ".\\&\n") + "\n"


def literal(text: str) -> str:
    """Escape command text so that it can be copied from the rendered page."""
    return escaped(text).replace("'", r"\(aq")


def bold(text: str) -> str:
    return rf"\fB{literal(text)}\fP"


def shown(lines: Iterable[str], continued: str = "") -> str:
    """Render lines verbatim as an example block. Long lines are wrapped, with `continued` marking each break."""
    wrapped = [part for line in lines for part in _wrapped(line, continued)]
    return ".PP\n.RS 4\n.EX\n" + literal("\n".join(wrapped)) + "\n.EE\n.RE\n"


def _wrapped(line: str, continued: str) -> list[str]:
    """Wrap a long line at spaces or `|` characters outside quotes."""
    pieces = re.findall(r"""(?:"[^"]*"|'[^']*'|[^\s|])*(?:\||\s+|$)""", line.rstrip())
    rows = [""]
    for piece in pieces:
        if len((rows[-1] + piece).rstrip()) > _WIDTH - len(continued) and rows[-1].strip():
            rows[-1] = rows[-1].rstrip() + continued
            rows.append(" " * _INDENT)
        rows[-1] += piece
    return [row.rstrip() for row in rows]


def entry(term: str, about: str) -> str:
    """Render one definition list entry. `term` must already be roff."""
    return f".TP\n{term}\n{prose(about)}"


def body(text: str) -> str:
    """Convert a complete help text to roff."""
    blocks: list[tuple[bool, list[str]]] = []
    for line in text.strip("\n").split("\n"):
        indented = line.startswith(" " * _INDENT)
        if not line.strip():
            blocks.append((False, []))
        elif blocks and blocks[-1][0] == indented and blocks[-1][1]:
            blocks[-1][1].append(line[_INDENT:] if indented else line)
        else:
            blocks.append((indented, [line[_INDENT:] if indented else line]))
    return "".join(_block(indented, lines) for indented, lines in blocks if lines)


def _block(indented: bool, lines: Sequence[str]) -> str:
    if not indented:
        return ".PP\n" + prose(" ".join(lines))
    entries = columns(lines)
    if not entries:
        return shown(lines)
    return "".join(entry(bold(term), about) for term, about in entries)


def columns(lines: Iterable[str]) -> list[tuple[str, str]]:
    """Parse two-column lines into (term, description) pairs. Return [] if they are not in that format."""
    rows = list(lines)
    second = Counter(found.start(2) for row in rows if (found := _COLUMNS.fullmatch(row)))
    if not second:
        return []
    (column, _), *_ = second.most_common()
    entries: list[tuple[str, str]] = []
    for row in rows:
        if found := _COLUMNS.fullmatch(row):
            entries.append((found[1], found[2]))
        elif row[:column].strip() and row[column - 1 : column] == " ":  # a term that leaves room for one space only
            entries.append((row[:column].strip(), row[column:]))
        elif row.startswith("  ") and entries:
            entries[-1] = entries[-1][0], f"{entries[-1][1]} {row.strip()}"
        else:
            return []
    return entries


@dataclass
class Page:
    """A man page under construction. `also` lists its SEE ALSO entries, such as "hashell(1)"."""

    name: str
    section: int
    about: str
    also: Sequence[str] = ()
    _parts: list[str] = field(default_factory=list)

    def part(self, title: str, text: str) -> None:
        """Append a section. `text` must already be roff."""
        self._parts.append(f".SH {escaped(title.upper())}\n{text.removeprefix('.PP' + chr(10))}")

    def text(self) -> str:
        head = f'.TH {escaped(self.name.upper())} {self.section} {RELEASED} "hashell {VERSION}" "High availability"\n'
        head += ".nr HY 0\n.nh\n.ad l\n"  # disable hyphenation, which would split identifiers
        named = f".SH NAME\n{escaped(self.name)} \\- {escaped(self.about)}\n"
        return head + named + "".join(self._parts) + ".SH SEE ALSO\n" + _also(self.also)


def _also(names: Sequence[str]) -> str:
    lines = []
    for number, name in enumerate(names, start=1):
        page, _, section = name.partition("(")
        comma = "," if number < len(names) else ""
        lines.append(f".BR {escaped(page)} ({section}{comma}" if section else escaped(name) + comma)
    return "\n".join(lines) + "\n"
