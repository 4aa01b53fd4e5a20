"""Which values are secrets, by the names that they have, and texts with stars in their place."""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable
from fnmatch import fnmatch
from typing import TYPE_CHECKING

from hashell.model import patterns

if TYPE_CHECKING:
    from lxml.etree import _Element

#: Globs of names whose values are nobody else's business.
SECRET_NAMES = ("*passw*", "*passphrase*", "*secret*", "*private_key", "*_token", "*-token")
#: The same for parameters of agents. In other files some of these names mean harmless things.
SECRET_PARAMETERS = (
    *SECRET_NAMES, "*api_key", "*apikey", "*bearer*", "community", "erlang_cookie", "hexadecimal_kg", "*pass", "*_pw",
    "*psk", "*token",
)  # fmt: skip
HIDDEN = "******"
#: The value that the CIB has for a parameter whose real value is in files on the nodes.
PLACEHOLDER = "lrm://"
#: `secret RESOURCE set PARAMETER` in any abbreviation that the shell accepts, and the rest of the text. Mistakes count
#: too: cibsecret's order of words, and PARAMETER=VALUE.
_SET_COMMAND = (
    r"""(?is)((?<![\w-])s(?=\w)e?c?r?e?t?["']?[\s\\]+(?:[^\s\\]+[\s\\]+["']?set["']?|set\s+\S+)"""
    r"[\s\\]+[^\s\\=]+[ \t=])(.+)"
)
#: What may follow that command without being a value.
_SET_OPTIONS = r"(?<!\S)(?:-|--skip-unreachable|--file[ =]\S+)(?!\S)"
#: The password in an address such as `postgres://web:PASSWORD@db1/shop`, with what is around it.
_LOGIN = r"(://[^\s/:@\"'<>]*:)([^\s/\"'<>]+)(@)"


def is_secret(name: str) -> bool:
    """Whether what has this name is a secret."""
    return any(fnmatch(name.lower(), glob) for glob in SECRET_PARAMETERS)


def has_secrets(cib: _Element) -> bool:
    """Check cheaply whether the configuration has any PLACEHOLDER."""
    return cib.find(f"configuration//nvpair[@value='{PLACEHOLDER}']") is not None


def cover_secret_argument(line: str, *, keep_length: bool = False) -> str:
    """Return a command line with the value of `resource secret … set` redacted."""
    found = re.search(_SET_COMMAND, line)
    if found is None or not re.sub(_SET_OPTIONS, "", found[2]).strip():
        return line
    return line[: found.start(2)] + (re.sub(".", "*", found[2]) if keep_length else HIDDEN)


def has_secret_argument(line: str) -> bool:
    """Check whether a command line passes a value to `resource secret … set`."""
    return cover_secret_argument(line) != line


def shown(pair: _Element) -> str:
    """The value of an `nvpair` as it may be told: a secret is stars."""
    return HIDDEN if is_secret(pair.get("name", "")) else without_login(pair.get("value", ""))


def without_login(value: str) -> str:
    """A value that is no secret itself, with stars for the password in an address."""
    return patterns.general(_LOGIN, groups=True).sub(_stars, value) if "://" in value and "@" in value else value


def stands_for_secret(name: str, value: str) -> bool:
    """Whether a value has stars in the place of a secret, as where it was copied from."""
    return f":{HIDDEN}@" in value or (value == HIDDEN and is_secret(name))


def without_secrets(configuration: str) -> str:
    """Statements of the crm language, or XML, with stars for secrets."""
    return masked(configuration, SECRET_PARAMETERS, "=")  # `vault-secret:Promoted` is none


def covered(configuration: str) -> str:
    """Statements of the crm language with a star over each character of a secret: everything stays in its place."""
    return masked(configuration, SECRET_PARAMETERS, "=", _covers)


def masked(
    text: str,
    names: Iterable[str] = SECRET_NAMES,
    signs: str = "=:",
    stars: Callable[[patterns.Match], str] | None = None,
) -> str:
    """The text with the values of these names hidden, wherever an nvpair, NAME=VALUE or NAME: VALUE shows them.

    So are passwords in addresses. The text keeps its number of lines. names: globs (`passw*`) or regular expressions
    (`passw.*`). stars: makes the new text of what comes before a value, the value, and what comes after it. Raises
    PatternError.
    """
    stars = stars or _stars
    text = text.encode("utf-8", "replace").decode()  # RE2 cannot take the escapes of undecodable bytes

    def hide(pattern: str, text: str) -> str:
        return patterns.general(f"(?is){pattern}", groups=True).sub(stars, text)

    name = f"(?:{'|'.join(map(_name, names))})"
    before = rf"\b{name}[\"']?[ \t]*[{signs}][ \t]*"
    for quote in "\"'":
        whole, value = f"name={quote}{name}{quote}", f"([^{quote}]*)"
        text = hide(rf"({whole}[^<>]*?\bvalue={quote}){value}()", text)
        text = hide(rf"(\bvalue={quote}){value}({quote}[^<>]*?\b{whole})", text)
        text = hide(rf"({before}{quote})((?:\\.|[^\\{quote}])*)({quote})", text)
    text = hide(rf"(nvpair\[@id='[^']*{name}'\][^\n]*?@value=)([^\n]*)()", text)  # as Pacemaker logs a change
    text = hide(_LOGIN, text)
    return hide(rf"({before})([^\s\"',;<>]+)()", text)


def masked_lines(lines: Iterable[str], *texts: str) -> list[str]:
    """The lines of a difference between texts, with stars for secrets. One that has changed has its line as well."""
    told = {
        line: hidden
        for text in texts
        for line, hidden in zip(text.splitlines(), without_secrets(text).splitlines(), strict=True)
    }
    return [line[:1] + told.get(line[1:], line[1:]) for line in lines]


def _stars(found: patterns.Match) -> str:
    before, value, after = (part or "" for part in found.groups())
    return f"{before}{HIDDEN}{chr(10) * value.count(chr(10))}{after}"


def _covers(found: patterns.Match) -> str:
    import unicodedata  # takes longer than most commands need for their secrets

    before, value, after = (part or "" for part in found.groups())
    wide = unicodedata.east_asian_width
    return before + "".join(c if c == "\n" else "\uff0a" if wide(c) in "WF" else "*" for c in value) + after


def _name(pattern: str) -> str:
    """An expression for names, which never reaches beyond one. What has only letters, * and ? is a glob."""
    if re.fullmatch(r"[\w*?-]*", pattern):
        return "".join(r"[\w-]*" if c == "*" else r"[\w-]" if c == "?" else re.escape(c) for c in pattern)
    pieces = re.findall(r"\\.|\[\^?\]?[^\]]*\]|\((?!\?)|.", pattern, re.DOTALL)
    return "(?:" + "".join({".": r"[\w-]", "(": "(?:", "^": "", "$": ""}.get(piece, piece) for piece in pieces) + ")"
