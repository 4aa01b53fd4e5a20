"""Quoting of values in rendered statements (docs/protocols/crm-language.md 1.4)."""

from __future__ import annotations

import re

_BARE = re.compile(r"[\w.-]+\Z")
_ESCAPE = re.compile(r'\\(?:[\\"]|\Z)')


def quote(value: str) -> str:
    """Return the value in double quotes, unless it is a simple word."""
    if _BARE.match(value):
        return value
    return always_quote(value)


def always_quote(value: str) -> str:
    """Return the value in double quotes, with any double quotes inside it escaped.

    As in crmsh, backslashes are normally left as they are. If any of them would be read back as an escape character,
    all of them are doubled.
    """
    if _ESCAPE.search(value):
        value = value.replace("\\", "\\\\")
    return '"' + value.replace('"', '\\"') + '"'


def name_value(name: str, value: str) -> str:
    return f"{name}={quote(value)}"
