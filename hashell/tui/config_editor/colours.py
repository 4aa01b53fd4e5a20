"""Styles for syntax highlighting and for diffs."""

from __future__ import annotations

from collections.abc import Iterable

from rich.style import Style
from rich.text import Text
from textual.theme import Theme


def word_styles(theme: Theme) -> dict[str, Style]:
    """Return a theme's style for each kind of syntax highlighting span."""
    keyword = Style(color=theme.secondary)
    return {
        "command": keyword + Style(bold=True),
        "keyword": keyword,
        "id": Style(bold=True),
        "name": Style(color=theme.success),
        "value": Style(color=theme.accent),
        "reference": Style(color=theme.secondary, italic=True),
        "node": Style(color=theme.secondary, italic=True),
        "score": Style(color=theme.warning),
        "comment": Style(dim=True),
        "wrong": Style(color=theme.error, underline=True),
    }


def difference_text(lines: Iterable[str], styles: dict[str, Style]) -> Text:
    """Render a unified diff in colour, keeping the + and - prefixes."""
    text = Text()
    for line in lines:
        word = {"+": "ok", "-": "bad", "@": "dim"}.get(line[:1], "")
        text.append(line.replace("\t", "    ") + "\n", styles.get(word, Style()))
    return text
