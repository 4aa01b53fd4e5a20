r"""Linear-time matching of regular expressions that come from users, CIBs and messages.

Python's `re` can backtrack almost indefinitely, so it is used only for built-in patterns. RE2 does not backtrack, but
its syntax differs from Pacemaker's: POSIX extended expressions with glibc extensions and longest-match semantics.
`compile_posix` translates those, with two limits: back references (`(a)\1`) are rejected, and `\<` and `\>` match any
word boundary.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Protocol

_LONGEST = 16384
_MEMORY = 2 << 20  #: bytes that a compiled expression and its state machine may take
_DEEPEST = 100
_MOST_GROUPS = 9  # capturing groups; each costs memory for every candidate match
_MOST_REPEATS = 32767
_CLASSES = frozenset({
    "alnum", "alpha", "blank", "cntrl", "digit", "graph", "lower", "print", "punct", "space", "upper", "xdigit",
})  # fmt: skip
_ESCAPES = {
    "w": "[0-9A-Za-z_]", "W": "[^0-9A-Za-z_]", "s": "[[:space:]]", "S": "[^[:space:]]", "b": r"\b", "B": r"\B",
    "<": r"\b", ">": r"\b", "`": r"\A", "'": r"\z",
}  # fmt: skip
_EDGES = (r"\b", r"\B", r"\A", r"\z")


class PatternError(ValueError):
    """A regular expression is invalid or unsupported."""


class Match(Protocol):
    """The result of a successful regular expression search."""

    def group(self, number: int = 0, /) -> str | None: ...

    def groups(self) -> tuple[str | None, ...]: ...

    def span(self, number: int = 0, /) -> tuple[int, int]: ...


class Pattern(Protocol):
    """A compiled regular expression."""

    def search(self, text: str, /) -> Match | None: ...

    def finditer(self, text: str, /) -> Iterator[Match]: ...

    def sub(self, replacement: str | Callable[[Match], str], text: str, /) -> str: ...


def compile_posix(pattern: str) -> Pattern:
    """Compile a POSIX extended regular expression, as `regcomp` would. Raises PatternError."""
    return _compile(_Translation(pattern).result, longest=True, groups=True)


def compile_re2(pattern: str, *, groups: bool = False) -> Pattern:
    """Compile a Perl-style regular expression with RE2, which has no lookaround. Raises PatternError.

    Parentheses capture only if `groups` is true. Set it only for expressions with few groups.
    """
    return _compile(_check_length(pattern), longest=False, groups=groups)


def _check_length(pattern: str) -> str:
    if len(pattern) > _LONGEST:
        raise PatternError("the pattern is too long")
    return pattern


def _compile(pattern: str, *, longest: bool, groups: bool) -> Pattern:
    # Imported late because most daemons never compile a pattern.
    import re2  # type: ignore[import-untyped]

    options = re2.Options()
    options.log_errors = False
    options.max_mem = _MEMORY
    options.longest_match = longest
    options.dot_nl = longest
    options.never_capture = not groups
    try:
        compiled: Pattern = re2.compile(pattern, options)
    except (re2.error, UnicodeEncodeError) as error:
        reason = error.args[0] if isinstance(error, re2.error) and error.args else "invalid encoding"
        raise PatternError(reason.decode(errors="replace") if isinstance(reason, bytes) else str(reason)) from None
    finally:
        re2.purge()  # re2 would cache the last 128 patterns, including untrusted ones
    return compiled


class _Translation:
    """Translates a POSIX extended expression into RE2 syntax, available as `result`."""

    def __init__(self, pattern: str) -> None:
        self._text = _check_length(pattern)
        self._at = 0
        self._open: list[tuple[list[str], str]] = []  # per open group: the preceding parts and its opening token
        self._groups = 0
        self._parts: list[str] = []  #: of the innermost group; repetitions belong to the last
        self._repeatable = False
        while self._at < len(pattern):
            self._take(pattern[self._at])
        if self._open:
            raise PatternError("a parenthesis is not closed")
        self.result = "".join(self._parts)

    def _take(self, char: str) -> None:
        self._at += 1
        match char:
            case "\\":
                escaped = self._read_escape()
                self._add(escaped, repeatable=escaped not in _EDGES)
            case "[":
                self._add(self._bracket())
            case "(":
                self._begin_group()
            case ")" if self._open:
                inside = "".join(self._parts)
                self._parts, begin = self._open.pop()
                self._add(f"{begin}{inside})")
            case "*" | "+" | "?" | "{":
                self._repeat(char if char != "{" else self._interval())
            case "|" | "^" | "$":
                self._add(char, repeatable=False)
            case ".":
                self._add(char)
            case _:
                self._add(_literal(char))

    def _begin_group(self) -> None:
        if len(self._open) == _DEEPEST:
            raise PatternError("parentheses are nested too deeply")
        self._groups += 1
        self._open.append((self._parts, "(" if self._groups <= _MOST_GROUPS else "(?:"))
        self._parts, self._repeatable = [], False

    def _add(self, part: str, *, repeatable: bool = True) -> None:
        self._parts.append(part)
        self._repeatable = repeatable

    def _repeat(self, times: str) -> None:
        if not self._repeatable:
            raise PatternError("a repetition operator has nothing to repeat")
        self._parts[-1] = f"(?:{self._parts[-1]}){times}"

    def _read_escape(self) -> str:
        if self._at == len(self._text):
            raise PatternError("trailing backslash")
        char = self._text[self._at]
        self._at += 1
        if char in "123456789":
            raise PatternError("back references are not supported")
        return _ESCAPES.get(char) or _literal(char)

    def _interval(self) -> str:
        """Translate a POSIX regex repetition count (`{n}`, `{n,}`, `{,m}` or `{n,m}`) into RE2 syntax."""
        end = self._text.find("}", self._at)
        if end < 0:
            raise PatternError("a brace is not closed")
        least, comma, most = self._text[self._at : end].partition(",")
        self._at = end + 1
        low = _count(least, 0 if comma else None)
        high = _count(most, _MOST_REPEATS) if comma else low
        if low > high:
            raise PatternError("minimum repetition count exceeds the maximum")
        return f"{{{low},}}" if comma and not most else f"{{{low},{high}}}"

    def _bracket(self) -> str:
        """Translate a POSIX regex bracket expression, in which a backslash is literal, into RE2 syntax."""
        items: list[str] = []
        start = "[^" if self._text.startswith("^", self._at) else "["
        self._at += len(start) - 1
        first = self._at
        while self._at == first or not self._text.startswith("]", self._at):
            low, single = self._element()
            follows = self._text[self._at : self._at + 2]
            if len(follows) == 2 and follows[0] == "-" and follows[1] != "]":
                self._at += 1
                high, other = self._element()
                if not single or not other or low > high:
                    raise PatternError("invalid character range")
                items.append(f"{_literal(low)}-{_literal(high)}")
            else:
                items.append(_literal(low) if single else low)
        self._at += 1
        return f"{start}{''.join(items)}]"

    def _element(self) -> tuple[str, bool]:
        """Read one item of a bracket expression, as (character, True) or (character class, False)."""
        if self._at >= len(self._text):
            raise PatternError("a bracket is not closed")
        char, kind = self._text[self._at], self._text[self._at + 1 : self._at + 2]
        if char != "[" or kind not in (":", ".", "="):
            self._at += 1
            return char, True
        end = self._text.find(f"{kind}]", self._at + 2)
        if end < 0:
            raise PatternError("a bracket is not closed")
        name = self._text[self._at + 2 : end]
        self._at = end + 2
        if kind == ":" and name in _CLASSES:
            return f"[:{name}:]", False
        if kind == ":" or len(name) != 1:
            raise PatternError(f"unknown character class: {name}")
        return name, True


def _count(text: str, default: int | None) -> int:
    if not text and default is not None:
        return default
    if not (text.isascii() and text.isdecimal() and len(text) <= 5 and int(text) <= _MOST_REPEATS):
        raise PatternError("invalid repetition count")
    return int(text)


def _literal(char: str) -> str:
    if char.isalnum() or char in "_ " or not char.isascii():
        return char
    return f"\\{char}" if char.isprintable() else f"\\x{{{ord(char):x}}}"
