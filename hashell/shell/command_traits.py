"""Classifies a command line (read-only, CIB edit, irreversible) from the command table, without running it.

Other front ends call this in a subprocess, so that the same code classifies and executes a command.
"""

from __future__ import annotations

import json
import sys
from dataclasses import asdict

from hashell.model.command_traits import CommandTraits
from hashell.model.diagnostics import HashellError
from hashell.model.exit_codes import ExitCode
from hashell.shell.command_options import CONFIRM, find_form
from hashell.shell.command_table import Command, Level
from hashell.shell.dispatch import HELP, is_navigation, match_child
from hashell.shell.session import Session

# With this option, a command that needs confirmation affects the whole cluster.
_ALL_NODES_OPTION = "--all"


def classify_command(words: list[str]) -> CommandTraits:
    """Determine what kind of command a `hashell` command line is, such as read-only or a CIB edit.

    The command is not run. Raises HashellError for an ambiguous abbreviation.
    """
    session = Session()
    for index, word in enumerate(words):
        if word in HELP:
            return CommandTraits("help", tells=True, is_open=True)
        if word.startswith("-") or is_navigation(word):
            break
        found = match_child(session.level, word, session.note)
        if isinstance(found, Command):
            return _classify(found, [level.name for level in session.stack[1:]], words[index + 1 :])
        if not isinstance(found, Level):
            break
        session.stack.append(found)
    return CommandTraits()


def _classify(command: Command, path: list[str], given: list[str]) -> CommandTraits:
    if command.confirmed:
        given = [word for word in given if word not in CONFIRM.names]
    _, of_form = find_form(given, argv=True)
    tells = command.read_only and all(index in of_form for index, word in enumerate(given) if word.startswith("-"))
    everywhere = any(len(word) > 2 and _ALL_NODES_OPTION.startswith(word) for word in given)  # it may be abbreviated
    return CommandTraits(
        name=" ".join([*path, command.name]),
        arguments=tuple(given),
        summary=command.summary,
        tells=tells,
        is_open=tells and all(argument.completer != "files" for argument in command.args),
        edits=command.edits,
        grave=command.warning or ("This affects all nodes." if command.confirmed and everywhere else ""),
    )


def print_classification(words: list[str]) -> int:
    """Print the classification of a command as one line of JSON, for other front ends."""
    try:
        print(json.dumps(asdict(classify_command(words))))
    except HashellError as error:
        print(error, file=sys.stderr)
        return int(ExitCode.USAGE)
    return 0
