"""Syntax highlighting of the line being typed, from the command table and `authoring.highlighting`.

It does no I/O and uses only cached cluster data.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

from hashell.authoring.highlighting import ClusterLookup, LineHighlighter, Span, TextLookup, highlight_lines
from hashell.grammar.tokenizer import Word
from hashell.model.diagnostics import HashellError
from hashell.model.text.spelling import closest_match
from hashell.shell.command_table import Command, Level
from hashell.shell.dispatch import HELP, is_navigation, match_child, strip_program_name
from hashell.shell.pcs_equivalents import find_equivalent

_LEVEL_ONLY = ("cd", "help", "?")


def highlight_spans(text: str, levels: Sequence[Level], known: ClusterLookup) -> list[Span]:
    """Return the syntax highlighting spans for input, in text order. `levels` lead from the top to the user's level.

    Spans do not overlap, except for those that mark errors. Each line of a paste is judged after the lines before it.
    """
    lookup, stack = TextLookup(known), list(levels)

    def look(marks: LineHighlighter, words: list[Word], finished: bool) -> None:
        stack[:] = _LineHighlighter(marks, lookup, finished).read(words, stack)

    return highlight_lines(text, lookup, look)


def _navigate(stack: list[Level], words: list[Word]) -> list[Level]:
    """Return the levels that the user is in after `up` or `cd`."""
    for step in (words[1].text if words[0].text == "cd" and words[1:] else "..").split("/"):
        if step == "..":
            stack = stack[:-1] or stack
        elif (below := stack[-1].level(step)) is not None:
            stack = [*stack, below]
    return stack


class _LineHighlighter:
    """The highlighter for one logical line."""

    def __init__(self, marks: LineHighlighter, known: TextLookup, finished: bool) -> None:
        self._marks, self._known, self._finished = marks, known, finished
        self._last: Word | None = None

    def _typing(self, word: Word) -> bool:
        """Return whether `word` is the last word of the command line and may still be incomplete."""
        return word is self._last and not self._finished

    def read(self, words: list[Word], start: list[Level]) -> list[Level]:
        """Mark the words of a shell command line, and return the levels that the user is in afterwards."""
        self._last = words[-1] if words else None
        words = strip_program_name(words)
        stack = start[:1] if start[-1].is_borrowed(start[0], [word.text for word in words]) else start
        for index, word in enumerate(words):
            if word.text in HELP or is_navigation(word.text):
                self._marks.add(word, "command")
                for other in words[index + 1 :]:
                    self._marks.add(other, "level" if word.text in _LEVEL_ONLY else "")
                return start if word.text in HELP else _navigate(stack, words[index:])
            child = self._child(stack[-1], word)
            if isinstance(child, Level):
                self._marks.add(word, "level")
                stack = [*stack, child]
                continue
            if isinstance(child, Command):
                self._marks.add(word, "command")
                self._arguments(child, words[index:])
                if child.statement:
                    self._known.define(words[index:])
                elif not child.read_only:
                    self._known.is_outdated = True
            return start
        return stack

    def _child(self, level: Level, word: Word) -> Level | Command | None:
        found = level.command(word.text) or level.level(word.text)
        if found is not None:
            return found
        matches = [name for name in level.children() if name.startswith(word.text)]
        if self._typing(word) and (matches or any(name.startswith(word.text) for name in level.borrowed)):
            return None
        with suppress(HashellError):  # an ambiguous abbreviation
            if (found := match_child(level, word.text)) is not None:
                return found
        if matches and len(word.text) > 1:
            self._marks.add(word, "wrong", f"'{word.text}' could be {' or '.join(matches[:4])}")
            return None
        near = closest_match(word.text, level.children())
        hint = f"; did you mean '{near}'?" if near and word.text != f"un{near}" else ""
        if equivalent := find_equivalent([level.name, word.text]):
            hint = f"; use: {equivalent}"
        self._marks.add(word, "wrong", f"unknown command '{word.text}'{hint}")
        return None

    # -- arguments -----------------------------------------------------------------------------------------

    def _arguments(self, command: Command, words: list[Word]) -> None:
        if command.statement:
            self._marks.statement(words)
            return
        for position, word in enumerate(words[1:]):
            argument = command.args[min(position, len(command.args) - 1)] if command.args else None
            sure = argument is not None and not any(a.optional for a in command.args[: position + 1])
            if argument is not None and sure and not self._typing(word) and not word.text.startswith("-"):
                if argument.words and not argument.completer and word.text not in argument.words:
                    self._marks.add(word, "wrong", f"'{word.text}' is not one of {', '.join(argument.words)}")
                    continue
                if argument.completer and self._known.has(argument.completer, word.text) is False:
                    self._marks.add(word, "wrong", f"{word.text} does not exist")
                    continue
            self._marks.add(word, self._marks.kind(word))
