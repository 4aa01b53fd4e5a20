"""Redaction of all files in a report's directory, before it is packed."""

from __future__ import annotations

import bz2
import os
from collections.abc import Collection, Iterable
from pathlib import Path

from lxml import etree

from hashell.model.secrets import list_secret_values, redact_file, redact_known_values, redact_named_values, redact_tree
from hashell.model.text.xml_format import decompress_cib, parse


def redact_report(top: Path, patterns: Collection[str], stored: Iterable[str]) -> None:
    """Redact every file below a directory, keeping its time. Raises OSError.

    The secrets of any CIB in the report, and the `stored` ones, are redacted in all files, because a log can quote a
    password without its name. `patterns` match the names whose values are redacted too.
    """
    paths = sorted(path for path in top.rglob("*") if path.is_file() and path.name != "collected.json")
    secrets = {secret for secret in stored if secret}
    names: set[str] = set()
    for cib in (cib for cib in map(_read_cib, paths) if cib is not None):
        secrets |= list_secret_values(cib)
        names.update(each.get(name, "") for each in cib.iter("primitive", "node") for name in ("id", "uname"))
    secrets = {secret for secret in secrets if secret.strip() not in names}
    for path in paths:
        stat = path.stat()
        path.write_bytes(_redact_file(path, patterns, secrets))
        os.utime(path, ns=(stat.st_atime_ns, stat.st_mtime_ns))


def _read_cib(path: Path) -> etree._Element | None:
    """Return the CIB in a file, or None if the file is of another kind or half written."""
    if path.parent.name != "pengine" and path.name != "cib.xml":
        return None
    try:
        return parse(decompress_cib(path.read_bytes()))
    except (OSError, ValueError, etree.XMLSyntaxError):
        return None


def _redact_file(path: Path, patterns: Collection[str], secrets: Collection[str]) -> bytes:
    data = path.read_bytes()
    if (cib := _read_cib(path)) is not None:
        redact_tree(cib, known=secrets)
        redacted = redact_named_values(etree.tostring(cib, encoding="unicode"), patterns, is_xml=True).encode()
        return bz2.compress(redacted) if data.startswith(b"BZh") else redacted
    if path.parent.name == "pengine":
        return b""  # half written
    # Bytes that are not text pass unchanged: a log has NUL bytes after a power loss, and may still quote a password.
    text = data.decode("utf-8", "surrogateescape")
    return redact_file(redact_known_values(text, secrets), patterns).encode("utf-8", "surrogateescape")
