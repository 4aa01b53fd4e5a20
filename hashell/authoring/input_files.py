"""Reading of the input that a user names: a file, a bundled example, a URL or `-` for standard input."""

from __future__ import annotations

import io
import os
import sys

from hashell.authoring.example_configs import readable_path
from hashell.client.diagnostics import UnreadableFile
from hashell.model.diagnostics import HashellError
from hashell.model.text.decoding import decode_text, encode_text
from hashell.model.text.input_limits import MAX_TEXT_BYTES, InputTooLarge, check_statements, read_stream
from hashell.system.limited_reads import read_file

URL_SCHEMES = ("http://", "https://", "file://")


def read_source(path: str, limit: int = MAX_TEXT_BYTES, *, urls: bool = True) -> str:
    """Read text from a file, a URL or `-` (standard input). Raises HashellError (UnreadableFile)."""
    text = decode_text(read_source_bytes(path, limit, urls=urls))
    try:
        check_statements(text)
    except InputTooLarge as error:
        raise _build_error(path, str(error)) from None
    return text


def read_source_bytes(path: str, limit: int, *, urls: bool = True) -> bytes:
    """Read bytes from a file, a URL or `-` (standard input).

    Raises HashellError (UnreadableFile) if the input is unreadable or longer than `limit` bytes.
    """
    try:
        if path == "-":
            return read_stream(getattr(sys.stdin, "buffer", None) or io.BytesIO(encode_text(sys.stdin.read())), limit)
        if urls and path.startswith(URL_SCHEMES):
            return _download(path, limit)
        return read_file(readable_path(os.path.expanduser(path)), limit)
    except (OSError, ValueError) as error:
        reason = getattr(error, "strerror", None) or getattr(error, "reason", None) or error
        raise _build_error(path, str(reason)) from None


def _download(url: str, limit: int) -> bytes:
    import http.client
    import urllib.request

    try:
        with urllib.request.urlopen(url, timeout=30) as response:  # noqa: S310
            data = read_stream(response, limit)
            if len(data) < int(response.headers.get("Content-Length", 0)):
                raise OSError("the download is incomplete")
            return data
    except http.client.HTTPException as error:
        raise OSError(f"the download failed: {error}") from None


def _build_error(path: str, reason: str) -> HashellError:
    return HashellError(UnreadableFile(path="standard input" if path == "-" else path, reason=reason))
