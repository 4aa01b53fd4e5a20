"""Tab completion of command lines, driven by the command table."""

from __future__ import annotations

import importlib
from collections.abc import Sequence
from typing import TYPE_CHECKING

from hashell.authoring.candidates import Candidate, Source
from hashell.authoring.partial_input import split_partial
from hashell.shell.command_options import (
    FORM,
    Arguments,
    Option,
    OptionError,
    awaits_value,
    count_leading_options,
    is_option,
    parse_arguments,
)
from hashell.shell.command_table import Argument, Command, Level
from hashell.shell.completion_values import SessionValues
from hashell.shell.global_options import GLOBAL_OPTIONS
from hashell.shell.programs import PROGRAMS, build_program_parsers

if TYPE_CHECKING:
    from argparse import ArgumentParser

_COMMON = (
    ("help", "show help for a command"),
    ("ls", "list the commands of this level"),
    ("cd", "go to another command level"),
    ("up", "go up one command level"),
    ("quit", "leave the shell"),
)


def complete(source: Source, here: Level, root: Level, text: str) -> list[Candidate]:
    """Return the completions for the last word of a command line typed at the given shell level."""
    words, current = split_partial(text)
    return _select(_find_candidates(source, here, root, words, current), current)


def _select(found: list[Candidate], current: str) -> list[Candidate]:
    chosen: dict[str, Candidate] = {}
    for candidate in found:
        if candidate.text.startswith(current):
            chosen.setdefault(candidate.text, candidate)
    return list(chosen.values())


def _find_candidates(source: Source, here: Level, root: Level, words: list[str], current: str) -> list[Candidate]:
    level = root if here.is_borrowed(root, words) else here
    index = 0
    if len(words) == 1 and words[0] in here.borrowed and (other := root.level(words[0])) is not None:
        return _complete_children(other)
    while index < len(words):
        word = words[index]
        if word in ("help", "?"):
            return _complete_children(_descend(here, words[index + 1 :]) or root)
        if word == "cd":
            return [Candidate(child.name, child.summary) for child in level.levels] + [Candidate("..", "up")]
        below = level.level(word)
        if below is not None:
            level = below
            index += 1
            continue
        command = level.command(word)
        if command is None:
            return []
        return _complete_arguments(source, command, words[index:], current)
    common = [*((name, root.summary_of(name)) for name in here.borrowed), *_COMMON] if level is here else []
    return _complete_children(level) + [Candidate(name, about) for name, about in common]


def _descend(level: Level, words: list[str]) -> Level | None:
    for word in words:
        below = level.level(word)
        if below is None:
            return None
        level = below
    return level


def _complete_children(level: Level) -> list[Candidate]:
    return [Candidate(name, level.summary_of(name)) for name in level.children()]


def _find_next_arguments(declared: Sequence[Argument], typed: Sequence[str]) -> list[Argument]:
    """Return the declared arguments that may follow the typed ones, which may have skipped optional arguments."""

    def list_reachable(start: int) -> range:
        required = (index for index in range(start, len(declared)) if not declared[index].optional)
        return range(start, next(required, len(declared) - 1) + 1)

    position = 0
    for word in typed:
        position = next((index for index in list_reachable(position) if word in declared[index].words), position)
        if position < len(declared) and not declared[position].repeat:
            position += 1
    return [declared[index] for index in list_reachable(position)]


def _complete_arguments(source: Source, command: Command, words: list[str], current: str) -> list[Candidate]:
    if command.statement:
        from hashell.authoring.statement_completion import complete_statement

        return complete_statement(source, words, current)
    options = _list_options(command) if any(word.startswith("-") for word in (*words, current)) else []
    if (of_option := _complete_option(source, options, words, current)) is not None:
        return of_option
    found: list[Candidate] = []
    for argument in _find_next_arguments(command.args, _parse_partial(options, words[1:], strict=command.strict)):
        found += [Candidate(word) for word in argument.words]
        found += source.values(argument.completer, current) if argument.completer else []
    return found


