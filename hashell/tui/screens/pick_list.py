"""A selection dialog that filters its list as the user types."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import ClassVar

from rich.text import Text
from textual.app import ComposeResult
from textual.binding import Binding
from textual.containers import Vertical
from textual.screen import ModalScreen
from textual.widgets import Input, Label, OptionList
from textual.widgets.option_list import Option

from hashell.tui.widgets.key_hints import KeyHints

# A list entry: value, label and description.
Item = tuple[str, str, str]


class PickList(ModalScreen[str | None]):
    """A searchable list whose result is the selected value, or None. `search` returns the matches, best first.

    With `several`, Space marks entries, and the result is their values separated by spaces.
    """

    widest: ClassVar = 26  # maximum label width, in cells
    DEFAULT_CSS = """
    PickList { align: center middle; }
    PickList > Vertical {
        width: 90%; max-width: 100; height: auto; max-height: 90%;
        border: round $accent; background: $surface; padding: 0 1;
    }
    PickList .title { text-style: bold; }
    PickList Input { margin-bottom: 1; }
    PickList OptionList { height: auto; max-height: 60vh; border: none; padding: 0; background: $surface;
        text-wrap: nowrap; text-overflow: ellipsis;
    }
    """
    BINDINGS: ClassVar = [
        Binding("escape", "dismiss", "Leave", priority=True),
        Binding("up", "walk(-1)", show=False, priority=True),
        Binding("down", "walk(1)", show=False, priority=True),
        Binding("pageup", "walk(-8)", show=False, priority=True),
        Binding("pagedown", "walk(8)", show=False, priority=True),
    ]

    def __init__(
        self, question: str, search: Callable[[str], Sequence[Item]], *, hint: str = "", several: bool = False
    ) -> None:
        super().__init__()
        self._marked: list[str] | None = [] if several else None
        self._question, self._search, self._hint = question, search, hint
        self.items: Sequence[Item] = ()

    def compose(self) -> ComposeResult:
        with Vertical():
            yield Label(self._question, classes="title", markup=False)
            yield Input(placeholder=self._hint, compact=True)
            yield OptionList(markup=False)
            several = "Space Several  " if self._marked is not None else ""
            yield KeyHints(f"type to find  ↑↓ Choose  {several}Enter Select  Esc Cancel")

    def on_mount(self) -> None:
        self.update_matches()
        self.call_after_refresh(self._keep_height)

    def _keep_height(self) -> None:
        """Fix the list's minimum height, so that the input line does not move as the list shrinks."""
        options = self.query_one(OptionList)
        options.styles.min_height = options.size.height

    def update_matches(self, *, keep: bool = False) -> None:
        """Refill the list for the current search text. With `keep`, the cursor stays on its entry."""
        index = self.query_one(OptionList).highlighted
        before = self.items[index] if keep and index is not None else None
        self.items = self._search(self.query_one(Input).value)
        wide = min(max([len(name) for _, name, _ in self.items], default=0), self.widest)
        options = self.query_one(OptionList)
        rows = [Option(Text.assemble(self._box(value), _row(name, about, wide))) for value, name, about in self.items]
        options.set_options(rows or [Option("nothing matches", disabled=True)])
        options.highlighted = self.items.index(before) if before in self.items else 0 if self.items else None

    def _box(self, value: str) -> str:
        return "" if self._marked is None else "[x] " if value in self._marked else "[ ] "

    def renew(self) -> None:
        """Refresh the list after new data has arrived, unless the dialog is closing."""
        if self.query(OptionList):
            self.update_matches(keep=True)

    def on_input_changed(self, event: Input.Changed) -> None:
        index = self.query_one(OptionList).highlighted
        if self._marked is not None and event.value.endswith(" "):
            if index is not None:
                value = self.items[index][0]
                self._marked = [one for one in self._marked if one != value] + [value] * (value not in self._marked)
            event.input.clear()
        self.update_matches(keep=self._marked is not None and not event.value.strip())

    def on_input_submitted(self) -> None:
        self._take(self.query_one(OptionList).highlighted)

    def on_option_list_option_selected(self, event: OptionList.OptionSelected) -> None:
        self._take(event.option_index)

    def _take(self, index: int | None) -> None:
        if index is None or not self.is_current:  # the second click of a double click arrives after closing
            return
        value = self.items[index][0]
        if self._marked:
            more = [value] if self.query_one(Input).value and value not in self._marked else []
            value = " ".join([*self._marked, *more])
        self.take(value)

    def take(self, value: str) -> None:
        """Close the dialog with the selected value."""
        self.dismiss(value)

    def action_walk(self, step: int) -> None:
        options = self.query_one(OptionList)
        if self.items:
            options.highlighted = min(max((options.highlighted or 0) + step, 0), len(self.items) - 1)


def _row(name: str, about: str, wide: int) -> Text:
    """Render an entry's label and description, truncated to one line."""
    shown = name if len(name) <= wide else f"{name[: wide - 1]}…"
    row = Text(f"{shown:<{wide}}  ", no_wrap=True, overflow="ellipsis")
    return row.append(about, "dim")
