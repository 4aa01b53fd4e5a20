"""Parsers for the host lists, host maps and delays of fence devices.

See docs/protocols/daemons.md 5.1.
"""

from __future__ import annotations

import re

from hashell.model.values.durations import parse_interval

_ENTRY_END = r"[^A-Za-z0-9_.\-]"
_SEPARATORS = r"[\s,;]+"
_SKIPPED_ENTRIES = frozenset({"on", "off"})


def parse_host_list(text: str) -> list[str]:
    """Return the distinct node names in pcmk_host_list or in a fence agent's `list` output, in order.

    Lines that contain the word "invalid" or "variable" are skipped. Each entry is cut at the first character that is
    not valid in a name. For a line of the form `name,alias`, both the name and the alias are returned.
    """
    found: dict[str, None] = {}
    for line in text.replace("\\n", "\n").split("\n"):
        if "invalid" in line or "variable" in line:
            continue
        for entry in re.split(_SEPARATORS, line):
            name = re.split(_ENTRY_END, entry, maxsplit=1)[0]
            if name and name not in _SKIPPED_ENTRIES:
                found[name] = None
    return list(found)


def parse_host_map(text: str) -> dict[str, str]:
    """Parse pcmk_host_map into a mapping from lower-case node name to port.

    Entries are `node:port` or `node=port`, separated by `;` or white space. A backslash escapes the next character, and
    a port may contain commas. Malformed entries are ignored.
    """
    pairs: dict[str, str] = {}
    name, current, escaped = "", "", False
    for char in [*text, ";"]:
        if escaped:
            current, escaped = current + char, False
        elif char == "\\":
            escaped = True
        elif char in ":=" and not name:
            name, current = current, ""
        elif char in "; \t\n":
            if name and current:
                pairs[name.lower()] = current
            name = current = ""
        else:
            current += char
    return pairs


def delay_base_seconds(text: str, target: str) -> int:
    """Return a target's pcmk_delay_base, from a duration or a map such as `node1:5;node2:10s` (0 if unlisted)."""
    if ":" in text or "=" in text:
        text = parse_host_map(text).get(target.lower(), "0")
    return seconds(text) or 0


def seconds(text: str | None) -> int | None:
    """Parse a fence parameter's duration into whole seconds, or return None. The default unit is seconds."""
    milliseconds = parse_interval(text.strip()) if text else None
    return None if milliseconds is None else milliseconds // 1000
