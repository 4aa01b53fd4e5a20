"""Modal pages for scrollable text and for the key help."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import groupby

from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Horizontal, Vertical, VerticalScroll
from textual.screen import ModalScreen
from textual.widgets import Label

from hashell.tui.widgets.key_hints import KeyHints
from hashell.tui.widgets.wrapped_text import WrappedText

# CSS template for pages; {name} is the class name.
PAGE_CSS = """
{name} {{ align: center middle; }}
{name} > Vertical {{
    width: 96%; max-width: 140; height: auto; border: round $accent; background: $surface; padding: 0 1;
}}
{name} .title {{ text-style: bold; width: 100%; dock: top; }}
{name} .helps {{ text-style: bold; }}
{name} .foot {{ height: auto; dock: bottom; }}
{name} VerticalScroll {{ height: auto; max-height: 100%; }}
{name} OptionList {{ height: auto; max-height: 8; padding: 0; }}
"""
# Width of a help column, in cells.
_COLUMN = 58


class Page(ModalScreen[bool]):
    """A modal page of scrollable text. Its result is True if it was closed with Enter."""

    DEFAULT_CSS = PAGE_CSS.format(name="Page")
    BINDINGS = [Binding("escape,q", "dismiss(False)", "Close"), Binding("enter", "dismiss(True)", "Continue")]

    def __init__(self, title: str, lines: list[str], hint: str = "") -> None:
        super().__init__()
        self._title, self._lines, self._hint = title, lines, hint

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self._title, classes="title", markup=False)
            with VerticalScroll():
                yield WrappedText(self._lines)
            with Vertical(classes="foot"):
                yield KeyHints(self._hint or "↑↓ Scroll  Esc Close")


class Help(ModalScreen[None]):
    """The help page, which lists keys by group, in several columns if they fit."""

    DEFAULT_CSS = (
        PAGE_CSS.format(name="Help")
        + """
    Help > Vertical { max-width: 190; }
    Help Horizontal { height: auto; }
    Help .foot Label { width: 100%; }
    Help WrappedText { width: 1fr; margin-right: 1; }
    """
    )
    BINDINGS = [Binding("escape,q,question_mark,enter", "dismiss", "Close")]

    def __init__(self, title: str, lines: Sequence[str], note: str = "") -> None:
        """Create the help page from lines of text, in which blank lines separate the groups of keys."""
        super().__init__()
        self._title, self._lines, self._note = title, lines, note

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self._title, classes="title", markup=False)
            with VerticalScroll(), Horizontal():
                for column in _columns(self._lines, max(self.app.size.width // _COLUMN, 1)):
                    yield WrappedText(column)
            with Vertical(classes="foot"):
                if self._note:
                    yield Label(self._note, markup=False)
                yield KeyHints("↑↓ Scroll  Esc Close")


def _columns(lines: Sequence[str], most: int) -> list[list[str]]:
    """Distribute groups of lines over at most `most` columns of similar length."""
    groups = [list(group) for filled, group in groupby(lines, key=bool) if filled]
    columns: list[list[str]] = [[]]
    for group in groups:
        if len(columns) < most and len(columns[-1]) + len(group) / 2 > len(lines) / most:
            columns.append([])
        columns[-1] += ["", *group]
    return columns
