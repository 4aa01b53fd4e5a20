"""Rendering of attribute sets, rules, scores and comments (docs/protocols/crm-language.md 4)."""

from __future__ import annotations

from lxml import etree
from lxml.etree import _Element as Element

from hashell.grammar.render.quoting import name_value, quote
from hashell.grammar.syntax_tree import attributes
from hashell.lightclass import dataclass, field

# Marks a line break with double indentation in the multi-line form.
INNER = "\x1e"


@dataclass
class Style:
    """Rendering options: which values to redact, and which ids are referenced and must be shown."""

    obscure: tuple[str, ...] | None = None  #: globs of names to redact besides the secrets; None redacts nothing
    aliased: frozenset[str] = frozenset()  #: the ids of nvpairs that are secret under another name
    referenced: frozenset[str] = frozenset()
    complete: bool = False  # include the ids of all referenced sets and values, even those that `show` omits


@dataclass
class RenderedStatement:
    """A rendered statement: its first line, continuation lines and comments."""

    head: str
    lines: list[str] = field(default_factory=list)
    comments: list[str] = field(default_factory=list)

    def pretty(self) -> str:
        lines = [" \\\n\t\t".join(line.split(INNER)) for line in self.lines]
        return "\n".join([*self.comments, " \\\n\t".join([self.head, *lines])])

    def one_line(self) -> str:
        return " ".join([self.head, *(" ".join(line.split(INNER)) for line in self.lines)])


def children(element: Element) -> list[Element]:
    return [c for c in element if isinstance(c.tag, str)]


def comments_of(element: Element) -> list[str]:
    """Return an object's XML comments as `#` lines."""
    found = [(c.text or "").strip().replace("- -", "--") for c in element if isinstance(c, etree._Comment)]
    return [c if c.startswith("#") else f"# {c}" for text in found for c in text.splitlines()]


def score_text(score: str) -> str:
    return score.replace("INFINITY", "inf")


def _score_of(element: Element) -> str:
    if element.get("score") is not None:
        return f"{score_text(element.get('score', ''))}:"
    if element.get("score-attribute") is not None:
        return f"{element.get('score-attribute')}:"
    return ""


def _date_part(element: Element, tag: str) -> list[str]:
    return [f"{k}={v}" for part in children(element) if part.tag == tag for k, v in attributes(part) if k != "id"]


def _date(element: Element) -> str:
    operation = element.get("operation", "in_range")
    if operation == "lt":
        return f"date lt {quote(element.get('end', ''))}"
    if operation == "gt":
        return f"date gt {quote(element.get('start', ''))}"
    if operation == "date_spec":
        return " ".join(["date spec", *_date_part(element, "date_spec")])
    ends = [f"{k}={quote(element.get(k, ''))}" for k in ("start", "end") if element.get(k) is not None]
    return " ".join(["date in", *ends, *_date_part(element, "duration")])


def _expression(element: Element) -> str:
    if element.tag == "date_expression":
        return _date(element)
    operation = element.get("operation", "")
    if operation in ("defined", "not_defined"):
        return f"{operation} {element.get('attribute', '')}"
    value = element.get("value", "")
    source = element.get("value-source")
    if source:
        value = f"{source}{{{value}}}"
    kind = f"{element.get('type')}:" if element.get("type") else ""
    return f"{element.get('attribute', '')} {kind}{operation} {quote(value) if ' ' in value else value}"


def rule_text(element: Element, style: Style) -> str:
    """Render a <rule> element as a `rule …` clause."""
    if element.get("id-ref"):
        return f"rule $id-ref={element.get('id-ref')}"
    words = ["rule"]
    if element.get("id") in style.referenced:
        words.append(f"$id={element.get('id')}")
    if element.get("role"):
        words.append(f"$role={element.get('role')}")
    if element.get("score", "") != "INFINITY":
        words.append(_score_of(element))
    boolean = element.get("boolean-op", "and")
    expression = f" {boolean} ".join(_expression(e) for e in children(element))
    return " ".join(w for w in [*words, expression] if w)


def nvpair_text(element: Element, style: Style) -> str:
    ref = element.get("id-ref")
    name, value = element.get("name"), element.get("value")
    if ref:
        return f"@{ref}:{name}" if name else f"@{ref}"
    if name is None:
        return f"${element.get('id')}={quote(value or '')}"
    if value is None:
        return name
    if style.complete and element.get("id") in style.referenced:
        return f"${element.get('id')}:{name_value(name, value)}"
    return name_value(name, value)


def set_words(element: Element, style: Style) -> list[str]:
    """Render an attribute set as words of crm syntax, without the leading keyword such as `params`."""
    if element.get("id-ref"):
        return [f"$id-ref={element.get('id-ref')}"]
    words = []
    if element.get("id") in style.referenced and (element.tag == "utilization" or style.complete):
        words.append(f"$id={element.get('id')}")
    if _score_of(element):
        words.append(_score_of(element))
    for child in children(element):
        words.append(rule_text(child, style) if child.tag == "rule" else nvpair_text(child, style))
    return words


def set_line(keyword: str, element: Element, style: Style) -> str:
    return " ".join([keyword, *set_words(element, style)])


def description(element: Element) -> list[str]:
    text = element.get("description")
    return [name_value("description", text)] if text is not None else []
