"""Paging: text that does not fit on the terminal goes through the user's pager."""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
from typing import TextIO

from hashell.model.text.control_characters import show_controls


def pager_command(preferred: str = "") -> list[str]:
    """Return the command line of the user's pager, or [] if there is none."""
    chosen = preferred or os.environ.get("PAGER", "")
    if chosen:
        return shlex.split(chosen)
    return next(([name] for name in ("less", "more") if shutil.which(name)), [])


def page(text: str, preferred: str, stream: TextIO) -> bool:
    """Show text in the user's pager, and return whether the pager was used.

    Nothing is shown if the text fits on the screen, the output is not a terminal, or no pager is available.
    """
    if not stream.isatty():
        return False
    text = show_controls(text, keep_colours=True)
    size = shutil.get_terminal_size()
    rows = sum(1 + len(line) // max(1, size.columns) for line in text.split("\n"))
    command = pager_command(preferred)
    if rows < size.lines or not command or command[0] == "cat":
        return False
    try:
        subprocess.run(command, input=text + "\n", text=True, env={"LESS": "FRX", **os.environ})
    except OSError:
        return False
    return True
