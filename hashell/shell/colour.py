"""ANSI syntax colouring of configuration statements."""

from __future__ import annotations

import re

from hashell.lightclass import dataclass

_KEYWORDS = ("params", "meta", "utilization", "operations", "op", "op_params", "op_meta", "rule", "attributes",
             "docker", "podman", "network", "storage", "port-mapping", "storage-mapping", "select", "to", "read",
             "write", "deny", "date", "and", "or")  # fmt: skip
_STATEMENT = re.compile(r"^([a-z_]+)( [^\s\\]+)?")
_KEYWORD = re.compile(rf"(?<![\w=\"-])({'|'.join(_KEYWORDS)})(?= |$)")
_PAIR = re.compile(r"(?<![\w\"-])([\w.#-]+)=(\"(?:[^\"\\]|\\.)*\"|[^\s\\\"]+)")


_CODES = {"black": 30, "red": 31, "green": 32, "yellow": 33, "blue": 34, "magenta": 35, "cyan": 36, "white": 37}


@dataclass(frozen=True)
class Scheme:
    """The ANSI colour codes for the parts of a statement."""

    keyword: int = 36
    ident: int = 37
    name: int = 32
    value: int = 33
    reference: int = 34

    @classmethod
    def of(cls, text: str) -> Scheme:
        """Parse a syntax highlighting colour scheme, or return the default scheme if the text is invalid.

        The text has five comma-separated colour names: for keywords, ids, attribute names, values and references.
        """
        found = [_CODES.get(word) for word in text.split(",")]
        return cls(*(n for n in found if n is not None)) if len(found) == 5 and None not in found else cls()


def colour_statements(text: str, scheme: str = "") -> str:
    """Return configuration text with ANSI colours added."""
    colours = Scheme.of(scheme)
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
