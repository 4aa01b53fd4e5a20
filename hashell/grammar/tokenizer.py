"""Tokenizer for continuation lines, comments and shell-style words, with source locations.

Follows docs/protocols/crm-language.md 1.1 (text mode) and 1.2 (token mode). Locations are preserved when lines are
joined, so that a diagnostic can point at the physical line.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import islice

from hashell.grammar.diagnostics import LimitExceeded, OpenQuote, StatementFault
from hashell.lightclass import dataclass, field
from hashell.model.diagnostics import HashellError, Place
from hashell.model.text.input_limits import MAX_STATEMENT_LENGTH
from hashell.model.text.suspicious_characters import CURLY_QUOTES, diagnose_character, find_suspects


class Word:
    """A word after quote removal. Its location is computed on demand, because only diagnostics need it."""

    __slots__ = ("text", "width", "offset", "_line")

    def __init__(self, text: str, line: LogicalLine, offset: int, width: int) -> None:
        self.text = text
        self.width = width  #: characters as typed, quotes included
        self.offset = offset  #: of its first character in the logical line
        self._line = line

    @property
    def place(self) -> Place:
        """The source location of the word's first character."""
        return self._line.place(self.offset)

    @property
    def source(self) -> str:
        """The physical line that contains the word."""
        return self._line.source(self.offset)

    @property
    def typed(self) -> str:
        """This word as the user typed it, including any quotes."""
        return self._line.text[self.offset : self.offset + self.width]

    def place_at(self, offset: int) -> Place:
        """Return the source location of one character of this word.

        `offset` counts characters in the word as it was typed, including any quotes.
        """
        return self._line.place(self.offset + offset)

    def named(self, text: str) -> Word:
        """Return a copy of this token with different text but the same source location."""
        return Word(text, self._line, self.offset, self.width)

    def __repr__(self) -> str:
        return f"Word({self.text!r})"


@dataclass
class LogicalLine:
    """The text of one statement, with its source locations and preceding comments.

    pieces: (offset in `text`, line number, column) of the start of each physical line.
    """

    text: str
    pieces: list[tuple[int, int, int]]
    file: str = ""
    comments: list[str] = field(default_factory=list)
    sources: dict[int, str] = field(default_factory=dict)
    is_cut_off: bool = False  #: the input ends after a backslash, so the statement's next line is missing

    def place(self, offset: int) -> Place:
        """Return the source location of a character. Interactive input has no file or line number."""
        line, column = self.position(offset)
        return Place(file=self.file, line=line if self.file else 0, column=column)

    def position(self, offset: int) -> tuple[int, int]:
        """Return the line and column of a character. An offset past the end maps to the end of the text."""
        offset = min(offset, len(self.text))
        begin, line, column = next(piece for piece in reversed(self.pieces) if piece[0] <= offset)
        return line, column + offset - begin

    def source(self, offset: int) -> str:
        return self.sources.get(self.position(offset)[0], "")


def logical_lines(text: str, file: str = "") -> list[LogicalLine]:
    """Split configuration text into logical lines, one for each statement.

    A line that ends in a backslash is joined with the next line, and surrounding white space is stripped. Comment lines
    are attached to the statement that follows them.
    """
    return list(iter_lines(text, file))


def iter_lines(text: str, file: str = "") -> Iterator[LogicalLine]:
    """Lazily yield the statements of a configuration text, with their continuation lines joined."""
    parts: list[str] = []
    length = 0
    comments: list[str] = []
    pending: LogicalLine | None = None
    last_line = 1 + text.count("\n")
    for number, raw in enumerate(text.split("\n"), 1):
        stripped = raw.strip()
        start = len(raw) - len(raw.lstrip())
        if pending is None and not stripped:
            continue
        if pending is None and stripped.startswith("#"):
            comments.append(stripped)
            continue
        body = stripped.rstrip("\\")
        if pending is None:
            pending, parts, length = LogicalLine("", [], file), [], 0
        if length <= MAX_STATEMENT_LENGTH:  # a longer line is refused, so its remainder is not needed
            pending.pieces.append((length, number, start + 1))
            parts.append(body)
            length += len(body)
        pending.sources[number] = raw.rstrip("\r")
        if body == stripped:
            pending.text = "".join(parts)
            pending.is_cut_off = not stripped and number == last_line
            if pending.text.strip():
                pending.comments, comments = comments, []
                yield pending
            pending = None
    if pending is not None and any(map(str.strip, parts)):
        pending.text, pending.comments, pending.is_cut_off = "".join(parts), comments, True
        yield pending


