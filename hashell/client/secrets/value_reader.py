"""Reading a secret value from a file, standard input or a prompt without echo."""

from __future__ import annotations

import getpass
import io
import os
import sys

from hashell.client.diagnostics import UnreadableFile, failed
from hashell.model.diagnostics import HashellError
from hashell.model.secrets import HIDDEN, PLACEHOLDER
from hashell.model.text.decoding import NOT_TEXT, decode_value
from hashell.model.text.input_limits import read_stream
from hashell.system.limited_reads import read_file

STDIN = "-"
#: Agents get the value in an environment variable, which Linux limits to 128 KiB.
_MAX_BYTES = 64 * 1024


def read_value(path: str, label: str) -> str:
    """Read a secret value from a file or from standard input, and strip its trailing line breaks.

    If standard input is a terminal, the user is prompted for the value. `label` names the secret in the prompt and in
    errors. Raises HashellError.
    """
    name = "standard input" if path == STDIN else path
    try:
        if path == STDIN and sys.stdin is not None and sys.stdin.isatty():
            value = _prompt(label)
        else:
            value = decode_value(_read_bytes(path)).rstrip("\r\n")
    except UnicodeError:
        raise HashellError(UnreadableFile(path=name, reason=NOT_TEXT)) from None
    except OSError as error:
        raise HashellError(UnreadableFile(path=name, reason=error.strerror or str(error))) from None
    if not value:
        raise failed(
            f"no value for {label}: {name} is empty", "pipe the value in, or use --file PATH", reason="missing-argument"
        )
    if value != value.rstrip():
        raise failed(
            f"the value in {name} ends in white space",
            "remove the white space; if it is part of the secret, pass the value as a quoted argument",
            reason="invalid-secret",
        )
    return value


def validate_value(value: str) -> None:
    """Raise HashellError if a secret value is a placeholder, contains NUL or is not valid UTF-8."""
    if value in (PLACEHOLDER, HIDDEN):
        raise failed(
            f"{value} is only a placeholder for a secret and cannot be stored as the secret's value",
            "enter the real value",
            reason="invalid-secret",
        )
    if any(character == "\0" or "\ud800" <= character <= "\udfff" for character in value):
        raise failed(
            "the secret value is not UTF-8 text, or contains a NUL character",
            "convert the value to UTF-8 text, or encode it as the agent expects",
            reason="invalid-secret",
        )


def _read_bytes(path: str) -> bytes:
    if path != STDIN:
        return read_file(os.path.expanduser(path), _MAX_BYTES)
    if sys.stdin is None:
        return b""
    return read_stream(getattr(sys.stdin, "buffer", None) or io.BytesIO(sys.stdin.read().encode()), _MAX_BYTES)


def _prompt(label: str) -> str:
    """Prompt for a secret twice without echo and return it. Raises HashellError if the entries differ.

    A mistyped fence password would otherwise go unnoticed until fencing is needed.
    """
    try:
        value = getpass.getpass(f"{label}: ")
        if value and getpass.getpass("repeat it: ") != value:
            raise failed(
                "the two entered values differ; nothing was changed",
                "repeat the command",
                reason="conflicting-arguments",
            )
    except EOFError:
        return ""
    return value
