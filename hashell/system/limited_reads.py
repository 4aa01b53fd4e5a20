"""Reading of local files within the limits on input. Every file that a user names or edits is read here.

These functions are kept out of the text decoding module, so that the daemons' state machines can import that module
without importing file I/O.
"""

from __future__ import annotations

import errno
import os

from hashell.model.text.decoding import NOT_TEXT, decode_text
from hashell.model.text.input_limits import (
    MAX_SETTINGS_BYTES,
    MAX_TEXT_BYTES,
    InputTooLarge,
    check_lines,
    check_statements,
    format_size,
    read_stream,
)


def read_text(path: str | os.PathLike[str]) -> str:
    """Read and decode a local text file. Raises OSError, also for a file over a limit."""
    text = decode_text(read_file(path))
    check_lines(text)
    return text


def read_config_text(path: str | os.PathLike[str]) -> str:
    """Read a file of crm statements. Raises OSError."""
    text = read_text(path)
    check_statements(text)
    return text


def read_settings_text(path: str | os.PathLike[str]) -> str:
    """Read a JSON, TOML or INI file. Raises OSError, also if the file is not Unicode text."""
    try:
        text = decode_text(read_file(path, MAX_SETTINGS_BYTES))
        text.encode()
    except UnicodeError:
        raise OSError(errno.EILSEQ, NOT_TEXT) from None
    return text


def read_file(path: str | os.PathLike[str], limit: int = MAX_TEXT_BYTES) -> bytes:
    """Read a file of at most `limit` bytes. Raises OSError."""
    with open(path, "rb") as stream:
        if os.fstat(stream.fileno()).st_size > limit:
            raise InputTooLarge(format_size(limit))
        return read_stream(stream, limit)
