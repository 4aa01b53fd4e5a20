"""The command table: what a level, a command and an argument are, and the tree they form.

Every command of every level is declared once, in `commandtable/`; interactive use, batch, one-shot calls, help and the
shell completions all read the table. Handlers are named by dotted path and imported when they are first called, so
that help and completion stay light. For the same reason the classes compare by identity: making more takes longer than
half of the table.
"""

from __future__ import annotations

import importlib
import re
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from hashell.lightclass import dataclass, field
from hashell.shell.commandoptions import CONFIRM, Arguments, Option, OptionError, parse_arguments


@dataclass(frozen=True, eq=False)
class Argument:
    """One argument. `completer` names a source of values in `completionvalues`; `words` are fixed choices."""

    name: str
    completer: str = ""
    words: tuple[str, ...] = ()
    optional: bool = False
    repeat: bool = False

    def usage(self) -> str:
        text = "|".join(self.words) if self.words and len(self.words) <= 4 else self.name
        if self.repeat:
            text += "…"
        return f"[{text}]" if self.optional else text


@dataclass(frozen=True, eq=False)
class Command:
    """One command. handler: `module:function` below `hashell.shell.commands`, called with (session, Arguments)."""

    name: str
    handler: str
    summary: str
    args: tuple[Argument, ...] = ()
    help: str = ""
    aliases: tuple[str, ...] = ()
    hidden: bool = False
    statement: bool = False  #: the words are a statement of the configure language
    explains: str = ""  #: a handler that is asked for help on the word before --help
    forms: bool = False  #: gives --output-as=json|xml a form of its own; of others the lines are handed out
    changes: bool = False  #: makes a running cluster act, so -w waits after it
    changes_hosts: bool = False  #: may modify files or services of hosts, so its result has `changed`
    tells: bool = False  #: only tells something, whatever its arguments are: changes nothing, and writes no file
    edits: bool = False  #: changes the CIB and touches nothing else, so that it can be tried on a copy
    grave: str = ""  #: what to beware of, if it cannot be taken back
    confirmed: bool = False  #: its handler calls `Session.confirm`; -y or -F among its words answers it
    example: str = ""  #: lines as typed at its level; the manual shows them and a test runs them
    #: what an example needs beyond a CIB file: a running `cluster`, an `embedded` one that may be stopped, a
    #: `terminal`, a `machine` of one's own, or a `disk` that machines share
    needs: str = ""
    #: what somebody who knows crmsh 5.0 is told: `same`, `better: WHAT`, `other: REASON`, `new` or `new: HOW THERE`
    crmsh: str = ""
    options: tuple[Option, ...] = ()
    #: Every word with a leading dash is an option, which may be abbreviated or combined. Otherwise only the exact
    #: spellings are, and other words reach the handler as arguments.
    strict: bool = False
    parser: str = ""  #: a module whose `build_parser` defines the options instead, for a command shared with a program

    def all_options(self) -> tuple[Option, ...]:
        """Return the declared options and those implied by `confirmed`."""
        return (*self.options, CONFIRM) if self.confirmed else self.options

    def parse(self, words: Sequence[str], where: str) -> Arguments:
        """Parse the options and check the number of arguments. Raises HashellError that names the command `where`."""
        from hashell.model.diagnostics import HashellError
        from hashell.shell.diagnostics import WrongArguments

        usage = " | ".join(self.help.partition("\n\n")[0].splitlines()) if self.options else self.usage()
        usage = usage.replace(" |  ", " ")  # an indented line continues the previous one
        wrong = WrongArguments(command=where, usage=" ".join(usage.split()))
        try:
            given = parse_arguments(self.all_options(), words, strict=self.strict)
        except OptionError as error:
            raise HashellError(wrong.but(problem=str(error))) from None
        most = self.most()
        if len(given) < self.least() or (most is not None and len(given) > most):
            raise HashellError(wrong.but(given=len(given)))
        return given

    def full_help(self) -> str:
        """Return the help, followed by a table of the options that it does not mention."""
        text = self.help or self.usage()
        mentioned = set(re.findall(r"[\w-]+", text))
        others = [option for option in self.options if not option.hidden and mentioned.isdisjoint(option.names)]
        width = max((len(option.usage()) for option in others), default=0)
        rows = "\n".join(f"    {option.usage():<{width}}  {option.about}" for option in others)
        return f"{text}\n\n{rows}" if rows else text

    def usage(self) -> str:
        return " ".join([self.name, *(a.usage() for a in self.args)])

    def least(self) -> int:
        return sum(not a.optional for a in self.args)

    def most(self) -> int | None:
        """How many arguments are possible, None for any number."""
        return None if any(a.repeat for a in self.args) else len(self.args)

    def load(self) -> Callable[..., Any]:
        return load_handler(self.handler)


def load_handler(place: str) -> Callable[..., Any]:
    """A handler by its `module:function` below `hashell.shell.commands`."""
    module, _, function = place.partition(":")
    found: Callable[..., Any] = getattr(importlib.import_module(f"hashell.shell.commands.{module}"), function)
    return found


@dataclass(frozen=True, eq=False)
class Below:
    """A level that is made when it is first needed. place: `module:function` below `hashell.shell.commandtable`."""

    name: str
    place: str

    def load(self) -> Level:
        module, _, function = self.place.partition(":")
        made: Level = getattr(importlib.import_module(f"hashell.shell.commandtable.{module}"), function)()
        return made


@dataclass(frozen=True, eq=False)
class Level:
    """One level: its commands, the levels below, and what is done on leaving it."""

    name: str
    summary: str
    commands: tuple[Command, ...] = ()
    below: tuple[Below, ...] = ()
    help: str = ""
    leave: str = ""
    skill: str = "operator"  #: the least skill-level that is let in
    #: what crmsh 5.0 has at this level and we do not: name -> reason, and what does it instead
    refused: tuple[tuple[str, str], ...] = ()
    _index: dict[str, Command] = field(default_factory=dict, compare=False, repr=False)
    _loaded: dict[str, Level] = field(default_factory=dict, compare=False, repr=False)

    def __post_init__(self) -> None:
        for command in self.commands:
            for name in (command.name, *command.aliases):
                self._index[name] = command

    def command(self, name: str) -> Command | None:
        return self._index.get(name)

    def level(self, name: str) -> Level | None:
        """The level below of that name, made when it is first asked for."""
        for below in self.below:
            if below.name == name:
                if name not in self._loaded:
                    self._loaded[name] = below.load()
                return self._loaded[name]
        return None

    @property
    def levels(self) -> tuple[Level, ...]:
        return tuple(level for below in self.below if (level := self.level(below.name)) is not None)

    def children(self) -> list[str]:
        """Names that may be typed here, without aliases and hidden commands, in order."""
        names = [c.name for c in self.commands if not c.hidden] + [below.name for below in self.below]
        return sorted(names)

    def summary_of(self, name: str) -> str:
        found = self.command(name) or self.level(name)
        return found.summary if found else ""

    def walk(self, path: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Level]]:
        """This level and all below it with their paths."""
        yield path, self
        for level in self.levels:
            yield from level.walk((*path, level.name))


def shown_levels(root: Level) -> Iterator[tuple[tuple[str, ...], Level]]:
    """Every level once, even if it can be reached in several ways."""
    seen: set[str] = set()
    for path, level in sorted(root.walk(), key=lambda item: len(item[0])):
        if level.name not in seen:
            seen.add(level.name)
            yield path, level