def check_length(line: LogicalLine) -> None:
    """Raise HashellError if the line exceeds the limit for one statement."""
    if len(line.text) > MAX_STATEMENT_LENGTH:
        message = f"the statement exceeds the limit of {MAX_STATEMENT_LENGTH:,} characters"
        raise HashellError(LimitExceeded(place=line.place(0), message=message, hint="check that it is the right file"))


def check_complete(line: LogicalLine) -> None:
    """Raise HashellError if the input ends in the middle of the line."""
    if line.is_cut_off:
        message = "the input ends after a backslash, so the statement is incomplete"
        hint = "check that the input was not cut off, or remove the backslash"
        raise HashellError(StatementFault(place=line.place(0), message=message, hint=hint))


def split_words(line: LogicalLine) -> list[Word]:
    """Split a logical line into POSIX shell words. Raises HashellError for an open quote or an overlong line."""
    check_length(line)
    text = line.text
    if "'" not in text and '"' not in text and "\\" not in text:
        return [Word(found[0], line, found.start(), len(found[0])) for found in _BARE.finditer(text)]
    words: list[Word] = []
    i, size = 0, len(text)
    while i < size:
        bare = _PLAIN.match(text, i)
        if bare is not None and (bare.end() == size or text[bare.end()].isspace()):
            if bare[1]:
                words.append(Word(bare[1], line, bare.start(1), bare.end() - bare.start(1)))
            i = bare.end()
            continue
        start = bare.start(1) if bare is not None else i
        value, i = _read_word(line, start)
        words.append(Word(value, line, start, i - start))
    return words


_BARE = re.compile(r"\S+")
# White space followed by characters other than quotes and backslashes.
_PLAIN = re.compile(r"""\s*([^\s'"\\]*)""")


def _read_word(line: LogicalLine, i: int) -> tuple[str, int]:
    text, size, out = line.text, len(line.text), []
    while i < size and not text[i].isspace():
        char = text[i]
        if char == "\\":
            out.append(text[i + 1 : i + 2])
            i += 2
        elif char in "'\"":
            piece, i = _read_quoted(line, i)
            out.append(piece)
        else:
            out.append(char)
            i += 1
    return "".join(out), min(i, size)


def _read_quoted(line: LogicalLine, i: int) -> tuple[str, int]:
    text, quote, start, out = line.text, line.text[i], i, []
    i += 1
    while i < len(text) and text[i] != quote:
        if quote == '"' and text[i] == "\\" and text[i + 1 : i + 2] in ('"', "\\"):
            i += 1
        out.append(text[i])
        i += 1
    if i >= len(text):
        curly = (diagnose_character(char, line.place(at)) for at, char in find_suspects(text) if char in CURLY_QUOTES)
        raise HashellError(
            OpenQuote(place=line.place(start), source=line.source(start), quote=quote), *islice(curly, 1)
        )
    return "".join(out), i + 1


def quote_word(word: str) -> str:
    """Quote a word, if necessary, so that it parses as a single word."""
    if word and not any(c.isspace() or c in "'\"\\" for c in word):
        return word
    if '"' in word and "'" not in word:
        return f"'{word}'"
    return double_quote(word)


def double_quote(text: str) -> str:
    """Return text in double quotes, with its backslashes and double quotes escaped."""
    return '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'


#: `"value"` or `name="value"` as one or more whole arguments, which are separated by NUL.
_QUOTED_ARGUMENTS = re.compile(r"""((?:[\w$#.:-]+=)?(?:"[^"\s]*"|'[^'\s]*'))\0|([^\0]*)\0""")


def words_as_line(words: list[str], *, parse_quotes: bool = False) -> LogicalLine:
    """Join command-line arguments into one statement line, quoting them as needed.

    With `parse_quotes`, quote characters around a whole value are treated as quoting rather than as part of the value.
    Shell scripts that run `crm configure $line` need this, because the shell passes on the quotes in `$line` literally.
    """
    if parse_quotes:
        found = _QUOTED_ARGUMENTS.findall("".join(f"{word}\0" for word in words))
        text = " ".join(quoted.replace("\0", " ") or quote_word(word) for quoted, word in found)
    else:
        text = " ".join(map(quote_word, words))
    return LogicalLine(text, [(0, 1, 1)], "", [], {1: text})
