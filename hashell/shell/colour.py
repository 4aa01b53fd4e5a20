"""ANSI syntax colouring of configuration statements."""

from __future__ import annotations

import re
from typing import NamedTuple

from hashell.shell.preferences import COLOURS

_KEYWORDS = ("params", "meta", "utilization", "operations", "op", "op_params", "op_meta", "rule", "attributes",
             "docker", "podman", "network", "storage", "port-mapping", "storage-mapping", "select", "to", "read",
             "write", "deny", "date", "and", "or")  # fmt: skip
_BLACK = 30  #: the ANSI code of the first of `COLOURS`
_STATEMENT = re.compile(r"^([a-z_]+)( [^\s\\]+)?")
_KEYWORD = re.compile(rf"(?<![\w=\"-])({'|'.join(_KEYWORDS)})(?= |$)")
_PAIR = re.compile(r"(?<![\w\"-])([\w.#-]+)=(\"(?:[^\"\\]|\\.)*\"|[^\s\\\"]+)")


class Scheme(NamedTuple):
    """The ANSI colour codes for the parts of a statement."""

    keyword: int
    ident: int
    name: int
    value: int


def colour_statements(text: str, scheme: str) -> str:
    """Return configuration text with ANSI colours added. `scheme` is the value of the preference color.scheme."""
    codes = [_BLACK + COLOURS.index(name) for name in scheme.split(",")]
    colours = Scheme(*codes[:4])  # only the prompt uses the fifth colour, for references
    return "\n".join(_colour_line(line, colours) for line in text.split("\n"))


def _colour_line(line: str, colours: Scheme) -> str:
    if line.startswith("#"):
        return f"\x1b[2m{line}\x1b[0m"
    if line.startswith("\t"):
        return _colour_pairs(_KEYWORD.sub(f"\x1b[{colours.keyword}m\\1\x1b[0m", line), colours)
    match = _STATEMENT.match(line)
    if match is None or line.startswith("xml"):
        return line
    name = f"\x1b[{colours.ident};1m{match[2]}\x1b[0m" if match[2] else ""
    return f"\x1b[{colours.keyword};1m{match[1]}\x1b[0m{name}" + _colour_pairs(line[match.end() :], colours)


def _colour_pairs(text: str, colours: Scheme) -> str:
    return _PAIR.sub(f"\x1b[{colours.name}m\\1\x1b[0m=\x1b[{colours.value}m\\2\x1b[0m", text)
