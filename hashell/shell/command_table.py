"""The types that make up the command table: levels, commands and arguments.

Each command is declared once, in `command_definitions/`; the prompt, batch mode, help and completion all read that
table. Handlers are named by dotted path and imported on first call, so that help and completion start quickly. For the
same reason the classes compare by identity: generating comparison methods takes longer than building half the table.
"""

from __future__ import annotations

import importlib
import re
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any

from hashell.lightclass import dataclass, field
from hashell.shell.command_options import ALL, CONFIRM, FORM, Arguments, Option, OptionError, parse_arguments
from hashell.shell.programs import PROGRAMS

if TYPE_CHECKING:
    from hashell.model.exit_codes import ExitCode


@dataclass(frozen=True, eq=False)
class Argument:
    """The declaration of a shell command's positional argument.

    `completer` names a source of tab completions in `completion_values`; `words` are fixed choices.
    """

    name: str
    completer: str = ""
    words: tuple[str, ...] = ()
    optional: bool = False
    repeat: bool = False
    joins_value: bool = False  #: after `set`, one word NAME=VALUE may stand for this argument and the next

    def usage(self) -> str:
        text = "|".join(self.words) if self.words and len(self.words) <= 4 else self.name
        if self.repeat:
            text += "…"
        return f"[{text}]" if self.optional else text


