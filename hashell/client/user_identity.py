"""Identifies the person behind this process by login name and SSH connection."""

from __future__ import annotations

import os
import pwd
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path

# Set by sshd: the client's address and port, then the server's.
_CONNECTION = "SSH_CONNECTION"
_LOGIN = Path("/proc/self/loginuid")


def ssh_connection(environ: Mapping[str, str] = os.environ) -> list[str]:
    """Return the four fields of SSH_CONNECTION, or [] for a local login.

    sudo removes the variable, so the parent processes are searched too.
    """
    words = environ.get(_CONNECTION, "").split() or read_inherited(_CONNECTION).split()
    return words if len(words) == 4 else []


def read_inherited(variable: str) -> str:
    """Return a variable's value in the nearest ancestor process that has it, as far as they are readable, or ""."""
    pid = os.getppid()
    while pid > 1:
        try:
            told = Path(f"/proc/{pid}/environ").read_bytes().decode(errors="replace").split("\0")
            pid = int(Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[1])
        except (OSError, ValueError, IndexError):
            break
        for each in told:
            if each.startswith(f"{variable}="):
                return each.partition("=")[2]
    return ""


def describe_user(environ: Mapping[str, str] = os.environ) -> str:
    """Return a label such as `anna from 192.0.2.7`, which distinguishes people who share the root account."""
    came = ssh_connection(environ)
    return f"{_name(environ)} from {came[0]}" if came else _name(environ)


def _name(environ: Mapping[str, str]) -> str:
    with suppress(OSError, ValueError, KeyError):  # the login uid is -1 without a login, as in a container
        return pwd.getpwuid(int(_LOGIN.read_text())).pw_name
    with suppress(KeyError):
        return environ.get("SUDO_USER") or pwd.getpwuid(os.geteuid()).pw_name
    return str(os.geteuid())
