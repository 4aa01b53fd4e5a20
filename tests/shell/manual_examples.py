"""Naming, preparing and running the manual's examples."""

from __future__ import annotations

import contextlib
import io
from unittest.mock import patch

from hashell.cli import main
from hashell.shell.command_table import Command
from tests.support.hashellcommand import Result


def name_of(path: tuple[str, ...], command: Command) -> str:
    return "/".join((*path, command.name))


def _before(path: tuple[str, ...], command: Command) -> list[list[str]]:
    """Return the commands that create the shadow CIB or template that an example needs."""
    if path == ("cib",) and command.name not in ("new", "import", "list"):
        return [["cib", "new", "trial"]]
    if path[-1:] == ("template",) and command.name not in ("new", "list"):
        return [["configure", "template", "new", "kept", "virtual-ip", "params", "id=kept-ip", "ip=192.0.2.8"]]
    return []


def run(*words: str, stdin: str = "") -> Result:
    out, err = io.StringIO(), io.StringIO()
    with contextlib.redirect_stdout(out), contextlib.redirect_stderr(err), patch("sys.stdin", io.StringIO(stdin)):
        code = main(list(words))
    return Result(code, out.getvalue(), err.getvalue())