def _parse_partial(options: Sequence[Option], words: list[str], *, strict: bool = True) -> Arguments:
    """Parse a partly typed command's arguments for tab completion, ignoring its options if any is invalid."""
    try:
        return parse_arguments(options, words, strict=strict)
    except OptionError:
        return Arguments(word for word in words if not is_option(word))


def _list_options(command: Command) -> list[Option]:
    own = list(command.all_options())
    if command.parser:
        own = _read_parser(importlib.import_module(command.parser).build_parser())
    return own if command.is_program else [*own, FORM]


def _read_parser(parser: ArgumentParser) -> list[Option]:
    """Return a subcommand's options for tab completion, taken from its argparse parser."""
    import argparse

    return [
        Option(
            " ".join(action.option_strings),
            action.help or "",
            value="" if action.nargs == 0 else "VALUE",
            implied="" if action.nargs == "?" else None,
            words=tuple(map(str, action.choices or ())),
            hidden=action.help == argparse.SUPPRESS,
        )
        for action in parser._actions  # argparse has no public listing
        if action.option_strings
    ]


def _complete_option(
    source: Source, options: Sequence[Option], words: list[str], current: str
) -> list[Candidate] | None:
    """Return candidates for an option or its value, or None if the cursor is on a positional argument."""

    def list_values(option: Option, typed: str) -> list[Candidate]:
        return [*map(Candidate, option.words), *(source.values(option.completer, typed) if option.completer else ())]

    if words and (option := awaits_value(options, words[-1])):
        return list_values(option, current)
    if not current.startswith("-"):
        return None
    name, equals, typed = current.partition("=")
    if equals and (option := awaits_value(options, name)):
        return [Candidate(f"{name}={value.text}", value.about) for value in list_values(option, typed)]
    return [Candidate(name, option.about) for option in options if not option.hidden for name in option.names]


def _complete_program(source: Source, words: list[str], current: str) -> list[Candidate]:
    """Return the options or subcommands of a program outside the command table, such as `serve token`."""
    parsers = build_program_parsers(words[0])
    deepest = max((path for path in parsers if list(path) == words[: len(path)]), key=len)
    if (of_option := _complete_option(source, _read_parser(parsers[deepest]), words, current)) is not None:
        return of_option
    return [Candidate(path[-1], each.description or "") for path, each in parsers.items() if list(path[:-1]) == words]


def print_candidates(arguments: list[str]) -> int:
    """Print `candidate<TAB>description` lines for the command line in `arguments[0]`, for the completion scripts."""
    from hashell.shell.session import Options, Session

    line = arguments[0] if arguments else ""
    typed, current = split_partial(line.lstrip().partition(" ")[2])
    count = count_leading_options(GLOBAL_OPTIONS, typed)
    given, words = _parse_partial(GLOBAL_OPTIONS, typed[:count]), typed[count:]
    session = Session(Options(shadow=given.get("--cib"), node=given.get("--node"), history=given.get("--history")))
    try:
        source, found = SessionValues(session), None
        if not words:
            found = _complete_option(source, GLOBAL_OPTIONS, typed, current)
        elif words[0] in PROGRAMS and session.root.command(words[0]) is None:
            found = _complete_program(source, words, current)
        if found is None:
            found = _find_candidates(source, session.level, session.root, words, current)
            if not words:
                found += [
                    Candidate("serve", "run the HTTP API and web console"),
                    Candidate("exporter", "export metrics"),
                ]
        for candidate in _select(found, current):
            print(f"{candidate.text}\t{candidate.about}")
    finally:
        session.close()
    return 0


def print_commands() -> int:
    """Print `command<TAB>summary` lines for the commands of all levels, for other front ends."""
    from hashell.shell.session import Session

    for path, level in Session().root.walk():
        for command in level.commands if path else ():
            print(f"{' '.join(path)} {command.name}\t{command.summary}")
    return 0
