"""Formats status output as nested bullet lists, indented by two spaces per level.

See section 18 of docs/protocols/scheduler-actions.md.
"""

from __future__ import annotations


class Outline:
    """A builder for nested text lists. With `fancy` off, headings and indentation are omitted for machine parsing."""

    is_page = False

    def __init__(self, fancy: bool = True) -> None:
        self.fancy = fancy
        self.lines: list[str] = []
        self._depth = 0
        self._bodies: list[int] = []

    def begin(self, heading: str, html: str | None = None) -> None:
        """Write a heading and start a nested list, which `end()` closes. `html` is the heading for HTML output."""
        if self.fancy:
            self.lines.append(f"{self._bullet()}{heading}:")
        self._depth += 1

    def end(self) -> None:
        self._depth -= 1

    def begin_part(self, heading: str) -> None:
        """Start an indented sublist in the status listing. A non-empty `heading` is written as its parent item."""
        if heading:
            self.item(heading)
        self._depth += 1

    def begin_optional_list(self, heading: str, blank: bool = False) -> int:
        """Start a nested list that is omitted from the output if it stays empty.

        Return its position, which must be passed to the method that closes it.
        """
        start = len(self.lines)
        if blank:
            self.blank()
        self.begin(heading)
        self._bodies.append(len(self.lines))
        return start

    def end_optional_list(self, start: int) -> None:
        """Close an optional nested list, removing it from the output if it is empty."""
        self.end()
        if len(self.lines) == self._bodies.pop():
            del self.lines[start:]

    def begin_in_item(self, heading: str) -> None:
        """Start a sublist with the given heading under the latest entry of the status listing."""
        self.begin(heading)

    def page_only(self, spans: list[tuple[str, str]]) -> None:
        """Add an item that appears only in HTML output."""

    def count(self) -> int:
        """Return the size of the output so far, for detecting whether anything was added."""
        return len(self.lines)

    def item(self, text: str, css: str = "", spans: list[tuple[str, str]] | None = None, item_css: str = "") -> None:
        """Add a list item.

        In HTML, `css` is the class of the text and `item_css` that of the item; `spans` replaces the text with (class,
        text) pieces.
        """
        self.lines.append(self._bullet() + text)

    def blank(self) -> None:
        self.lines.append("")

    def text(self, text: str) -> None:
        """Append a line to the status listing, without indentation or a bullet."""
        self.lines.append(text)

    def info(self, text: str) -> None:
        """Add an unindented informational line, unless the output is meant for machine parsing."""
        if self.fancy:
            self.lines.append(text)

    def _bullet(self) -> str:
        return "  " * self._depth + "* " if self.fancy and self._depth else ""

    def __str__(self) -> str:
        return "".join(line + "\n" for line in self.lines)
