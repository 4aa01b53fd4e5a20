"""Adapts the commands suggested in error hints to the user interface that shows them.

A hint quotes a command in backticks, which a front end may replace, for example with a key binding. The surrounding
words must fit either form, as in "`configure edit web` opens it".
"""

from __future__ import annotations

import re
from collections.abc import Callable

_COMMAND = re.compile(r"(\brun )?`([^`]+)`")


def commands_in(text: str) -> list[str]:
    """Return the backtick-quoted commands in a text."""
    return [command for _, command in _COMMAND.findall(text)]


def translate_commands(text: str, called: Callable[[str], str]) -> str:
    """Replace each backtick-quoted command in a hint with the wording that a callback returns for it.

    A preceding "run" becomes "use" if the replacement is not a command, as in "use key c".
    """

    def translate(found: re.Match[str]) -> str:
        verb, command = found.groups("")
        replacement = called(command)
        return ("use " if verb and command not in replacement else verb) + replacement

    return _COMMAND.sub(translate, text)