@dataclass(frozen=True, eq=False)
class Command:
    """The declaration of a shell command: its arguments, options, help and handler.

    `handler` is `module:function` below `hashell.shell.commands`, called with (session, Arguments).
    """

    name: str
    handler: str
    summary: str
    args: tuple[Argument, ...] = ()
    help: str = ""
    aliases: tuple[str, ...] = ()
    hidden: bool = False
    statement: bool = False  #: the words are a statement of the configure language
    explains: str = ""  # a handler that prints help on the word before --help
    formats_output: bool = False  # the handler formats JSON and XML itself; otherwise its text lines are wrapped
    changes: bool = False  #: makes a running cluster act, so -w waits after it
    changes_hosts: bool = False  #: may modify files or services of hosts, so its result has `changed`
    read_only: bool = False  # with any arguments, it changes nothing and writes no file
    edits: bool = False  # changes only the CIB, so it can be previewed on a copy
    switches_cib: bool = False  #: selects the CIB that later commands work on
    spares_cib: bool = False  #: changes neither the CIB in use nor a host, so it may follow a failed switch
    warning: str = ""  # shown if the command is irreversible
    confirmed: bool = False  #: its handler calls `Session.confirm`; -y or -F among its words answers it
    example: str = ""  #: lines as typed at its level; the manual shows them and a test runs them
    # What the example needs beyond a CIB file: a running `cluster`, an `embedded` one that may be stopped, a
    # `terminal`, a dedicated `machine`, a shared `disk`, or PostgreSQL with `paf`.
    needs: str = ""
    # Comparison with crmsh 5.0: `same`, `better: WHAT`, `other: REASON`, `new` or `new: CRMSH EQUIVALENT`.
    crmsh: str = ""
    options: tuple[Option, ...] = ()
    #: Every word with a leading dash is an option, which may be abbreviated or combined. Otherwise only the exact
    #: spellings are, and other words reach the handler as arguments.
    strict: bool = False
    checks_usage: bool = False  #: the handler checks the syntax further, and any misuse exits with 64
    #: After this many arguments, a word that is not a declared choice is ignored with a warning. Never set it where
    #: such a word could have been meant to limit a change.
    ignores_after: int | None = None
    parser: str = ""  #: a module whose `build_parser` defines the options instead, for a command shared with a program

    @property
    def is_program(self) -> bool:
        """Whether the command launches a program that parses its own arguments, including --help."""
        return self.handler.removeprefix("tool_launchers:") in PROGRAMS

    def all_options(self) -> tuple[Option, ...]:
        """Return the command's options, including the one that skips its confirmation prompt, if it has one."""
        return (*self.options, CONFIRM) if self.confirmed else self.options

    def parse(self, words: Sequence[str], where: str) -> Arguments:
        """Parse the command's options and check its number of arguments.

        Raises HashellError with the usage text. `where` is the command name shown in that error.
        """
        from hashell.model.diagnostics import HashellError
        from hashell.shell.diagnostics import WrongArguments

        usage = " | ".join(self.help.partition("\n\n")[0].splitlines()) if self.options else self.usage()
        usage = usage.replace(" |  ", " ")  # an indented line continues the previous one
        wrong = WrongArguments(command=where, usage=" ".join(usage.split()))
        try:
            given = parse_arguments(self.all_options(), words, strict=self.strict)
            self._split_assignment(given)
            self._refuse_nodes_beside_all(given)
        except OptionError as error:
            raise HashellError(wrong.copy_with(problem=str(error))) from None
        self._set_surplus_aside(given)
        most = self.max_arguments()
        if len(given) < self.min_arguments():
            raise HashellError(wrong.copy_with(given=len(given)), exit_code=self.choose_misuse_code(words))
        if most is not None and len(given) > most:
            raise HashellError(wrong.copy_with(given=len(given)))
        return given

    def _split_assignment(self, given: Arguments) -> None:
        """Rewrite `set NAME=VALUE` as `set NAME VALUE`. Raises OptionError, which quotes no word, if more follows."""
        for index, (argument, word) in enumerate(zip(self.args, given, strict=False)):
            pair = re.fullmatch(r"([^=]+)=([^=].*)", word, re.DOTALL)
            if pair and argument.joins_value and given[index - 1] == "set":
                if given[index + 1 :]:
                    raise OptionError("NAME=VALUE must be the last argument; quote a value that has blanks")
                given[index:] = pair.groups()
                return

    def _refuse_nodes_beside_all(self, given: Arguments) -> None:
        """Raise OptionError if both --all and nodes are given, because either could be the mistake."""
        if ALL not in self.options or not given.has(ALL.name):
            return
        lifetimes = ("reboot", "forever") if self.name == "standby" else ()
        # The optional number of --embedded takes a node's name that follows it.
        counts = [word for word in given.values("--embedded") if word and not word.isdecimal()]
        if nodes := [word for word in (*given, *counts) if word not in lifetimes]:
            raise OptionError(f"--all selects every node; give either --all or {' '.join(nodes)}")

    def _set_surplus_aside(self, given: Arguments) -> None:
        """Move the words that the command ignores to `given.ignored`."""
        if (start := self.ignores_after) is not None:
            choices = {word for argument in self.args[start:] for word in argument.words}
            given.ignored = [word for word in given[start:] if word not in choices]
            given[start:] = dict.fromkeys(word for word in given[start:] if word in choices)

    def choose_misuse_code(self, words: Sequence[str]) -> ExitCode:
        """Choose exit code 64 (usage error) or 1 for a missing argument or an invalid `--output-as`.

        The code is 64 if the command parses its options strictly, checks its own usage, or was given the wrong number
        of words. Options other than -y and --force count as words. Both codes are kept because scripts rely on them.
        """
        from hashell.model.exit_codes import ExitCode

        if self.strict or self.parser or self.checks_usage:
            return ExitCode.USAGE
        uncounted = {name for option in self.all_options() if "--force" in option.names for name in option.names}
        count = sum(word not in uncounted for word in words)
        most = self.max_arguments()
        if most is not None and self.formats_output:
            most += any(word.startswith(f"{FORM.name}=") for word in words)
        fits = count >= self.min_arguments() and (most is None or count <= most or bool(self.options))
        return ExitCode.ERROR if fits else ExitCode.USAGE

    def full_help(self) -> str:
        """Return a command's help text, followed by a table of any options that the text does not mention."""
        text = self.help or self.usage()
        mentioned = set(re.findall(r"[\w-]+", text))
        others = [option for option in self.options if not option.hidden and mentioned.isdisjoint(option.names)]
        width = max((len(option.usage()) for option in others), default=0)
        rows = "\n".join(f"    {option.usage():<{width}}  {option.about}" for option in others)
        return f"{text}\n\n{rows}" if rows else text

    def usage(self) -> str:
        return " ".join([self.name, *(a.usage() for a in self.args)])

    def min_arguments(self) -> int:
        return sum(not a.optional for a in self.args)

    def max_arguments(self) -> int | None:
        """Return the maximum number of arguments, or None if it is unlimited."""
        return None if any(a.repeat for a in self.args) else len(self.args)

    def load(self) -> Callable[..., Any]:
        return load_handler(self.handler)


