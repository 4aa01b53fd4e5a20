"""Tokenizing of partly typed input, which may have open quotes or continuation lines."""

from __future__ import annotations

from hashell.grammar.tokenizer import LogicalLine, Word, split_words
from hashell.model.diagnostics import HashellError


def split_partial(text: str) -> tuple[list[str], str]:
    """Split a partly typed line into its complete words and the word being typed ('' after a space).

    A missing closing quote is tolerated.
    """
    found, _ = split_partial_line(LogicalLine(text, [(0, 1, 1)]), text)
    words = [word.text for word in found]
    if not words or text[-1].isspace():
        return words, ""
    return words[:-1], words[-1]


def join_continuations(text: str) -> str:
    """Return the last logical line of `text`, joining backslash continuations as the crm parser does."""
    *before, last = text.split("\n")
    out = ""
    for line in before:
        stripped = line.strip()
        if not stripped.endswith("\\"):
            out = ""
            continue
        out += stripped.rstrip("\\")
    return out + (last.lstrip() if out else last)


def needs_continuation(text: str) -> bool:
    """Return whether the input continues on the next line, after a trailing backslash or an open quote."""
    try:
        split_words(LogicalLine(join_continuations(text), [(0, 1, 1)]))
    except HashellError:
        return True
    return text.rstrip(" ").endswith("\\")


def split_partial_line(line: LogicalLine, text: str) -> tuple[list[Word], bool]:
    """Return the words of the last line of `text`, and whether the final one is complete. Tolerates open quotes."""
    finished = not text or text[-1].isspace()
    for closing in ("", '"', "'"):
        try:
            closed = LogicalLine(line.text + closing, line.pieces, line.file)
            return split_words(closed), finished and not closing
        except HashellError:
            continue
    return [], finished
