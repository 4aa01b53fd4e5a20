"""Command-line parsing for the tools. Invalid and unsupported options exit with 64, as in Pacemaker."""

from __future__ import annotations

import argparse
import sys
from collections.abc import Iterable, Iterator
from typing import Any, NoReturn

from hashell.model.exit_codes import ExitCode
from hashell.model.release import PACEMAKER_VERSION, VERSION
from hashell.model.text.xml_format import replace_invalid_xml
from hashell.model.values.durations import milliseconds

#: Pacemaker's and Corosync's versions of these ignore positional arguments, such as an agent's empty "$variable".
_IGNORING_POSITIONALS = (
    "attrd_updater", "corosync-quorumtool", "crm_attribute", "crm_diff", "crm_master", "crm_mon", "crm_node",
    "crm_ticket", "crmadmin", "stonith_admin",
)  # fmt: skip


class _SelectCommand(argparse.Action):
    def __call__(self, parser: object, namespace: argparse.Namespace, values: Any, option: str | None = None) -> None:
        namespace.command = self.const
        # argparse passes `const` in place of an omitted optional value.
        is_omitted = self.nargs == 0 or (self.nargs == "?" and values == self.const)
        namespace.operand = None if is_omitted else values


class Options(argparse.ArgumentParser):
    """An argument parser for a Pacemaker-compatible tool, with the standard `--version` and `--verbose`."""

    def __init__(self, tool: str, description: str, *, pacemaker: bool = True) -> None:
        super().__init__(
            prog=tool,
            description=description,
            conflict_handler="resolve",
            allow_abbrev=False,  # an unsupported option could be the prefix of another
            formatter_class=argparse.RawDescriptionHelpFormatter,
        )
        self._value_options: dict[str, str] = {}  #: maps each name of an option that needs a value to its longest
        self._alternatives: dict[str, str] = {}  #: maps an unsupported option to a shell command
        self.set_defaults(command=None, operand=None)
        if pacemaker:
            version = f"Pacemaker {PACEMAKER_VERSION}\nCompatible replacement from hashell {VERSION}"
            self.add_argument("-$", "--version", action="version", version=version)
            self.add_argument("-V", "--verbose", action="count", default=0, help="show more detail, if available")

    def parse(self, words: Iterable[str], *, assignments: bool = False) -> argparse.Namespace:
        """Parse a tool's command-line arguments, exiting with a usage error if any is invalid or unsupported.

        With `assignments`, arguments of the form NAME=VALUE are collected in the attribute of that name.
        """
        joined = list(self._join_values(words))
        for word in joined:
            if replace_invalid_xml(word) != word:
                self.error(f"{word.partition('=')[0]!a} has control characters or invalid UTF-8")
        # pcs detects features by searching this output.
        given, unknown = self.parse_known_args(["--help"] if "--help-all" in joined else joined)
        if assignments:
            pairs = [word for word in unknown if "=" in word[1:] and not word.startswith("-")]
            given.assignments = dict(word.split("=", 1) for word in pairs)
            unknown = [word for word in unknown if word not in pairs]
        if self.prog in _IGNORING_POSITIONALS:
            unknown = [word for word in unknown if word.startswith("-") and word != "--"]
        if unknown:
            alternative = self._alternatives.get(unknown[0].partition("=")[0])
            advice = f" (see `hashell help {alternative}`)" if alternative else ""
            self.error(f"hashell's {self.prog} does not support {unknown[0] or 'an empty argument'}{advice}")
        return given

    def _join_values(self, words: Iterable[str]) -> Iterator[str]:
        """Yield the command-line arguments with each `--option value` pair joined as `--option=value`.

        argparse would otherwise mistake a score such as -INFINITY for an option.
        """
        rest = iter(words)
        for word in rest:
            while word[2:] and word[1] != "-" and self._is_switch(word[:2]):
                yield word[:2]
                word = f"-{word[2:]}"
            value = next(rest, None) if word in self._value_options else None
            yield word if value is None else f"{self._value_options[word]}={value}"

    def _is_switch(self, name: str) -> bool:
        action = self._option_string_actions.get(name)
        return action is not None and action.nargs == 0

    def error(self, message: str) -> NoReturn:
        print(f"{self.prog}: {message}; `{self.prog} --help` lists the options", file=sys.stderr)
        raise SystemExit(int(ExitCode.USAGE))

    def refer(self, *names: str, to: str) -> None:
        """Register the hashell command to suggest when the user passes one of these unsupported options."""
        self._alternatives.update(dict.fromkeys(names, to))

    def add_output(self, *, to_file: bool = False) -> None:
        """Add the option that selects the format of `Output` and, with `to_file`, the one that redirects it."""
        formats = ("text", "xml", "none")
        self.value("--output-as", text="the output format: text, xml or none", choices=formats, default="text")
        if to_file:
            self.value("--output-to", text="write the output to this file instead of standard output", metavar="FILE")

    def switch(self, *names: str, text: str) -> None:
        """Add an option without a value."""
        self.add_argument(*names, action="store_true", help=text)

    def value(self, *names: str, text: str, metavar: str = "VALUE", **more: Any) -> None:
        """Add a command-line option that takes a value. Extra keyword arguments go to argparse's `add_argument`."""
        self.add_argument(*names, metavar=metavar, help=text, **more)
        self._value_options.update(dict.fromkeys(names, max(names, key=len)))

    def command(self, *names: str, text: str, operand: str = "") -> None:
        """Add a command-line option that selects the tool's operation, such as `--query`.

        After parsing, the `command` attribute holds the option's long name, and the `operand` attribute holds the
        option's value, if it takes one. If the user passes several such options, the last one wins. An `operand`
        in brackets is optional.
        """
        name = next((name for name in names if name.startswith("--")), names[0]).lstrip("-")
        common: dict[str, Any] = {"action": _SelectCommand, "const": name, "dest": "command"}
        if operand.startswith("["):
            self.add_argument(*names, help=text, nargs="?", metavar=operand.strip("[]"), **common)
        elif operand:
            self.value(*names, text=text, metavar=operand, **common)
        else:
            self.add_argument(*names, help=text, nargs=0, **common)


def assignment(text: str) -> tuple[str, str]:
    """Split an option value of the form NAME=VALUE."""
    name, equals, value = text.partition("=")
    if not name or not equals:
        raise argparse.ArgumentTypeError("expected NAME=VALUE")
    return name, value


def duration(text: str) -> float:
    """Convert an option value such as `5`, `5s` or `100ms` to seconds."""
    if not text.isdigit():
        from hashell.model.values.misreadings import exact_milliseconds  # slow to import, and agents pass plain numbers

        value = exact_milliseconds(text)
    else:
        value = milliseconds(text)
    if value is None:
        raise argparse.ArgumentTypeError(f"'{text}' is not a duration such as 5s or 100ms")
    return value / 1000
