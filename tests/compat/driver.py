"""Run command lines with the hashell on PYTHONPATH, in one process, and print the results as JSON.

This file runs under the released code too. Without arguments it prints that release's commands and their options.
"""

from __future__ import annotations

import contextlib
import importlib
import io
import json
import re
import shlex
import sys

import hashell
from hashell.cli import main

try:
    from hashell.shell.command_definitions.root import root_level
except ModuleNotFoundError:  # up to release 1.1
    from hashell.shell.commandtable.root import root_level

#: Where release 1.0.0 lists spellings that its help omits: a module of `hashell.shell.commands`, and its tables.
TABLES = {
    "cluster init": "setupoptions _BOTH _INIT",
    "cluster join": "setupoptions _BOTH _JOIN",
    "cluster remove": "setup _REMOVE",
    "cluster add-remote": "remotes _ALONE _VALUED",
    "cluster remove-remote": "remotes _ALONE",
    "cluster geo_init": "geo _LONG",
    "cluster geo_join": "geo _LONG",
    "cluster crash_test": "health _DAEMONS _FORCED _AGAIN _SPLIT",
}


def run(line: str) -> tuple[int, str, str]:
    out, err = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err):
        try:
            code = main(shlex.split(line))
        except SystemExit as stop:
            code = int(stop.code or 0)
    return code, out.getvalue(), err.getvalue()


def find_undeclared_options(path, command) -> list[str]:
    """Return a command's options in release 1.0.0, which has them only in help texts and tables."""
    text = command.help if command.name == "report" else command.help.partition("\n\n")[0]
    if tables := TABLES.get(" ".join((*path, command.name)), "").split():
        module = importlib.import_module(f"hashell.shell.commands.{tables[0]}")
        text += repr([getattr(module, table) for table in tables[1:]])
    options = [] if command.statement else re.findall(r"(?<=[ \['|])--?[A-Za-z][\w-]*", text)
    options += ["-y", "--yes", "-F", "--force"] * command.confirmed
    return options


def list_options() -> dict[str, list[str]]:
    found = {}
    for path, level in root_level().walk():
        for command in level.commands:
            if hasattr(command, "all_options"):
                options = [name for option in command.all_options() for name in option.names]
            else:
                options = find_undeclared_options(path, command)
            found |= {" ".join((*path, name)): options for name in (command.name, *command.aliases)}
    return found


if __name__ == "__main__":
    results = [run(line) for line in sys.argv[1:]] or list_options()
    print(json.dumps({"package": hashell.__path__[0], "results": results}))
