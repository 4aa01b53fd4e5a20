"""The terminals and small building blocks of the grammar: words, ids, scores, name=value pairs.

See docs/protocols/crm-language.md 1.3.

The input of every grammar is a statement's words joined by SEP, so that a quoted word with blanks is one token
and pyparsing's white space is SEP alone. Importing this module imports pyparsing: the parser does so on first use.
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

import pyparsing as pp

from hashell.grammar.syntax_tree import Elem
from hashell.lightclass import dataclass

SEP = "\x1f"
_END = rf"(?=[{SEP}]|\Z)"


@dataclass(frozen=True)
class Mark:
    """A labelled parse result that is not an XML element, such as an id or a score."""

    kind: str
    value: str


@dataclass(frozen=True)
class Token:
    """A resource name or bracket in a constraint's resource sets, with its position for error messages."""

    text: str
    loc: int


Parser = pp.ParserElement


def word(pattern: str, name: str, flags: int = re.IGNORECASE) -> Parser:
    """Build a terminal that matches one whole word."""
    return pp.Regex(f"(?:{pattern}){_END}", flags).set_whitespace_chars(SEP).set_name(name)


def keyword(name: str, *aliases: str) -> Parser:
    """Build a terminal that matches a keyword case-insensitively and produces no token."""
    return word("|".join(re.escape(n) for n in (name, *aliases)), name).suppress()


def mark(kind: str, parser: Parser) -> Parser:
    """Make a parser label its result with a kind, such as id or score, by wrapping it in a `Mark`."""
    return parser.add_parse_action(lambda t: Mark(kind, t[0]))


def fail(text: str, loc: int, message: str) -> Exception:
    """Return a fatal parse exception, which prevents backtracking."""
    return pp.ParseFatalException(text, loc, message)


def identifier(name: str = "an identifier") -> Parser:
    return word(rf"[A-Za-z0-9_#$-][^={SEP}]*", name)


def resource_id(name: str = "a resource id") -> Parser:
    return word(rf"[A-Za-z_#$][^={SEP}:/{{}}()\[\]]*", name)


def anything(name: str) -> Parser:
    return word(rf"[^{SEP}]+", name)


def score_word() -> Parser:
    """Build the parser for a score such as `inf:`, `100:` or `ATTR:`. The result omits the colon."""
    return word(rf"[^{SEP}:]+:", "<score>:").set_parse_action(lambda t: t[0][:-1])


def id_words() -> Parser:
    """Build the parser for the explicit `$id=ID` at the start of an attribute set."""
    return word(rf"\$id=[^{SEP}]+", "$id=ID").set_parse_action(lambda t: Mark("id", t[0][4:]))


def idref_words() -> Parser:
    return word(rf"\$id-ref=[^{SEP}]+", "$id-ref=ID").set_parse_action(lambda t: Mark("id-ref", t[0][8:]))


def description() -> Parser:
    return word(rf"description=[^{SEP}]*", "description=TEXT").set_parse_action(
        lambda t: Mark("description", t[0].split("=", 1)[1])
    )


_SCORE = re.compile(r"([+-]?)(inf|infinity|INF|INFINITY|\d+)\Z", re.ASCII)


def score_attribute(text: str) -> tuple[str, str]:
    """Convert a score word to an XML attribute: ('score', normalized value) or ('score-attribute', name)."""
    lowered = text.lower()
    if lowered == "advisory":
        return "score", "0"
    if lowered == "mandatory":
        return "score", "INFINITY"
    match = _SCORE.match(text)
    if not match:
        return "score-attribute", text
    number = match[2] if match[2].isdigit() else "INFINITY"
    return "score", match[1] + number


def _nvpair(tokens: Any) -> Elem:
    text = tokens[0]
    if text.startswith("@"):
        ref, _, name = text[1:].partition(":")
        attrs = {"id-ref": ref}
        if name:
            attrs["name"] = name
        return Elem("nvpair", attrs)
    if text.startswith("$"):
        head, _, value = text[1:].partition("=")
        ident, colon, name = head.partition(":")
        attrs = {"name": name} if colon else {}
        return Elem("nvpair", {**attrs, "value": value, "id": ident})
    name, _, value = text.partition("=")
    return Elem("nvpair", {"name": name, "value": value})


def nvpair() -> Parser:
    """Build the parser for `name=value`, a reference `@id`, or `$id:name=value`.

    A name without a value is rejected: schemas since 3.0 forbid it, and it is usually a misspelt keyword.
    """
    forms = [
        rf"@[^{SEP}=:]+(?::[^{SEP}=]+)?",
        rf"\$(?!id=|id-ref=)[^{SEP}=:]+(?::[^{SEP}=]+)?=[^{SEP}]*",
        rf"[^{SEP}=@$][^{SEP}=]*=[^{SEP}]*",
    ]
    return word("|".join(forms), "name=value").set_parse_action(_nvpair)


def attribute_pair() -> Parser:
    """Build the parser for a name=value word whose name must be a valid XML attribute name."""
    pattern = rf"[A-Za-z_][\w.\-]*=[^{SEP}]*"
    return word(pattern, "name=value", re.IGNORECASE | re.ASCII).set_parse_action(_nvpair)


def split_marks(tokens: Any) -> tuple[dict[str, str], list[Elem]]:
    """Split parse results into a dictionary of labelled values (id, score, …) and a list of XML elements.

    If a label repeats, its first value is used.
    """
    marks: dict[str, str] = {}
    elements: list[Elem] = []
    for token in tokens:
        if isinstance(token, Mark):
            marks.setdefault(token.kind, token.value)
        elif isinstance(token, Elem):
            elements.append(token)
    return marks, elements


def with_description(marks: Mapping[str, str], **attributes: str) -> dict[str, str]:
    """Return the given XML attributes, adding `description` if the parsed statement has one."""
    return {**attributes, "description": marks["description"]} if "description" in marks else attributes


def require_end(parser: Parser, leftover: str) -> Parser:
    """Return a parser that fails unless it consumes the whole statement.

    `leftover` describes the expected input in the error message.
    """
    end = pp.Regex(rf"[{SEP}]*\Z").set_whitespace_chars("").set_name(leftover)
    return parser + end.suppress()
