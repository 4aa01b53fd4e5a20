"""Formatter for configuration files: one clause per line, tab indentation and minimal quoting.

Comments and blank lines are kept. A statement is left unchanged if it cannot be parsed, or if its formatted form would
parse differently.
"""

from __future__ import annotations

import re

from lxml import etree

from hashell.grammar.parse.character_checks import check_backslashes
from hashell.grammar.parse.parser import CrmParser
from hashell.grammar.render.quoting import quote
from hashell.grammar.syntax_tree import KEYWORDS, Statement
from hashell.grammar.tokenizer import LogicalLine, Word, double_quote, logical_lines, split_words
from hashell.model.diagnostics import HashellError

_RESOURCE = ("params", "meta", "utilization", "operations", "op", "op_params", "op_meta")
#: Words that begin a line of their own, by statement.
_BREAKS: dict[str, tuple[str, ...]] = {
    "primitive": _RESOURCE, "rsc_template": _RESOURCE, "group": ("params", "meta"), "clone": ("params", "meta"),
    "ms": ("params", "meta"), "bundle": ("docker", "podman", "network", "storage", "meta", "primitive"),
    "node": ("attributes", "utilization"), "location": ("rule",), "role": ("read", "write", "deny"),
    "alert": ("attributes", "meta", "select", "to"), "property": ("rule",), "rsc_defaults": ("rule",),
    "op_defaults": ("rule",),
}  # fmt: skip
_DEEPER = {"bundle": ("port-mapping", "storage-mapping")}
_SETS = ("property", "rsc_defaults", "op_defaults")
_HEADS = {"primitive": 2, "rsc_template": 2, "bundle": 1, "node": 1, "role": 1, "alert": 2}
_PAIR = re.compile(r"([^\s=\"']+)=(.*)\Z", re.DOTALL)
_SAFE = re.compile(r"[^\s\"'\\]+\Z")


def format_text(text: str, parser: CrmParser | None = None) -> str:
    """Return configuration text in canonical layout. Formatting preserves the meaning and is idempotent."""
    parser = parser or CrmParser()
    raw = text.split("\n")
    out: list[str] = []
    number = 1
    for line in logical_lines(text):
        first, last = min(line.sources), max(line.sources)
        _copy_comments(raw, number, first, out)
        out += _statement(line, raw[first - 1 : last], parser)
        number = last + 1
    _copy_comments(raw, number, len(raw) + 1, out)
    while out and not out[-1]:
        out.pop()
    return "\n".join(out) + "\n" if out else ""


def _copy_comments(raw: list[str], start: int, end: int, out: list[str]) -> None:
    """Copy the comments and blank lines between statements to the formatted output, merging repeated blanks."""
    for line in raw[start - 1 : end - 1]:
        stripped = line.strip()
        if stripped or (out and out[-1]):
            out.append(stripped)


def _statement(line: LogicalLine, raw: list[str], parser: CrmParser) -> list[str]:
    kept = [one.rstrip() for one in raw]
    if line.text[:3].lower() == "xml":
        return kept
    try:
        before = parser.parse_line(line)
        words = split_words(line)
        if any(map(check_backslashes, words)):  # formatting would delete the backslash from the user's file
            return kept
        lines = layout(before.keyword, words)
        again = logical_lines("\n".join(lines))
        if len(again) == 1 and _are_equal(before, parser.parse_line(again[0])):
            return lines
    except HashellError:
        pass
    return kept


def _are_equal(one: Statement, other: Statement) -> bool:
    return one.keyword == other.keyword and etree.tostring(one.element) == etree.tostring(other.element)


def layout(keyword: str, words: list[Word]) -> list[str]:
    """Split a statement into physical lines, continued with a backslash and indented with tabs."""
    breaks, deeper = _BREAKS.get(keyword, ()), _DEEPER.get(keyword, ())
    rows: list[list[str]] = [[KEYWORDS.get(words[0].text.lower(), words[0].text)]]
    if words[0].text.lower() == "master":
        rows[0][0] = "master"
    head = _HEADS.get(keyword, 1)
    in_braces = 0
    for index, word in enumerate(words[1:], 1):
        text = word.text
        in_braces += (text == "{") - (text == "}")
        lower = text.lower()
        own = (
            index > head
            and not in_braces
            and (
                lower in breaks
                or (lower.startswith("description=") and keyword in _HEADS and len(rows) == 1)
                or (keyword in _SETS and "=" in text and not text.startswith("$") and not _in_rule(rows[-1]))
            )
        )
        if own:
            rows.append([])
        elif lower in deeper:
            rows.append(["\t"])
        written = _word(text)
        if rows[-1] == ["\t"]:
            rows[-1] = ["\t" + written]
        else:
            rows[-1].append(written)
    return _join_rows(rows, keyword)


def _join_rows(rows: list[list[str]], keyword: str) -> list[str]:
    if keyword in _SETS and len(rows) == 2 and len(rows[0]) == 1:
        return [" ".join([*rows[0], *rows[1]])]
    lines = [" ".join(row) for row in rows]
    return [("" if i == 0 else "\t") + line + (" \\" if i < len(lines) - 1 else "") for i, line in enumerate(lines)]


def _in_rule(row: list[str]) -> bool:
    """Return whether the line being formatted is a rule with a date expression.

    Any name=value words that follow then belong to that rule.
    """
    return bool(row) and row[0] == "rule" and any(w in ("date", "in", "in_range", "spec", "date_spec") for w in row)


def _word(text: str) -> str:
    match = _PAIR.match(text)
    if match and not _SAFE.match(text):
        return f"{match[1]}={double_quote(match[2])}"
    if match:
        return f"{match[1]}={quote(match[2])}"
    return text if _SAFE.match(text) else double_quote(text)
