"""Option declarations, and the one parser that applies them to a command's words."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any, NamedTuple, NoReturn

from hashell.model.values.scalars import is_true

#: Prefix that keeps argparse from taking a word for an option.
_DATA = "\0"


class Option(NamedTuple):
    """An option of a command, or of `hashell` itself."""

    spellings: str  #: separated by blanks, as in "-n --name"
    about: str
    value: str = ""  #: the placeholder of its value; empty for a flag
    implied: str | None = None  # makes the value optional; used when it is omitted
    words: tuple[str, ...] = ()  #: values to complete
    completer: str = ""  #: a source of further values in `completion_values`
    hidden: bool = False  #: recognized for compatibility, but not advertised

    @property
    def names(self) -> list[str]:
        return self.spellings.split()

    @property
    def name(self) -> str:
        """The option's canonical name: its first long form, or its short form if it has no long one."""
        return next((name for name in self.names if name.startswith("--")), self.names[0])

    def usage(self) -> str:
        """Format this option for help text, as in `-n, --name NAME`."""
        names = ", ".join(dict.fromkeys((self.names[0], self.name)))
        return f"{names} {self.value if self.implied is None else f'[{self.value}]'}".rstrip()


YES = Option("-y --yes", "answer yes to all prompts")
CONFIRM = YES._replace(spellings="-y --yes -F --force")
ALL = Option("--all", "apply the command to all cluster nodes")
ACCEPT_RISK = Option("--accept-risk", "make a change although it has this risk, which its refusal names", "NAME")
FORM = Option("--output-as", "the output format: text, json or xml", "F", words=("text", "json", "xml"))


class OptionError(ValueError):
    """A command line has an invalid option or option value."""


class Arguments(list[str]):
    """The positional arguments of a command, with its options as (name, value) in the order given."""

    def __init__(self, words: Iterable[str] = (), options: Iterable[tuple[str, str]] = ()) -> None:
        super().__init__(words)
        self.options = list(options)
        self.ignored: list[str] = []  #: see `Command.ignores_after`

    def has(self, name: str) -> bool:
        return bool(self.values(name))

    def get(self, name: str, default: str = "") -> str:
        """Return a command-line option's value, or the last value if the option was given repeatedly."""
        return dict(self.options).get(name, default)

    def values(self, name: str) -> list[str]:
        """Return every value of a repeatable option."""
        return [value for given, value in self.options if given == name]


def parse_arguments(options: Sequence[Option], words: Sequence[str], *, strict: bool = True) -> Arguments:
    """Separate options from positional arguments, which may come in any order. Raises OptionError.

    If `strict` is false, a word counts as an option only if it exactly matches a declared option name. Positional
    arguments such as -INFINITY may then begin with a dash.
    """
    marked = _mark_data(options, words, strict=strict)
    if all(word.startswith(_DATA) for word in marked):  # most commands need not import argparse
        return Arguments(word[1:] for word in marked)
    import argparse

    parsed = Arguments()

    class Parser(argparse.ArgumentParser):
        def error(self, message: str) -> NoReturn:
            raise OptionError(message)

    class Record(argparse.Action):
        def __call__(self, parser: object, namespace: object, values: Any, option_string: str | None = None) -> None:
            parsed.options.append((self.dest, (values or "").removeprefix(_DATA)))

    parser = Parser(add_help=False)
    for option in options:
        count: Any = 0 if not option.value else None if option.implied is None else "?"
        parser.add_argument(*option.names, dest=option.name, action=Record, nargs=count, const=option.implied)
    for word in parser.parse_known_args(marked)[1]:
        if not word.startswith(_DATA):
            raise OptionError(f"'{word.partition('=')[0]}' is not an option")
        parsed.append(word[1:])
    return parsed


def _mark_data(options: Sequence[Option], words: Sequence[str], *, strict: bool) -> list[str]:
    """Add a marker prefix to option values and positional arguments so argparse treats them as data.

    It would otherwise reject a value that starts with a dash, as in `-X -v`.
    """
    by_name = {name: option for option in options for name in option.names}
    marked: list[str] = []
    rest = iter(words)
    for word in rest:
        name, equals, value = word.partition("=")
        known = by_name.get(name)
        if strict and word == "--":
            marked += [_DATA + word for word in rest]
        elif not (is_option(word) if strict else known and (known.value or not equals)):
            marked.append(_DATA + word)
        elif known and known.value and equals:
            marked += [name, _DATA + value]
        elif known and is_true(value):
            marked.append(name)
        elif awaits_value(options, word):
            if (following := next(rest, None)) is None:
                raise OptionError(f"{word} needs a value")
            marked += [word, _DATA + following]
        else:
            marked.append(word)
    return marked


def is_option(word: str) -> bool:
    return word.startswith("-") and word != "-"


def awaits_value(options: Sequence[Option], word: str) -> Option | None:
    """Return the option named by a command-line word, if that option expects the next word as its value.

    Otherwise return None. The word may be an abbreviated long option (`--na`) or several short options combined
    (`-yn`).
    """
    by_name = {name: option for option in options for name in option.names}
    found = by_name.get(word)
    if found is None and word.startswith("--"):
        matches = {option for name, option in by_name.items() if name.startswith(word)}
        found = matches.pop() if len(matches) == 1 else None
    elif found is None and is_option(word):
        *flags, last = (by_name.get(f"-{letter}") for letter in word[1:])
        found = last if all(flag and not flag.value for flag in flags) else None
    return found if found and found.value and found.implied is None else None


def count_leading_options(options: Sequence[Option], words: Sequence[str]) -> int:
    """Return how many words precede the first positional argument."""
    index = 0
    while index < len(words) and is_option(words[index]):
        if words[index] == "--":
            return index + 1
        index += 2 if awaits_value(options, words[index]) else 1
    return min(index, len(words))


def find_form(words: Sequence[str], *, argv: bool = False) -> tuple[str | None, set[int]]:
    """Return the format that `--output-as` selects in a command line, and the option's indexes in `words`.

    The format is None if the option is absent. If the option is repeated, the last one wins.

    Set `argv` if the words are the program's own arguments. This matters only for a command that ends in `set NAME
    --output-as=FORMAT`. With `argv`, the last word is the option; without it, the last word is the value to set.
    """
    form, used = None, set()
    for index, word in enumerate(words):
        name, equals, value = word.partition("=")
        is_value = index == len(words) - 1 and "set" in words[-3:-2] and not (argv and equals)
        if name != FORM.name or is_value:
            continue
        form = value if equals else "".join(words[index + 1 : index + 2])
        used |= {index} if equals else {index, index + 1}
    return form, used
