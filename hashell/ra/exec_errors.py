"""Explanations and remedies for an agent file that cannot be executed, a common problem with custom agents."""

from __future__ import annotations

import errno
import os
from pathlib import Path


def explain_exec_error(path: Path, error: OSError) -> tuple[str, str]:
    """Return the cause of an exec failure and its remedy ("" if unknown)."""
    if isinstance(error, PermissionError):
        return f"{path} is not executable", f"chmod +x {path}"
    if isinstance(error, FileNotFoundError):
        interpreter = _interpreter(path)
        if interpreter.endswith("\r"):
            return f"{path} has Windows line endings", f"sed -i 's/\\r$//' {path}"
        if interpreter and not os.path.exists(interpreter):
            return f"its interpreter {interpreter} does not exist", f"correct the first line of {path}"
        if not os.path.exists(path):
            return "it does not exist any more", ""
        missing = error.filename if error.filename and not os.path.exists(error.filename) else "a file that it needs"
        return f"{path} cannot be started: {missing} does not exist", ""
    if error.errno == errno.ENOEXEC:
        return f"{path} has no interpreter line ({error.strerror})", "begin it with a line such as #!/bin/sh"
    return f"{path} cannot be started: {error.strerror}", ""


def is_script(path: Path) -> bool:
    return bool(_interpreter(path))


def _interpreter(path: Path) -> str:
    """Return the interpreter in a script's `#!` line, or ""."""
    try:
        with path.open("rb") as file:
            first = file.readline(200)
    except OSError:
        return ""
    if not first.startswith(b"#!"):
        return ""
    words = first[2:].strip(b" \t\n").split(b" ")
    return words[0].decode(errors="replace")
