"""Remedies, which are actions with arguments, and the advice that words them.

Both are strings in the form that the shell, JSON and the API show. Other front ends use their parts: the monitor names
a key, and the web console offers a button.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from contextlib import suppress

_COMMAND = re.compile(r"`([^`]+)`")
_BARE = re.compile(r"[\w@%+=:,./-]+")


class Remedy(str):
    """An action of the shell with its arguments, as in `Remedy("resource cleanup", name)`. Empty if there is none.

    `action` is in the shell's syntax. Each argument is one word, and is quoted for both hashell and a POSIX shell.
    """

    words: tuple[str, ...]

    def __new__(cls, action: str = "", *arguments: object) -> Remedy:
        words = [str(each) for each in arguments]
        self = super().__new__(cls, " ".join(filter(None, (action, *map(_quote, words)))))
        self.words = (*(action.words if isinstance(action, Remedy) else _split(action)), *words)
        return self

    def is_any(self, *actions: str) -> bool:
        """Return whether the remedy begins with the words of one of the actions."""
        return any(self.words[: len(words)] == tuple(words) for words in map(str.split, actions))


class Advice(str):
    """Prose with remedies in backticks, as in Advice("`resource start {}` starts it", name).

    Each `{}` takes one value. Between backticks, that is part of an argument. Elsewhere it is a `Remedy`, other advice
    or plain text. The prose must fit any form of a remedy, such as "key s on web".
    """

    parts: tuple[str, ...]  #: prose and remedies
    remedy: Remedy  #: the main one: a value that is a `Remedy`, else that of other advice, else the first
    lead: str  #: joins the advice to a message; a semicolon by default

    def __new__(cls, template: str = "", *values: object, lead: str = "") -> Advice:
        if isinstance(template, Advice):
            return cls("{}", template, lead=lead or template.lead)
        parts: list[str] = []
        left = list(values)

        def fill(text: str) -> list[object]:
            first, *others = text.split("{}", len(left))
            return [first, *(part for prose in others for part in (left.pop(0), prose))]

        for index, text in enumerate(_COMMAND.split(template)):
            if index % 2 == 0:
                for part in fill(text):
                    parts += part.parts if isinstance(part, Advice) else [part if isinstance(part, str) else str(part)]
            elif left and "{}" in text:
                parts.append(Remedy("", *("".join(map(str, fill(word))) for word in text.split())))
            else:
                parts.append(Remedy(text))
        self = super().__new__(cls, "".join(f"`{part}`" if isinstance(part, Remedy) else part for part in parts))
        self.parts, self.lead = tuple(filter(None, parts)), lead or "; "
        given = [each for each in values if isinstance(each, Remedy)]
        nested = [each.remedy for each in values if isinstance(each, Advice)]
        self.remedy = next(filter(None, [*given, *nested, *self.remedies]), Remedy())
        return self

    def __add__(self, other: str) -> Advice:
        return Advice("{}{}", self, Advice(other), lead=self.lead)

    @property
    def remedies(self) -> list[Remedy]:
        return [part for part in self.parts if isinstance(part, Remedy)]

    def edit(self, change: Callable[[str], str]) -> Advice:
        """Return the advice after a change of its text, such as a redaction."""
        return self if (text := change(self)) == self else Advice(text, lead=self.lead)

    def render(self, called: Callable[[Remedy], str]) -> str:
        """Return the text with each remedy as a front end calls it. "run" before a key becomes "use"."""
        text = ""
        for part in self.parts:
            shown = called(part) if isinstance(part, Remedy) else part
            text = (text if part in shown else re.sub(r"\brun $", "use ", text)) + shown
        return text

    def after(self, message: str, called: Callable[[Remedy], str] = "`{}`".format) -> str:
        """Return a message followed by the advice, if there is any."""
        return message + self.lead + self.render(called) if self else message


def commands_in(text: str) -> list[Remedy]:
    """Return the commands that a text quotes in backticks."""
    return Advice(text).remedies


def _quote(word: str) -> str:
    return word if _BARE.fullmatch(word) else "'" + word.replace("'", "'\"'\"'") + "'"


def _split(line: str) -> list[str]:
    if re.search(r"""['"\\]""", line):
        import shlex

        with suppress(ValueError):
            return shlex.split(line)
    return line.split()