def load_handler(place: str) -> Callable[..., Any]:
    """Import and return the handler `module:function`, relative to `hashell.shell.commands`.

    Any words after the name are passed as the function's first arguments.
    """
    name, *bound = place.split()
    module, _, function = name.partition(":")
    found: Callable[..., Any] = getattr(importlib.import_module(f"hashell.shell.commands.{module}"), function)
    return partial(found, *bound) if bound else found


@dataclass(frozen=True, eq=False)
class LazyLevel:
    """A command sublevel that is built on first use.

    `place` names its builder as `module:function` below `hashell.shell.command_definitions`.
    """

    name: str
    place: str

    def load(self) -> Level:
        module, _, function = self.place.partition(":")
        made: Level = getattr(importlib.import_module(f"hashell.shell.command_definitions.{module}"), function)()
        return made


@dataclass(frozen=True, eq=False)
class Level:
    """A command level, such as `configure`: its commands, its sublevels and the handler to run on leaving it."""

    name: str
    summary: str
    commands: tuple[Command, ...] = ()
    below: tuple[LazyLevel, ...] = ()
    help: str = ""
    leave: str = ""
    skill: str = "operator"  # the minimum skill-level needed to enter
    # Unsupported crmsh 5.0 commands of this level, as (name, reason and alternative).
    refused: tuple[tuple[str, str], ...] = ()
    borrowed: tuple[str, ...] = ()  #: the commands and levels of the top level that also work here
    _index: dict[str, Command] = field(default_factory=dict, compare=False, repr=False)
    _loaded: dict[str, Level] = field(default_factory=dict, compare=False, repr=False)

    def __post_init__(self) -> None:
        for command in self.commands:
            for name in (command.name, *command.aliases):
                self._index[name] = command

    def command(self, name: str) -> Command | None:
        return self._index.get(name)

    def level(self, name: str) -> Level | None:
        """Return the named sublevel, building it on first use, or None."""
        for below in self.below:
            if below.name == name:
                if name not in self._loaded:
                    self._loaded[name] = below.load()
                return self._loaded[name]
        return None

    def is_borrowed(self, root: Level, words: Sequence[str]) -> bool:
        """Return whether a line typed at this level is a command of the top level.

        Only full names count, so that abbreviations keep their meaning. A level must be followed by one of its
        commands, because `resource` is also an alias of `primitive`.
        """
        if not words or words[0] not in self.borrowed:
            return False
        level = root.level(words[0])
        return level is None or (len(words) > 1 and level.command(words[1]) is not None)

    @property
    def levels(self) -> tuple[Level, ...]:
        return tuple(level for below in self.below if (level := self.level(below.name)) is not None)

    def children(self) -> list[str]:
        """Return the sorted names of commands and sublevels, without aliases and hidden commands."""
        names = [c.name for c in self.commands if not c.hidden] + [below.name for below in self.below]
        return sorted(names)

    def summary_of(self, name: str) -> str:
        found = self.command(name) or self.level(name)
        return found.summary if found else ""

    def walk(self, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Level]]:
        """Yield (command path, level) for this shell command level, such as `configure`, and all its sublevels."""
        yield path, self
        for level in self.levels:
            yield from level.walk((*path, level.name))


def iter_unique_levels(root: Level) -> Iterator[tuple[tuple[str, ...], Level]]:
    """Yield (path, level) once for each shell command level, such as `configure` or `resource`.

    The path is the shortest sequence of command words that enters the level.
    """
    seen: set[str] = set()
    for path, level in sorted(root.walk(), key=lambda item: len(item[0])):
        if level.name not in seen:
            seen.add(level.name)
            yield path, level
