"""Subcommands that are separate programs and parse their own options."""

from __future__ import annotations

import importlib
import sys
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from argparse import ArgumentParser

#: Word -> module with main(argv) -> int.
PROGRAMS = {
    "simulate": "hashell.shell.simulate",
    "monitor": "hashell.tui.main",
    "exporter": "hashell.exporter.main",
    "serve": "hashell.server.main",
    "demo": "hashell.demo",
}


def run_program(name: str, arguments: list[str]) -> int:
    """Run a subcommand that has its own `main` function and option parser, and return its exit code."""
    try:
        module = importlib.import_module(PROGRAMS[name])
        program = module.main
    except (ModuleNotFoundError, AttributeError) as error:
        print(f"error: {name} is not part of this installation ({error})", file=sys.stderr)
        return 5
    return int(program(arguments) or 0)


def build_program_parsers(name: str) -> dict[tuple[str, ...], ArgumentParser]:
    """Return the parsers of a program outside the command table and of its subcommands, by their command words."""
    parsers = []
    if name == "serve":
        from hashell.server import parsers as server_parsers

        parsers = [server_parsers.build_parser(), *server_parsers.build_token_parsers()]
    elif name == "exporter":
        from hashell.exporter.main import build_parser

        parsers = [build_parser()]
    return {tuple(parser.prog.split()[1:]): parser for parser in parsers}


def format_program_help(words: list[str]) -> str:
    """Return the `--help` text of a program outside the command table, such as `serve token`, or "" if unknown."""
    parser = build_program_parsers("".join(words[:1])).get(tuple(words))
    if parser is None:
        return ""
    if sys.version_info >= (3, 14):
        parser.color = False  # the shell would print the escape sequences as visible characters
    return parser.format_help().rstrip()
