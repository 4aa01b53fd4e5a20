"""Subcommands that are separate programs and parse their own options."""

from __future__ import annotations

import importlib
import sys

#: Word -> module with main(argv) -> int.
PROGRAMS = {
    "simulate": "hashell.shell.simulate",
    "monitor": "hashell.tui.main",
    "exporter": "hashell.exporter.main",
    "serve": "hashell.server.main",
    "demo": "hashell.demo",
}


def run_program(name: str, arguments: list[str]) -> int:
    """Run one of PROGRAMS and return its exit code."""
    try:
        module = importlib.import_module(PROGRAMS[name])
        program = module.main
    except (ModuleNotFoundError, AttributeError) as error:
        print(f"error: {name} is not part of this installation ({error})", file=sys.stderr)
        return 5
    return int(program(arguments) or 0)
