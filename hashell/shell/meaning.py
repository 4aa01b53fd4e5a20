"""Says what a command line would do, out of the command table, without doing it.

The other faces ask a process for it, so that a command is read by those who carry it out.
"""

from __future__ import annotations

import json
import sys
from dataclasses import asdict

from hashell.model.commandcodes import ExitCode
from hashell.model.diagnostics import HashellError
from hashell.model.meaning import Meaning
from hashell.shell.commandoptions import CONFIRM, find_form
from hashell.shell.commandtypes import Command, Level
from hashell.shell.execute import HELP, find_child, is_navigation
from hashell.shell.session import Session

#: Of a command that asks before services stop for good.
_EVERYWHERE = "--all"


def meaning_of(words: list[str]) -> Meaning:
    """What these words are as arguments of `hashell`. Raises HashellError for an abbreviation of several commands."""
    session = Session()
    for index, word in enumerate(words):
        if word in HELP:
            return Meaning("help", tells=True, is_open=True)
        if word.startswith("-") or is_navigation(word):
            break
        found = find_child(session, word)
        if isinstance(found, Command):
            return _of(found, [level.name for level in session.stack[1:]], words[index + 1 :])
        if not isinstance(found, Level):
            break
        session.stack.append(found)
    return Meaning()


def _of(command: Command, path: list[str], given: list[str]) -> Meaning:
    if command.confirmed:
        given = [word for word in given if word not in CONFIRM.names]
    _, of_form = find_form(given, argv=True)
    tells = command.tells and all(index in of_form for index, word in enumerate(given) if word.startswith("-"))
    everywhere = any(len(word) > 2 and _EVERYWHERE.startswith(word) for word in given)  # it may be abbreviated
    return Meaning(
        name=" ".join([*path, command.name]),
        arguments=tuple(given),
        summary=command.summary,
        tells=tells,
        is_open=tells and all(argument.completer != "files" for argument in command.args),
        edits=command.edits,
        grave=command.grave or ("It is for all machines." if command.confirmed and everywhere else ""),
    )


def print_meaning(words: list[str]) -> int:
    """For the other faces: a line of JSON."""
    try:
        print(json.dumps(asdict(meaning_of(words))))
    except HashellError as error:
        print(error, file=sys.stderr)
        return int(ExitCode.USAGE)
    return 0
